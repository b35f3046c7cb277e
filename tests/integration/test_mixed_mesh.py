"""Clusters of three and of five members, of this server and nats-server of all versions at once.

All members know the first one alone. From each to each: interest that comes and goes, headers, requests
with and without responders, one member of a queue group for each message and all of them alike; and one
member leaves by lame duck mode.
"""
import contextlib
import itertools
import signal
import time

import pytest

from cluster import Node, arrives_reply, count_messages, gather, kinds_of, mesh, names, numbers, published, subscribe
from harness import expect_delivery, wait_for

QUEUE_MESSAGES = 3000
# Above it is one chi-squared of nine degrees of freedom in a million.
CHI_SQUARED_MAX = 45.0
GROUP = (1, 2, 3, 1, 3)  # members on each server


def pytest_generate_tests(metafunc):
    own, *others = kinds_of(metafunc.config)
    meshes = [[own, other, own] for other in others]
    if others:
        meshes.append([others[0], own, *others[1:], own, own, own][:5])
    else:
        meshes.append(pytest.param([own], marks=pytest.mark.skip(reason="no nats-server")))
    metafunc.parametrize("kinds", meshes, ids=names)


@pytest.fixture
def nodes(kinds):
    with contextlib.ExitStack() as stack:
        nodes = []
        for number, kind in enumerate(kinds):
            routes = [nodes[0].route_port] if nodes else []
            nodes.append(stack.enter_context(Node(kind, "ABCDE"[number], routes=routes)))
        mesh(nodes)
        # The pools are filled a little later.
        time.sleep(1.5)
        yield nodes


def each_way(nodes):
    return itertools.permutations(nodes, 2)


def settle(publisher, subscriber, subject, wanted):
    """Publishes until it arrives, or no longer does."""
    def as_wanted():
        published(publisher, subject, b"probe")
        publisher.ping()
        return (count_messages(subscriber, 0.1)[0] > 0) == wanted
    wait_for(as_wanted, f"{subject} to be {'known' if wanted else 'forgotten'}")
    count_messages(subscriber, 0.2)


def check_interest(nodes):
    for here, there in each_way(nodes):
        with here.client() as subscriber, there.client() as publisher:
            subscribe(subscriber, "i.*.x", 1)
            settle(publisher, subscriber, "i.1.x", True)
            for number in range(200):
                published(publisher, f"i.{number}.x", b"<%d>" % number)
            publisher.ping()
            came = numbers(gather([subscriber], 200)[0])
            expect_delivery(came == list(range(200)), f"{there.name} to {here.name}: {len(came)} of "
                            f"200, {'in' if came == sorted(came) else 'out of'} order")
            subscriber.send(b"UNSUB 1\r\n")
            subscriber.ping()
            settle(publisher, subscriber, "i.1.x", False)


def test_interest(nodes):
    check_interest(nodes)


def test_headers(nodes):
    for here, there in each_way(nodes):
        with here.client() as subscriber, there.client() as publisher:
            subscribe(subscriber, "h", 1)
            settle(publisher, subscriber, "h", True)
            publisher.send(b"HPUB h re.ply 23 28\r\nNATS/1.0\r\nName: val\r\n\r\nhello\r\n")
            publisher.ping()
            head = subscriber.until(b"hello\r\n")
            assert b"HMSG h 1 re.ply 23 28\r\nNATS/1.0\r\nName: val\r\n\r\nhello" in head, \
                f"{there.name} to {here.name}: {head!r}"


def test_requests(nodes):
    for here, there in each_way(nodes):
        with here.client() as requester, there.client() as responder:
            requester.send(b"SUB inbox.* 1\r\n")
            published(requester, "svc", b"?", "inbox.1")
            requester.send(b"PING\r\n")
            assert b"503" in requester.until(b"PONG\r\n"), f"{here.name}: no 503"
            subscribe(responder, "svc", 9)
            arrives_reply(requester, responder)
        def forgotten():
            with here.client() as requester:
                requester.send(b"SUB inbox.* 1\r\n")
                published(requester, "svc", b"?", "inbox.2")
                requester.send(b"PING\r\n")
                return b"503" in requester.until(b"PONG\r\n")
        wait_for(forgotten, f"503 on {here.name} after the responder of {there.name} went")


def test_queues(nodes):
    """A message goes to one member, and to each with the same chance, whoever it is sent to."""
    worst = 0.0
    with contextlib.ExitStack() as stack:
        members = []
        for node, count in zip(nodes, GROUP):
            for _ in range(count):
                client = stack.enter_context(node.client())
                subscribe(client, "work", 1, "g")
                members.append(client)
                # nats-server counts a new group that is told with its weight at once wrongly.
                time.sleep(0.05)
        for node in nodes:
            publisher = stack.enter_context(node.client())
            def all_reached():
                for _ in range(100):
                    published(publisher, "work")
                publisher.ping()
                return all([count_messages(client, 0.05)[0] > 0 for client in members])
            wait_for(all_reached, f"all members to be known on {node.name}")
            time.sleep(0.3)
            for client in members:
                count_messages(client, 0.05)
            for number in range(QUEUE_MESSAGES):
                published(publisher, "work", b"<%d>" % number)
            publisher.ping()
            data = gather(members, QUEUE_MESSAGES)
            came = sorted(number for part in data for number in numbers(part))
            expect_delivery(came == list(range(QUEUE_MESSAGES)),
                            f"from {node.name}: {len(came)} came, {len(set(came))} different ones")
            due = QUEUE_MESSAGES / len(members)
            counts = [part.count(b"<") for part in data]
            chi_squared = sum((count - due) ** 2 / due for count in counts)
            worst = max(worst, chi_squared)
            assert chi_squared < CHI_SQUARED_MAX, f"from {node.name}: {counts}, chi-squared {chi_squared:.0f}"
    print(f"chi-squared {worst:.0f} at most, of {len(members)} members")


def test_lame_duck(nodes):
    """The second member goes: its clients are told, the others forget its address."""
    leaver, others = nodes[1], [nodes[0], *nodes[2:]]
    address = f"127.0.0.1:{leaver.port}"
    with leaver.client() as client:
        leaver.process.send_signal(signal.SIGUSR2)
        client.until(b'"ldm":true')
        for node in others:
            def gone():
                with node.client() as other:
                    return address not in other.info.get("connect_urls", [])
            wait_for(gone, f"{node.name} to take {leaver.name} from what it tells clients")
    leaver.process.kill()
    mesh(others)  # without it
    check_interest(others)
