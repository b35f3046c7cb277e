"""A raw client in one of several accounts, and the configuration of those."""
import collections
import json

from harness import Client, wait_for

Message = collections.namedtuple("Message", "subject sid reply headers body")


def accounts(extra_users="", **blocks):
    """Account A has the user a, and so on. `extra_users` are in account B."""
    lines = [
        f"{name}: {{users: [{{user: {name.lower()}, password: p}}, {extra_users if name == 'B' else ''}], {block}}}"
        for name, block in blocks.items()
    ]
    return "system_account: SYS\naccounts {\nSYS: {}\n" + "\n".join(lines) + "\n}\n"


class User(Client):
    def __init__(self, server, user=None, **options):
        super().__init__(server.port, greet=False)
        self.read_info()
        login = {"user": user, "pass": "p"} if user else {}
        connect = {"verbose": False, "headers": True, "no_responders": True, **login, **options}
        self.send(b"CONNECT " + json.dumps(connect).encode() + b"\r\n")
        self.messages, self.errors = collections.deque(), []
        self.flush()

    def subscribe(self, subject, sid=1, queue=""):
        self.send(f"SUB {subject} {queue} {sid}\r\n".encode())
        self.flush()
        return self

    def publish(self, subject, body=b"x", reply="", headers=None):
        if headers is None:
            self.send(f"PUB {subject} {reply} {len(body)}\r\n".encode() + body + b"\r\n")
            return
        if isinstance(headers, dict):
            headers = ("NATS/1.0\r\n" + "".join(f"{k}: {v}\r\n" for k, v in headers.items()) + "\r\n").encode()
        line = f"HPUB {subject} {reply} {len(headers)} {len(headers) + len(body)}\r\n"
        self.send(line.encode() + headers + body + b"\r\n")

    def read(self):
        """Takes one operation, and returns its verb."""
        verb, *words = self.line().decode().split()
        if verb in ("MSG", "HMSG"):
            data = self.take(int(words.pop()) + 2)[:-2]
            split = int(words.pop()) if verb == "HMSG" else 0
            self.messages.append(Message(words[0], words[1], "".join(words[2:]), data[:split].decode(), data[split:]))
        elif verb == "PING":
            self.send(b"PONG\r\n")
        elif verb == "-ERR":
            self.errors.append(" ".join(words))
        return verb

    def flush(self):
        self.send(b"PING\r\n")
        while self.read() != "PONG":
            pass

    def next(self):
        while not self.messages:
            self.read()
        return self.messages.popleft()

    def received(self, *publishers):
        """All that these have published to it so far, on one server."""
        for client in (*publishers, self):
            client.flush()
        messages = list(self.messages)
        self.messages.clear()
        return messages

    def subjects(self, *publishers):
        return [message.subject for message in self.received(*publishers)]


def request_info(message):
    (line,) = [line for line in message.headers.split("\r\n") if line.lower().startswith("nats-request-info")]
    return json.loads(line.split(":", 1)[1])


def wait_for_path(publisher, subject, subscriber):
    """Until interest has crossed the route. No probe is left afterwards."""

    def arrives():
        publisher.publish(subject, b"probe")
        return subscriber.received(publisher)

    wait_for(arrives, f"interest in {subject}")
    publisher.publish(subject, b"last probe")
    while subscriber.next().body != b"last probe":
        pass
