"""What a server does with its CPUs: profiles, and a shard whose CPU others want."""
import contextlib
import json
import os
import re
import shlex
import signal
import threading
import time

import pytest

from account_user import User
from harness import Client, Server, expect_delivery, wait_for

PROFILES = ["balanced", "latency", "throughput"]
YIELDING_PROFILES = ["balanced", "throughput"]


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


def thread_cpus(server):
    """Where each thread may run, by its name."""
    cpus = {}
    for task in os.listdir(f"/proc/{server.pid}/task"):
        with open(f"/proc/{server.pid}/task/{task}/comm") as file:
            cpus.setdefault(file.read().strip(), set()).update(os.sched_getaffinity(int(task)))
    return cpus


def shard_cpus(server):
    return {name: cpus for name, cpus in thread_cpus(server).items() if name.startswith("shard-")}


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


@contextlib.contextmanager
def crowded(one):
    """Keeps the server's shard busy while hogs want its CPU; yields the set of that CPU."""
    if len(os.sched_getaffinity(0)) < 2:
        pytest.skip("one CPU only")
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
        yield home
    finally:
        stopping.set()
        for hog in hogs:
            hog.stop()
    thread.join()
    publisher.close()


@pytest.fixture(scope="module")
def displaced(request):
    """By profile: a server whose shard has left its CPU to hogs that are gone now, and the set of that CPU.

    A shard stays away for ten seconds. The tests between the two that use this fixture run in that time.
    """
    command = shlex.split(request.config.getoption("server"))
    servers = {}
    with contextlib.ExitStack() as stack:
        for profile in YIELDING_PROFILES:
            one = stack.enter_context(Server(command, ["--profile", profile, "--shards", "1"]))
            with crowded(one) as home:
                wait_for(lambda: shard_cpus(one)["shard-0"] == os.sched_getaffinity(0), f"{profile}: it stays")
            servers[profile] = one, home
        yield servers


@pytest.mark.timing
@pytest.mark.parametrize("profile", YIELDING_PROFILES)
def test_crowded_shard_leaves(displaced, profile):
    one, (cpu,) = displaced[profile]
    wait_for(lambda: f"Shard 0 leaves CPU {cpu} for now: other threads need it" in one.log(), one.log)


@pytest.mark.timing
def test_crowded_shard_stays_for_latency(server):
    one = server("--profile", "latency", "--shards", "1")
    with crowded(one) as home:
        time.sleep(1)
        assert shard_cpus(one)["shard-0"] == home, "it went"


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


@pytest.fixture
def two_cpus(server):
    cpus = sorted(os.sched_getaffinity(0))[:2]
    if len(cpus) < 2 or "spins instead" not in server("--profile", "latency", "--shards", 2).log():
        pytest.skip("needs two whole CPUs")
    return cpus


@pytest.mark.timing
def test_latency_spins_beside_jetstream(server, backend, two_cpus):
    first, second = two_cpus
    one = server("--profile", "latency", "--io_backend", backend, "-js", "-sd", "{dir}", "-m", -1, cpus=set(two_cpus))
    client = User(one).subscribe("inbox")
    client.publish("$JS.API.STREAM.CREATE.S", b'{"name":"S"}', "inbox")
    client.next()
    for sequence in 1, 2:
        client.publish("S", reply="inbox")
        assert json.loads(client.next().body) == {"stream": "S", "seq": sequence}
        others = thread_cpus(one)
        assert others.pop("shard-0") == {first}
        assert "jetstream" in others and all(cpus == {second} for cpus in others.values()), others
        wait_for(lambda: cpu_share(one) > 0.2, "it does not spin")
        assert one.json("/varz")["cores"] == 2
        assert one.log().count(f"spins instead of sleeping (a CPU for each shard; all other threads on {second})") == sequence
        if sequence == 1:
            assert one.upgrade("upgrade").returncode == 0, one.log()


def test_given_shards_are_kept_and_the_log_says_why_they_do_not_spin(server, two_cpus):
    one = server("--profile", "latency", "--shards", 2, "-js", "-sd", "{dir}", cpus=set(two_cpus))
    assert "latency, does not spin (the shards leave no CPU for JetStream: set shards to 1)" in one.log()
    assert len(shard_cpus(one)) == 2
    assert thread_cpus(one)["jetstream"] == set(two_cpus)


def test_a_reload_cannot_bring_jetstream_onto_spinning_shards(server):
    one = server(config="profile: latency")
    one.reload('profile: latency, jetstream {store_dir: "{dir}"}')
    assert "Failed to reload" in one.log()
    assert "jetstream" not in thread_cpus(one)


@pytest.mark.timing
@pytest.mark.parametrize("profile", YIELDING_PROFILES)
def test_crowded_shard_comes_back(displaced, profile):
    one, home = displaced[profile]
    with Client(one.port) as client:

        def back():
            client.ping()  # without anything to do it looks at nothing
            return shard_cpus(one)["shard-0"] == home

        wait_for(back, "it does not come back", 120)
