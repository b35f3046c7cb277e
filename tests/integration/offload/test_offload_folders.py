"""The bucket describes itself: copies only read, stubs are rebuilt, and a folder outlives all disks."""
import json
import os
import re
import shutil
import subprocess

import pytest

import offloaded as o
from backups import back_up, restore
from earlier_folder import EarlierFolder
from harness import PATIENCE_SECONDS, wait_for
from replicated import Cluster, flip_byte


def stub_files(store):
    return sorted(store.glob("martlet/streams/*/*.log"))[:-1]


def manifest(bucket):
    path, = bucket.glob("*/manifest")
    return json.loads(path.read_text())


def fill_objects(app, rounds=3):
    sent = o.offloaded_stream(app)
    for _ in range(rounds - 1):
        sent |= app.fill("S", 30, o.BODY_BYTES)
        o.wait_until_offloaded(app)
    return sent


def remove_some(app, sent, bucket):
    app.change("STREAM.PURGE.S", seq=5)
    app.change("STREAM.MSG.DELETE.S", seq=40, no_erase=True)
    wait_for(lambda: any(bucket.glob("*/removed-*")) and manifest(bucket)["first_seq"] == 5, "recorded removals")
    app.fill("S", 10, o.BODY_BYTES)
    o.wait_until_offloaded(app)
    return {at: body for at, body in sent.items() if at >= 5 and at != 40}


def take_snapshot(store, to):
    """As of a volume, whose file `lock` stays the same."""
    shutil.copytree(store, to)
    (to / "martlet/lock").unlink()
    os.link(store / "martlet/lock", to / "martlet/lock")


def test_an_outdated_snapshot_only_reads_until_it_is_confirmed(start, martlet, bucket, tmp_path):
    own, app = start()
    first = o.offloaded_stream(app)
    assert own.end() == 0
    take_snapshot(tmp_path / "store", tmp_path / "snapshot")
    own.start()
    sent = first | app.fill("S", 30, o.BODY_BYTES)
    o.wait_until_offloaded(app)
    assert own.end() == 0
    before = o.files(bucket)
    trial, other = start(store="snapshot")
    o.wait_for_error(other, "another copy of this store has changed it")
    assert other.messages("S") == first
    other.change("STREAM.PURGE.S", seq=20)
    other.fill("S", 10, o.BODY_BYTES)
    o.restart(trial)
    o.wait_for_error(other, "only reads")
    assert "up to sequence 60" in o.run_advice(martlet, trial, other).stderr
    assert o.files(bucket) == before
    assert o.run_advice(martlet, trial, other, "--force").returncode == 0
    o.wait_until_offloaded(other)
    assert set(other.messages("S")) == set(range(20, 41))
    assert trial.end() == 0
    own.start()
    o.wait_for_error(app, "only reads")
    assert app.messages("S") == sent
    app.change("STREAM.DELETE.S")
    wait_for(lambda: not any((tmp_path / "store").glob("martlet/offload-deleted/*")), "the folder is left alone")
    assert {name for name in before if "data-" in name} <= set(o.files(bucket))


def test_a_copy_of_the_files_only_reads_and_leaves_the_folder(start, bucket, tmp_path):
    own, app = start()
    sent = o.offloaded_stream(app)
    assert own.end() == 0
    before = o.files(bucket)
    shutil.copytree(tmp_path / "store", tmp_path / "copy")
    copy, other = start(store="copy")
    assert other.messages("S") == sent
    other.change("STREAM.PURGE.S")
    o.wait_for_error(other, "this store is a copy")
    other.change("STREAM.DELETE.S")
    assert copy.end() == 0
    assert o.files(bucket) == before and not any((tmp_path / "copy").glob("martlet/offload-deleted/*"))
    own.start()
    assert app.messages("S") == sent


@pytest.mark.parametrize("ending", ["stopped", "killed"])
def test_a_copy_reads_a_folder_without_a_manifest_and_converts_it_when_confirmed(server, martlet, tmp_path, ending):
    old = EarlierFolder(tmp_path / "old", ending)
    before = old.files()
    own = server(config=old.config)
    old.app.members = [own]
    old.add_messages()
    old.wait_for_error("the layout of release 0.3.0, and this store is a copy")
    old.check_messages()
    assert old.files() == before
    old.confirm(martlet, own)
    old.check_upload()
    assert "has a manifest already" in o.offload(martlet, own, "convert", old.path.name).stdout
    own.kill()
    own.start()
    old.check_messages()
    old.check_purge()


def test_a_copy_recalls_from_a_folder_without_a_manifest_and_leaves_it(server, martlet, tmp_path):
    old = EarlierFolder(tmp_path / "old")
    before = old.files()
    own = server(config=old.config)
    old.app.members = [own]
    subprocess.run([*martlet, "-s", f"nats://a:a@127.0.0.1:{own.port}", "stream", "recall", "OLD"], check=True,
                   timeout=PATIENCE_SECONDS)
    assert own.end() == 0
    assert old.files() == before and not any(old.root.glob("martlet/offload-deleted/*"))
    shutil.rmtree(old.path)
    own.start()
    old.check_messages()


@pytest.mark.parametrize("harm", [os.remove, lambda path: path.write_text("{")])
def test_a_confirmation_replaces_a_lost_manifest(start, martlet, bucket, harm):
    own, app = start()
    sent = o.offloaded_stream(app)
    assert own.end() == 0
    harm(*bucket.glob("*/manifest"))
    own.start()
    o.wait_for_error(app, "its manifest is")
    assert o.run_advice(martlet, own, app).returncode == 0
    assert manifest(bucket)["objects"] == len(o.objects(bucket)) and app.messages("S") == sent


@pytest.mark.parametrize("harm", [
    lambda files: files[1].unlink(),
    lambda files: flip_byte(files[1], 60),
    lambda files: os.truncate(files[0], 40),
    lambda files: [path.unlink() for path in [*files[:2], files[0].with_name("inventory.new")]],
], ids=["lost", "flipped", "cut", "unlisted"])
def test_stubs_are_rebuilt_without_the_removed_messages(start, bucket, tmp_path, harm):
    own, app = start("key: k")
    sent = remove_some(app, fill_objects(app), bucket)
    state = app.info("S")["state"]
    assert own.end() == 0
    harm(stub_files(tmp_path / "store"))
    away = bucket.rename(bucket.with_name("away"))
    for _ in range(2):
        own.start()
        wait_for(lambda: "failed so far" in str(app.try_api("STREAM.INFO.S")), "the stream waits for the bucket")
        own.kill()
    away.rename(bucket)
    own.start()
    wait_for(lambda: app.try_api("STREAM.INFO.S").get("state") == state, "the stream is whole")
    assert app.messages("S").items() >= sent.items()


def test_a_damaged_object_whose_stubs_are_lost_stays_until_a_purge(start, bucket, tmp_path):
    own, app = start()
    fill_objects(app)
    assert own.end() == 0
    stub_files(tmp_path / "store")[0].unlink()
    damaged = next(bucket.glob("*/data-1-*"))
    flip_byte(damaged, 100)
    own.start()
    wait_for(lambda: "state" in app.try_api("STREAM.INFO.S"), "the stream is online")
    assert app.info("S")["state"]["lost"]["msgs"][0] == 1 and app.put("S.a") == 91
    app.change("STREAM.MSG.DELETE.S", seq=91)
    for _ in range(2):
        app.fill("S", 30, o.BODY_BYTES)
        o.wait_until_offloaded(app)
        o.restart(own)
        wait_for(lambda: "state" in app.try_api("STREAM.INFO.S"), "the stream is online")
    assert damaged.exists() and manifest(bucket)["first_seq"] == 1
    app.change("STREAM.PURGE.S", seq=100)
    wait_for(lambda: not damaged.exists(), "the purge takes the object")


def test_one_file_has_the_stubs_of_an_object(start, bucket, tmp_path):
    own, app = start()
    app.add_stream("S", 1)
    sent = app.fill("S", 600, o.BODY_BYTES)
    assert len(stub_files(tmp_path / "store")) > 5
    app.update("S", metadata=o.AFTER)
    o.wait_until_offloaded(app)
    wait_for(lambda: len(stub_files(tmp_path / "store")) <= len(o.objects(bucket)) + 1, "joined files")
    own.kill()
    own.start()
    assert o.replay(app, 600) == sent


def test_a_folder_is_attached_to_a_new_cluster(start, server_command, martlet, bucket, tmp_path):
    own, app = start("key: k")
    sent = remove_some(app, fill_objects(app), bucket)
    folder, created = o.status(app)["folder"], app.info("S")["created"]
    assert o.status(app)["attachable"]
    own.kill()
    assert re.search(f"{folder}\n.*> S\n(.*\n)*.*Attachable: +yes", o.offload(martlet, own, "list").stdout)
    cluster = Cluster(server_command, [{"jetstream": o.block_for(bucket) + ", key: k"}] * 3)
    try:
        guessed = cluster.app.api("STREAM.RESTORE.T", config={"name": "T"},
                                  martlet_attach={"folder": folder, "token": manifest(bucket)["token"]})
        assert "not granted" in cluster.app.request(guessed["deliver_subject"], b"").json()["error"]["description"]
        done = o.offload(martlet, cluster.members[0], "attach", folder, "--replicas", "3")
        assert done.returncode == 0, done.stderr
        assert cluster.app.info("S")["created"] != created and cluster.app.put("S.a") == 101
        cluster.kill_leader("S")
        got = cluster.app.messages("S")
        assert got.items() >= sent.items() and len(got) == len(sent) + 11
        cluster.revive()
        own.start()
        o.wait_for_error(app, "only reads")
        cluster.app.change("STREAM.DELETE.S")
        # A replica can write the permanent claim while another one empties the folder. The second pass takes that.
        wait_for(lambda: not any(bucket.iterdir()), "an empty bucket", seconds=75 + PATIENCE_SECONDS)
    finally:
        cluster.print_logs()
        cluster.stop()


def test_an_attach_names_what_it_lacks(start, martlet, bucket):
    own, app = start("key: k")
    fill_objects(app)
    folder = o.status(app)["folder"]
    own.kill()
    wrong, _ = start("key: other", store="wrong")
    assert "opens the folder" in o.offload(martlet, wrong, "attach", folder).stderr
    damaged = next(bucket.glob("*/data-1-*"))
    flip_byte(damaged, 100)
    new, other = start("key: other, prev_key: k", store="new")
    assert "--skip-lost" in o.offload(martlet, new, "attach", folder, "--stream", "T").stderr
    assert o.offload(martlet, new, "attach", folder, "--stream", "T", "--skip-lost").returncode == 0
    state = other.info("T")["state"]
    assert state["first_seq"] > 1 and state["last_seq"] == 90
    other.request("S.a", bytes(5 * o.BODY_BYTES))
    wait_for(lambda: manifest(bucket)["last_seq"] == 91, "the next upload")
    assert damaged.exists()


def test_a_folder_without_a_key_is_no_backup_and_is_removed_on_request(start, martlet, bucket):
    own, app = start()
    o.offloaded_stream(app)
    folder = o.status(app)["folder"]
    assert "attachable" not in o.status(app) and "keys" not in manifest(bucket)
    assert "no backup" in o.offload(martlet, own, "list").stdout
    assert "no backup" in o.offload(martlet, own, "attach", folder).stderr
    assert "--force" in o.offload(martlet, own, "remove", folder).stderr
    assert "is no folder" in o.offload(martlet, own, "remove", "../bucket", "--force").stderr
    assert o.objects(bucket)
    assert o.offload(martlet, own, "remove", folder, "--force").returncode == 0
    assert not any(bucket.iterdir())


def test_an_object_that_the_stream_has_not_uploaded_stays(start, bucket):
    own, app = start()
    o.offloaded_stream(app)
    assert own.end() == 0
    stored = o.objects(bucket)[0]
    foreign = stored.with_name("data-900-999-1")
    abandoned = stored.with_name("data-900-999-" + stored.name.rsplit("-", 1)[1])
    for path in foreign, abandoned:
        path.write_text("x")
    own.start()
    wait_for(lambda: not abandoned.exists(), "its own unused upload goes")
    assert foreign.exists() and stored.exists()


def test_a_restore_needs_no_room_for_the_bodies(start, bucket):
    _, app = start()
    sent = o.offloaded_stream(app, 800)
    app.add_consumer("S", "c")
    backup = back_up(app, "S")
    app.change("STREAM.DELETE.S")
    wait_for(lambda: not any(bucket.iterdir()), "an empty bucket")
    small, other = start("max_file: 2MB, key: k", store="small")
    restore(other, *backup)
    small.kill()
    small.start()
    assert {one.sequence: one.body for one in other.pull("S", "c", 800)} == sent
    assert manifest(bucket)["objects"] == len(o.objects(bucket))
    wait_for(lambda: o.status(other).get("attachable"), "the manifest is read")
