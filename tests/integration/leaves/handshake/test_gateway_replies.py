"""Requests from another cluster of a supercluster. The test plays the hub, which has not heard of their inboxes."""
import itertools

import pytest
from link_peers import Hub, Leaf

from account_user import User, accounts
from harness import wait_for

PREFIX = "_GR_.aaaaaa.bbbbbb."
SHARING = accounts(A='jetstream: enabled, imports: [{service: {account: B, subject: imported}}]',
                   B="exports: [{service: imported}]",
                   extra_users="{user: worker, password: p, permissions: {allow_responses: true}}")


@pytest.fixture
def linked(nodes, request):
    hub = Hub()

    def link(account="A", more=""):
        leaf = nodes.hub("leaf", remotes=[f'{{url: "nats://127.0.0.1:{hub.port}", account: {account}, {more}}}'],
                         top=SHARING + 'jetstream {store_dir: "{dir}/js", domain: edge}',
                         flags=[] if request.config.option.is_reference else ["--shards", "3"])
        call = hub.accept()
        call.greet()
        call.admit().send(b"LS+ _GR_.>\r\nLS+ end\r\n")
        assert call.is_alive()
        return leaf, call

    yield link
    hub.close()


def subjects_until_pong(call):
    call.send(b"PING\r\n")
    return [line.split()[1] for line in iter(lambda: call.next_of("LMSG", "HMSG", "PONG"), "PONG")]


def await_response(call, subject, service=None):
    """Asks until it is answered, because a prefix is kept for only two seconds. Returns the requests."""
    numbers, requests = itertools.count(), []

    def ask():
        call.send(f"LMSG {subject} {PREFIX}in.{next(numbers)} 2\r\n{{}}\r\n".encode())
        for request in service.received() if service else ():
            requests.append(request)
            service.publish(request.reply)
        return subjects_until_pong(call)

    responses = []
    wait_for(lambda: responses.extend(ask()) or responses, "a response")
    assert all(one.startswith(PREFIX + "in.") for one in responses)
    assert len(set(responses)) == len(responses)
    return requests


@pytest.mark.parametrize(("account", "user", "subject", "reply"),
                         [("A", "a", "work", "in."), ("B", "worker", "work", "in."), ("A", "b", "imported", "_R_.")])
def test_a_client_answers(linked, account, user, subject, reply):
    leaf, call = linked(account)
    service = User(leaf, user).subscribe(subject)
    assert await_response(call, subject, service)[0].reply.startswith(reply)
    assert not service.errors


@pytest.mark.parametrize("subject", ["$JS.edge.API.INFO", "$SYS.REQ.USER.INFO"])
def test_the_server_answers(linked, subject):
    await_response(linked()[1], subject)


def test_a_client_behind_a_further_link_answers(linked, nodes):
    leaf, call = linked()
    service = User(nodes.leaf(leaf, name="outer", user="a")).subscribe("work")
    assert await_response(call, "work", service)[0].reply.startswith("in.")


def test_only_announced_interest_outlasts_the_prefix(linked):
    leaf, call = linked()
    service = User(leaf, "a").subscribe("work")
    inboxes = ["before", "after", "never"]
    requests = "".join(f"LMSG work {PREFIX}{inbox} 1\r\nx\r\n" for inbox in inboxes)
    call.send(f"LS+ before\r\n{requests}LS+ after\r\n".encode())
    assert [service.next().reply for _ in inboxes] == inboxes

    def crossing():
        for inbox in (*inboxes, "end"):
            service.publish(inbox)
        return list(iter(lambda: call.next_of("LMSG").split()[1], "end"))

    wait_for(lambda: crossing() == ["before", "after"], "the prefixes end")
    assert leaf.links()[0]["subscriptions"] == 4


def test_a_listener_here_gets_a_response_once_although_it_returns(linked, own):
    leaf, call = linked()
    client = User(leaf, "a").subscribe("work").subscribe("inbox", 2)

    def hears_it_once():
        call.send(f"LMSG work {PREFIX}inbox 1\r\nx\r\n".encode())
        client.publish(client.next().reply, b"a")
        client.flush()
        subjects_until_pong(call)
        call.send(b"LMSG inbox 1\r\nb\r\nLMSG inbox 1\r\na\r\nLMSG inbox 1\r\nz\r\n")
        return list(iter(lambda: client.next().body, b"z")) == [b"a", b"b"]

    wait_for(hears_it_once, "a round within the time of its prefix")


def test_a_prefix_opens_no_denied_subject(linked, own):
    leaf, call = linked(more="deny_exports: [secret]")
    service = User(leaf, "a").subscribe("work")
    call.send(f"LMSG work {PREFIX}$JS.API.STREAM.DELETE.S 1\r\nx\r\nLMSG work {PREFIX}secret 1\r\nx\r\n".encode())
    assert service.next().reply == "secret"
    service.publish("secret")
    service.publish("end")
    assert call.next_of("LMSG") == "LMSG end 1"


def test_a_hub_checks_the_subject_behind_the_prefix(nodes):
    hub = nodes.hub(top=accounts(B="", extra_users="{user: link, password: p, permissions: {publish: ok}}"))
    watcher, link = User(hub, "b").subscribe(">"), Leaf(hub, "link").admitted()
    link.send(f"LMSG {PREFIX}ok 1\r\nx\r\nLMSG {PREFIX}other 1\r\nx\r\n".encode())
    link.ending()
    assert watcher.subjects() == [PREFIX + "ok"]
