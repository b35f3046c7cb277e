"""What a server does with its CPUs: profiles, and a shard whose CPU others want."""
import os
import re
import signal
import threading
import time

import pytest

from harness import Client, expect_delivery, wait_for

PROFILES = ["balanced", "latency", "throughput"]


@pytest.mark.parametrize("profile", PROFILES)
def test_profile_is_told_and_serves(server, backend, profile):
    one = server("--profile", profile, "--io_backend", backend, "--shards", "1")
    assert re.search(rf"\[INF\] Profile: {profile}, \S.+ \(.+\)\n", one.log())
    with Client(one.port) as responder, Client(one.port) as requester:
        ask(responder, requester)
    one.signal(signal.SIGTERM)
    assert one.wait() == 0


def ask(responder, requester):
    """Requests and answers, one after the other."""
    responder.send(b"SUB ask 1\r\n")
    responder.ping()
    requester.send(b"SUB answer 1\r\n")
    requester.ping()
    for i in range(500):
        body = b"%03d" % i
        requester.send(b"PUB ask answer 3\r\n" + body + b"\r\n")
        asked = responder.until(body + b"\r\n")
        expect_delivery(asked.endswith(b"MSG ask 1 answer 3\r\n" + body + b"\r\n"), "another request")
        responder.send(b"PUB answer 3\r\n" + body + b"\r\n")
        answered = requester.until(body + b"\r\n")
        expect_delivery(answered.endswith(b"MSG answer 1 3\r\n" + body + b"\r\n"), "another answer")


def cpu_share(server, seconds=0.5):
    before, begin = server.cpu_seconds(), time.monotonic()
    time.sleep(seconds)
    return (server.cpu_seconds() - before) / (time.monotonic() - begin)


@pytest.mark.timing
@pytest.mark.parametrize("profile", PROFILES)
def test_spins_only_where_the_profile_says_so(server, backend, profile):
    one = server("--profile", profile, "--io_backend", backend, "--shards", "1")
    assert cpu_share(one) < 0.2, "without clients"
    with Client(one.port) as responder, Client(one.port) as requester:
        ask(responder, requester)
        if profile == "latency":  # as far as others let it
            wait_for(lambda: cpu_share(one) > 0.2, "it does not spin")
        else:
            assert cpu_share(one) < 0.2, "between messages"


def shard_cpus(server):
    """Where each shard may run, by the name of its thread."""
    cpus = {}
    for task in os.listdir(f"/proc/{server.pid}/task"):
        with open(f"/proc/{server.pid}/task/{task}/comm") as file:
            name = file.read().strip()
        if name.startswith("shard-"):
            cpus[name] = os.sched_getaffinity(int(task))
    return cpus


class Hog:
    """A process that takes all it gets of one CPU."""

    def __init__(self, cpu):
        self.pid = os.fork()
        if self.pid == 0:
            os.sched_setaffinity(0, {cpu})
            while True:
                pass

    def stop(self):
        os.kill(self.pid, signal.SIGKILL)
        os.waitpid(self.pid, 0)


@pytest.mark.timing
@pytest.mark.parametrize("profile, leaves", [("balanced", True), ("throughput", True),
                                             ("latency", False)])
def test_crowded(server, profile, leaves):
    """A busy shard leaves its CPU to a hog, and comes back when that has gone."""
    allowed = os.sched_getaffinity(0)
    if len(allowed) < 2:
        pytest.skip("one CPU only")
    one = server("--profile", profile, "--shards", "1")
    home = shard_cpus(one)["shard-0"]
    assert len(home) == 1, "not pinned"
    publisher = Client(one.port)
    stopping = threading.Event()

    def publish():
        try:
            while not stopping.is_set():
                publisher.send(b"PUB load 16\r\n0123456789abcdef\r\n" * 500)
        except OSError:
            pass

    # The hogs come first: the kernel then has no reason to move one of the two.
    hogs = [Hog(next(iter(home))) for _ in range(3)]
    thread = threading.Thread(target=publish, daemon=True)
    thread.start()
    try:
        if leaves:
            wait_for(lambda: shard_cpus(one)["shard-0"] == allowed, "it stays")
            wait_for(lambda: "Shard 0 leaves CPU %d for now: other threads need it" % next(iter(home))
                     in one.log(), one.log)
        else:
            time.sleep(1)
            assert shard_cpus(one)["shard-0"] == home, "it went"
    finally:
        stopping.set()
        for hog in hogs:
            hog.stop()
    thread.join()
    with Client(one.port) as client:

        def back():
            client.ping()  # without anything to do it looks at nothing
            return shard_cpus(one)["shard-0"] == home

        wait_for(back, "it does not come back", 120)
    publisher.close()
