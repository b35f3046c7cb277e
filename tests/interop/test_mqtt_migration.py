"""MQTT sessions that move between nats-server and Martlet: by an import, a migration, or a leaf link."""
import collections
import contextlib
import subprocess

import pytest

from harness import PATIENCE_SECONDS, wait_for
from mqtt_wire import PUBCOMP, PUBLISH, PUBREC, PUBREL, Device
from roaming_client import RoamingClient

STREAMS = ["$MQTT_msgs", "$MQTT_out", "$MQTT_qos2in", "$MQTT_rmsgs", "$MQTT_sess"]
MIRRORS_ONLY = '''publish: ["$JS.old.API.CONSUMER.>", "$JS.API.CONSUMER.>", "$JS.FC.>"]
                  subscribe: ["$JS.M.>", "$JSC.R.>"]'''
HELD_ID = 77


def settings(domain="", store="{dir}/js", mqtt="ack_wait: 1h", account=""):
    """Without a `store` it has no JetStream."""
    jetstream = f'jetstream {{store_dir: "{store}"\n{domain and "domain: " + domain}\n}}' if store else ""
    return f"""{jetstream}
        mqtt {{listen: "127.0.0.1:-1", {mqtt}}}
        accounts {{APP {{{"jetstream: enabled" if store else ""}
                         {account}
                         users: [{{user: app, password: app}}, {{user: open, password: p}},
                                 {{user: narrow, password: p, permissions: {{{MIRRORS_ONLY}}}}}]}}}}"""


def connect(server, client_id="", clean=True):
    device = Device(server)
    assert device.connect(client_id, clean=clean, user="app", password="app") == 0
    return device


@contextlib.contextmanager
def streams_of(server):
    with contextlib.closing(RoamingClient([server])) as client:
        yield client


def wait_for_stored(server, **counts):
    """`counts` has numbers of messages, by the names of the streams without their prefix."""
    with streams_of(server) as client:
        def found():
            return {name: client.api("STREAM.INFO.$MQTT_" + name)["state"]["messages"] for name in counts}
        wait_for(lambda: found() == counts, lambda: f"{counts} in place of {found()}")


def leave_session(server, store):
    """Interrupts each kind of exchange. `store` is the server with the streams. Returns the id of an open PUBREL."""
    with connect(server) as publisher, connect(server, "lamp", clean=False) as device:
        publisher.publish("state/lamp", b"on", qos=1, retain=True)
        assert device.subscribe_all([("cmd/#", 1), ("safe/+", 2)]) == [1, 2]
        publisher.publish("cmd/a", b"acknowledged", qos=1)
        assert device.message().payload == b"acknowledged"
        publisher.publish("safe/a", b"received", qos=2)
        received = device.message(ack=False)
        device.send_ack(PUBREC, received.id)
        device.expect_ack(PUBREL, received.id)
        device.expect_ack(PUBREC, device.send_publish("safe/own", b"held", qos=2, packet_id=HELD_ID))
        publisher.publish("cmd/a", b"unacknowledged", qos=1)
        assert device.message(ack=False).payload == b"unacknowledged"
        device.disconnect()
        publisher.publish("cmd/b", b"queued", qos=1)
        publisher.publish("cmd", b"parent", qos=1)
        publisher.publish("safe/b", b"queued", qos=2)
    wait_for_stored(store, msgs=4, out=1, qos2in=1, rmsgs=1)
    return received.id


class Reader:
    """Completes all exchanges of a device, in whatever order they come."""

    def __init__(self, device):
        self.device, self.got, self.released, self.completed = device, [], [], []

    def until(self, is_done):
        while not is_done():
            kind, body = (PUBLISH, b"") if self.device.messages else self.device.step()
            packet_id = int.from_bytes(body[:2], "big")
            if kind == PUBLISH:
                message = self.device.messages.popleft()
                self.got.append((message.topic, message.payload, message.qos))
                if message.qos == 2:
                    self.device.send_ack(PUBREC, message.id)
                else:
                    self.device.finish(message)
            elif kind == PUBREL:
                self.released.append(packet_id)
                self.device.send_ack(PUBCOMP, packet_id)
            else:
                assert kind == PUBCOMP
                self.completed.append(packet_id)


def resume_session(server, store, open_id, may_repeat=False):
    """With `may_repeat`, ack_wait is so short that anything may come twice."""
    expected = [("cmd/a", b"unacknowledged", 1), ("cmd/b", b"queued", 1), ("cmd", b"parent", 1),
                ("safe/b", b"queued", 2), ("safe/own", b"held", 2), ("cmd/c", b"new", 1), ("safe/c", b"new", 2)]
    with connect(server) as publisher, connect(server, "lamp", clean=False) as device:
        assert device.session_present
        reader = Reader(device)
        reader.until(lambda: open_id in reader.released)
        device.send_ack(PUBREL, HELD_ID)
        reader.until(lambda: reader.completed == [HELD_ID])
        publisher.publish("cmd/c", b"new", qos=1)
        publisher.publish("safe/c", b"new", qos=2)
        reader.until(lambda: set(expected) <= set(reader.got) and len(reader.released) >= 4)
        wait_for_stored(store, msgs=0, out=0, qos2in=0)
        assert set(reader.got) == set(expected)
        if not may_repeat:
            assert collections.Counter(reader.got) == collections.Counter(expected)
            for prefix in ("cmd/", "safe/"):
                assert [one for one in reader.got if one[0].startswith(prefix)] == [
                    one for one in expected if one[0].startswith(prefix)]
        publisher.subscribe("state/+", 1)
        retained = publisher.message()
        assert (retained.topic, retained.payload, retained.retain) == ("state/lamp", b"on", True)


def check_carried(server):
    with streams_of(server) as client:
        assert client.api("STREAM.NAMES")["streams"] == STREAMS
        consumers = {name: client.api("CONSUMER.NAMES." + name)["total"] for name in STREAMS}
    assert consumers == dict(zip(STREAMS, (3, 1, 0, 0, 0), strict=True))


def run(*command):
    done = subprocess.run(command, capture_output=True, text=True, check=False, timeout=4 * PATIENCE_SECONDS)
    assert done.returncode == 0, done.stdout + done.stderr


def test_a_session_goes_on_after_an_import(nodes, reference_command, martlet, tmp_path):
    old = nodes.node("old", reference_command, top=settings(store=tmp_path))
    open_id = leave_session(old, old)
    old.end(PATIENCE_SECONDS)
    run(*martlet, "jetstream", "import", tmp_path)
    new = nodes.node("new", top=settings(store=tmp_path))
    check_carried(new)
    resume_session(new, new, open_id)


@pytest.mark.parametrize("domain", ["old", ""], ids=["domain", "mapping"])
def test_a_session_goes_on_after_a_migration(nodes, reference_command, martlet, domain):
    mapping = "" if domain else 'mappings: {"$JS.old.API.CONSUMER.>": "$JS.API.CONSUMER.>"}'
    old = nodes.hub("old", command=reference_command, top=settings(domain, account=mapping))
    new = nodes.leaf(old, name="new", user="narrow", more="account: APP", top=settings("new")).wait_for_links()
    open_id = leave_session(old, old)
    run(*martlet, "jetstream", "migrate", "--from", f"app:app@127.0.0.1:{old.port}",
        "-s", f"app:app@127.0.0.1:{new.port}", "--link-api", "$JS.old.API", "--quiet", "50ms", "--promote")
    check_carried(new)
    resume_session(new, new, open_id)


@pytest.mark.parametrize("first", ["hub", "leaf"])
@pytest.mark.parametrize("role", ["hub", "leaf"])
def test_a_session_moves_over_a_link(nodes, reference_command, server_command, role, first):
    """`role` is Martlet's, and `first` the server on which the session begins."""
    commands = {"hub": reference_command, "leaf": reference_command, role: server_command}
    # nats-server sends nothing again before ack_wait has passed.
    hub = nodes.hub(command=commands["hub"], top=settings("hub", mqtt="ack_wait: 2s"))
    leaf = nodes.leaf(hub, command=commands["leaf"], user="open", more="account: APP",
                      top=settings(store="", mqtt="ack_wait: 2s, js_domain: hub"))
    with streams_of(leaf) as client:
        wait_for(lambda: "error" not in client.ask("$JS.hub.API.INFO"), "the hub's JetStream")
    here, there = (hub, leaf) if first == "hub" else (leaf, hub)
    resume_session(there, hub, leave_session(here, hub), may_repeat=True)


@pytest.mark.parametrize("role", ["hub", "leaf"])
def test_a_denied_topic_is_withheld_from_the_devices_of_the_reference(nodes, reference_command, server_command, role):
    """`role` is Martlet's. With one message in flight, a withheld one that stayed pending would stop the rest."""
    commands = {"hub": reference_command, "leaf": reference_command, role: server_command}
    hub = nodes.hub(command=commands["hub"], top=settings("hub"))
    rule = "deny_imports" if role == "hub" else "deny_exports"
    leaf = nodes.leaf(hub, command=commands["leaf"], user="open", more=f"account: APP, {rule}: t.secret",
                      top=settings(store="", mqtt="ack_wait: 1h, max_ack_pending: 1, js_domain: hub"))
    with streams_of(leaf) as client:
        wait_for(lambda: "error" not in client.ask("$JS.hub.API.INFO"), "the hub's JetStream")
    near, far = (hub, leaf) if role == "hub" else (leaf, hub)
    with connect(far, "reader") as reader, connect(near) as writer:
        reader.subscribe("t/+", 1)
        for topic in ("t/secret", "t/secret", "t/open"):
            writer.publish(topic, qos=1, retain=True)
        assert reader.message().topic == "t/open"
