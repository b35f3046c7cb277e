"""Subject mappings, and traces that an account asks for."""
import collections
import json

from account_user import User, accounts


def counts(server, subject, number):
    publisher, subscriber = User(server), User(server).subscribe(">")
    publisher.send(f"PUB {subject} 1\r\nx\r\n".encode() * number)
    return collections.Counter(subscriber.subjects(publisher))


def test_a_mapping_applies_once_and_to_each_message_of_a_burst(start):
    server = start("mappings {'a.*.*': 'b.{{wildcard(2)}}.{{partition(4,1)}}', 'b.>': 'c.>'}")
    assert counts(server, "a.key.x", 500) == {"b.x.0": 500}


def test_weights_divide_a_burst(start):
    server = start("mappings {a: [{dest: b, weight: 30}, {dest: c, weight: 30}], lossy: [{dest: lossy, weight: 50}]}")
    divided = counts(server, "a", 3000)
    assert sum(divided.values()) == 3000
    assert 700 < divided["b"] < 1100 and 700 < divided["c"] < 1100 and 1000 < divided["a"] < 1400
    assert 1300 < counts(server, "lossy", 3000)["lossy"] < 1700


def test_the_own_cluster_has_its_own_destinations(start):
    server = start("cluster {name: east, listen: '127.0.0.1:-1'}\n"
                   "mappings {a: [{dest: e, weight: 100, cluster: east}, {dest: all, weight: 100}],"
                   " b: [{dest: w, weight: 100, cluster: west}]}")
    assert counts(server, "a", 10) == {"e": 10}
    assert counts(server, "b", 10) == {"b": 10}


def test_permissions_see_the_mapped_subject(start):
    server = start(accounts("{user: limited, password: p, permissions: {publish: [open, old]}}",
                            B="mappings: {alias: open, old: closed}"))
    limited, b = User(server, "limited"), User(server, "b").subscribe(">")
    limited.publish("alias")
    limited.publish("old")
    assert b.subjects(limited) == ["open"]
    assert limited.errors == ["'Permissions Violation for Publish to \"closed\"'"]


def test_a_reload_changes_and_removes_mappings(start, own):
    server = start("mappings {a: b}")
    publisher, subscriber = User(server), User(server).subscribe(">")
    for config, subject in (("mappings {a: b}", "b"), ("mappings {a: c}", "c"), ("", "a")):
        server.reload(config)
        for _ in range(3):
            publisher.publish("a")
            assert subscriber.subjects(publisher) == [subject]


def test_a_result_beyond_the_control_line_goes_nowhere(start, own):
    server = start("mappings {'a.*': '" + ".".join(["$1"] * 100) + "'}")
    publisher, subscriber = User(server).subscribe("in"), User(server).subscribe("*.>")
    publisher.publish("a." + "x" * 4000, reply="in")
    assert "503" in publisher.next().headers
    assert subscriber.received(publisher) == []


def test_a_sampled_traceparent_is_traced_to_the_accounts_destination(start):
    server = start(accounts(A="msg_trace: traces, mappings: {old: new}"))
    a, subscriber = User(server, "a").subscribe("traces"), User(server, "a").subscribe("new")
    for flags in ("00", "01"):
        a.publish("old", headers={"traceparent": "00-4bf92f3577b34da6a3ce929d0e0e4736-00f067aa0ba902b7-" + flags})
    event = json.loads(a.next().body)
    assert event["request"]["header"]["traceparent"][0].endswith("-01")
    assert [(step["type"], step.get("subj") or step.get("to")) for step in event["events"]] == [
        ("in", "old"), ("sm", "new"), ("eg", None)]
    assert subscriber.subjects(a) == ["new", "new"]
