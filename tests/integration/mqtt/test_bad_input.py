"""What a client gets wrong closes that client alone, and tells it why."""
import pytest

from harness import wait_for
from mqtt_stage import state, wait_for_state
from mqtt_wire import PUBACK, connect_packet, field, packet, publish_packet, varint
from store_client import StoreClient

AFTER_CONNECT = {
    "length of five bytes": (b"\x30\xff\xff\xff\xff\x01", 0x81),
    "announces 200 MB": (b"\x30" + varint(200_000_000), 0x95),
    "payload above the limit": (publish_packet("t", b"." * 4990, version=5), 0x95),
    "second connect": (connect_packet("d", 5), 0x82),
    "wildcard in a topic": (publish_packet("a/+", version=5), 0x90),
    "line end in a topic": (publish_packet("a\r\nPUB b 0\r\n", version=5), 0x90),
    "topic beyond the control line": (publish_packet("t" * 4090, version=5), 0x90),
    "line end in a property": (publish_packet("t", version=5, user=[("a", "b\r\nNats-Rollup: all")]), 0x81),
    "qos 3": (b"\x36\x06" + field("t") + b"\0\1\0", 0x81),
    "packet id 0": (publish_packet("t", qos=1, packet_id=0, version=5), 0x82),
    "subscribe without a filter": (packet(0x82, b"\0\1\0"), 0x81),
    "auth": (packet(0xF0), 0x82),
}


def test_a_bad_packet_closes_only_its_connection(broker, device):
    one = broker(top="max_payload: 5000")
    witness = device(one, "witness")
    witness.subscribe("#")
    for name, (data, code) in AFTER_CONNECT.items():
        own = device(one, "d", version=5, will=("will", name.encode()))
        own.send(data)
        assert own.closed() == code, name
        assert witness.message()[:2] == ("will", name.encode())


@pytest.mark.parametrize(("data", "answer"), [
    (b"GET / HTTP/1.1\r\n", b""),
    (b"CONNECT {}\r\n", b""),
    (b"\x10" + varint(100_000_000), b""),
    (connect_packet("d", 6), b"\x20\2\0\1"),
    (connect_packet("", clean=False), b"\x20\2\0\2"),
    (connect_packet("a\0b", 5), b"\x20\3\0\x85\0"),
    (connect_packet("d", 5, will=("a/#", b"")), b"\x20\3\0\x90\0"),
])
def test_a_bad_beginning(broker, device, data, answer):
    own = device(broker("authorization { timeout: 100 }"))
    own.send(data)
    assert own.take(len(answer)) == answer
    with pytest.raises((EOFError, ConnectionError)):
        own.take(1)


def test_silence_before_the_connect_ends(broker, device):
    one = broker("authorization { timeout: 0.3 }")
    silent, unfinished = device(one), device(one)
    unfinished.send(connect_packet("d", 5)[:-1])
    assert (silent.closed(), unfinished.closed()) == (None, None)


@pytest.mark.parametrize("version", [4, 5])
def test_a_full_store_acknowledges_nothing(broker, device, version):
    one = broker(top="accounts { A { users: [{user: a, password: a}], jetstream { max_file: 100KB, max_mem: 0 } } }")
    login = {"user": "a", "password": "a"}
    device(one, "absent", clean=False, **login).subscribe("t", 1)
    own = device(one, "d", version=version, **login)
    assert own.publish("t", b"." * 60_000, 1) == 0
    packet_id = own.send_publish("t", b"." * 60_000, 1)
    if version == 5:
        assert own.expect_ack(PUBACK, packet_id) == 0x97
        assert own.publish("t", b"small", 1) == 0
    else:
        with pytest.raises((EOFError, ConnectionError)):
            own.read()
    assert state(one, "msgs", "a")["messages"] == version - 3


def test_an_account_without_jetstream_has_clean_sessions_with_qos_0(broker, device):
    one = broker(top="accounts { A { users: [{user: a, password: a}] } }")
    login = {"user": "a", "password": "a", "version": 5}
    own = device(one, "d", **login)
    assert own.subscribe_all([("t", 0), ("u", 1)]) == [0, 0x80]
    own.publish("t", retain=True)
    assert own.message().topic == "t"
    assert own.publish("v", qos=1) == 0x80
    device(one, "e", will=("t", b"will"), clean=False, **login).close()
    assert own.message().payload == b"will"
    assert device(one).connect("f", session_expiry=10, **login) == 0x88
    wait_for(lambda: "only clean sessions with QoS 0 work" in one.log(), one.log)


@pytest.mark.parametrize("qos", [1, 2])
def test_the_session_that_fills_the_store_can_empty_it(broker, device, qos):
    one = broker(top="accounts { A { users: [{user: a, password: a}], jetstream { max_file: 100KB, max_mem: 0 } } }")
    login = {"user": "a", "password": "a"}
    absent = device(one, "absent", clean=False, **login)
    absent.subscribe("t", qos)
    absent.disconnect()
    writer, count = device(one, "w", version=5, **login), 0
    for size in (10_000, 1000, 100, 1):
        while writer.publish("t", b"." * size, qos) == 0:
            count += 1
    assert len(device(one, "absent", clean=False, **login).payloads(count)) == count
    wait_for_state(one, "msgs", "a", messages=0)  # nothing answers a PUBACK, so the writer could overtake them
    assert writer.publish("t", b"." * 10_000, qos) == 0


def test_each_subscribe_is_answered_while_the_session_cannot_be_stored(broker, device):
    one = broker()
    own = device(one, "d", clean=False)
    own.subscribe("a", 1)
    with StoreClient(one.port) as client:
        client.api("STREAM.UPDATE.$MQTT_sess", **client.api("STREAM.INFO.$MQTT_sess")["config"] | {"max_msg_size": 100})
    assert [own.subscribe(*one) for one in [("b", 2), ("c", 0), ("a", 1)]] == [0x80] * 3
    own.publish("a", qos=1)
    assert own.message().topic == "a"


def test_a_subscribe_with_very_many_filters(broker, device):
    own = device(broker(), "d", version=5)
    assert own.subscribe_all([(f"t/{i}", 0) for i in range(10_002)])[-3:] == [0, 0x97, 0x97]
