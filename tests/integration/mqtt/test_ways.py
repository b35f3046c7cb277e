"""Each way that a message can take, with each QoS, as a publish, a retained message and a will."""
import base64
import itertools
import json
import signal

import pytest

from account_user import User, accounts, wait_for_path
from harness import expect_delivery, free_port, wait_for
from mqtt_stage import check_secret_stays, metric
from mqtt_wire import PUBCOMP, PUBREC, PUBREL

SERVES, STREAMS = 'exports: [{service: "*.*"}]\n', 'exports: [{stream: "*.*"}]\n'


def maps(source, target):
    return f'mappings {{"{source}.*": "{target}.$1"}}\n'


def asks(account, local, remote):
    return f'imports: [{{service: {{account: {account}, subject: "{remote}.*"}}, to: "{local}.*"}}]\n'


def reads(remote, local):
    return f'imports: [{{stream: {{account: A, subject: "{remote}.*"}}, to: "{local}.*"}}]\n'


# From t/+ in account A to the last account, under this first level.
WAYS = {
    "plain": ("t", {"A": ""}),
    "mapping": ("u", {"A": maps("t", "u")}),
    "stream": ("u", {"A": STREAMS, "B": reads("t", "u")}),
    "mapping-stream": ("v", {"A": maps("t", "u") + STREAMS, "B": reads("u", "v")}),
    "service": ("u", {"A": asks("B", "t", "u"), "B": SERVES}),
    "service-mapping": ("v", {"A": asks("B", "t", "u"), "B": SERVES + maps("u", "v")}),
    "chain": ("y", {"A": maps("t", "u") + asks("B", "u", "v"), "B": SERVES + maps("v", "w") + asks("C", "w", "x"),
                    "C": SERVES + maps("x", "y")}),
}


def login(name):
    return {"user": name.lower(), "password": "p"}


def with_streams(blocks):
    return accounts(**{name: "jetstream: enabled\n" + block for name, block in blocks.items()})


@pytest.fixture
def node(server, backend):
    """A hub, or a leaf node whose accounts `linked` are joined to the accounts `to` on `hub`."""
    def start(name, top, hub=None, linked="A", has_store=True, keys="", to="a", accepts=False, js_domain="hub"):
        link = "listen: 127.0.0.1:-1"
        if hub:
            remotes = (f'{{account: {own}, url: "nats://{user}:p@127.0.0.1:{hub.leaf_port}", {keys}}}'
                       for own, user in zip(linked, to, strict=True))
            link = f"remotes: [{', '.join(remotes)}]" + (", " + link if accepts else "")
        store = f'jetstream {{store_dir: "{{dir}}/store", domain: {name}}}\n' if has_store else ""
        base = (f"server_name: {name}\nhttp: 127.0.0.1:-1\nleafnodes {{{link}}}\n{store}"
                f"mqtt {{listen: 127.0.0.1:-1, {'' if has_store else 'js_domain: ' + js_domain}}}\n")
        one = server("--io_backend", backend, "--shards", "2", config=base + top)
        one.base = base
        for own, user in zip(linked, to, strict=True) if hub else ():
            settle(one, hub, own, user)
        return one
    return start


def settle(near, far, account="A", user="a"):
    """Until `near` knows what the account of `user` wants on `far`."""
    with User(near, account.lower()) as publisher, User(far, user).subscribe("probe") as subscriber:
        wait_for_path(publisher, "probe", subscriber)


def request(one, user, subject, body=None):
    with User(one, user).subscribe("_INBOX.answer") as client:
        client.publish(subject, json.dumps(body).encode() if body else b"", "_INBOX.answer")
        return json.loads(client.next().body)


def check_all_kinds(device, near, reader, level):
    """Each message is followed by another with its QoS, so a second copy would show."""
    for qos, clean in itertools.product((0, 1, 2), (True, False)):
        name = f"{qos}{clean}"
        writer = device(near, name, clean=clean, will=(f"t/will{name}", b"x", qos, True), **login("a"))
        for kind in ("plain", "retained", "will"):
            if kind == "will":
                writer.close()
            else:
                assert writer.publish(f"t/{kind}{name}", qos=qos, retain=kind == "retained") == 0
            message = reader.message()
            expect_delivery(message[:3] == (f"{level}/{kind}{name}", b"x", qos), f"{message} for {kind}{name}")
    assert metric(near, "store_failures") == 0


def check_present_and_absent(device, near, far, user, level, *paths):
    """`paths` has the arguments of settle() for each link, from the last to the first."""
    absent = device(far, "absent", clean=False, **login(user))
    absent.subscribe(f"{level}/+", 2)
    absent.disconnect()
    for path in paths:
        settle(*path)
    writer = device(near, "w", **login("a"))
    for number in range(6):
        assert writer.publish(f"t/{number}", qos=1 + number % 2) == 0
    reader = device(far, "absent", clean=False, **login(user))
    assert [reader.message().topic for _ in range(6)] == [f"{level}/{number}" for number in range(6)]
    for path in paths:
        settle(*path)
    check_all_kinds(device, near, reader, level)


@pytest.mark.parametrize("way", WAYS)
@pytest.mark.parametrize("place", ["one server", "from a leaf", "from a leaf without a store", "to a leaf"])
def test_a_message_arrives_once_with_its_qos(node, device, place, way):
    level, blocks = WAYS[way]
    top, plain, user = with_streams(blocks), with_streams({"A": ""}), login(list(blocks)[-1])
    near = far = node("hub", plain if place == "to a leaf" else top)
    if place == "to a leaf":
        far = node("leaf", top, near)
    elif place != "one server":
        near = node("leaf", plain, far, has_store=place == "from a leaf")
    device(far, "creates the streams", clean=False, **login("a"))
    reader, absent = device(far, "r", **user), device(far, "absent", clean=False, **user)
    reader.subscribe(f"{level}/+" if "without" in place else "+/+", 2)
    absent.subscribe(f"{level}/+", 1)
    absent.disconnect()
    settle(near, far)
    check_all_kinds(device, near, reader, level)

    absent = device(far, "absent", clean=False, **user)
    assert [absent.message().topic for _ in range(12)] == [
        f"{level}/{kind}{qos}{clean}" for qos in (1, 2) for clean in (True, False)
        for kind in ("plain", "retained", "will")]
    # Retained messages stay in their account.
    count = 12 if len(blocks) == 1 else 0
    query = "$JS.API.STREAM.INFO.$MQTT_rmsgs", {"subjects_filter": f"$MQTT.rmsgs.{level}.*"}
    wait_for(lambda: len(request(far, user["user"], *query)["state"].get("subjects", [])) == count, "retained ones")
    reader = device(far, "late", **user)
    reader.subscribe(f"{level}/#")
    assert len({message.topic for message in (reader.message() for _ in range(count)) if message.retain}) == count


@pytest.mark.parametrize("way", ["stream", "chain"])
def test_the_account_of_the_link_needs_no_streams_on_the_hub(node, device, way):
    level, blocks = WAYS[way]
    hub = node("hub", with_streams(blocks))
    leaf = node("leaf", with_streams({"A": ""}), hub)
    check_present_and_absent(device, leaf, hub, list(blocks)[-1], level, (leaf, hub))


@pytest.mark.parametrize("way", ["mapping", "mapping-stream", "service"])
def test_a_leaf_without_a_store_maps_and_imports_what_comes_from_the_hub(node, device, way):
    level, blocks = WAYS[way]
    names = "".join(blocks)
    hub = node("hub", with_streams(dict.fromkeys(blocks, "")))
    leaf = node("leaf", with_streams(blocks), hub, names, has_store=False, to=names.lower())
    check_present_and_absent(device, hub, leaf, names[-1], level, (hub, leaf))


def test_an_import_follows_another_behind_a_second_link(node, device):
    hub = node("hub", with_streams(WAYS["stream"][1]))
    near = node("near", with_streams({"A": ""}), hub)
    far = node("far", with_streams({"A": STREAMS, "B": reads("u", "v")}), hub, to="b")
    check_present_and_absent(device, near, far, "b", "v", (hub, far, "B"), (near, hub))


def test_the_members_of_a_leaf_cluster_import_a_message_once(node, device):
    hub, port = node("hub", with_streams({"A": "", "B": ""})), free_port()
    top = with_streams(WAYS["stream"][1])
    members = [node(f"leaf{number}", top + f"cluster {{name: L, {keys}}}", hub, "AB", False, to="ab")
               for number, keys in enumerate([f"listen: 127.0.0.1:{port}",
                                              f'listen: "127.0.0.1:-1", routes: ["nats://127.0.0.1:{port}"]'])]
    check_present_and_absent(device, hub, members[0], "b", "u", *((hub, member) for member in members))


@pytest.mark.parametrize("has_store", [False, True])
@pytest.mark.parametrize("kind", ["the same", "opposite"])
def test_imports_on_both_sides_store_a_message_once(node, device, kind, has_store):
    blocks = WAYS["stream"][1]
    hub = node("hub", with_streams(blocks))
    opposite = {"A": reads("u", "t").replace("account: A", "account: B"), "B": STREAMS}
    leaf = node("leaf", with_streams(blocks if kind == "the same" else opposite), hub, "AB", has_store, to="ab")
    readers = [device(hub, "r", **login(user)) for user in "ab"]
    for reader, user in zip(readers, "ab", strict=True):
        reader.subscribe("+/+", 2)
        device(leaf, "creates the streams", clean=False, **login(user))
        settle(hub, leaf, user, user)
    writer = device(hub, "w", **login("a"))
    for number in range(10):
        writer.publish(f"t/{number}", qos=1 + number % 2)
        assert [reader.message().topic for reader in readers] == [f"t/{number}", f"u/{number}"]


def test_opposite_mappings_store_each_topic_once(node, device):
    hub = node("hub", with_streams({"A": maps("t", "u")}))
    leaves = [node(name, with_streams({"A": maps("u", "t")}), hub, has_store=False) for name in ("one", "two")]
    reader, writer = device(hub, "r", **login("a")), device(leaves[0], "w", **login("a"))
    reader.subscribe("+/+", 2)
    for number in range(10):
        writer.publish(f"t/{number}", qos=2)
        assert {reader.message().topic for _ in range(2)} == {f"t/{number}", f"u/{number}"}


@pytest.mark.parametrize("rule", ["deny_exports", "deny_imports", "publish", "subscribe"])
def test_a_link_denies_a_topic_to_devices_that_share_a_stream(node, device, rule):
    top = with_streams({"A": ""})
    is_on_leaf = rule.startswith("deny")
    rights = "" if is_on_leaf else f", permissions: {{{rule}: {{deny: t.secret}}}}"
    hub = node("hub", top.replace("password: p", "password: p}, {user: l, password: p" + rights, 1))
    leaf = node("leaf", top, hub, has_store=False, keys=f"{rule}: t.secret" if is_on_leaf else "", to="l")
    check_secret_stays(device, *((leaf, hub) if rule in ("deny_exports", "publish") else (hub, leaf)), **login("a"))


def with_link_user(top, rights):
    return top.replace("password: p", f"password: p}}, {{user: l, password: p, permissions: {{{rights}}}", 1)


@pytest.mark.parametrize("has_store", [False, True])
@pytest.mark.parametrize("rule", ["publish", "subscribe"])
def test_an_allow_list_covers_stored_copies(node, device, rule, has_store):
    top = with_streams({"A": ""})
    hub = node("hub", with_link_user(top, f'{rule}: [probe, t.open, "$MQTT.>", "$JS.>"]'))
    leaf = node("leaf", top, hub, has_store=has_store, to="l")
    for one in (hub, leaf):
        device(one, "creates the streams", clean=False, **login("a"))
    settle(leaf, hub), settle(hub, leaf)
    check_secret_stays(device, *((leaf, hub) if rule == "publish" else (hub, leaf)), **login("a"))


@pytest.mark.parametrize("rule", ["deny_exports", "deny_imports"])
@pytest.mark.parametrize("place", ["middle", "edge"])
def test_the_uplink_of_a_server_with_a_leaf_port_denies_a_topic(node, device, rule, place):
    top = with_streams({"A": ""})
    hub = node("hub", top)
    below = middle = node("middle", top, hub, has_store=False, keys=f"{rule}: t.secret", accepts=True)
    if place == "edge":
        below = node("edge", top, middle, has_store=False)
        settle(below, hub)
    near, far = (below, hub) if rule == "deny_exports" else (hub, below)
    reader, writer = device(far, "r", **login("a")), device(near, "w", **login("a"))
    reader.subscribe("t/+", 2)
    for topic, qos in (("t/secret", 1), ("t/secret", 2), ("t/open", 1)):
        assert writer.publish(topic, qos=qos, retain=True) == 0
    assert reader.message().topic == "t/open"
    late = device(far, "late", **login("a"))
    late.subscribe("t/+")
    assert late.message().topic == "t/open"
    if rule == "deny_exports":
        assert '"t.secret" for account "A" are withheld from devices' in middle.log()


def test_a_leaf_denies_a_topic_to_a_hub_that_uses_its_streams(node, device):
    top = with_streams({"A": ""})
    hub = node("hub", top, has_store=False, js_domain="leaf")
    check_secret_stays(device, node("leaf", top, hub, keys="deny_exports: t.secret"), hub, **login("a"))


@pytest.mark.parametrize("rule", ["import", "export"])
def test_the_routes_of_a_leaf_cluster_deny_a_topic(node, device, rule):
    top, port = with_streams({"A": ""}), free_port()
    hub = node("hub", top)
    members = [node(f"leaf{number}", top + f"cluster {{name: L, permissions {{{rule} {{deny: t.secret}}}}, {keys}}}",
                    hub, has_store=False)
               for number, keys in enumerate([f"listen: 127.0.0.1:{port}",
                                              f'listen: "127.0.0.1:-1", routes: ["nats://127.0.0.1:{port}"]'])]
    check_secret_stays(device, *members, **login("a"))


def store_unmarked(one, user, subject, headers):
    """As 0.2.0 stores a copy, and as a JetStream publish does."""
    with User(one, user).subscribe("stored") as client:
        client.publish(f"$MQTT.msgs.{subject}", b"x", "stored", headers=headers)
        assert json.loads(client.next().body)["seq"]


@pytest.mark.parametrize("rule", ["deny_exports", "deny_imports"])
def test_a_copy_of_unknown_origin_does_not_pass_a_rule(node, device, rule):
    top = with_streams({"A": ""})
    hub = node("hub", top)
    leaf = node("leaf", top, hub, has_store=False, keys=f"{rule}: t.secret")
    near, far = (leaf, hub) if rule == "deny_exports" else (hub, leaf)
    here, there = device(near, "here", **login("a")), device(far, "there", **login("a"))
    for reader in (here, there):
        reader.subscribe("t/+", 1)
    for name in ("secret", "open"):
        store_unmarked(near, "a", f"t.{name}", {"Nmqtt-Pub": "1"})
        assert here.message().topic == f"t/{name}"
    assert there.message().topic == "t/open"
    wait_for(lambda: rule == "deny_exports" or "they name no origin" in hub.log(), "the reason is logged")


def test_a_copy_names_its_side_unless_that_exceeds_max_payload(node, device):
    hub = node("hub", with_streams({"A": ""}) + "max_payload: 30000\n")
    reader, writer = device(hub, "r", clean=False, **login("a")), device(hub, "w", **login("a"))
    reader.subscribe("t", 1)
    reader.disconnect()
    largest = 30000 - len("NATS/1.0\r\nNmqtt-Pub:1\r\n\r\n")
    for spare in (0, 27, 28):
        assert writer.publish("t", b"x" * (largest - spare), 1) == 0
        stored = request(hub, "a", "$JS.API.STREAM.MSG.GET.$MQTT_msgs", {"last_by_subj": "$MQTT.msgs.t"})
        assert (b"Martlet-Mqtt-Side" in base64.b64decode(stored["message"]["hdrs"])) == (spare == 28)


def test_an_import_of_an_earlier_release_displaces_no_other(node, device):
    """0.2.0 numbers its imported copies, so their ids do not tell which import has made them."""
    hub = node("hub", with_streams(WAYS["stream"][1]))
    device(hub, "creates the streams", clean=False, **login("a"))
    reader = device(hub, "r", **login("b"))
    reader.subscribe("+/+", 2)
    leaf = node("leaf", with_streams({"A": "", "B": ""}), hub, "AB", False, to="ab")
    store_unmarked(leaf, "b", "v.x", {"Nmqtt-Pub": "2", "Nats-Msg-Id": "q2-1-device-1"})
    store_unmarked(leaf, "a", "t.x", {"Nmqtt-Pub": "2", "Nats-Msg-Id": "q2-1-device"})
    assert [reader.message().topic for _ in range(2)] == ["v/x", "u/x"]


def test_a_hub_confines_the_denied_copy_of_an_earlier_release(node, device):
    top = with_streams({"A": ""})
    hub = node("hub", top.replace("password: p", "password: p}, {user: l, password: p, "
                                                 "permissions: {publish: {deny: t.secret}}", 1))
    leaf = node("leaf", top, hub, has_store=False, to="l")
    here, there = device(leaf, "here", **login("a")), device(hub, "there", **login("a"))
    for reader in (here, there):
        reader.subscribe("t/+", 1)
    with User(leaf, "a").subscribe("stored") as earlier:
        for name in ("secret", "open"):
            earlier.publish(f"$MQTT.msgs.t.{name}", b"x", "stored", headers={"Nmqtt-Pub": "1"})
            assert json.loads(earlier.next().body)["seq"]
            assert here.message().topic == f"t/{name}"
    assert there.message().topic == "t/open"


def test_a_hub_passes_no_denied_copy_from_one_leaf_to_another(node, device):
    top = with_streams({"A": ""})
    hub = node("hub", top.replace("password: p", "password: p}, {user: l, password: p, "
                                                 "permissions: {subscribe: {deny: t.secret}}", 1))
    near, far = node("near", top, hub, has_store=False), node("far", top, hub, to="l")
    reader = device(far, "r", **login("a"))
    reader.subscribe("t/+", 1)
    settle(hub, far)
    writer = device(near, "w", **login("a"))
    for topic in ("t/secret", "t/open"):
        assert writer.publish(topic, qos=1) == 0
    assert reader.message().topic == "t/open"


@pytest.mark.parametrize("way", ["stream", "service-mapping"])
def test_an_importer_has_its_sessions_only_behind_a_link(node, device, way):
    level, blocks = WAYS[way]
    hub = node("hub", with_streams({"A": ""}))
    reader = device(hub, "r", **login("a"))
    reader.subscribe(f"{level}/+", 2)
    check_all_kinds(device, node("leaf", with_streams(blocks), hub, linked="B"), reader, level)


@pytest.mark.parametrize("key", ["deny_exports", "deny_imports"])
def test_no_stored_copy_of_a_denied_message_crosses_a_link(node, device, key):
    hub = node("hub", with_streams({"A": ""}))
    leaf = node("leaf", with_streams({"A": ""}), hub, keys=f"{key}: t.secret")
    near, far = (leaf, hub) if key == "deny_exports" else (hub, leaf)
    watcher = User(far, "a").subscribe(">")
    wait_for_path(User(near, "a"), "probe", watcher)
    writer = device(near, "w", clean=False, **login("a"))
    for qos in (0, 1, 2):
        assert writer.publish("t/secret", b"secret", qos, retain=True) == 0
    writer.publish("t/open", qos=1)
    while (message := watcher.next()).subject != "$MQTT.msgs.t.open":
        assert message.body != b"secret", message


def test_a_leaf_without_a_store_keeps_a_denied_topic_for_its_own_devices(node, device):
    top = with_streams({"A": ""})
    leaf = node("leaf", top, node("hub", top), has_store=False, keys='deny_exports: "t.*"')
    reader = device(leaf, "r", **login("a"))
    reader.subscribe("t/+", 2)
    check_all_kinds(device, leaf, reader, "t")


@pytest.mark.parametrize("apart", ["accounts", "domains"])
def test_one_client_id_in_two_places_loses_nothing_with_qos_2(node, device, apart):
    if apart == "accounts":
        hub = node("hub", with_streams({"A": SERVES, "B": asks("A", "t", "t"), "C": asks("A", "t", "t")}))
        places = [(hub, "b"), (hub, "c")]
    else:
        hub = node("hub", with_streams({"A": ""}))
        places = [(None, "a")] * 2
    request(hub, "a", "$JS.API.STREAM.CREATE.S", {"name": "S", "subjects": ["t.*"]})
    reader = device(hub, "r", **login("a"))
    reader.subscribe("t/+", 2)
    for number, (one, user) in enumerate(places):
        near = one or node(f"leaf{number}", with_streams({"A": ""}), hub)
        device(near, "plc", clean=False, **login(user)).publish(f"t/{number}", qos=2)
        assert reader.message().topic == f"t/{number}"
    wait_for(lambda: request(hub, "a", "$JS.API.STREAM.INFO.S")["state"]["messages"] == 2, "both in the stream")


@pytest.mark.parametrize("has_store", [False, True])
@pytest.mark.parametrize("ending", [signal.SIGTERM, signal.SIGUSR2])
def test_a_leaf_that_ends_keeps_its_link_for_the_wills(node, device, ending, has_store):
    top = with_streams({"A": ""}) + "lame_duck_duration: 30s, lame_duck_grace_period: 1ms\n"
    hub = node("hub", top)
    watcher = device(hub, "watcher", **login("a"))
    watcher.subscribe("gone/+", 1)
    leaf = node("leaf", top, hub, has_store=has_store)
    device(leaf, "creates the streams", clean=False, **login("a")).disconnect()
    for qos in (0, 1, 2):
        device(leaf, f"d{qos}", will=(f"gone/{qos}", b"", qos), **login("a"))
    leaf.signal(ending)
    assert {watcher.message().topic for _ in range(3)} == {"gone/0", "gone/1", "gone/2"}
    leaf.wait()


@pytest.mark.parametrize("by_reload", [False, True])
def test_sessions_follow_a_mapping_of_the_api(node, device, by_reload):
    hub = node("hub", with_streams({"A": ""}))
    plain, mapped = (accounts(A=own, B="jetstream: enabled") for own in ("", 'mappings {"$JS.API.>": "$JS.hub.API.>"}'))
    leaf = node("leaf", plain if by_reload else mapped, hub)
    if by_reload:
        assert all(device(leaf).connect("r", clean=False, **login("a")) for _ in range(4))
        leaf.reload(leaf.base + mapped)
    reader = device(leaf, "r", clean=False, **login("a"))
    reader.subscribe("t/+", 2)
    check_all_kinds(device, leaf, reader, "t")
    assert device(hub, "r", clean=False, **login("a")).session_present


@pytest.mark.parametrize("place", ["hub", "leaf"])
def test_sessions_follow_a_mapping_of_their_domain(node, device, place):
    alias = {"hub": "", "leaf": "", place: 'mappings {"$JS.central.API.>": "$JS.hub.API.>"}'}
    hub = node("hub", with_streams({"A": alias["hub"]}))
    leaf = node("leaf", accounts(A=alias["leaf"]), hub, has_store=False, js_domain="central")
    reader = device(leaf, "r", clean=False, **login("a"))
    reader.subscribe("t/+", 2)
    assert leaf.upgrade().returncode == 0
    check_all_kinds(device, leaf, reader, "t")
    assert device(hub, "r", clean=False, **login("a")).session_present


def test_a_link_takes_what_servers_have_added_to_the_largest_message(node, device):
    top = with_streams({"A": ""}) + "max_payload: 30000\n"
    hub = node("hub", top)
    leaf = node("leaf", top, hub, has_store=False)
    payload = b"x" * (30000 - len("NATS/1.0\r\nNmqtt-Pub:2\r\nNmqtt-Retain:1\r\n\r\n"))
    reader, writer = device(leaf, "r", **login("a")), device(leaf, "w", clean=False, **login("a"))
    reader.subscribe("t", 2)
    writer.expect_ack(PUBREC, writer.send_publish("t", payload, 2, retain=True))
    writer = device(leaf, "w", clean=False, **login("a"))  # this one has to load the message
    writer.send_ack(PUBREL, 1)
    writer.expect_ack(PUBCOMP, 1)
    assert reader.message().payload == payload
    reader.subscribe("+")
    assert reader.message()[1:4] == (payload, 0, True)
    assert len(request(leaf, "a", "$JS.hub.API.STREAM.MSG.GET.$MQTT_rmsgs", {"seq": 1})["message"]["data"]) > 30000
    assert "Leafnode connection closed" not in leaf.log()


def test_sessions_with_a_stream_each_are_converted(node, device):
    one = node("hub", with_streams({"A": ""}))
    records = {"one": {"id": "one", "subs": {"t": 0}}, "two": {"id": "two", "subs": {"t": 0}}, "other": ["no record"]}
    for name, record in records.items():
        request(one, "a", f"$JS.API.STREAM.CREATE.$MQTT_sess_{name}", {"name": f"$MQTT_sess_{name}", "max_msgs": 1})
        request(one, "a", f"$MQTT_sess_{name}", record)
    for name in ("one", "two"):
        own = device(one, name, clean=False, **login("a"))
        own.publish("t")
        assert own.session_present and own.message().topic == "t"
    names = request(one, "a", "$JS.API.STREAM.NAMES")["streams"]
    assert [name for name in names if name.startswith("$MQTT_sess_")] == ["$MQTT_sess_other"]
