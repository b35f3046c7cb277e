#!/usr/bin/env python3
"""Runs a command with a deadline. At the deadline it prints the stacks of all its processes and ends them.

  deadline.py SECONDS COMMAND...     the exit status is the command's, or 124 after the deadline
"""
import contextlib
import ctypes
import os
import pathlib
import select
import shutil
import signal
import subprocess
import sys
import time
import uuid
from collections.abc import Mapping, Sequence
from typing import IO

TIMED_OUT = 124  # as timeout(1)
STACKS_SECONDS = 60  # for all processes of a command
DEBUGGER_SECONDS = 15  # for one of them
ABORT_SECONDS = 2
SYS_PIDFD_OPEN = 434  # on all architectures


def open_pidfd(pid: int) -> int:
    """A Python that was built with old kernel headers, such as conda-forge's, has no os.pidfd_open."""
    descriptor: int = ctypes.CDLL(None, use_errno=True).syscall(SYS_PIDFD_OPEN, pid, 0)
    if descriptor < 0:
        raise OSError(ctypes.get_errno(), os.strerror(ctypes.get_errno()))
    return descriptor


def read_proc(path: str) -> str:
    """Empty if the process has ended or is another user's."""
    try:
        return pathlib.Path("/proc", path).read_text(errors="replace")
    except OSError:
        return ""


def threads(pid: int) -> list[str]:
    try:
        return [f"{pid}/task/{tid}" for tid in os.listdir(f"/proc/{pid}/task")]
    except OSError:
        return []


def send(pid: int, number: signal.Signals) -> None:
    with contextlib.suppress(ProcessLookupError, PermissionError):
        os.kill(pid, number)


def is_python(pid: int) -> bool:
    return os.path.basename(os.path.realpath(f"/proc/{pid}/exe")).startswith("python")


def native_stacks(pid: int, seconds: float) -> str:
    if not shutil.which("eu-stack"):
        return "no stacks: eu-stack (elfutils) is not installed\n"
    try:
        return subprocess.run(["eu-stack", "-n", "30", "-p", str(pid)], stdout=subprocess.PIPE,
                              stderr=subprocess.STDOUT, text=True, errors="replace", timeout=seconds, check=False,
                              env={**os.environ, "DEBUGINFOD_URLS": ""}).stdout
    except subprocess.TimeoutExpired:
        return "no stacks: eu-stack timed out\n"


class Command:
    """A running command with all that it starts, even processes that leave its session or lose their parent."""

    def __init__(self, words: Sequence[str], environment: Mapping[str, str] = os.environ, folder: str | None = None,
                 output: IO[str] | None = None, own_session: bool = True) -> None:
        self._mark = "MARTLET_COMMAND_" + uuid.uuid4().hex
        self._process = subprocess.Popen(
            words, cwd=folder, env={**environment, self._mark: "1", "PYTHONFAULTHANDLER": "1", "PYTHONUNBUFFERED": "1"},
            stdin=subprocess.DEVNULL, stdout=output, stderr=output, start_new_session=own_session)
        self.pid = self._process.pid
        self._pidfd = open_pidfd(self.pid)
        self.cpu_seconds = 0.0  # set by finish()

    def wait(self, seconds: float) -> bool:
        """Whether its first process has ended."""
        return bool(select.select([self._pidfd], [], [], max(seconds, 0))[0])

    def processes(self) -> list[int]:
        found = [self.pid]
        found += [int(name) for name in os.listdir("/proc")
                  if name.isdigit() and int(name) != self.pid and self._mark in read_proc(name + "/environ")]
        for pid in found:  # grows meanwhile, by the children that have an environment of their own
            children = {int(child) for thread in threads(pid) for child in read_proc(thread + "/children").split()}
            found.extend(sorted(children - set(found)))
        return found

    def abort(self) -> str:
        """Returns where each thread is. Python processes write their stacks to their own output, and end."""
        end = time.monotonic() + STACKS_SECONDS
        pids = self.processes()
        scripts = [pid for pid in pids if is_python(pid)]
        text = ""
        for pid in pids:
            words = read_proc(f"{pid}/cmdline").replace("\0", " ")
            text += f"--- process {pid}: {words[:300]}\n"
            # This much is known even where the system allows no debugger.
            text += "".join(f"thread {os.path.basename(thread)} {read_proc(thread + '/comm').strip()}: "
                            f"{read_proc(thread + '/wchan')}\n" for thread in threads(pid))
            if words and pid not in scripts and time.monotonic() < end:
                text += native_stacks(pid, DEBUGGER_SECONDS)
        # Parents first: otherwise they would show how they react to the end of a child.
        for pid in scripts:
            send(pid, signal.SIGABRT)
            send(pid, signal.SIGCONT)
            written = time.monotonic() + ABORT_SECONDS
            while read_proc(f"{pid}/cmdline") and time.monotonic() < written:
                time.sleep(0.01)
        for pid in pids:
            send(pid, signal.SIGKILL)
        return text

    def finish(self) -> int:
        """Ends what is left of it. Returns the exit status, which is negative after a signal."""
        killed: set[int] = set()
        while left := set(self.processes()) - killed:
            for pid in left:
                send(pid, signal.SIGKILL)
            killed |= left
        self._process.returncode = -signal.SIGKILL
        if self.wait(DEBUGGER_SECONDS):  # a process that waits for a hung disk cannot be killed
            _, status, usage = os.wait4(self.pid, 0)
            self._process.returncode = os.waitstatus_to_exitcode(status)
            self.cpu_seconds = usage.ru_utime + usage.ru_stime
        os.close(self._pidfd)
        return self._process.returncode


def exit_on_signals() -> None:
    """So that `finally` ends the commands: those in sessions of their own do not get the terminal's signals."""
    numbers = (signal.SIGHUP, signal.SIGINT, signal.SIGQUIT, signal.SIGTERM)
    # By a handler, which the commands do not inherit as they would SIG_IGN.
    ignored: set[int] = {number for number in numbers if signal.getsignal(number) == signal.SIG_IGN}

    def on_signal(received: int, _frame: object) -> None:
        if received not in ignored:
            ignored.update(numbers)  # a second one must not interrupt the clean-up
            sys.exit(128 + received)

    for number in numbers:
        signal.signal(number, on_signal)


def main() -> int:
    if len(sys.argv) < 3 or not sys.argv[1].isdigit():
        sys.exit(__doc__)
    exit_on_signals()
    command = Command(sys.argv[2:], own_session=False)  # sudo needs the terminal
    try:
        if not command.wait(int(sys.argv[1])):
            print(f"\n{command.abort()}FAILED: {' '.join(sys.argv[2:])} did not end within {sys.argv[1]} s")
            return TIMED_OUT
    finally:
        status = command.finish()
    return status if status >= 0 else 128 - status


if __name__ == "__main__":
    sys.exit(main())
