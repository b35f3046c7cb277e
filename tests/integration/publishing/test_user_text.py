"""Users' text stays text in JetStream's responses, advisories, headers and pages. StrictClient checks the formats."""
import json
import urllib.parse

import pytest

from harness import wait_for
from strict_client import StrictClient

STORE = 'jetstream { store_dir: "{dir}/js" }'
NAMES = ['q"x', '","seq":9,"x":"', "<b&'%s%n{}:", "é\u2028😀", "\x01\x1b[31m\x7f"]
FORGED = "x\r\nForged: 1\r\n\r\n"


@pytest.fixture(params=NAMES, ids=ascii)
def name(request):
    """Valid for a stream or a consumer."""
    return request.param


@pytest.fixture
def text(name):
    """Valid in a subject or a header."""
    return name + "\\"


@pytest.fixture
def node(server):
    return server("-m", "-1", config=STORE)


@pytest.fixture
def client(node):
    with StrictClient(node.port) as connection:
        connection.subscribe("$JS.EVENT.>", "events")
        yield connection


def event(client, subject):
    return client.wait(subject="$JS.EVENT." + subject).body


def test_publishing(client, name, text):
    subject = "s." + text
    client.subscribe("copy.>", "copy")
    client.stream(name, subjects=["s.>"], allow_atomic=True, allow_batched=True, allow_direct=True,
                  allow_msg_schedules=True, republish={"src": "s.>", "dest": "copy.>"})
    for more in {}, {"duplicate": True}:
        assert client.request(subject, headers={"Nats-Msg-Id": text}).body == {"stream": name, "seq": 1, **more}
    refused = client.request(subject, headers={"Nats-Expected-Last-Msg-Id": "other"}).body
    assert (refused["stream"], refused["error"]["description"]) == (name, "wrong last msg ID: " + text)
    for message in client.wait(sid="copy"), client.request(f"$JS.API.DIRECT.GET.{name}.{subject}"):
        assert (message.headers["Nats-Stream"], message.headers["Nats-Subject"]) == (name, subject)
    assert client.api(f"STREAM.MSG.GET.{name}", {"seq": 1})["message"]["subject"] == subject

    batch = {"Nats-Batch-Id": text, "Nats-Batch-Sequence": 1}
    assert client.request(subject, headers={**batch, "Nats-Batch-Commit": 1}).body["batch"] == text
    for _ in range(2):
        client.request(subject, headers=batch)
    assert event(client, f"ADVISORY.STREAM.BATCH_ABANDONED.{name}")["batch"] == text
    client.publish(subject, reply := f"in.{text}.1.ok.1.2.$FI")
    assert client.wait(subject=reply).body == {"stream": name, "seq": 3, "batch": text, "count": 1}

    client.request(subject, headers={"Nats-Schedule": "@at 2001-01-01T00:00:00Z", "Nats-Schedule-Target": "s.due"})
    assert client.wait(subject="copy.due").headers["Nats-Scheduler"] == subject
    for header in "Rollup", "TTL", "Incr", "Schedule", "Scheduler", "Expected-Stream", "Expected-Last-Sequence":
        assert "error" in client.request(subject, headers={"Nats-" + header: text}).body


def test_counters_sources_and_mirrors(client, name, text):
    client.stream(name, subjects=[text], allow_msg_counter=True)
    client.subscribe("sum.>", "sum")
    created = client.stream("SUM", sources=[{"name": name, "filter_subject": text}], allow_msg_counter=True,
                            republish={"src": ">", "dest": "sum.>"})
    assert created["sources"][0]["filter_subject"] == text
    assert client.stream("MIRROR", mirror={"name": name})["mirror"]["name"] == name
    for total in "2", "4":
        assert client.request(text, headers={"Nats-Incr": "+2"}).body["val"] == total
        copy = client.wait(sid="sum")
        assert copy.body == {"val": total}
        assert json.loads(copy.headers["Nats-Counter-Sources"]) == {name: {text: total}}
        assert copy.headers["Nats-Stream-Source"].split(" ")[0] == name


def test_api_advisories_and_monitoring(node, client, name, text):
    both, free = f"{name}.{name}", {"description": text + FORGED, "metadata": {text + FORGED: text}}
    for verb in "CREATE", "UPDATE":
        assert client.stream(name, verb, subjects=[text], **free)["config"]["metadata"][text + FORGED] == text
        assert event(client, f"ADVISORY.STREAM.{verb}D.{name}")["stream"] == name
    client.api(f"CONSUMER.CREATE.{both}", {"stream_name": name, "config": {
        "durable_name": name, "ack_policy": "explicit", "filter_subject": text, "max_deliver": 1, "sample_freq": "100",
        "priority_policy": "pinned_client", "priority_groups": ["g"], **free}})
    client.subscribe("pulled", "pulled")
    client.publish(f"$JS.API.CONSUMER.MSG.NEXT.{both}", "pulled", {"batch": 9, "group": "g"})
    for ack in "+ACK", "-NAK", f"+TERM {FORGED}{text}":
        client.request(text)
        client.request(client.wait(sid="pulled", subject=text).reply, ack)
    assert event(client, f"ADVISORY.CONSUMER.MSG_TERMINATED.{both}")["reason"] == FORGED + text
    client.api(f"CONSUMER.UNPIN.{both}", {"group": "g"})
    client.api(f"CONSUMER.PAUSE.{both}", {"pause_until": "2100-01-01T00:00:00Z"})
    assert client.api(f"CONSUMER.RESET.{both}")["name"] == name
    assert event(client, f"METRIC.CONSUMER.ACK.{both}")["consumer"] == name
    for kind in "CREATED", "MSG_NAKED", "MAX_DELIVERIES", "PINNED", "UNPINNED", "PAUSE":
        advisory = event(client, f"ADVISORY.CONSUMER.{kind}.{both}")
        assert (advisory["stream"], advisory["consumer"]) == (name, name)
    assert client.api(f"STREAM.SNAPSHOT.{name}", {"deliver_subject": "backup"})["config"]["name"] == name

    node.kill()
    node.start()
    client = StrictClient(node.port)
    client.subscribe("$JS.EVENT.>", "events")
    assert client.api("STREAM.NAMES")["streams"] == client.api(f"CONSUMER.NAMES.{name}")["consumers"] == [name]
    assert client.api(f"STREAM.INFO.{name}", {"subjects_filter": ">"})["state"]["subjects"] == {text: 3}
    page = node.json("/jsz?consumers=1&config=1")["account_details"][0]["stream_detail"][0]
    for info in (page, *page["consumer_detail"], *client.api("STREAM.LIST")["streams"],
                 client.api(f"CONSUMER.INFO.{both}"), *client.api(f"CONSUMER.LIST.{name}")["consumers"]):
        assert (info["config"]["name"], info["config"]["description"]) == (name, text + FORGED)
    query = urllib.parse.urlencode({"account": "$G", "stream": name, "consumer": text})
    assert "not found" in json.loads(node.get("/healthz?" + query).body)["error"]
    client.api(f"STREAM.DELETE.{name}")
    assert event(client, f"ADVISORY.CONSUMER.DELETED.{both}")["consumer"] == name
    assert event(client, f"ADVISORY.STREAM.DELETED.{name}")["stream"] == name


def test_the_domain_in_acks(server):
    client = StrictClient(server(config="jetstream { store_dir: '{dir}/js', domain: 'd\"x' }").port)
    client.stream("S")
    assert client.request("S").body == {"stream": "S", "domain": 'd"x', "seq": 1}


def test_errors_that_quote_the_request(client):
    client.stream("S")
    client.api("CONSUMER.CREATE.S.c", {"stream_name": "S", "config": {"durable_name": "c", "ack_policy": "explicit"}})
    for body in {FORGED: 1}, {"retention": FORGED}, '{"\r\n':
        for operation in "STREAM.UPDATE.S", "STREAM.MSG.GET.S", "CONSUMER.CREATE.S":
            assert "error" in client.request("$JS.API." + operation, body).body
    for body in {FORGED: 1, "no_wait": True}, {"expires": FORGED}, '{"\r\n':
        response = client.request("$JS.API.CONSUMER.MSG.NEXT.S.c", body)
        assert response.status.startswith("40") and not response.headers


@pytest.mark.parametrize("subject", ["s.a b", "s.a\tb", "s.a\r\nPING", "s..a"], ids=ascii)
def test_subjects_in_json_cannot_add_to_a_protocol_line(client, subject):
    client.stream("S", subjects=["s.>"], allow_msg_schedules=True)
    client.stream("T")
    for code, config in [
            (10052, {"subjects": ["t" + subject]}),
            (10052, {"republish": {"src": "T", "dest": subject}}),
            (10155, {"subject_transform": {"src": subject, "dest": "t"}}),
            (10156, {"subject_transform": {"src": "T", "dest": subject}}),
            (10145, {"sources": [{"name": "S", "filter_subject": subject}]}),
            (10145, {"sources": [{"name": "S", "subject_transforms": [{"src": subject}]}]}),
            (10146, {"sources": [{"name": "S", "subject_transforms": [{"src": "s.a", "dest": subject}]}]})]:
        for verb in "CREATE", "UPDATE":
            response = client.request(f"$JS.API.STREAM.{verb}.T", {"name": "T", **config}).body
            assert response["error"]["err_code"] == code, config
    schedule = {"Nats-Schedule": "@every 1s", "Nats-Schedule-Target": subject.replace("\r", "")}
    assert client.request("s.x", headers=schedule).body["error"]["err_code"] == 10190


def test_a_publisher_cannot_store_a_status(any_streams):
    client = StrictClient(any_streams.port)
    client.stream("S", allow_direct=True, allow_atomic=True)
    for headers in {}, {"A": "b"}, {"Nats-Batch-Id": "b", "Nats-Batch-Sequence": "1", "Nats-Batch-Commit": "1"}:
        client.request("S", headers=headers, status=" 409 Consumer Deleted")
        stored = client.request("$JS.API.DIRECT.GET.S.S")
        assert not stored.status and headers.items() <= stored.headers.items()


def test_a_transform_without_destination_keeps_the_subject(any_streams):
    client = StrictClient(any_streams.port)
    client.stream("S", subject_transform={"src": "S", "dest": ""})
    client.request("S")
    assert client.api("STREAM.MSG.GET.S", {"seq": 1})["message"]["subject"] == "S"


def test_settings_without_effect_are_named_in_the_log(node, client):
    client.stream("PLAIN")
    for setting, config in {
            "placement": {"placement": {"tags": ["ssd"]}},
            "republish": {"republish": {"src": "a"}},
            "mirror_direct": {"mirror": {"name": "ABSENT"}, "mirror_direct": True},
            "opt_start_time": {"sources": [{"name": "PLAIN", "opt_start_time": "yesterday"}]}}.items():
        client.stream(setting, **config)
        line = f"[WRN] Stream '$G > {setting}': {setting} has no effect"
        wait_for(lambda line=line: line in node.log(), node.log)
    assert "PLAIN':" not in node.log()
