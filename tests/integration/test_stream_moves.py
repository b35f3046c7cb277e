"""Streams move between this server and nats-server: as backups in every direction, and with the whole directory.

With the `nats` command where tools/install-interop has built it.
"""
import json
import os
import shutil
import subprocess
import time

import pytest

from harness import reference_server
from test_jetstream import STORE, Asker

OURS, THEIRS = "martlet", "nats-server"
MESSAGES = 20000  # where one server reads what the other wrote
FEW_MESSAGES = 2000


class Mover(Asker):
    def line(self, timeout=None):
        while (line := super().line(timeout)) == b"PING":  # as often as somebody else was busy for long
            self.send(b"PONG\r\n")
        return line

    def read(self):
        """The next message: reply, headers, payload."""
        head = self.line().split(b" ")
        assert head[0] in (b"MSG", b"HMSG"), head
        sizes = [int(size) for size in head[-2 if head[0] == b"HMSG" else -1:]]
        reply = head[3].decode() if len(head) == 4 + len(sizes) else ""
        deadline = time.monotonic() + self.timeout
        while len(self.buffer) < sizes[-1] + 2:
            self._fill(deadline)
        text, self.buffer = self.buffer[:sizes[-1]], self.buffer[sizes[-1] + 2:]
        header_bytes = sizes[0] if len(sizes) == 2 else 0
        return reply, text[:header_bytes], text[header_bytes:]

    def publish(self, subject, body, headers=b""):
        head = b"NATS/1.0\r\n%b\r\n" % headers if headers else b""
        verb = b"HPUB %b answers %d %d" % (subject, len(head), len(head) + len(body)) if headers \
            else b"PUB %b answers %d" % (subject, len(body))
        self.send(b"%b\r\n%b%b\r\n" % (verb, head, body))

    def fill(self, count):
        """A stream with headers, gaps and a consumer in the middle of its work; a bucket; a queue."""
        self.make_stream("ORDERS", allow_direct=True)
        for start in range(0, count, 500):
            for i in range(start, start + 500):
                self.publish(b"ORDERS.%d" % (i % 7), b"order %d" % i, b"Number: %d\r\n" % i if i % 2 else b"")
            for _ in range(500):
                assert "seq" in self.answer()
        for gone in (1, 2, 77, count * 5 // 8, count):
            assert self.ask("$JS.API.STREAM.MSG.DELETE.ORDERS", {"seq": gone})["success"]
        self.ask("$JS.API.CONSUMER.CREATE.ORDERS.worker", {"stream_name": "ORDERS", "config": {
            "name": "worker", "durable_name": "worker", "ack_policy": "explicit", "ack_wait": 3600 * 10**9,
            "filter_subject": "ORDERS.3"}})
        self.send(b"PUB $JS.API.CONSUMER.MSG.NEXT.ORDERS.worker answers 2\r\n10\r\n")
        replies = [self.read()[0] for _ in range(10)]
        for reply in replies[1:4]:
            self.send(b"PUB %b answers 4\r\n+ACK\r\n" % reply.encode())
            self.read()
        self.ask("$JS.API.STREAM.CREATE.KV_conf", {
            "name": "KV_conf", "subjects": ["$KV.conf.>"], "max_msgs_per_subject": 3, "discard": "new",
            "allow_rollup_hdrs": True, "deny_delete": True, "allow_direct": True})
        for i in range(30):
            assert "seq" in self.ask(f"$KV.conf.key{i % 4}", b"%d" % i)

    def content(self, stream):
        """What must be the same wherever the stream is."""
        info = self.ask("$JS.API.STREAM.INFO." + stream, {"deleted_details": True})
        body = json.dumps({"seq": 1, "batch": 2 * MESSAGES}).encode()
        self.send(b"PUB $JS.API.DIRECT.GET.%b answers %d\r\n%b\r\n" % (stream.encode(), len(body), body))
        messages = []
        while True:
            _, headers, payload = self.read()
            if headers.startswith(b"NATS/1.0 204"):
                break
            messages.append((sorted(headers.split(b"\r\n")), payload))
        assert len(messages) == info["state"]["messages"]
        consumers = {}
        for name in self.ask("$JS.API.CONSUMER.NAMES." + stream)["consumers"] or ():
            consumer = self.ask(f"$JS.API.CONSUMER.INFO.{stream}.{name}")
            assert "error" not in consumer, consumer
            positions = [(consumer[one]["consumer_seq"], consumer[one]["stream_seq"])
                         for one in ("delivered", "ack_floor")]
            config = {key: value for key, value in consumer["config"].items()
                      if key not in ("metadata", "pause_until")}
            consumers[name] = (config, positions, consumer["num_ack_pending"], consumer["num_pending"])
        config = {key: value for key, value in info["config"].items() if key != "metadata"}
        state = info["state"]
        del state["last_ts"]  # a restored stream of nats-server forgets that of a message that was removed
        return config, state, messages, consumers

    def back_up(self, stream):
        """Its configuration and state, and the content of a backup."""
        self.send(b"SUB chunks 2\r\n")
        self.publish(b"$JS.API.STREAM.SNAPSHOT." + stream.encode(), b'{"deliver_subject":"chunks","chunk_size":20000}')
        head, chunks, ended = None, [], False
        while not (head and ended):
            reply, headers, body = self.read()
            if not head and body.startswith(b'{"type":'):  # chunks of older releases can overtake it
                head = json.loads(body)
                assert "error" not in head, head
                continue
            if not body:
                assert headers in (b"", b"NATS/1.0 204\r\n\r\n"), headers
                ended = True
                continue
            chunks.append(body)
            if reply:
                self.send(b"PUB %b 0\r\n\r\n" % reply.encode())
        self.send(b"UNSUB 2\r\n")
        return {"config": head["config"], "state": head["state"]}, b"".join(chunks)

    def restore(self, head, content):
        subject = self.ask("$JS.API.STREAM.RESTORE." + head["config"]["name"], head)["deliver_subject"]
        for at in range(0, len(content), 50000):
            self.send(b"PUB %b answers %d\r\n%b\r\n"
                      % (subject.encode(), len(content[at:at + 50000]), content[at:at + 50000]))
            assert self.read()[2] == b""
        answer = self.ask(subject)
        assert "error" not in answer, answer


@pytest.fixture
def start(server):
    def start_kind(kind, **options):
        if kind == OURS:
            return server(config=STORE, **options)
        if reference_server() is None:
            pytest.skip("there is no nats-server here")
        return server(config=STORE, command=[reference_server()], **options)

    return start_kind


@pytest.mark.parametrize("new", [OURS, THEIRS])
@pytest.mark.parametrize("old", [OURS, THEIRS])
def test_a_backup_has_all(start, old, new):
    count = FEW_MESSAGES if old == new else MESSAGES
    with Mover(start(old).port) as source, Mover(start(new).port) as target:
        source.fill(count)
        for stream in ("ORDERS", "KV_conf"):
            target.restore(*source.back_up(stream))
            assert target.content(stream) == source.content(stream)
        # Both go on behind the last message, although that was removed.
        assert target.ask("ORDERS.x", b"x")["seq"] == count + 1


@pytest.mark.parametrize("new", [OURS, THEIRS])
@pytest.mark.parametrize("old", [OURS, THEIRS])
def test_the_nats_command_moves_streams(start, old, new, nats_cli, tmp_path):
    def nats(server, *words):
        subprocess.run([*nats_cli, "-s", f"nats://127.0.0.1:{server.port}", *words], check=True, timeout=60,
                       env={**os.environ, "HOME": str(tmp_path)}, stdout=subprocess.DEVNULL)

    one, other = start(old), start(new)
    with Mover(one.port) as source, Mover(other.port) as target:
        source.fill(FEW_MESSAGES)
        for stream in ("ORDERS", "KV_conf"):
            nats(one, "stream", "backup", stream, str(tmp_path / stream), "--no-progress", "--consumers")
            nats(other, "stream", "restore", str(tmp_path / stream), "--no-progress")
            assert target.content(stream) == source.content(stream)


def test_a_directory_is_taken_over(start, server, martlet):
    old = start(THEIRS)
    directory = os.path.join(old.dir, "js")
    with Mover(old.port) as client:
        client.fill(MESSAGES)
        before = {stream: client.content(stream) for stream in ("ORDERS", "KV_conf")}

    def take_over():
        return subprocess.run([*martlet, "jetstream", "import", directory], check=False, timeout=60,
                              capture_output=True, text=True)

    running = take_over()
    assert running.returncode == 1 and "is running" in running.stderr, running
    assert not os.path.exists(os.path.join(directory, "martlet"))
    old.end()
    with pytest.raises(RuntimeError, match="has streams of nats-server: take them over with 'martlet jetstream"):
        server("-js", "-sd", directory)
    done = take_over()
    assert done.returncode == 0, done
    with server("-js", "-sd", directory) as new, Mover(new.port) as client:
        assert {stream: client.content(stream) for stream in before} == before

    # The way back is open, but both cannot go on with the same streams.
    old.start()
    with Mover(old.port) as client:
        assert client.content("ORDERS") == before["ORDERS"]
        client.ask("ORDERS.x", b"x")
    old.end()
    with pytest.raises(RuntimeError, match="nats-server has changed the streams"):
        server("-js", "-sd", directory)
    shutil.rmtree(os.path.join(directory, "martlet"))
    assert take_over().returncode == 0
    with server("-js", "-sd", directory) as new, Mover(new.port) as client:
        assert client.content("ORDERS")[1]["last_seq"] == MESSAGES + 1
