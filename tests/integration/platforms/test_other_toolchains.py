"""The packages of a fresh Debian 13, and a release build with Clang."""
import pathlib
import re
import shutil
import sys

import pytest

from arm64_build import ROOT, with_tools
from debian_root import DebianRoot, bootstrap, private_network, run
from smoke_checks import check_pub_sub, check_stream, fill_stream

pytestmark = pytest.mark.usefixtures("debian_host")


def check_demo(output):
    assert "have all 100 messages, none twice" in output and output.count("Upgraded from") == 3, output
    assert "warning: " not in output, output


def lend_compilers(root):
    """Debian 13 has neither GCC 16 nor Rust 1.100, so the root gets copies of the host's. Returns their folders."""
    gcc = pathlib.Path(run("c++", "-print-libgcc-file-name").stdout.strip()).resolve().parents[4]
    rust = pathlib.Path(run("rustc", "--print", "sysroot").stdout.strip())
    root.path("/srv/tools/bin").mkdir(parents=True)
    run("cp", "-a", gcc, root.path("/srv/tools/gcc"))
    run("cp", "-a", rust, root.path("/srv/tools/rust"))
    driver = pathlib.Path(re.search(r"COLLECT_GCC=(.*)", run("c++", "-v").stdout)[1]).name
    wrapper = root.path("/srv/tools/bin/c++")
    wrapper.write_text(f'#!/bin/sh\nexec /srv/tools/gcc/bin/{driver} --sysroot=/ "$@"\n')
    wrapper.chmod(0o755)
    return "/srv/tools/bin:/srv/tools/rust/bin"


def test_debian_13(tmp_path):
    with_tools("need_packages", "debootstrap", "iproute2")
    bootstrap(tmp_path / "pristine", "trixie")
    root = DebianRoot(tmp_path / "pristine", tmp_path / "root")
    root.trust_as_the_host_does()
    run("git", "clone", "--depth=1", ROOT.as_uri(), root.path("/srv/martlet"))
    path = lend_compilers(root)
    with root.booted():
        root.run("sh", "-c", f"PATH={path}:$PATH /srv/martlet/tools/package /srv/packages", seconds=3000)
        shutil.rmtree(root.path("/srv/tools"))
        root.run("sh", "-c", "apt-get install -y /srv/packages/martlet_*.deb")
        with private_network():
            check_demo(root.run("python3", "/srv/martlet/tools/demo.py", "--server", "/usr/bin/martlet-server").stdout)
            root.start("martlet-server", "-js")
            check_pub_sub(4222, 4222)
            fill_stream()
            check_stream()
    shutil.rmtree(tmp_path)


def test_clang():
    build = ROOT / "build-clang"
    output = with_tools("eval", 'need_packages "clang-$LLVM_VERSION"; export CXX="ccache clang++-$LLVM_VERSION";'
                         "configure_release build-clang -Dtests=false -Dbenchmarks=false;"
                         "ninja -C build-clang martlet-server").stdout
    assert "clang" in run(build / "martlet-server", "--version").stdout.lower()
    check_demo(output + run(sys.executable, ROOT / "tools/demo.py", "--server", build / "martlet-server").stdout)
