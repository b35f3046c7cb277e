"""Tests between this build and an earlier release: `tools/test releases [--against COMMIT]`."""
import filecmp
import os

import pytest

from server_builds import Builds


@pytest.fixture
def builds(request, server_command):
    other = request.config.option.other_server or os.environ.get("MARTLET_OTHER_SERVER")
    if not other:
        missing = pytest.fail if request.config.option.nothing_missing else pytest.skip
        missing('no earlier release: run tools/test releases, or pass --other-server "$(tools/build-release)"')
    if filecmp.cmp(other, server_command[0], shallow=False):
        pytest.fail(f"--other-server {other} is the same binary as --server")
    return Builds(server_command[0], other)
