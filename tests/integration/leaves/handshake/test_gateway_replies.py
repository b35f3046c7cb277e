"""Requests from another cluster of a supercluster. The test plays the hub, which has not heard of their inboxes."""
import itertools

import pytest
from link_peers import Hub, Leaf

from account_user import User, accounts, wait_for_path
from harness import free_port, wait_for
from leaf_nodes import remote

PREFIX = "_GR_.aaaaaa.bbbbbb."
SHARING = accounts(A='jetstream: enabled, imports: [{service: {account: B, subject: imported}}]',
                   B="exports: [{service: imported}]",
                   extra_users="{user: worker, password: p, permissions: {allow_responses: true}}")


@pytest.fixture
def linked(nodes, request):
    hub = Hub()

    def link(account="A", more="", **permissions):
        leaf = nodes.hub("leaf", remotes=[f'{{url: "nats://127.0.0.1:{hub.port}", account: {account}, {more}}}'],
                         top=SHARING + 'jetstream {store_dir: "{dir}/js", domain: edge}',
                         flags=[] if request.config.option.is_reference else ["--shards", "3"])
        call = hub.accept()
        call.greet()
        call.admit(**permissions).send(b"LS+ _GR_.>\r\nLS+ end\r\n")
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
    await_response(linked(**{"import": {"allow": [">", subject]}})[1], subject)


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


def first_round(call, service, responses=1):
    """Asks until all responses come within the time of their prefix. Returns their subject."""
    numbers = itertools.count()

    def ask():
        inbox = f"in.{next(numbers)}"
        call.send(f"LMSG work {PREFIX}{inbox} 1\r\nx\r\n".encode())
        while service.next().subject != "work":
            pass
        service.send(f"PUB {inbox} 1\r\nx\r\n".encode() * responses + b"PUB end 1\r\nx\r\n")
        crossed = list(iter(lambda: call.next_of("LMSG").split()[1], "end"))
        return crossed == [PREFIX + inbox] * responses and inbox

    return wait_for(ask, "a round within the time of its prefix")


@pytest.mark.parametrize("queue", ["", "q"])
def test_listeners_here_get_responses_only_when_they_return(linked, queue):
    leaf, call = linked()
    service, listener = User(leaf, "a").subscribe("work"), User(leaf, "a").subscribe("in.*", queue=queue)
    inbox = first_round(call, service, 300)
    assert inbox not in listener.subjects(service)
    groups = f"| {queue}" if queue else ""
    call.send(f"LMSG {inbox} {groups} 1\r\nx\r\n".encode() * 300 + f"LMSG in.end {groups} 1\r\nx\r\n".encode())
    assert list(iter(lambda: listener.next().subject, "in.end")) == [inbox] * 300


def test_a_listener_here_gets_a_response_that_cannot_return(linked, own):
    leaf, call = linked(more='deny_imports: "in.*"')
    service, listener = User(leaf, "a").subscribe("work"), User(leaf, "a").subscribe("in.*")
    inbox = first_round(call, service)
    assert listener.subjects(service).count(inbox) == 1


def test_a_response_that_a_further_leaf_has_heard_does_not_return(linked, nodes, own):
    leaf, call = linked()
    service = User(nodes.leaf(leaf, name="outer", user="a")).subscribe("in.*", 2).subscribe("work")
    wait_for_path(User(leaf, "a"), "work", service)
    call.send(f"LS+ in.1\r\nLMSG work {PREFIX}in.1 1\r\nx\r\n".encode())
    service.publish(service.next().reply)
    assert call.next_of("LMSG") == "LMSG in.1 1"


def test_a_leaf_cannot_divert_messages_from_the_subscribers_of_its_hub(nodes, own):
    hub = nodes.hub()
    link, service, listener = Leaf(hub).admitted(), User(hub).subscribe("work"), User(hub).subscribe("orders")
    link.send(f"LS+ end\r\nLS+ orders\r\nLMSG work {PREFIX}orders 1\r\nx\r\n".encode())
    service.publish(service.next().reply)
    assert listener.next().subject == "orders"
    assert link.next_of("LMSG") == "LMSG orders 1"
    first_round(link, service)


def test_each_member_of_a_leaf_cluster_hears_a_response_once(nodes, reference_command):
    ports = {"near": free_port(), "far": free_port()}
    gateways = ", ".join(f'{{name: {name}, url: "nats://127.0.0.1:{port}"}}' for name, port in ports.items())
    hub, far = (nodes.hub(name, command=reference_command, top=accounts(A="") +
                          f"gateway {{name: {name}, listen: 127.0.0.1:{port}, gateways: [{gateways}]}}")
                for name, port in ports.items())
    members = nodes.cluster("edge", (None, None), remotes=[remote(hub, user="a")])
    service = User(members[0]).subscribe("work")
    listeners = [User(member).subscribe("in.*") for member in members]
    caller = User(far, "a")
    for subject, subscriber in (("work", service), *(("in.probe", listener) for listener in listeners)):
        wait_for_path(caller, subject, subscriber)
    wait_for_path(service, "in.probe", listeners[1])
    inboxes = [f"in.{number}" for number in range(20)]
    for inbox in inboxes:
        caller.subscribe(inbox, inbox).publish("work", reply=inbox)
        service.publish(service.next().reply)
        assert caller.next().subject == inbox
    heard = [filter(lambda subject: subject != "in.probe", iter(lambda one=one: one.next().subject, None))
             for one in listeners]
    for subjects in heard:
        assert sorted(itertools.islice(subjects, len(inboxes))) == sorted(inboxes)
    caller.publish("in.end")
    assert [next(subjects) for subjects in heard] == ["in.end"] * 2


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
