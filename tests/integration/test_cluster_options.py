"""What options of the cluster do between real servers, configured by file and by reload."""
import argparse
import signal
import socket
import threading
import time

import pytest

from cluster import Configured, find_kinds, mesh, numbers, own_kind, published, subscribe
from harness import PATIENCE_SECONDS, expect_delivery, free_port, wait_for
from route_peer import Peer


def pytest_generate_tests(metafunc):
    """`kind` is each server program there is; `pair` two of them, one of which is ours."""
    if not {"kind", "pair"} & set(metafunc.fixturenames):
        return
    options = metafunc.config.option
    kinds = find_kinds(argparse.Namespace(server=options.server, nats_server=options.nats_server))
    own, others = kinds[0], [kind for kind in kinds[1:] if not kind.name.startswith("2.9.")]
    if "kind" in metafunc.fixturenames:
        metafunc.parametrize("kind", kinds, ids=str)
    if "pair" in metafunc.fixturenames:
        pairs = [(own, own)] + [p for other in others for p in ((own, other), (other, own))]
        metafunc.parametrize("pair", pairs, ids=["%s-%s" % pair for pair in pairs])


@pytest.fixture
def own(server_command):
    return own_kind(server_command)


class Stream:
    """Numbered messages from one server to a subscriber of another, all the time."""

    def __init__(self, publisher, subscriber):
        self.publisher, self.subscriber = publisher.client(), subscriber.client()
        subscribe(self.subscriber, "stream", 1)
        wait_for(self.is_wanted, "interest at the publisher's server")
        self.sent, self.running, self.data = 0, True, b""
        self.thread = threading.Thread(target=self.publish)
        self.thread.start()

    def is_wanted(self):
        published(self.publisher, "stream", b"<->")
        return b"<->" in self.subscriber.rest(0.05)[0]

    def publish(self):
        while self.running:
            published(self.publisher, "stream", b"<%d>" % self.sent)
            self.sent += 1
            time.sleep(0.001)
        published(self.publisher, "stream", b"<end>")
        self.publisher.ping()

    def stop(self):
        """The numbers that came, in order of arrival."""
        self.running = False
        self.thread.join()
        self.data += self.subscriber.until(b"<end>") + self.subscriber.rest(0.7)[0]
        return numbers(self.data)

    def flows(self):
        """Waits for any message that is sent from now on, and returns its number."""
        first = self.sent + 1
        deadline = time.monotonic() + PATIENCE_SECONDS
        while True:
            message = self.subscriber.until(b">", deadline - time.monotonic())
            self.data += message
            for number in numbers(message):
                if number >= first:
                    return number


def test_pin_by_reload(pair):
    """An account gets a route of its own while messages flow, and loses it again.

    Between two nats-servers, too, messages are lost until the interest has been told on the new route, which is
    a moment after that route is registered. Later none may be.
    """
    with Configured(pair[0], "A") as a, Configured(pair[1], "B", routes=[a.route_port]) as b:
        mesh([a, b])
        wait_for(lambda: sum(a.registered().values()) == 4, "the pool and the system's route")
        stream, due = Stream(a, b), set()
        try:
            stream.flows()
            for lines, routes in (('accounts: ["$G"]', 5), ("", 4)):
                a.reload(lines=lines)
                b.reload(lines=lines)
                for node in (a, b):
                    wait_for(lambda: sum(node.registered().values()) == routes,
                             lambda: f"{routes} routes instead of {node.registered()}")
                stream.flows()
                time.sleep(0.5)
                first = stream.flows()
                wait_for(lambda: stream.sent > first + 50, "more messages")
                due.update(range(first, stream.flows()))
        finally:
            came = stream.stop()
        expect_delivery(came == sorted(set(came)), "messages came twice, or out of order")
        expect_delivery(due <= set(came), f"lost after the change: {sorted(due - set(came))}")
        for node in (a, b):
            assert "Interest differs" not in node.log()


def refused(port):
    with socket.socket() as sock:
        return sock.connect_ex(("127.0.0.1", port)) != 0


def test_accept_after_mesh(own, kind):
    """Clients are let in when the configured route is up, and know what is wanted there."""
    port, route_port = free_port(), free_port()
    with Configured(own, "A", routes=[route_port], lines="accept_after_mesh: 10m", wait=False) as a:
        wait_for(lambda: "Waiting for the configured routes" in a.log(), "the start")
        time.sleep(0.5)
        assert refused(a.port), "A listens before B is there"
        assert "Server is ready" not in a.log()
        with Configured(kind, "B", port=port, route_port=route_port) as b, b.client() as subscriber:
            for number in range(1000):
                subscriber.send(b"SUB s.%d %d\r\n" % (number, number))
            subscriber.ping()
            a.wait_ready()
            with a.client() as publisher:
                for number in range(1000):
                    published(publisher, f"s.{number}")
                publisher.ping()
            came = subscriber.until(b"MSG s.999 ").count(b"MSG s.")
            expect_delivery(came == 1000, f"{came} of 1000 came")


def test_accept_after_patience(own):
    """Without the other one they are let in when the time is up; nobody waits for oneself."""
    with Configured(own, "A", routes=[free_port()], lines="accept_after_mesh: 700ms") as a:
        a.client().close()
        log = a.log()
        assert log.index("Not all configured routes are up after 700ms") < log.index("Server is ready")
    port = free_port()
    with Configured(own, "A", routes=[port], lines="accept_after_mesh: 10m", route_port=port) as a:
        a.client().close()


@pytest.mark.parametrize("number", [signal.SIGINT, signal.SIGUSR2, signal.SIGTERM])
def test_ends_while_waiting(own, number):
    """INT and lame duck mode end a server that has let nobody in yet."""
    with Configured(own, "A", routes=[free_port()], lines="accept_after_mesh: 10m", wait=False) as a:
        wait_for(lambda: "Waiting for the configured routes" in a.log(), "the start")
        a.signal(number)
        a.wait()
        assert "Server Exiting.." in a.log()


# bcrypt's of "rpass", and of "other".
HASHED = "$2a$04$abcdefghijklmnopqrstuuxE/CUt5xzpo0YVn9mhMK.tzO21e/Oqq"
HASHED_OTHER = "$2a$04$abcdefghijklmnopqrstuu0HtfOlPbTiymk5tcV.3TsFPDd3SYZqu"


def test_hashed_password(own, kind):
    """Who knows the password that A has only the hash of gets in; after a reload nobody else stays."""
    block = 'authorization { user: ruser, password: "%s" }'
    with Configured(own, "A", lines=block % HASHED) as a, \
            Configured(kind, "B", routes=[a.route_port], lines=block % HASHED,
                       credentials="ruser:rpass@") as b:
        mesh([a, b])
        routes = 1 if kind.name.startswith("2.9.") else 4
        wait_for(lambda: sum(a.registered().values()) == routes, "the pool and the system's route")
        with Configured(kind, "C", routes=[a.route_port], credentials="ruser:wrong@"):
            wait_for(lambda: 'authentication error - User "ruser"' in a.log(), "the refusal of C")
        a.reload(lines=block % HASHED_OTHER)
        wait_for(lambda: not a.registered(), "the end of B's routes")
        a.reload(lines=block % HASHED)
        wait_for(lambda: sum(a.registered().values()) == routes, "the return of B")


def test_slow_link(own):
    """A route whose peer reads 100 KB/s stays, though its socket accepts nothing for longer than the deadline."""
    with Configured(own, "A", lines="write_deadline: 3s") as a, a.client() as publisher:
        much = b"PUB much 1000000\r\n" + b"x" * 1000000 + b"\r\n"
        sending = threading.Thread(target=publisher.send, args=(much * 20,))
        with Peer(a) as peer:
            peer.sock.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, 65536)
            peer.join()
            peer.send(b"RS+ $G much\r\n")
            peer.ping()
            sending.start()  # the publisher is paced too
            until = time.monotonic() + 10
            while time.monotonic() < until:
                peer.sock.recv(5_000)
                time.sleep(0.05)
            assert "WriteDeadline" not in a.log()
            assert len(a.json("/routez")["routes"]) == 1
        sending.join()


def test_a_hung_peer_does_not_hold_publishers(own):
    """Below three quarters of max_pending. It loses nothing if it comes back."""
    with Configured(own, "A", lines="write_deadline: 1h") as a, a.client() as publisher, Peer(a) as peer:
        peer.sock.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, 65536)
        peer.join()
        peer.send(b"RS+ $G much\r\n")
        peer.ping()
        for _ in range(30):
            published(publisher, "much", b"\0" * 1000000)
        publisher.ping()
        came = 0
        while came < 30 * 1000000:
            chunk = peer.sock.recv(1 << 20)
            expect_delivery(chunk, f"the route ended after {came} bytes")
            came += chunk.count(b"\0")


def test_write_deadline(own):
    """A route that takes nothing is closed at the deadline of the cluster, not of clients."""
    with Configured(own, "A", lines="write_deadline: 300ms") as a, a.client() as publisher:
        with Peer(a) as peer:
            peer.join()
            peer.send(b"RS+ $G much\r\n")
            peer.ping()
            for _ in range(40):
                published(publisher, "much", b"x" * 1000000)
            wait_for(lambda: "WriteDeadline of 300ms exceeded" in a.log(), "the deadline")
            wait_for(lambda: "Router connection closed: Slow Consumer (Write Deadline)" in a.log(),
                     "the end of the route")
            publisher.ping()
