"""What crosses a gateway. Only the first server of a region has inbound links, and the clients are on the others."""
import json

import pytest

from account_user import wait_for_path
from fences import arrivals, expect_answers, has_responders, numbered, settle, shares, unique, wait_for_no_responders
from harness import expect_delivery
from superclusters import Stage, mixes, tenants

CLIENT, ROUTE, GATEWAY = 0, 1, 2
SHARING = tenants(
    "{user: worker, password: p, permissions: {allow_responses: true, publish: 'fence.>'}}",
    A="""imports: [{stream: {account: B, subject: "news.>"}, prefix: from_b}
                   {service: {account: B, subject: "help.>"}}]
         mappings: {"old.*": "new.$1", "new.*": "newer.$1"}""",
    B='exports: [{stream: "news.>"}, {service: "help.>"}]')


@pytest.fixture(scope="module", params=mixes("MMM-MMM", "MMM-NNN", "MNM-NMN", "MMM-OOO"))
def shared_world(request):
    with Stage(request) as stage:
        yield stage.supercluster(request.param, top=SHARING, relays=True, entries=1, hubs=True)


@pytest.fixture
def world(shared_world):
    """No link may close."""
    before = [server.link_ids() for server in shared_world.servers]
    yield shared_world
    shared_world.delay("east", "west", 0)
    assert [server.link_ids() for server in shared_world.servers] == before


@pytest.fixture(params=["eastward", "westward"])
def regions(request, world):
    """That of the publisher, then the other."""
    return world.regions[::-1] if request.param == "eastward" else world.regions


@pytest.fixture
def ends(regions):
    return regions[0][1], regions[1][2]


def delay_interest(world, asker, service):
    """Requests overtake the interest in their inboxes, which travels on the other link."""
    for relay in world.relays[service.region, asker.region]:
        relay.delay = 0.05


def test_each_subscription_gets_one_copy_in_its_account(world, ends, connect):
    subject = unique("plain")
    publisher, neighbour = connect(ends[0]), connect(ends[0], "b")
    subscribers = [connect(server).subscribe(subject, 1).subscribe("plain.*", 2) for server in world.servers]
    strangers = [connect(server, "b").subscribe(subject) for server in world.servers]
    settle(publisher, *subscribers)
    settle(neighbour, *strangers)
    for body in numbered(100):
        publisher.publish(subject, body)
    for messages in arrivals(publisher, *subscribers):
        for sid in "12":
            expect_delivery([one.body for one in messages if one.sid == sid] == numbered(100), f"got {messages}")
    settle(neighbour, *strangers)


def test_headers_and_payloads_arrive_unchanged(ends, connect):
    subject, head = unique("sizes"), "NATS/1.0\r\nKey: one\r\nKey: two\r\n\r\n"
    publisher, subscriber = connect(ends[0]), connect(ends[1]).subscribe(subject)
    plain = connect(ends[1], headers=False, no_responders=False).subscribe(subject)
    settle(publisher, subscriber, plain)
    largest = bytes(range(256)) * 4096
    for body, headers in [(b"", ""), (b"", head), (b"\r\nPING\r\n", head), (largest, ""), (largest[len(head):], head)]:
        publisher.publish(subject, body, "back", headers.encode() or None)
        for client, due in ((subscriber, headers), (plain, "")):
            got = client.next()
            expect_delivery(got == (subject, "1", "back", due, body), f"{str(got)[:200]} for {len(body)} bytes")


@pytest.mark.parametrize(("user", "queue"), [("b", ""), ("worker", "q")])
def test_answers_reach_new_inboxes_once(world, ends, connect, user, queue):
    subject = unique("ask")
    asker, service = connect(ends[0], "b"), connect(ends[1], user).subscribe(subject, queue=queue)
    settle(asker, service)
    delay_interest(world, *ends)
    requests, inboxes = expect_answers(asker, subject, service, 200)
    assert [request.reply for request in requests] == inboxes
    settle(service, asker)


def test_several_answers_reach_the_inbox_and_those_who_watch_it(world, ends, regions, connect):
    subject, inbox = unique("ask"), unique("watched")
    asker, service = connect(ends[0]), connect(ends[1]).subscribe(subject)
    watchers = [connect(server).subscribe(inbox) for server in regions[0]]
    settle(asker, service, *watchers)
    asker.subscribe(inbox).publish(subject, reply=inbox)
    request = service.next()
    for body in numbered(3):
        service.publish(request.reply, body)
    for client in (asker, *watchers):
        expect_delivery(sorted(client.next().body for _ in range(3)) == numbered(3), "other answers")
    settle(service, asker, *watchers)


@pytest.mark.parametrize("queue", ["", "q"])
def test_there_are_responders_until_the_last_one_leaves(regions, connect, queue):
    subject = unique("ask")
    asker = connect(regions[0][1])
    assert not has_responders(asker, subject)
    closes, counts, stays = (connect(server).subscribe(subject, queue=queue) for server in regions[1])
    settle(asker, closes, counts, stays)
    closes.close()
    counts.send(b"UNSUB 1 1\r\n")
    while not arrivals(asker, counts, stays)[0]:
        assert has_responders(asker, subject)
    assert has_responders(asker, subject)
    stays.send(b"UNSUB 1\r\n")
    wait_for_no_responders(asker, subject)


def test_each_remote_group_gets_one_copy(regions, connect):
    subject = unique("job")
    publisher = connect(regions[0][1])
    local = connect(regions[0][2]).subscribe(subject, queue="both")
    far = {queue: [connect(server).subscribe(subject, queue=queue) for server in regions[1]]
           for queue in ("both", "one", "other", "")}
    clients = [local, *(client for members in far.values() for client in members)]
    settle(publisher, *clients)
    for body in numbered(30):
        publisher.publish(subject, body)
    got = dict(zip(clients, arrivals(publisher, *clients), strict=True))
    for members in ([local], far["one"], far["other"], *([client] for client in far[""])):
        bodies = sorted((message.body for client in members for message in got[client]), key=int)
        expect_delivery(bodies == numbered(30), f"a group has got {bodies}")
    expect_delivery(not any(got[client] for client in far["both"]), "a group that was served has got more")


def test_an_imported_stream_crosses(ends, regions, connect):
    subject = unique("news")
    publisher, importer = connect(ends[0], "b"), connect(ends[1]).subscribe(f"from_b.{subject}")
    members = [connect(server).subscribe(f"from_b.{subject}", queue="q") for server in regions[1]]
    last = unique("news")
    for client in (importer, *members):
        client.subscribe(f"from_b.{last}.{id(client)}", "last")
        wait_for_path(publisher, f"{last}.{id(client)}", client)
    for body in numbered(30):
        publisher.publish(subject, body)
    got = []
    for client in (importer, *members):
        publisher.publish(f"{last}.{id(client)}", b"end")
        got.append(list(iter(lambda client=client: client.next().body, b"end")))
    expect_delivery(got[0] == numbered(30), f"the subscriber has got {got[0]}")
    expect_delivery(sorted((body for share in got[1:] for body in share), key=int) == numbered(30), f"got {got[1:]}")


@pytest.mark.parametrize("queue", ["", "q"])
def test_an_imported_service_answers_once(world, ends, connect, queue):
    subject = unique("help")
    asker, service = connect(ends[0]), connect(ends[1], "b").subscribe(subject, queue=queue)
    # This subscription takes the request across in the importer's account too, where it must not be imported again.
    watcher = connect(ends[1]).subscribe(subject)
    beside = connect(ends[0], "b")
    settle(beside, service)
    settle(asker, watcher)
    delay_interest(world, *ends)
    requests, _ = expect_answers(asker, subject, service)
    assert all(request.reply.startswith("_R_.") for request in requests)
    assert len(arrivals(asker, watcher)[0]) == len(requests)
    settle(beside, service)
    settle(watcher, asker)


def test_a_mapping_applies_only_where_the_message_enters(ends, connect):
    publisher, subscriber = connect(ends[0]), connect(ends[1])
    for subject in ("old.*", "new.*", "newer.*"):
        subscriber.subscribe(subject, subject)
    settle(publisher, subscriber)
    publisher.publish("old.x")
    publisher.publish("new.y")
    assert [message.subject for message in arrivals(publisher, subscriber)[0]] == ["new.x", "newer.y"]


@pytest.fixture
def leaves(stage, ends):
    return [stage.leaf(hub, name=unique("leaf").replace(".", ""), user="a", command=stage.program(), more=more)
            .wait_for_links() for hub, more in zip(ends, ("", "compression: off"), strict=True)]


def test_requests_cross_from_and_to_leaf_nodes(world, ends, leaves, connect):
    for here, there in ((leaves[0], ends[1]), (ends[0], leaves[1]), leaves):
        subject = unique("ask")
        asker, service = connect(here), connect(there).subscribe(subject, queue="q")
        settle(asker, service)
        delay_interest(world, *ends)
        requests, inboxes = expect_answers(asker, subject, service)
        assert [request.reply for request in requests] == inboxes
        settle(service, asker)


def test_a_group_behind_leaf_nodes_gets_one_copy(ends, leaves, connect):
    subject = unique("job")
    publishers = [connect(leaves[0]), connect(ends[0])]
    members = []
    for server in (leaves[1], ends[1], leaves[0]):
        members.append(connect(server).subscribe(subject, queue="q"))
        for publisher in publishers:
            settle(publisher, *members)
            got = shares(publisher, subject, members)
            assert server is not leaves[0] or got == [0, 0, 20]


def test_a_trace_crosses(request, regions, connect):
    if "O" in request.node.callspec.params["shared_world"]:
        pytest.skip("nats-server 2.10 has no tracing")
    (_, first, _), (entry, _, last) = regions
    subject, inbox = unique("traced"), unique("trace")
    publisher, subscriber = connect(first, name="pub"), connect(last, name="sub").subscribe(subject)
    settle(publisher, subscriber)
    collector = connect(first).subscribe(inbox)
    for server in (entry, last):
        settle(connect(server), collector)
    for only in (True, False):
        publisher.publish(subject, b"traced", headers={"Nats-Trace-Dest": inbox, "Nats-Trace-Only": str(only)})
        events = [json.loads(collector.next().body) for _ in range(3)]
        assert {event["server"]["name"]: [(step["type"], step["kind"], step.get("name"), step.get("hop"))
                                          for step in event["events"]] for event in events} == {
            first.name: [("in", CLIENT, "pub", None), ("eg", GATEWAY, entry.name, "1")],
            entry.name: [("in", GATEWAY, first.name, None), ("eg", ROUTE, last.name, "1.1")],
            last.name: [("in", ROUTE, entry.name, None), ("eg", CLIENT, "sub", None)]}
        assert [one.body for one in arrivals(publisher, subscriber)[0]] == ([] if only else [b"traced"])
