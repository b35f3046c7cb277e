"""A real file system on a block device that forgets its unflushed writes when the power fails.

The layers are an image, nbdkit with a write-back cache, nbdfuse, and a loop device.
"""
import contextlib
import ctypes
import os
import pathlib
import shutil
import subprocess
import tempfile

from harness import PATIENCE_SECONDS, wait_for

CLONE_NEWNS = 0x20000
FILE_SYSTEMS = {"ext4": "e2fsprogs", "xfs": "xfsprogs", "btrfs": "btrfs-progs"}
PACKAGES = {"nbdkit": "nbdkit", "nbdfuse": "libnbd-bin", "fusermount3": "fuse3", "losetup": "mount"}


def run(*command):
    return subprocess.check_output(command, text=True, timeout=PATIENCE_SECONDS).strip()


def prepare(kind):
    """Moves this process into a mount namespace of its own. Returns what the machine lacks, if anything."""
    if os.geteuid() != 0:
        return "root"
    packages = PACKAGES | {"mkfs." + kind: FILE_SYSTEMS[kind]}
    if missing := [package for program, package in packages.items() if not shutil.which(program)]:
        return "packages: apt-get install " + " ".join(missing)
    if missing := [path for path in ("/dev/fuse", "/dev/loop-control") if not os.access(path, os.W_OK)]:
        return " and ".join(missing)
    if kind not in pathlib.Path("/proc/filesystems").read_text().split():
        return f"a kernel with {kind} (modprobe {kind})"
    # Otherwise a namespace that another test makes would keep a copy of the mounts, and XFS refuses a second mount.
    if ctypes.CDLL(None).unshare(CLONE_NEWNS):
        return "the right to mount (CAP_SYS_ADMIN)"
    run("mount", "--make-rprivate", "/")
    return None


class VolatileDisk:
    """Keeps its files in `folder`, and is mounted at `path` while it has power."""

    def __init__(self, kind, folder):
        self.image, self.path = pathlib.Path(folder, "image"), pathlib.Path(folder, "mount")
        self.processes = []
        self.path.mkdir()
        run("truncate", "--size", "2G", self.image)
        run("mkfs." + kind, "-q", *(["-E", "lazy_itable_init=0"] if kind == "ext4" else []), self.image)

    @contextlib.contextmanager
    def powered(self, trial=False):
        """Ends with a power cut; its users must have ended by then. A `trial` leaves the image as it was."""
        with contextlib.ExitStack() as undo:
            folder = pathlib.Path(undo.enter_context(tempfile.TemporaryDirectory(dir=self.image.parent)))

            def start(program, *words):
                ready = folder / (program + ".pid")
                process = undo.enter_context(subprocess.Popen([program, "--pidfile", ready, *words]))
                undo.callback(process.kill)
                wait_for(ready.exists, program + " is ready")
                return process

            # A flush ends in the image's page cache: the host keeps its power.
            layer, *settings = ["cow"] if trial else ["cache", "cache=writeback"]
            device = start("nbdkit", "--exit-with-parent", "--unix", folder / "socket", "--filter", layer,
                           "--filter", "fua", "file", self.image, "fuamode=discard", *settings)
            (folder / "fuse").mkdir()
            self.processes = [device, start("nbdfuse", "-C", "1", folder / "fuse/disk", "--unix", folder / "socket")]
            undo.callback(run, "umount", "--lazy", folder / "fuse")
            loop = run("losetup", "--find", "--show", "--direct-io=on", folder / "fuse/disk")
            try:
                run("mount", loop, self.path)
            finally:
                run("losetup", "--detach", loop)  # takes effect with the unmount, even if this process is killed
            # The kernel closes the files of an io_uring some time after its process has ended.
            undo.callback(wait_for, lambda: subprocess.call(["umount", self.path], stderr=subprocess.DEVNULL) == 0,
                          f"{self.path} is unmounted")
            undo.callback(self.cut_power)
            yield

    def cut_power(self):
        for process in self.processes:
            process.kill()
