"""A connection that speaks the JetStream API, and returns answers without what differs from run to run."""
import json
import re

import roaming  # noqa: F401  (first: leads to the others)
from harness import Client

VARYING = ("created", "ts", "time", "first_ts", "last_ts", "last_active", "leader")
# Before the first message nats-server may report a first sequence of 0 or 1, and a deleted message 0.
UNUSED_STREAM = ("first_seq", "deleted", "num_deleted")
DELIVERY_TIME = re.compile(r"\.\d{19}\.")


def comparable(value):
    if isinstance(value, dict):
        ignored = VARYING + (UNUSED_STREAM if value.get("last_seq") == 0 else ())
        return {name: comparable(member) for name, member in value.items() if name not in ignored}
    return [comparable(member) for member in value] if isinstance(value, list) else value


class StreamTalk:
    """One request at a time to one server. A message is a dict of `subject`, `reply`, `headers` and `body`."""

    def __init__(self, server):
        self.server = server
        self.sid = 0
        self._connect()

    def _connect(self):
        self.client = Client(self.server.port, greet=False)
        self.client.read_info()
        self.client.send(b'CONNECT {"verbose":false,"headers":true,"no_responders":true}\r\n')

    def close(self):
        self.client.close()

    def restart(self):
        self.close()
        self.server.end(seconds=30)
        self.server.start()
        self._connect()

    def _send(self, subject, body, headers=None):
        body = body if isinstance(body, str) else json.dumps(body)
        self.sid += 1
        inbox = f"_INBOX.{self.sid}"
        text = f"UNSUB {self.sid - 1}\r\nSUB {inbox} {self.sid}\r\n"
        if headers:
            block = "NATS/1.0\r\n" + "".join(f"{name}: {value}\r\n" for name, value in headers.items()) + "\r\n"
            text += f"HPUB {subject} {inbox} {len(block)} {len(block + body)}\r\n{block}{body}\r\n"
        else:
            text += f"PUB {subject} {inbox} {len(body)}\r\n{body}\r\n"
        self.client.send(text.encode())

    def _receive(self):
        while (line := self.client.line().decode()).startswith(("PING", "INFO")):
            self.client.send(b"PONG\r\n")
        verb, subject, sid, *rest = line.split()
        data = self.client.take(int(rest.pop()) + 2)[:-2].decode()
        assert int(sid) == self.sid, f"one answer too many: {line} {data}"
        split = int(rest.pop()) if verb == "HMSG" else 0
        return {"subject": "" if subject.startswith("_INBOX.") else subject,
                "reply": DELIVERY_TIME.sub(".0.", "".join(rest)),  # neither server reads the time in an ack
                "headers": [one for one in data[:split].split("\r\n") if one and not one.startswith("Nats-Time-Stamp")],
                "body": data[split:]}

    def request(self, subject, body="", headers=None):
        """The JSON of the answer, or the message if it has none."""
        self._send(subject, body, headers)
        message = self._receive()
        return comparable(json.loads(message["body"])) if message["body"].startswith("{") else message

    def batch(self, subject, body, count):
        """So many messages, or fewer and the status that ends them."""
        self._send(subject, body)
        messages = []
        while len(messages) < count:
            messages.append(self._receive())
            if "".join(messages[-1]["headers"]).startswith("NATS/1.0 "):
                break
        return messages
