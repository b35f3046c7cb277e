"""Three servers that share a directory as their bucket."""
import contextlib
import pathlib
import time

import pytest

import offloaded as o
from harness import wait_for
from replicated import Cluster


@pytest.fixture
def start(server_command, backend, tmp_path):
    with contextlib.ExitStack() as stack:
        def started(third=None):
            block = o.block_for(tmp_path)
            blocks = [block + ", shards: 4", block + ", key: k", block if third is None else third]
            cluster = Cluster([*server_command, "--io_backend", backend],
                              [{"jetstream": one, "tags": [f"n{at}"]} for at, one in enumerate(blocks, 1)])
            stack.callback(cluster.stop)
            stack.callback(cluster.print_logs)
            return cluster
        yield started


def wait_for_stubs(members):
    wait_for(lambda: all(o.block_bytes(one.store) < 4 * o.BODY_BYTES for one in members), "all replicas have stubs")


def test_a_new_replica_copies_only_stubs_and_a_recall_fills_all(start, martlet, tmp_path):
    cluster = start()
    sent = o.offloaded_stream(cluster.app, 100)
    stored = o.objects(tmp_path)
    for path in stored:
        path.rename(path.with_suffix(".away"))
    cluster.app.update("S", num_replicas=3)
    wait_for_stubs(cluster.peers("S"))
    for path in stored:
        path.with_suffix(".away").rename(path)
    cluster.restart_all()
    cluster.check_copies("S", sent)
    assert o.objects(tmp_path) == stored
    o.recall(martlet, cluster.members[0])
    for path in stored:
        path.unlink(missing_ok=True)
    cluster.restart_in_turn()
    cluster.check_copies("S", sent)


def test_a_compressed_stream_whose_last_block_has_stubs_is_recalled(start, martlet):
    cluster = start()
    sent = o.offloaded_stream(cluster.app, compression="s2")
    cluster.app.update("S", num_replicas=3)
    wait_for_stubs(cluster.peers("S"))
    time.sleep(16)  # two checkpoints find the copies idle, and begin a new block
    o.recall(martlet, cluster.members[0])
    cluster.check_copies("S", sent)


def test_the_next_leader_goes_on_and_a_deletion_empties_the_bucket(start, tmp_path):
    cluster = start()
    sent = o.offloaded_stream(cluster.app, replicas=3)
    sent |= cluster.app.fill("S", 30, o.BODY_BYTES)
    cluster.kill_leader("S")
    o.wait_until_offloaded(cluster.app)
    cluster.revive()
    wait_for_stubs(cluster.peers("S"))
    cluster.check_copies("S", sent)
    cluster.app.change("STREAM.DELETE.S")
    wait_for(lambda: not o.objects(tmp_path), "an empty bucket")


def test_replicas_that_are_all_damaged_share_their_stubs(start):
    cluster = start()
    sent = o.offloaded_stream(cluster.app, 130, replicas=3)
    for _ in range(2):
        sent |= cluster.app.fill("S", 130, o.BODY_BYTES)
        o.wait_until_offloaded(cluster.app)
    wait_for_stubs(cluster.peers("S"))
    for member in cluster.members:
        member.end()
    for member, index in zip(cluster.members, (0, 0, 2), strict=True):
        sorted(member.store.glob("martlet/streams/*/*.log"))[index].unlink()
    cluster.revive()
    cluster.check_copies("S", sent)
    assert all("is repaired" in member.log() for member in cluster.members)
    assert "lost" not in cluster.app.info("S")["state"]


def test_stubs_that_all_replicas_have_lost_come_from_the_bucket(start, tmp_path):
    cluster = start()
    sent = o.offloaded_stream(cluster.app, 200, replicas=3)
    cluster.app.change("STREAM.MSG.DELETE.S", seq=7, no_erase=True)
    del sent[7]
    wait_for(lambda: any(tmp_path.glob("*/removed-*")), "the removal is uploaded")
    sent |= cluster.app.fill("S", 30, o.BODY_BYTES)
    o.wait_until_offloaded(cluster.app)
    wait_for_stubs(cluster.peers("S"))
    for member in cluster.members:
        member.end()
    for member in cluster.members:
        min(member.store.glob("martlet/streams/*/*.log")).unlink()
    cluster.revive()
    cluster.check_copies("S", sent)
    assert "lost" not in cluster.app.info("S")["state"]


def test_a_member_with_another_bucket_keeps_its_bodies(start, tmp_path_factory):
    cluster = start(o.block_for(tmp_path_factory.mktemp("other")))
    first, _, third = cluster.members
    cluster.app.add_stream("S")
    cluster.lead_on("S", first)
    cluster.app.update("S", metadata=o.AFTER)
    sent = cluster.app.fill("S", 30, o.BODY_BYTES)
    wait_for(lambda: "offload_stalled" in str(third.json("/diagz")), "a diagnosis")
    cluster.check_copies("S", sent)


def test_a_rescued_replica_reads_an_object_that_was_rewritten_in_its_absence(start, martlet, tmp_path):
    cluster = start()
    sent = o.offloaded_stream(cluster.app, replicas=3)
    wait_for_stubs(cluster.members)
    survivor, *others = cluster.members
    survivor.end()
    before = set(o.objects(tmp_path))
    cluster.app.change("STREAM.MSG.DELETE.S", seq=7)
    del sent[7]
    assert before - set(o.objects(tmp_path)), "the object with the erased message has gone"
    for member in others:
        member.kill()
    survivor.start()
    cluster.system.change_when_accepted("META.RESCUE")
    cluster.app.change_when_accepted("STREAM.RESCUE.S")
    o.wait_for_error(cluster.app, "only reads")
    assert o.run_advice(martlet, survivor, cluster.app).returncode == 0
    sent |= cluster.app.fill("S", 30, o.BODY_BYTES)
    o.wait_until_offloaded(cluster.app)
    cluster.check_copy("S", sent)


def test_a_move_waits_for_a_target_that_lacks_the_folder(start, tmp_path, tmp_path_factory):
    mount = tmp_path_factory.mktemp("other") / "mount"
    mount.mkdir()
    cluster = start(o.block_for(mount))
    first, _, third = cluster.members
    sent = o.offloaded_stream(cluster.app, placement={"tags": [first.name]})
    cluster.app.update("S", placement={"tags": [third.name]})
    wait_for(lambda: "to this server waits: the bucket lacks" in third.log(), "a warning")
    assert cluster.app.info("S")["cluster"]["leader"] == first.name and cluster.app.messages("S") == sent
    mount.rmdir()
    mount.symlink_to(tmp_path)
    wait_for(lambda: cluster.app.info("S")["cluster"].get("leader") == third.name, "the move ends")
    assert cluster.app.messages("S") == sent


def test_a_stream_leaves_what_is_reserved_on_a_follower(start, tmp_path):
    cluster = start(o.block_for(tmp_path) + ", max_file: 20MB")
    first, _, third = cluster.members
    cluster.app.add_stream("RESERVED", max_bytes=14 << 20)
    cluster.app.add_stream("S", metadata={"martlet.offload_after": "6h"})
    cluster.lead_on("S", first)
    cluster.app.fill("S", 110, o.BODY_BYTES)
    wait_for(lambda: o.status(cluster.app)["objects"] > 0, "an early upload")
    wait_for(lambda: o.block_bytes(third.store) < 2 << 20, "the follower has room again")


def test_all_members_need_the_block(start):
    cluster = start("")
    cluster.app.add_stream("S")
    assert "it is missing on n3" in cluster.app.try_update("S", metadata=o.AFTER)["error"]["description"]


def test_objects_get_keys_of_their_own_after_a_change_of_the_key(start):
    cluster = start()
    sent = o.offloaded_stream(cluster.app, replicas=3)
    plain, encrypted, _ = cluster.members
    encrypted.kill()
    encrypted.configure(pathlib.Path(encrypted.config_path).read_text().replace("key: k", "key: new, prev_key: k"))
    cluster.revive()
    for leader in (encrypted, plain):
        cluster.lead_on("S", leader)
        sent |= cluster.app.fill("S", 30, o.BODY_BYTES)
        o.wait_until_offloaded(cluster.app)
    wait_for_stubs(cluster.peers("S"))
    cluster.restart_all()
    cluster.check_copies("S", sent)
    assert {(one.store / "martlet/format").read_text() for one in cluster.members} == {"10\n"}
