"""Queue groups with one name, in an account that exports a stream and in those that import it."""
import collections
import contextlib
import itertools
import threading

from account_user import User
from fences import arrivals, numbered, settle
from harness import expect_delivery, wait_for
from leaf_nodes import remote
from superclusters import tenants

EXPORTS = 'exports: [{stream: "events.>"}, {stream: "fence.>"}]'


def imports(exporter="E"):
    return "imports: [" + ", ".join(f'{{stream: {{account: {exporter}, subject: "{root}.>"}}}}'
                                    for root in ("events", "fence")) + "]"


SHARING = tenants(E=EXPORTS, A=imports(), B=imports())


class Groups(contextlib.ExitStack):
    """Members of the group `workers`, by a label for each set that must get every message once."""

    def __init__(self):
        super().__init__()
        self.members = collections.defaultdict(list)

    def connect(self, server, user):
        return self.enter_context(User(server, user))

    def join(self, server, *users, label=None, queue="workers"):
        for user in users:
            self.members[label or user].append(self.connect(server, user).subscribe("events.*", queue=queue))

    def everybody(self):
        return list(itertools.chain(*self.members.values()))

    def publisher(self, server, user="e"):
        """A client whose server knows of all members."""
        client = self.connect(server, user)
        settle(client, *self.everybody())
        return client

    def collect(self, publisher, is_complete):
        """The sorted bodies by label. A message that was passed on can come after a later one."""
        got = {label: [] for label in self.members}

        def read():
            for label, members in self.members.items():
                got[label] += [message.body for share in arrivals(publisher, *members) for message in share]
            return is_complete(got)

        wait_for(read, lambda: f"all messages, of which there are {({label: len(got[label]) for label in got})}")
        read()
        return {label: sorted(bodies, key=int) for label, bodies in got.items()}

    def expect(self, publisher, count):
        got = self.collect(publisher, lambda got: all(len(bodies) >= count for bodies in got.values()))
        for label, bodies in got.items():
            expect_delivery(bodies == numbered(count), f"{label} has got {len(bodies)} of {count}: {bodies[:50]}")

    def expect_once(self, *servers, user="e"):
        """From a publisher on each of these servers. Messages of one size travel as a run, the others alone."""
        for server in servers:
            publisher = self.publisher(server, user)
            publisher.send(b"".join(b"PUB events.%d %d\r\n%s\r\n" % (number % 2 * (number < 20), len(body), body)
                                    for number, body in enumerate(numbered(60))))
            self.expect(publisher, 60)

    @contextlib.contextmanager
    def steady(self, *servers):
        """A publisher on each of these servers is at work meanwhile, and nothing is lost or repeated."""
        publishers, numbers, stop = [self.publisher(server) for server in servers], itertools.count(), threading.Event()

        def publish(client):
            while not stop.wait(0.002):
                client.publish("events.0", b"%d" % next(numbers))
                client.flush()

        threads = [threading.Thread(target=publish, args=(client,)) for client in publishers]
        for thread in threads:
            thread.start()
        try:
            yield
        finally:
            stop.set()
            for thread in threads:
                thread.join()
        self.expect(publishers[0], next(numbers))


def layout(stage, kind, commands, top=SHARING, **parts):
    """Servers with these programs, joined by routes, gateways or leaf links of the account E.

    Among leaf nodes the first is the hub, and the others are one cluster. Accounts other than E are not linked.
    """
    if kind == "routes":
        return stage.cluster("c", commands, top=top, **parts)
    if kind == "gateways":
        programs = iter(commands)
        stage.program = lambda *_: next(programs)
        return stage.supercluster("M-" + "M" * (len(commands) - 1), top=top, **parts).servers
    hub = stage.hub(command=commands[0], top=top, **parts)
    edge = stage.cluster("edge", commands[1:], top=top, remotes=[remote(hub, user="e", more="account: E")], **parts)
    return [hub.wait_for_links(len(edge)), *edge]
