"""Clients that use the JetStream of another account. All but the last two tests pass with nats-server too."""
import base64
import json
import subprocess

import pytest

from harness import wait_for
from roaming_client import error_code
from two_accounts import JETSTREAM, SingleClient, accounts


@pytest.fixture
def one(server):
    return server(config=JETSTREAM + accounts())


@pytest.fixture
def app(one):
    client = SingleClient(one)
    client.add_stream("S", allow_direct=True, allow_batched=True, allow_atomic=True)
    return client


@pytest.fixture
def other(one):
    return SingleClient(one, "other", "JS.app.API.")


def test_a_prefix_leads_to_the_exporters_streams_and_the_audit_names_the_caller(one, app, other):
    audits = app.subscribe("$JS.EVENT.ADVISORY.API")
    forged = {"Nats-Request-Info": '{"acc":"APP"}', "Martlet-Client": '{"acc":"APP"}'}
    assert other.ask("JS.app.API.STREAM.NAMES", headers=forged)["streams"] == ["S"]
    audit = app.next(audits, lambda message: message.json()["subject"].endswith("NAMES")).json()
    assert "OTHER" in (audit["client"]["acc"], audit["client"].get("svc"))
    assert "reply" not in audit["client"]
    assert not SingleClient(one, "other").api("STREAM.NAMES")["streams"]


def test_a_stream_stores_an_imported_publish_without_the_request_info(app, other):
    assert other.ask("app.S.a", "plain")["seq"] == 1
    assert other.ask("app.S.a", "own", {"Own": "1"})["seq"] == 2
    batch = {"Nats-Batch-Id": "b", "Nats-Batch-Sequence": 1, "Nats-Batch-Commit": 1}
    assert other.ask("app.S.a", "batch", batch)["seq"] == 3
    stored = [app.api("STREAM.MSG.GET.S", seq=sequence)["message"] for sequence in (1, 2, 3)]
    assert "hdrs" not in stored[0]
    assert base64.b64decode(stored[1]["hdrs"]) == b"NATS/1.0\r\nOwn: 1\r\n\r\n"
    assert b"Nats-Request-Info" not in base64.b64decode(stored[2]["hdrs"])
    assert other.request("JS.app.API.DIRECT.GET.S", {"seq": 2}).body == b"own"


def test_a_fast_batch_keeps_its_parameters(app, other):
    acks = other.subscribe("batch.>")
    for sequence, operation in ((1, 0), (2, 1), (3, 2)):
        other.publish("app.S.a", sequence, reply=f"batch.id.10.fail.{sequence}.{operation}.$FI")
    last = other.next(acks, lambda message: "count" in message.json()).json()
    assert (last["batch"], last["count"], last["seq"]) == ("id", 3, 3)


def test_a_pull_consumer_delivers_and_is_acknowledged(app, other):
    sent = app.fill("S", 3)
    other.add_consumer("S", "c")
    messages = other.pull("S", "c", 3)
    assert [(message.subject, message.body) for message in messages] == [("S.a", body) for body in sent.values()]
    other.ack(*messages)
    assert app.consumer("S", "c")["ack_floor"]["stream_seq"] == 3


def test_a_push_consumer_follows_the_importers_subscription(app, other):
    sent = app.fill("S", 2)
    other.add_consumer("S", "c", deliver_subject="copies.c")
    sid = other.subscribe("copies.c")
    assert [other.next(sid).body for _ in sent] == list(sent.values())
    other.close()
    wait_for(lambda: not app.consumer("S", "c").get("push_bound"), "the consumer is unbound")


def test_an_account_without_jetstream_imports_the_api_under_its_own_name(server):
    one = server(config=JETSTREAM + accounts(other="").replace(', to: "JS.app.API.>"', ""))
    SingleClient(one).add_stream("S")
    other = SingleClient(one, "other")
    for _ in range(5):
        assert other.once("$JS.API.STREAM.NAMES").json()["streams"] == ["S"]
    assert not any(other.queues.values())


def test_buckets_work_with_the_nats_command(server, nats_cli, tmp_path):
    more = '{service: {account: APP, subject: "$JS.FC.>"}}, {service: {account: APP, subject: "$O.>"}}\n' \
           '{stream: {account: APP, subject: "inbox.>"}}'
    exports = 'exports: [{service: "$O.>"}, {stream: "inbox.>"}, '
    one = server(config=JETSTREAM + accounts(more).replace("exports: [", exports))

    def nats(*words):
        flags = ["--no-context", "-s", f"other:other@127.0.0.1:{one.port}", "--inbox-prefix", "inbox"]
        return subprocess.run([*nats_cli, *flags, "--js-api-prefix", "JS.app.API", *words], check=True,
                              capture_output=True, timeout=30, stdin=subprocess.DEVNULL).stdout

    nats("kv", "add", "B")
    nats("kv", "put", "B", "key", "value")
    assert nats("kv", "get", "B", "key", "--raw") == b"value"
    assert nats("kv", "ls", "B").split() == [b"key"]
    (tmp_path / "in").write_bytes(bytes(range(256)) * 2000)
    nats("object", "add", "O")
    nats("object", "put", "O", tmp_path / "in", "--name", "file", "--no-progress")
    nats("object", "get", "O", "file", "-O", tmp_path / "out", "--no-progress")
    assert (tmp_path / "out").read_bytes() == (tmp_path / "in").read_bytes()
    assert SingleClient(one).api("STREAM.NAMES")["streams"] == ["KV_B", "OBJ_O"]


def test_no_reply_deliver_or_republish_subject_reaches_the_imported_api_or_stream(one, app, other):
    own = SingleClient(one, "other")
    delete = "JS.app.API.STREAM.DELETE.S"
    own.add_stream("OWN", subjects=["OWN.a"], republish={"src": "OWN.a", "dest": delete, "headers_only": True})
    own.put("OWN.a")
    for number, subject in enumerate((delete, "app.S.a")):
        own.add_consumer("OWN", f"push{number}", deliver_subject=subject, headers_only=True)
        own.add_consumer("OWN", f"pull{number}")
        own.publish(f"$JS.API.CONSUMER.MSG.NEXT.OWN.pull{number}", "1", reply=subject)
        own.publish("$JS.API.INFO", reply=subject)
        own.publish("JS.app.API.INFO", reply=subject)
    own.add_stream("M", mirror={"name": "X", "external": {"api": "app.S", "deliver": ""}})
    own.put("OWN.a")
    assert other.put("app.S.a") == 1


def test_thousands_of_idle_accounts_take_little_memory_and_answer_when_asked(server):
    def config(top):
        return top + "accounts {\n" + "".join(
            f"A{n} {{ {'jetstream: enabled,' * (n % 2)} users: [{{user: u{n}, password: u{n}}}] }}\n"
            for n in range(2000)) + "}\n"

    one = server("-m", "-1", config=config(JETSTREAM))
    assert one.json("/subsz")["num_subscriptions"] < 2 * 2000
    assert one.json("/jsz")["accounts"] == 1000
    assert error_code(SingleClient(one, "u998").try_api("INFO")) == 10039
    client = SingleClient(one, "u999")
    assert client.take(client.send("$JS.API.DIRECT.GET.S", {"seq": 1}), 30).status == "503"
    queues = [client.send("$JS.API.STREAM.CREATE.S", {"name": "S", "allow_direct": True})]
    queues += [client.send("$JS.API.STREAM.INFO.S") for _ in range(50)]
    assert all("error" not in client.take(queue, 30).json() for queue in queues)
    client.put("S", json.dumps("kept"))
    assert client.once("$JS.API.DIRECT.GET.S", {"seq": 1}).json() == "kept"
    client.api("INFO")
    assert not any(client.queues.values()), "a second answer"
