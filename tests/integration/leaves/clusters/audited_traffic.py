"""Clients on every server and in every account that publish, subscribe and ask, with a record of what arrives."""
import collections
import json
import select
import time

from linked_clusters import ACCOUNTS, SIZE

from account_user import User
from harness import PATIENCE_SECONDS, expect_delivery

# A round has this many messages of each kind from each client.
BURST = 3


class Participant(User):
    """Subscribes to all plain messages. It may also be in a queue group for jobs, and in one that answers."""

    def __init__(self, server, account, groups):
        super().__init__(server, account, **{"pass": account})
        self.server, self.account, self.pid = server, account, server.pid
        self.name = f"{server}-{account}"
        self.subscribe("plain.*", 1)
        self.subscribe(f"answer.{server}", 2)  # the same subject in both accounts, so that a leak would show
        if "jobs" in groups:
            self.subscribe("job.*", 3, "workers")
        if "requests" in groups:
            self.subscribe("request.*", 4, "service")

    def fileno(self):
        return self.sock.fileno()


class Traffic:
    """`servers` are the hubs, then the leaves. `groups` says in which queue groups each client is."""

    def __init__(self, servers, groups):
        self.servers, self.groups = servers, groups
        self.clients = {}
        self.rounds = 0
        self.seen = set()  # (kind, message, receiver); for the kinds that one client gets, without the receiver
        self.repeatable = set()  # arrivals that may happen twice

    def close(self):
        for client in self.clients.values():
            client.close()

    def connect(self):
        """Follows kills and restarts."""
        for server in self.servers:
            for account in ACCOUNTS:
                client = self.clients.get((server, account))
                if client and (client.pid != server.pid or not server.alive()):
                    self.clients.pop((server, account)).close()
                if server.alive() and (server, account) not in self.clients:
                    self.clients[server, account] = Participant(server, account, self.groups[account, server.name])

    def send_round(self):
        """Returns the arrivals that are due if all servers are connected."""
        self.rounds += 1
        due = set()
        for client in self.clients.values():
            for number in range(BURST):
                body = json.dumps([self.rounds, client.account, client.server.name, number]).encode()
                headers = {"Number": number} if number % 2 else None
                client.publish(f"plain.{number}", body, headers=headers)
                client.publish(f"job.{number}", body, headers=headers)
                client.publish(f"request.{number}", body, f"answer.{client.server}", headers)
                due |= {(kind, body, "") for kind in ("job", "request", "answer")}
                due |= {("plain", body, one.name) for one in self.clients.values() if one.account == client.account}
        return due

    def receive(self, seconds):
        for client in select.select(list(self.clients.values()), [], [], seconds)[0]:
            client.read()
            while client.buffer:
                client.read()
        for client in self.clients.values():
            assert not client.errors, f"{client.name}: {client.errors}"
            while client.messages:
                self._audit(client, client.messages.popleft())

    def _audit(self, client, message):
        if message.headers.startswith("NATS/1.0 503"):
            return
        kind = message.subject.split(".")[0]
        _, account, _, number = json.loads(message.body)
        expect_delivery(account == client.account, f"{client.name} got {message} of another account")
        expect_delivery(kind == "answer" or (f"Number: {number}" in message.headers) == bool(number % 2),
                        f"{client.name} got {message} with wrong headers")
        arrival = (kind, message.body, client.name if kind == "plain" else "")
        if arrival in self.seen:
            expect_delivery(arrival in self.repeatable, f"{client.name} got {message}, which had been delivered before")
            self.repeatable.remove(arrival)
        self.seen.add(arrival)
        if kind == "request":
            client.publish(message.reply, message.body)

    def allow_repeats(self, first_round):
        """A leaf's client may get once more the plain messages that a hub's client has published since that round."""
        self.repeatable |= {
            ("plain", json.dumps([sent, account, hub.name, number]).encode(), f"{leaf}-{account}")
            for sent in range(first_round, self.rounds + 1) for account in ACCOUNTS for number in range(BURST)
            for hub in self.servers[:SIZE] for leaf in self.servers[SIZE:]}

    def _collect(self, due, seconds):
        """Returns what is still missing."""
        deadline = time.monotonic() + seconds
        while (due := due - self.seen) and time.monotonic() < deadline:
            self.receive(0.02)
        return due

    def run(self, seconds):
        """During faults, when messages may be lost."""
        deadline = time.monotonic() + seconds
        while time.monotonic() < deadline:
            self.connect()
            self.send_round()
            pause = time.monotonic() + 0.05
            while (left := pause - time.monotonic()) > 0:
                self.receive(left)

    def expect_complete(self):
        """Interest takes a moment to spread. When three rounds in a row were complete, the next ones must be."""
        self.connect()
        deadline, complete = time.monotonic() + PATIENCE_SECONDS, 0
        while complete < 3:
            missing = self._collect(self.send_round(), 0.3)
            complete = 0 if missing else complete + 1
            assert complete or time.monotonic() < deadline, f"delivery does not recover: {summary(missing)}"
        missing = self._collect(self.send_round() | self.send_round(), PATIENCE_SECONDS)
        expect_delivery(not missing, f"lost with all servers connected: {summary(missing)}")


def summary(missing):
    counts = collections.Counter(
        f"{kind} of {'-'.join(json.loads(body)[2:0:-1])}{receiver and ' to ' + receiver}"
        for kind, body, receiver in missing)
    return dict(sorted(counts.items()))
