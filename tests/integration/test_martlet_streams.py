"""The verbs of martlet for JetStream, against our server with streams, and against strange answers."""
import json
import subprocess
import threading

import pytest

from harness import PATIENCE_SECONDS, Client


@pytest.fixture
def run(martlet, backend):
    """Runs a verb to its end: (exit status, standard output, standard error)."""
    def command(server, *words, stdin=""):
        done = subprocess.run([*martlet, *map(str, words), "-s", f"127.0.0.1:{server.port}", "--io-backend", backend],
                              input=stdin, capture_output=True, text=True, timeout=4 * PATIENCE_SECONDS, check=False)
        return done.returncode, done.stdout, done.stderr
    return command


def ask(server, subject, body):
    with Client(server.port) as client:
        data = json.dumps(body).encode()
        client.send(b"SUB answer 1\r\nPUB %b answer %d\r\n%b\r\n" % (subject.encode(), len(data), data))
        client.until(b"MSG answer 1 ")
        client.line()
        answer = json.loads(client.line())
        assert "error" not in answer, answer
        return answer


def make_stream(server, name, **options):
    return ask(server, "$JS.API.STREAM.CREATE." + name, {"name": name, "subjects": [name + ".>"], **options})


def make_consumer(server, stream, name, **options):
    return ask(server, f"$JS.API.CONSUMER.DURABLE.CREATE.{stream}.{name}",
               {"stream_name": stream, "config": {"durable_name": name, "ack_policy": "explicit", **options}})


def stored(err):
    """What the verb said, without the time in front."""
    return [line[9:] for line in err.splitlines()]


def test_a_publisher_hears_where_each_message_is(run, any_streams):
    make_stream(any_streams, "S")
    status, out, err = run(any_streams, "pub", "-J", "S.{{Count}}", "n {{Count}}", "--count", 2)
    assert (status, out) == (0, "")
    assert stored(err) == ['Published 3 bytes to "S.1"', "Stored in Stream: S Sequence: 1",
                           'Published 3 bytes to "S.2"', "Stored in Stream: S Sequence: 2"]
    status, _, err = run(any_streams, "pub", "--jetstream", "S.a", "--count", 2, "-H", "Nats-Msg-Id: one", "")
    assert stored(err)[1::2] == ["Stored in Stream: S Sequence: 3", "Stored in Stream: S Sequence: 3 Duplicate: true"]
    status, _, err = run(any_streams, "pub", "-J", "S.a", "--force-stdin", "--send-on", "newline", "-q", stdin="a\nb\n")
    assert (status, err) == (0, "")
    status, _, err = run(any_streams, "pub", "-J", "S.a", "x", "--count", 1000)
    assert status == 0 and ", stored in Stream: S Sequence: 6 to 1,005\n" in err, err
    assert ask(any_streams, "$JS.API.STREAM.INFO.S", {"subjects_filter": "S.>"})["state"]["subjects"]["S.2"] == 1


def test_a_publisher_hears_why_a_message_is_not_stored(run, any_streams):
    make_stream(any_streams, "S", max_msg_size=100)
    for words, reason in ((["S.a", "x" * 200], "message size exceeds maximum allowed (10054)"),
                          (["S.a", "x", "-H", "Nats-Expected-Stream: T"], "expected stream does not match (10060)"),
                          (["nowhere", "x"], "no responders available for request"),
                          (["S.a", "x", "--reply", "y"], "excludes")):
        status, out, err = run(any_streams, "pub", "-J", *words, "-q")
        assert (status, out) == (1, "") and reason in err and err.count("\n") == 1, err


def test_streams_and_consumers_are_shown(run, any_streams):
    make_stream(any_streams, "ORDERS", max_age=3600 * 10**9, max_msgs=1000)
    make_stream(any_streams, "KV_cache")
    make_consumer(any_streams, "ORDERS", "billing", filter_subject="ORDERS.paid")
    run(any_streams, "pub", "-J", "ORDERS.paid", "hello", "--count", 3)

    status, out, _ = run(any_streams, "stream", "ls")
    assert status == 0 and "ORDERS" in out and "KV_cache" not in out, out
    assert "KV_cache" in run(any_streams, "s", "ls", "-a")[1]
    assert run(any_streams, "stream", "ls", "-n")[1] == "KV_cache\nORDERS\n"
    assert json.loads(run(any_streams, "stream", "ls", "-j", "-a")[1]) == ["KV_cache", "ORDERS"]
    assert run(any_streams, "stream", "ls", "--subject", "nothing")[1] == "No Streams defined\n"

    status, out, err = run(any_streams, "stream", "info", "ORDERS")
    assert status == 0, err
    for fact in ("Subjects: ORDERS.>", "Storage: File", "Maximum Messages: 1,000", "Maximum Age: 1h0m0s",
                 " Messages: 3", "First Sequence: 1 @ 20", "Last Sequence: 3 @ 20", "Active Consumers: 1"):
        assert fact + ("" if fact.endswith("@ 20") else "\n") in out, (fact, out)
    assert "Storage: " not in run(any_streams, "stream", "i", "ORDERS", "--state")[1]
    info = json.loads(run(any_streams, "stream", "info", "ORDERS", "--json")[1])
    assert info["state"]["messages"] == 3 and info["config"]["max_msgs"] == 1000 and "type" not in info

    assert run(any_streams, "consumer", "ls", "ORDERS", "--names")[1] == "billing\n"
    assert json.loads(run(any_streams, "c", "ls", "ORDERS", "-j")[1]) == ["billing"]
    assert "billing" in run(any_streams, "consumer", "ls", "ORDERS")[1]
    status, out, err = run(any_streams, "consumer", "info", "ORDERS", "billing")
    assert status == 0, err
    for fact in ("Filter Subject: ORDERS.paid", "Ack Policy: Explicit", "Unprocessed Messages: 3",
                 "Outstanding Acks: 0 out of maximum 1,000", "Redelivered Messages: 0"):
        assert fact + "\n" in out, (fact, out)
    assert json.loads(run(any_streams, "con", "info", "ORDERS", "billing", "-j")[1])["num_pending"] == 3


def test_long_lists_are_read_to_their_end(run, any_streams):
    names = [f"S{i:04}" for i in range(1100)]  # more than a page of names, and many of infos
    with Client(any_streams.port) as client:
        client.send(b"SUB made 1\r\n")
        for name in names:
            body = json.dumps({"name": name, "subjects": [name], "storage": "memory"}).encode()
            client.send(b"PUB $JS.API.STREAM.CREATE.%b made %d\r\n%b\r\n" % (name.encode(), len(body), body))
        for _ in names:  # a PONG would overtake them
            client.until(b"stream_create_response")
    assert run(any_streams, "stream", "ls", "-n")[1].split() == names
    assert run(any_streams, "stream", "ls")[1].count("\nS") == len(names)


def test_what_is_not_there_is_an_error(run, any_streams, server):
    make_stream(any_streams, "S")
    for words, reason in ((["stream", "info", "T"], "stream not found (10059)"),
                          (["consumer", "ls", "T"], "stream not found (10059)"),
                          (["consumer", "info", "S", "C"], "consumer not found (10014)"),
                          (["stream", "info", "a.b"], 'invalid stream name "a.b"'),
                          (["stream", "info"], "stream is required")):
        status, out, err = run(any_streams, *words)
        assert (status, out) == (1, "") and reason in err and err.count("\n") == 1, err
    status, _, err = run(server(), "stream", "ls")
    assert status == 1 and "JetStream is not enabled" in err, err


ODD = [b"", b"+OK", b"null", b"[1]", b"{}", b'{"streams":7,"total":9,"seq":1}', b'{"stream":"S","seq":0}',
       b'{"streams":[{"config":{"name":"\\u001b[2J"}},3,"x"],"consumers":[null],"total":3,"stream":["S"]}',
       b'{"stream":"S","se', b'{"error":{"description":"\\u001b[2J no"}}', b"{" * 20000]


def test_strange_answers_do_no_harm(run, server):
    """A client that answers in place of JetStream."""
    one = server()
    answer = None

    def play():
        while True:
            try:
                head = client.line(timeout=10 * PATIENCE_SECONDS).split(b" ")
            except (OSError, EOFError, TimeoutError):
                return
            if head[0] in (b"MSG", b"HMSG"):
                client.until(b"\r\n")
                client.send(b"PUB %b %d\r\n%b\r\n" % (head[3], len(answer), answer))

    with Client(one.port) as client:
        client.send(b"SUB $JS.API.> 1\r\nSUB S 1\r\n")
        client.ping()
        player = threading.Thread(target=play)
        player.start()
        try:
            for answer in ODD:
                status, _, err = run(one, "pub", "-J", "S", "x", "-q")
                assert status == 1 and err.startswith("martlet: error: "), (answer, err)
                for words in (["stream", "ls"], ["stream", "ls", "-n"], ["stream", "info", "S"],
                              ["stream", "info", "S", "-j"], ["consumer", "ls", "S"], ["consumer", "info", "S", "C"]):
                    status, out, err = run(one, *words)
                    assert status in (0, 1) and "\x1b" not in out + err, (words, answer, out, err)
        finally:
            one.end()
            player.join()
