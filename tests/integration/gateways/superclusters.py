"""Clusters that are joined by gateways, each called a region. conftest.py has the fixture `stage`.

    world = stage.supercluster("MMM-MN", tls=True, delay=0.025)
    east, west = world.regions

A mix has a letter for each server: M is the server under test, N is nats-server, and O is nats-server 2.10.27.
Outside this folder, use `with Stage(request) as stage`.
"""
import contextlib
import functools
import itertools
import json
import os

import pytest

from account_user import accounts
from harness import free_port, wait_for
from leaf_nodes import Node, Nodes, wait_for_mesh
from server_process import pinned_program
from tls_pki import Cert, authority, pair, trusting

REGIONS = ("east", "west", "north", "south")
REFERENCES = {"N": "reference", "O": "reference-2.10.27"}
STORE = 'jetstream {store_dir: "{dir}/store", max_mem: 64MB, max_file: 1GB}'


def mixes(*names):
    """Parameters of a test. Those with a nats-server have the mark `reference`."""
    return [pytest.param(name, marks=[pytest.mark.reference] if REFERENCES.keys() & set(name) else [])
            for name in names]


def tenants(extra_users="", **blocks):
    """As account_user.accounts(), by default A and B. The system account has the user sys."""
    text = accounts(extra_users, **(blocks or {"A": "", "B": ""}))
    return text.replace("SYS: {}", "SYS: {users: [{user: sys, password: p}]}")


@functools.cache
def trusted_authority():
    return authority()


@functools.cache
def tls_block():
    """One certificate for 127.0.0.1 serves all servers, in both directions."""
    return f"tls {{{pair(Cert(trusted_authority()))}, {trusting(trusted_authority())}, timeout: 30}}"


def url(port, login=""):
    return f"nats://{login and login + '@'}127.0.0.1:{port}"


def dialler_of(connection, servers):
    """The server whose process has the other end of this connection, or None if that is closed."""
    with contextlib.suppress(OSError):
        ends = [f"0100007F:{port:04X}" for _, port in (connection.getpeername(), connection.getsockname())]
        with open("/proc/net/tcp") as table:
            inode = next((line.split()[9] for line in table if " ".join(ends) in line), None)
        for server in servers:
            folder = f"/proc/{server.pid}/fd"
            with contextlib.suppress(OSError):
                for name in os.listdir(folder):
                    with contextlib.suppress(OSError):
                        if os.readlink(f"{folder}/{name}") == f"socket:[{inode}]":
                            return server
    return None


class Member(Node):
    """A server of the cluster `region`. `gateways` has URLs by name.

    `gateway` is added to that block, and `each_remote` to each entry of its list. change() also takes these three.
    """

    def __init__(self, command, name, region, *, gateway_port=None, gateways=(), gateway="", each_remote="", **parts):
        self.region, self.gateway_port = region, gateway_port or free_port()
        self.gateways, self.gateway, self.each_remote = dict(gateways), gateway, each_remote
        super().__init__(command, name, **parts)

    def text(self):
        remotes = ", ".join(f"{{name: {name}, urls: {json.dumps(urls)}\n{self.each_remote}}}"
                            for name, urls in self.gateways.items())
        # The default of two seconds would make the machine's load the judge.
        patience = "" if "authorization" in self.gateway else "authorization {timeout: 30}"
        return (f"{super().text()}gateway {{\nname: {self.region}\nlisten: 127.0.0.1:{self.gateway_port}\n"
                f"gateways: [{remotes}]\n{patience}\n{self.gateway}\n}}\n")

    def json(self, path):
        """Old releases of nats-server lack headers on which Server.json() insists."""
        reply = self.get(path)
        assert reply.status == 200, f"{path}: {reply.status} {reply.body[:200]}"
        return json.loads(reply.body)

    def outbound(self):
        """The `connection` of /gatewayz, by the name of the other cluster."""
        return {name: link["connection"] for name, link in self.json("/gatewayz")["outbound_gateways"].items()}

    def inbound(self):
        """The same, with a list for each name."""
        return {name: [link["connection"] for link in links]
                for name, links in self.json("/gatewayz")["inbound_gateways"].items() if links}

    def link_ids(self):
        """Equal for as long as no link closes or opens."""
        return {(name, link["cid"], link["port"]) for name, links in self.inbound().items() for link in links} | {
            (name, link["cid"]) for name, link in self.outbound().items()}

    def wait_for_gateways(self, *names):
        """Until it has outbound links to exactly these. Interest may still be on its way."""
        wait_for(lambda: set(self.outbound()) == set(names), lambda: f"{self} to {names}: {self.log()[-2000:]}")
        return self


class Stage(Nodes):
    """Starts servers and relays, and stops them all. The servers under test take turns with the backends."""

    def __init__(self, request):
        super().__init__(request.getfixturevalue("server_command"))
        self.options = request.config.option
        self.backends = itertools.cycle(self.options.backends.split(","))
        self.shards = itertools.cycle((2, 3, 1, 2))

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.show_logs()
        self.stop()

    def show_logs(self):
        for server in self.servers:
            print(f"--- {server}\n{server.log()[-2000:]}")

    def program(self, letter="M", shards=None):
        if letter in REFERENCES:
            missing = pytest.fail if self.options.nothing_missing else pytest.skip
            return [pinned_program(REFERENCES[letter], "nats-server")
                    or missing(f"the pinned {REFERENCES[letter]} is not built; run tools/install-interop")]
        if self.options.is_reference:
            return self.command
        return [*self.command, "--io_backend", next(self.backends), "--shards", str(shards or next(self.shards))]

    def member(self, region, name=None, letter="M", shards=None, **parts):
        """One server, with the named arguments of Member. It does not wait for links."""
        parts.setdefault("top", tenants())
        self.servers.append(Member(self.program(letter, shards), name or f"{region}1", region, **parts))
        return self.servers[-1]

    def replace(self, member, letter):
        """Stops it, and starts another program with its configuration."""
        member.end()
        member.command = self.program(letter)
        member.start()

    def supercluster(self, mix, **settings):
        """Returns when all links are up. The named arguments are those of Supercluster."""
        return Supercluster(self, mix, **settings).wait_for_links()


class Supercluster:
    """Each server lists all other regions. A region of one server has no block `cluster`.

    top:       for the top level of each server; by default tenants(), with JetStream in A and B if it is on
    jetstream: True, or the names of the regions that have it
    relays:    each region reaches each server of the others through a relay, which cut() and so on need
    delay:     of the relays, in seconds and in each direction; implies `relays`
    entries:   only the first so many servers of each region get inbound links
    hubs:      all servers accept leaf nodes
    each:      a function from a server's name to arguments of Stage.member() that replace the common ones

    Other named arguments, such as `shards`, `gateway` and `own_binary`, go to Stage.member().
    """

    def __init__(self, stage, mix, *, top=None, tls=False, jetstream=(), relays=False, delay=0, entries=None,
                 hubs=False, gateway="", each=lambda name: {}, **parts):
        kinds = dict(zip(REGIONS, mix.split("-"), strict=False))
        ports = {region: [free_port() for _ in letters] for region, letters in kinds.items()}
        self.relays = {}  # lists, by the names of the region that dials and of the one that accepts
        addresses = {(source, target): ports[target][:entries] for source, target in itertools.permutations(kinds, 2)}
        for way in addresses if relays or delay else ():
            self.relays[way] = [stage.relay(port) for port in addresses[way]]
            addresses[way] = [relay.port for relay in self.relays[way]]
            self.delay(*way, delay)
        self.regions = []
        for (_, target), relays_to in self.relays.items() if len(kinds) > 2 else ():
            for index, relay in enumerate(relays_to):
                relay.choose = functools.partial(self._relay_for, target, index)
        for region, letters in kinds.items():
            has_streams = jetstream is True or region in jetstream
            limits = "jetstream: enabled" if jetstream else ""
            common = {
                "top": f"{tenants(A=limits, B=limits) if top is None else top}\n{STORE if has_streams else ''}",
                "gateways": {target: [url(port) for port in found] for (source, target), found in addresses.items()
                             if source == region}}
            routes = [free_port() for _ in letters]
            self.regions.append([])
            for index, letter in enumerate(letters):
                name = f"{region}{index + 1}"
                # Nobody listens there, so that no link can go around the relays or the entries.
                hidden = f'advertise: "127.0.0.1:{free_port()}"' if self.relays or entries else ""
                own = {"gateway": f"{hidden}\n{tls_block() if tls else ''}\n{gateway}", "letter": letter,
                       "gateway_port": ports[region][index], "leaf_port": free_port() if hubs else None}
                if len(letters) > 1:
                    own["cluster"] = (f"cluster {{name: {region}, listen: 127.0.0.1:{routes[index]}, "
                                      f"routes: {json.dumps([url(port) for port in routes])}}}")
                self.regions[-1].append(stage.member(region, name, wait=False, **common | own | parts | each(name)))
        self.servers = [server for members in self.regions for server in members]
        for server in self.servers:
            server.wait_ready()

    def _relay_for(self, target, index, connection):
        """Gossip tells a region of the relays of a third one, through which it would escape its own partition."""
        source = dialler_of(connection, itertools.chain(*self.regions))
        return self.relays[source.region, target][index] if source and source.region != target else None

    def wait_for_links(self):
        wait_for_supercluster(*self.regions)
        return self

    def between(self, one, other=None):
        """The relays between two regions, or between one and all others."""
        return [relay for way, relays in self.relays.items() if one in way and other in (None, *way)
                for relay in relays]

    def delay(self, one, other, seconds):
        for relay in self.between(one, other):
            relay.delay = seconds

    def throttle(self, source, target, bytes_per_second):
        """Of each link that carries messages from `source` to `target`."""
        for relay in self.relays[source, target]:
            relay.bytes_per_second = bytes_per_second

    def cut(self, one, other=None):
        for relay in self.between(one, other):
            relay.cut()

    def freeze(self, one, other=None):
        """The links stay open, and nothing passes."""
        for relay in self.between(one, other):
            relay.freeze()

    def heal(self):
        """Ends partitions and throttles, starts the servers that have ended, and waits for all links."""
        for relay in itertools.chain(*self.relays.values()):
            relay.bytes_per_second = None
            relay.heal()
        for server in self.servers:
            if not server.alive():
                server.start()
        return self.wait_for_links()


def wait_for_supercluster(*regions):
    """Until both ends list each link that these lists of members need, and no other."""
    sizes = {members[0].region: len(members) for members in regions}
    for members in regions:
        if len(members) > 1:
            wait_for_mesh(members)
        for member in members:
            member.wait_for_gateways(*sizes.keys() - {member.region})
    for members in regions:
        def inbound(members=members):
            links = [member.inbound() for member in members]
            return {name: sum(len(one.get(name, ())) for one in links) for name in set().union(*links)}

        due = {name: size for name, size in sizes.items() if name != members[0].region}
        wait_for(lambda due=due, inbound=inbound: inbound() == due, f"inbound links of {members}: {due}")
