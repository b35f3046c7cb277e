"""Where traces stop, and what they say about refused and imported messages."""
import json

import pytest

from account_user import User, accounts, wait_for_path

DEST = "Nats-Trace-Dest"
SAMPLED = {"traceparent": f"00-{'ab' * 16}-{'cd' * 8}-01"}
MUTE = "{user: mute, password: p, permissions: {publish: {deny: traces}}}"


def steps(message, kind):
    return [step for step in json.loads(message.body)["events"] if step["type"] == kind]


def test_reserved_subjects_are_refused_in_each_role(start):
    server = start("")
    listener, client = User(server).subscribe(">"), User(server)
    expected = []
    for subject in ("$GR.x", "$GR.hash.x", "_GR_.x", "_GR_.abcdef.abcdef.x", "$NRG.x"):
        client.publish(subject)
        client.publish("a", headers={DEST: subject})
        expected += [f'to "{subject}"'] * 2
        if "GR" in subject:
            client.publish("a", reply=subject)
            expected.append(f'with Reply of "{subject}"')
    client.publish("$GRID.x")
    assert listener.subjects(client) == ["$GRID.x"]
    assert client.errors == [f"'Permissions Violation for Publish {text}'" for text in expected]


def test_refused_messages_have_an_event(start):
    server = start("max_payload: 2000\n" + accounts(MUTE, B=""))
    traces = User(server, "b").subscribe("traces")
    head = b"NATS/1.0\r\nNats-Trace-Dest: traces\r\n\r\n"
    for user, subject, header_bytes in (("mute", b"denied", len(head)), ("b", b"body", 10), ("b", b"large", len(head))):
        client = User(server, user)
        client.send(b"HPUB %s %d 3000\r\n%s" % (subject, header_bytes, head))
        assert b"Maximum Payload Violation" in client.rest()[0]
    event = traces.next()
    assert [(step["subj"], step["error"]) for step in steps(event, "in")] == [("large", "maximum payload exceeded")]
    assert json.loads(event.body)["request"]["msgsize"] == 3000
    traces.publish("a", reply="_R_.x", headers=head)
    assert steps(traces.next(), "in")[0]["error"] == 'Permissions Violation for Publish with Reply of "_R_.x"'


def test_an_origin_account_header_ends_the_trace(start):
    server = start(accounts(A="msg_trace: {dest: traces}"))
    client = User(server, "a").subscribe(">")
    for headers in ({DEST: "traces", "Nats-Trace-Only": "true"}, {DEST: "traces"}, SAMPLED):
        client.publish("a", headers={**headers, "Nats-Trace-Origin-Account": "SYS"})
    assert [(one.subject, "trace disabled" in one.headers) for one in client.received()] == [("a", True)] * 2


def test_a_sampled_message_is_delivered_on_other_servers(nodes):
    first, second = nodes.cluster("C", (None, None), accepts=True, top=accounts(B="msg_trace: {dest: traces}"))
    leaf = nodes.leaf(second, user="b")
    publisher = User(first, "b")
    for subject, subscriber in (("member", User(second, "b")), ("leaf", User(leaf))):
        wait_for_path(publisher, subject, subscriber.subscribe(subject))
        publisher.publish(subject, b"sampled", headers={**SAMPLED, "Nats-Trace-Only": "true"})
        publisher.publish(subject, b"next")
        assert subscriber.next().body == b"sampled"


def test_no_later_server_samples_for_a_publisher_without_permission(start, own):
    server = start(accounts(MUTE, B="msg_trace: {dest: traces}"))
    listener, mute = User(server, "b").subscribe(">"), User(server, "mute")
    mute.publish("a", headers=SAMPLED)
    assert [(one.subject, "trace disabled" in one.headers) for one in listener.received(mute)] == [("a", True)]


def test_a_route_causes_no_event_on_a_subject_that_it_may_not_use(nodes, own):
    first, second = nodes.cluster("C", (None, None))
    second.change(cluster=second.cluster[:-1] + ", permissions: {import: {deny: secret}}}")
    publisher, listener = User(first), User(second).subscribe("secret").subscribe("a", 2)
    wait_for_path(publisher, "a", listener)
    publisher.publish("a", b"probe", headers={DEST: "secret", "Nats-Trace-Only": "true"})
    publisher.publish("a", b"body", headers={DEST: "secret"})
    message = listener.next()
    assert message.body == b"body" and "trace disabled" in message.headers
    second.wait_for_log('Publish Violation - Subject "secret"')
    assert listener.received() == []


@pytest.mark.parametrize("queue", ["", "q"])
def test_an_importer_is_shown_with_the_subject_of_the_exporter(start, queue):
    server = start(accounts(A="exports: [{stream: 'ev.>'}]",
                            B="imports: [{stream: {account: A, subject: 'ev.>'}, prefix: a, allow_trace: true}]"))
    with User(server, "b").subscribe("a.ev.*", queue=queue), User(server, "a").subscribe("traces") as publisher:
        publisher.publish("ev.x", headers={DEST: "traces"})
        assert [(step["acc"], step["sub"]) for step in steps(publisher.next(), "eg")] == [("B", "ev.*")]


def test_hops_are_numbered_from_the_end_of_a_chain_of_imports(nodes):
    exports = "exports: [{service: svc, allow_trace: true}]"
    first, second = nodes.cluster("C", (None, None), top=accounts(
        A=exports, B=exports + ", imports: [{service: {account: A, subject: svc}}]",
        C="imports: [{service: {account: B, subject: svc}}]"))
    services = {name: User(second, name).subscribe("svc").subscribe("mark", 2) for name in "ab"}
    for name, service in services.items():
        wait_for_path(User(first, name), "mark", service)
    caller = User(first, "c")
    caller.publish("svc", headers={DEST: "traces"})
    for hop, service in enumerate(services.values(), 1):
        assert f"Nats-Trace-Hop: {hop}\r\n" in service.next().headers
