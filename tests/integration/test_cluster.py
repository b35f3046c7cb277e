"""Clusters of two and of three real servers: this one alone, and mixed with nats-server of several versions.

Each --nats-server is one more kind of member; without any, /usr/sbin/nats-server and those that
tools/install-interop has built are taken as far as they are there.
"""
import json
import time

import pytest

from cluster import (Node, arrives, arrives_reply, count_messages, gather, kinds_of, mesh, names, numbers,
                     published, subscribe)
from harness import CONNECT, Client, expect_delivery, wait_for


def pytest_generate_tests(metafunc):
    own, *others = kinds_of(metafunc.config)
    pairs, triples = [(own, own)], [(own, own, own)]
    for other in others:
        pairs += [(own, other), (other, own)]
        triples += [(own, other, other), (other, own, own), (other, other, own)]
    if "pair" in metafunc.fixturenames:
        metafunc.parametrize("pair", pairs, ids=names, indirect=True)
    if "triple" in metafunc.fixturenames:
        metafunc.parametrize("triple", triples, ids=names)


@pytest.fixture
def pair(request):
    """Two servers with routes between them; the second has dialled."""
    first, second = request.param
    with Node(first, "A") as a, Node(second, "B", routes=[a.route_port]) as b:
        mesh([a, b])
        yield a, b


def test_messages(pair):
    """Plain, wildcard, header and large messages both ways, exactly once and in order."""
    a, b = pair
    for here, there in ((a, b), (b, a)):
        with here.client() as subscriber, there.client() as publisher:
            subscribe(subscriber, "foo.*", 1)
            arrives(publisher, subscriber, "foo.probe")
            count_messages(subscriber, 0.2)
            for number in range(2000):
                published(publisher, f"foo.{number % 7}", b"message %d" % number)
            publisher.ping()
            came = subscriber.until(b"message 1999\r\n").count(b"\r\nmessage ")
            expect_delivery(came == 2000, f"{came} of 2000 came")
            published(publisher, "foo.large", b"L" * 700000)
            publisher.send(b"HPUB foo.h re.ply 22 27\r\nNATS/1.0\r\nName: val\r\nhello\r\n"
                           .replace(b"22 27", b"23 28").replace(b"val\r\n", b"val\r\n\r\n"))
            publisher.ping()
            subscriber.until(b"L" * 700000 + b"\r\n")
            head = subscriber.until(b"hello\r\n")
            expect_delivery(b"HMSG foo.h 1 re.ply 23 28\r\nNATS/1.0\r\nName: val\r\n\r\nhello" in head,
                            repr(head))
            count, data = count_messages(subscriber)
            expect_delivery(count == 0, f"more than was published: {data[:100]!r}")


def test_no_responders(pair):
    a, b = pair
    with a.client() as requester, b.client() as responder:
        requester.send(b"SUB inbox.* 1\r\n")
        published(requester, "svc", b"?", "inbox.1")
        requester.ping()
        subscribe(responder, "svc", 9)
        arrives_reply(requester, responder)
        responder.send(b"UNSUB 9\r\n")
        responder.ping()

        def refused():
            published(requester, "svc", b"?", "inbox.2")
            requester.send(b"PING\r\n")
            return b"503" in requester.until(b"PONG\r\n")
        wait_for(refused, "503 after the last subscription went")


def test_queues(pair):
    """One member of a group for each message, by weight over both servers."""
    a, b = pair
    # nats-server counts a group that is told with its full weight once, where it has a remembered
    # match for the subject: so the pool has to be there before the members come.
    routes = 1 if any(node.kind.name.startswith("2.9.") for node in (a, b)) else 4
    wait_for(lambda: all(sum(node.registered().values()) == routes for node in (a, b)), "the whole pool")
    with a.client() as one, b.client() as three, a.client() as publisher:
        subscribe(one, "work", 1, "g")
        for sid in (1, 2, 3):
            subscribe(three, "work", sid, "g")
        arrives(publisher, three, "work")
        time.sleep(0.3)
        count_messages(one, 0.2)
        count_messages(three, 0.2)
        for number in range(4000):
            published(publisher, "work", b"<%d>" % number)
        publisher.ping()
        first, second = map(numbers, gather([one, three], 4000))
        expect_delivery(sorted(first + second) == list(range(4000)),
                        f"{len(first)} + {len(second)} came, {len(set(first + second))} different ones")
        assert 700 < len(first) < 1300, f"{len(first)} of 4000 here, where 1000 are due"


def test_client_urls(pair):
    a, b = pair
    def knows():
        with a.client() as client:
            return f"127.0.0.1:{b.port}" in client.info.get("connect_urls", [])
    wait_for(knows, "the address of B in the first INFO of A")
    with Client(a.port, greet=False) as client:
        client.read_info()
        client.send(CONNECT)
        client.ping()
        b.stop_now()
        def told():
            client.until(b"INFO ")
            return json.loads(client.line()).get("connect_urls") == [f"127.0.0.1:{a.port}"]
        wait_for(told, "the INFO that leaves the stopped server out")


def test_gossip(triple):
    """Two servers that know a third one alone find each other."""
    a = Node(triple[0], "A")
    b = Node(triple[1], "B", routes=[a.route_port])
    c = Node(triple[2], "C", routes=[a.route_port])
    with a, b, c:
        mesh([a, b, c])
        with b.client() as subscriber, c.client() as publisher:
            subscribe(subscriber, "x", 1)
            arrives(publisher, subscriber, "x")
            count_messages(subscriber, 0.2)
            published(publisher, "x", b"once")
            publisher.ping()
            copies = gather([subscriber], 1)[0].count(b"once")
            expect_delivery(copies == 1, f"{copies} copies")
