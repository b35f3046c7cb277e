"""Who gets a message where links meet clusters, chains, queue groups, imports and reloads."""
import collections
import hashlib
import string

import pytest

from account_user import User, accounts, request_info, wait_for_path
from harness import wait_for
from leaf_nodes import remote

SHARDS = ("--shards", "2")


@pytest.fixture
def flags(request):
    return () if request.config.option.is_reference else SHARDS


@pytest.fixture
def user():
    made = []
    yield lambda *words, **options: made.append(User(*words, **options)) or made[-1]
    for one in made:
        one.close()


def until_last(subscriber, publishers=1):
    """The bodies in front of each publisher's `last`."""
    bodies = []
    while publishers:
        body = subscriber.next().body
        publishers -= body == b"last"
        bodies += [body] * (body != b"last")
    return bodies


def has_no_responders(client, subject):
    client.publish(subject, reply="in")
    return any(message.headers.startswith("NATS/1.0 503") for message in client.received())


def tree(nodes, flags):
    """A hub cluster, a leaf cluster with an uplink to each member, a single leaf, and a leaf below that."""
    hubs = nodes.cluster("H", (None, None), accepts=True, flags=flags)
    spokes = nodes.cluster("L", (None, None), flags=flags)
    for spoke, hub in zip(spokes, hubs, strict=True):
        spoke.change(remotes=[remote(hub, more="ignore_discovered_servers: true")])
    middle = nodes.hub("M", remotes=[remote(hubs[0], more="ignore_discovered_servers: true")], flags=flags)
    return [*hubs, *spokes, middle, nodes.leaf(middle, name="D", flags=flags)]


def test_each_subscriber_and_each_group_of_a_tree_gets_one_copy_in_order(nodes, flags, user):
    servers = tree(nodes, flags)
    publishers = [user(server) for server in servers]
    # A group on each server, and one with a member on all.
    subscribers = [user(server).subscribe("t", 1, f"of{server}").subscribe("t", 2, "all") for server in servers]
    for subscriber in subscribers:
        subscriber.subscribe("*", 3)
    for publisher in publishers:
        for subscriber in subscribers:
            wait_for(lambda: publisher.publish("p") or subscriber.received(publisher), "interest")  # noqa: B023
    for number, publisher in enumerate(publishers):
        publisher.send(b"".join(b"PUB t 4\r\n%d%03d\r\n" % (number, i) for i in range(200)) + b"PUB end 0\r\n\r\n")
    sent = [b"%d%03d" % (number, i) for number in range(len(servers)) for i in range(200)]
    shared = []
    for subscriber in subscribers:
        got, ends = collections.defaultdict(list), 0
        while ends < len(servers):
            message = subscriber.next()
            ends += message.subject == "end"
            got[message.sid] += [message.body] * (message.subject == "t")
        by_publisher = {sid: sorted(bodies, key=lambda body: body[0]) for sid, bodies in got.items()}
        assert by_publisher["3"] == sent
        assert by_publisher["1"] == sent
        shared += got["2"]
    assert sorted(shared) == sent


def test_a_group_prefers_its_own_cluster_and_falls_back_to_links(nodes, flags, user):
    first, second = nodes.cluster("H", (None, None), accepts=True, flags=flags)
    far = user(nodes.leaf(second, more="ignore_discovered_servers: true", flags=flags)).subscribe("work", queue="q")
    publisher = user(first).subscribe("in")
    wait_for_path(publisher, "work", far)
    near = user(second).subscribe("work", queue="q").subscribe("mark", 2)
    wait_for_path(publisher, "mark", near)
    for _ in range(50):
        publisher.publish("work")
    assert [near.next().subject for _ in range(50)] == ["work"] * 50
    assert far.received() == []
    near.close()
    wait_for_path(publisher, "work", far)
    far.close()
    wait_for(lambda: has_no_responders(publisher, "work"), "the end of the interest")


def test_a_group_never_picks_a_link_that_may_not_have_the_message(nodes, flags, user, own):
    hub = nodes.hub(flags=flags)
    deaf = user(nodes.leaf(hub, name="deaf", more="deny_imports: work.secret")).subscribe("work.*", queue="q")
    publisher = user(hub).subscribe("in")
    wait_for_path(publisher, "work.open", deaf)
    assert has_no_responders(publisher, "work.secret")
    worker = user(nodes.leaf(hub)).subscribe("work.*", queue="q")
    wait_for_path(publisher, "work.secret", worker)
    for _ in range(40):
        publisher.publish("work.secret")
    assert [worker.next().subject for _ in range(40)] == ["work.secret"] * 40


def test_deny_lists_know_the_hashes_of_both_accounts(nodes, flags, user):
    digits = string.digits + string.ascii_uppercase + string.ascii_lowercase
    tail = ".".join("".join(digits[byte % 62] for byte in hashlib.sha256(name).digest()[:8]) for name in (b"$G", b"A"))
    both = "{{account-hash()}}.{{account-hash-leaf-remote()}}"
    hub = nodes.hub(top=accounts(A=""), flags=flags)
    leaf = nodes.leaf(hub, user="a", more=f'deny_imports: "down.{both}", deny_exports: "up.{both}"')
    for way, source, target in (("down", user(hub, "a"), user(leaf)), ("up", user(leaf), user(hub, "a"))):
        wait_for_path(source, f"{way}.other.account", target.subscribe(f"{way}.>"))
        source.publish(f"{way}.{tail}")
        source.publish(f"{way}.end")
        assert target.next().subject == f"{way}.end"
    assert has_no_responders(user(hub, "a").subscribe("in"), f"down.{tail}")


def test_a_late_route_hears_of_links_and_a_lost_link_leaves_nothing(nodes, flags, user):
    first, second = nodes.cluster("H", (None, None), accepts=True, flags=flags)
    leaf = nodes.leaf(first, more="ignore_discovered_servers: true")
    subscriber = user(leaf).subscribe("news")
    local = user(first).subscribe("news")
    second.kill()
    second.start()
    publisher = user(second).subscribe("in")
    wait_for_path(publisher, "news", subscriber)
    leaf.kill()
    first.wait_for_links(0)
    local.received()
    wait_for_path(publisher, "news", local)
    local.close()
    wait_for(lambda: has_no_responders(publisher, "news"), "the end of the interest")


def sharing(imports="{stream: {account: A, subject: 'ev.>'}, prefix: a}"):
    return accounts(A="exports: [{stream: 'ev.>'}, {service: svc}]", C="",
                    B=f"imports: [{{service: {{account: A, subject: svc}}, to: call}}, {imports}]")


def test_imports_reach_a_leaf_once_from_any_member_and_follow_reloads(nodes, flags, user, own):
    hubs = nodes.cluster("H", (None, None), accepts=True, top=sharing(), flags=flags)
    leaf = nodes.leaf(hubs[1], user="b", more="ignore_discovered_servers: true")
    subscriber, wide, stranger = user(leaf).subscribe("a.ev.*"), user(leaf).subscribe("*.ev.>"), user(hubs[1], "c")
    stranger.subscribe(">")
    for hub in hubs:
        publisher = user(hub, "a")
        wait_for_path(publisher, "ev.x", subscriber)
        publisher.publish("ev.x", b"one")
        publisher.publish("ev.x", b"last")
        assert until_last(subscriber) == [b"one"]
    wide.close()
    wait_for_path(publisher, "ev.x", subscriber)

    subscriber.subscribe("b.ev.*", 2)
    hubs[1].change(top=sharing("{stream: {account: A, subject: 'ev.>'}, prefix: b}"))
    wait_for_path(publisher, "ev.x", subscriber)
    publisher.publish("ev.x")
    assert subscriber.next().subject == "b.ev.x"
    hubs[1].change(top=sharing(""))
    publisher.subscribe("in")
    wait_for(lambda: has_no_responders(publisher, "ev.x"), "the end of the import")
    assert stranger.received() == []


def test_a_request_crosses_two_links_and_an_import(nodes, flags, user):
    hubs = nodes.cluster("H", (None, None), accepts=True, top=sharing(), flags=flags)
    stay = "ignore_discovered_servers: true"
    caller = user(nodes.leaf(hubs[0], name="callers", user="b", more=stay)).subscribe("in")
    service = user(nodes.leaf(hubs[1], name="services", user="a", more=stay)).subscribe("svc", queue="q")
    wait_for_path(caller, "call", service)
    caller.publish("call", reply="in", headers={"Nats-Request-Info": '{"acc":"C"}'})
    request = service.next()
    assert request_info(request)["acc"] == "$G"
    service.publish(request.reply, b"answer")
    assert caller.next().body == b"answer"


def test_one_cluster_may_talk_to_itself_through_an_import(nodes, flags, user):
    hub = nodes.hub(top=sharing(), flags=flags)
    leaf = nodes.node("leaf", top=accounts(A="", B=""),
                      remotes=[remote(hub, user=name.lower(), more=f"account: {name}") for name in "AB"])
    subscriber, publisher = user(leaf, "b").subscribe("a.ev.x"), user(leaf, "a")
    wait_for_path(publisher, "ev.x", subscriber)
    publisher.publish("ev.x", b"one")
    publisher.publish("ev.x", b"last")
    assert until_last(subscriber) == [b"one"]


def test_a_mapping_reaches_the_groups_behind_it_and_follows_reloads(nodes, flags, user, own):
    hub = nodes.hub(flags=flags)
    publisher, worker = user(nodes.leaf(hub).wait_for_links()).subscribe("in"), user(hub).subscribe("new.*", queue="q")
    hub.change(top="mappings: {'old.*': 'new.$1'}")
    wait_for_path(publisher, "old.a", worker)
    hub.change(top="")
    wait_for(lambda: has_no_responders(publisher, "old.a"), "the end of the mapping")
