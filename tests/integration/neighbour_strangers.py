"""What members of the cluster, and those who ask the monitoring port, may do with few bytes: a table of neighbours."""
import contextlib
import socket
import threading
import time

from harness import Client, expect, wait_for
from hostile_stage import Case
from neighbour_clients import GROUPS, ask, ask_of, lines, made, times, wait_until_few
from route_peer import Peer, info_line


class Members(contextlib.ExitStack):
    """Members of the cluster that stay until the end."""

    def join(self, server):
        peer = Peer(server).join()
        self.callback(peer.close)
        return peer

    def keep_reading(self, peer):
        """Otherwise publishers of what it wants are held up until its write deadline has passed."""
        def read():
            with contextlib.suppress(OSError):
                while peer.sock.recv(1 << 16):
                    pass

        def stop():
            with contextlib.suppress(OSError):
                peer.sock.shutdown(socket.SHUT_RDWR)
            reader.join()

        reader = threading.Thread(target=read, daemon=True)
        reader.start()
        self.callback(stop)


def member_sends(*pieces, before=b"", after=b""):
    """A member sends these; clients have sent something before, and do after."""
    def attack(server):
        with Client(server.port) as client, Members() as members:
            ask_of(client, made([before]))
            peer = members.join(server)
            peer.send(b"".join(made(pieces)))
            peer.ping()
            members.keep_reading(peer)
            ask_of(client, made([after]))
    return attack


def interest_goes(server):
    with Members() as members:
        peer = members.join(server)
        peer.send(made([lines(b"RS+ $G r.%(i)d\r\n", 500_000)])[0])
        peer.ping()
    wait_until_few(server)


def gossip(server):
    """Of servers that refuse connections."""
    with Members() as members:
        peer = members.join(server)
        for number in range(3000):
            host = f"127.1.{number >> 8}.{number & 255}"
            peer.send(info_line(host=host, port=1, ip=f"nats-route://{host}:1/"))
        peer.ping()


def silent_strangers(server):
    with contextlib.ExitStack() as stack:
        for _ in range(1000):
            stack.enter_context(Client(server.route_port, greet=False)).send(b"CONNECT {")


def slow_member(server):
    """A server of the cluster that wants large messages and reads 20 KB/s."""
    with Members() as members:
        member = members.join(server)
        member.send(b"RS+ $G n\r\n")
        member.ping()
        stopping = threading.Event()

        def read():
            while not stopping.wait(0.1):
                member.sock.recv(2000)

        reader = threading.Thread(target=read, daemon=True)
        reader.start()
        with Client(server.port) as publisher:
            publisher.sock.settimeout(1)
            message = b"PUB n 65536\r\n" + b"x" * 65536 + b"\r\n"
            with contextlib.suppress(TimeoutError):  # held up, at last
                for _ in range(20_000):
                    publisher.sock.sendall(message)
        stopping.set()
        reader.join()


def questions(path, count, before=b""):
    """Someone asks the monitoring port for much, while clients have sent something before."""
    def attack(server):
        with Client(server.port) as client:
            ask_of(client, made([before]))
            for _ in range(count):
                expect(server.get(path).status == 200, f"{path} was refused")
    return attack


def half_questions(server):
    """More than there may be, and each waits for the end of its head."""
    with contextlib.ExitStack() as stack:
        for _ in range(500):
            sock = stack.enter_context(socket.create_connection(("127.0.0.1", server.monitor_port)))
            sock.sendall(b"GET /varz HTTP/1.1\r\nHost: h" + b"\r\nA: b" * 500)
        time.sleep(0.5)


def closed_history(server):
    """Clients with long names come and go, and someone wants to see them all."""
    name = b"n" * 1000
    for _ in range(1000):
        with Client(server.port, greet=False) as client:
            client.read_info()
            client.send(b'CONNECT {"name":"%s","verbose":false}\r\nPING\r\n' % name)
            client.until(b"PONG\r\n")
    wait_for(lambda: server.json("/connz?state=closed&limit=10000")["total"] >= 1000, "the history")


HERE = lines(b"SUB here.%(i)d %(i)d\r\n", 200_000)
NAMES = b" ".join(b"g%d" % i for i in range(5000))

ROUTES = [
    Case("a member with 500000 subjects goes", interest_goes, 256),
    Case("a member wants 20000 groups of one subject", member_sends(
        lines(b"RS+ $G q g%(i)d 1\r\n", 20_000), after=times(b"PUB q 1\r\nx\r\n", 20)), 64),
    Case("a member changes its mind 200000 times", member_sends(
        lines(b"RS+ $G c.%(i)d\r\nRS- $G c.%(i)d\r\n", 200_000)), 32),
    Case("a member wants 50000 unknown accounts", member_sends(lines(b"RS+ NOBODY%(i)d s\r\n", 50_000)), 64),
    Case("a member names 5000 groups in a line", member_sends(
        times(b"RMSG $G q | " + NAMES + b" 1\r\nx\r\n", 20), before=GROUPS), 64),
    Case("a member comes to 200000 subscriptions", member_sends(before=HERE), 128),
    Case("3000 made-up servers in gossip", gossip, 64),
    Case("1000 strangers at the cluster's port", silent_strangers, 32),
    Case("a member of the cluster reads slowly", slow_member, 128, ours_only=True),
]

QUESTIONS = [
    Case("/connz with 200000 subscriptions", questions("/connz?subs=detail", 3, HERE), 256),
    Case("/subsz with 200000 subscriptions", questions("/subsz?subs=1&limit=200000", 3, HERE), 256),
    Case("2000 questions", questions("/varz", 2000), 32),
    Case("500 questions without an end", half_questions, 32),
    Case("1000 clients in the history", closed_history, 64),
]
