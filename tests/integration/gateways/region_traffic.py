"""Clients on every server and in two accounts that publish, subscribe and ask, with a record of what arrives."""
import collections
import json
import math
import select
import time

from account_user import User
from harness import PATIENCE_SECONDS, expect_delivery

ACCOUNTS = ("a", "b")
GROUPS = ("job", "request")
BURST = 2  # messages of each kind from each client in a round


class Participant(User):
    """Both accounts use the same subjects, so that a leak would show."""

    def __init__(self, server, account, groups):
        super().__init__(server, account)
        self.server, self.account, self.pid = server, account, server.pid
        self.name = f"{server}-{account}"
        self.subscribe("plain.*", "plain").subscribe(f"answer.{server}.*", "answer")
        for group in groups:
            self.subscribe(f"{group}.*", group, f"{group}s")

    def fileno(self):
        return self.sock.fileno()


class Traffic:
    """`members` has the servers of each queue group, by account and group."""

    def __init__(self, servers, members):
        self.servers, self.members = servers, members
        self.clients = {}
        self.sent = 0
        self.seen = set()  # (kind, message, receiver); for the kinds that one client gets, without the receiver
        self.latest = {}
        self.epoch = 0
        # By account and group: the last number that may be on its way to a member that has left. Such a message
        # is passed on, by nats-server too, and later ones can overtake it.
        self.passed_on_until = {}

    def close(self):
        for client in self.clients.values():
            client.close()

    def links_have_closed(self):
        """A new link may lead to another server, and overtake what the old one's server has not yet passed on."""
        self.epoch += 1

    def connect(self):
        """Follows kills and restarts."""
        for server in self.servers:
            for account in ACCOUNTS:
                client = self.clients.get((server, account))
                groups = [group for group in GROUPS if server in self.members[account, group]]
                if client and (client.pid != server.pid or not server.alive()):
                    self.clients.pop((server, account)).close()
                    self.passed_on_until |= {(account, group): math.inf for group in groups}
                if server.alive() and (server, account) not in self.clients:
                    self.clients[server, account] = Participant(server, account, groups)

    def send_round(self):
        """Returns the arrivals that are due if all servers are connected."""
        due = set()
        for client in self.clients.values():
            for _ in range(BURST):
                self.sent += 1
                body = json.dumps([self.sent, self.epoch, client.account, client.server.name]).encode()
                headers = {"Number": self.sent} if self.sent % 2 else None
                client.publish(f"plain.{self.sent % 7}", body, headers=headers)
                client.publish(f"job.{self.sent % 7}", body, headers=headers)
                client.publish(f"request.{self.sent % 7}", body, f"answer.{client.server}.{self.sent}", headers)
                due |= {(kind, body, "") for kind in (*GROUPS, "answer")}
                due |= {("plain", body, one.name) for one in self.clients.values() if one.account == client.account}
        return due

    def receive(self, seconds):
        for client in select.select(list(self.clients.values()), [], [], seconds)[0]:
            client.read()
        for client in self.clients.values():
            while client.buffer:
                client.read()
            assert not client.errors, f"{client.name}: {client.errors}"
            while client.messages:
                self._audit(client, client.messages.popleft())

    def _audit(self, client, message):
        def expect(condition, why):
            expect_delivery(condition, condition or f"{client.name} got {message}, {why}")

        if message.headers.startswith("NATS/1.0 503"):
            return
        kind = message.sid
        number, epoch, account, source = json.loads(message.body)
        expect(account == client.account, "which is of another account")
        arrival = (kind, message.body, client.name if kind == "plain" else "")
        expect(arrival not in self.seen, "which had been delivered before")
        self.seen.add(arrival)
        if kind == "answer":  # several services answer, so these have no order
            expect(message.subject == f"answer.{source}.{number}", "which answers another request")
            return
        expect((f"Number: {number}" in message.headers) == bool(number % 2), "whose headers are wrong")
        flow = (kind, source, epoch, client.name)
        latest = self.latest.get(flow, 0)
        expect(latest < number or number <= self.passed_on_until.get((account, kind), 0), f"after number {latest}")
        self.latest[flow] = max(latest, number)
        if kind == "request":
            expect(message.reply == f"answer.{source}.{number}", "whose reply subject is wrong")
            client.publish(message.reply, message.body)

    def _collect(self, due, seconds):
        """Returns what is still missing."""
        deadline = time.monotonic() + seconds
        while (due := due - self.seen) and time.monotonic() < deadline:
            self.receive(0.02)
        return due

    def run(self, rounds):
        """During faults, when messages may be lost."""
        self.connect()
        for _ in range(rounds):
            self._collect(self.send_round(), 0.04)

    def expect_complete(self):
        """Interest takes a moment to spread. When three rounds in a row were complete, the next ones must be."""
        self.connect()
        begin, complete = time.monotonic(), 0
        while complete < 3:
            missing = self._collect(self.send_round(), 0.3 + (time.monotonic() - begin) / 5)
            complete = 0 if missing else complete + 1
            assert complete or time.monotonic() < begin + PATIENCE_SECONDS, f"no recovery: {summary(missing)}"
        self.passed_on_until = {key: min(last, self.sent) for key, last in self.passed_on_until.items()}
        missing = self._collect(self.send_round() | self.send_round(), PATIENCE_SECONDS)
        expect_delivery(not missing, f"lost with all servers connected: {summary(missing)}")


def summary(missing):
    counts = collections.Counter(
        f"{kind} of {'-'.join(json.loads(body)[:1:-1])}{receiver and ' to ' + receiver}"
        for kind, body, receiver in missing)
    return dict(sorted(counts.items()))
