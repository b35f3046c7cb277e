"""What strangers may do to the monitoring port while clients must not wait."""
import collections
import json
import os
import select
import signal
import socket
import threading
import time

import harness
import hostile_stage
from harness import Client, wait_for
from hostile_stage import THREAD_SANITIZED, WAIT_SECONDS_MAX, sized
from monitored import MEMBERS, raw, read_all

HEAD_SECONDS = 5  # for the head of a request


class Witness(hostile_stage.Witness):
    """A client that pings all the time."""

    def __init__(self, server, timed):
        self.client = Client(server.port)
        super().__init__(timed)

    def exchange(self):
        self.client.ping()

    def close(self):
        self.client.close()

    def stop(self):
        super().stop()
        self.check()


def test_slow_heads(monitored, timed):
    """A hundred that never finish a request: whoever asks gets its answer, and they are let go."""
    server = monitored()
    witness = Witness(server, timed)
    fds = server.fds()
    slow = []

    def served_beside_them():
        """Not only when they have been given up, which they also are while the machine stands still."""
        for sock in slow:
            sock.close()
        slow[:] = [raw(server) for _ in range(100)]
        for sock in slow:
            sock.sendall(b"GET /varz HTTP/1.1\r\nHost:")
        assert server.json("/varz")["connections"] == 1, "varz"
        return len(select.select(slow, [], [], 0)[0]) < len(slow)  # the oldest make room for others

    wait_for(served_beside_them, "no answer before all slow ones were given up")
    for _ in range(HEAD_SECONDS * 2 + 2):
        for sock in slow:
            try:
                sock.sendall(b" ")
            except OSError:
                pass
        time.sleep(0.5)
    wait_for(lambda: server.fds() <= fds, f"{server.fds()} descriptors instead of {fds}")
    for sock in slow:
        sock.close()
    witness.stop()
    print(f"worst PONG {witness.worst * 1000:.0f} ms")


def test_no_readers(monitored, timed):
    """Large answers that nobody reads cost a bounded amount of memory, and nobody else's time."""
    server = monitored(env=harness.countable_memory())
    clients = [Client(server.port, greet=False) for _ in range(500)]
    name = json.dumps("n" * 3000).encode()
    for client in clients:
        client.send(b"CONNECT {" + MEMBERS + b',"name":' + name + b"}\r\nPING\r\n")
    for client in clients:
        client.until(b"PONG\r\n")
    witness = Witness(server, timed)
    before = server.rss()
    idle = []
    for _ in range(6 if THREAD_SANITIZED else 60):  # the bounds that 60 reach concern only one thread
        sock = raw(server)
        sock.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, 4096)
        sock.sendall(b"GET /connz HTTP/1.1\r\nHost: h\r\n\r\n" * 50)
        idle.append(sock)
    time.sleep(1)
    assert server.get("/healthz").status == 200, "not healthy"
    grown = server.rss() - before
    assert grown < 200 << 20, f"{grown >> 20} MiB"
    for sock in idle[:len(idle) // 2]:
        sock.close()
    wait_for(lambda: answers(server), "nothing but refusals")  # until the rest is given up
    assert server.json("/connz")["total"] == 501, "connz"
    witness.stop()
    for client in clients:
        client.close()
    server.signal(signal.SIGTERM)
    assert server.wait() == 0, "those who read nothing keep the server from ending"
    for sock in idle:
        sock.close()
    print(f"{grown >> 20} MiB, worst PONG {witness.worst * 1000:.0f} ms")


def test_garbage(monitored, timed):
    server = monitored()
    witness = Witness(server, timed)
    pieces = [b"\0" * 100000, b"\n" * 1000, os.urandom(100000), b"GET /" + b"a" * 100000,
              b"GET / HTTP/1.1\r\n" + b"A: b\r\n" * 50000, b"\x16\x03\x01\x02\x00\x01\x00\x01\xfc",
              b"CONNECT {}\r\nPING\r\n", b"GET /varz HTTP/1.1\r\nHost: h\r\n" + b"\r" * 20000,
              b"POST / HTTP/1.1\r\nHost: h\r\nContent-Length: 999999999\r\n\r\n" + b"x" * 100000,
              b"GET /connz?" + b"a=b&" * 3000 + b" HTTP/1.1\r\nHost: h\r\n\r\n"]
    fds = server.fds()
    for piece in pieces * 5:
        with raw(server) as sock:
            try:
                sock.sendall(piece)
                sock.shutdown(socket.SHUT_WR)
                read_all(sock)
            except ConnectionError:
                pass
    for _ in range(200):  # asks, and is gone before the answer
        with raw(server) as sock:
            sock.sendall(b"GET /connz?subs=1 HTTP/1.1\r\nHost: h\r\n\r\n")
            sock.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, b"\1\0\0\0\0\0\0\0")
    wait_for(lambda: answers(server), "nothing but refusals")
    assert server.json("/connz")["num_connections"] == 1, "connz"
    wait_for(lambda: server.fds() <= fds, f"{server.fds()} descriptors instead of {fds}")
    witness.stop()
    print(f"worst PONG {witness.worst * 1000:.0f} ms")


def answers(server):
    """Whether the flood is over: while it lasts a newcomer may be turned away."""
    try:
        return server.get("/connz").status == 200
    except ConnectionError:
        return False


def test_endless_questions(monitored, timed):
    """Those who ask all the time, as fast as they can, slow down nobody else by much."""
    server = monitored("--shards", "2")
    clients = [Client(server.port) for _ in range(sized(1000, 600))]
    witness = Witness(server, timed)
    stopping = threading.Event()
    answers = []

    def ask():
        while not stopping.is_set():
            answers.append(server.get("/connz?limit=10").status)

    threads = [threading.Thread(target=ask) for _ in range(8)]
    for thread in threads:
        thread.start()
    try:
        if timed:
            time.sleep(2 * WAIT_SECONDS_MAX)  # long enough to exceed its bound
        wait_for(lambda: len(answers) >= 5 * len(threads), "too few answers")
    finally:
        stopping.set()
    for thread in threads:
        thread.join()
    witness.stop()
    assert set(answers) == {200}, collections.Counter(answers)
    for client in clients:
        client.close()
    print(f"{len(answers)} answers, worst PONG {witness.worst * 1000:.0f} ms")
