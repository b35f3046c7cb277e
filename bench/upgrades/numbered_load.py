"""Numbered messages to many subscribers, from a process of its own, which counts what arrives and when."""
import itertools
import multiprocessing
import select
import socket
import ssl
import time
from concurrent.futures import ThreadPoolExecutor
from multiprocessing.connection import Connection
from typing import Any, NamedTuple

CONNECT = b'CONNECT {"verbose":false}\r\n'
CONNECTING_AT_ONCE = 100
HANDSHAKES_AT_ONCE = 8
# What has not arrived after so long a silence is lost.
SETTLE_SECONDS = 1.0


class Waits(NamedTuple):
    """In seconds: the longest time between two arrivals, and the longest way of a message."""
    gap: float
    delay: float


class Counts(NamedTuple):
    sent: int
    lost: int
    duplicated: int
    reconnects: int


class Client:
    """Takes the next port when its connection ends, and subscribes without waiting for INFO: no library is quicker."""

    def __init__(self, ports: list[int], tls: ssl.SSLContext | None, subscriptions: bytes) -> None:
        self.ports, self.tls, self.greeting = itertools.cycle(ports), tls, CONNECT + subscriptions + b"PING\r\n"
        self.connect()

    def connect(self) -> None:
        self.socket, self.rest = socket.socket(), b""
        self.socket.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        self.socket.connect(("127.0.0.1", next(self.ports)))
        if self.tls:
            self.socket = self.tls.wrap_socket(self.socket)
        self.send(self.greeting)

    def send(self, data: bytes) -> None:
        try:
            self.socket.sendall(data)
        except (ConnectionError, ssl.SSLError):
            pass  # the next read finds the end

    def lines(self) -> list[bytes] | None:
        """None at the end of the connection."""
        try:
            data = self.socket.recv(65536)
        except (ConnectionError, ssl.SSLError):
            return None
        *lines, self.rest = (self.rest + data).split(b"\r\n")
        return lines if data else None


class Traffic:
    """One publisher sends `rate` messages a second, to each subscriber in turn, and to each subscription in turn."""

    def __init__(self, ports: list[int], tls: ssl.SSLContext | None, name: bytes, subscribers: int, each: int,
                 rate: int) -> None:
        self.name, self.subscribers, self.each, self.rate = name, subscribers, each, rate
        self.poller = select.epoll()
        self.clients: dict[int, Client] = {}
        self.arrivals = bytearray()  # how often, by number
        self.pongs = self.reconnects = 0
        self.gap = self.delay = 0.0
        self.publisher = self.watch(Client(ports, tls, b""))

        def connect(number: int) -> Client:
            return Client(ports, tls, b"".join(b"SUB %b.%d.%d %d\r\n" % (name, number, i, i) for i in range(each)))

        with ThreadPoolExecutor(HANDSHAKES_AT_ONCE if tls else 1) as pool:
            for first in range(0, subscribers, CONNECTING_AT_ONCE):
                for client in pool.map(connect, range(first, min(first + CONNECTING_AT_ONCE, subscribers))):
                    self.watch(client)
                while self.pongs < len(self.clients):
                    self.receive(1)
        self.last_arrival = time.monotonic()

    def watch(self, client: Client) -> Client:
        self.clients[client.socket.fileno()] = client
        self.poller.register(client.socket, select.EPOLLIN)
        return client

    def receive(self, timeout: float) -> None:
        for descriptor, _ in self.poller.poll(timeout, 256):
            client = self.clients[descriptor]
            lines = client.lines()
            if lines is None:
                self.clients.pop(descriptor).socket.close()
                client.connect()
                self.watch(client)
                self.reconnects += 1
            for line in lines or ():
                if line.startswith(b"#"):
                    self.arrived(*line[1:].split())
                elif line == b"PING":
                    client.send(b"PONG\r\n")
                elif line == b"PONG":
                    self.pongs += 1
                elif line.startswith(b"-ERR"):
                    raise ConnectionError(line.decode())

    def arrived(self, number: bytes, sent_at: bytes) -> None:
        now = time.monotonic()
        self.arrivals[int(number)] += 1
        self.gap, self.delay = max(self.gap, now - self.last_arrival), max(self.delay, now - float(sent_at))
        self.last_arrival = now

    def publish(self, count: int) -> None:
        lines, now = [], time.monotonic()
        for number in range(len(self.arrivals), len(self.arrivals) + count):
            turn, subscriber = divmod(number, self.subscribers)
            body = b"#%d %.6f" % (number, now)
            lines.append(b"PUB %b.%d.%d %d\r\n%b\r\n" % (self.name, subscriber, turn % self.each, len(body), body))
        self.arrivals += bytes(count)
        self.publisher.send(b"".join(lines))

    def serve(self, orders: Connection) -> None:
        begin = time.monotonic()
        for turn in itertools.count():
            due = int((time.monotonic() - begin) * self.rate) - len(self.arrivals)
            if due > 0:
                self.publish(due)
            self.receive(0.001)
            if turn % 10 == 0 and orders.poll():
                if orders.recv() == "finish":
                    break
                orders.send(Waits(max(self.gap, time.monotonic() - self.last_arrival), self.delay))
                self.gap = self.delay = 0.0
        while 0 in self.arrivals and time.monotonic() < self.last_arrival + SETTLE_SECONDS:
            self.receive(0.1)
        sent, lost = len(self.arrivals), self.arrivals.count(0)
        orders.send(Counts(sent, lost, sent - lost - self.arrivals.count(1), self.reconnects))


def run(orders: Connection, *arguments: Any) -> None:
    traffic = Traffic(*arguments)
    orders.send("ready")
    traffic.serve(orders)
    orders.poll(None)  # its connections stay until it is killed


class Load:
    """Runs a Traffic. Its clients begin on the first of the `ports`, with `tls` before the INFO."""

    def __init__(self, ports: list[int], tls: ssl.SSLContext | None, name: str, subscribers: int, each: int,
                 rate: int) -> None:
        self.orders, theirs = multiprocessing.Pipe()
        self.process = multiprocessing.get_context("fork").Process(  # a context cannot be pickled
            target=run, args=(theirs, ports, tls, name.encode(), subscribers, each, rate), daemon=True)
        self.process.start()
        theirs.close()
        self.orders.recv()

    def waits(self) -> Waits:
        """Since the last call."""
        self.orders.send("waits")
        return Waits(*self.orders.recv())

    def finish(self) -> Counts:
        self.orders.send("finish")
        return Counts(*self.orders.recv())

    def close(self) -> None:
        self.process.kill()
        self.process.join()
