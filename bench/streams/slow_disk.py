#!/usr/bin/env python3
"""Runs a command with ext4 on an emulated network volume, which is mounted at DIRECTORY.

    ninja -C build bench/slow-device
    bench/streams/slow_disk.py /mnt/n1 -- build/martlet-server -c n1.conf

Writes take --ms each and overlap, up to --iops a second. With --ms 2 --iops 500 it takes one at a time. Reads take no
time, and the content is in memory. Needs root and libfuse3-dev.
"""
import argparse
import contextlib
import pathlib
import subprocess
import sys
import tempfile
import time
from collections.abc import Iterator

DEVICE = pathlib.Path(__file__).resolve().parents[2] / "build/bench/slow-device"


def run(*command: str) -> str:
    return subprocess.run(command, check=True, stdout=subprocess.PIPE, text=True, timeout=120).stdout.strip()


@contextlib.contextmanager
def slow_disk(directory: str, ms: float, iops: int) -> Iterator[str]:
    """Yields the path of the block device."""
    with contextlib.ExitStack() as stack:
        image = stack.enter_context(tempfile.NamedTemporaryFile()).name
        device = stack.enter_context(
            subprocess.Popen([DEVICE, image, str(round(ms * 1000)), str(10**6 // iops)], start_new_session=True))
        stack.callback(device.kill)
        deadline = time.monotonic() + 10
        while pathlib.Path(image).stat().st_size == 0:
            if time.monotonic() > deadline:
                raise TimeoutError(f"{DEVICE} has not mounted {image}")
            time.sleep(0.01)
        stack.callback(run, "umount", "--lazy", image)
        loop = run("losetup", "--find", "--show", "--direct-io=on", image)
        stack.callback(run, "losetup", "--detach", loop)
        # Such volumes have no volatile cache, and the loop driver would stop for each flush.
        cache = pathlib.Path("/sys/block", pathlib.Path(loop).name, "queue/write_cache")
        stack.callback(cache.write_text, cache.read_text())
        cache.write_text("write through")
        run("mkfs.ext4", "-q", "-E", "nodiscard,assume_storage_prezeroed=1", loop)
        run("mount", loop, directory)
        stack.callback(run, "umount", directory)
        yield loop


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--ms", type=float, default=2.2)
    parser.add_argument("--iops", type=int, default=3000)
    parser.add_argument("directory")
    parser.add_argument("command", nargs="+")
    args = parser.parse_args()
    with slow_disk(args.directory, args.ms, args.iops):
        return subprocess.call(args.command)


if __name__ == "__main__":
    sys.exit(main())
