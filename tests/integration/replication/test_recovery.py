"""Members that were away, have lost their store or have a bad disk, and clusters that have lost a majority."""
import errno
import os
import pathlib
import shutil

import pytest

from harness import PATIENCE_SECONDS, wait_for
from replicated import Member, flip_byte
from roaming_client import error_code
from upgrades import upgrade


@pytest.mark.parametrize("storage", ["file", "memory"])
def test_a_member_catches_up_on_more_than_the_log_keeps(three, storage):
    app = three.app
    app.add_stream("S", storage=storage)
    app.add_consumer("S", "c")
    sent = app.fill("S", 5)
    away = three.followers("S")[0]
    away.kill()
    sent |= app.fill("S", 80, size=512 * 1024)
    app.ack(*app.pull("S", "c", 4))
    for sequence in (2, 40):
        app.change("STREAM.MSG.DELETE.S", seq=sequence)
        del sent[sequence]
    with three.load("S") as acked:
        three.revive()
        three.lead_on("S", away)
    three.check_copy("S", sent | acked)
    assert app.consumer("S", "c")["ack_floor"]["stream_seq"] == 4


def test_each_member_in_turn_comes_back_with_an_empty_store(new_cluster):
    cluster = new_cluster()
    cluster.app.add_stream("S")
    cluster.app.add_consumer("S", "c")
    sent = cluster.app.fill("S", 20)
    cluster.app.ack(*cluster.app.pull("S", "c", 7))
    with cluster.load("S") as acked:
        for member in cluster.members:
            member.wipe()
            cluster.revive()
            cluster.peers("S")
    cluster.check_copies("S", sent | acked)
    assert cluster.app.pull("S", "c", 1)[0].sequence == 8
    assert cluster.meta_leader().json("/jsz")["meta_cluster"]["cluster_size"] == 3


def test_a_server_with_a_new_name_replaces_a_removed_one(new_cluster):
    cluster = new_cluster()
    cluster.app.add_stream("S")
    sent = cluster.app.fill("S", 5)
    lost = cluster.members[2]
    lost.wipe()
    cluster.meta_leader()
    cluster.system.change("SERVER.REMOVE", peer=lost.name)
    wait_for(lambda: len(cluster.app.info("S")["cluster"]["replicas"]) == 1, "two replicas")
    sent |= cluster.app.fill("S", 5)
    lost.rename("new")
    cluster.revive()
    assert cluster.peers("S") == cluster.members
    cluster.check_copies("S", sent)


@pytest.mark.parametrize("damage", ["flipped", "truncated", "deleted"])
def test_a_damaged_block_is_repaired_from_a_peer(three, damage):
    three.app.add_stream("S")
    sent = three.app.fill("S", 40, size=256 * 1024)
    victim = three.followers("S")[0]
    victim.end()
    blocks = sorted(victim.store.glob("martlet/streams/*/*.log"))
    assert len(blocks) > 1
    if damage == "flipped":
        flip_byte(blocks[0], blocks[0].stat().st_size // 2)
    elif damage == "truncated":
        os.truncate(blocks[0], blocks[0].stat().st_size // 2)
    else:
        blocks[0].unlink()
    three.revive()
    # Damage in an old block is found when a client reads it.
    three.lead_on("S", victim)
    three.check_copy("S", sent)
    victim.wait_for_log("is repaired")
    three.lead_on("S", victim)
    three.check_copy("S", sent)


def test_replicas_that_are_all_damaged_give_up_only_what_none_has(new_cluster):
    cluster = new_cluster()
    cluster.app.add_stream("S")
    sent = cluster.app.fill("S", 50, size=100)
    cluster.check_copies("S", sent)
    for member in cluster.members:
        member.end()
    for member, own in zip(cluster.members, (10, 20, 30), strict=True):
        (block,) = member.store.glob("martlet/streams/*/*.log")
        for sequence in (own, 40):
            flip_byte(block, block.read_bytes().index(sent[sequence]))
    cluster.revive()
    del sent[40]
    cluster.check_copies("S", sent)
    assert cluster.app.info("S")["state"]["lost"]["msgs"] == [40]


def test_damaged_replicas_wait_for_the_sound_one_through_an_upgrade(new_cluster):
    cluster = new_cluster()
    cluster.app.add_stream("S")
    sent = cluster.app.fill("S", 20, size=100)
    for sequence in (11, 12):
        cluster.app.change("STREAM.MSG.DELETE.S", seq=sequence, no_erase=True)
        del sent[sequence]
    cluster.check_copies("S", sent)
    sound, *damaged = cluster.members
    for member in cluster.members:
        member.end()
    for member in damaged:
        (block,) = member.store.glob("martlet/streams/*/*.log")
        os.truncate(block, block.read_bytes().index(sent[19]))
        member.start()

    def waits():
        return sum(member.log().count(f"has damaged messages, and waits for {sound}") for member in damaged)

    before = wait_for(waits, "the repair waits")
    for member in damaged:
        upgrade(member)
    wait_for(lambda: waits() > before, "the repair still waits")
    cluster.revive()
    cluster.check_copies("S", sent)
    assert "lost" not in cluster.app.info("S")["state"]


@pytest.mark.parametrize("end", [Member.end, Member.kill])
def test_a_restart_of_all_keeps_files_and_empties_memory(three, end):
    app = three.app
    streams = {"F3": (3, "file"), "F1": (1, "file"), "M3": (3, "memory"), "M1": (1, "memory")}
    sent = {}
    for name, (replicas, storage) in streams.items():
        app.add_stream(name, replicas, storage=storage)
        app.add_consumer(name, "c")
        sent[name] = app.fill(name, 5)
        app.ack(*app.pull(name, "c", 2))
    for member in three.members:
        member.process.terminate() if end is Member.end else member.process.kill()
    for member in three.members:
        member.wait()
    three.revive()
    for name in ("F3", "F1"):
        three.check_copies(name, sent[name] | app.fill(name, 1))
        assert app.pull(name, "c", 1)[0].sequence == 3
    for name in ("M3", "M1"):
        assert app.count(name) == 0
        three.check_copies(name, app.fill(name, 1))


def test_a_memory_stream_outlives_a_rolling_restart(three):
    app = three.app
    app.add_stream("M", storage="memory")
    app.add_stream("SINGLE", 1, storage="memory")
    app.add_consumer("M", "c")
    sent = app.fill("M", 5)
    app.fill("SINGLE", 5)
    app.ack(*app.pull("M", "c", 2))
    with three.load("M") as acked:
        three.restart_in_turn()
    three.check_copies("M", sent | acked)
    assert app.pull("M", "c", 1)[0].sequence == 3
    three.check_copy("SINGLE", app.fill("SINGLE", 1))


def test_a_minority_acknowledges_nothing_and_says_so(three):
    three.app.add_stream("S")
    sent = three.app.fill("S", 3)
    survivor = three.leader("S")
    client = three.client(survivor)
    advisories = client.subscribe("$JS.EVENT.ADVISORY.STREAM.QUORUM_LOST.S")
    for member in three.others(survivor):
        member.kill()
    ack = client.send("S.a", "alone", {"Nats-Msg-Id": "alone"})
    assert client.next(advisories).json()["stream"] == "S"
    assert all(one.status or "error" in one.json() for one in client.queues[ack])
    assert survivor.get("/healthz").status == 503
    assert survivor.get("/healthz?js-server-only=true").status == 200
    assert error_code(client.once("$JS.API.STREAM.CREATE.T", {"name": "T"}).json()) == 10008
    group = client.once("$JS.API.STREAM.INFO.S").json()["cluster"]
    assert "leader" not in group and [one["name"] for one in group["replicas"]] == ["n1", "n2", "n3"]
    three.revive()
    assert client.put("S.a", "alone", {"Nats-Msg-Id": "alone"}) == 4
    three.check_copies("S", sent | {4: b"alone"})


def test_the_last_server_is_rescued(new_cluster):
    cluster = new_cluster()
    app, survivor = cluster.app, cluster.members[0]
    app.add_stream("S")
    app.add_consumer("S", "c")
    sent = app.fill("S", 5)
    app.ack(*app.pull("S", "c", 2))
    cluster.lead_on("S", survivor)
    refusals = cluster.system.send("$JS.API.META.RESCUE")
    assert [error_code(cluster.system.answer(refusals, PATIENCE_SECONDS).json()) for _ in range(3)] == [10224] * 3
    assert error_code(app.try_api("STREAM.RESCUE.S")) == 10009
    for member in cluster.others(survivor):
        member.wipe()
    cluster.system.change_when_accepted("META.RESCUE")
    assert app.api("STREAM.NAMES")["streams"] == ["S"]
    app.change_when_accepted("STREAM.RESCUE.S")
    sent |= app.fill("S", 2)
    assert list(sent) == list(range(1, 8))
    assert app.pull("S", "c", 1)[0].sequence == 3
    cluster.revive()
    assert cluster.peers("S") == cluster.members
    cluster.check_copies("S", sent)


@pytest.mark.parametrize("lost_one", ["leader", "follower"])
@pytest.mark.parametrize("removal", ["STREAM.PEER.REMOVE.S", "SERVER.REMOVE"])
def test_one_of_two_replicas_goes_on_when_the_lost_one_is_removed(new_cluster, removal, lost_one):
    cluster = new_cluster(3)
    app = cluster.app
    app.add_stream("S", 2)
    app.add_consumer("S", "c")
    sent = app.fill("S", 5)
    app.ack(*app.pull("S", "c", 2))
    lost = cluster.leader("S") if lost_one == "leader" else cluster.followers("S")[0]
    lost.kill()
    wait_for(lambda: any(one.get("offline") for one in cluster.meta_leader().json("/jsz")["meta_cluster"]["replicas"]),
             "it is missed")
    # A removal that crosses the election gets 10008, because the lost leader may have performed it.
    assert app.api("STREAM.NAMES")["streams"] == ["S"]
    (cluster.system if removal == "SERVER.REMOVE" else app).change(removal, peer=lost.name)
    assert set(cluster.peers("S")) == set(cluster.others(lost))
    sent |= app.fill("S", 1)
    assert app.consumer("S", "c")["ack_floor"]["stream_seq"] == 2
    cluster.check_copies("S", sent)


def test_the_removal_of_a_lost_majority_names_the_rescue(new_cluster):
    cluster = new_cluster(5)
    cluster.app.add_stream("S")
    sent = cluster.app.fill("S", 5)
    lost = cluster.followers("S")
    for member in lost:
        member.wipe()

    def is_advised():
        return any("Start it, or send $JS.API.STREAM.RESCUE.S" in member.log() for member in cluster.running())
    for member in lost:
        cluster.meta_leader()
        wait_for(lambda: sum(one.get("offline", False) for one in
                             cluster.meta_leader().json("/jsz")["meta_cluster"]["replicas"]) > 0, "they are missed")
        assert not is_advised()
        cluster.system.change("SERVER.REMOVE", peer=member.name)
    wait_for(is_advised, "the advice")
    cluster.app.change_when_accepted("STREAM.RESCUE.S")
    cluster.check_copies("S", sent)


def test_a_stream_whose_majority_is_wiped_goes_on_from_the_rest(new_cluster):
    cluster = new_cluster(5)
    cluster.app.add_stream("S")
    sent = cluster.app.fill("S", 5)
    for member in cluster.followers("S"):
        member.wipe()
    cluster.revive()
    sent |= cluster.app.fill("S", 1)
    assert list(sent) == list(range(1, 7))
    cluster.check_copies("S", sent)


@pytest.mark.parametrize("way_out", ["rescue", "former store"])
def test_a_stream_whose_only_store_is_wiped_waits(new_cluster, way_out):
    cluster = new_cluster()
    app = cluster.app
    app.add_stream("S", 1)
    sent = app.fill("S", 5)
    holder = cluster.leader("S")
    holder.kill()
    shutil.copytree(holder.store, holder.dir + "/former")
    holder.wipe()
    holder.start()
    wait_for(lambda: any("$JS.API.STREAM.RESCUE.S" in member.log() for member in cluster.members), "the advice")
    cluster.wait_until_healthy()
    assert error_code(app.once("$JS.API.STREAM.INFO.S").json()) == 10059
    if way_out == "rescue":
        assert app.change("STREAM.RESCUE.S")["success"]
        sent = {}
    else:
        holder.wipe()
        os.rename(holder.dir + "/former", holder.store)
        holder.start()
    cluster.check_copies("S", sent | app.fill("S", 1))
    cluster.wait_until_healthy()


@pytest.mark.parametrize("error", [errno.ENOSPC, errno.EIO], ids=errno.errorcode.get)
def test_a_bad_disk_affects_only_its_member(new_cluster, error):
    library = os.environ.get("MARTLET_FILE_FAULTS") or pytest.skip("no fault library (MARTLET_FILE_FAULTS)")
    faults = {"LD_PRELOAD": library, "FAULT_ROOT": "{dir}/store", "FAULT_ERRNO": str(error)}
    cluster = new_cluster([{}, {}, {"env": faults}])
    victim = cluster.members[2]
    switch = pathlib.Path(f"{victim.store}.broken")
    cluster.app.add_stream("S")
    cluster.lead_on("S", victim)
    with cluster.load("S") as acked:
        switch.touch()
        wait_for(lambda: cluster.leader("S") is not victim, "another leader")
        wait_for(lambda: victim.get("/healthz").status == 503, "the probe fails")
    cluster.app.add_stream("NEW")
    later = cluster.client(victim).fill("NEW", 3)
    cluster.check_copy("S", acked)
    assert [member.get("/healthz").status for member in cluster.others(victim)] == [200, 200]
    switch.unlink()
    cluster.wait_until_healthy()
    cluster.check_copies("S", acked)
    cluster.check_copies("NEW", later)
