"""The diagnoses `overload` and `slow_sync`."""
import contextlib
import os
import signal
import time

import pytest

from harness import wait_for
from observed import diagnoses, start_cluster
from replicated import accounts
from roaming_client import RoamingClient


def test_a_member_that_gets_too_little_cpu_is_named_by_the_others(server_command):
    cluster = start_cluster(server_command)
    first, _, third = cluster.members

    def starve():
        for _ in range(3):
            third.signal(signal.SIGSTOP)
            time.sleep(0.4)
            third.signal(signal.SIGCONT)
            time.sleep(0.05)
        return [one for one in diagnoses(first, "overload") if "server n3 runs" in one["text"]]
    try:
        assert wait_for(starve, "the diagnosis")[0]["severity"] == "warning"
    finally:
        third.signal(signal.SIGCONT)
        cluster.stop()


def test_a_disk_that_syncs_all_the_time_is_named_until_it_rests(server):
    library = os.environ.get("MARTLET_SLOW_SYNCS") or pytest.skip("no library (MARTLET_SLOW_SYNCS)")
    one = server("--io_backend", "epoll", env={"LD_PRELOAD": library},
                 config='http: 127.0.0.1:-1\njetstream { store_dir: "{dir}/store" }\n' + accounts())
    with contextlib.closing(RoamingClient([one])) as app:
        app.add_stream("S", 1)

        def publish():
            # Apart, so that they need several syncs, and without waiting, so that a slow test leaves no gaps.
            for _ in range(200):
                app.publish("S.a")
                time.sleep(0.002)
            return diagnoses(one, "slow_sync")
        found = wait_for(publish, "the diagnosis")[0]
    assert found["severity"] == "info" and "messages a second" in found["text"]
    wait_for(lambda: not diagnoses(one, "slow_sync"), "the disk rests")
