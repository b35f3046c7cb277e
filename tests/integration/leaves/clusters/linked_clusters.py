"""A hub cluster and a leaf cluster of three with two accounts, whose routes and links all pass through relays."""
import itertools
import json

from harness import free_port, wait_for
from leaf_nodes import remote, wait_for_mesh

ACCOUNTS = ("a", "b")
SIZE = 3


def login(user):
    """Users have their name as password, as RoamingClient expects."""
    return f"users: [{{user: {user}, password: {user}}}, {{user: link_{user}, password: p}}]"


def settings(side, jetstream):
    """Account names differ between the sides, and only the links say which belong together."""
    enabled = "jetstream: enabled" if jetstream else ""
    accounts = "".join(f"{side}_{user}: {{{login(user)}\n{enabled}}}\n" for user in ACCOUNTS)
    store = f'jetstream {{store_dir: "{{dir}}/store", domain: {side}, max_mem: 64MB, max_file: 1GB}}'
    return f"accounts {{\n{accounts}SYS: {{}}\n}}\nsystem_account: SYS\n{store if jetstream else ''}"


class LinkedClusters:
    """`commands` has the programs of the three hubs, then those of the three leaves."""

    def __init__(self, nodes, commands, random, jetstream=False):
        self.nodes, self.random = nodes, random
        self.routes, self.links = {}, {}  # the relays, by the names of who dials and who accepts
        ports = {f"hub{number}": free_port() for number in range(1, SIZE + 1)}
        self.hubs = self._cluster("hub", commands[:SIZE], jetstream, lambda name: {"leaf_port": ports[name]})

        def dialling(name):
            self.links |= {(name, hub): nodes.relay(port) for hub, port in ports.items()}
            relays = [self.links[name, hub] for hub in ports]
            return {"remotes": [remote(*random.sample(relays, SIZE), user=f"link_{user}",
                                       more=f"account: leaf_{user}, no_randomize: true") for user in ACCOUNTS]}

        self.leaves = self._cluster("leaf", commands[SIZE:], jetstream, dialling)
        self.servers = self.hubs + self.leaves
        self.heal()

    def _cluster(self, side, commands, jetstream, parts):
        """Nobody advertises an address that answers, so that no connection can go around the relays."""
        ports = {f"{side}{number}": free_port() for number in range(1, SIZE + 1)}
        self.routes |= {pair: self.nodes.relay(ports[pair[1]]) for pair in itertools.permutations(ports, 2)}
        nowhere = self.nodes.relay(free_port())
        nowhere.cut()
        members = []
        for (name, port), command in zip(ports.items(), commands, strict=True):
            routes = [f"nats://127.0.0.1:{self.routes[name, other].port}" for other in ports if other != name]
            cluster = (f"cluster {{name: {side}, listen: 127.0.0.1:{port}, routes: {json.dumps(routes)}\n"
                       f'advertise: "127.0.0.1:{nowhere.port}"}}')
            members.append(self.nodes.node(name, command, top=settings(side, jetstream), cluster=cluster, wait=False,
                                           leafnodes='no_advertise: true, reconnect: "100ms"', **parts(name)))
        for member in members:
            member.wait_ready()
        return members

    def heal(self):
        for relay in [*self.routes.values(), *self.links.values()]:
            relay.heal()
        self.isolated = set()  # from their own cluster
        self.has_lost_links = False
        for server in self.servers:
            if not server.alive():
                server.start()
        wait_for_mesh(self.hubs)
        wait_for_mesh(self.leaves)
        for leaf in self.leaves:
            leaf.wait_for_links(len(ACCOUNTS))
        wait_for(lambda: sum(len(hub.links()) for hub in self.hubs) == SIZE * len(ACCOUNTS), "the hubs' links")

    def can_repeat_messages(self):
        """Whether a leaf has dialled anew while messages wait in a route between hubs.

        The protocol has no message ids, so its new hub passes on what its old one may have delivered. nats-server
        does the same.
        """
        is_held = any(pair[0].startswith("hub") and not relay.whole.is_set() for pair, relay in self.routes.items())
        return is_held and self.has_lost_links

    # Faults. Each returns what it did.

    def _busiest_hub(self):
        return max(self.hubs, key=lambda hub: len(hub.links()) if hub.alive() else -1)

    def kill_hub(self):
        (hub := self._busiest_hub()).kill()
        self.has_lost_links = True
        return f"killed {hub}"

    def kill_leaf(self):
        (leaf := self.random.choice(self.leaves)).kill()
        return f"killed {leaf}"

    def cut_links_of_hub(self):
        """Its leaves go to other hubs."""
        return self._partition(self.links, self._busiest_hub(), "links")

    def cut_links_of_leaf(self):
        return self._partition(self.links, self.random.choice(self.leaves), "links")

    def cut_all_links(self):
        for relay in self.links.values():
            relay.cut()
        self.has_lost_links = True
        return "cut all links"

    def cut_routes(self):
        self.isolated.add(server := self.random.choice(self.servers))
        return self._partition(self.routes, server, "routes")

    def strand_link(self):
        """A leaf loses its links and dials another hub, while its old hub still takes them for open."""
        leaf = self.random.choice(self.leaves)
        for (name, _), relay in self.links.items():
            if name == leaf.name:
                relay.strand()
        self.has_lost_links = True
        return f"stranded the links of {leaf}"

    def _partition(self, relays, server, what):
        """Half of the time the bytes are only held back, and arrive late."""
        closes = self.random.random() < 0.5
        self.has_lost_links |= closes and relays is self.links
        for pair, relay in relays.items():
            if server.name in pair:
                relay.cut() if closes else relay.freeze()
        return f"{'cut' if closes else 'froze'} the {what} of {server}"

    def faults(self):
        """Endless. Each kind comes once before any is repeated."""
        kinds = [self.kill_hub, self.kill_leaf, self.cut_links_of_hub, self.cut_links_of_leaf, self.cut_all_links,
                 self.cut_routes, self.strand_link]
        while True:
            yield from self.random.sample(kinds, len(kinds))
