"""The configuration of a server with MQTT, and what its streams hold."""
from harness import wait_for
from store_client import StoreClient

# How to ask for a session that outlasts its connection, in either version.
PERSISTENT = {4: {"version": 4, "clean": False}, 5: {"version": 5, "clean": False, "session_expiry": 3600}}


def config(mqtt="", top=""):
    return ('http: 127.0.0.1:-1\njetstream { store_dir: "{dir}/store" }\n'
            f"mqtt {{ listen: 127.0.0.1:-1\n{mqtt} }}\n{top}")


def state(server, stream, user=None):
    with StoreClient(server.port, user) as client:
        return client.api("STREAM.INFO.$MQTT_" + stream)["state"]


def wait_for_state(server, stream, user=None, **expected):
    wait_for(lambda: expected.items() <= state(server, stream, user).items(),
             lambda: f"{expected} in {stream}: {state(server, stream, user)}")


def metric(server, name):
    """The sum of the samples whose lines begin with `martlet_mqtt_` and this."""
    lines = server.get("/metrics").body.splitlines()
    found = [float(line.split()[-1]) for line in lines if line.startswith("martlet_mqtt_" + name)]
    assert found, name
    return sum(found)


def check_secret_stays(device, near, far, **login):
    """t/secret is denied on the way from `near` to `far`. Each side still gets its own messages."""
    here, there, writer = device(near, "here", **login), device(far, "there", **login), device(near, "w", **login)
    for reader in (here, there):
        reader.subscribe("t/+", 2)
    for topic, qos in (("t/secret", 1), ("t/secret", 2), ("t/open", 1)):
        assert writer.publish(topic, qos=qos, retain=True) == 0
        assert here.message().topic == topic
    assert there.message().topic == "t/open"
    for one, first in ((near, "t/secret"), (far, "t/open")):
        late = device(one, "late " + first, **login)
        late.subscribe("t/+")
        assert late.message().topic == first
    device(far, "other", **login).publish("t/secret", b"own", 1)
    assert there.message().payload == b"own"
