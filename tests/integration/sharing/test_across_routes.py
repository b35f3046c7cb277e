"""Imports whose two sides are on different members, either of which may be nats-server."""
import json

import pytest

from account_user import User, accounts, request_info, wait_for_path
from cluster import Configured, Kind, mesh, own_kind

ACCOUNTS = accounts(
    A="""exports: [{stream: 'ev.>'}, {service: 'svc.*', allow_trace: true}, {service: hidden},
                   {service: many, response_type: stream}, {service: timed, latency: results}]""",
    B="""imports: [{stream: {account: A, subject: 'ev.>'}, prefix: a, allow_trace: true},
                   {service: {account: A, subject: 'svc.*'}, to: 'call.*'}, {service: {account: A, subject: hidden}},
                   {service: {account: A, subject: many}}, {service: {account: A, subject: timed}}]""",
    C="imports: [{stream: {account: A, subject: 'ev.>'}}]")


@pytest.fixture(scope="module", params=["martlet martlet", "martlet nats-server", "nats-server martlet"])
def members(request, server_command):
    """That of the exporter's clients, and that of the importers'."""
    kinds = [own_kind(server_command) if name == "martlet" else Kind(name, request.getfixturevalue("reference_command")[0])
             for name in request.param.split()]
    with Configured(kinds[0], "exporter", top=ACCOUNTS) as first:
        with Configured(kinds[1], "importer", [first.route_port], top=ACCOUNTS) as second:
            mesh([first, second])
            yield first, second


@pytest.fixture
def user():
    made = []
    yield lambda *words, **options: made.append(User(*words, **options)) or made[-1]
    for one in made:
        one.close()


def test_each_subscriber_and_each_group_gets_one_copy(members, user):
    near, far = members
    a = user(near, "a")
    group = [user(member, "b").subscribe("a.ev.n", queue="q") for member in (near, far, far)]
    plain = []
    for member in members:
        plain.append(user(member, "b").subscribe("a.ev.*"))
        wait_for_path(a, "ev.probe", plain[-1])
    plain[0].received(a)
    for number in range(300):
        a.publish("ev.n", b"%d" % number)
    for one in plain:
        assert [int(one.next().body) for _ in range(300)] == list(range(300))
    shares = [[int(message.body) for message in member.received(a)] for member in group]
    assert all(shares) and sorted(sum(shares, [])) == list(range(300))


def test_requests_and_streamed_responses(members, user):
    service, caller = user(members[0], "a").subscribe("many").subscribe("svc.*", 2), user(members[1], "b")
    wait_for_path(caller, "call.probe", service)
    caller.subscribe("in.*")
    for number in range(50):
        caller.publish("call.x", b"%d" % number, f"in.{number}")
        request = service.next()
        assert request_info(request)["acc"] == "B"
        service.publish(request.reply, request.body)
        assert caller.next()[::4] == (f"in.{number}", b"%d" % number)
    caller.publish("many", reply="in.many")
    reply = service.next().reply
    for body in (b"1", b"2", b""):
        service.publish(reply, body)
    assert [caller.next().body for _ in range(3)] == [b"1", b"2", b""]


def test_latency_names_a_responder_on_the_other_member(members, user):
    service = user(members[0], "a", name="service").subscribe("timed").subscribe("svc.*", 2)
    results, caller = user(members[1], "a").subscribe("results"), user(members[1], "b").subscribe("in")
    wait_for_path(caller, "call.probe", service)
    caller.publish("timed", reply="in")
    service.publish(service.next().reply)
    result = json.loads(results.next().body)
    assert (result["status"], result["responder"]["name"], result["responder"]["server"]) == (200, "service", "exporter")


def trace(client, subject, events):
    client.publish(subject, headers={"Nats-Trace-Dest": "traces"})
    found = [json.loads(client.next().body) for _ in range(events)]
    return {event["server"]["name"]: sorted((step["type"], step.get("acc", "")) for step in event["events"]
                                            if step["type"] != "eg" or step["kind"] == 0) for event in found}


def test_a_trace_follows_the_imports_that_allow_it(members, user):
    a = user(members[0], "a").subscribe("hidden", 2).subscribe("svc.*", 3)
    b = user(members[1], "b").subscribe("traces")
    wait_for_path(b, "call.probe", a)
    assert trace(b, "call.x", 2) == {"importer": [("in", "B"), ("si", "A")], "exporter": [("eg", ""), ("in", "A")]}
    assert trace(b, "hidden", 1) == {"importer": [("in", "B"), ("si", "A")]}
    assert [a.next().subject for _ in range(2)] == ["svc.x", "hidden"]

    a.subscribe("traces")
    for subscriber, subject in ((b.subscribe("a.ev.b", 2), "ev.b"), (user(members[1], "c").subscribe("ev.c"), "ev.c")):
        wait_for_path(a, subject, subscriber)
        seen = trace(a, subject, 2)["importer"]
        assert seen == ([("eg", "B"), ("in", "A"), ("se", "B")] if subscriber is b else [("in", "A"), ("se", "C")])
        assert subscriber.next().subject.endswith(subject)
