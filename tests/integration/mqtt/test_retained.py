"""Which retained messages a new filter gets, and how many requests that takes."""
import collections

import pytest

from account_user import User
from mqtt_stage import PERSISTENT, config, wait_for_state
from mqtt_wire import PUBACK


def retain(writer, topics, payload=b"x"):
    for topic in topics:
        writer.send_publish(topic, payload, 1, retain=True)
    for _ in topics:
        writer.expect(PUBACK)


def expect_topics(reader, topics):
    assert collections.Counter(reader.message().topic for _ in topics) == collections.Counter(topics)
    assert reader.received() == []


def test_many_filters_share_few_requests(broker, device):
    one, patterns = broker(), ["lamp/%d/state", "lamp/%d/+", "lamp/%d/state/#"]
    topics = [f"lamp/{n}/state" for n in range(5000)]
    retain(device(one, "w"), topics)
    reader, requests = device(one, "r"), User(one).subscribe("$JS.API.DIRECT.GET.$MQTT_rmsgs")
    reader.subscribe_all([(patterns[n % 3] % n, 0) for n in range(5000)])
    expect_topics(reader, topics)
    assert 0 < len({request.body for request in requests.received()}) <= 30


def test_overlapping_filters_get_a_copy_each_however_much_they_match(broker, device):
    one = broker()
    many, large = [f"many/{n}" for n in range(1100)], [f"l/l/l/{n}" for n in range(4)]
    writer, reader = device(one, "w"), device(one, "r")
    retain(writer, [*many, "many"])
    retain(writer, large, b"x" * 200_000)
    reader.subscribe_all([(text, 0) for text in ("many/7", "none", "many/#", "many/+", "many/8", "many")])
    expect_topics(reader, ["many/7", "many/8", *[*many, "many"] * 2])
    reader = device(one, "r")
    reader.subscribe_all([(f"{a}/{b}/{c}/+", 0) for a in "l+" for b in "l+" for c in "l+"])
    expect_topics(reader, large * 8)


def test_only_a_retained_message_replaces_one_that_waits(broker, device):
    one = broker()
    writer, reader = device(one, "w"), device(one, "r", version=5, receive_maximum=1)
    retain(writer, ["t/first", "t/replaced", "t/busy", "t/last"], b"old")
    reader.subscribe("t/+", 1)
    first = reader.message(ack=False)
    writer.publish("t/replaced", b"new", retain=True)
    writer.publish("t/busy", b"new")
    assert reader.payloads(2) == [b"new"] * 2
    reader.finish(first)
    assert reader.message()[:4] == ("t/busy", b"old", 1, True)


@pytest.mark.parametrize("delay", [0, 1])
def test_a_reload_hides_the_will_of_a_user_who_has_lost_its_topic(broker, device, delay):
    def users(allowed):
        return f"authorization {{users: [{{user: d, password: p, permissions: {{publish: {allowed}}}}}]}}"
    one, login = broker(top=users("[a, b]")), {"user": "d", "password": "p"}
    watcher = device(one, "watcher", **login)
    watcher.subscribe("+", 1)
    for topic in "ab":
        device(one, topic, will=(topic, b"x", 1, True, {"will_delay": delay}), **PERSISTENT[5], **login).close()
        assert watcher.message().topic == topic
    one.reload(config(top=users("b")))
    reader = device(one, "r", **login)
    reader.subscribe("+")
    assert reader.message().topic == "b"


def test_reject_qos2_publish_withholds_what_would_have_qos_2(broker, device):
    one = broker()
    for qos in (2, 1):
        device(one, "w").publish(f"t/{qos}", qos=qos, retain=True)
    one.end()
    one.configure(config("reject_qos2_publish: true"))
    one.start()
    wait_for_state(one, "rmsgs", messages=2)
    for qos, topics in ((2, ["t/1"]), (1, ["t/2", "t/1"])):
        reader = device(one, "r")
        reader.subscribe("t/+", qos)
        expect_topics(reader, topics)
