"""Streams that one account exports and others import."""
import json

import pytest

from account_user import User, accounts


def config(imports, exports="{stream: 'ev.>'}", users=""):
    return accounts(users, A=f"exports: [{exports}]", B=f"imports: [{imports}]", C="")


def stream(subject, more=""):
    return f"{{stream: {{account: A, subject: '{subject}'}}, {more}}}"


@pytest.mark.parametrize("subject, more, wanted, published, seen", [
    ("ev.>", "", ">", ["ev.a", "other", "ev.a.b"], ["ev.a", "ev.a.b"]),
    ("ev.*", "", "*.a", ["ev.a", "ev.b", "ev.a.b"], ["ev.a"]),
    ("ev.>", "prefix: from.a", "from.*.ev.x", ["ev.x", "ev.y"], ["from.a.ev.x"]),
    ("ev.*.*", "to: 'my.$2.$1'", "my.*.one", ["ev.one.two", "ev.two.one"], ["my.two.one"]),
    ("ev.*.>", "to: 'my.{{wildcard(1)}}.x.>'", "my.a.>", ["ev.a.b.c", "ev.b.b"], ["my.a.x.b.c"]),
    ("ev.one", "to: mine", ">", ["ev.one", "ev.two", "mine"], ["mine"]),
])
def test_subscribers_get_what_their_filter_and_the_import_share(start, subject, more, wanted, published, seen):
    server = start(config(stream(subject, more)))
    a, b, c = User(server, "a"), User(server, "b").subscribe(wanted), User(server, "c").subscribe(">")
    for one in published:
        a.publish(one)
    assert b.subjects(a) == seen
    assert c.subjects(a) == []


def test_a_burst_keeps_its_order_and_counts_against_one_limit(start, own):
    server = start(config(stream("ev.>", "prefix: a")))
    a, b, local = User(server, "a"), User(server, "b").subscribe(">"), User(server, "b")
    b.send(b"UNSUB 1 1001\r\n")
    b.flush()
    local.publish("own", b"0000")
    assert len(b.received(local)) == 1
    a.send(b"".join(b"PUB ev.x 4\r\n%04d\r\n" % number for number in range(2000)))
    assert [int(message.body) for message in b.received(a)] == list(range(1000))
    a.subscribe("in").publish("ev.x", reply="in")
    assert "503" in a.next().headers


def test_a_queue_group_gets_one_copy_and_members_keep_their_permissions(start, own):
    users = "{user: deaf, password: p, permissions: {subscribe: {deny: 'a.ev.secret'}}}"
    server = start(config(stream("ev.>", "prefix: a"), users=users))
    a = User(server, "a")
    members = [User(server, user).subscribe("a.>", queue="q") for user in ("deaf", "b", "deaf", "b")]
    for _ in range(200):
        a.publish("ev.secret")
        a.publish("ev.open")
    seen = [[] for _ in members]
    while sum(map(len, seen)) < 400:
        for member, subjects in zip(members, seen):
            subjects += member.subjects(a)
    assert set(seen[0] + seen[2]) == {"a.ev.open"}
    assert sum(subjects.count("a.ev.secret") for subjects in seen) == 200


def test_a_reload_adds_and_removes_imports_and_loses_nothing_of_the_others(start):
    kept = stream("ev.kept")
    server = start(config(kept))
    a, b = User(server, "a"), User(server, "b").subscribe(">")

    def seen():
        a.publish("ev.kept")
        a.publish("ev.new")
        return b.subjects(a)

    server.reload(config(kept + ", " + stream("ev.new", "to: added")))
    assert seen() == ["ev.kept", "added"]
    server.reload(config(kept))
    assert seen() == ["ev.kept"]
    server.reload(config(""))
    assert seen() == []


def test_an_import_is_not_passed_on(start):
    server = start(accounts(A="exports: [{stream: ev}]", B=f"imports: [{stream('ev')}], exports: [{{stream: ev}}]",
                            C="imports: [{stream: {account: B, subject: ev}}]"))
    a, c = User(server, "a"), User(server, "c").subscribe(">")
    a.publish("ev")
    assert c.subjects(a) == []


def test_the_exporter_cannot_use_the_importers_jetstream(start, own):
    server = start("jetstream {store_dir: '{dir}'}\n" +
                   accounts(A="exports: [{stream: '>'}]", B=f"jetstream: true, imports: [{stream('>')}]"))
    a, b = User(server, "a"), User(server, "b").subscribe("in")
    b.publish("$JS.API.STREAM.CREATE.S", b'{"name":"S","subjects":["ev"]}', "in")
    assert b"error" not in b.next().body
    a.publish("$JS.API.STREAM.DELETE.S", b"", "nowhere")
    a.publish("ev")
    a.flush()
    b.publish("ev", reply="in")
    assert b'"seq":2' in b.next().body


@pytest.mark.parametrize("queue", ["", "q"])
def test_a_push_consumer_waits_for_an_exact_subscription(start, queue):
    server = start("jetstream {store_dir: '{dir}'}\n" +
                   accounts(A="jetstream: true, exports: [{stream: 'ev.>'}]", B=f"imports: [{stream('ev.>')}]"))
    a = User(server, "a").subscribe("in")
    watchers = [User(server, user).subscribe("ev.>", queue=queue) for user in "ab"]

    def ask(subject, body):
        a.publish(subject, json.dumps(body).encode() if body else b"", "in")
        return json.loads(a.next().body)

    ask("$JS.API.STREAM.CREATE.S", {"name": "S"})
    config = {"durable_name": "c", "ack_policy": "none", "deliver_subject": "ev.push", "deliver_group": queue}
    ask("$JS.API.CONSUMER.CREATE.S.c", {"stream_name": "S", "config": config})
    assert ask("S", {"some": "text"})["seq"] == 1
    assert not ask("$JS.API.CONSUMER.INFO.S.c", None).get("push_bound")
    for watcher in watchers:
        watcher.send(b"UNSUB 1\r\n")
        assert watcher.received() == []
    assert User(server, "b").subscribe("ev.push", queue=queue).next().body == b'{"some": "text"}'


def test_a_literal_may_be_imported_to_a_wildcard(start):
    server = start(accounts(A='exports: [{stream: "news.*"}]',
                            B='imports: [{stream: {account: A, subject: news.today}, to: "theirs.*"}]'))
    publisher, subscriber = User(server, "a"), User(server, "b").subscribe("theirs.x").subscribe(">", 2)
    publisher.publish("news.today")
    publisher.publish("news.old")
    assert subscriber.subjects(publisher) == ["theirs.*"] * 2


def test_an_account_may_import_its_own_stream(start):
    server = start(accounts(A='exports: [{stream: ">"}], '
                              'imports: [{stream: {account: A, subject: ">"}, prefix: copy}]'))
    publisher, subscriber = User(server, "a"), User(server, "a").subscribe(">")
    publisher.publish("x")
    assert sorted(subscriber.subjects(publisher)) == ["copy.x", "x"]


def test_a_renamed_stream_may_have_the_name_of_one_that_goes_the_other_way(start, own):
    server = start(accounts(A="exports: [{stream: '*'}], imports: [{stream: {account: B, subject: bar}}]",
                            B="exports: [{stream: bar}], imports: [{stream: {account: A, subject: foo}, to: bar}]"))
    a, b = (User(server, name).subscribe("*") for name in "ab")
    a.publish("foo")
    assert (b.subjects(a), a.subjects(b)) == (["bar"], ["foo"])
    b.publish("bar")
    assert (a.subjects(b), b.subjects(a)) == (["bar"], ["bar"])
