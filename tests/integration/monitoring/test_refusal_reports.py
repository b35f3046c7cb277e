"""What a server refuses for a lasting reason is in its log and its diagnoses, with a remedy."""
import contextlib
import pathlib
import re
import resource
import socket

import pytest

from harness import Client, wait_for
from observed import log_in, wait_for_diagnosis
from replicated import accounts
from roaming_client import RoamingClient
from test_diagnoses import run

ROOT = pathlib.Path(__file__).parents[3]


def config(jetstream="", app="jetstream: enabled", top=""):
    return f'http: 127.0.0.1:-1\njetstream {{ store_dir: "{{dir}}/store"\n{jetstream} }}\n{top}\n' + accounts(app)


def expect_report(server, kind, severity="warning"):
    found = wait_for_diagnosis(server, kind)
    assert found["severity"] == severity
    line = f"[{'WRN' if severity == 'warning' else 'INF'}] {found['text'].split(' Refusals: ')[0]} {found['fix']}"
    wait_for(lambda: line in server.log(), line)
    return found, server.log().count(line)


def test_a_mirror_that_cannot_store_is_reported(server):
    one = server(config=config())
    with contextlib.closing(RoamingClient([one])) as app:
        app.add_stream("S", 1)
        app.add_stream("M", 1, mirror={"name": "S"}, max_msg_size=-1, discard="new", max_msgs=1)
        app.put("S.a")
        app.put("S.a")
    assert expect_report(one, "stream_full")[0]["stream"] == "M"


@pytest.mark.parametrize(("kind", "limits", "second"), [
    ("max_streams", "max_streams: 1", {}), ("reservation", "max_file: 1MB", {"max_bytes": 1 << 30})])
def test_refused_streams(server, kind, limits, second):
    one = server(config=config(app=f"jetstream {{ {limits} }}"))
    with contextlib.closing(RoamingClient([one])) as app:
        app.add_stream("S", 1)
        assert "error" in app.try_add_stream("T", 1, **second)
    assert expect_report(one, kind)[0]["account"] == "APP"


def test_refused_consumers(server):
    one = server(config=config())
    with contextlib.closing(RoamingClient([one])) as app:
        app.add_stream("S", 1, max_consumers=1)
        app.add_consumer("S", "a")
        assert "error" in app.try_api("CONSUMER.CREATE.S.b", stream_name="S", config={"durable_name": "b"})
    expect_report(one, "max_consumers")


def test_refused_subscriptions(server):
    one = server(config=config(top="max_subscriptions: 1"))
    with log_in(one, subscribe=["a"]) as client:
        client.send(b"SUB b 2\r\nSUB c 3\r\n")
        client.until(b"maximum subscriptions exceeded")
    assert expect_report(one, "max_subscriptions")[1] == 1


def test_a_server_without_descriptors(server):
    one = server("--shards", "1", config="http: 127.0.0.1:-1", limits={resource.RLIMIT_NOFILE: 64})
    with contextlib.ExitStack() as stack:
        for _ in range(80):
            stack.enter_context(socket.create_connection(("127.0.0.1", one.port)))
        wait_for(lambda: "no file descriptors left" in one.log(), "the log line")
    expect_report(one, "descriptors")


@pytest.mark.parametrize(("kind", "lines"), [
    ("login", b'CONNECT {"user":"app","pass":"wrong"}\r\n'),
    ("max_payload", b'CONNECT {"user":"app","pass":"app"}\r\nPUB a 2000000\r\n'),
    ("permissions", b'CONNECT {"user":"app","pass":"app"}\r\nSUB a _sys_ 1\r\n')])
def test_a_wrong_client_does_not_fail_the_diagnosis(server, martlet, kind, lines):
    one = server(config=config())
    with Client(one.port, greet=False) as client:
        client.send(lines)
        client.until(b"-ERR")
    assert wait_for_diagnosis(one, kind)["severity"] == "info"
    assert run(martlet, "diagnose", one)[0] == 0


def test_each_reason_is_documented_and_no_remedy_deletes_in_silence():
    rows = re.findall(r'\{Refusal::k\w+, "(\w+)", (.*?)\},\n', (ROOT / "src/base/refusals.cpp").read_text(), re.DOTALL)
    manual = (ROOT / "docs/refusals.md").read_text()
    assert len(rows) > 20
    for kind, texts in rows:
        assert f"`{kind}`" in manual
        assert not re.search(r"(?i)purg|lowering|discard: old", texts) or "deletes" in texts, kind
