"""Servers in a control group with a limit on memory."""
import os
import pathlib

import pytest

import server_process
from harness import countable_memory, wait_for


class MemoryGroup:
    """A control group of this machine with so much memory."""

    def __init__(self, limit):
        version_1 = os.path.isdir("/sys/fs/cgroup/memory")
        self.path = f"/sys/fs/cgroup/{'memory/' if version_1 else ''}martlet-test-{os.getpid()}"
        os.mkdir(self.path)
        try:
            self.write("memory.limit_in_bytes" if version_1 else "memory.max", limit)
        except OSError:
            self.remove()
            raise

    def write(self, name, value):
        with open(os.path.join(self.path, name), "w") as file:
            file.write(str(value))

    def enter(self):
        """Whoever calls it is in it from then on, with its children."""
        self.write("cgroup.procs", os.getpid())

    def command(self, words):
        """Runs them in the group."""
        return ["sh", "-c", f'echo $$ >{self.path}/cgroup.procs && exec "$@"', "sh", *words]

    def remove(self):
        os.rmdir(self.path)


@pytest.fixture(name="memory_group")
def memory_group_fixture(request):
    try:
        group = MemoryGroup(getattr(request, "param", 1 << 30))
    except OSError as error:
        pytest.skip(f"no control group for memory can be made here: {error}")
    yield group
    wait_for(lambda: not pathlib.Path(group.path, "cgroup.procs").read_text(), "somebody is still in the group")
    group.remove()


def server_in(group, server_command, *flags):
    return server_process.Server(group.command(server_command), ["-m", "-1", *flags], env=countable_memory())
