"""Other architectures, distributions and compilers. These tests install what they need with apt."""
import os
import platform
import shutil

import pytest

import arm64_build
import server_process


@pytest.fixture(scope="session")
def debian_host():
    if os.geteuid() != 0 or not shutil.which("apt-get") or platform.machine() != "x86_64":
        (pytest.fail if server_process.STRICT else pytest.skip)("needs root on Debian for x86-64")


@pytest.fixture(scope="session")
def arm64_server(debian_host, tmp_path_factory):
    return arm64_build.emulated("martlet-server", tmp_path_factory.mktemp("arm64"))
