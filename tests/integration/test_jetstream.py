"""JetStream as an operator meets it: crashes, directories, accounts and the monitor.

What clients read and write is in tests/transcripts/jetstream.
"""
import base64
import contextlib
import json
import os
import pathlib
import shutil
import subprocess
import time

import pytest

from harness import Client, wait_for

STORE = 'jetstream { store_dir: "{dir}/js" }\nhttp: "127.0.0.1:-1"\n'


class Asker(Client):
    """A client that asks one question after the other; the subject for `answers` is its own."""

    def __init__(self, port, answers=b"answers", **options):
        super().__init__(port, greet=False)
        self.answers = answers
        self.read_info()
        options = {"verbose": False, "headers": True, "no_responders": True, **options}
        self.send(b"CONNECT " + json.dumps(options).encode() + b"\r\nSUB %b 1\r\nPING\r\n" % answers)
        self.until(b"PONG\r\n")

    def answer(self):
        """The next one as JSON, or None if nobody listens."""
        head = [b"PING"]
        while head == [b"PING"]:
            head = self.line().split(b" ")
        if head[0] == b"HMSG":
            self.until(b"\r\n\r\n\r\n")
            return None
        assert head[0] == b"MSG", head
        return json.loads(self.line())

    def ask(self, subject, body=b""):
        body = json.dumps(body).encode() if isinstance(body, dict) else body
        self.send(b"PUB %b %b %d\r\n%b\r\n" % (subject.encode(), self.answers, len(body), body))
        return self.answer()

    def make_stream(self, name="S", **options):
        answer = self.ask("$JS.API.STREAM.CREATE." + name,
                          {"name": name, "subjects": [name + ".>"], **options})
        assert answer.get("did_create"), answer


@pytest.mark.parametrize("wait", [0.05, 0.2, 0.45])
def test_what_was_acknowledged_survives_a_kill(server, backend, wait):
    one = server("--io_backend", backend, config=STORE)
    acknowledged = {}
    sent = 0
    with Asker(one.port) as client:
        client.make_stream()
    for _ in range(3):
        with Asker(one.port) as client:
            deadline = time.monotonic() + wait
            while time.monotonic() < deadline:
                batch = range(sent, sent + 50)
                sent += 50
                client.send(b"".join(b"PUB S.a answers %d\r\n%d\r\n" % (len(str(i)), i) for i in batch))
                for i in batch:
                    acknowledged[client.answer()["seq"]] = str(i)
            client.send(b"PUB S.a answers 1\r\nx\r\n" * 300)
            one.kill()
        one.start()
        with Asker(one.port) as client:
            state = client.ask("$JS.API.STREAM.INFO.S")["state"]
            assert state["messages"] >= len(acknowledged), state
            for sequence in [min(acknowledged), max(acknowledged), *list(acknowledged)[::97]]:
                client.send(b'PUB $JS.API.STREAM.MSG.GET.S answers %d\r\n{"seq":%d}\r\n'
                            % (len(str(sequence)) + 8, sequence))
                data = client.answer()["message"]["data"]
                assert base64.b64decode(data).decode() == acknowledged[sequence]


def test_one_server_for_a_directory(server, server_command):
    one = server(config=STORE)
    directory = os.path.join(one.dir, "js")
    with pytest.raises(RuntimeError, match="another server uses .*: give each its own store_dir"):
        server("-js", "-sd", directory)
    one.end()
    with Asker(server("-js", "-sd", directory).port) as client:
        client.make_stream()


def test_streams_of_nats_server_are_not_passed_over(server, tmp_path):
    (tmp_path / "jetstream" / "$G" / "streams" / "ORDERS").mkdir(parents=True)
    with pytest.raises(RuntimeError, match="has streams of nats-server: take them over with 'martlet jetstream import"):
        server("-js", "-sd", tmp_path)


def test_a_directory_that_cannot_be_made(server, tmp_path):
    (tmp_path / "file").write_text("x")
    with pytest.raises(RuntimeError, match="Can't start JetStream: cannot create .*not a directory"):
        server("-js", "-sd", tmp_path / "file")


def test_a_directory_of_another_version(server, tmp_path):
    (tmp_path / "martlet").mkdir()
    (tmp_path / "martlet" / "format").write_text("11\n")
    with pytest.raises(RuntimeError, match='has format "11", which this version cannot read'):
        server("-js", "-sd", tmp_path)


def test_a_directory_that_vanishes(server, backend):
    one = server("--io_backend", backend, config=STORE)
    with Asker(one.port) as client:
        client.make_stream()
        client.make_stream("M", storage="memory")
        assert client.ask("S.x", b"kept")["seq"] == 1
        wait_for(lambda: shutil.rmtree(one.dir + "/js", ignore_errors=True) or not os.path.exists(one.dir + "/js"),
                 "the removal")
        assert client.ask("S.x", b"refused")["error"]["err_code"] == 10077
        assert client.ask("M.x", b"needs no disk")["seq"] == 1
    wait_for(lambda: "cannot write to its disk: no such file or directory" in one.get("/healthz").body, one.log)
    assert one.get("/healthz").status == 503


def test_the_journal_brings_back_what_a_file_has_lost(server, backend):
    one = server("--io_backend", backend, config=STORE)
    with Asker(one.port) as client:
        client.make_stream()
        for _ in range(20):
            client.ask("S.x", b"hello")
    one.kill()
    (block,) = pathlib.Path(one.dir).glob("js/martlet/streams/*/*.log")
    block.write_bytes(b"")
    one.start()
    with Asker(one.port) as client:
        assert client.ask("$JS.API.STREAM.INFO.S")["state"]["messages"] == 20


@pytest.fixture
def on_mount(server, server_command, tmp_path):
    """Starts a server on a file system that only it can see; the argument is that of mount(8)."""
    def start(options, *flags):
        mounted = ["unshare", "--mount", "sh", "-c", f'mount {options} none "$0" && exec "$@"', str(tmp_path)]
        if subprocess.run(mounted + ["true"], capture_output=True, check=False).returncode:
            pytest.skip("mounting needs root")
        return server("-js", "-sd", tmp_path, *flags, command=mounted + server_command,
                      config="jetstream { max_file: 1GB }")
    return start


def test_a_file_system_without_direct_writes(on_mount, backend):
    one = on_mount("-t ramfs", "--io_backend", backend)
    with Asker(one.port) as client:
        client.make_stream()
        assert [client.ask("S.x", b"hello").get("seq") for _ in range(3)] == [1, 2, 3]


def test_a_read_only_file_system(on_mount):
    with pytest.raises(RuntimeError, match="read-only file system"):
        on_mount("-t tmpfs -o ro")


def test_a_full_disk_takes_messages_again_after_a_purge(on_mount):
    one = on_mount("-t tmpfs -o size=32m")
    with Asker(one.port) as client:
        client.make_stream()
        answers = [client.ask("S.x", b"x" * 500_000) for _ in range(80)]
        assert answers[-1]["error"]["err_code"] == 10023, answers[-1]
        stored = sum("error" not in answer for answer in answers)
        assert client.ask("$JS.API.STREAM.PURGE.S")["purged"] == stored > 0
        wait_for(lambda: "error" not in client.ask("S.x", b"again"), one.log)


def test_a_disk_that_others_have_filled_can_be_purged(on_mount, tmp_path):
    one = on_mount("-t tmpfs -o size=48m")
    with Asker(one.port) as client:
        client.make_stream()
        for _ in range(1000):
            client.ask("S.x", b"x")
        with pytest.raises(OSError, match="No space"):
            pathlib.Path(f"/proc/{one.pid}/root{tmp_path}/other").write_bytes(bytes(48 << 20))
        wait_for(lambda: client.ask("$JS.API.STREAM.PURGE.S").get("success"), one.log)


def test_a_start_on_a_full_disk_does_not_limit_the_store_for_good(on_mount, server, server_command, tmp_path):
    holder = on_mount("-t tmpfs -o size=96m")
    with Asker(holder.port) as client:
        client.make_stream()  # by now it has made all its files
    other = pathlib.Path(f"/proc/{holder.pid}/root{tmp_path}/other")
    space = os.statvfs(other.parent)
    other.write_bytes(bytes(space.f_bavail * space.f_frsize - (4 << 20)))
    one = server("-js", "-sd", tmp_path / "second",
                 command=["nsenter", f"--mount=/proc/{holder.pid}/ns/mnt", f"--wd={os.getcwd()}", *server_command])
    with Asker(one.port) as client:
        assert "error" not in client.ask("$JS.API.INFO")
        other.unlink()
        wait_for(lambda: "error" not in client.ask("$JS.API.STREAM.CREATE.S", b'{"name":"S"}'), one.log)
        for _ in range(16):
            wait_for(lambda: "error" not in client.ask("S", b"x" * 500_000), one.log)


def test_the_journal_is_replayed_on_a_disk_that_others_have_filled(on_mount, server, server_command, tmp_path):
    one = on_mount("-t tmpfs -o size=48m")
    with Asker(one.port) as client:
        client.make_stream()
        for _ in range(100):
            client.ask("S.x", b"x" * 1000)
    with contextlib.ExitStack() as stack:
        def keep(path):
            """A name for it that outlasts the server."""
            descriptor = os.open(f"/proc/{one.pid}/{path}", os.O_RDONLY)
            stack.callback(os.close, descriptor)
            return pathlib.Path(f"/proc/{os.getpid()}/fd/{descriptor}")

        namespace, store = keep("ns/mnt"), keep(f"root{tmp_path}")
        one.kill()
        (store / "martlet/reserve").unlink()  # as the running server would have
        next(store.glob("martlet/streams/*/*.log")).write_bytes(b"")  # only the journal has the messages
        with pytest.raises(OSError, match="No space"):
            (store / "other").write_bytes(bytes(48 << 20))
        two = server("-js", "-sd", tmp_path, config="jetstream { max_file: 1GB }",
                     command=["nsenter", f"--mount={namespace}", f"--wd={os.getcwd()}", *server_command])
    with Asker(two.port) as client:
        assert client.ask("$JS.API.STREAM.INFO.S")["state"]["messages"] == 100


def test_a_stream_goes_on_after_its_file_was_removed(server):
    one = server(config=STORE)
    with Asker(one.port) as client:
        client.make_stream()
        client.ask("S.x", b"first")
        next(pathlib.Path(one.dir).glob("js/martlet/streams/*/*.log")).unlink()
        wait_for(lambda: "error" not in client.ask("S.x", b"later"), one.log)


def test_a_batch_beyond_the_limit_of_the_server_leaves_nothing(server):
    one = server(config='jetstream { store_dir: "{dir}/js", max_file: 10KB }')
    with Asker(one.port) as client:
        client.make_stream(allow_atomic=True)
        for number in range(1, 6):
            reply, commit = (b"answers ", b"Nats-Batch-Commit: 1\r\n") if number == 5 else (b"", b"")
            head = b"NATS/1.0\r\nNats-Batch-Id: b\r\nNats-Batch-Sequence: %d\r\n%b\r\n" % (number, commit)
            client.send(b"HPUB S.x %b%d %d\r\n%b%b\r\n" % (reply, len(head), len(head) + 4000, head, b"x" * 4000))
        assert client.answer()["error"]["err_code"] == 10023
        assert client.ask("S.x", b"alone")["seq"] == 1


def test_accounts(server):
    one = server(config=STORE + """accounts {
  A { jetstream { max_streams: 1 }, users: [{user: a, password: a}] }
  B { users: [{user: b, password: b}] }
  C { jetstream: enabled, users: [{user: c, password: c}] }
}
""")
    with Asker(one.port, user="a", **{"pass": "a"}) as a, Asker(one.port, user="b", **{"pass": "b"}) as b, \
            Asker(one.port, user="c", **{"pass": "c"}) as c:
        a.make_stream()
        answer = a.ask("$JS.API.STREAM.CREATE.T", {"name": "T"})
        assert answer["error"]["err_code"] == 10027, answer
        assert b.ask("$JS.API.INFO")["error"]["err_code"] == 10039
        assert c.ask("$JS.API.STREAM.NAMES")["streams"] is None
        assert a.ask("S.x", b"1") == {"stream": "S", "seq": 1}
        assert c.ask("S.x", b"1") is None
    one.end()
    one.start()
    with Asker(one.port, user="a", **{"pass": "a"}) as a:
        assert a.ask("$JS.API.STREAM.NAMES")["streams"] == ["S"]


def test_monitor(server):
    one = server(config=STORE)
    with Asker(one.port) as client:
        client.make_stream()
        for _ in range(3):
            client.ask("S.x", b"hello")
        client.ask("$JS.API.CONSUMER.CREATE.S.c", {"stream_name": "S", "config": {"durable_name": "c"}})
        wait_for(lambda: one.json("/jsz")["consumers"] == 1, one.log)
        page = one.json("/jsz?streams=1&consumers=1&config=1")
        assert (page["streams"], page["messages"], page["total"]) == (1, 3, 1), page
        stream = page["account_details"][0]["stream_detail"][0]
        assert stream["config"]["subjects"] == ["S.>"] and stream["state"]["last_seq"] == 3, stream
        assert stream["consumer_detail"][0]["name"] == "c", stream
        varz = one.json("/varz")["jetstream"]
        assert varz["stats"]["storage"] == page["storage"] > 0, varz
        assert varz["config"]["store_dir"].endswith("/js/martlet"), varz
        assert one.get("/healthz?account=$G&stream=S&consumer=c").status == 200
        missing = one.get("/healthz?account=$G&stream=T")
        assert (missing.status, json.loads(missing.body)["error"]) == \
            (404, 'JetStream stream "T" not found on account "$G"')
        assert one.get("/jsz?streams=x").status == 400
    with server("-m", "-1") as other:
        page = other.json("/jsz")
        assert page["disabled"] and page["config"] == {"max_memory": 0, "max_storage": 0}, page
