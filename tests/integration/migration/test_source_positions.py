"""A stream with sources continues where it was, after an import and after a restore."""
import pathlib

import pytest

from harness import wait_for
from random_store import RELEASES, acknowledge, api, program, pull, run_import, store_dir
from test_jetstream import STORE
from test_stream_moves import Mover

JOBS = 5
SOURCES = {
    "whole": {},
    "filtered": {"filter_subject": "O.job"},
    "transformed": {"subject_transforms": [{"src": "O.job", "dest": "job"}, {"src": "O.other", "dest": ""}]},
}


def state(client, stream):
    return api(client, "STREAM.INFO." + stream)["state"]


def create_origin(client):
    api(client, "STREAM.CREATE.O", {"name": "O", "subjects": ["O.*"]})


def add_jobs(client, last_copy):
    for _ in range(JOBS):
        client.ask("O.job", b"old")
    wait_for(lambda: state(client, "COPY")["last_seq"] == last_copy, "the copies")


def fill(client, source="whole", **options):
    """COPY is imported before its origin."""
    create_origin(client)
    api(client, "STREAM.CREATE.COPY", {"name": "COPY", "sources": [{"name": "O", **SOURCES[source]}], **options})
    add_jobs(client, JOBS)


def sequence_of_next_copy(new):
    """Copies keep their order, so any repeated ones come before that of a new message."""
    with Mover(new.port) as client:
        client.ask("O.job", b"new")

        def last():
            request = {"seq": state(client, "COPY")["last_seq"]}
            return client.ask("$JS.API.STREAM.MSG.GET.COPY", request).get("message", {})

        wait_for(lambda: last().get("data") == "bmV3", "the copy of the new message")
        return last()["seq"]


def positions_file(old):
    return pathlib.Path(store_dir(old), "jetstream/$G/streams/COPY/sources.db")


def import_and_start(server, martlet, old, warning=""):
    done = run_import(martlet, store_dir(old))
    assert done.returncode == (2 if warning else 0) and warning in done.stdout, done
    return server("-js", "-sd", store_dir(old))


@pytest.fixture
def purged(server):
    """A running nats-server whose stream COPY has none of its copies left."""
    old = server(config=STORE, command=program("2.15"))
    with Mover(old.port) as client:
        fill(client)
        api(client, "STREAM.PURGE.COPY")
    return old


@pytest.mark.parametrize("source", SOURCES)
def test_finished_jobs_are_not_copied_again(server, martlet, source):
    old = server(config=STORE, command=program("2.15"))
    with Mover(old.port) as client:
        fill(client, source, retention="workqueue")
        api(client, "CONSUMER.DURABLE.CREATE.COPY.c",
            {"stream_name": "COPY", "config": {"durable_name": "c", "ack_policy": "explicit"}})
        for reply in pull(client, "COPY", "c", JOBS, expires=False).values():
            acknowledge(client, reply)
        wait_for(lambda: state(client, "COPY")["messages"] == 0, "an empty queue")
    old.end(30)
    import_and_start(server, martlet, old).end(30)
    assert sequence_of_next_copy(server("-js", "-sd", store_dir(old))) == JOBS + 1


def test_origin_that_was_made_anew_is_copied_from_its_beginning(server, martlet, purged):
    with Mover(purged.port) as client:
        api(client, "STREAM.DELETE.O")
        create_origin(client)
    purged.end(30)
    assert sequence_of_next_copy(import_and_start(server, martlet, purged)) == JOBS + 1


@pytest.mark.parametrize("removed", [False, True])
def test_outdated_positions(server, martlet, purged, removed):
    """As after a crash: the copies that came later count, and a warning says if they are gone."""
    purged.end(30)
    outdated = positions_file(purged).read_bytes()
    old = server("-js", "-sd", store_dir(purged), command=program("2.15"))
    with Mover(old.port) as client:
        add_jobs(client, 2 * JOBS)
        if removed:
            api(client, "STREAM.PURGE.COPY")
    old.end(30)
    positions_file(purged).write_bytes(outdated)
    new = import_and_start(server, martlet, purged, "no up-to-date position in its source 'O'" if removed else "")
    assert sequence_of_next_copy(new) == (3 if removed else 2) * JOBS + 1


def test_damaged_positions_are_reported(server, martlet, purged):
    purged.end(30)
    positions_file(purged).write_bytes(positions_file(purged).read_bytes()[:-1])
    import_and_start(server, martlet, purged, "has damaged positions in its sources (sources.db)")


def test_unreadable_positions_stop_the_import(martlet, purged):
    purged.end(30)
    positions_file(purged).unlink()
    positions_file(purged).mkdir()
    done = run_import(martlet, store_dir(purged))
    assert done.returncode == 1 and "sources.db" in done.stderr, done
    assert not list(pathlib.Path(store_dir(purged)).glob("martlet/streams/*"))


@pytest.mark.parametrize("release", RELEASES)
def test_stored_copies_are_not_repeated_after_an_import(server, martlet, release):
    old = server(config=STORE, command=program(release))
    with Mover(old.port) as client:
        fill(client, "filtered")
    old.end(30)
    assert sequence_of_next_copy(import_and_start(server, martlet, old)) == JOBS + 1


@pytest.mark.parametrize("order", [("O", "COPY"), ("COPY", "O")], ids="-".join)
@pytest.mark.parametrize("release", ["2.9", "2.10"])
def test_stored_copies_are_not_repeated_after_restoring_old_backups(server, release, order):
    with Mover(server(config=STORE, command=program(release)).port) as client:
        fill(client, "filtered")
        backups = [client.back_up(stream) for stream in order]
    for new in (server(config=STORE), server(config=STORE, command=program("2.15"))):
        with Mover(new.port) as client:
            for backup in backups:
                client.restore(*backup)
        assert sequence_of_next_copy(new) == JOBS + 1


@pytest.mark.parametrize("storage", ["file", "memory"])
@pytest.mark.parametrize("removed", [False, True])
def test_restore_beside_the_origin(server, storage, removed):
    """A backup has no positions, so both servers know only the copies that are in it."""
    for one in (server(config=STORE, command=program("2.15")), server(config=STORE)):
        with Mover(one.port) as client:
            fill(client, storage=storage)
            if removed:
                api(client, "STREAM.PURGE.COPY")
            backup = client.back_up("COPY")
            api(client, "STREAM.DELETE.COPY")
            client.restore(*backup)
        assert sequence_of_next_copy(one) == (2 if removed else 1) * JOBS + 1
