"""The connections of the stream shards, beside the routes."""
import contextlib
import pathlib
import re
import shutil
import signal
import socket
import struct
import subprocess

import pytest

from harness import PATIENCE_SECONDS, wait_for
from replicated import accounts
from tls_pki import Cert, authority, pair, trusting
from upgrades import upgrade

CREATED = "Replication connection created"
LOGIN, FRAME = 1, 4
AUTHORITY = authority()
TLS = f"tls {{{pair(Cert(AUTHORITY))}, {trusting(AUTHORITY)}, timeout: {PATIENCE_SECONDS}}}\n"
MAPPED = TLS.replace("tls {", "tls {verify_and_map: true, ") + "authorization {user: %s, timeout: 30}\n"


def record(kind, body):
    return bytes([kind]) + struct.pack("<I", len(body)) + body


def wait_for_connections(member, count):
    """So many since its start."""
    wait_for(lambda: member.log(since_start=True).count(CREATED) >= count, lambda: member.log()[-2000:])


def created(cluster):
    """For each member. Two that have dialed each other's route at once can have two connections on a shard."""
    return [member.log().count(CREATED) for member in cluster.members]


def route_port(member):
    return int(re.search(r"name: C, listen: 127.0.0.1:(\d+)", member.base)[1])


def read_all(connection):
    received = b""
    with contextlib.suppress(ConnectionResetError):
        while part := connection.recv(4096):
            received += part
    return received


def bytes_received(cluster, member):
    """On the connections whose dialing end a log names."""
    dialers = {address for one in cluster.members for address in re.findall(rf"(\S+) - {CREATED}", one.log())}
    dialers -= {f"127.0.0.1:{route_port(one)}" for one in cluster.members}
    lines = subprocess.run(["ss", "-tnipOH"], capture_output=True, text=True, check=True).stdout.splitlines()
    own = [line for line in lines if f"pid={member.process.pid}," in line and dialers & set(line.split())]
    return sum(map(int, re.findall(r"bytes_received:(\d+)", "".join(own))))


def connected(new_cluster, **common):
    started = new_cluster([{"jetstream": f"shards: {count}"} for count in (2, 2, 1)], **common)
    for member, count in zip(started.members, (3, 3, 2), strict=True):
        wait_for_connections(member, count)
    started.app.add_stream("S")
    return started


@pytest.fixture
def cluster(new_cluster):
    return connected(new_cluster)


@pytest.mark.skipif(not shutil.which("ss"), reason="ss is not installed")
def test_they_carry_the_frames(cluster):
    leader, _, follower = cluster.members
    cluster.peers("S")
    cluster.lead_on("S", leader)
    stored = cluster.app.fill("S", 20, 100_000)
    wait_for(lambda: bytes_received(cluster, follower) >= 2_000_000, "the messages")
    cluster.check_copies("S", stored)
    for member in cluster.members:
        assert member.json("/jsz")["meta_cluster"]["dropped_frames"]["malformed"] == 0
        # A member may dial before the others listen.
        assert not re.findall(r"\[ERR\] (?!Error trying to connect to route).*", member.log())


@pytest.mark.parametrize("sent", [
    b"\xf0" + record(LOGIN, b"\xff" + bytes(24)),
    b"\xf0" + record(FRAME, bytes(40)),
    b"\xf1" + bytes([LOGIN]) + struct.pack("<I", 2**31),
    b"\xf0" + b"CONNECT {}\r\n",
    b"\xff" + record(LOGIN, b""),
])
def test_a_stranger_is_closed_and_hurts_nobody(cluster, sent):
    at_first = created(cluster)
    with cluster.load("S") as acked:
        for member in cluster.members:
            with socket.create_connection(("127.0.0.1", route_port(member)), timeout=PATIENCE_SECONDS) as connection:
                connection.sendall(sent)
                assert record(2, b"") not in read_all(connection)
    cluster.check_copy("S", acked)
    assert created(cluster) == at_first


def test_they_return_after_a_pause_and_a_kill(cluster):
    first, second, third = cluster.members
    with cluster.load("S") as acked:
        third.signal(signal.SIGSTOP)
        first.wait_for_log("the other server is silent")
        third.signal(signal.SIGCONT)
        wait_for_connections(first, 4)
        cluster.wait_until_healthy()
        second.kill()
        cluster.revive()
        wait_for_connections(second, 3)
        cluster.wait_until_healthy()
    cluster.check_copies("S", acked)


@pytest.mark.skipif(not shutil.which("ss"), reason="ss is not installed")
@pytest.mark.parametrize("route_keys", ["", TLS], ids=["plain", "TLS"])
def test_they_stay_through_upgrades(new_cluster, route_keys):
    cluster = connected(new_cluster, route_keys=route_keys)
    at_first = created(cluster)
    with cluster.load("S") as acked:
        for member in cluster.members * 2:
            upgrade(member)
            cluster.wait_until_healthy()
    leader, _, follower = cluster.members
    cluster.check_copies("S", acked)
    cluster.lead_on("S", leader)
    before = bytes_received(cluster, follower)
    cluster.app.fill("S", 20, 100_000)
    wait_for(lambda: bytes_received(cluster, follower) >= before + 2_000_000, "the messages")
    assert created(cluster) == at_first
    for member in cluster.members:
        assert member.json("/jsz")["meta_cluster"]["dropped_frames"]["malformed"] == 0


def test_they_end_when_the_certificate_is_no_login_any_more(new_cluster):
    cluster = connected(new_cluster, route_keys=MAPPED % "localhost")
    upgrade(cluster.members[0])
    cluster.wait_until_healthy()
    cluster.check_copies("S", cluster.app.fill("S", 3, 100))
    for member in cluster.members:
        text = pathlib.Path(member.config_path).read_text(encoding="utf-8")
        member.reload(text.replace("user: localhost", "user: other") + "debug: true")
    for member in cluster.members:
        wait_for(lambda one=member: one.json("/routez")["num_routes"] == 0, member.log)
    wait_for(lambda: any("Replication connection closed: the route has ended" in one.log() for one in cluster.members),
             "the end of a replication connection")


def test_they_return_after_an_upgrade_that_cannot_keep_them(new_cluster):
    cluster = connected(new_cluster, route_keys=TLS, top=accounts() + "upgrade_keeps_tls: false")
    with cluster.load("S") as acked:
        upgrade(cluster.members[0])
        wait_for_connections(cluster.members[0], 6)
        cluster.wait_until_healthy()
    cluster.check_copies("S", acked)


def test_a_message_that_takes_seconds_to_cross_deposes_no_leader(new_cluster):
    cluster = new_cluster([{"jetstream": f"shards: {count}"} for count in (2, 2, 1)], relayed=True)
    leader = cluster.members[0]
    for member, count in zip(cluster.members, (3, 3, 2), strict=True):
        wait_for_connections(member, count)
    names = ["S", "T", "U", "V"]  # on both shards
    for name in names:
        cluster.app.add_stream(name)
        cluster.peers(name)
        cluster.lead_on(name, leader)
    elections = [member.log().count("new stream leader") for member in cluster.members]
    for relay in cluster.relays.values():
        relay.bytes_per_second = 400_000
    stored = cluster.client(leader).fill("S", 1, 1_000_000)
    assert [member.log().count("new stream leader") for member in cluster.members] == elections
    cluster.others(leader)[0].wait_for_log("Replication connection is congested")
    for relay in cluster.relays.values():
        relay.bytes_per_second = None
    cluster.check_copies("S", stored)
