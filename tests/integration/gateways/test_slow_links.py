"""Streams and publishers that await answers wait for a slow link, and do not close it."""
import json

import pytest

from harness import wait_for
from region_streams import Visitor, start, with_streams

SIZE = 128 << 10
COUNT = 96  # three times max_pending, beyond what socket buffers take
RATE = 8 << 20


def small_queues(_region=None):
    return with_streams(more="max_pending: 4MB")


def fill_backlog(client, replicas=1):
    client.add_stream("S", "s", num_replicas=replicas)
    for _ in range(COUNT):
        client.put("s", b"x" * SIZE)


def take_backlog(worker, pushes):
    worker.subscribe("jobs", "jobs")
    worker.add_consumer("S", "c", ack_wait=600 * 10**9, **({"deliver_subject": "jobs"} if pushes else {}))
    if not pushes:
        worker.publish(worker.prefix + "CONSUMER.MSG.NEXT.S.c", json.dumps({"batch": COUNT}).encode(), "jobs")
    assert [int(worker.next().reply.split(".")[-4]) for _ in range(COUNT)] == list(range(1, COUNT + 1))


@pytest.mark.parametrize("pushes", [False, True])
@pytest.mark.parametrize("mix", ["M-M", "MMM-M"])
def test_a_backlog_crosses_a_thin_gateway(stage, mix, pushes):
    world = start(stage, mix, small_queues, relays=True)
    east, (west,) = world.regions
    fill_backlog(Visitor(east[0]), len(east))
    links = west.link_ids()
    world.throttle("east", "west", RATE)
    take_backlog(Visitor(west, "east"), pushes)
    assert west.link_ids() == links


@pytest.mark.parametrize("is_routed", [False, True])
def test_a_backlog_crosses_a_thin_leaf_link(stage, is_routed):
    (hubs,) = start(stage, "MMM", small_queues, hubs=True).regions
    client = Visitor(hubs[0])
    fill_backlog(client, 3)
    leader = client.about("S")["cluster"]["leader"]
    hub = next(one for one in hubs if (one.name != leader) == is_routed)
    relay = stage.relay(hub.leaf_port)
    leaf = stage.leaf(relay, user="a", more="compression: off", command=stage.program()).wait_for_links()
    relay.bytes_per_second = RATE
    take_backlog(Visitor(leaf, "east").ready(), pushes=False)
    assert "Slow Consumer" not in hub.log()


def test_a_worker_behind_a_stalled_gateway_does_not_stop_the_others(stage):
    world = start(stage, "M-M", small_queues, relays=True)
    east, west = world.servers
    near, far = Visitor(east), Visitor(west, "east")
    near.add_stream("S", "s")
    near.add_consumer("S", "c", ack_wait=600 * 10**9)
    far.subscribe("far", "far")
    far.publish(far.prefix + "CONSUMER.MSG.NEXT.S.c", b'{"batch":1000}', "far")
    wait_for(lambda: near.api("CONSUMER.INFO.S.c")["num_waiting"] == 1, "the pull")
    world.freeze("west")
    for _ in range(4 * COUNT):
        near.put("s", b"x" * SIZE)
    assert near.pull("S", "c").subject == "s"
    assert near.api("CONSUMER.INFO.S.c")["num_pending"] > COUNT
    assert "Slow Consumer" not in east.log()


def test_a_publisher_that_awaits_answers_waits_for_a_thin_gateway(stage):
    world = start(stage, "M-M", small_queues, relays=True)
    east, west = world.servers
    Visitor(east).add_stream("S", "s")
    publisher = Visitor(west, "east")
    publisher.put("s")
    publisher.subscribe("acks", "acks")
    world.throttle("west", "east", RATE)
    for _ in range(COUNT):
        publisher.publish("s", b"x" * SIZE, "acks")
    assert [json.loads(publisher.next().body)["seq"] for _ in range(COUNT)] == list(range(2, COUNT + 2))


def test_consumers_take_turns_on_a_thin_gateway(stage):
    world = start(stage, "M-M", small_queues, relays=True)
    east, west = world.servers
    fill_backlog(Visitor(east))
    worker = Visitor(west, "east")
    names = [f"c{number}" for number in range(8)]
    for name in names:
        worker.add_consumer("S", name, ack_policy="none")
    worker.subscribe("jobs", "jobs")
    world.throttle("east", "west", 4 * RATE)
    for name in names:
        worker.publish(f"{worker.prefix}CONSUMER.MSG.NEXT.S.{name}", json.dumps({"batch": COUNT}).encode(), "jobs")
    order = [worker.next().reply.split(".")[-6] for _ in range(len(names) * COUNT)]
    # The first deliveries leave before the link is full, so the turns show in the middle.
    middle = order[2 * COUNT:3 * COUNT]
    assert len(set(middle)) >= len(names) - 2
    assert max(middle.count(name) for name in names) <= COUNT // 3


@pytest.mark.parametrize("selection", [{"seq": 1}, {"multi_last": ["s.*"]}])
def test_batches_of_direct_gets_wait_for_a_thin_gateway(stage, selection):
    world = start(stage, "M-M", small_queues, relays=True)
    east, west = world.servers
    writer = Visitor(east)
    writer.add_stream("S", "s.*", allow_direct=True)
    for number in range(COUNT):
        writer.put(f"s.{number}", b"x" * SIZE)
    reader = Visitor(west, "east")
    reader.about("S")
    reader.subscribe("got", "got")
    links = west.link_ids()
    world.throttle("east", "west", 4 * RATE)
    request = json.dumps(selection | {"batch": COUNT, "max_bytes": 2 * COUNT * SIZE}).encode()
    for _ in range(3):
        reader.publish(reader.prefix + "DIRECT.GET.S", request, "got")
    sizes = [len(reader.next().body) for _ in range(3 * (COUNT + 1))]
    assert sizes.count(SIZE) == 3 * COUNT
    assert west.link_ids() == links
