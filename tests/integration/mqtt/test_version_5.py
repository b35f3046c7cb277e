"""Properties, requests, shared subscriptions, expiry and flow control."""
import base64

import pytest

from account_user import User
from harness import wait_for
from mqtt_stage import PERSISTENT, metric, state, wait_for_state
from mqtt_wire import PUBCOMP, PUBREC, PUBREL
from store_client import StoreClient

PAIRS = [("a", "1"), ("b", "ä"), ("a", "2"), ("", ""), ("with blank", " x "), ("c:d", "%41"), ("Content-Type", "mine"),
         ("Nats-Rollup", "all"), ("nmqtt-pub", "0"), ("Nats-Msg-Id", "id-1")]
PROPERTIES = {"format": 1, "content_type": "text/plain", "response": "back/here.0", "correlation": b"\0\r\n",
              "user": PAIRS}


@pytest.mark.parametrize("qos", [0, 1, 2])
@pytest.mark.parametrize("persistent", [False, True])
def test_properties_arrive_unchanged(broker, device, qos, persistent):
    one = broker()
    reader, old = device(one, "r", version=5), device(one, "old")
    reader.subscribe("t", qos, subscription_id=268435455)
    old.subscribe("t", qos)
    writer = device(one, "w", **(PERSISTENT[5] if persistent else {"version": 5}))
    for _ in range(2):  # the message id is no reason to drop the second
        writer.publish("t", b"body", qos, retain=True, **PROPERTIES)
        assert reader.message().properties == {"subscription_id": 268435455, **PROPERTIES}
        assert old.message().payload == b"body"
    late = device(one, "late", version=5)
    wait_for_state(one, "rmsgs", last_seq=2)
    late.subscribe("t", qos)
    assert late.message().properties == PROPERTIES


def test_properties_are_headers(broker, device):
    one = broker()
    own, nats = device(one, "d", version=5), User(one).subscribe("up")
    own.publish("up", **PROPERTIES)
    assert nats.next().headers.split("\r\n")[1:-2] == [
        "Nmqtt-Pub:0", "Nmqtt-Format:1", "Content-Type:text/plain", "Nmqtt-Response:back.here//0",
        "Nmqtt-Correlation:" + base64.b64encode(b"\0\r\n").decode(), "a:1", "b:ä", "a:2", "Nmqtt-Prop:=",
        "Nmqtt-Prop:with%20blank=%20x%20", "Nmqtt-Prop:c%3Ad=%2541", "Nmqtt-Prop:Content-Type=mine",
        "Nmqtt-Prop:Nats-Rollup=all", "Nmqtt-Prop:nmqtt-pub=0", "Nats-Msg-Id:id-1"]
    own.subscribe("down")
    nats.publish("down", headers=b"NATS/1.0\r\nK: v\r\nBad: \xff\r\nNats-Other: 1\r\ncontent-type: a/b\r\n\r\n")
    assert own.message().properties == {"user": [("K", "v")], "content_type": "a/b"}


def test_a_device_cannot_command_a_stream(broker, device):
    one = broker()
    with StoreClient(one.port) as client:
        client.add_stream("S", subjects=["s.>"], allow_rollup_hdrs=True)
        own = device(one, "d", version=5)
        for pairs in ([], [("Nats-Rollup", "all")], [("Nats-Msg-Id", "1")], [("Nats-Msg-Id", "1")]):
            own.publish("s/a", qos=1, user=pairs)
        for topic in ("$JS/API/STREAM/PURGE/S", "$MQTT/msgs/t", "$MQTT/sess/x", "$SYS/REQ/x"):
            assert own.publish(topic, b"", 1, response="back") == 0x87
        assert client.count("S") == 3


@pytest.mark.parametrize("qos", [0, 1])
def test_a_nats_service_answers_a_device(broker, device, qos):
    one = broker()
    with StoreClient(one.port) as client:
        client.add_stream("S", subjects=["service"])
    service = User(one).subscribe("service")
    own = device(one, "d", version=5, request_response=1)
    inbox = own.properties["response_information"] + "/1"
    own.subscribe(inbox, qos)
    for correlation in (b"one", b""):
        own.publish("service", b"request", qos, response=inbox, correlation=correlation)
        service.publish(service.next().reply, b"response", headers={"Nats-Service-Error": "no", "Nats-Rollup": "all"})
        response = own.message()
        assert (response.topic, response.payload) == (inbox, b"response")
        assert response.properties == {"correlation": correlation, "user": [("Nats-Service-Error", "no")]}


def test_a_response_goes_nowhere_that_the_requester_may_not_publish(broker, device):
    one = broker(top='authorization { users: [{user: a, password: p}, {user: d, password: p, permissions: '
                     '{publish: "service"}}] }')
    service, victim = User(one, "a").subscribe("service"), User(one, "a").subscribe("commands")
    own = device(one, "d", version=5, user="d", password="p")
    own.subscribe("commands")
    own.publish("service", response="commands")
    service.publish(service.next().reply, b"echo")
    assert own.message().payload == b"echo"
    assert victim.received(service) == []


def test_a_device_answers_a_nats_request(broker, device):
    one = broker(top='authorization { users: [{user: a, password: p}, {user: d, password: p, permissions: '
                     '{allow_responses: true}}] }')
    own, nats = device(one, "d", version=5, user="d", password="p"), User(one, "a").subscribe("_INBOX.x.1")
    own.subscribe("service", 1)
    nats.publish("service", reply="_INBOX.x.1")
    topic = own.message().properties["response"]
    assert [own.publish(topic, b"response", 1) for _ in range(2)] == [0, 0x87]
    assert nats.next().body == b"response"


def test_topic_aliases(broker, device):
    one = broker()
    own = device(one, "d", version=5)
    own.subscribe("t/+")
    for topic, alias in [("t/a", 1), ("t/b", 64), ("", 1), ("", 64), ("t/c", 1), ("", 1)]:
        own.publish(topic, alias=alias)
    assert [(message.topic[-1], message.properties) for message in own.received()] == [(end, {}) for end in "ababcc"]
    for alias, code in [(2, 0x82), (65, 0x94), (0, 0x94)]:
        own = device(one, "d", version=5)
        own.publish("", alias=alias)
        assert own.closed() == code


def test_messages_expire(broker, device):
    one = broker()
    reader, writer = device(one, "r", **PERSISTENT[5]), device(one, "w", version=5)
    reader.subscribe("t", 1)
    reader.disconnect()
    writer.publish("t", b"long", 1, expiry=1000)  # first, so that a whole second of it has passed when the other ends
    writer.publish("t", b"short", 1, expiry=1, retain=True)
    writer.publish("t", b"last", 1)
    wait_for_state(one, "rmsgs", messages=0)
    reader = device(one, "r", **PERSISTENT[5])
    message = reader.message()
    assert message.payload == b"long" and 900 < message.properties["expiry"] < 1000
    assert reader.message().payload == b"last"


@pytest.mark.parametrize("persistent", [False, True])
def test_the_window_holds_over_all_filters(broker, device, persistent):
    one = broker("ack_wait: 200ms")
    reader = device(one, "r", receive_maximum=2, **(PERSISTENT[5] if persistent else {"version": 5}))
    reader.subscribe_all([("a", 1), ("b", 2)])
    writer = device(one, "w")
    for topic in "abab":
        writer.publish(topic, qos=2)
    first, second = reader.message(ack=False), reader.message(ack=False)
    second = second if second.qos == 2 else first
    reader.send_ack(PUBREC, second.id)
    reader.expect_ack(PUBREL, second.id)
    reader.ping()
    assert not reader.messages
    reader.send_ack(PUBCOMP, second.id)
    reader.message(ack=False)
    reader.ping()
    assert not reader.messages


def test_a_client_that_ignores_the_window_is_closed(broker, device):
    own = device(broker(), "d", version=5)
    for _ in range(own.properties["receive_maximum"] + 1):
        own.send_publish("t", qos=2)
    assert own.closed() == 0x93


@pytest.mark.parametrize("qos", [0, 1])
def test_what_is_too_large_for_a_client_is_skipped(broker, device, qos):
    one = broker()
    reader, writer = device(one, "r", version=5, packet_maximum=50), device(one, "w")
    reader.subscribe("t", qos)
    for payload in (b"." * 50, b"small"):
        writer.publish("t", payload, qos)
    assert reader.message().payload == b"small"
    assert metric(one, "dropped") == 1
    wait_for_state(one, "msgs", messages=0)


@pytest.mark.parametrize("qos", [0, 1])
def test_subscription_options(broker, device, qos):
    one = broker()
    own, other = device(one, "d", **PERSISTENT[5]), device(one, "other")
    own.subscribe("t", qos, no_local=True, as_published=True, subscription_id=5)
    own.disconnect()
    own = device(one, "d", **PERSISTENT[5])
    own.publish("t", b"own", qos)
    other.publish("t", b"other", 1, retain=True)
    message = own.message()
    assert (message.payload, message.retain, message.properties) == (b"other", True, {"subscription_id": 5})
    for text, handling, count in [("t", 1, 0), ("+", 2, 0), ("t/#", 1, 1), ("t", 0, 1)]:
        own.subscribe(text, qos, retained=handling)
        assert len(own.received()) == count


def test_the_connack_tells_what_the_server_has_chosen(broker, device):
    one = broker("max_keep_alive: 60s", "max_payload: 5000")
    own = device(one, "", **PERSISTENT[5])
    assigned = own.properties.pop("assigned_id")
    assert own.properties == {"alias_maximum": 64, "packet_maximum": 5000, "receive_maximum": 1024, "keep_alive": 60}
    assert device(one, assigned, **PERSISTENT[5]).session_present
    assert device(one).connect("d", version=5, method="SCRAM-SHA-1") == 0x8C


def test_devices_and_nats_workers_share_a_queue_group(broker, device):
    one = broker()
    writer = device(one, "w")
    writer.publish("jobs/old", qos=1, retain=True)
    members = [device(one, f"m{version}", version=version) for version in (4, 5)]
    for member in members:
        member.subscribe("$share/g/jobs/#")
    worker = User(one).subscribe("jobs.>", queue="g")
    for i in range(300):
        writer.publish("jobs/new", b"%d" % i)
    shares = [[message.payload for message in member.received(writer)] for member in members]
    shares.append([message.body for message in worker.received()])
    assert all(shares) and sorted(int(job) for share in shares for job in share) == list(range(300))


def test_a_shared_subscription_with_qos_loses_nothing(broker, device):
    one = broker("ack_wait: 1h")
    writer = device(one, "w")
    stuck = device(one, "stuck", version=5, receive_maximum=3)
    assert stuck.subscribe("$share/g/t", 2) == 1
    for i in range(20):
        writer.publish("t", b"%d" % i, 1)
    held = stuck.payloads(3, ack=False)
    member = device(one, "member", clean=False)
    member.subscribe("$share/g/t", 1)
    assert sorted(map(int, held + member.payloads(17))) == list(range(20))
    stuck.close()
    assert sorted(member.payloads(3)) == sorted(held)
    member.disconnect()
    writer.publish("t", b"while all are away", 1)
    wait_for_state(one, "sess", messages=1)
    member = device(one, "member", clean=False)
    assert member.message().payload == b"while all are away"
    member.unsubscribe("$share/g/t")
    wait_for(lambda: state(one, "msgs")["consumer_count"] == 0, "the consumer goes with the last session")


@pytest.mark.parametrize("leaves", ["unsubscribes", "starts anew"])
def test_a_short_membership_leaves_no_consumer(broker, device, leaves):
    one = broker()
    own = device(one, "d", clean=False)
    own.subscribe("$share/g/jobs", 1)
    own.unsubscribe("$share/g/jobs") if leaves == "unsubscribes" else device(one, "d")
    wait_for_state(one, "msgs", consumer_count=0)


def test_a_qos_2_message_that_was_sent_does_not_expire(broker, device):
    one = broker()
    reader, writer = device(one, "r", **PERSISTENT[5]), device(one, "w", version=5)
    reader.subscribe("t", 2)
    writer.publish("t", qos=2, expiry=4, retain=True)
    sent = reader.message(ack=False)
    wait_for_state(one, "rmsgs", messages=0)
    again = device(one, "r", **PERSISTENT[5]).message()
    assert again._replace(properties={}) == sent._replace(dup=True, properties={})


@pytest.mark.parametrize("qos", [0, 1])
def test_a_restricted_device_answers_another_one(broker, device, qos):
    one = broker(top='authorization { users: [{user: a, password: p}, {user: d, password: p, permissions: '
                     '{allow_responses: true}}] }')
    own, other = (device(one, name, version=5, user=name, password="p") for name in "da")
    own.subscribe("service", qos)
    other.publish("service", qos=qos, response="back")
    assert [own.publish(own.message().properties["response"], qos=1), own.publish("back", qos=1)] == [0, 0x87]
