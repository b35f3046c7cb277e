"""The demo and some unit tests on an emulated arm64 machine with Debian's kernel, and so with io_uring."""
import re
import shutil

import pytest

from arm64_build import BUILD, CPU, NEED_A_KERNEL, ROOT, build, with_tools
from debian_root import run

INIT = """#!/bin/busybox sh
export PATH=/usr/bin:/busybox PYTHONUNBUFFERED=1
busybox mkdir -p /busybox /dev /proc /sys /tmp
/bin/busybox --install -s /busybox
mount -t devtmpfs dev /dev; mount -t proc proc /proc; mount -t sysfs sys /sys; mount -t tmpfs tmp /tmp
ip link set lo up; echo 127.0.0.1 localhost >/etc/hosts
uname -rm
{command}
echo "status $?"
poweroff -f
"""
UNUSED = ["usr/lib/modules", "usr/lib/rustlib", "usr/lib/gcc", "usr/include", "usr/share/doc", "usr/share/locale"]


@pytest.fixture(scope="module")
def machine(debian_host, tmp_path_factory):
    """Boots it without a network device, and returns the output of a command."""
    with_tools("need_packages", "qemu-system-arm", "cpio")
    programs = [BUILD / "martlet-server", BUILD / "martlet", *NEED_A_KERNEL]
    build(*programs)
    folder = tmp_path_factory.mktemp("machine")
    run(ROOT / "tools/packaging/make-sysroot", folder, "busybox", "linux-image-cloud-arm64", "openssl", "python3")
    root = folder / "tree"
    (kernel,) = root.glob("boot/vmlinuz-*")
    run("rm", "-r", *(root / name for name in UNUSED), *root.glob("usr/lib/*/*.a"))
    for program in (*programs, *ROOT.glob("tools/demo*.py")):
        shutil.copy(program, root / "usr/bin")

    def boot(command):
        (root / "init").write_text(INIT.format(command=command))
        (root / "init").chmod(0o755)
        run("sh", "-ec", "find . | cpio --create --format=newc >../initrd", cwd=root)
        output = run("qemu-system-aarch64", "-machine", "virt", "-cpu", CPU, "-smp", "2", "-m", "4G", "-nic", "none",
                     "-nographic", "-no-reboot", "-kernel", kernel, "-initrd", folder / "initrd",
                     "-append", "quiet panic=-1", timeout=1200).stdout
        print(output)
        assert "aarch64" in output and "\nstatus 0" in output
        return output

    yield boot
    shutil.rmtree(folder)


def test_demo_on_io_uring(machine):
    output = machine("python3 /usr/bin/demo.py --server /usr/bin/martlet-server --martlet /usr/bin/martlet"
                     " -- --io_backend io_uring")
    assert "have all 100 messages, none twice" in output and "3 of 3 members upgraded" in output


def test_unit_tests_that_need_a_kernel(machine):
    commands = [f"/usr/bin/{path.name} --gtest_brief=1 --gtest_color=no --gtest_filter='{cases}'"
                for path, cases in NEED_A_KERNEL.items()]
    assert len(re.findall(r"PASSED  ] [1-9]", machine(" && ".join(commands)))) == len(commands)
