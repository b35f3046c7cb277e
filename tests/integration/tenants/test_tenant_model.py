"""Random accounts in a cluster: each message arrives where the model of tenancy.py says, and nowhere else.

After every change the same probes are published until interest has spread and all arrive. Then they are published
once more, and none may be missing. A message in a place that the model does not name fails the test at any time.
`--full` runs more seeds and changes; `--seed` one of them. With `--is-reference` nats-server checks the model.
"""
import collections
import contextlib
import dataclasses
import itertools
import json
import random
import select
import time

import pytest

import random_tenancy
import tenancy
from deployments import Connection, Operator, Static, cluster_blocks
from fresh_seeds import seeds
from harness import wait_for
from random_tenancy import API, ECHO, NAMES
from replicated import ROUTES_PER_PEER, working_routes
from server_process import PATIENCE_SECONDS, WrongDelivery

PROBES = 150
STORED = "a.>"  # by the stream S of each account
Client = collections.namedtuple("Client", "account user member")
# `name` is its sid. A queue group has that name too, and one member on each server.
Subscription = collections.namedtuple("Subscription", "name clients filter")
Probe = collections.namedtuple("Probe", "client subject asks")
# It gets one copy, as one of the (subscription, subject) in `choices`.
Place = collections.namedtuple("Place", "choices required")
ANSWER = "answer"


def pytest_generate_tests(metafunc):
    option = metafunc.config.option
    metafunc.parametrize("seed", [option.seed] if option.seed is not None else seeds(30 if option.full else 1))


def inbox(client):
    return f"inbox.{client.account}-{client.user}-{client.member}"


def receives(accounts, subscription, arrival):
    client = subscription.clients[0]
    denied = accounts[client.account].users[client.user].no_subscribe
    return (client.account == arrival.account and tenancy.covers(subscription.filter, arrival.subject)
            and not any(tenancy.covers(pattern, arrival.subject) for pattern in denied))


def expected(accounts, subscriptions, probe, is_reference):
    """The Places of a probe and of the answers to it."""
    places, groups, answered = [], {}, set()
    for arrival in tenancy.published(accounts, probe.client.account, probe.client.user, probe.subject):
        if arrival.requests and arrival.shown and not is_reference:
            continue
        for one in (one for one in subscriptions if receives(accounts, one, arrival)):
            # A queue group gets one copy, even where several stream imports show it the message.
            group = (one.name, arrival.requests) if len(one.clients) > 1 else len(places)
            if group not in groups:
                # nats-server shows a request to the importers of a stream only if they are on another member.
                groups[group] = Place(set(), required=not (arrival.requests and arrival.shown))
                places.append(groups[group])
            groups[group].choices.add((one.name, arrival.subject))
            # A service import lets one answer back, and a stream import none.
            if probe.asks and one.clients[0].user != "tap" and not arrival.shown:
                if not answered.intersection(arrival.requests[:1]):
                    places.append(Place({(ANSWER, probe.client)}, required=True))
                answered.update(arrival.requests[:1])
    return places


class Run:
    def __init__(self, stack, deployment, members, rng, is_reference):
        self.stack, self.deployment, self.members, self.rng = stack, deployment, members, rng
        self.accounts, self.is_reference = deployment.accounts, is_reference
        self.numbers = itertools.count()
        # By a message's number: its probe and all its places, and those that it has not reached.
        self.sent, self.open = {}, {}
        self.subscriptions = []
        self.changes = self.crossings = 0
        self.connections = {}
        for client in itertools.starmap(Client, itertools.product(NAMES, ("all", "few", "tap"), (0, 1))):
            self.connections[client] = self.connect(client)
            self.connections[client].subscribe(inbox(client), ANSWER)
        self.publishers = [client for client in self.connections if client.user != "tap"]

    def connect(self, client):
        login = self.deployment.login(client.account, "all" if client.user == "tap" else client.user)
        return self.stack.enter_context(Connection(self.members[client.member].port, login))

    def fail(self, text):
        rules = [f"{name}: {[*map(tuple, one.exports + one.imports), one.mappings, tuple(one.users['few'])]}"
                 for name, one in self.accounts.items()]
        raise WrongDelivery("\n".join([f"after {self.changes} changes: {text}", *rules]))

    def add_streams(self):
        """A push consumer shows what each stream stores, so the model takes it for one more subscription."""
        for name in NAMES:
            client = Client(name, "tap", self.rng.randrange(2))
            connection = self.connections[client]
            connection.subscribe("tap", f"stored{name}")
            for subject, body in (
                ("STREAM.CREATE.S", {"name": "S", "description": name, "subjects": [STORED], "no_ack": True,
                                     "storage": "memory"}),
                ("CONSUMER.CREATE.S.tap", {"stream_name": "S", "config": {
                    "durable_name": "tap", "deliver_subject": "tap", "ack_policy": "none"}}),
            ):
                answer = json.loads(connection.ask(f"$JS.API.{subject}", json.dumps(body))[0].body)
                assert "error" not in answer, answer
            self.subscriptions.append(Subscription(f"stored{name}", (client,), STORED))

    def replace_subscriptions(self, ending, beginning):
        """Most of them live through the changes."""
        for one in self.rng.sample([one for one in self.subscriptions if one.clients[0].user != "tap"], ending):
            self.subscriptions.remove(one)
            for client in one.clients:
                self.connections[client].send(f"UNSUB {one.name}\r\n".encode())
        for _ in range(beginning):
            client, name = self.rng.choice(self.publishers), f"s{next(self.numbers)}"
            # With queue groups among these changes, nats-server repeats messages, at times without end.
            queue = client.user == "all" and self.rng.random() < 0.4 and not self.is_reference
            clients = (client, client._replace(member=1 - client.member)) if queue else (client,)
            self.subscriptions.append(Subscription(name, clients, random_tenancy.subject_filter(self.rng)))
            for client in clients:
                self.connections[client].subscribe(self.deployment.wire(self.subscriptions[-1].filter), name,
                                                   name if queue else "")
        for connection in self.connections.values():
            connection.flush()
        self.forget_refused()

    def forget_refused(self):
        """A subscription that is denied as a whole is refused, or ended by the reload."""
        rules = self.rules()
        self.subscriptions = [one for one in self.subscriptions if not any(
            tenancy.covers(denied, one.filter)
            for denied in rules[one.clients[0].account].users[one.clients[0].user].no_subscribe)]

    def change(self, blocks):
        before = {name: account.users["few"] for name, account in self.accounts.items()}
        random_tenancy.change(self.rng, self.accounts)
        self.deployment.apply(self.members, blocks)
        self.changes += 1
        self.forget_refused()
        if isinstance(self.deployment, Operator):  # there new permissions need a new JWT
            for client in self.publishers:
                if client.user == "few" and self.accounts[client.account].users["few"] != before[client.account]:
                    self.log_in_again(client)
        self.replace_subscriptions(5, 5)

    def log_in_again(self, client):
        self.connections[client].close()
        self.connections[client] = connection = self.connect(client)
        connection.subscribe(inbox(client), ANSWER)
        for one in (one for one in self.subscriptions if one.clients == (client,)):
            connection.subscribe(self.deployment.wire(one.filter), one.name)

    def probes(self):
        """Half of them aim at imports, granted or not."""
        aims = [(name, tenancy.as_filter(one.local)) if one.kind == tenancy.SERVICE else (one.account, one.subject)
                for name, account in self.accounts.items() for one in account.imports if one.subject not in (API, ECHO)]
        found = {}
        for number in range(PROBES):
            client, subject = self.rng.choice(self.publishers), random_tenancy.subject(self.rng)
            if aims and number % 2:
                account, pattern = self.rng.choice(aims)
                client = client._replace(account=account)
                subject = ".".join(self.rng.choice("xy") if token == "*" else token
                                   for token in pattern.replace(">", "*.*").split("."))
            probe = Probe(client, subject, self.rng.random() < 0.5)
            found[probe] = expected(self.rules(), self.subscriptions, probe, self.is_reference)
        return found

    def rules(self):
        return {name: dataclasses.replace(account, users=account.users | {"tap": tenancy.User()})
                for name, account in self.accounts.items()}

    def send(self, probes):
        numbers = []
        for probe, places in probes.items():
            numbers.append(number := next(self.numbers))
            self.sent[number], self.open[number] = (probe, places), list(places)
            reply = inbox(probe.client) if probe.asks else ""
            self.connections[probe.client].publish(self.deployment.wire(probe.subject), str(number), reply)
        return numbers

    def take(self, client, message):
        if " 503" in message.headers:
            return
        number = int(message.body)
        (probe, places), names = self.sent[number], {self.deployment.wire(name): name for name in NAMES}
        subject = ".".join(names.get(token, token) for token in message.subject.split("."))
        sid = message.sid
        seen = (ANSWER, client) if sid == ANSWER else (sid, subject)
        fitting = [place for place in self.open[number] if seen in place.choices]
        named = any(seen in place.choices for place in places)
        if fitting:
            self.open[number].remove(min(fitting, key=lambda place: (not place.required, len(place.choices))))
        elif not (named and sid == ANSWER and self.is_reference):  # it lets two through if they come at once
            self.fail(f"{probe} reached {client} as {subject}{' again' if named else ''}, "
                      f"through {self.named(sid) or sid}")
        if client.account != probe.client.account:
            self.crossings += 1
        if message.reply and client.user != "tap":
            self.connections[client].publish(message.reply, message.body)

    def named(self, sid):
        return next((one for one in self.subscriptions if one.name == sid), None)

    def missing(self, numbers, seconds):
        """Reads until these messages are everywhere, or nothing has come for so long."""
        while True:
            for client, connection in self.connections.items():
                for message in connection.drain():
                    self.take(client, message)
            late = [(self.sent[number][0], place.choices)
                    for number in numbers for place in self.open[number] if place.required]
            ready = select.select(self.connections.values(), [], [], seconds if late else 0)[0]
            if not ready:
                return late
            for connection in ready:
                connection.read()

    def check_messages(self):
        probes, deadline = self.probes(), time.monotonic() + PATIENCE_SECONDS
        while late := self.missing(self.send(probes), 0.2):
            if time.monotonic() > deadline:
                break
        if late := late or self.missing(self.send(probes), PATIENCE_SECONDS):
            probe, choices = late[0]
            self.fail(f"{len(late)} messages are missing, such as {probe} at {choices}: "
                      f"{[self.named(sid) for sid, _ in choices]}")

    def stream_seen(self, client, prefix, headers=""):
        """Whose stream answers under this prefix of the API, if any."""
        answers = self.connections[client].ask(self.deployment.wire(prefix) + ".STREAM.INFO.S", headers=headers)
        return json.loads(answers[0].body).get("config", {}).get("description", answers[0].body) if answers else None

    def check_api(self):
        for name, other in itertools.product(NAMES, NAMES):
            client = Client(name, "all", self.rng.randrange(2))
            forged = "Nats-Request-Info: " + json.dumps({"acc": self.deployment.wire(other)})
            if (seen := self.stream_seen(client, "$JS.API", forged)) != name:
                self.fail(f"{client} claims to be {other}, and sees the stream of {seen}")
            imported = any((one.account, one.subject) == (other, API) for one in tenancy.granted(self.accounts, name))
            if (seen := self.stream_seen(client, f"api.{other}")) != (other if imported else None):
                self.fail(f"{client} asks the API of {other}, and sees the stream of {seen}")

    def try_reply_tricks(self):
        """A user without the API names it as the reply subject, for a service that answers with an empty message."""
        with contextlib.ExitStack() as stack:
            member = self.rng.randrange(2)
            echo = stack.enter_context(self.connect(Client("A", "all", member)))
            echo.subscribe(ECHO, ECHO)
            echo.flush()
            for name in NAMES[1:]:
                trickster = stack.enter_context(self.connect(Client(name, "few", member)))
                trickster.subscribe("done", "done")
                for prefix in ["$JS.API", *(f"api.{other}" for other in NAMES)]:
                    trickster.publish(ECHO, reply=self.deployment.wire(prefix) + ".STREAM.DELETE.S")
                trickster.publish(ECHO, reply="done", body="last")
                last = False
                while not last:
                    echo.read()
                    for request in echo.drain():
                        echo.publish(request.reply)
                        last = request.body == "last"
                while not trickster.drain():
                    trickster.read()


def has_leader(members):
    reports = [member.json("/jsz").get("meta_cluster", {}) for member in members]
    followers = max(sum(peer["current"] for peer in report.get("replicas", [])) for report in reports)
    return (all(report.get("leader") for report in reports)
            and (followers == len(members) - 1 or len(members) == 2 and reports[0]["cluster_size"] == 1)
            and all(member.get("/healthz").status == 200 for member in members))


@pytest.mark.parametrize("mode", [Static, Operator])
def test_messages_go_where_the_model_says(mode, seed, server, backend, full, request):
    rng = random.Random(f"{mode.__name__} {backend} {seed}")
    deployment = mode(random_tenancy.accounts(rng), jetstream=True)
    # Of two members, one has all streams and the other relays to it. A third, without clients, brings in placement.
    count = 3 if backend == "io_uring" else 2
    blocks = [block + 'jetstream { store_dir: "{dir}/js" }\n' for block in cluster_blocks(count)]
    flags = [] if request.config.option.is_reference else ["--io_backend", backend, "--shards", "3"]
    members = [server("-m", "-1", *flags, config=block + deployment.config()) for block in blocks]
    wait_for(lambda: has_leader(members), "JetStream has a leader")
    wait_for(lambda: all(working_routes(member) == ROUTES_PER_PEER * (count - 1) for member in members), "all routes")
    with contextlib.ExitStack() as stack:
        run = Run(stack, deployment, members, rng, is_reference=request.config.option.is_reference)
        run.add_streams()
        run.replace_subscriptions(0, 40)
        for step in range(13 if full else 7):
            if step:
                run.change(blocks)
            run.try_reply_tricks()
            run.check_messages()
            run.check_api()
        assert run.crossings > 100, "the accounts share too little to show anything"
