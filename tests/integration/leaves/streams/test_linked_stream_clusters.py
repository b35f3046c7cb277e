"""JetStream through links, where one side is a cluster."""
import pytest
from linked_streams import domain, origin, visitor

from harness import expect_delivery, wait_for
from leaf_nodes import remote
from roaming_client import RoamingClient
from two_accounts import SingleClient, wait_for_copy


def leader(client, stream):
    return client.info(stream)["cluster"]["leader"]


def lead_on(client, stream, member):
    def leads():
        if leader(client, stream) == member.name:
            return True
        client.try_api("STREAM.LEADER.STEPDOWN." + stream, placement={"preferred": member.name})
        return False
    wait_for(leads, f"{member} leads {stream}")


def expect_single_answers(client, stream):
    """Each kind of request has one effect and one answer."""
    before = client.put(stream + ".a", "first")
    client.consumer(stream, "c")
    requests = [(stream + ".a", "second"), (f"{client.prefix}STREAM.INFO.{stream}", ""), (client.prefix + "INFO", ""),
                (f"{client.prefix}DIRECT.GET.{stream}", {"seq": 1}), (f"{client.prefix}CONSUMER.INFO.{stream}.c", "")]
    queues = [client.send(subject, body) for subject, body in requests * 3]
    for queue in queues:
        client.answer(queue, 30)
    expect_delivery(client.put(stream + ".a", "last") == before + 4, "three publishes are stored once each")
    expect_delivery(not any(client.queues[queue] for queue in queues), "a second answer")


@pytest.mark.parametrize("hub_is_reference", [False, True])
def test_a_cluster_of_leaves_performs_each_request_once_wherever_the_leader_is(request, nodes, own, hub_is_reference):
    command = request.getfixturevalue("reference_command") if hub_is_reference else None
    hub = nodes.hub(top=domain("hub"), command=command)
    edges = nodes.cluster("E", top=domain("edge", more="replica_reads: true"),
                          remotes=[remote(hub, user="link", more="account: APP")])
    hub.wait_for_links(3)
    near, far, local = RoamingClient(edges), visitor(hub, "edge"), SingleClient(hub)
    far.add_stream("S", 3, allow_direct=True)
    far.add_consumer("S", "c")
    local.add_stream("H")
    near.add_stream("M", mirror=origin("hub", "H"))
    if not hub_is_reference:  # which takes ten seconds to notice a new leader
        local.add_stream("M", mirror=origin("edge", "S"))
    sent = {}
    for member in edges:
        lead_on(near, "S", member)
        lead_on(near, "M", member)
        expect_single_answers(far, "S")
        far.ack(*far.pull("S", "c", 5))
        sent |= local.fill("H", 5)
    wait_for_copy(near, "M", sent)
    if not hub_is_reference:
        wait_for_copy(local, "M", near.messages("S"))


def test_a_hub_gets_one_answer_from_an_origin_and_its_mirror(nodes, own):
    hub = nodes.hub(top=domain("hub"))
    edges = nodes.cluster("E", top=domain("edge", more="replica_reads: true"),
                          remotes=[remote(hub, user="link", more="account: APP")])
    hub.wait_for_links(3)
    near, far = RoamingClient(edges), visitor(hub, "edge")
    far.add_stream("S", 1, allow_direct=True)
    far.add_consumer("S", "c")
    far.add_stream("M", 3, mirror={"name": "S"})
    holder = next(member for member in edges if member.name == leader(near, "S"))
    for member in holder, next(member for member in edges if member is not holder):
        lead_on(near, "M", member)
        wait_for(lambda: near.request("$JS.API.DIRECT.GET.S", {"seq": 1}).headers.get("Nats-Stream") == "M"
                 or not far.put("S.a"), "the mirror answers")
        for _ in range(3):
            expect_single_answers(far, "S")
    holder.kill()
    assert far.request(far.prefix + "DIRECT.GET.S", {"seq": 1}).headers["Nats-Stream"] == "M"


def test_a_leaf_uses_a_cluster_of_hubs_through_any_member(nodes, own):
    hubs = nodes.cluster("H", accepts=True, top=domain("hub", more="replica_reads: true"))
    edge = nodes.leaf(*hubs, name="edge", top=domain("edge"), user="link", more="account: APP, no_randomize: true",
                      leafnodes="reconnect: 100ms")
    near, far, local = RoamingClient(hubs[::-1]), visitor(edge, "hub"), SingleClient(edge)
    far.add_stream("S", 3, allow_direct=True)
    far.add_consumer("S", "c")
    local.add_stream("E")
    local.add_stream("M", mirror=origin("hub", "S"))
    near.add_stream("T", sources=[origin("edge", "E")])
    sent = {}
    for member in hubs[1::-1]:
        lead_on(near, "S", member)
        lead_on(near, "T", member)
        expect_single_answers(far, "S")
        far.ack(*far.pull("S", "c", 5))
        sent |= local.fill("E", 5)
    hubs[0].kill()
    far.fill("S", 5)
    wait_for_copy(near, "T", sent | local.fill("E", 5))
    wait_for_copy(local, "M", near.messages("S"))


def test_leaders_leave_a_member_that_has_lost_its_hub_and_stay_if_all_have(nodes, own):
    hub = nodes.hub(top=domain("hub"))
    edges = nodes.cluster("E", top=domain("edge"), leafnodes="reconnect: 100ms")
    relays = {member.name: nodes.relay(hub.leaf_port) for member in edges}
    for member in edges:
        more = "account: APP, ignore_discovered_servers: true, jetstream_cluster_migrate: true"
        member.change(remotes=[remote(relays[member.name], user="link", more=more)])
    hub.wait_for_links(3)
    near, far = RoamingClient(edges), visitor(hub, "edge")
    near.add_stream("S")
    *lost, last = relays
    lead_on(near, "S", edges[0])
    for name in lost:
        relays[name].cut()
    wait_for(lambda: leader(near, "S") == last, lambda: near.info("S"))
    sent = far.fill("S", 3)
    assert far.api("STREAM.NAMES")["streams"] == ["S"]
    relays[last].cut()
    hub.wait_for_links(0)
    sent |= near.fill("S", 3)
    relays[lost[0]].heal()
    assert far.messages("S") == sent
    assert leader(near, "S") == lost[0]
