"""Fixtures for the tests of upgrades in place."""
import subprocess

import pytest

# Makes the new binary fail when it starts its shards, with all descriptors in its hands.
FAULT = r"""
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>
extern "C" int sched_setaffinity(pid_t, size_t, const void*) {
  if (gettid() == getpid() || strncmp(getenv("MARTLET_HANDOVER"), "take", 4) != 0) return 0;
  if (strcmp(getenv("FAULT"), "throw") == 0) throw 1;
  return raise(atoi(getenv("FAULT")));
}
extern "C" int pthread_setaffinity_np(unsigned long, size_t, const void*) { return sched_setaffinity(0, 0, 0); }
"""


@pytest.fixture(scope="session")
def fault(tmp_path_factory):
    library = tmp_path_factory.mktemp("fault") / "fault.so"
    subprocess.run(["c++", "-shared", "-fPIC", "-xc++", "-", "-o", library], input=FAULT, text=True, check=True)
    return library
