"""Stores and backups that cannot be taken as they are: the result is right, or the error is clear."""
import os
import pathlib

import pytest

from harness import wait_for
from random_store import RELEASES, SMALL_BLOCKS, api, program, read_messages, run_import, store_dir
from test_jetstream import STORE
from test_stream_moves import Mover

BUCKET = {"max_msgs_per_subject": 1, "deny_delete": True, "discard": "new"}


def fill(old, **options):
    """Returns the directory of stream S, which has several blocks and is imported after stream A."""
    with Mover(old.port) as client:
        api(client, "STREAM.CREATE.A", {"name": "A"})
        api(client, "STREAM.CREATE.S", {"name": "S", **SMALL_BLOCKS, **options})
        api(client, "CONSUMER.DURABLE.CREATE.S.c",
            {"stream_name": "S", "config": {"durable_name": "c", "ack_policy": "explicit"}})
        for _ in range(100):
            client.ask("S", bytes(1000))
    return pathlib.Path(store_dir(old), "jetstream/$G/streams/S")


def assert_import_fails(server, martlet, old, text):
    done = run_import(martlet, store_dir(old))
    assert done.returncode == 1 and text in done.stderr, done
    assert not list(pathlib.Path(store_dir(old)).glob("martlet/streams/*"))
    with pytest.raises(RuntimeError, match="has streams of nats-server"):
        server("-js", "-sd", store_dir(old))


@pytest.mark.parametrize("release", RELEASES)
def test_missing_block(server, martlet, release):
    old = server(config=STORE, command=program(release))
    stream = fill(old)
    old.end(30)
    (stream / "msgs/2.blk").unlink()
    assert_import_fails(server, martlet, old, "but nats-server counted 100")
    # What the error advises.
    for name in ("index.db", "2.idx"):
        (stream / "msgs" / name).unlink(missing_ok=True)
    assert "69 messages" in run_import(martlet, store_dir(old)).stdout


@pytest.mark.parametrize("retention", ["interest", "workqueue"])
def test_no_stream_without_its_consumers(server, martlet, retention):
    old = server(config=STORE, command=program("2.15"))
    stream = fill(old, retention=retention)
    old.end(30)
    (stream / "obs/c/meta.inf").write_text("{")
    assert_import_fails(server, martlet, old, "consumer 'c' has a damaged configuration")
    if retention == "interest":
        (stream / "obs/c").rename(stream / "elsewhere")
        assert_import_fails(server, martlet, old, "100 messages that no stored consumer needs")


def test_jobs_that_an_old_purge_skipped(server, martlet):
    """The purge of one subject moves a consumer of 2.9 past the messages of all subjects."""
    old = server(config=STORE, command=program("2.9"))
    with Mover(old.port) as client:
        api(client, "STREAM.CREATE.S", {"name": "S", "subjects": ["S.*"], "retention": "workqueue"})
        api(client, "CONSUMER.DURABLE.CREATE.S.c",
            {"stream_name": "S", "config": {"durable_name": "c", "ack_policy": "explicit"}})
        for subject in ("S.1", "S.1", "S.2"):
            client.ask(subject, b"x")
        api(client, "STREAM.PURGE.S", {"filter": "S.2"})
        client.ask("S.1", b"x")
        assert list(read_messages(client, "S")[1]) == [1, 2, 4]
        backup = client.back_up("S")
    old.end(30)
    done = run_import(martlet, store_dir(old))
    assert done.returncode == 2 and "2 messages that no stored consumer needs" in done.stdout, done
    restored = server(config=STORE)
    with Mover(restored.port) as client:
        client.restore(*backup)
    wait_for(lambda: "removes 2 messages" in restored.log(), restored.log)
    imported = server("-js", "-sd", store_dir(old))
    upgraded = server("-js", "-sd", store_dir(old), command=program("2.15"))
    for new in (restored, imported, upgraded):
        with Mover(new.port) as client:
            assert list(read_messages(client, "S")[1]) == [4]


@pytest.mark.parametrize("release", RELEASES)
def test_encrypted_store_moves_by_backup(server, martlet, release):
    old = server(config='jetstream { store_dir: "{dir}/js", key: "for this test" }', command=program(release))
    fill(old, max_msgs=80)
    with Mover(old.port) as client, Mover(server(config=STORE).port) as target:
        target.restore(*client.back_up("S"))
        assert read_messages(target, "S") == read_messages(client, "S")
    old.end(30)
    done = run_import(martlet, store_dir(old))
    assert done.returncode == 2 and "S': is encrypted and was left out" in done.stdout, done


@pytest.mark.parametrize("release", ["2.10", "2.15"])
@pytest.mark.parametrize("stop", ["end", "kill"])
def test_compacted_key_stays_deleted(server, martlet, release, stop):
    """With enough updates for a delete map of several nodes."""
    old = server(config=STORE, command=program(release))
    with Mover(old.port) as client:
        client.make_stream(**BUCKET)
        for key in range(7):
            client.ask(f"S.{key}", b"kept")
            client.send(b"PUB S.gone 1\r\nx\r\n" * 900)
        client.ask("S.gone", b"x")
        api(client, "STREAM.PURGE.S", {"filter": "S.gone"})
    getattr(old, stop)()
    assert "S': 7 messages" in run_import(martlet, store_dir(old)).stdout


def test_bucket_that_changed_during_an_old_backup(server):
    """The index.db of 2.10 is then newer than the blocks, and lists the only value of a key as removed."""
    old = server(config=STORE, command=program("2.10"))
    with Mover(old.port) as client, Mover(old.port, answers=b"acks") as writer:
        client.make_stream(**BUCKET)
        client.ask("S.key", b"old")
        for number in range(60):  # more than the window and the buffers of a backup
            client.ask(f"S.{number}", os.urandom(500_000))
        read = client.read

        def change_then_read():
            client.read = read
            chunk = read()
            for _ in range(20):  # into a new block
                writer.ask("S.filler", bytes(500_000))
            writer.ask("S.key", b"new")
            return chunk

        client.read = change_then_read
        backup = client.back_up("S")
    with Mover(server(config=STORE).port) as target:
        target.restore(*backup)
        assert api(target, "STREAM.MSG.GET.S", {"last_by_subj": "S.key"})["message"]["seq"] == 1
