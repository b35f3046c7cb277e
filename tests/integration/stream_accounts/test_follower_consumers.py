"""The consumers behind mirrors and sources, made by the server or named by the user; and `mirror_direct`."""
import pytest

from harness import wait_for
from leaf_nodes import Nodes
from roaming_client import HOUR_NS, RoamingClient, error_code
from upgrades import upgrade

NAMED = {"name": "feed", "deliver_subject": "copies"}
HUB = {"api": "$JS.hub.API"}
kinds = pytest.mark.parametrize("kind", ["mirror", "sources"])


def following(kind, **source):
    source = {"name": "S", **source}
    return {kind: source if kind == "mirror" else [source]}


def add_origin(client):
    client.add_stream("S", 1, retention="workqueue")
    client.add_consumer("S", "feed", deliver_subject="copies", ack_policy="flow_control", ack_wait=None)


@pytest.fixture
def client(server):
    return RoamingClient([server("-js", "-sd", "{dir}/js")])


@pytest.fixture
def linked(server_command):
    """Starts a hub and a leaf with a domain each, and returns a client of each."""
    nodes = Nodes(server_command)

    def start(hub=None, leaf=None):
        top = 'jetstream {store_dir: "{dir}/js", domain: %s}'
        first = nodes.hub(command=hub, top=top % "hub")
        second = nodes.leaf(first, command=leaf, top=top % "edge").wait_for_links()
        return RoamingClient([first]), RoamingClient([second])
    yield start
    nodes.stop()


@pytest.mark.parametrize("worker_first", [True, False])
def test_a_work_queue_with_a_worker_and_followers(linked, worker_first):
    hub, edge = linked()
    hub.add_stream("S", 1, retention="workqueue", max_consumers=1, consumer_limits={"inactive_threshold": HOUR_NS})
    if worker_first:
        hub.add_consumer("S", "worker", max_ack_pending=3)
    hub.add_stream("M", 1, **following("mirror"))
    hub.add_stream("T", 1, **following("sources", filter_subject="S.a"))
    edge.add_stream("M", 1, **following("mirror", external=HUB))
    wait_for(lambda: hub.info("S")["state"]["consumer_count"] == 3 + worker_first, "the followers' consumers")
    hub.members[0].end()
    hub.members[0].start()
    hub.add_consumer("S", "worker", max_ack_pending=3, description="new or updated")
    second = hub.try_api("CONSUMER.CREATE.S.second", stream_name="S", config={"ack_policy": "explicit"})
    assert error_code(second) == 10026
    hub.update("S", consumer_limits={"max_ack_pending": 3})
    assert [one["name"] for one in hub.api("CONSUMER.LIST.S")["consumers"]
            if "inactive_threshold" in one["config"]] == ["worker"]
    hub.fill("S", 3)
    for side, name in (hub, "M"), (hub, "T"), (edge, "M"):
        side.wait_for_count(name, 3)
    hub.ack(*hub.pull("S", "worker", 3))
    hub.wait_for_count("S", 0)


def test_finished_work_goes_with_the_follower_that_held_it(client):
    client.add_stream("S", 1, retention="workqueue")
    client.add_consumer("S", "worker")
    client.add_stream("STUCK", 1, max_msg_size=1, **following("sources"))
    wait_for(lambda: client.info("S")["state"]["consumer_count"] == 2, "the source's consumer")
    client.fill("S", 3)
    client.ack(*client.pull("S", "worker", 2))
    assert client.count("S") == 3
    client.change("STREAM.DELETE.STUCK")
    client.wait_for_count("S", 1)


def test_consumer_limits_do_not_stop_the_mirror_of_a_nats_server(linked, reference_command):
    hub, edge = linked(leaf=reference_command)
    hub.add_stream("S", 1, consumer_limits={"max_ack_pending": 1, "inactive_threshold": 1000})
    hub.fill("S", 3)
    edge.ask("$JS.hub.API.INFO")
    edge.add_stream("M", 1, **following("mirror", external=HUB))
    edge.wait_for_count("M", 3)


@kinds
def test_a_named_consumer_over_an_upgrade_and_a_crash(client, kind):
    (one,) = client.members
    add_origin(client)
    client.add_stream("T", 1, **following(kind, consumer=NAMED))
    bodies = {}
    for interrupt in lambda: upgrade(one), lambda: (one.kill(), one.start()):
        bodies |= client.fill("S", 5)
        client.wait_for_count("T", len(bodies))
        interrupt()
    bodies |= client.fill("S", 5)
    client.wait_for_count("S", 0)
    assert client.messages("T") == bodies
    client.change("STREAM.DELETE.T")
    assert client.api("CONSUMER.NAMES.S")["consumers"] == ["feed"]


def test_a_named_consumer_that_a_client_watches(client):
    add_origin(client)
    sid = client.subscribe("copies")
    bodies = client.fill("S", 5)
    client.next(sid)
    client.add_stream("T", 1, **following("mirror", consumer=NAMED))
    client.wait_for_count("S", 0)
    assert client.messages("T") == bodies


def test_a_named_consumer_of_an_origin_that_is_made_anew(client):
    add_origin(client)
    client.add_stream("T", 1, **following("sources", consumer=NAMED))
    client.fill("S", 3)
    client.wait_for_count("T", 3)
    client.change("STREAM.DELETE.S")
    add_origin(client)
    client.fill("S", 2)
    client.wait_for_count("T", 5)


@pytest.mark.parametrize("reference_is", ["hub", "leaf"])
def test_a_named_consumer_with_a_nats_server(linked, reference_command, reference_is):
    hub, edge = linked(**{reference_is: reference_command})
    add_origin(hub)
    bodies = hub.fill("S", 5)
    edge.ask("$JS.hub.API.CONSUMER.RESET.S.feed")
    edge.add_stream("T", 1, **following("sources", consumer=NAMED, external=HUB))
    hub.wait_for_count("S", 0)
    assert edge.messages("T") == bodies


def test_unfit_named_consumers(any_streams):
    client = RoamingClient([any_streams])
    for kind, code in ("mirror", 10213), ("sources", 10215):
        for wrong in ({"consumer": {}}, {"consumer": NAMED | {"name": "a.b"}}, {"opt_start_seq": 2},
                      {"consumer": NAMED | {"deliver_subject": "a.*"}}, {"filter_subject": "a"}):
            assert error_code(client.try_add_stream("T", 1, **following(kind, **{"consumer": NAMED} | wrong))) == code
    twice = [{"name": "S", "consumer": NAMED, "subject_transforms": [{"src": one, "dest": "c"}]} for one in "ab"]
    assert error_code(client.try_add_stream("T", 1, sources=twice)) == 10216


def test_a_named_consumer_with_another_ack_policy_keeps_its_messages(client):
    client.add_stream("S", 1)
    client.add_consumer("S", "feed", deliver_subject="copies", ack_policy="none")
    client.fill("S", 1)
    client.add_stream("M", 1, **following("mirror", consumer=NAMED))
    client.add_stream("T", 1, **following("sources", consumer=NAMED))
    wait_for(lambda: error_code(client.info("M")["mirror"]) == 10214, "the mirror's error")
    wait_for(lambda: error_code(client.info("T")["sources"][0]) == 10217, "the source's error")
    assert client.consumer("S", "feed")["num_pending"] == 1
    reserved = following("mirror", consumer=NAMED | {"deliver_subject": "$JS.API.INFO"})
    assert error_code(client.try_add_stream("R", 1, **reserved)) == 10213


def test_a_mirror_at_the_edge_answers_for_its_origin(linked):
    hub, edge = linked()
    (leaf,) = edge.members

    def get():
        answer = edge.request("$JS.API.DIRECT.GET.S.S.a")
        return answer.headers.get("Nats-Stream"), answer.body
    hub.add_stream("S", 1, allow_direct=True)
    hub.put("S.a", "far")
    edge.add_stream("COPY", 1, mirror_direct=True, **following("mirror", external=HUB))
    assert get() == ("COPY", b"far")
    upgrade(leaf)
    assert edge.once("$JS.API.DIRECT.GET.S", {"seq": 1}).body == b"far"
    hub.members[0].end()
    leaf.end()
    leaf.start()
    assert get() == ("COPY", b"far")
    edge.add_stream("S", 1, allow_direct=True)
    edge.put("S.a", "near")
    assert {get() for _ in range(10)} == {("S", b"near")}
    edge.change("STREAM.DELETE.S")
    assert get() == ("COPY", b"far")
    edge.update("COPY", mirror_direct=False)
    assert edge.next(edge.send("$JS.API.DIRECT.GET.S.S.a")).status == "503"
