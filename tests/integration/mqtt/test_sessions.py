"""Sessions, takeovers, wills and expiry on one server."""
import base64
import json
import signal

import pytest

from harness import PATIENCE_SECONDS, expect_delivery, wait_for
from mqtt_stage import PERSISTENT, config, metric, state, wait_for_state
from mqtt_wire import PUBCOMP, PUBREC, PUBREL, field, packet, publish_packet
from store_client import StoreClient

WILL_CLAIM_SECONDS = 20  # until the next attempt to store a will
versions = pytest.mark.parametrize("version", [4, 5])


def restart(server):
    server.kill()
    server.start()


@versions
@pytest.mark.parametrize("client_id", ["plain", "with blank.*>"])
def test_a_session_keeps_filters_and_messages_through_a_kill(broker, device, version, client_id):
    one = broker()
    first = device(one, client_id, **PERSISTENT[version])
    assert not first.session_present
    assert first.subscribe_all([("zero", 0), ("q/#", 2)]) == [0, 2]
    first.disconnect()
    writer = device(one, "w")
    for qos in (0, 1, 2):
        writer.publish("q", b"%d" % qos, qos)
    restart(one)
    second = device(one, client_id, **PERSISTENT[version])
    assert second.session_present
    assert [second.message()[1:5] for _ in range(2)] == [(b"1", 1, False, False), (b"2", 2, False, False)]
    second.publish("zero")
    assert second.message().topic == "zero"


@versions
@pytest.mark.parametrize("kills", [False, True])
def test_unacknowledged_messages_come_at_once_with_their_ids(broker, device, version, kills):
    one = broker("ack_wait: 1h")
    writer, other = device(one, "w"), device(one, "other", clean=False)
    other.subscribe("t", 1)
    writer.publish("t", b"before the subscription", 1)
    first = device(one, "r", **PERSISTENT[version])
    first.subscribe("t", 2)
    for i in range(6):
        writer.publish("t", b"%d" % i, 1 + i % 2)
    sent = [first.message(ack=False) for _ in range(6)]
    if kills:
        wait_for(lambda: consumers(one, "msgs")[-1]["num_ack_pending"] >= 6, "all deliveries")
        restart(one)
    second = device(one, "r", **PERSISTENT[version])
    again = [second.message(ack=False) for _ in range(6)]
    assert [message._replace(dup=False) for message in again] == sent
    assert kills or all(message.dup for message in again)


def consumers(server, stream):
    with StoreClient(server.port) as client:
        return client.api("CONSUMER.LIST.$MQTT_" + stream)["consumers"]


@versions
@pytest.mark.parametrize("kills", [False, True])
def test_after_a_pubrec_only_the_pubrel_comes_again(broker, device, version, kills):
    one = broker("ack_wait: 1h")
    other, writer = device(one, "other", clean=False), device(one, "w")
    other.subscribe("t", 1)  # keeps all messages in the stream
    first = device(one, "r", **PERSISTENT[version])
    first.subscribe("t", 2)
    for payload, qos in [(b"unacknowledged", 1), (b"received", 2), (b"completed", 2)]:
        writer.publish("t", payload, qos)
    _, received, completed = (first.message(ack=False) for _ in range(3))
    first.finish(completed)
    first.send_ack(PUBREC, received.id)
    first.expect_ack(PUBREL, received.id)
    if kills:
        restart(one)
    second = device(one, "r", **PERSISTENT[version])
    for message in (completed, received):
        second.expect_ack(PUBREL, message.id)
        second.send_ack(PUBCOMP, message.id)
    device(one, "w").publish("t", b"end", 1)
    assert second.payloads(2) == [b"unacknowledged", b"end"]
    wait_for_state(one, "out", messages=0)


@versions
@pytest.mark.parametrize("client_id", ["w", "w.*"])
def test_a_held_message_is_released_after_a_kill(broker, device, version, client_id):
    one = broker()
    device(one, "r", clean=False).subscribe("t", 1)
    writer = device(one, client_id, **PERSISTENT[version])
    writer.expect_ack(PUBREC, writer.send_publish("t", b"held", 2, packet_id=9, retain=True))
    assert state(one, "msgs")["last_seq"] == 0
    restart(one)
    writer = device(one, client_id, **PERSISTENT[version])
    writer.publish("t", b"held", 2, packet_id=9, retain=True, dup=True)
    writer.publish("t", b"end", 1)
    reader = device(one, "r", clean=False)
    assert reader.payloads(2) == [b"held", b"end"]
    reader.subscribe("t", 1)
    assert reader.message()[1:4] == (b"held", 1, True)


def test_a_clean_start_discards_all_of_the_session(broker, device):
    one = broker()
    first = device(one, "d", clean=False)
    first.subscribe("t", 2)
    first.expect_ack(PUBREC, first.send_publish("t", b"never released", 2, packet_id=1))
    device(one, "d").disconnect()
    third = device(one, "d", clean=False)
    assert not third.session_present
    for stream, key in [("msgs", "consumer_count"), ("out", "consumer_count"), ("qos2in", "messages")]:
        wait_for_state(one, stream, **{key: 0})


@pytest.mark.parametrize("kills", [False, True])
def test_clean_sessions_leave_nothing_behind(broker, device, kills):
    one = broker()
    watcher = device(one, "watcher", clean=False)
    watcher.subscribe("wills/+", 1)
    devices = [device(one, f"d{i}", will=(f"wills/{i}", b"gone", 1)) for i in range(20)]
    for each in devices:
        each.subscribe("t/#", 2)
    if kills:
        restart(one)
        watcher = device(one, "watcher", clean=False)
    for each in devices:
        each.close()
    assert sorted(watcher.message().topic for _ in devices) == sorted(f"wills/{i}" for i in range(20))
    wait_for_state(one, "msgs", consumer_count=1, messages=0)
    if not kills:
        wait_for_state(one, "sess", messages=1)
    assert watcher.received() == []


def test_a_clean_session_with_qos_0_is_not_stored(broker, device):
    one = broker()
    own = device(one, "d")
    own.publish("ready", qos=1)
    own.subscribe("t")
    own.disconnect()
    device(one, "d", clean=False)
    assert state(one, "sess")["last_seq"] == 1


@versions
@pytest.mark.parametrize("clean", [False, True])
def test_a_takeover_sends_the_old_will_before_the_new_connection_can_publish(broker, device, version, clean):
    one = broker()
    watcher = device(one, "watcher")
    watcher.subscribe("status", 1)
    options = {"version": version} if clean else PERSISTENT[version]
    old = None
    for _ in range(12):
        new = device(one, "d", will=("status", b"offline", 1, True), **options)
        new.publish("status", b"online", 1, retain=True)
        if old:
            assert old.closed() == (0x8E if version == 5 else None)
            assert watcher.message().payload == b"offline"
        assert watcher.message().payload == b"online"
        old = new
    assert metric(one, "takeovers") == 11


@versions
def test_which_ends_send_the_will(broker, device, version):
    one = broker()
    watcher = device(one, "watcher")
    watcher.subscribe("will")
    device(one, "d", version=version, will=("will", b"polite")).disconnect()
    device(one, "d", version=version, will=("will", b"closed")).close()
    assert watcher.message().payload == b"closed"
    silent = device(one, "d", version=version, will=("will", b"silent"), keep_alive=1)
    assert silent.closed() == (0x8D if version == 5 else None)
    assert watcher.message().payload == b"silent"
    device(one, "d", version=5, will=("will", b"asked")).disconnect(4)
    assert watcher.message().payload == b"asked"


def test_a_shutdown_sends_the_will_once(broker, device):
    one = broker()
    watcher = device(one, "watcher", clean=False)
    watcher.subscribe("will", 1)
    watcher.disconnect()
    own = device(one, "d", will=("will", b"gone", 1), **PERSISTENT[5])
    one.end()
    assert own.closed() == 0x8B
    one.start()
    assert device(one, "watcher", clean=False).message().payload == b"gone"
    with StoreClient(one.port) as client:
        records = [json.loads(message[-1]) for message in stored(client, "$MQTT_sess")]
    assert [record["martlet"].get("will") for record in records] == [None, None]


def stored(client, stream):
    """Pairs of sequence and body."""
    sequence = 1
    while True:
        reply = client.request("$JS.API.DIRECT.GET." + stream, json.dumps({"seq": sequence, "next_by_subj": ">"}))
        if not reply.body:
            return
        sequence = int(reply.headers.split("Nats-Sequence: ")[1].split()[0]) + 1
        yield sequence, reply.body


def test_a_refused_will_is_stored_later_unless_its_device_is_back(server, device):
    one = server(config=config())
    plain, watcher = device(one, "plain"), device(one, "watcher")
    plain.subscribe("will")
    watcher.subscribe("will", 1)
    with StoreClient(one.port) as client:
        def has_tried_all():
            wills = [json.loads(body)["martlet"].get("will") for _, body in stored(client, "$MQTT_sess")]
            return all(will.get("failures") for will in wills if will)

        settings = client.api("STREAM.INFO.$MQTT_msgs")["config"]
        client.api("STREAM.UPDATE.$MQTT_msgs", **settings | {"max_msg_size": 1})
        for name in ("back", "gone"):
            device(one, name, clean=False, will=("will", name.encode(), 1)).close()
            assert plain.message().payload == name.encode()
        wait_for(has_tried_all, "the refusals")
        back = device(one, "back", clean=False)
        client.api("STREAM.UPDATE.$MQTT_msgs", **settings)
    watcher.sock.settimeout(WILL_CLAIM_SECONDS + PATIENCE_SECONDS)
    expect_delivery(watcher.message().payload == b"gone", "the will of a device that is back")
    back.publish("will", b"end", 1)
    for reader in (plain, watcher):
        expect_delivery(reader.message().payload == b"end", "one will too many")


def test_a_delayed_will(broker, device):
    one = broker()
    watcher = device(one, "watcher")
    watcher.subscribe("will")

    def leave(client_id, delay, expiry=3600):
        will = ("will", client_id.encode(), 0, False, {"will_delay": delay})
        device(one, client_id, version=5, will=will, session_expiry=expiry).close()

    leave("returns", 3000)
    device(one, "returns", **PERSISTENT[5])
    leave("starts anew", 3000)
    device(one, "starts anew", version=5)
    assert watcher.message().payload == b"starts anew"
    leave("late", 1)
    assert watcher.message().payload == b"late"
    leave("expires", 3000, expiry=1)
    assert watcher.message().payload == b"expires"


def test_sessions_expire(broker, device):
    one = broker()
    for client_id, options in [("short", {"version": 5, "session_expiry": 1}), ("shortened", PERSISTENT[5]),
                               ("long", PERSISTENT[5]), ("old", PERSISTENT[4])]:
        own = device(one, client_id, **options)
        own.subscribe("t", 1)
        own.disconnect(**({"session_expiry": 1} if client_id == "shortened" else {}))
    wait_for_state(one, "sess", messages=2)
    assert state(one, "msgs")["consumer_count"] == 2
    assert not device(one, "short", version=5, clean=False).session_present
    one.reload(config("max_session_expiry: 1s"))
    wait_for_state(one, "msgs", consumer_count=0)
    assert metric(one, "expired_sessions") == 4
    assert device(one, "long", **PERSISTENT[5]).properties["session_expiry"] == 1


def test_a_deleted_consumer_and_a_deleted_stream_are_made_again(broker, device):
    one = broker()
    own = device(one, "d", clean=False)
    own.subscribe("t", 1)
    for _ in range(3):
        own.publish("t", qos=1)
        own.message()
    own.disconnect()
    with StoreClient(one.port) as client:
        client.api("STREAM.DELETE.$MQTT_msgs")
    own = device(one, "d", clean=False)
    own.subscribe("t", 1)
    own.publish("t", b"again", 1)
    assert own.message().payload == b"again"


def test_more_consumers_than_a_stream_has_by_default(broker, device):
    own = device(broker(), "d", clean=False)
    assert own.subscribe_all([(f"t/{i}/#", 1) for i in range(200)]) == [1] * 200
    own.publish("t/199", qos=1)
    assert own.message().topic == "t/199"


def test_what_a_client_sent_before_it_closed_is_heard(broker, device):
    one = broker()
    watcher = device(one, "watcher")
    watcher.subscribe("t")
    for number in range(5):
        own = device(one, f"d{number}", clean=False, will=("t", b"will"))
        ping, subscribe, disconnect = packet(0xC0), packet(0x82, b"\0\1" + field("u") + b"\1"), packet(0xE0)
        own.send(ping + subscribe + publish_packet("t", b"last") + disconnect)
        own.close()
        assert watcher.message().payload == b"last"


def test_a_held_message_is_replaced_by_the_next_with_its_id(broker, device):
    one = broker()
    reader, writer = device(one, "r"), device(one, "w", clean=False)
    reader.subscribe("t", 2)
    with StoreClient(one.port) as late_server:
        late_server.put("$MQTT.qos2.in.w.1", "stale", {"Nmqtt-Pub": "24", "Nmqtt-Subject": "t"})
    writer.expect_ack(PUBREC, writer.send_publish("t", b"new", 2, packet_id=1))
    writer = device(one, "w", clean=False)
    writer.send_ack(PUBREL, 1)
    assert reader.message().payload == b"new"


@pytest.mark.parametrize("crashes", [False, True])
def test_a_message_that_a_slow_server_holds_after_its_exchange_is_not_released(broker, device, crashes):
    one, subject = broker(), "$MQTT.qos2.in.w.1"
    writer = device(one, "w", clean=False)
    for packet_id, payload in (1, b"once"), (2, b"pending"):
        writer.expect_ack(PUBREC, writer.send_publish("t", payload, 2, packet_id=packet_id))
    with StoreClient(one.port) as client:
        held = client.api("STREAM.MSG.GET.$MQTT_qos2in", last_by_subj=subject)["message"]
    headers = dict(line.split(":", 1) for line in base64.b64decode(held["hdrs"]).decode().split()[1:])
    device(one, "w", clean=False).publish("t", b"once", 2, packet_id=1, dup=True)
    if crashes:
        restart(one)
    with StoreClient(one.port) as slow_server:
        slow_server.put(subject, "once", headers)

    reader, writer = device(one, "r"), device(one, "w", clean=False)
    reader.subscribe("t", 1)
    for packet_id in 1, 2:
        writer.send_ack(PUBREL, packet_id)
        writer.expect_ack(PUBCOMP, packet_id)
    writer.expect_ack(PUBREC, writer.send_publish("t", b"next", 2, packet_id=1, dup=True))
    device(one, "w", clean=False).send_ack(PUBREL, 1)
    assert [reader.message().payload for _ in range(2)] == [b"pending", b"next"]


def test_an_exchange_of_qos_2_outlasts_its_filter(broker, device):
    one = broker("max_ack_pending: 1")
    reader, writer = device(one, "r", clean=False), device(one, "w")
    for _ in range(2):
        reader.subscribe("t", 2)
        writer.publish("t", qos=2)
        message = reader.message(ack=False)
        reader.unsubscribe("t")
        reader.finish(message)
        reader.send_ack(PUBREC, message.id)  # which would get another PUBREL if the id were still in use
        reader.ping()


def test_lame_duck_mode_sends_devices_to_another_server(broker, device):
    one = broker(top="lame_duck_grace_period: 100ms, lame_duck_duration: 30s")
    own = device(one, "d", version=5)
    one.signal(signal.SIGUSR2)
    assert own.closed() == 0x9C
