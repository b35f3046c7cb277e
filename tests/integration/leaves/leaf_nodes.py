"""Hubs, leaves and clusters of them, of this server or of nats-server. conftest.py has the fixture `nodes`."""
import json

from harness import Server, free_port, wait_for
from tcp_relay import Relay


def remote(*hubs, user=None, more=""):
    """An entry of `remotes`. Each of `hubs` is a Node, a Relay or a port. The password is that of account_user.py."""
    login = f"{user}:p@" if user else ""
    ports = [hub if isinstance(hub, int) else hub.port if isinstance(hub, Relay) else hub.leaf_port for hub in hubs]
    urls = json.dumps([f"nats-leaf://{login}127.0.0.1:{port}" for port in ports])
    return f"{{urls: {urls}\n{more}}}"


class Node(Server):
    """A server with a monitoring port, whose client and leaf ports stay the same over restarts.

    It accepts links if it has a `leaf_port`, and dials its `remotes`. `leafnodes` is added to that block,
    `top` to the top level; `cluster` is that whole block.
    """

    def __init__(self, command, name, *, leaf_port=None, remotes=(), leafnodes="", top="", cluster="", flags=(),
                 **options):
        self.name, self.leaf_port, self.client_port = name, leaf_port, free_port()
        self.remotes, self.leafnodes, self.top, self.cluster = list(remotes), leafnodes, top, cluster
        super().__init__(command, flags, port=None, config=self.text(), **options)

    def __repr__(self):
        return self.name

    def text(self):
        listen = f"listen: 127.0.0.1:{self.leaf_port}" if self.leaf_port else ""
        return (f"server_name: {self.name}\nlisten: 127.0.0.1:{self.client_port}\nhttp: 127.0.0.1:-1\n"
                f"{self.top}\n{self.cluster}\n"
                f"leafnodes {{\n{listen}\nremotes: [{', '.join(self.remotes)}]\n{self.leafnodes}\n}}\n")

    def change(self, **parts):
        """Reloads with other `remotes`, `leafnodes`, `top` or `cluster`."""
        vars(self).update(parts)
        self.reload(self.text())

    def links(self):
        return self.json("/leafz")["leafs"]

    def wait_for_links(self, count=1):
        """Interest may still be on its way: account_user.wait_for_path() waits for that."""
        wait_for(lambda: len(self.links()) == count, lambda: f"{count} links of {self}: {self.log()[-2000:]}")
        return self

    def wait_for_log(self, text):
        wait_for(lambda: text in self.log(since_start=True), lambda: f"{text!r} from {self}: {self.log()[-2000:]}")

    def peers(self):
        """Ids of the servers to which it has a route that is not for one account alone."""
        return {route["remote_id"] for route in self.json("/routez")["routes"] if not route.get("account")}


class Nodes:
    """Starts servers and relays, and stops them all. `command` is the program, unless a call names another.

    Other named arguments are those of Node.
    """

    def __init__(self, command):
        self.command, self.servers, self.relays = command, [], []

    def node(self, name, command=None, **parts):
        self.servers.append(Node(command or self.command, name, **parts))
        return self.servers[-1]

    def hub(self, name="hub", **parts):
        return self.node(name, **{"leaf_port": free_port(), **parts})

    def leaf(self, *hubs, name="leaf", user=None, more="", **parts):
        """A server with one remote, as remote() makes it. It does not wait for the link."""
        return self.node(name, remotes=[remote(*hubs, user=user, more=more)], **parts)

    def cluster(self, name, commands=(None, None, None), accepts=False, **parts):
        """A full mesh with a member for each of `commands`, called NAME1 and so on. With `accepts` they are hubs."""
        ports = [free_port() for _ in commands]
        routes = json.dumps([f"nats://127.0.0.1:{port}" for port in ports])
        members = [
            self.node(f"{name}{number}", command, leaf_port=free_port() if accepts else None, wait=False,
                      cluster=f"cluster {{name: {name}, listen: 127.0.0.1:{port}, routes: {routes}}}", **parts)
            for number, (command, port) in enumerate(zip(commands, ports, strict=True), 1)]
        for member in members:
            member.wait_ready()
        wait_for_mesh(members)
        return members

    def relay(self, port):
        self.relays.append(Relay(port))
        return self.relays[-1]

    def stop(self):
        for relay in self.relays:
            relay.close()
        for server in self.servers:
            if server.alive():
                server.process.terminate()
        for server in self.servers:
            server.stop()


def wait_for_mesh(members):
    wait_for(lambda: all(len(member.peers()) == len(members) - 1 for member in members), f"a full mesh of {members}")
