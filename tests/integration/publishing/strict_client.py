"""A JetStream client that fails on any malformed protocol line, header block or JSON body."""
import collections
import json
import re

from harness import Client

Message = collections.namedtuple("Message", "subject sid reply status headers body")
LINE = re.compile(rb"MSG ([^ ]+) ([^ ]+)(?: +([^ ]+))? +()(\d+)|HMSG ([^ ]+) ([^ ]+)(?: +([^ ]+))? +(\d+) (\d+)")
HEADERS = re.compile(rb"NATS/1\.0([^\r\n]*)\r\n((?:[\w-]+: [^\r\n]*\r\n)*)\r\n")


class StrictClient(Client):
    """Subscribed to `in.>`. Messages that nobody has waited for collect in `received`."""

    def __init__(self, port, **login):
        super().__init__(port, greet=False)
        self.read_info()
        options = json.dumps({"verbose": False, "headers": True, "no_responders": True, **login})
        self.send(f"CONNECT {options}\r\nSUB in.> in\r\n".encode())
        self.received = []
        self.errors = []
        self.requests = 0

    def subscribe(self, subject, sid):
        self.send(f"SUB {subject} {sid}\r\n".encode())

    def publish(self, subject, reply="", body="", headers=None, status=""):
        data = (body if isinstance(body, str) else json.dumps(body)).encode()
        line = f"PUB {subject} {reply}"
        if headers or status:
            fields = "".join(f"{name}: {value}\r\n" for name, value in (headers or {}).items())
            block = f"NATS/1.0{status}\r\n{fields}\r\n".encode()
            line, data = f"H{line} {len(block)}", block + data
        self.send(f"{line} {len(data)}\r\n".encode() + data + b"\r\n")

    def _read(self):
        line = self.line()
        if line == b"PING":
            self.send(b"PONG\r\n")
        elif line.startswith(b"-ERR"):
            self.errors.append(line.decode())
        elif not line.startswith(b"INFO"):
            match = LINE.fullmatch(line)
            assert match, line
            subject, sid, reply, split, size = match.groups(b"")[:5] if match[1] else match.groups(b"")[5:]
            block = self.take(int(split or 0))
            body = self.take(int(size) - len(block)).decode()
            assert self.take(2) == b"\r\n"
            parsed = HEADERS.fullmatch(block or b"NATS/1.0\r\n\r\n")
            assert parsed, block
            headers = dict(field.split(": ", 1) for field in parsed[2].decode().split("\r\n")[:-1])
            self.received.append(Message(subject.decode(), sid.decode(), reply.decode(), parsed[1].decode().strip(),
                                         headers, json.loads(body) if body.startswith("{") else body))

    def wait(self, **fields):
        """Takes the first message with these fields."""
        index = 0
        while True:
            while index == len(self.received):
                self._read()
            if all(getattr(self.received[index], name) == value for name, value in fields.items()):
                return self.received.pop(index)
            index += 1

    def request(self, subject, body="", headers=None, status=""):
        self.requests += 1
        self.publish(subject, f"in.{self.requests}", body, headers, status)
        return self.wait(subject=f"in.{self.requests}")

    def api(self, operation, body=""):
        """The body of a successful response."""
        response = self.request("$JS.API." + operation, body)
        assert not response.status and "error" not in response.body, (operation, response)
        return response.body

    def stream(self, name, verb="CREATE", **config):
        return self.api(f"STREAM.{verb}.{name}", {"name": name, **config})
