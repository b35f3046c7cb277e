"""The deliveries of two leaders of a stream take different links to another region."""
import json

import pytest

from harness import wait_for
from region_streams import Visitor, start
from superclusters import dialler_of

CONSUMERS = {"push": {"deliver_subject": "deliver"}, "group": {"deliver_subject": "deliver", "deliver_group": "g"},
             "pull": {}}


@pytest.mark.parametrize("kind", CONSUMERS)
def test_the_next_leader_does_not_overtake_a_slow_gateway(stage, kind):
    world = start(stage, "MMM-M", relays=True)
    east, (west,) = world.regions
    relays = {member.name: stage.relay(west.gateway_port) for member in east}
    (entry,) = world.relays["east", "west"]
    world.cut("east")
    for server in world.servers:
        server.wait_for_gateways()
    entry.choose = lambda connection: (source := dialler_of(connection, east)) and relays[source.name]
    world.heal()

    owner, reader = Visitor(east[0]), Visitor(west, "east").ready()
    owner.add_stream("S", "s", num_replicas=3)
    reader.subscribe("deliver g" if kind == "group" else "deliver", "deliveries")
    reader.add_consumer("S", "C", **CONSUMERS[kind])
    if kind == "pull":
        reader.publish("$JS.east.API.CONSUMER.MSG.NEXT.S.C", json.dumps({"batch": 100}).encode(), "deliver")
    owner.put("s", b"0")
    assert reader.next().body == b"0"

    def leader():
        return owner.about("S")["cluster"].get("leader")

    old = leader()
    relays[old].delay = 0.15
    owner.put("s", b"1")
    owner.api("STREAM.LEADER.STEPDOWN.S")
    wait_for(lambda: leader() not in (None, old), "the next leader")
    owner.put("s", b"2")
    assert [reader.next().body for _ in range(2)] == [b"1", b"2"]

    # A region that hangs does not keep the stream from moving.
    old = leader()
    relays[old].freeze()
    owner.put("s", b"3")
    owner.api("STREAM.LEADER.STEPDOWN.S")
    wait_for(lambda: leader() not in (None, old), "a third leader")
