"""A leaf node with its own streams, and one that uses those of its hub."""
from harness import wait_for
from mqtt_stage import state, wait_for_state
from mqtt_wire import PUBACK
from store_client import StoreClient

MQTT = "mqtt { listen: 127.0.0.1:-1, %s }\nhttp: 127.0.0.1:-1\n"
STORE = 'jetstream { store_dir: "{dir}/store", domain: %s }\n'


def hub_and_leaf(server, backend, has_store):
    hub = server("--io_backend", backend,
                 config="server_name: hub\nleafnodes { listen: 127.0.0.1:-1 }\n" + STORE % "hub" + MQTT % "")
    link = f'server_name: leaf\nleafnodes {{ remotes: [{{url: "nats://127.0.0.1:{hub.leaf_port}"}}] }}\n'
    leaf = server("--io_backend", backend,
                  config=link + (STORE % "edge" + MQTT % "" if has_store else MQTT % "js_domain: hub"))
    wait_for(lambda: leaf.json("/leafz")["leafnodes"] == 1, "the link")
    return hub, leaf


def test_a_session_moves_between_a_leaf_and_its_hub(server, backend, device):
    hub, leaf = hub_and_leaf(server, backend, has_store=False)
    first = device(leaf, "d", clean=False)
    first.subscribe("t", 2)
    device(hub, "w").publish("t", b"one", 2, retain=True)
    sent = first.message(ack=False)
    second = device(hub, "d", clean=False)
    first.closed()
    assert second.message() == sent._replace(dup=True)
    late = device(leaf, "late")
    late.subscribe("t")
    assert late.message()[1:4] == (b"one", 0, True)


def test_each_domain_has_its_sessions_and_messages_cross(server, backend, device):
    hub, leaf = hub_and_leaf(server, backend, has_store=True)
    sides = [device(one, "same id", version=5, clean=False, session_expiry=60) for one in (hub, leaf)]
    for side in sides:
        side.subscribe("t", 2)
    wait_for(lambda: "$MQTT.msgs.>" in leaf.json("/leafz?subs=1")["leafs"][0]["subscriptions_list"], "interest")
    wait_for(lambda: "$MQTT.msgs.>" in hub.json("/leafz?subs=1")["leafs"][0]["subscriptions_list"], "interest")
    for number, writer in enumerate(sides * 2):
        assert writer.publish("t", b"%d" % number, 2, packet_id=1) == 0
        assert [side.message().payload for side in sides] == [b"%d" % number] * 2
    wait_for_state(hub, "msgs", messages=0)

    with StoreClient(hub.port) as client:
        client.api("STREAM.UPDATE.$MQTT_msgs", **client.api("STREAM.INFO.$MQTT_msgs")["config"] | {"max_msg_size": 1})
    ids = [sides[1].send_publish("t", qos=1) for _ in range(50)]
    assert not any(sides[1].expect_ack(PUBACK, packet_id) for packet_id in ids), "the hub's refusal does not count"
    assert state(hub, "msgs")["messages"] == 0
