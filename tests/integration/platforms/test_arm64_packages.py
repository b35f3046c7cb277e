"""The results of `tools/package --arch arm64`. MARTLET_PACKAGES_ARM64 can name those of an earlier run."""
import os
import pathlib

import pytest

from arm64_build import CPU, ROOT, with_tools
from debian_root import run
from smoke_checks import check_pub_sub, check_stream, fill_stream
from tarball_symbols import check_needs_only_an_old_glibc


@pytest.fixture(scope="module")
def built(debian_host, tmp_path_factory):
    if folder := os.environ.get("MARTLET_PACKAGES_ARM64"):
        return pathlib.Path(folder)
    folder = tmp_path_factory.mktemp("packages")
    run(ROOT / "tools/package", "--arch", "arm64", folder)
    return folder


def check_serves(server, root, program):
    one = server("-js", "-sd", "{dir}", command=["qemu-aarch64", "-cpu", CPU, "-L", str(root), str(program)])
    check_pub_sub(one.port, one.port)
    fill_stream(one.port)
    check_stream(one.port)


def test_tarball_runs_with_the_compiler_s_runtime_alone(built, server, tmp_path):
    with_tools("need_packages", "libgcc-s1-arm64-cross")
    run("tar", "xf", *built.glob("*-aarch64.tar.gz"), "-C", tmp_path, "--strip-components=1")
    check_needs_only_an_old_glibc(tmp_path, "AArch64")
    check_serves(server, "/usr/aarch64-linux-gnu", tmp_path / "bin/martlet-server")


def test_debian_package_names_its_libraries_and_runs(built, server, tmp_path):
    (package,) = built.glob("martlet_*_arm64.deb")
    depends = run("dpkg-deb", "--field", package, "Depends").stdout
    assert all(name in depends for name in ("libc6", "libstdc++6", "libssl", "libisal", "libabsl", "libmimalloc"))
    assert "cross" not in depends
    run(ROOT / "tools/packaging/make-sysroot", tmp_path, package)  # apt refuses what it cannot satisfy
    run("dpkg-deb", "--extract", package, tmp_path / "files")
    check_serves(server, tmp_path / "tree", tmp_path / "files/usr/bin/martlet-server")
