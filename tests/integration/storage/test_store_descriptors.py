"""Streams work with few file descriptors, also when clients have taken all that are left."""
import contextlib
import json
import resource
import socket

import pytest

from harness import wait_for
from store_client import StoreClient

LIMIT = 64
NAMES = [f"S{i}" for i in range(2 * LIMIT)]


def put_in_all(client, sequence, body):
    for name in NAMES:
        client.publish(name + ".a", body)
    # Each stream answers when its own commit is done.
    acks = [json.loads(client.receive().body) for _ in NAMES]
    assert {ack.get("stream"): ack.get("seq", ack) for ack in acks} == dict.fromkeys(NAMES, sequence)


@pytest.mark.parametrize(("io", "sync", "shards"), [
    ("io_uring", "always", 1), ("epoll", "always", 1), ("io_uring", '"1s"', 1), ("io_uring", "always", 2)])
def test_more_streams_than_descriptors(server, io, sync, shards):
    one = server("--shards", "1", "--io_backend", io, limits={resource.RLIMIT_NOFILE: LIMIT},
                 config=f'jetstream {{ store_dir: "{{dir}}", sync_interval: {sync}, shards: {shards} }}')
    with StoreClient(one.port) as client, contextlib.ExitStack() as others:
        for _ in range(LIMIT):
            others.enter_context(socket.create_connection(("127.0.0.1", one.port)))
        wait_for(lambda: "too many open files" in one.log(), "clients use up the descriptors")
        for name in NAMES:
            client.add_stream(name, retention="interest")
            client.add_consumer(name, "c")
        put_in_all(client, 1, "first")
        # More than a file of the journal, so that the background thread needs descriptors too.
        for sequence in (2, 3):
            put_in_all(client, sequence, "x" * 150_000)
        one.kill()
    one.start()
    with StoreClient(one.port) as client:
        put_in_all(client, 4, "last")
        for name in NAMES:
            assert client.count(name) == 4
            assert client.pull(name, "c").body == "first"
    assert one.fds() < LIMIT * 3 // 4
    assert one.end(30) == 0
    assert "JetStream cannot" not in one.log()
