"""Hub and leaf clusters of three under kills and partitions, in each mix of Martlet (M) and nats-server (N).

A mix names the hubs, then the leaves. `--seed` repeats the faults of a run, and `--full` makes many more.
"""
import contextlib
import itertools
import random

import pytest
from audited_traffic import Traffic
from linked_clusters import ACCOUNTS, LinkedClusters

from harness import expect_delivery, wait_for
from roaming_client import RoamingClient


@pytest.fixture
def dice(request):
    seed = request.config.option.seed or random.randrange(1, 10**6)
    print(f"--seed {seed}")
    return random.Random(f"{seed} {request.node.name}")


@pytest.fixture
def commands(request, server_command, dice, mix):
    """Each cluster has both backends, and one, two and three shards."""
    backends = itertools.cycle(request.config.option.backends.split(","))
    shards = dice.sample("123", 3) + dice.sample("123", 3)
    return [request.getfixturevalue("reference_command") if letter == "N"
            else server_command if request.config.option.is_reference
            else [*server_command, "--io_backend", next(backends), "--shards", count]
            for letter, count in zip(mix.replace("-", ""), shards, strict=True)]


def queue_groups(clusters, dice):
    """Each group has two members on one side, which makes the other side use the links, or three anywhere."""
    groups = {(account, server.name): set() for account in ACCOUNTS for server in clusters.servers}
    places = [(clusters.hubs, 2), (clusters.leaves, 2), (clusters.servers, 3), (clusters.servers, 6)]
    for (account, group), place in zip(itertools.product(ACCOUNTS, ("jobs", "requests")), dice.sample(places, 4),
                                       strict=True):
        for server in dice.sample(*place):
            groups[account, server.name].add(group)
    print({key: value for key, value in groups.items() if value})
    return groups


@pytest.mark.parametrize("mix", ["MMM-MMM", "MMM-NNN", "NNN-MMM", "MNM-NMM"])
def test_messages_arrive_once_and_in_their_account(nodes, commands, dice, full, mix):
    clusters = LinkedClusters(nodes, commands, dice)
    faults = clusters.faults()
    with contextlib.closing(Traffic(clusters.servers, queue_groups(clusters, dice))) as traffic:
        traffic.expect_complete()
        for _ in range(50 if full else 2):
            first_round = traffic.rounds + 1
            for fault in itertools.islice(faults, 2):
                traffic.send_round()  # in flight when the fault strikes
                print(fault())
                traffic.run(dice.uniform(0.1, 2) if full else 0.3)
            traffic.send_round()
            if clusters.can_repeat_messages():
                traffic.allow_repeats(first_round)
            clusters.heal()
            traffic.expect_complete()


class Mirrored:
    """A replicated stream on one side, and its replicated mirror on the other. The names are the same everywhere."""

    def __init__(self, account, side, origins, mirrors):
        self.name, self.origins = f"of_{side}", origins
        self.writer, self.reader = RoamingClient(origins, account), RoamingClient(mirrors, account)
        self.writer.add_stream(self.name)
        self.reader.add_stream(f"copy_{self.name}", mirror={"name": self.name, "external": {"api": f"$JS.{side}.API"}})
        self.acknowledged = {}

    def close(self):
        self.writer.close()
        self.reader.close()

    def write(self, avoided=()):
        self.writer.close()
        self.writer.members = [member for member in self.origins if member not in avoided]
        self.acknowledged |= self.writer.fill(self.name, 10)

    def expect_equal(self):
        copy = f"copy_{self.name}"
        wait_for(lambda: self.reader.info(copy)["state"]["last_seq"] >= max(self.acknowledged),
                 lambda: f"the mirror catches up with {max(self.acknowledged)}: {self.reader.info(copy)}", seconds=90)
        expect_delivery(self.writer.messages(self.name) == self.acknowledged, f"{self.name} is not what was written")
        expect_delivery(self.reader.messages(copy) == self.acknowledged, f"{copy} differs from its origin")


def wait_for_placement(members):
    """nats-servers are healthy before their meta leader takes them all for online."""
    with contextlib.closing(RoamingClient(members, ACCOUNTS[0])) as client:
        wait_for(lambda: "error" not in client.try_api("STREAM.CREATE.probe", name="probe", num_replicas=3), "peers")


@pytest.mark.parametrize("mix", ["MMM-MMM", "MMM-NNN", "NNN-MMM"])
def test_mirrors_end_equal(nodes, commands, dice, full, mix):
    clusters = LinkedClusters(nodes, commands, dice, jetstream=True)
    for server in clusters.servers:
        wait_for(lambda server=server: server.get("/healthz").status == 200, f"JetStream on {server}")
    for letters, members in zip(mix.split("-"), (clusters.hubs, clusters.leaves), strict=True):
        if letters == "NNN":
            wait_for_placement(members)
    with contextlib.ExitStack() as stack:
        streams = [stack.enter_context(contextlib.closing(Mirrored(account, *direction))) for account in ACCOUNTS
                   for direction in [("hub", clusters.hubs, clusters.leaves), ("leaf", clusters.leaves, clusters.hubs)]]
        for fault in itertools.islice(clusters.faults(), 35 if full else 2):
            for stream in streams:
                stream.write()
            print(fault())
            for stream in streams:
                stream.write(clusters.isolated)
            clusters.heal()
        for stream in streams:
            stream.write()
        for stream in streams:
            stream.expect_equal()
