"""tools/run with the compilers of a fresh Debian 13, and a release build with Clang."""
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


def test_debian_13(tmp_path):
    with_tools("need_packages", "debootstrap", "iproute2")
    bootstrap(tmp_path / "pristine", "trixie")
    root = DebianRoot(tmp_path / "pristine", tmp_path / "root")
    root.trust_as_the_host_does()
    run("git", "clone", "--depth=1", ROOT.as_uri(), root.path("/srv/martlet"))
    with root.booted():
        command = ["env", "MARTLET_TOOLCHAIN=distribution", "/srv/martlet/tools/run"]
        check_demo(root.run(*command, "demo", seconds=3600).stdout)
        with private_network():
            root.start(*command, "-js")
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
