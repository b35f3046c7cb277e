"""A JetStream client for the storage tests, and a description of all that an account has stored."""
import collections
import hashlib
import json

from harness import Client

Message = collections.namedtuple("Message", "subject reply headers body")

# These depend on the time, the version, the leader or the connected clients, not on the store.
VOLATILE = {"ts", "last_active", "pause_remaining", "push_bound", "num_waiting", "pinned_client_id", "pinned_ts",
            "cluster", "_nats.ver", "_nats.level"}


def stable(value):
    if isinstance(value, dict):
        return {key: stable(item) for key, item in value.items() if key not in VOLATILE}
    if isinstance(value, list):
        return [stable(item) for item in value]
    return value


class StoreClient(Client):
    def __init__(self, port, user=None):
        super().__init__(port, greet=False)
        self.read_info()
        options = {"verbose": False, "headers": True, "no_responders": True}
        if user:
            options |= {"user": user, "pass": user}
        self.send(b"CONNECT %b\r\nSUB inbox 1\r\n" % json.dumps(options).encode())
        self.ping()

    def receive(self):
        while (words := self.line().decode().split()) == ["PING"]:
            self.send(b"PONG\r\n")
        assert words[0] in ("MSG", "HMSG"), words
        payload = self.take(int(words.pop()) + 2)[:-2].decode()
        split = int(words.pop()) if words[0] == "HMSG" else 0
        return Message(words[1], "".join(words[3:]), payload[:split], payload[split:])

    def publish(self, subject, body="", headers=None, reply="inbox"):
        head = "".join(f"{name}: {value}\r\n" for name, value in (headers or {}).items())
        head = head and f"NATS/1.0\r\n{head}\r\n"
        line = f"HPUB {subject} {reply} {len(head)}" if head else f"PUB {subject} {reply}"
        self.send(f"{line} {len((head + body).encode())}\r\n{head}{body}\r\n".encode())

    def request(self, subject, body="", headers=None):
        self.publish(subject, body, headers)
        return self.receive()

    def put(self, subject, body="", headers=None):
        ack = json.loads(self.request(subject, body, headers).body)
        assert "error" not in ack, (subject, ack)
        return ack

    def try_api(self, operation, **fields):
        return json.loads(self.request("$JS.API." + operation, json.dumps(fields) if fields else "").body)

    def api(self, operation, **fields):
        response = self.try_api(operation, **fields)
        assert "error" not in response, (operation, response)
        return response

    def add_stream(self, name, **config):
        if not config.keys() & {"mirror", "sources", "subjects"}:
            config["subjects"] = [name + ".>"]
        return self.api("STREAM.CREATE." + name, name=name, **config)

    def add_consumer(self, stream, name, **config):
        config = {"name": name, "durable_name": name, "ack_policy": "explicit", **config}
        return self.api(f"CONSUMER.CREATE.{stream}.{name}", stream_name=stream, config=config)

    def pull(self, stream, consumer, **fields):
        return self.request(f"$JS.API.CONSUMER.MSG.NEXT.{stream}.{consumer}", json.dumps({"batch": 1, **fields}))

    def count(self, stream):
        return self.api("STREAM.INFO." + stream)["state"]["messages"]

    def messages(self, stream):
        found = []
        for _ in range(self.count(stream)):
            sequence = found[-1]["seq"] + 1 if found else 1
            message = self.api("STREAM.MSG.GET." + stream, seq=sequence, next_by_subj=">")["message"]
            if len(message.get("data", "")) > 200:
                message["data"] = hashlib.sha256(message["data"].encode()).hexdigest()
            found.append(message)
        return found

    def contents(self):
        """The file streams of the account by name, with their messages and consumers."""
        found = {}
        for info in self.api("STREAM.LIST")["streams"]:
            name = info["config"]["name"]
            if info["config"]["storage"] == "file":
                consumers = self.api("CONSUMER.LIST." + name)["consumers"]
                found[name] = {key: stable(info[key]) for key in ("config", "created", "state")} | {
                    "messages": self.messages(name), "consumers": [stable(one) for one in consumers]}
        return found
