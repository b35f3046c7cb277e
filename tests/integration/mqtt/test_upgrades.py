"""Devices stay connected through an upgrade in place, in whatever state they are."""
from account_user import User
from mqtt_stage import PERSISTENT, wait_for_state
from mqtt_wire import PUBCOMP, PUBREC, PUBREL, connect_packet, mqtt_port, publish_packet
from roaming_devices import Traffic


def upgrade(server):
    result = server.upgrade()
    assert result.returncode == 0, result


def test_each_exchange_goes_on(broker, device):
    one = broker("ack_wait: 1h, authorization { timeout: 60 }")
    watcher, service = device(one, "watcher"), User(one).subscribe("service")
    watcher.subscribe("will")
    own = device(one, "d", will=("will", b"gone"), receive_maximum=2, **PERSISTENT[5])
    own.subscribe("t/#", 2, subscription_id=3)
    own.subscribe("back")
    member = device(one, "member", version=5)
    member.subscribe("$share/g/jobs", 1)
    writer = device(one, "w", **PERSISTENT[5])
    for number in b"123":
        writer.publish("t", bytes([number]), 2, alias=1)
    writer.expect_ack(PUBREC, writer.send_publish("t", b"4", 2, packet_id=99))
    released, sent = own.message(ack=False), own.message(ack=False)
    own.send_ack(PUBREC, released.id)
    own.expect_ack(PUBREL, released.id)
    own.publish("service", response="back", correlation=b"c")
    reply = service.next().reply
    halves = [(device(one), connect_packet("half")), (device(one, "other"), publish_packet("jobs", b"job", 1))]
    for each, data in halves:
        each.send(data[:5])

    for _ in range(2):
        upgrade(one)

    for each, data in halves:
        each.send(data[5:])
    assert halves[0][0].connack() == 0
    assert member.message().payload == b"job"
    service.publish(reply, b"response")
    assert own.message().properties == {"correlation": b"c"}
    writer.send_ack(PUBREL, 99)
    assert writer.expect_ack(PUBCOMP, 99) == 0
    writer.publish("", b"5", 1, alias=1)
    own.finish(sent)
    own.send_ack(PUBCOMP, released.id)
    messages = [own.message() for _ in range(3)]
    assert [(one.payload, one.dup, one.properties) for one in messages] == [
        (payload, False, {"subscription_id": 3}) for payload in (b"3", b"4", b"5")]
    for stream in ("msgs", "out", "qos2in"):
        wait_for_state(one, stream, messages=0)
    assert watcher.received() == []
    own.close()
    assert watcher.message().payload == b"gone"


def test_a_repeated_qos_2_message_needs_no_timeout(broker, device):
    one = broker('js_api_timeout: "10m"')
    reader = device(one, "r")
    reader.subscribe("t", 1)
    for payload in (b"1", b"2", b"3"):
        for dup in (False, True):
            writer = device(one, "w", **PERSISTENT[5])
            writer.send_publish("t", payload, 2, packet_id=7, dup=dup)
            if dup:
                upgrade(one)
            assert writer.expect_ack(PUBREC, 7) == 0
        writer.send_ack(PUBREL, 7)
        assert writer.expect_ack(PUBCOMP, 7) == 0
    writer.publish("t", b"end", 1)
    assert reader.payloads(4) == [b"1", b"2", b"3", b"end"]


def test_nothing_is_lost_or_repeated_under_load(broker):
    one = broker("js_api_timeout: 60s")  # so that a slow host causes no retry
    port = mqtt_port(one)
    load = Traffic(lambda: [port], roams=False)
    try:
        for _ in range(5):
            load.flows()
            upgrade(one)
        load.finish(in_order=True)
    finally:
        load.stop()
