"""Going back to the earlier release after all members have had several stream shards and large messages."""
import contextlib
import os
import re
import signal

import pytest

from account_user import User
from checked_stream import CheckedStream
from server_builds import check_runs
from tls_deployment import Deployment
from upgrades import upgrade

LARGE_BYTES = 700_000


@pytest.fixture
def deployment(backend):
    started = Deployment(backend)
    yield started
    started.print_logs()
    started.stop()


def restart(member, binary, shards):
    member.signal(signal.SIGUSR2)
    assert member.wait() == 0
    member.install(binary)
    member.configure(member.text().replace("shards: 1", f"shards: {shards}"))
    member.start()
    check_runs(member, binary)


def test_one_server_at_a_time(deployment, builds):
    deployment.start(builds.other, 3, "shards: 1")
    members, app = deployment.members, deployment.app
    streams = [CheckedStream(f"S{number}", app, deployment.tls_client(member), deployment.client(member))
               for number, member in enumerate(members)]
    app.add_stream("LARGE")
    large = {}
    with contextlib.ExitStack() as loads:
        for stream in streams:
            loads.enter_context(stream.load())
        for binary, counts in ((builds.current, (4, 4, 3)), (builds.other, (1, 1, 1))):
            for member, shards in zip(members, counts, strict=True):
                large |= app.fill("LARGE", 2, LARGE_BYTES)
                deployment.wait_until_can_stop(member)
                restart(member, binary, shards)
                deployment.wait_until_healthy()
                for stream, leader in zip(streams, members, strict=True):
                    deployment.peers(stream.name)
                    deployment.lead_on(stream.name, leader)
                    stream.wait_for_progress()
    for stream in streams:
        for member in deployment.peers(stream.name):
            deployment.lead_on(stream.name, member)
            stream.check()
    deployment.check_copies("LARGE", large)
    assert not [member for member in members if "lost its log" in member.log()]


def test_in_place_with_large_messages_in_the_log(deployment, builds):
    deployment.start(builds.current, 3, "shards: 1")
    deployment.app.add_stream("LARGE")
    large = {}
    for member in deployment.members:
        large |= deployment.app.fill("LARGE", 3, LARGE_BYTES)
        member.install(builds.other)
        upgrade(member)
        check_runs(member, builds.other)
        deployment.wait_until_healthy()
    deployment.check_copies("LARGE", large)


def test_in_place_with_several_shards(deployment, builds):
    deployment.start(builds.current, 3, "shards: 3")
    for number in range(6):
        deployment.app.add_stream(f"S{number}")
    messages = deployment.app.fill("S0", 3)
    member = deployment.members[0]
    member.install(builds.other)
    upgrade(member)
    check_runs(member, builds.other)
    deployment.wait_until_healthy()
    deployment.check_copies("S0", messages | deployment.app.fill("S0", 3))


def test_an_upgrade_keeps_its_shards_although_the_default_differs(server, backend, builds):
    cpus = set(sorted(os.sched_getaffinity(0))[:2])
    one = server("--profile", "latency", "--io_backend", backend, "-js", "-sd", "{dir}", command=[builds.other],
                 own_binary=True, cpus=cpus)
    clients = [User(one).subscribe("a") for _ in range(4)]
    for binary in builds.current, builds.other:
        one.install(binary)
        upgrade(one)
        check_runs(one, binary)
        clients[0].publish("a", b"kept")
        assert [client.next().body for client in clients] == [b"kept"] * 4
    first, *later = re.findall(r"Shards: (\d+) on", one.log())
    assert later == [first] * 2
    assert ("a restart would change it to 1" in one.log()) == (first == "2")
