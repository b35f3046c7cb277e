"""Replicated streams across upgrades of their members."""
import signal

import pytest

from harness import PATIENCE_SECONDS, wait_for
from replicated import Cluster
from roaming_client import HOUR_NS, Unanswered
from stream_traffic import Writer, repeated
from upgrades import upgrade

STORAGES = ("file", "memory")


@pytest.fixture
def cluster(server_command):
    started = Cluster(server_command, [{"tags": [f"n{i}"]} for i in (1, 2, 3)])
    yield started
    started.print_logs()
    started.stop()


def test_each_member_in_turn_under_writes(cluster):
    for storage in STORAGES:
        cluster.app.add_stream(storage, storage=storage)
        cluster.app.add_consumer(storage, "C")
    first = {storage: cluster.app.fill(storage, 2) for storage in STORAGES}
    pending = {storage: cluster.app.pull(storage, "C", 2) for storage in STORAGES}
    with cluster.load("file") as in_file, cluster.load("memory") as in_memory:
        for member in cluster.members:
            for storage in STORAGES:
                cluster.peers(storage)
                cluster.lead_on(storage, member)
            upgrade(member)
            assert member not in [cluster.leader(storage) for storage in STORAGES]
            cluster.wait_until_healthy()
    for storage, acked in zip(STORAGES, (in_file, in_memory), strict=True):
        cluster.check_copies(storage, first[storage] | acked)
        cluster.app.ack(*pending[storage])
        assert cluster.app.consumer(storage, "C")["ack_floor"]["stream_seq"] == 2


def test_streams_with_one_replica_lose_no_publish(cluster):
    cluster.app.add_stream("R3")
    holder = cluster.members[0]
    for storage in STORAGES:
        cluster.app.add_stream(storage, 1, storage=storage, placement={"tags": [holder.name]})
    writer = Writer(cluster.client(cluster.members[1]), *STORAGES)
    for storage in STORAGES:
        writer.acked[storage] = writer.client.fill(storage, 1)
    with repeated(writer.step):
        for member in cluster.members:
            upgrade(member)
    writer.check()


def test_direct_gets_and_requests_are_answered_while_the_leader_moves(cluster):
    cluster.app.add_stream("S", allow_direct=True)
    cluster.app.put("S.key", "value")
    cluster.peers("S")
    leader = cluster.members[0]
    cluster.lead_on("S", leader)

    def reader(member):
        client = cluster.client(member)
        client.request("$JS.API.DIRECT.GET.S.S.key")

        def read():
            assert client.once("$JS.API.DIRECT.GET.S.S.key").body == b"value"
            assert client.once("$JS.API.DIRECT.GET.S", {"seq": 1}).body == b"value"
            assert client.once("$JS.API.STREAM.INFO.S").json()["state"]["messages"] == 1
        return read
    with repeated(reader(leader)), repeated(reader(cluster.members[1])), repeated(reader(cluster.members[2])):
        upgrade(leader)
        cluster.lead_on("S", leader)


def test_a_member_without_a_majority_keeps_its_copies(cluster):
    for storage in STORAGES:
        cluster.app.add_stream(storage, storage=storage)
    stored = {storage: cluster.app.fill(storage, 3) for storage in STORAGES}
    for storage in STORAGES:
        cluster.peers(storage)
    own = cluster.leader("file")
    for member in cluster.others(own):
        member.kill()
    upgrade(own)
    cluster.revive()
    for storage in STORAGES:
        cluster.check_copies(storage, stored[storage])


@pytest.mark.parametrize("how", ["upgrade", "lame duck"])
def test_pull_requests_move_to_the_next_leader(cluster, how):
    cluster.app.add_stream("S")
    cluster.app.add_consumer("S", "C")
    cluster.peers("S")
    leader, *others = cluster.members
    cluster.lead_on("S", leader)
    cluster.app.members = others
    cluster.app.close()
    statuses, pullers = [], []

    def puller(member):
        client = cluster.client(member)
        pullers.append(client)

        def pull():
            queue = client.send("$JS.API.CONSUMER.MSG.NEXT.S.C", {"batch": 5, "expires": 2_000_000})
            try:
                statuses.append(client.take(queue, PATIENCE_SECONDS).status)
            except Unanswered as why:
                assert client.connection, why
                raise Unanswered("a short pull got no answer") from why
        return pull

    # The short pulls may all be on their way when the leader resigns. This one waits for certain.
    waiting = cluster.client(others[0])
    pullers.append(waiting)
    waits = waiting.subscribe("pulled")
    waiting.publish("$JS.API.CONSUMER.MSG.NEXT.S.C", {"batch": 5, "expires": HOUR_NS}, reply="pulled")
    wait_for(lambda: waiting.consumer("S", "C")["num_waiting"] == 1, "the long pull")

    with repeated(puller(others[0])), repeated(puller(others[1])):
        wait_for(lambda: statuses, "a pull")
        if how == "upgrade":
            upgrade(leader)
        else:
            leader.signal(signal.SIGUSR2)
            assert leader.wait() == 0
    assert set(statuses) == {"408 Request Timeout"}
    cluster.app.put("S.a", "late")
    assert waiting.take(waits, PATIENCE_SECONDS).body == b"late"
    for client in pullers:
        client.flush()
        assert not any(client.queues.values()), "a pull was answered twice"
