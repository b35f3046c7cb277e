"""Topics, the three levels of QoS, retained messages and Sparkplug on one server."""
import threading

import pytest

from account_user import User
from mqtt_stage import PERSISTENT, state, wait_for_state
from mqtt_wire import PUBACK, PUBCOMP, PUBREC, PUBREL, publish_packet

versions = pytest.mark.parametrize("version", [4, 5])


@pytest.mark.parametrize("version", [3, 4, 5])
def test_a_message_arrives_once_with_the_lower_qos(broker, device, version):
    one = broker()
    readers = [device(one, f"reader {qos}", version=version) for qos in range(3)]
    for qos, reader in enumerate(readers):
        assert reader.subscribe("a/+", qos) == qos
    writer = device(one, "writer", version=version)
    for qos in (0, 1, 2, 2):
        assert writer.publish("a/b", b"%d" % qos, qos) == 0
        for own, reader in enumerate(readers):
            assert reader.message()[:5] == ("a/b", b"%d" % qos, min(qos, own), False, False)
    assert [reader.received(writer) for reader in readers] == [[], [], []]
    wait_for_state(one, "msgs", messages=0)


def test_topics_are_subjects(broker, device):
    one = broker()
    own, nats = device(one, "d"), User(one).subscribe(">")
    own.subscribe("#")
    names = {"a/b": "a.b", "/a/b": "/.a.b", "a/b/": "a.b./", "a//b": "a./.b", "v1.0": "v1//0", "/": "/./",
             "living room/ä": "living/sroom.ä", "a/*/>": "a./w./g", "a*": "a*"}
    for topic, subject in names.items():
        own.publish(topic, b"up")
        assert own.message().topic == topic
        while (message := nats.next()).subject.startswith("$") or message.body != b"up":
            pass
        assert (message.subject, message.headers) == (subject, "NATS/1.0\r\nNmqtt-Pub:0\r\n\r\n")
        nats.publish(subject, b"down", headers={"Dropped": "yes"})
        assert own.message()[:2] == (topic, b"down")


def test_a_subject_that_is_no_topic_reaches_no_device(broker, device):
    one = broker()
    own, nats = device(one, "d"), User(one)
    own.subscribe("#")
    for subject in (b"a.+", b"a#", b"a.\xff", b"a.\x01", b"fine"):
        nats.send(b"PUB %b 1\r\nx\r\n" % subject)
    assert own.message().topic == "fine"


@pytest.mark.parametrize("qos", [0, 1])
def test_wildcards(broker, device, qos):
    one = broker()
    writer = device(one, "writer")
    topics = ["$app/x", "a", "a/b", "a/b/c", "a/*", "b/b"]
    expected = {"#": topics[1:], "+/b": ["a/b", "b/b"], "a/#": topics[1:5], "a/*": ["a/*"], "+/x": [],
                "$app/#": ["$app/x"]}
    readers = {text: device(one, text) for text in expected}
    for text, reader in readers.items():
        assert reader.subscribe(text, qos) == qos
    for topic in topics:
        writer.publish(topic, qos=qos)
    for text, reader in readers.items():
        assert [reader.message().topic for _ in expected[text]] == expected[text]
    assert not any(reader.received(writer) for reader in readers.values())
    wait_for_state(one, "msgs", messages=0)


@versions
def test_bad_filters_fail_alone(broker, device, version):
    own = device(broker(), "d", version=version)
    bad, denied = (0x8F, 0x87) if version == 5 else (0x80, 0x80)
    filters = ["a/#/b", "a+/b", "a#", "$share/g", "$share/+/t", "$MQTT/#", "good"]
    assert own.subscribe_all([(text, 1) for text in filters]) == [bad] * 5 + [denied, 1]


@pytest.mark.parametrize("qos", [0, 1])
def test_unsubscribing_ends_the_parent_and_the_consumer(broker, device, qos):
    one = broker()
    own = device(one, "d", version=5)
    own.subscribe("h/#", qos)
    assert (own.unsubscribe("h/#"), own.unsubscribe("h/#")) == (0, 0x11)
    own.publish("h", qos=qos)
    own.publish("h/a", qos=qos)
    wait_for_state(one, "msgs", consumer_count=0)
    assert own.received() == []


def test_a_filter_changes_its_qos(broker, device):
    one = broker()
    own = device(one, "d", clean=False)
    for qos in (0, 1, 2, 0, 2):
        assert own.subscribe("t", qos) == qos
        own.send_publish("t", b"%d" % qos, 1)
        own.expect(PUBACK)
        assert own.message()[1:3] == (b"%d" % qos, min(qos, 1))
        wait_for_state(one, "msgs", messages=0, consumer_count=min(qos, 1))
        assert own.received() == []


@versions
def test_a_burst_keeps_its_order_in_any_pieces(broker, device, version):
    one = broker()
    readers = [device(one, f"r{i}", version=version) for i in range(3)]
    for reader in readers:
        reader.subscribe("t/+")
    payloads = [b"%d" % i + b"." * (0, 0, 0, 5000, 70_000)[i // 100 % 5 if i % 100 < 3 else 0] for i in range(3000)]
    data = b"".join(publish_packet(f"t/{i // 700}", payload, version=version) for i, payload in enumerate(payloads))
    writer = device(one, "w", version=version)
    for at in range(300):
        writer.send(data[at:at + 1])
    writer.send(data[300:])
    for reader in readers:
        assert reader.payloads(len(payloads)) == payloads


def test_acks_keep_their_order_beyond_the_window(broker, device):
    one = broker()
    reader, writer = device(one, "r"), device(one, "w")
    reader.subscribe("t", 1)
    count = 5000
    data = b"".join(publish_packet("t", b"%d" % i, 1, i + 1, retain=i % 7 == 0) for i in range(count))
    threading.Thread(target=writer.send, args=(data,), daemon=True).start()
    assert reader.payloads(count) == [b"%d" % i for i in range(count)]
    assert not any(writer.expect_ack(PUBACK, i + 1) for i in range(count))


@versions
@pytest.mark.parametrize("persistent", [False, True])
def test_a_repeated_qos_2_message_is_published_once(broker, device, version, persistent):
    one = broker()
    reader = device(one, "r")
    reader.subscribe("t", 1)
    writer = device(one, "w", **(PERSISTENT[version] if persistent else {"version": version}))
    for payload in (b"first", b"second with the same id"):
        for dup in (False, True):
            writer.send_publish("t", payload, 2, packet_id=7, dup=dup)
            assert writer.expect_ack(PUBREC, 7) == 0
        for code in (0, 0x92 if version == 5 else 0):
            writer.send_ack(PUBREL, 7)
            assert writer.expect_ack(PUBCOMP, 7) == code
    writer.publish("t", b"end", 1)
    assert reader.payloads(3) == [b"first", b"second with the same id", b"end"]
    assert state(one, "qos2in")["messages"] == 0


def test_a_slow_reader_of_a_large_backlog_is_not_closed(broker, device):
    one = broker(top="max_pending: 2MB")
    reader, writer = device(one, "r", clean=False), device(one, "w")
    reader.subscribe("t", 1)
    payloads = [b"%03d" % i * 40_000 for i in range(150)]
    for payload in payloads:
        writer.publish("t", payload, 1)
    assert reader.payloads(len(payloads)) == payloads
    wait_for_state(one, "msgs", messages=0)
    assert reader.received() == []


def test_version_4_gets_an_overdue_message_again_and_version_5_does_not(broker, device):
    one = broker("ack_wait: 200ms")
    old, new = device(one, "old"), device(one, "new", version=5)
    for reader in (old, new):
        reader.subscribe("t", 1)
    device(one, "w").publish("t", qos=1)
    first = old.message(ack=False)
    assert [old.message(ack=False) for _ in range(3)] == [first._replace(dup=True)] * 3
    assert len(new.received()) == 1


@versions
def test_retained_messages(broker, device, version):
    one = broker()
    writer = device(one, "w", version=version)
    for topic, payload, qos in [("r", b"parent", 1), ("r/0", b"old", 1), ("r/0", b"zero", 0), ("r/2", b"two", 2),
                                ("r/gone", b"x", 1), ("r/gone", b"", 1), ("$app/r", b"hidden", 1)]:
        writer.publish(topic, payload, qos, retain=True)
    for text, qos in [("r/#", 2), ("#", 1), ("#", 0)]:
        reader = device(one, "r", version=version)
        reader.subscribe(text, qos)
        assert not reader.messages, "the SUBACK comes first"
        assert [reader.message()[:4] for _ in range(3)] == [
            ("r", b"parent", min(qos, 1), True), ("r/0", b"zero", 0, True), ("r/2", b"two", qos, True)]
        assert reader.received() == []
    writer.publish("r/0", b"live", retain=True)
    assert reader.message()[:4] == ("r/0", b"live", 0, False)


def test_thousands_of_retained_messages_pass_a_small_window(broker, device):
    one = broker()
    writer = device(one, "w")
    count = 3000
    writer.send(b"".join(publish_packet(f"r/{i}", b"." * 300, 1, i + 1, retain=True) for i in range(count)))
    for _ in range(count):
        writer.expect(PUBACK)
    reader = device(one, "r", version=5, receive_maximum=5)
    reader.subscribe("r/+", 1)
    writer.publish(f"r/{count - 1}", b"newer", retain=True)
    messages = [reader.message() for _ in range(count)]
    assert sorted(message.topic for message in messages) == sorted(f"r/{i}" for i in range(count))
    assert [message.payload for message in messages if message.topic == f"r/{count - 1}"] == [b"newer"]
    assert reader.received() == []


def test_a_nats_client_publishes_with_qos_and_retain(broker, device):
    one = broker()
    absent = device(one, "absent", clean=False)
    absent.subscribe("cmd", 1)
    absent.disconnect()
    nats = User(one)
    nats.publish("cmd", b"not kept")
    nats.publish("cmd", b"kept", headers={"Nmqtt-Pub": "1", "Nats-Expected-Stream": "other"})
    nats.publish("state", b"on", headers={"Nmqtt-Retain": "1"})
    back = device(one, "absent", clean=False)
    assert back.message()[:3] == ("cmd", b"kept", 1)
    wait_for_state(one, "rmsgs", messages=1)
    back.subscribe("state")
    assert back.message()[:4] == ("state", b"on", 0, True)


def test_sparkplug(broker, device):
    one = broker()
    host = device(one, "host")
    host.subscribe("spBv1.0/#")
    node = device(one, "node", will=("spBv1.0/g/NDEATH/n", b"\x08\x01\x18\x07", 1))
    node.publish("spBv1.0/g/NBIRTH/n", b"birth", 1)
    assert host.message()[:2] == ("spBv1.0/g/NBIRTH/n", b"birth")
    host.subscribe("$sparkplug/certificates/#")
    assert host.message()[:4] == ("$sparkplug/certificates/spBv1.0/g/NBIRTH/n", b"birth", 0, True)
    node.close()
    death = host.message().payload
    assert (death[:1], len(death), death[-2:]) == (b"\x08", 9, b"\x18\x07"), "a timestamp in milliseconds"


@versions
def test_qos_2_can_be_refused_and_downgraded(broker, device, version):
    one = broker("reject_qos2_publish: true, downgrade_qos2_subscribe: true")
    own = device(one, "d", version=version)
    assert own.subscribe("t", 2) == 1
    own.send_publish("t", qos=2)
    assert own.closed() == (0x9B if version == 5 else None)
    assert device(one).connect("d", version=version, will=("t", b"", 2)) == (0x9B if version == 5 else 0x10)
