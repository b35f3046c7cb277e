#!/usr/bin/env python3
"""Clusters of real servers: this one alone, and mixed with nats-server of several versions.

    cluster.py --server build/martlet-server [--nats-server COMMAND]... [--only PATTERN]

Each --nats-server is one more kind of member; without any, /usr/sbin/nats-server and those that
tools/install-interop has built are taken as far as they are there.
"""
import argparse
import collections
import json
import re
import shlex
import signal
import subprocess
import sys
import time

from harness import (CONNECT, PATIENCE_SECONDS, Client, Server, Tally, expect, expect_delivery,
                     free_port, reference_servers, wait_for)

HEADERS_CONNECT = (b'CONNECT {"verbose":false,"pedantic":false,"protocol":1,"headers":true,'
                   b'"no_responders":true}\r\n')


class Kind:
    """A server program and what is special about it."""

    def __init__(self, name, command, flags=()):
        self.name, self.command, self.flags = name, command, list(flags)

    def __str__(self):
        return self.name


class Member(Server):
    """A server that may have routes, and what its log says of them."""

    def client(self, greet=True):
        client = Client(self.port, greet=False)
        if greet:
            client.read_info()
            client.send(HEADERS_CONNECT)
            client.ping()
        return client

    def registered(self):
        """Ids of the servers that it has a route to, one for each connection."""
        return collections.Counter(peer for peer, _ in self._open_routes())

    def peers(self):
        """Ids of the servers that it has a route to which is not for `$SYS` alone.

        The route of `$SYS` is often there first; where two generated cluster names meet, by a second.
        """
        return {peer for peer, account in self._open_routes() if account != "$SYS"}

    def _open_routes(self):
        log = self.log()
        open_routes = {}
        for line in log.splitlines():
            rid = re.search(r"rid:(\d+)", line)
            if not rid:
                continue
            peer = re.search(r'Registering remote route "([^"]+)"(?: for account "([^"]+)")?', line)
            if peer:
                open_routes[rid.group(1)] = peer.groups()
            elif "Router connection closed" in line:
                open_routes.pop(rid.group(1), None)
        return open_routes.values()

    def stop_now(self):
        self.process.terminate()
        self.wait()


class Node(Member):
    """A member of a cluster on ports that stay the same over restarts."""

    def __init__(self, kind, name, routes=(), cluster="C1", route_port=None, port=None, extra=()):
        self.kind, self.name = kind, name
        self.route_port = route_port or free_port()
        args = ["-n", name, "-D", "--cluster", f"nats://127.0.0.1:{self.route_port}"]
        if cluster:
            args += ["--cluster_name", cluster]
        if routes:
            args += ["--routes", ",".join(f"nats://127.0.0.1:{port}" for port in routes)]
        super().__init__([kind.command, *kind.flags], args + list(extra), port=port or free_port())


class Configured(Member):
    """A member of cluster C1 by a file that reload() changes, on ports that stay the same.

    `routes` are the ports of those that it dials, `lines` what else is in its cluster block, `top` what is above.
    """

    def __init__(self, kind, name, routes=(), lines="", top="", wait=True, port=None, route_port=None,
                 credentials=""):
        self.name, self.routes, self.lines, self.top = name, routes, lines, top
        self.credentials = credentials  # in its URLs of routes: "user:password@"
        self.client_port, self.route_port = port or free_port(), route_port or free_port()
        super().__init__([kind.command, *kind.flags], ["-D", "-m", "-1"], port=None, config=self.text(), wait=wait)
        self.port = self.client_port

    def text(self):
        routes = ", ".join(f'"nats://{self.credentials}127.0.0.1:{port}"' for port in self.routes)
        return (f"server_name: {self.name}\nlisten: 127.0.0.1:{self.client_port}\n{self.top}\n"
                f"cluster {{\n  name: C1\n  listen: 127.0.0.1:{self.route_port}\n"
                f"  routes: [{routes}]\n  {self.lines}\n}}\n")

    def change(self, routes=None, lines=None, top=None):
        """The file alone; what is not given stays."""
        self.routes = self.routes if routes is None else routes
        self.lines = self.lines if lines is None else lines
        self.top = self.top if top is None else top
        self.configure(self.text())

    def reload(self, **what):
        self.change(**what)
        done = self.reloads()
        self.signal(signal.SIGHUP)
        wait_for(lambda: self.reloads() > done, "the reload")

    def reloads(self):
        return self.log().count("Reloaded server configuration")


def mesh(nodes, seconds=PATIENCE_SECONDS):
    """Waits until each node has routes to all others."""
    wait_for(lambda: all(len(node.peers()) == len(nodes) - 1 for node in nodes),
             lambda: "a full mesh: " + str([dict(node.registered()) for node in nodes]), seconds)


def subscribe(client, subject, sid, queue=""):
    client.send(f"SUB {subject} {queue + ' ' if queue else ''}{sid}\r\n".encode())
    client.ping()


def published(publisher, subject, payload=b"x", reply=""):
    publisher.send(f"PUB {subject} {reply + ' ' if reply else ''}{len(payload)}\r\n".encode() +
                   payload + b"\r\n")


def arrives(publisher, subscriber, subject, seconds=PATIENCE_SECONDS):
    """Publishes until one message arrives; then swallows the rest."""
    number = 0
    deadline = time.monotonic() + seconds
    while time.monotonic() < deadline:
        number += 1
        published(publisher, subject, f"probe {number}".encode())
        publisher.ping()
        try:
            subscriber.until(f"probe {number}\r\n".encode(), timeout=0.1)
            return
        except TimeoutError:
            continue
    raise AssertionError(f"{subject} does not arrive within {seconds} s")


def count_messages(client, seconds=0.5):
    data, _ = client.rest(seconds)
    return len(re.findall(rb"^H?MSG ", data, re.M)), data


def gather(clients, count):
    """What each of `clients` receives until all have `count` messages together, and for a moment more."""
    data = [b""] * len(clients)
    deadline = time.monotonic() + PATIENCE_SECONDS
    last = False
    while not last:
        last = sum(len(re.findall(rb"(?m)^H?MSG ", one)) for one in data) >= count or \
            time.monotonic() >= deadline
        if last:
            data[0] += clients[0].rest(0.5)[0]  # the moment passes for the others, too
        data = [one + client.rest(0.02)[0] for one, client in zip(data, clients)]
    return data


def numbers(data):
    """Those of messages that are `<number>`, in their order."""
    return [int(number) for number in re.findall(rb"<(\d+)>", data)]


def pair(kinds, check):
    def case(args):
        with Node(kinds[0], "A") as a, Node(kinds[1], "B", routes=[a.route_port]) as b:
            mesh([a, b])
            return check(a, b)
    return case


def messages(a, b):
    """Plain, wildcard, header and large messages both ways, exactly once and in order."""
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


def no_responders(a, b):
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


def arrives_reply(requester, responder):
    deadline = time.monotonic() + PATIENCE_SECONDS
    while time.monotonic() < deadline:
        published(requester, "svc", b"?", "inbox.9")
        requester.ping()
        try:
            responder.until(b"inbox.9 1\r\n?\r\n", timeout=0.2)
        except TimeoutError:
            continue
        published(responder, "inbox.9", b"answer")
        responder.ping()
        requester.until(b"answer\r\n")
        return
    raise AssertionError("no request arrives")


def queues(a, b):
    """One member of a group for each message, by weight over both servers."""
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
        expect(700 < len(first) < 1300, f"{len(first)} of 4000 here, where 1000 are due")
        return f"{len(first)} here, {len(second)} there"


def client_urls(a, b):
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


def gossip(kinds):
    """Two servers that know a third one alone find each other."""
    def case(args):
        a = Node(kinds[0], "A")
        b = Node(kinds[1], "B", routes=[a.route_port])
        c = Node(kinds[2], "C", routes=[a.route_port])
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
    return case


def own_kind(command):
    """This server, started by `command`, a line or a list of words."""
    words = shlex.split(command) if isinstance(command, str) else command
    return Kind("martlet", words[0], words[1:])


def find_kinds(args):
    """This server, and one nats-server of each release there is."""
    kinds = [own_kind(args.server)]
    for command in args.nats_server or reference_servers():
        try:
            out = subprocess.run([command, "--version"], capture_output=True, text=True,
                                 timeout=PATIENCE_SECONDS).stdout
        except OSError:
            print(f"skip  {command} is not there")
            continue
        version = re.search(r"v?(\d+\.\d+\.\d+)", out)
        if version and all(kind.name != version.group(1) for kind in kinds):
            kinds.append(Kind(version.group(1), command))
    return kinds


def main():
    parser = argparse.ArgumentParser(description=__doc__,
                                     formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--server", required=True)
    parser.add_argument("--nats-server", action="append", default=[])
    parser.add_argument("--only")
    args = parser.parse_args()
    tally = Tally(args.only)
    kinds = find_kinds(args)
    own, others = kinds[0], kinds[1:]
    pairs = [(own, own)] + [p for other in others for p in ((own, other), (other, own))]
    checks = (messages, no_responders, queues, client_urls)
    triples = [(own, own, own)]
    for other in others:
        triples += [(own, other, other), (other, own, own), (other, other, own)]
    with tally.side_by_side(3) as run:
        for kind_a, kind_b in pairs:
            for check in checks:
                run(f"{check.__name__}, {kind_a} and {kind_b}", pair((kind_a, kind_b), check), args)
        for triple in triples:
            run("gossip, " + " ".join(map(str, triple)), gossip(triple), args)
    return tally.finish()


if __name__ == "__main__":
    sys.exit(main())
