"""Traced messages across links."""
import json
import subprocess

import pytest
from watched_links import PlayedLeaf, inbox, tenants, wait_for_subject

from account_user import User, wait_for_path
from leaf_nodes import remote

CLIENT, LEAF = 0, 4


def trace(user, subject, only=False, destination=None):
    """The events by server: all that the hops announce."""
    destination = destination or inbox(user)
    user.publish(subject, b"traced", headers={"Nats-Trace-Dest": destination, "Nats-Trace-Only": str(only)})
    events, hops = {}, set()
    while hops != {""} | {step["hop"] for step in steps(events, "eg") if "hop" in step and "error" not in step}:
        event = json.loads(user.next().body)
        assert events.setdefault(event["server"]["name"], event) is event
        hops.update(event["request"]["header"].get("Nats-Trace-Hop", [""]))
    return events


def steps(events, kind):
    return [step for event in events.values() for step in event["events"] if step["type"] == kind]


def way(event):
    return [(step["type"], step["kind"], step.get("name"), step.get("hop")) for step in event["events"]]


@pytest.mark.parametrize("of_reference", ["", "hub", "left right"])
def test_a_trace_goes_from_leaf_to_leaf(nodes, request, nats_cli, of_reference):
    def command(name):
        return request.getfixturevalue("reference_command") if name in of_reference else None

    hub = nodes.hub(command=command("hub"))
    left, right = (nodes.leaf(hub, name=name, command=command(name)) for name in ("left", "right"))
    subscriber, publisher = User(right, name="sub").subscribe("a.*"), User(left, name="pub")
    wait_for_path(publisher, "a.b", subscriber)
    for only in (True, False):
        events = trace(publisher, "a.b", only)
        assert {name: way(event) for name, event in events.items()} == {
            "left": [("in", CLIENT, "pub", None), ("eg", LEAF, "hub", "1")],
            "hub": [("in", LEAF, "left", None), ("eg", LEAF, "right", "1.1")],
            "right": [("in", LEAF, "hub", None), ("eg", CLIENT, "sub", None)]}
        assert [events[name].get("hops") for name in ("left", "hub", "right")] == [1, 1, None]
        assert events["right"]["request"]["header"]["Nats-Trace-Hop"] == ["1.1"]
        assert [one.body for one in subscriber.received()] == ([] if only else [b"traced"])
    shown = subprocess.run([*nats_cli, "--no-context", "-s", f"127.0.0.1:{left.port}", "trace", "a.b"],
                           capture_output=True, text=True, check=True, timeout=30).stdout
    assert all(word in shown for word in ('Leafnode "hub"', 'Leafnode "right"', 'Client "sub"')), shown
    assert subscriber.received() == []


def test_a_traced_message_reaches_those_that_another_one_reaches(nodes, request):
    flags = [] if request.config.option.is_reference else ["--shards", "2"]
    hubs = nodes.cluster("H", [None] * 2, accepts=True, flags=flags)
    leaves = nodes.cluster("L", [None] * 2, flags=flags)
    for hub, leaf in zip(hubs, leaves, strict=True):
        leaf.change(remotes=[remote(hub)])
    servers = hubs + leaves
    members = {node: User(node).subscribe("all", 1, "q") for node in (hubs[1], leaves[1])}
    subscribers = [User(node).subscribe("all", 1).subscribe(f"to.{node}", 2) for node in servers]
    publishers = {node: User(node).subscribe(f"events.{node}") for node in servers}
    for node, subscriber in zip(servers, subscribers, strict=True):
        for other in servers:
            wait_for_path(publishers[other], f"to.{node}", subscriber)
            wait_for_path(subscriber, f"events.{other}", publishers[other])

    def bodies(user):
        return [one.body for one in user.received()]

    for node, publisher in publishers.items():
        for only in (True, False):
            assert len(trace(publisher, "all", only, f"events.{node}")) == 4
            assert [bodies(one) for one in subscribers] == [[] if only else [b"traced"]] * 4
            nearest = hubs[1] if node in hubs else leaves[1]
            assert {at: bodies(one) for at, one in members.items()} == {
                at: [b"traced"] if at is nearest and not only else [] for at in members}


def test_a_group_behind_a_link_is_named_and_the_own_cluster_gets_nothing_back(nodes):
    hub = nodes.hub(top=tenants("A"))
    first = PlayedLeaf(hub, "first", cluster="one", interest=["job", "events"])
    sibling = PlayedLeaf(hub, "sibling", cluster="one", interest=["job", "job q 9"])
    stranger = PlayedLeaf(hub, "stranger", interest=["job q 1", "job unnamed 1"])
    headers = b"NATS/1.0\r\nNats-Trace-Dest: events\r\nNats-Trace-Hop: 2\r\n\r\n"
    first.send(b"HMSG job | q %d %d\r\n%sx\r\n" % (len(headers), len(headers) + 1, headers))
    first.until(b"LMSG events ")
    first.line()
    event = json.loads(first.line())
    assert way(event) == [("in", LEAF, "first", None), ("eg", LEAF, "stranger", "2.1")]
    assert b"HMSG job | q " in (got := stranger.received()) and b"unnamed " not in got.split(b"HMSG")[1]
    assert b"MSG job" not in sibling.received() + first.received()


def test_a_peer_that_does_not_trace_gets_no_probe(nodes):
    hub = nodes.hub(top=tenants("A"))
    with PlayedLeaf(hub, "old", interest=["a"], protocol=1) as old:
        user = User(hub, "a")
        (step,) = steps(trace(user, "a", only=True), "eg")
        assert step["error"] == "Not delivered because remote does not support message tracing"
        assert b"traced" not in old.received()
        (step,) = steps(trace(user, "a"), "eg")
        assert step["error"].startswith("Message delivered but remote does not support")
        assert b"traced" in old.received()


def test_a_trace_obeys_the_permissions_of_a_link(nodes):
    hub = nodes.hub(top=tenants("A", rules='subscribe: {deny: "a.secret"}, publish: {deny: "guarded"}'))
    guard = User(hub, "a").subscribe("guarded").subscribe("open", 2)
    with PlayedLeaf(hub, "edge", user="link", interest=["a.*"]) as link:
        for only in (True, False):
            assert all("error" in step for step in steps(trace(User(hub, "a"), "a.secret", only), "eg"))
        assert b"traced" not in link.received()
        headers = b"NATS/1.0\r\nNats-Trace-Dest: guarded\r\nNats-Trace-Only: true\r\nNats-Trace-Hop: 1\r\n\r\n"
        link.send(b"HMSG open %d %d\r\n%s\r\n" % (len(headers), len(headers), headers))
    hub.wait_for_links(0)
    assert guard.received() == []


def test_the_event_about_many_links_stays_below_the_payload_limit(nodes, own):
    hub = nodes.hub(top="max_control_line: 16384\n" + tenants("A"), flags=["--shards", "2"])
    links = [PlayedLeaf(hub, f"{number:04000}", cluster=f"c{number}", interest=["a"], protocol=1)
             for number in range(150)]
    user = User(hub, "a")
    (event,) = trace(user, "a").values()
    assert event["hops"] == 150 and 100 < len(event["events"]) < 150
    assert all(b"traced" in link.received() for link in links)


def test_a_trace_follows_an_import_from_a_link_to_a_link(nodes, own):
    hub = nodes.hub(top=tenants("A", "B", A="imports: [{service: {account: B, subject: help}}]",
                                B="exports: [{service: help, allow_trace: true}]"))
    asking, serving = (nodes.leaf(hub, name=name, user=user) for name, user in (("asking", "a"), ("serving", "b")))
    service = User(serving, name="service").subscribe("help")
    wait_for_subject(hub, "help")
    wait_for_subject(asking, "help")
    events = trace(User(asking), "help")
    assert [(step["type"], step["acc"]) for step in events["hub"]["events"]] == [("in", "A"), ("si", "B"), ("eg", "B")]
    assert way(events["serving"])[1] == ("eg", CLIENT, "service", None) and service.next().body == b"traced"
