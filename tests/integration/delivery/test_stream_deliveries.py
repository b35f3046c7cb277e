"""Permissions and interest where core delivery meets JetStream, on the server with the streams and behind a route."""
import contextlib

import pytest

from cluster import Configured, mesh, own_kind
from harness import wait_for
from test_jetstream import Asker

STORE = 'jetstream { store_dir: "{dir}/js", domain: d }\n'
BARRIER = "$SYS.REQ.MARTLET.BARRIER"


def users(permissions):
    return ("authorization { users: [{user: admin, password: p}, "
            "{user: guest, password: p, permissions: {" + permissions + "}}] }")


class Site:
    """Stream S on `host`, and clients on `node`, which may be the same server."""

    def __init__(self, kind, routed, stack):
        self.stack, self.clients = stack, 0
        self.host = self.node = stack.enter_context(Configured(kind, "A", top=STORE + users("")))
        if routed:
            self.node = stack.enter_context(Configured(kind, "B", routes=[self.host.route_port], top=users("")))
            mesh([self.host, self.node])
        self.admin = self.connect("admin")
        wait_for(lambda: self.admin.ask("$JS.API.INFO"), "JetStream")
        self.admin.make_stream(allow_direct=True)

    def connect(self, user, node=None):
        self.clients += 1
        login = {"user": user, "pass": "p"}
        return self.stack.enter_context(Asker((node or self.node).port, b"answers.%d" % self.clients, **login))

    def restrict(self, permissions):
        self.node.reload(top=(STORE if self.node is self.host else "") + users(permissions))

    def push(self, name, queue):
        config = {"name": name, "deliver_subject": "to", "deliver_group": queue, "ack_policy": "none",
                  "inactive_threshold": 600 * 10**9}
        response = self.admin.ask(f"$JS.API.CONSUMER.CREATE.S.{name}", {"stream_name": "S", "config": config})
        assert response.get("name") == name, response

    def store(self, *subjects):
        return [self.admin.ask(subject, subject.encode())["seq"] for subject in subjects]


@pytest.fixture(params=["local", "routed"])
def site(request, server_command):
    with contextlib.ExitStack() as stack:
        yield Site(own_kind(server_command), request.param == "routed", stack)


def subjects_until_end(client):
    return [line.split()[1] for line in client.until(b"\r\nS.end\r\n").decode().splitlines() if line.startswith("MSG")]


@pytest.mark.parametrize("queue", ["", "q"])
def test_deny_holds_for_stored_subjects_and_follows_reloads(site, queue):
    site.restrict('subscribe: {deny: "S.a"}')
    guest = site.connect("guest")
    guest.send(f"SUB to {queue} 2\r\n".encode())
    guest.ask(BARRIER)
    site.push("c@home", queue)  # on a route, an @ also separates the stored subject
    for permissions, expected in [(None, ["S.b"]),
                                  ('subscribe: {allow: ["to", "answers.*"]}', ["S.a", "S.b"]),
                                  ('subscribe: {deny: "*.b"}', ["S.a"]),
                                  ('subscribe: {deny: "S.a q"}', ["S.b"] if queue else ["S.a", "S.b"])]:
        if permissions:
            site.restrict(permissions)
        site.store("S.a", "S.b", "S.end")
        assert subjects_until_end(guest) == [*expected, "S.end"], permissions


def test_responses_of_the_server_are_not_stored(site):
    site.restrict('publish: {allow: "$SYS.REQ.>"}')
    guest = site.connect("guest")
    guest.send(b"SUB S.x 2\r\n")
    for service in ("$SYS.REQ.USER.INFO", BARRIER):
        guest.send(f"PUB {service} S.x 0\r\n\r\n".encode())
        assert "server" in guest.answer()
    assert site.store("S.end") == [1]


def test_replies_are_no_requests(site):
    site.restrict("allow_responses: true")
    for reply in (b"$JS.API.STREAM.PURGE.S", b"$JS.d.API.STREAM.PURGE.S", b"$JS.FC.S.c.1"):
        site.admin.send(b"PUB help %b 0\r\n\r\n" % reply)
        site.admin.until(b'Violation for Publish with Reply of "%b"' % reply)
    guest = site.connect("guest")
    guest.send(b"SUB help 2\r\n")
    guest.ping()
    site.admin.send(b"PUB help $SYS.REQ.USER.INFO 0\r\n\r\n")
    guest.until(b"MSG help")
    guest.send(b"PUB $SYS.REQ.USER.INFO 0\r\n\r\nPING\r\n")
    assert b"Permissions Violation" in guest.until(b"PONG\r\n")


def test_deny_holds_through_the_domain(site):
    site.restrict('publish: {allow: "$JS.d.API.>", deny: ["$JS.API.STREAM.DELETE.>", "$JS.d.API.STREAM.PURGE.>"]}')
    site.store("S.a")
    guest = site.connect("guest")
    for verb in (b"DELETE", b"PURGE"):
        guest.send(b"PUB $JS.d.API.STREAM.%b.S nobody 0\r\n\r\nPING\r\n" % verb)
        assert b"Permissions Violation" in guest.until(b"PONG\r\n")
    assert guest.ask("$JS.d.API.STREAM.INFO.S")["state"]["messages"] == 1
    admin = site.connect("admin", site.host)
    admin.make_stream("KV_b", subjects=["$KV.b.>"])
    assert admin.ask("$JS.d.API.$KV.b.key", b"value")["stream"] == "KV_b"


@pytest.mark.parametrize("queue", ["", "q"])
def test_a_push_consumer_follows_its_subscriber(site, queue):
    observer, worker = site.connect("admin", site.host), site.connect("admin")
    site.push("c", queue)
    vanish = worker.reset if site.node is site.host else site.node.end
    for leave in (lambda: worker.send(b"UNSUB 2\r\n"), vanish):
        site.store("S.end")
        worker.send(f"SUB to {queue} 2\r\n".encode())
        assert subjects_until_end(worker) == ["S.end"]
        leave()
        wait_for(lambda: not observer.ask("$JS.API.CONSUMER.INFO.S.c").get("push_bound"), "the end of the interest")
