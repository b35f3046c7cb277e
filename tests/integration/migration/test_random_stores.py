"""Random stores of several releases of nats-server have the same content after an import or a restore."""
import pathlib
import re
import time
from collections import Counter

import pytest

from harness import wait_for
from random_store import RELEASES, RandomStore, program, run_import, store_dir
from test_jetstream import STORE
from test_stream_moves import Mover

STEPS = 90


def pytest_generate_tests(metafunc):
    metafunc.parametrize("release", RELEASES)
    metafunc.parametrize("seed", range(40) if metafunc.config.getoption("--full") else [1])


def stop_with_saved_consumers(old):
    """2.10 rewrites a consumer's file up to 100 ms after a change, and leaves it empty if it exits meanwhile."""
    def is_saved(path):
        status = path.stat()
        return status.st_size > 0 and time.time() - status.st_mtime > 0.3
    wait_for(lambda: all(map(is_saved, pathlib.Path(store_dir(old)).rglob("o.dat"))), "the consumers are saved")
    old.end(30)


@pytest.fixture
def source(server, release, seed):
    """A running nats-server and its streams. With odd seeds it has outdated indexes from an earlier stop."""
    old = server(config=STORE, command=program(release))
    store = RandomStore(release, seed)
    with Mover(old.port) as client:
        store.create(client)
        store.change(client, STEPS)
    if seed % 2:
        stop_with_saved_consumers(old)
        old.start()
    with Mover(old.port) as client:
        store.change(client, STEPS // (1 + seed % 3 * 4))
    return old, store


def assert_same_messages(found, expected):
    for stream, (last, messages) in expected.items():
        assert (found[stream][0], sorted(found[stream][1])) == (last, sorted(messages)), stream
    assert found == expected


def within_limits(store, streams):
    """2.9 can hold more messages of a subject than its limit allows. A start enforces the limit."""
    for name, (_, messages) in streams.items():
        limit, seen = store.streams[name].get("max_msgs_per_subject", -1), Counter()
        for at in sorted(messages, reverse=True):
            seen[messages[at]["subject"]] += 1
            if 0 < limit < seen[messages[at]["subject"]]:
                del messages[at]
    return streams


def announced_removals(done):
    found = re.findall(r"> (\w+)': has (\d+) messages? that no stored consumer needs", done.stdout)
    return {stream: int(count) for stream, count in found}


def test_backup_and_clean_stop(server, martlet, source, release):
    old, store = source
    restored = server(config=STORE)
    with Mover(old.port) as client, Mover(restored.port) as target:
        messages = within_limits(store, store.messages(client))
        for stream in store.streams:
            target.restore(*client.back_up(stream))
    stop_with_saved_consumers(old)
    done = run_import(martlet, store_dir(old))
    assert done.returncode in (0, 2) and "no up-to-date index" not in done.stdout, done.stdout + done.stderr
    imported = server("-js", "-sd", store_dir(old))
    old.start()
    with Mover(old.port) as client:
        work = store.remaining_work(client)
    announced = announced_removals(done) if release == "2.9" else {}
    assert done.returncode == (2 if announced else 0), done.stdout
    # A restart of 2.9 can bring removed messages back.
    work = {key: {at: count for at, count in left.items() if at in messages[key[0]][1]} for key, left in work.items()}
    for new in (imported, restored):
        with Mover(new.port) as client:
            found, expected = store.messages(client), dict(messages)
            # A purge of 2.9 moves consumers past messages that stay. They are no work, and 2.15 removes them too.
            for stream, count in announced.items():
                last, before = messages[stream]
                assert len(before.keys() - found[stream][1].keys()) <= count, stream
                expected[stream] = last, {at: one for at, one in before.items() if at in found[stream][1]}
            assert_same_messages(found, expected)
            assert store.remaining_work(client) == work


def test_kill(server, martlet, source, release):
    """Some removals never reach the files. No message is lost, and none is back that nats-server would not have."""
    old, store = source
    with Mover(old.port) as client:
        before = within_limits(store, store.messages(client))
    old.kill()
    done = run_import(martlet, store_dir(old))
    assert done.returncode in (0, 2), done.stdout + done.stderr
    with Mover(server("-js", "-sd", store_dir(old)).port) as client:
        imported = store.messages(client)
    old.start()
    with Mover(old.port) as client:
        recovered = store.messages(client)
        work = store.remaining_work(client)
    for stream, (last, messages) in before.items():
        found = imported[stream][1]
        assert imported[stream][0] >= min(last, recovered[stream][0]), stream
        lost = [at for at, message in messages.items() if at in recovered[stream][1] and found.get(at) != message]
        assert len(lost) <= (announced_removals(done).get(stream, 0) if release == "2.9" else 0), stream
        assert not any(name == stream and left.keys() & lost for (name, _), left in work.items()), stream
        back = found.keys() - messages.keys()
        assert back <= recovered[stream][1].keys(), stream
        # The files of 2.9 do not show whether a last removal is missing.
        assert not back or release == "2.9" or f"warning: stream '$G > {stream}'" in done.stdout, stream
