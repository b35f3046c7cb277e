"""`sync_interval` and `persist_mode: async` in a cluster. storage/test_unsynced_power_cuts.py has real power cuts."""
import re

import pytest

import test_work_queues
from harness import wait_for

ASYNC = {"persist_mode": "async"}


def format_of(member):
    return (member.store / "martlet/format").read_text().strip()


def test_the_info_and_the_log_show_the_guarantee(new_cluster):
    cluster = new_cluster(jetstream='sync_interval: "2m"')
    assert cluster.app.add_stream("S")["martlet_durability"] == "page_cache"
    assert cluster.app.add_stream("M", mirror={"name": "S"})["martlet_durability"] == "synced"
    assert "martlet_durability" not in cluster.app.add_stream("MEMORY", storage="memory")
    for member in cluster.members:
        member.wait_for_log("With sync_interval on all its servers, a file stream acknowledges a message once all")


def test_only_the_stream_with_the_setting_has_it(three):
    assert three.app.add_stream("A", **ASYNC)["martlet_durability"] == "page_cache"
    assert "martlet_durability" not in three.app.add_stream("S")
    three.leader("A").wait_for_log("Stream 'APP > A' has persist_mode async, and acknowledges")


@pytest.mark.parametrize("replicas", [1, 3])
def test_a_kill_of_all_loses_nothing_and_leaves_no_gap(new_cluster, replicas):
    cluster = new_cluster(jetstream="shards: 2")
    cluster.app.add_stream("S", replicas, **ASYNC)
    acked = {}
    for _ in range(3):
        acked |= cluster.app.fill("S", 30)
        for member in cluster.members:
            member.process.kill()
        cluster.restart_all()
    acked |= cluster.app.fill("S", 1)
    assert sorted(acked) == list(range(1, 92))
    cluster.check_copies("S", acked)
    assert not any("may have lost" in member.log() for member in cluster.members)


def test_a_start_that_cannot_rule_out_a_loss_skips_the_reserved_sequences(new_cluster):
    cluster = new_cluster()
    cluster.app.add_stream("S", **ASYNC)
    cluster.app.add_stream("SYNCED")
    cluster.app.add_consumer("S", "C")
    cluster.app.fill("SYNCED", 3)
    before = cluster.app.fill("S", 30)
    for member in cluster.members:
        member.kill()
        for path in member.store.glob("martlet/raft/cache.*"):
            path.unlink()
    cluster.revive()
    after = cluster.app.put("S.a")
    named = re.findall(r"'APP > S' may have lost .* skips the sequences (\d+) to (\d+)",
                       "".join(member.log() for member in cluster.members))
    assert named == [("31", str(after - 1))]
    assert [one.sequence for one in cluster.app.pull("S", "C", 31)] == [*before, after]
    assert cluster.app.put("SYNCED.a") == 4
    cluster.restart_all()
    assert cluster.app.put("S.a") == after + 1


def test_answers_go_on_without_a_member_and_through_changes(three):
    three.app.add_stream("S", **ASYNC)
    with three.load("S") as acked:
        three.followers("S")[0].kill()
        count = len(acked)
        wait_for(lambda: len(acked) > count + 10, "acknowledgements of two replicas")
        three.revive()
        three.step_down("S")
        for replicas in (1, 3):
            three.app.update("S", num_replicas=replicas)
            three.peers("S")
        three.kill_leader("S")
        three.revive()
    assert sorted(acked) == list(range(1, len(acked) + 1))
    three.check_copies("S", acked)


@pytest.mark.parametrize(("shards", "lasting"), [(1, "5"), (3, "6")])
def test_a_clean_stop_leaves_the_earlier_format(new_cluster, shards, lasting):
    cluster = new_cluster(jetstream=f'sync_interval: "2m", shards: {shards}, parallel_writes: false')
    names = [f"S{number}" for number in range(6)]
    for name in names:
        cluster.app.add_stream(name)
    wait_for(lambda: all(cluster.app.put(f"{name}.a") for name in names)
             and all(format_of(one) == f"11+{lasting}" for one in cluster.members), "format 11")
    for member in cluster.members:
        member.end()
        assert format_of(member) == lasting
        assert not list(member.store.glob("martlet/raft/**/held.*"))


def test_held_entries_are_encrypted(new_cluster):
    cluster = new_cluster(jetstream='sync_interval: "2m", key: secret, shards: 1')
    cluster.app.add_stream("S")
    acked = cluster.app.fill("S", 50)
    held = [path.read_bytes() for member in cluster.members for path in member.store.glob("martlet/raft/held.*")]
    assert any(held)
    assert not any(body in text for body in acked.values() for text in held)
    cluster.restart_all()
    cluster.check_copy("S", acked)


def test_order_per_key_and_dead_letters_outlive_a_kill_of_all(new_cluster):
    cluster = new_cluster(jetstream='sync_interval: "2m"')
    first = test_work_queues.prepare(cluster.app)
    for member in cluster.members:
        member.process.kill()
    cluster.restart_all()
    test_work_queues.finish(cluster.app, first)
