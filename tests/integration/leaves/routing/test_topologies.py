"""No topology and no order of starts multiplies a message: a subscriber gets at most one copy for each way to it."""
import collections
import itertools
import json
import os
import random

import pytest
from topologies import ACCOUNTS, SHAPES, account_blocks, cases, ways

from account_user import User, accounts, wait_for_path
from harness import Client, expect_delivery, free_port, wait_for
from leaf_nodes import remote, wait_for_mesh

SEED = os.environ.get("MARTLET_SEED", "0")
QUICK = "reconnect: '50ms'"
STAY = "ignore_discovered_servers: true, first_info_timeout: '30s'"


class Network:
    """The servers of a shape, started in a random order. With `late`, members meet only when all links are up."""

    def __init__(self, nodes, shape, all_cases, chance, named, late):
        self.shape, self.named = shape, named
        self.members = {site: [f"{site}{n}" for n in range(1 + (site in shape.clusters))] for site in shape.sites()}
        self.site = {name: site for site, names in self.members.items() for name in names}
        self.ports = collections.defaultdict(free_port)
        self.servers = {}
        for name in chance.sample(list(self.site), len(self.site)):
            top = accounts(**account_blocks(self.site[name], all_cases)) + self.gateway(name)
            self.servers[name] = nodes.node(
                name, leaf_port=self.ports[name, "leaf"], remotes=self.remotes(name, chance), top=top, leafnodes=QUICK,
                cluster=self.cluster(name, meets=not late), flags=("--shards", "2"))
        if late:
            self.wait_for_links()
        for site in chance.sample(shape.clusters, len(shape.clusters)):
            self.join([self.servers[name] for name in self.members[site]])
        self.wait_for_links()

    def remotes(self, name, chance):
        """The two accounts use different members of a hub."""
        turn = chance.randrange(2)
        return [remote(self.ports[self.members[hub][(turn + number) % len(self.members[hub])], "leaf"],
                       user=account.lower(), more=f"account: {account}, {STAY}")
                for leaf, hub, carried in self.shape.links if leaf == self.site[name]
                for number, account in enumerate(carried)]

    def cluster(self, name, meets):
        site = self.site[name]
        if site not in self.shape.clusters:
            return ""
        routes = [f"nats://127.0.0.1:{self.ports[other, 'route']}" for other in self.members[site] if meets]
        title = f"name: {site}, " if site in self.named else ""
        return f"cluster {{{title}listen: 127.0.0.1:{self.ports[name, 'route']}, routes: {json.dumps(routes)}}}"

    def gateway(self, name):
        if self.site[name] not in self.shape.gateways:
            return ""
        others = [{"name": site, "url": f"nats://127.0.0.1:{self.ports[site + '0', 'gateway']}"}
                  for site in self.shape.gateways]
        return (f"gateway {{name: {self.site[name]}, listen: 127.0.0.1:{self.ports[name, 'gateway']}, "
                f"gateways: {json.dumps(others)}}}")

    def join(self, members):
        def name_of(member):
            with Client(member.port, greet=False) as client:
                client.read_info()
                return client.info["cluster"]

        members[0].change(cluster=self.cluster(members[0].name, meets=True))
        wait_for_mesh(members)
        wait_for(lambda: len({name_of(member) for member in members}) == 1, "one name")

    def wait_for_links(self):
        servers = self.servers.values()
        wait_for(lambda: sum(len(one.links()) - 2 * len(one.remotes) for one in servers) == 0, "all links")


class Audience:
    """A client in each account of each server, which publishes and counts. Its key is (server, account)."""

    def __init__(self, network):
        self.users = {(name, account): User(server, account.lower()).subscribe("t.>").subscribe("fence.*", 2)
                      for name, server in network.servers.items() for account in ACCOUNTS}
        self.place = {key: (network.site[key[0]], key[1]) for key in self.users}
        self.joined = {(source, target) for source, target in itertools.product(self.users, repeat=2)
                       if self.place[target] in ways(network.shape, {}, self.place[source])}
        self.copies = collections.Counter()  # by case, publisher and subscriber
        self.fences = collections.defaultdict(set)
        wait_for(lambda: self.publish("fence.0") or self.has_passed(0), lambda: f"{self.joined - self.fences[0]}")

    def publish(self, subject):
        for key, user in self.users.items():
            user.publish(subject, " ".join(key).encode())

    def has_passed(self, fence):
        for target, user in self.users.items():
            for message in user.received():
                kind, number = message.subject.split(".")[:2]
                source = tuple(message.body.decode().split())
                if kind == "fence":
                    self.fences[int(number)].add((source, target))
                else:
                    self.copies[int(number), source, target] += 1
        return self.fences[fence] == self.joined

    def fence(self):
        """Waits for all that is on its way between two servers. Returns how many copies have come meanwhile."""
        number, before = len(self.fences), self.copies.total()
        self.publish(f"fence.{number}")
        wait_for(lambda: self.has_passed(number), lambda: f"{self.joined - self.fences[number]}")
        return self.copies.total() - before


@pytest.mark.parametrize(("name", "start"), [*((name, "drawn") for name in SHAPES), ("pair", "nameless")])
def test_each_way_carries_at_most_one_copy(nodes, own, name, start):
    print(f"MARTLET_SEED={SEED}")
    shape, chance = SHAPES[name], random.Random(f"{SEED} {name} {start}")
    all_cases = cases(shape, chance)
    named = {site for site in shape.clusters if site in shape.gateways or (start == "drawn" and chance.random() < 0.5)}
    audience = Audience(Network(nodes, shape, all_cases, chance, named, start != "drawn" or chance.random() < 0.5))
    place = audience.place
    most = {(number, source): ways(shape, case, place[source])
            for number, case in enumerate(all_cases) for source in place}
    audience.fence()
    for number in range(len(all_cases)):
        audience.publish(f"t.{number}")
    while audience.fence() + audience.fence():
        for (number, source, target), copies in audience.copies.items():
            expect_delivery(copies <= most[number, source][place[target]],
                            f"{copies} copies from {source} at {target} with {all_cases[number]}")

    for (number, case), source, target in itertools.product(enumerate(all_cases), place, place):
        site, account = place[source]
        is_imported = (site in case and (case[site].source, case[site].target) == (account, target[1])
                       and place[target][0] in {site} | shape.linked(site, target[1]))
        if is_imported or (source, target) in audience.joined:
            expect_delivery(audience.copies[number, source, target], f"none from {source} at {target} with {case}")
    for user in audience.users.values():
        user.close()


def test_a_cycle_ends_although_its_subject_grows(nodes, own):
    def start(name, exporter, importer, port, other):
        blocks = {exporter: "exports: [{stream: 't.>'}]",
                  importer: f"imports: [{{stream: {{account: {exporter}, subject: 't.>'}}, prefix: t}}]"}
        return nodes.node(name, leaf_port=port, top=accounts(**blocks), leafnodes=QUICK,
                          remotes=[remote(other, user=importer.lower(), more=f"account: {importer}, {STAY}")])

    ports = free_port(), free_port()
    east, west = start("east", "A", "B", *ports), start("west", "B", "A", *reversed(ports))
    with User(east, "a").subscribe("t.>").subscribe("mark", 2) as here, \
            User(west, "b").subscribe("t.>").subscribe("mark", 2) as there:
        wait_for_path(User(west, "a"), "mark", here)
        wait_for_path(User(east, "b"), "mark", there)
        here.publish("t.x")
        east.wait_for_log("the imports of linked servers form a cycle")
        assert here.subjects() == ["t." * count + "x" for count in (1, 3, 5, 7)]


def test_a_carriage_return_in_a_subject_reaches_no_other_server(nodes, own):
    """Over a route, a gateway or a link it would be read as a separator."""
    shape = SHAPES["gateways"]
    servers = Network(nodes, shape, [], random.Random(SEED), shape.gateways, late=False).servers
    publisher = User(servers["east0"], "a")
    for name in ("east1", "west0", "leaf0"):
        with User(servers[name], "a").subscribe(f"{name}.*") as subscriber:
            wait_for_path(publisher, f"{name}.x", subscriber)
            for subject, reply in (("denied\r", ""), ("x", "\r_R_.x"), ("x", "in\r.2"), ("last", "")):
                publisher.publish(f"{name}.{subject}", reply=reply)
            assert subscriber.next().subject == f"{name}.last"
