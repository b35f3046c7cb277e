"""The unit tests and the transcripts on arm64, under qemu-user."""
import collections
import concurrent.futures
import os
import pathlib

import pytest

from arm64_build import BUILD, EMULATOR, NEED_A_KERNEL, build, declared_tests
from debian_root import run

pytestmark = pytest.mark.usefixtures("debian_host")

# Of each simulation, because emulation is some twenty times slower. One of cluster_test judges a share of its seeds.
SEEDS = collections.defaultdict(lambda: 4, cluster_test=40)


def check_all(commands):
    def attempt(name):
        done = run(*commands[name], check=False, cwd=BUILD, timeout=3000)
        (BUILD / f"{name}.log").write_text(done.stdout)
        print(name, done.returncode, done.stdout[-3000 if done.returncode else -200:], flush=True)
        return name if done.returncode else None

    assert commands
    with concurrent.futures.ThreadPoolExecutor(len(os.sched_getaffinity(0))) as pool:
        assert not list(filter(None, pool.map(attempt, commands)))


def test_unit_tests():
    programs = [pathlib.Path(test["cmd"][0]) for test in declared_tests("unit")]
    programs = [path for path in programs if path.is_relative_to(BUILD) and NEED_A_KERNEL.get(path) != "*"]
    build(*programs)
    check_all({path.name: ["env", f"MARTLET_SEEDS={SEEDS[path.name]}", *EMULATOR, path,
                           "--gtest_filter=-" + NEED_A_KERNEL.get(path, "")] for path in programs})


def test_transcripts(arm64_server):
    """With epoll, because qemu-user has no io_uring."""
    check_all({test["name"]: [arm64_server if word.endswith("martlet-server") else word for word in test["cmd"]]
               for test in declared_tests("transcripts") if test["name"].endswith("_epoll")})
