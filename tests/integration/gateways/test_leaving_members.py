"""A queue message whose member leaves while it crosses a leaf link or a gateway."""
import pytest

from fences import arrivals, numbered, settle
from leaf_nodes import remote
from superclusters import dialler_of, tenants

pytestmark = pytest.mark.usefixtures("own")


def overtake(relays, member, publisher, subject="job", **message):
    """Messages reach the member's server after it has left."""
    for relay in relays:
        relay.freeze()
    member.send(b"UNSUB 1\r\n")
    member.flush()
    for body in numbered(20):
        publisher.publish(subject, body, **message)
    publisher.flush()


@pytest.fixture
def from_leaf(stage, connect):
    """A hub prefers the member on its leaf node, which leaves. Returns what the one in another region gets."""
    def run(top, subject="job", caller="b", link="b", **message):
        (hub,), (west,) = stage.supercluster("M-M", top=top, hubs=True, shards=1).regions
        relay = stage.relay(hub.leaf_port)
        leaf = stage.leaf(relay, user=link, flags=["--shards", "1"]).wait_for_links()
        local, leaving = connect(hub, "b"), connect(leaf, None).subscribe("job", queue="q")
        staying = connect(west, "b").subscribe("*", queue="q")
        watchers = [connect(server, user).subscribe("job") for server, user in ((hub, "b"), (west, "b"), (leaf, None))]
        settle(local, leaving, staying, *watchers)
        settle(leaving, staying)
        links = [one["id"] for one in hub.links()]
        overtake([relay], leaving, connect(hub, caller), subject, **message)
        relay.heal()
        settle(local, leaving)
        got, *watched = arrivals(leaving, staying, *watchers)
        assert [[one.body for one in messages] for messages in watched] == [numbered(20)] * 3
        assert [one["id"] for one in hub.links()] == links
        return [one.body for one in got]
    return run


def test_it_returns_from_a_leaf_node_and_reaches_no_plain_subscriber_again(from_leaf):
    assert from_leaf(tenants()) == numbered(20)


def test_a_leaf_node_returns_nothing_that_it_may_not_publish(from_leaf):
    assert from_leaf(tenants("{user: link, password: p, permissions: {publish: {deny: job}}}"), link="link") == []


def test_it_is_not_mapped_twice(from_leaf):
    assert from_leaf(tenants(B="mappings: {old: job, job: newer}"), "old") == []


def test_the_request_of_an_import_does_not_return_as_one_of_the_exporter(from_leaf):
    top = tenants(A="imports: [{service: {account: B, subject: job}}]", B="exports: [{service: job}]")
    assert from_leaf(top, caller="a", reply="inbox.a") == []


@pytest.mark.parametrize("is_isolated", [False, True])
def test_it_returns_from_a_region_but_not_to_an_isolated_leaf_node(stage, connect, is_isolated):
    world = stage.supercluster("M-M", relays=True, hubs=True, shards=1, leafnodes=f"isolate: {is_isolated}")
    (east,), (west,) = world.regions
    sender, receiver = (stage.leaf(east, name=name, user="a").wait_for_links() for name in ("sender", "receiver"))
    publisher, local, leaving = connect(sender, None), connect(east), connect(west).subscribe("job", queue="q")
    settle(publisher, leaving)
    overtake(world.relays["east", "west"], leaving, publisher)
    settle(publisher, local)
    joining = connect(receiver, None).subscribe("job", queue="q")
    settle(leaving, joining)
    world.heal()
    settle(local, leaving)
    assert [one.body for one in arrivals(leaving, joining)[0]] == ([] if is_isolated else numbered(20))


def test_a_request_takes_the_uplink_that_announces_its_reply_subject(stage, connect):
    hub = stage.hub()
    entry, slow, fast = (stage.relay(hub.leaf_port) for _ in range(3))
    entry.cut()
    near, far = stage.cluster("edge", (None, None), remotes=[remote(entry)])
    entry.choose = lambda connection: slow if dialler_of(connection, [near]) else fast
    hub.wait_for_links(2)
    caller, staying = connect(near, None), connect(hub, None).subscribe("job", queue="q")
    leaving = connect(far, None).subscribe("job", queue="q")
    leaving.send(b"UNSUB 1 1\r\n")
    settle(caller, leaving, staying)
    settle(leaving, staying)
    slow.delay = 0.2
    caller.send(b"SUB inbox 1\r\n" + b"PUB job inbox 0\r\n\r\n" * 5)
    for body in numbered(4):
        staying.publish(staying.next().reply, body)
    assert [one.body for one in arrivals(staying, caller)[0]] == numbered(4)
