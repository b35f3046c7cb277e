"""The client of the demo: the least that the tour needs. It never reconnects and never repeats a request."""
import collections
import json
import socket
import ssl
from typing import Any, NamedTuple

from demo_server import WAIT_SECONDS


class Message(NamedTuple):
    subject: str
    sid: str
    reply: str
    header: str
    body: str


class DemoError(Exception):
    pass


class Disconnected(DemoError):
    pass


def expect(condition: object, what: str) -> None:
    if not condition:
        raise DemoError("check failed: " + what)


class Client:
    """One connection: lines out, messages in."""

    def __init__(self, port: int, tls: ssl.SSLContext | None = None) -> None:
        self.socket = socket.create_connection(("127.0.0.1", port), WAIT_SECONDS)
        self.socket.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        self.stream = self.socket.makefile("rb")
        self.info = json.loads(self.stream.readline().split(b" ", 1)[1])
        if tls:
            self.stream.close()
            self.socket = tls.wrap_socket(self.socket, server_hostname="127.0.0.1")
            self.stream = self.socket.makefile("rb")
        self.early: collections.deque[Message] = collections.deque()  # came while waiting for a PONG
        options = {"verbose": False, "headers": True, "no_responders": True, "lang": "demo"}
        self.send("CONNECT " + json.dumps(options))
        self.sync()

    def send(self, line: str) -> None:
        self.socket.sendall(line.encode() + b"\r\n")

    def subscribe(self, subject: str, sid: int | str, queue: str = "") -> None:
        self.send(" ".join(word for word in ("SUB", subject, queue, str(sid)) if word))

    def publish(self, subject: str, text: str, reply: str = "") -> None:
        head = " ".join(word for word in ("PUB", subject, reply) if word)
        self.send(f"{head} {len(text.encode())}\r\n{text}")

    def sync(self) -> None:
        """Returns when the server has worked through everything sent so far."""
        self.send("PING")
        while message := self._read():
            self.early.append(message)

    def request(self, subject: str, text: str) -> Any:
        """The JSON reply."""
        self.subscribe("_INBOX.request", "request")
        self.publish(subject, text, reply="_INBOX.request")
        message = self.receive()
        expect(message.body, f"a reply to {subject}, not {message.header.strip()}")
        reply = json.loads(message.body)
        expect("error" not in reply, f"the reply {reply}")
        return reply

    def receive(self) -> Message:
        message = self.early.popleft() if self.early else self._read()
        if message is None:
            raise DemoError("a PONG without a PING")
        return message

    def _read(self) -> Message | None:
        """The next message, or None for a PONG."""
        while True:
            line = self.stream.readline().decode()
            words = line.split()
            if not words:
                raise Disconnected("the server closed the connection")
            if words[0] == "PONG":
                return None
            if words[0] == "PING":
                self.send("PONG")
            elif words[0] == "INFO":
                self.info = json.loads(line.split(" ", 1)[1])
            elif words[0] == "-ERR":
                raise DemoError("the server answered " + line.strip())
            elif words[0] in ("MSG", "HMSG"):
                return self._read_message(words)

    def _read_message(self, words: list[str]) -> Message:
        header_bytes = int(words.pop(-2)) if words[0] == "HMSG" else 0
        total = int(words[-1])
        payload = self.stream.read(total + 2)[:total]
        return Message(words[1], words[2], words[3] if len(words) > 4 else "",
                       payload[:header_bytes].decode(), payload[header_bytes:].decode())
