"""Permissions, mappings and imports."""
import pytest

from account_user import User, accounts
from harness import wait_for
from mqtt_stage import PERSISTENT, config, wait_for_state


def users(permissions):
    return (f"authorization {{ users: [{{user: a, password: p}}, "
            f"{{user: d, password: p, permissions: {{{permissions}}}}}] }}")


def stream_messages(server, name):
    return sum(stream["state"]["messages"] for account in server.json("/jsz?streams=true")["account_details"]
               for stream in account.get("stream_detail", []) if stream["name"] == name)


def login(name):
    return {"user": name, "password": "p"}


@pytest.mark.parametrize("version", [4, 5])
def test_a_restricted_user_needs_no_permission_for_the_streams(broker, device, version):
    one = broker(top=users('publish: "ok.>", subscribe: {allow: ["ok", "ok.>", "half.>"], deny: "ok.secret"}'))
    denied, refused = (0x87, 0x87) if version == 5 else (0x80, 0)
    free = device(one, "free", **login("a"))
    free.subscribe("no", 1)
    free.publish("ok/secret", qos=1, retain=True)
    own = device(one, "d", will=("no", b"will"), **PERSISTENT[version], **login("d"))
    assert own.subscribe_all([("no", 1), ("half/#", 1), ("$share/g/no", 0), ("ok/#", 2)]) == [denied] * 3 + [2]
    for qos in (0, 1, 2):
        assert own.publish("no", qos=qos, retain=True) in (0, refused if qos else 0, 0x92)
        free.publish("ok/secret", qos=qos)
    own.publish("ok/open", qos=2)
    assert own.message().topic == "ok/open"
    own.close()
    device(one, "d", **login("d")).ping()
    free.publish("no", b"end", 1)
    assert free.message().payload == b"end"


def test_the_filters_of_a_session_are_checked_for_its_next_user_and_after_a_reload(broker, device):
    one = broker(top=users('subscribe: ["a", "b"]'))
    free = device(one, "free", **login("a"))
    first = device(one, "d", clean=False, **login("a"))
    first.subscribe_all([(topic, 1) for topic in "abc"])
    first.disconnect()
    free.publish("c", qos=1)
    own = device(one, "d", clean=False, **login("d"))
    one.reload(config(top=users('subscribe: "a"')))
    for topic in "cba":
        free.publish(topic, qos=0)
        free.publish(topic, qos=1)
    assert [own.message().topic for _ in range(2)] == ["a", "a"]


def test_a_reload_hides_what_a_user_may_no_longer_have_retained(broker, device):
    one = broker(top=users('publish: ["r.a", "r.b"]'))
    own = device(one, "d", **login("d"))
    for topic in ("r/a", "r/b"):
        own.publish(topic, qos=1, retain=True)
    one.reload(config(top=users('publish: "r.b"')))
    own.subscribe("r/+")
    assert [message.topic for message in own.received()] == ["r/b"]


@pytest.mark.parametrize("qos", [0, 1, 2])
def test_a_mapping_changes_the_topic(broker, device, qos):
    one = broker(top='mappings { "old.*": "new.{{wildcard(1)}}" }')
    reader = device(one, "r")
    reader.subscribe("new/+", qos)
    writer = device(one, "w", clean=False, will=("old/will", b"", qos))
    writer.publish("old/a", qos=qos)
    assert reader.message().topic == "new/a"
    writer.close()
    assert reader.message().topic == "new/will"


@pytest.mark.parametrize("qos", [1, 2])
@pytest.mark.parametrize(("own", "other", "topic"), [
    ('exports: [{stream: "t.>"}]', 'imports: [{stream: {account: A, subject: "t.>"}}]', "t/x"),
    ('exports: [{stream: ">"}]', 'imports: [{stream: {account: A, subject: ">"}, prefix: a}]', "a/t/x"),
    ('imports: [{service: {account: B, subject: "t.>"}}]', 'exports: [{service: "t.>"}]', "t/x"),
    ('imports: [{service: {account: B, subject: "u.>"}, to: "t.>"}]', 'exports: [{service: "u.>"}]', "u/x"),
])
def test_a_message_is_stored_in_each_account_that_it_enters(broker, device, qos, own, other, topic):
    one = broker(top=accounts(A="jetstream: enabled, " + own, B="jetstream: enabled, " + other))
    reader = device(one, "same id", clean=False, **login("b"))
    reader.subscribe(topic, qos)
    writer = device(one, "same id", clean=False, **login("a"))
    writer.publish("t/x", b"present", qos)
    assert reader.message()[:3] == (topic, b"present", qos)
    wait_for(lambda: not stream_messages(one, "$MQTT_out"), "the PUBCOMP is stored")
    reader.disconnect()
    writer.publish("t/x", b"absent", qos)
    assert device(one, "same id", clean=False, **login("b")).payloads(1) == [b"absent"]


def test_an_import_of_everything_does_not_join_the_sessions_of_two_accounts(broker, device):
    one = broker(top=accounts(A='jetstream: enabled, exports: [{stream: ">"}]',
                              B='jetstream: enabled, imports: [{stream: {account: A, subject: "t.>"}}, '
                                '{stream: {account: A, subject: "$MQTT.JSA.>"}}]'))
    own = device(one, "d", clean=False, **login("b"))
    own.subscribe("t/+", 1)
    for _ in range(4):
        device(one, "d", clean=False, **login("a"))
    User(one, "a").publish("t.x", headers={"Nmqtt-Pub": "1"})
    assert own.message()[:3] == ("t/x", b"x", 1)
    own.ping()


@pytest.mark.parametrize("qos", [0, 1])
def test_a_shared_subscription_belongs_to_its_account(broker, device, qos):
    importer = 'jetstream: enabled, imports: [{stream: {account: A, subject: "t"}}]'
    one = broker(top=accounts(A='jetstream: enabled, exports: [{stream: "t"}]', B=importer, C=importer))
    readers = [device(one, "r", version=5, **login(name)) for name in "abc"]
    for reader in readers:
        reader.subscribe("$share/g/t", qos)
    writer, bodies = device(one, "w", **login("a")), [b"%d" % number for number in range(20)]
    for body in bodies:
        writer.publish("t", body, qos)
    for reader in readers:
        assert reader.payloads(20) == bodies
        assert not reader.received(writer)


def test_limits_on_subscriptions(broker, device):
    one = broker(top="max_subscriptions: 3, max_payload: 4000")
    own = device(one, "d", version=5)
    assert own.subscribe_all([(f"t/{i}/#", 0) for i in range(4)]) == [0, 0, 0, 0x97]
    assert device(one, "e", **PERSISTENT[5]).subscribe_all([("t" * 1000, 1), ("t", 1)]) == [0x97, 1]
    wait_for_state(one, "msgs", consumer_count=1)


def test_an_importer_without_its_stream_does_not_fail_the_publish(broker, device):
    one = broker(top=accounts(A='jetstream: enabled, exports: [{stream: "t"}]',
                              B='jetstream: enabled, imports: [{stream: {account: A, subject: "t"}}]'))
    reader, writer = device(one, "r", **login("b")), device(one, "w", **login("a"))
    reader.subscribe("t", 1)
    writer.publish("t", qos=1)
    reader.message()
    importer = User(one, "b").subscribe("inbox")
    importer.publish("$JS.API.STREAM.DELETE.$MQTT_msgs", b"", "inbox")
    assert b'"success":true' in importer.next().body
    assert [writer.publish("t", qos=1) for _ in range(50)] == [0] * 50
