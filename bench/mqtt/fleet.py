"""Devices with persistent sessions, each with a connection and one QoS 1 filter of its own."""
import collections
import dataclasses
import pathlib
import selectors
import socket
import struct
import sys
import time
from collections.abc import Callable
from typing import Self

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[2] / "tests" / "interop"))
import mqtt_packets as mqtt

DEADLINE_SECONDS = 60  # of each step
RETRY_SECONDS = 1
SUBSCRIBING_AT_ONCE = 200
PUBLISHES_IN_FLIGHT = 500


class Failed(Exception):
    """The broker did not do what was asked, or not in time."""


@dataclasses.dataclass
class Device:
    number: int
    port: int = 0
    connection: socket.socket | None = None
    input: bytes = b""


class Fleet:
    """A device that is refused tries again after a second."""

    def __init__(self, numbers: range, ports: list[int]) -> None:
        self.devices = [Device(number) for number in numbers]
        self.ports = ports
        self.selector = selectors.DefaultSelector()
        self.retries: collections.deque[tuple[float, Device]] = collections.deque()
        self.connected: set[int] = set()
        self.subscribed: set[int] = set()
        self.served: set[int] = set()
        self.last_connack = 0.0
        self.refusals = self.duplicates = 0

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        self.drop_all()
        self.selector.close()

    def subscribe(self) -> None:
        waiting = list(self.devices)

        def count() -> int:
            while waiting and len(self.devices) - len(waiting) - len(self.subscribed) < SUBSCRIBING_AT_ONCE:
                device = waiting.pop()
                self.dial(device, self.ports[device.number % len(self.ports)])
            return len(self.subscribed)

        self.run_until_all(count, "subscribed")

    def drop_all(self) -> None:
        for device in self.devices:
            self.drop(device)

    def publish_to_each(self) -> None:
        with socket.create_connection(("127.0.0.1", self.ports[0]), DEADLINE_SECONDS) as publisher, \
                publisher.makefile("rb") as answers:
            publisher.sendall(mqtt.connect("publisher"))
            if answers.read(4) != b"\x20\2\0\0":
                raise Failed("the publisher was refused")
            for first in range(0, len(self.devices), PUBLISHES_IN_FLIGHT):
                batch = list(enumerate(self.devices[first:first + PUBLISHES_IN_FLIGHT], 1))
                publisher.sendall(b"".join(mqtt.publish(f"device/{device.number}/command", b"%d" % device.number, 1, i)
                                           for i, device in batch))
                if answers.read(4 * len(batch)) != b"".join(b"\x40\2" + i.to_bytes(2) for i, _ in batch):
                    raise Failed("a publish was not acknowledged")

    def reconnect(self) -> tuple[float, float]:
        """All at once, each to another member. Returns the seconds until the last CONNACK and the last message."""
        self.refusals = 0
        begin = time.monotonic()
        for device in self.devices:
            self.dial(device, self.ports[(device.number + 1) % len(self.ports)])
            if device.number % 100 == 0:
                self.poll(0)  # a broker waits only so long for CONNECT
        self.run_until_all(lambda: min(len(self.served), len(self.connected)), "got their message")
        return self.last_connack - begin, time.monotonic() - begin

    def run_until_all(self, count: Callable[[], int], what: str) -> None:
        deadline = time.monotonic() + DEADLINE_SECONDS
        while (done := count()) < len(self.devices):
            if time.monotonic() > deadline:
                raise Failed(f"{done:,} of {len(self.devices):,} {what} within {DEADLINE_SECONDS} s, "
                             f"with {self.refusals:,} refusals")
            self.poll(0.05)

    def poll(self, seconds: float) -> None:
        while self.retries and self.retries[0][0] < time.monotonic():
            device = self.retries.popleft()[1]
            self.dial(device, device.port)
        for key, events in self.selector.select(seconds):
            try:
                self.serve(key.data, events)
            except ConnectionError:
                self.refusals += 1
                self.drop(key.data)
                self.retries.append((time.monotonic() + RETRY_SECONDS, key.data))

    def dial(self, device: Device, port: int) -> None:
        device.port, device.input = port, b""
        device.connection = socket.socket(type=socket.SOCK_STREAM | socket.SOCK_NONBLOCK)
        # A reset leaves no port in TIME_WAIT.
        device.connection.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, struct.pack("ii", 1, 0))
        device.connection.connect_ex(("127.0.0.1", port))
        self.selector.register(device.connection, selectors.EVENT_WRITE, device)

    def drop(self, device: Device) -> None:
        if device.connection:
            self.selector.unregister(device.connection)
            device.connection.close()
        device.connection = None
        self.connected.discard(device.number)

    def serve(self, device: Device, events: int) -> None:
        assert device.connection
        if events & selectors.EVENT_WRITE:
            device.connection.sendall(mqtt.connect(f"device{device.number}", clean=False))
            self.selector.modify(device.connection, selectors.EVENT_READ, device)
            return
        if not (data := device.connection.recv(4096)):
            raise ConnectionError
        packets, device.input = mqtt.split(device.input + data)
        for first, body in packets:
            if answer := self.answer(device.number, first >> 4, body):
                device.connection.sendall(answer)

    def answer(self, number: int, kind: int, body: bytes) -> bytes:
        if kind == mqtt.CONNACK and body[1] == 0:
            self.connected.add(number)
            self.last_connack = time.monotonic()
            if number not in self.subscribed:
                return bytes(mqtt.subscribe(f"device/{number}/#", 1))
            if body[0] != 1:
                raise Failed(f"the session of device {number} is lost")
        elif kind == mqtt.SUBACK and body[2] == 1:
            self.subscribed.add(number)
        elif kind == mqtt.PUBLISH:
            rest = body[2 + int.from_bytes(body[:2]):]
            if rest[2:] != b"%d" % number:
                raise Failed(f"device {number} got {body!r}")
            self.duplicates += number in self.served
            self.served.add(number)
            return b"\x40\2" + rest[:2]
        else:
            raise ConnectionRefusedError
        return b""
