"""STREAM.MSG.DELETE without `no_erase` is confirmed when the message has left the files of all working replicas."""
import concurrent.futures
import threading

import pytest

from harness import wait_for
from replicated import files_with
from upgrades import upgrade


def erase(cluster, client, secret, members=None, padding=0):
    members = members or cluster.members
    sequence = client.put("S.a", secret + b"." * padding)
    assert files_with(members, secret)
    client.change("STREAM.MSG.DELETE.S", seq=sequence)
    assert not files_with(members, secret)


@pytest.mark.parametrize("jetstream", ["shards: 3", "sync_interval: 1m"])
def test_no_file_has_the_message_beside_busy_streams(new_cluster, jetstream):
    cluster = new_cluster(jetstream=jetstream)
    for name in ("S", "OTHER"):
        cluster.app.add_stream(name)
    with cluster.load("S") as kept, cluster.load("OTHER") as other:
        # A large message gets a payload file.
        for member, padding in zip(cluster.members, (0, 900_000, 0), strict=True):
            erase(cluster, cluster.client(member), b"classified", padding=padding)
    cluster.restart_all()
    cluster.check_copies("S", kept)
    cluster.check_copies("OTHER", other)


def test_a_replica_that_was_down_erases_on_its_return(new_cluster):
    cluster = new_cluster()
    cluster.app.add_stream("S")
    sequence = cluster.app.put("S.a", b"classified")
    absent = cluster.followers("S")[0]
    wait_for(lambda: files_with([absent], b"classified"), "the follower has the message")
    absent.kill()
    cluster.app.change("STREAM.MSG.DELETE.S", seq=sequence)
    assert not files_with(cluster.others(absent), b"classified")
    cluster.revive()
    wait_for(lambda: not files_with([absent], b"classified"), "the follower has erased the message")


@pytest.mark.parametrize("replicas", [1, 3])
def test_each_erasure_succeeds_during_upgrades_in_place(new_cluster, replicas):
    cluster = new_cluster(own_binary=True)
    cluster.app.add_stream("S", replicas)
    client, done = cluster.client(), threading.Event()

    def erase_all():
        erased = 0
        while not done.is_set():
            client.change("STREAM.MSG.DELETE.S", seq=client.put("S.a", b"classified"))
            erased += 1
        return erased

    with concurrent.futures.ThreadPoolExecutor() as pool:
        erased = pool.submit(erase_all)
        try:
            for member in cluster.members:
                upgrade(member)
                cluster.wait_until_healthy()
        finally:
            done.set()
    assert erased.result() > 0 and cluster.app.count("S") == 0
    wait_for(lambda: not files_with(cluster.members, b"classified"), "all replicas have erased the messages")
