"""A single server with a directory as its bucket."""
import os
import pathlib
import subprocess

import pytest

import offloaded as o
from backups import back_up, restore
from harness import PATIENCE_SECONDS, wait_for
from replicated import flip_byte
from roaming_client import SECOND_NS, error_code
from upgrades import upgrade


@pytest.mark.parametrize(("more", "compression"), [("", "none"), ("key: k, shards: 3, sync_interval: 1m", "s2")])
def test_clients_see_one_stream(start, bucket, tmp_path, more, compression):
    own, app = start(more)
    sent = o.offloaded_stream(app, 200, compression=compression)
    state = app.info("S")["state"]
    assert o.block_bytes(tmp_path / "store") < state["bytes"] / 20
    stored = b"".join(path.read_bytes() for path in o.objects(bucket))
    assert sent[1][:32] not in stored and (len(stored) < state["bytes"] / 2) == (compression == "s2")
    own.kill()
    own.start()
    assert app.info("S")["state"] == state
    queue = app.send("$JS.API.DIRECT.GET.S", {"seq": 2, "batch": 60})
    *batch, end = [app.take(queue, PATIENCE_SECONDS) for _ in range(61)]
    assert [one.body for one in batch] == [sent[at] for at in range(2, 62)]
    assert (end.status, end.headers["Nats-Num-Pending"]) == ("204 EOB", "139")
    assert app.once("$JS.API.DIRECT.GET.S", {"multi_last": ["S.>"], "up_to_seq": 190}).body == sent[190]
    o.restart(own)
    assert o.replay(app, 200) == sent
    o.restart(own)
    app.add_stream("M", 1, mirror={"name": "S"})
    app.wait_for_count("M", 200)
    assert app.messages("M") == sent
    assert "libcurl" not in pathlib.Path(f"/proc/{own.process.pid}/maps").read_text()
    assert "[ERR]" not in own.log()


def test_a_backup_has_the_offloaded_messages(start, bucket):
    _, app = start()
    sent = o.offloaded_stream(app)
    backup = back_up(app, "S")
    app.change("STREAM.DELETE.S")
    wait_for(lambda: not any(bucket.iterdir()), "an empty bucket")
    restore(app, *backup)
    o.wait_until_offloaded(app)
    assert app.messages("S") == sent


def test_a_dead_letter_waits_for_its_body(start):
    own, app = start()
    sent = o.offloaded_stream(app)
    app.add_stream("DEAD", 1, subjects=["$DLQ.>"])
    app.add_consumer("S", "c", metadata={"martlet.dead_letter": "term"})
    message, = app.pull("S", "c", 1)
    o.restart(own)
    app.request(message.reply, "+TERM")
    app.wait_for_count("DEAD", 1)
    assert app.messages("DEAD") == {1: sent[1]} and "cannot be read" not in own.log()


def test_purges_limits_and_erasures_reach_the_bucket(start, bucket):
    _, app = start()
    o.offloaded_stream(app)
    purged = set(o.objects(bucket))
    sent = app.fill("S", 30, o.BODY_BYTES)
    o.wait_until_offloaded(app)
    app.change("STREAM.PURGE.S", seq=31)
    wait_for(lambda: not purged & set(o.objects(bucket)), "purged objects go")
    before = set(o.objects(bucket))
    app.change("STREAM.MSG.DELETE.S", seq=40)
    del sent[40]
    assert before - set(o.objects(bucket)), "the object with the erased message has gone"
    assert app.messages("S") == sent
    app.update("S", max_age=SECOND_NS, duplicate_window=SECOND_NS)
    wait_for(lambda: not o.objects(bucket), "expired objects go")


def test_an_erasure_is_not_confirmed_while_the_bucket_has_the_message(start, bucket):
    _, app = start()
    sent = o.offloaded_stream(app)
    holder, = bucket.glob("*/data-1-*")
    away = holder.rename(holder.with_suffix(".away"))  # so it cannot be read for its rewriting
    for _ in range(2):
        assert "not yet erased from the bucket" in app.try_api("STREAM.MSG.DELETE.S", seq=2)["error"]["description"]
    away.rename(holder)
    wait_for(lambda: error_code(app.try_api("STREAM.MSG.DELETE.S", seq=2)) == 10043, "the erasure ends")
    assert not holder.exists()
    del sent[2]
    assert app.messages("S") == sent


def test_max_file_counts_the_disk_and_max_bytes_all(start):
    own, app = start("max_file: 3MB")
    o.offloaded_stream(app, 40, max_bytes=5_000_000)
    for _ in range(2):
        app.fill("S", 40, o.BODY_BYTES)
        o.wait_until_offloaded(app)
    o.restart(own)
    assert app.put("S.a") == 121
    assert 4_900_000 < app.info("S")["state"]["bytes"] <= 5_000_000
    assert error_code(app.try_update("S", metadata={})) == 10047


def test_full_blocks_leave_early_when_the_room_runs_short(start):
    _, app = start("max_file: 16MB")
    app.add_stream("S", 1, metadata={"martlet.offload_after": "6h"})
    sent = app.fill("S", 200, o.BODY_BYTES)
    assert o.status(app)["objects"] == 0
    for _ in range(5):
        sent |= app.fill("S", 60, o.BODY_BYTES)
        wait_for(lambda: o.status(app)["local_bytes"] < 12_600_000, "a quarter of the room is free")
    assert app.messages("S") == sent


def test_an_outage_leaves_other_streams_what_they_have_reserved(start, bucket):
    _, app = start("max_file: 3MB")
    app.add_stream("RESERVED", 1, max_bytes=2_000_000)
    bucket.rmdir()
    app.add_stream("S", 1, metadata=o.AFTER)
    answers = [app.request("S.a", bytes(o.BODY_BYTES)).json() for _ in range(40)]
    assert error_code(answers[-1]) == 10023 and 20 <= app.info("S")["state"]["messages"] <= 24
    assert len(app.fill("RESERVED", 38, o.BODY_BYTES)) == 38
    bucket.mkdir()
    o.wait_until_offloaded(app)
    app.put("S.a")


@pytest.mark.parametrize(("harm", "text"), [(lambda path: flip_byte(path, 100), "is damaged"),
                                            (os.remove, "is missing")])
def test_a_bad_object_is_found_without_a_reader(start, bucket, harm, text):
    own, app = start()
    o.offloaded_stream(app)
    assert own.end() == 0
    whole = {path: path.read_bytes() for path in o.objects(bucket)}
    for path in whole:
        harm(path)
    own.start()
    o.wait_for_error(app, text)
    assert "martlet_offload_stalled_streams 1" in str(own.get("/metrics").body)
    for path, data in whole.items():
        path.write_bytes(data)
    wait_for(lambda: "error" not in o.status(app), "the next check")


@pytest.mark.parametrize("has_mount_point", [False, True])
def test_a_missing_mount_holds_up_only_old_messages(start, bucket, has_mount_point):
    own, app = start()
    sent = o.offloaded_stream(app)
    away = bucket.rename(bucket.with_name("away"))
    if has_mount_point:
        bucket.mkdir()
    o.restart(own)
    sent |= app.fill("S", 10, o.BODY_BYTES)
    o.wait_for_error(app, "mount" if has_mount_point else "the bucket is unavailable")
    refused, direct = app.try_api("STREAM.MSG.GET.S", seq=1), app.once("$JS.API.DIRECT.GET.S", {"seq": 1}).status
    assert error_code(refused) == 10051 and direct.startswith("500")
    o.wait_for_details(own, str(bucket))
    assert str(bucket) not in str([refused, direct, app.info("S"), own.json("/diagz"), own.json("/jsz?streams=1")])
    assert app.add_consumer("S", "c")["num_pending"] == 40
    app.add_consumer("S", "heads", headers_only=True)
    assert app.pull("S", "heads", 1)[0].headers["Nats-Msg-Size"] == str(o.BODY_BYTES)
    assert "offload_stalled" in [one["kind"] for one in own.json("/diagz")["diagnoses"]]
    assert "martlet_offload_stalled_streams 1" in str(own.get("/metrics").body)
    away.rename(bucket)  # which would fail if the mount point had got files
    assert o.replay(app, 40) == sent
    o.wait_until_offloaded(app)


@pytest.mark.parametrize(("harm", "text"), [(lambda path: flip_byte(path, 100), "is damaged"),
                                            (lambda path: os.truncate(path, 100), "is truncated"),
                                            (os.remove, "is missing")])
def test_a_bad_object_gives_an_error_and_nothing_is_dropped(start, bucket, harm, text):
    _, app = start()
    sent = o.offloaded_stream(app)
    path, = bucket.glob("*/data-1-*")
    whole = path.read_bytes()
    harm(path)
    assert text in app.try_api("STREAM.MSG.GET.S", seq=1)["error"]["description"]
    path.write_bytes(whole)
    assert o.replay(app, 30) == sent


def test_a_bucket_that_hangs_holds_up_neither_acks_nor_a_stop(start, bucket):
    own, app = start()
    o.offloaded_stream(app)
    path, = bucket.glob("*/data-1-*")
    path.unlink()
    os.mkfifo(path)
    get = app.send("$JS.API.STREAM.MSG.GET.S", {"seq": 1})
    assert app.put("S.a") == 31
    assert "not answered" in app.take(get, PATIENCE_SECONDS).json()["error"]["description"]
    assert own.end() == 0


def test_after_an_upgrade_and_encryption_a_recalled_stream_needs_no_bucket(start, martlet, bucket, tmp_path):
    own, app = start(own_binary=True)
    sent = o.offloaded_stream(app, 100)
    upgrade(own)
    assert app.messages("S") == sent
    own.configure(o.config_with(o.block_for(bucket) + "\nkey: k", tmp_path / "store"))
    o.restart(own)
    assert (tmp_path / "store/martlet/format").read_text() == "9\n"
    o.recall(martlet, own)
    own.configure(o.config_with("key: k", tmp_path / "store"))
    o.restart(own)
    assert app.messages("S") == sent
    assert "jetstream.offload" in app.try_update("S", metadata=o.AFTER)["error"]["description"]


def test_an_error_names_the_setting_that_rules_it_out(start):
    _, app = start()
    for name, value in {"storage": "memory", "retention": "interest", "max_msgs_per_subject": 5, "allow_msg_ttl": True,
                        "allow_rollup_hdrs": True, "allow_msg_counter": True, "allow_msg_schedules": True}.items():
        assert name in app.try_add_stream("S", 1, metadata=o.AFTER, **{name: value})["error"]["description"]
    for after in ["", "0s", "-1h", "7d"]:
        assert "168h" in app.try_add_stream("S", 1, metadata={"martlet.offload_after": after})["error"]["description"]
    app.add_stream("S", 1, metadata=o.AFTER)
    assert error_code(app.try_update("S", max_msgs_per_subject=1)) == 10052


def test_doctor_tries_the_bucket(martlet, bucket, tmp_path):
    (tmp_path / "a.conf").write_text(o.config_with(o.block_for(bucket), tmp_path))
    command = [*martlet, "doctor", "-c", tmp_path / "a.conf", "--only", "offload"]
    subprocess.run(command, check=True)
    bucket.rmdir()
    done = subprocess.run(command, capture_output=True, text=True, check=False)
    assert done.returncode == 1 and "mount or create it" in done.stdout


def test_a_pin_keeps_the_uploads_and_a_diagnosis_reports_their_end(start, martlet):
    own, app = start()

    def ended():
        return [one["text"] for one in own.json("/diagz")["diagnoses"] if one["kind"] == "offload_ended"]

    o.offloaded_stream(app)
    app.api("STREAM.UPDATE.S", name="S", subjects=["S.>"])
    o.restart(own)
    assert "martlet.offload_after=1s" in ended()[0]
    app.api("STREAM.UPDATE.S", name="S", subjects=["S.>"], metadata={**o.AFTER, "martlet.pinned": "true"})
    for operation in ("STREAM.UPDATE.S", "STREAM.CREATE.S"):
        assert app.api(operation, name="S", subjects=["S.>"])["config"]["metadata"]["martlet.offload_after"] == "1s"
    assert error_code(app.try_api("STREAM.UPDATE.S", name="S", subjects=["S.>"], max_msgs_per_subject=1)) == 10052
    app.fill("S", 30, o.BODY_BYTES)
    o.wait_until_offloaded(app)
    o.recall(martlet, own)
    assert [key for key in app.info("S")["config"]["metadata"] if "martlet" in key] == ["martlet.pinned"]
    assert not ended()
