"""Imports whose two sides are on different members, either of which may be nats-server."""
import contextlib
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
    kinds = [
        own_kind(server_command) if name == "martlet" else Kind(name, request.getfixturevalue("reference_command")[0])
        for name in request.param.split()
    ]
    with (Configured(kinds[0], "exporter", top=ACCOUNTS) as first,
          Configured(kinds[1], "importer", [first.route_port], top=ACCOUNTS) as second):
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
    assert all(shares) and sorted(number for share in shares for number in share) == list(range(300))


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
    responder = result["responder"]
    assert (result["status"], responder["name"], responder["server"]) == (200, "service", "exporter")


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


BOTH = accounts("{user: deaf, password: p, permissions: {subscribe: {deny: 'own.secret'}}}",
                A="exports: [{stream: 'd.*'}, {service: 'd.*'}]",
                B="exports: [{stream: 'in'}], imports: [{service: {account: A, subject: 'd.*'}}]",
                C="imports: [{stream: {account: A, subject: 'd.*'}}, {stream: {account: B, subject: 'in'}}]")


@pytest.fixture
def martlets(server_command):
    """Two members with two shards each, and a user `deaf` in account B."""
    kind = own_kind([*server_command, "--shards", "2"])
    with Configured(kind, "one", top=BOTH) as first, Configured(kind, "two", [first.route_port], top=BOTH) as second:
        mesh([first, second])
        yield first, second


def test_no_stream_import_shows_a_request_or_its_response(martlets, user):
    near, far = martlets
    others = [user(member, "c").subscribe(">") for member in (near, near, far, far)]
    service, caller = user(far, "a").subscribe("d.ask"), user(near, "b").subscribe("in")
    wait_for_path(caller, "d.ask", service)
    caller.publish("d.ask", reply="in")
    service.publish(service.next().reply)
    caller.next()
    caller.publish("in", b"exported")
    service.publish("d.own", b"exported")
    assert [[other.next().body, other.next().body] for other in others] == [[b"exported"] * 2] * 4


@pytest.mark.parametrize("member_user, wanted, subject", [("deaf", "own.*", "own.secret"), ("c", "d.*", "d.private")])
@pytest.mark.parametrize("idle_clients", [0, 1])  # before the members, which moves them to the other shard
def test_a_queue_message_that_all_refuse_does_not_circle(martlets, user, member_user, wanted, subject, idle_clients):
    for member in martlets * idle_clients:
        user(member, "a")
    members = [user(member, member_user).subscribe(wanted, queue="q") for member in martlets]
    sender, last = user(martlets[0], "b"), user(martlets[1], "b").subscribe("last")
    wait_for_path(sender, "last", last)
    wait_for_path(last, "first", sender.subscribe("first"))
    before = martlets[1].json("/routez")
    for _ in range(20):
        sender.publish(subject)
    for _ in range(20):
        sender.publish("last")
        last.next()

    def routed(page):
        return sum(route["in_msgs"] for route in page["routes"])

    assert routed(martlets[1].json("/routez")) - routed(before) < 70
    assert [member.received() for member in members] == [[], []]


@pytest.mark.parametrize("service_at", range(4))
@pytest.mark.parametrize("idle_clients", [0, 1])  # before the importers, which moves them to the other shard
def test_importers_with_the_queue_name_of_a_service_take_none_of_its_requests(
        server_command, user, service_at, idle_clients):
    kind = own_kind([*server_command, "--shards", "2"])
    with contextlib.ExitStack() as stack:
        members = []
        for number in range(4):
            members.append(stack.enter_context(
                Configured(kind, f"M{number}", [m.route_port for m in members[:1]], top=BOTH)))
        mesh(members)
        caller, exporter = user(members[0], "b"), user(members[0], "a")
        for member in members * idle_clients:
            user(member, "a")
        importers = [user(member, "c").subscribe("d.*", queue="q") for member in members]
        service = user(members[service_at], "a").subscribe("d.ask", queue="q")
        watchers = [user(member, "a").subscribe("d.ask") for member in members]
        for number, watcher in enumerate(watchers):
            wait_for_path(exporter, f"mark{number}", watcher.subscribe(f"mark{number}", 2))
        for number in range(200):
            caller.publish("d.ask", b"%d" % number)
        assert sorted(int(service.next().body) for _ in range(200)) == list(range(200))
        caller.publish("d.ask", b"200")
        for watcher in watchers:
            assert [int(watcher.next().body) for _ in range(201)] == list(range(201))
        assert [importer.received() for importer in importers] == [[]] * 4
