"""No topology and no order of starts multiplies a message: a subscriber gets at most one copy for each way to it."""
import collections
import itertools
import json
import os
import random

import pytest
from topologies import ACCOUNTS, SHAPES, Shape, account_blocks, cases, ways

from account_user import User, accounts, wait_for_path
from harness import Client, expect_delivery, free_port, wait_for
from leaf_nodes import remote, wait_for_mesh

SEED = os.environ.get("MARTLET_SEED", "0")
QUICK = "reconnect: '50ms'"
STAY = "ignore_discovered_servers: true, first_info_timeout: '30s'"


def is_wanted_by_link(server, subject):
    return any(subject in link.get("subscriptions_list", ()) for link in server.json("/leafz?subs=1")["leafs"])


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
        if shape.spread:
            self.join([self.servers[f"{site}0"] for site in shape.spread])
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
        members = self.members[site]
        if site in self.shape.spread:
            site, members = "spread", [f"{other}0" for other in self.shape.spread]
        elif site not in self.shape.clusters:
            return ""
        routes = [f"nats://127.0.0.1:{self.ports[other, 'route']}" for other in members if meets]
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
    if name == "cluster_with_two_hubs":
        named.add("leaf")  # two members with different names would be refused as a loop
    if chance.random() < 0.5:
        named.add("spread")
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


def test_a_leaf_cluster_moves_to_another_region_member_by_member(nodes, own):
    """An unrelated cluster of the same name gets all messages, though."""
    shape = Shape((("left", "east", "A"), ("right", "west", "A")), (), ("east", "west"))
    east, west, left, right = map(Network(nodes, shape, [], random.Random(SEED), (), late=False).servers.get,
                                  ("east0", "west0", "left0", "right0"))
    members = nodes.cluster("shop", (None, None), top=left.top, remotes=left.remotes, leafnodes=QUICK)
    (namesake,) = nodes.cluster("shop", (None,), top=left.top, remotes=right.remotes, leafnodes=QUICK)

    def check(subject, *servers):
        users = [User(server, "a").subscribe(f"{subject}.>") for server in (east, west, *servers)]
        for (one, publisher), (other, subscriber) in itertools.permutations(enumerate(users), 2):
            path = f"to.{subject}.{one}.{other}"
            wait_for_path(publisher, path, subscriber.subscribe(path, 2 + one))
        for number, user in enumerate(users):
            user.publish(f"{subject}.{number}")
        expected = [f"{subject}.{number}" for number in range(len(users))]
        for user in users:
            assert sorted(user.next().subject for _ in users) == expected
        # Both regions have had every message, so these follow any second copy.
        for user in users[:2]:
            user.publish(f"{subject}.last")
        for user in users:
            assert [user.next().subject for _ in range(2)] == [f"{subject}.last"] * 2
            user.close()

    check("before", *members, namesake)
    namesake.end()
    west.wait_for_links(1)
    members[0].change(remotes=right.remotes)
    west.wait_for_links(2)
    with User(members[0], "a").subscribe("t"), User(members[1], "a").subscribe("t"):
        wait_for(lambda: all(is_wanted_by_link(member, "t") for member in members), "interest by way of both regions")
    check("spread", *members)
    members[0].upgrade()
    check("upgraded", *members)
    members[1].change(remotes=right.remotes)
    west.wait_for_links(3)
    check("after", *members)


def test_isolated_remotes_leave_one_member_to_join_two_hubs(nodes, own):
    hubs = [nodes.hub(name) for name in ("east", "west")]
    members = nodes.cluster("shop", (None, None))
    for member, more in zip(members, ("", "isolate: true"), strict=True):
        member.change(remotes=[remote(hub, more=more) for hub in hubs])
    east, west = User(hubs[0]), User(hubs[1]).subscribe("t")
    users = [User(member).subscribe("t") for member in members]
    for number, user in enumerate(users, 2):
        wait_for_path(east, f"to.{number}", user.subscribe(f"to.{number}", number))
        wait_for_path(user, f"west.{number}", west.subscribe(f"west.{number}", number))
    east.publish("t")
    for number, user in enumerate(users, 2):
        assert user.next().subject == "t"
        user.publish(f"west.{number}")
    assert sorted(west.next().subject for _ in range(3)) == ["t", "west.2", "west.3"]


@pytest.mark.parametrize("size", [2, 3])
@pytest.mark.parametrize("towards_hubs", [True, False])
def test_interest_in_a_cycle_ends_with_its_subscribers(nodes, own, size, towards_hubs):
    """Each server is the hub of the next one. A third one has no imports."""
    def start(number):
        dialled, accepted = ("AB", "BA", "BB")[number]
        exporter, importer = (dialled, accepted) if towards_hubs else (accepted, dialled)
        blocks = {"B": ""} if exporter == importer else {
            exporter: "exports: [{stream: t}]", importer: f"imports: [{{stream: {{account: {exporter}, subject: t}}}}]"}
        hub = remote(ports[(number + 1) % size], user=dialled.lower(), more=f"account: {dialled}")
        return nodes.node(f"s{number}", leaf_port=ports[number], top=accounts(**blocks), leafnodes=QUICK,
                          remotes=[hub], flags=("--shards", "2"))

    def wanting():
        return [server for server in servers if is_wanted_by_link(server, "t")]

    ports = [free_port() for _ in range(size)]
    servers = [start(number) for number in range(size)]
    for server, queue in itertools.product(servers, ("", "q")):
        with User(server, "b").subscribe("t", queue=queue):
            wait_for(lambda: wanting() == servers, "interest on all servers")
        wait_for(lambda: not wanting(), lambda: f"no interest on {wanting()}")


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
            for size in range(1, 40):
                for place in range(size):
                    publisher.publish(f"{name}.x", reply="r" * place + "\r" + "r" * (size - place - 1))
            for subject, reply in (("denied\r", ""), ("x", "\r_R_.x"), ("x", "in\r.2"), ("last", "")):
                publisher.publish(f"{name}.{subject}", reply=reply)
            assert subscriber.next().subject == f"{name}.last"
