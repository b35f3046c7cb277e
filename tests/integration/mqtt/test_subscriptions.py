"""Filters that change, sessions with many of them, and the packet identifiers of QoS 2."""
import concurrent.futures
import json
import threading
import time
from typing import Any

import pytest

from account_user import User
from harness import wait_for
from mqtt_stage import PERSISTENT, state, wait_for_state
from mqtt_wire import PUBACK, PUBCOMP, PUBREC, PUBREL, field, packet, publish_packet
from pipelining import Requests, check_upgrade_amid_requests, expect_answers, packets_of, swallowing
from store_client import StoreClient


def last_record(server: Any) -> tuple[str, Any]:
    """Its subject and its content."""
    with StoreClient(server.port) as client:
        reply = client.request("$JS.API.DIRECT.GET.$MQTT_sess", '{"last_by_subj":"$MQTT.sess.*"}')
    return reply.headers.split("Nats-Subject: ")[1].split()[0], json.loads(reply.body)


def test_a_filter_raised_from_qos_0_under_traffic_gets_each_message_once(broker: Any, device: Any) -> None:
    one = broker()
    own, writer, stop = device(one, "d"), device(one, "w"), threading.Event()
    own.subscribe("t", 0)

    def write() -> int:
        count = 0
        while not stop.is_set():
            writer.publish("t", b"%d" % count, 1)
            count += 1
        writer.publish("t", b"end", 1)
        return count

    with concurrent.futures.ThreadPoolExecutor() as pool:
        written = pool.submit(write)
        try:
            got = own.payloads(5)
            own.subscribe("t", 2)
        finally:
            stop.set()
        got += iter(lambda: own.message().payload, b"end")
    assert got == [b"%d" % i for i in range(written.result())]


def test_a_filter_raised_from_qos_0_skips_no_message_that_equals_a_forwarded_one(broker: Any, device: Any) -> None:
    one = broker()
    own, writer = device(one, "d", clean=False), device(one, "w")
    own.subscribe("t", 0)
    with swallowing(one, "sess") as swallowed:
        own.send(*packets_of([("t", 1)]))
        swallowed.next()
        writer.publish("t", b"on", 1)
    while not own.messages or own.messages[-1].qos == 0:  # until the consumer has taken over
        writer.publish("t", b"off %d" % writer.last_id, 1)
        own.step()
    for payload in (b"on", b"end"):
        writer.publish("t", payload, 1)
    while own.messages[-1].payload != b"end":
        own.step()
    assert own.messages[-2].payload == b"on"


def test_a_filter_lowered_to_qos_0_repeats_nothing_after_a_kill(broker: Any, device: Any) -> None:
    one = broker()
    own = device(one, "d", clean=False)
    own.subscribe("t", 1)
    for number in range(5):
        own.subscribe("t", 0)
        device(one, "w").publish("t", b"%d" % number, 1)
        assert own.message().payload == b"%d" % number
        one.kill()
        one.start()
        own = device(one, "d", clean=False)


def test_pipelined_requests_share_their_saves_and_reads(broker: Any, device: Any) -> None:
    one = broker("consumer_memory_storage: true")
    own = device(one, "d", clean=False)
    reads = User(one).subscribe("$JS.API.DIRECT.GET.$MQTT_rmsgs")
    requests: Requests = [(f"t/{i}", qos) for qos in (1, None) for i in range(400)]
    own.send(packet(PUBACK << 4, b"\xff\xff").join(packets_of(requests[:-1])))
    expect_answers(own, requests[:-1])
    assert state(one, "sess")["last_seq"] < 40
    assert 0 < len(reads.received()) < 40
    wait_for_state(one, "msgs", consumer_count=1)


def test_pipelined_requests_take_effect_in_order(broker: Any, device: Any) -> None:
    own = device(broker(), "d", clean=False)
    own.send(b"".join(packets_of([("a", 1), ("#/bad", 1), ("b", 1), ("a", None), ("b", None), ("b", 0)]))
             + publish_packet("a") + publish_packet("b") + packets_of([("a", 0)])[0])
    expect_answers(own, [("a", 1), ("#/bad", 0x80), ("b", 1), ("a", None), ("b", None), ("b", 0)])
    expect_answers(own, [("a", 0)])
    assert [message.topic for message in own.received()] == ["b"]


def test_pipelined_requests_outlast_an_upgrade(broker: Any, device: Any) -> None:
    one = broker()
    check_upgrade_amid_requests(one, device(one, "d", clean=False))


def test_the_window_of_qos_2_does_not_depend_on_other_traffic(broker: Any, device: Any) -> None:
    one = broker("ack_wait: 1h")
    own, writer = device(one, "d", clean=False), device(one, "w")
    own.subscribe("t", 2)
    for number in range(4):  # all have the same computed identifier
        for packet_id in [writer.send_publish("other", qos=1) for _ in range(508)]:
            writer.expect_ack(PUBACK, packet_id)
        writer.publish("t", b"%d" % number, 2)
    sent = [own.message(ack=False) for _ in range(4)]
    assert len({message.id for message in sent}) == 4
    assert one.upgrade().returncode == 0
    own.finish(sent[0])
    wait_for_state(one, "msgs", messages=3)
    wait_for_state(one, "out", messages=3)
    one.kill()
    one.start()
    own = device(one, "d", clean=False)
    while len(own.messages) < 3:
        if own.step()[0] == PUBREL:
            own.send_ack(PUBCOMP, sent[0].id)
    assert [own.message()._replace(dup=False) for _ in range(3)] == sent[1:]
    wait_for_state(one, "out", messages=0)


def test_more_filters_with_qos_2_than_ranges_keep_their_ids(broker: Any, device: Any) -> None:
    one = broker("ack_wait: 1h")
    own = device(one, "d", **PERSISTENT[5])
    filters = ["/".join("+" if number >> bit & 1 else "t" for bit in range(7)) for number in range(80)]
    for qos in (1, 2):
        for number, text in enumerate(filters):
            own.subscribe(text, qos, subscription_id=number + 1)
    device(one, "w").publish("t/t/t/t/t/t/t", qos=2)

    def ids(reader: Any) -> dict[int, Any]:
        messages: list[Any] = []
        while len(messages) < len(filters):  # they also match the server's own traffic, with QoS 0
            messages += [message for message in [reader.message(ack=False)] if message.qos]
        return {message.id: message.properties for message in messages}

    sent = ids(own)
    assert len(sent) == len(filters)
    assert ids(device(one, "d", **PERSISTENT[5])) == sent


def test_a_series_of_subscribes_writes_only_changes_and_the_record_catches_up(broker: Any, device: Any) -> None:
    one = broker()
    own = device(one, "d", clean=False)
    own.subscribe_all([(f"t/{i}", 1) for i in range(100)] + [(f"{i}/" + "x" * 2000, 0) for i in range(150)])
    own.subscribe("t/100", 1)
    assert "t.100" in last_record(one)[1]["cons"]
    writes = User(one).subscribe("$MQTT.sess.*.>")
    for i in range(101, 130):
        own.subscribe(f"t/{i}", 1)
    assert all(len(writes.next().body) < 1000 for _ in range(15))
    own.unsubscribe("t/0")
    one.kill()
    one.start()
    own = device(one, "d", clean=False)
    for i in range(130, 140):
        own.subscribe(f"t/{i}", 1)
    # Release 0.2.0 and nats-server read only this.
    wait_for(lambda: set(last_record(one)[1]["cons"]) == {f"t.{i}" for i in range(1, 140)}, "a snapshot")
    wait_for_state(one, "sess", messages=1)
    wait_for_state(one, "msgs", consumer_count=139)


@pytest.mark.parametrize("end", ["starts anew", "expires"])
def test_a_session_beyond_one_message(broker: Any, device: Any, end: str) -> None:
    one = broker(top="max_payload: 16KB")
    own = device(one, "d", **PERSISTENT[5])
    assert own.subscribe_all([(f"t/{i}", 1) for i in range(40)]) == [1] * 40
    assert [own.subscribe(f"t/{i}", 1) for i in range(40, 100)] == [1] * 60
    assert one.upgrade().returncode == 0
    assert own.subscribe("$share/g/t/100", 1) == 1
    own.unsubscribe("t/0")
    one.kill()
    one.start()
    writer = device(one, "w")
    for i in range(101):
        writer.publish(f"t/{i}", b"%d" % i, 1)
    own = device(one, "d", **PERSISTENT[5])
    assert sorted(map(int, own.payloads(100))) == list(range(1, 101))
    assert [own.subscribe(f"{i}/" + "x" * 2000) for i in range(24)][-1] == 0x97
    own.unsubscribe("$share/g/t/100")
    if end == "expires":
        own.disconnect(session_expiry=0)
    else:
        device(one, "d")
    wait_for_state(one, "msgs", consumer_count=0)
    wait_for_state(one, "sess", messages=int(end != "expires"))


def test_5000_filters(broker: Any, device: Any) -> None:
    one = broker("consumer_memory_storage: true")
    own = device(one, "d", clean=False)
    for first in range(0, 5000, 500):
        assert own.subscribe_all([(f"home/sensor_{first + i}/state", 1) for i in range(500)]) == [1] * 500
    own.subscribe("one more")  # with which a snapshot may be due
    saves = state(one, "sess")["last_seq"]
    own = device(one, "d", clean=False)
    own.publish("home/sensor_999/state", qos=1)
    assert own.message().topic == "home/sensor_999/state"
    assert state(one, "sess")["last_seq"] <= saves + 3  # the record catches up, is left and is claimed


@pytest.mark.parametrize("stream", ["msgs", "out"])
def test_a_deleted_consumer_is_made_again_while_connected(broker: Any, device: Any, stream: str) -> None:
    one = broker()
    own, writer = device(one, "d", clean=False), device(one, "w")
    own.subscribe("t", 2)
    for payload in (b"first", b"second"):
        with StoreClient(one.port) as client:
            (name,) = client.api(f"CONSUMER.NAMES.$MQTT_{stream}")["consumers"]
            client.api(f"CONSUMER.DELETE.$MQTT_{stream}.{name}")
        wait_for_state(one, stream, consumer_count=1)
        writer.publish("t", payload, 2)
        assert own.message().payload == payload
        wait_for_state(one, "out", messages=0)


@pytest.mark.parametrize("clean", [False, True])
def test_version_4_gets_an_overdue_pubrel_again(broker: Any, device: Any, clean: bool) -> None:
    one = broker("ack_wait: 100ms")
    own = device(one, "d", clean=clean)
    own.subscribe("t", 2)
    device(one, "w").publish("t", qos=2)
    packet_id = own.message(ack=False).id
    own.send_ack(PUBREC, packet_id)
    assert [own.expect_ack(PUBREL, packet_id) for _ in range(3)] == [0] * 3


@pytest.mark.parametrize("event", ["none", "upgrade", "reconnect"])
def test_pubrels_keep_their_order_when_releases_are_lost(broker: Any, device: Any, event: str) -> None:
    one = broker()
    own, writer = device(one, "d", clean=False), device(one, "w")
    own.subscribe("t", 2)
    for _ in range(10):
        writer.publish("t", qos=2)
    ids = [own.message(ack=False).id for _ in range(10)]
    with swallowing(one, "out") as swallowed:
        for packet_id in ids[:-1]:
            own.send_ack(PUBREC, packet_id)
            swallowed.next()
        assert event != "upgrade" or one.upgrade().returncode == 0
    own.send_ack(PUBREC, ids[-1])
    if event == "reconnect":
        own.disconnect()
        own = device(one, "d", clean=False)
    for packet_id in ids:
        while (found := own.step())[0] != PUBREL:
            own.send_ack(PUBREC, own.messages.pop().id)
        assert int.from_bytes(found[1], "big") == packet_id


def test_the_release_of_a_message_that_has_left_the_stream_is_deleted(broker: Any, device: Any) -> None:
    one = broker("ack_wait: 1h")
    own, writer = device(one, "d", clean=False), device(one, "w")
    own.subscribe("t", 2)
    for _ in range(2):
        writer.publish("t", qos=2)
    first, second = own.message(ack=False), own.message()
    wait_for_state(one, "msgs", messages=1)
    own = device(one, "d", clean=False)
    own.expect_ack(PUBREL, second.id)
    own.send_ack(PUBCOMP, second.id)
    assert own.message().id == first.id
    wait_for_state(one, "out", messages=0)


def test_mistakes_that_do_not_close_version_4(broker: Any, device: Any) -> None:
    one = broker()
    own = device(one, "d")
    assert own.subscribe_all([("a\tb", 0), ("a\r\nb", 1), ("t", 1)]) == [0x80, 0x80, 1]
    own.publish("t", qos=1)
    message = own.message(ack=False)
    own.finish(message._replace(qos=2))
    own.ping()
    assert state(one, "msgs")["messages"] == 1
    own.finish(message)
    wait_for_state(one, "msgs", messages=0)


def test_a_suback_is_never_above_the_maximum_packet_size(broker: Any, device: Any) -> None:
    own = device(broker(), "d", version=5, packet_maximum=100)
    assert own.subscribe_all([("t", 0)] * 95) == [0] * 95
    own.send(packet(0x82, b"\0\1\0" + (field("t") + b"\0") * 96))
    assert own.closed() == 0x95


def test_an_id_with_the_hash_of_another_is_rejected(broker: Any, device: Any) -> None:
    one = broker()
    device(one, "d", clean=False).disconnect()
    wait_for(lambda: "disconnected" in last_record(one)[1]["martlet"], "the last save")
    with StoreClient(one.port) as client:
        client.put(last_record(one)[0], '{"id":"other"}')
    assert [device(one).connect("d", **PERSISTENT[version]) for version in (4, 5)] == [2, 0x85]


def test_a_device_that_still_answers_learns_why_it_was_closed(broker: Any, device: Any) -> None:
    own, began = device(broker(), "d", version=5), time.monotonic()
    own.send(packet(0xF0))
    try:
        for _ in range(8):
            time.sleep(0.1)
            own.send_ack(PUBREL, 1)
        assert own.closed() == 0x82
    except ConnectionError:
        if time.monotonic() < began + 4:
            raise
        pytest.skip("the host has paused for as long as the server lingers")
