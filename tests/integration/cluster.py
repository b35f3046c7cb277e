"""Members of clusters, of this server and of nats-server, and the traffic that tests send through them."""
import collections
import functools
import re
import shlex
import signal
import subprocess
import time

from harness import PATIENCE_SECONDS, Client, Server, expect, free_port, reference_servers, wait_for

HEADERS_CONNECT = (b'CONNECT {"verbose":false,"pedantic":false,"protocol":1,"headers":true,'
                   b'"no_responders":true}\r\n')


class Kind:
    """A server program and what is special about it."""

    def __init__(self, name, command, flags=()):
        self.name, self.command, self.flags = name, command, list(flags)

    def __str__(self):
        return self.name


class Member(Server):
    """A server that may have routes, and what its log says of them."""

    def client(self, greet=True):
        client = Client(self.port, greet=False)
        if greet:
            client.read_info()
            client.send(HEADERS_CONNECT)
            client.ping()
        return client

    def registered(self):
        """Ids of the servers that it has a route to, one for each connection."""
        return collections.Counter(peer for peer, _ in self._open_routes())

    def peers(self):
        """Ids of the servers that it has a route to which is not for `$SYS` alone.

        The route of `$SYS` is often there first; where two generated cluster names meet, by a second.
        """
        return {peer for peer, account in self._open_routes() if account != "$SYS"}

    def _open_routes(self):
        log = self.log()
        open_routes = {}
        for line in log.splitlines():
            rid = re.search(r"rid:(\d+)", line)
            if not rid:
                continue
            peer = re.search(r'Registering remote route "([^"]+)"(?: for account "([^"]+)")?', line)
            if peer:
                open_routes[rid.group(1)] = peer.groups()
            elif "Router connection closed" in line:
                open_routes.pop(rid.group(1), None)
        return open_routes.values()

    def stop_now(self):
        self.process.terminate()
        self.wait()


class Node(Member):
    """A member of a cluster on ports that stay the same over restarts."""

    def __init__(self, kind, name, routes=(), cluster="C1", route_port=None, port=None, extra=()):
        self.kind, self.name = kind, name
        self.route_port = route_port or free_port()
        args = ["-n", name, "-D", "--cluster", f"nats://127.0.0.1:{self.route_port}"]
        if cluster:
            args += ["--cluster_name", cluster]
        if routes:
            args += ["--routes", ",".join(f"nats://127.0.0.1:{port}" for port in routes)]
        super().__init__([kind.command, *kind.flags], args + list(extra), port=port or free_port())


class Configured(Member):
    """A member of cluster C1 by a file that reload() changes, on ports that stay the same.

    `routes` are the ports of those that it dials, `lines` what else is in its cluster block, `top` what is above.
    """

    def __init__(self, kind, name, routes=(), lines="", top="", wait=True, port=None, route_port=None,
                 credentials=""):
        self.name, self.routes, self.lines, self.top = name, routes, lines, top
        self.credentials = credentials  # in its URLs of routes: "user:password@"
        self.client_port, self.route_port = port or free_port(), route_port or free_port()
        super().__init__([kind.command, *kind.flags], ["-D", "-m", "-1"], port=None, config=self.text(), wait=wait)
        self.port = self.client_port

    def text(self):
        routes = ", ".join(f'"nats://{self.credentials}127.0.0.1:{port}"' for port in self.routes)
        return (f"server_name: {self.name}\nlisten: 127.0.0.1:{self.client_port}\n{self.top}\n"
                f"cluster {{\n  name: C1\n  listen: 127.0.0.1:{self.route_port}\n"
                f"  routes: [{routes}]\n  {self.lines}\n}}\n")

    def change(self, routes=None, lines=None, top=None):
        """The file alone; what is not given stays."""
        self.routes = self.routes if routes is None else routes
        self.lines = self.lines if lines is None else lines
        self.top = self.top if top is None else top
        self.configure(self.text())

    def reload(self, **what):
        self.change(**what)
        done = self.reloads()
        self.signal(signal.SIGHUP)
        wait_for(lambda: self.reloads() > done, "the reload")

    def reloads(self):
        return self.log().count("Reloaded server configuration")


def mesh(nodes, seconds=PATIENCE_SECONDS):
    """Waits until each node has routes to all others."""
    wait_for(lambda: all(len(node.peers()) == len(nodes) - 1 for node in nodes),
             lambda: "a full mesh: " + str([dict(node.registered()) for node in nodes]), seconds)


def subscribe(client, subject, sid, queue=""):
    client.send(f"SUB {subject} {queue + ' ' if queue else ''}{sid}\r\n".encode())
    client.ping()


def published(publisher, subject, payload=b"x", reply=""):
    publisher.send(f"PUB {subject} {reply + ' ' if reply else ''}{len(payload)}\r\n".encode() +
                   payload + b"\r\n")


def arrives(publisher, subscriber, subject, seconds=PATIENCE_SECONDS):
    """Publishes until one message arrives; then swallows the rest."""
    number = 0
    deadline = time.monotonic() + seconds
    while time.monotonic() < deadline:
        number += 1
        published(publisher, subject, f"probe {number}".encode())
        publisher.ping()
        try:
            subscriber.until(f"probe {number}\r\n".encode(), timeout=0.1)
            return
        except TimeoutError:
            continue
    raise AssertionError(f"{subject} does not arrive within {seconds} s")


def count_messages(client, seconds=0.5):
    data, _ = client.rest(seconds)
    return len(re.findall(rb"^H?MSG ", data, re.M)), data


def gather(clients, count):
    """What each of `clients` receives until all have `count` messages together, and for a moment more."""
    data = [b""] * len(clients)
    deadline = time.monotonic() + PATIENCE_SECONDS
    last = False
    while not last:
        last = sum(len(re.findall(rb"(?m)^H?MSG ", one)) for one in data) >= count or \
            time.monotonic() >= deadline
        if last:
            data[0] += clients[0].rest(0.5)[0]  # the moment passes for the others, too
        data = [one + client.rest(0.02)[0] for one, client in zip(data, clients)]
    return data


def numbers(data):
    """Those of messages that are `<number>`, in their order."""
    return [int(number) for number in re.findall(rb"<(\d+)>", data)]


def arrives_reply(requester, responder):
    deadline = time.monotonic() + PATIENCE_SECONDS
    while time.monotonic() < deadline:
        published(requester, "svc", b"?", "inbox.9")
        requester.ping()
        try:
            responder.until(b"inbox.9 1\r\n?\r\n", timeout=0.2)
        except TimeoutError:
            continue
        published(responder, "inbox.9", b"answer")
        responder.ping()
        requester.until(b"answer\r\n")
        return
    raise AssertionError("no request arrives")


def own_kind(command):
    """This server, started by `command`, a line or a list of words."""
    words = shlex.split(command) if isinstance(command, str) else command
    return Kind("martlet", words[0], words[1:])


def find_kinds(args):
    """This server, and one nats-server of each release there is."""
    kinds = [own_kind(args.server)]
    for command in args.nats_server or reference_servers():
        try:
            out = subprocess.run([command, "--version"], capture_output=True, text=True,
                                 timeout=PATIENCE_SECONDS).stdout
        except OSError:
            print(f"skip  {command} is not there")
            continue
        version = re.search(r"v?(\d+\.\d+\.\d+)", out)
        if version and all(kind.name != version.group(1) for kind in kinds):
            kinds.append(Kind(version.group(1), command))
    return kinds


@functools.cache
def kinds_of(config):
    """The same for a run of pytest, asked only once."""
    return find_kinds(config.option)


def names(kinds):
    """As a part of a test's name."""
    return "-".join(map(str, kinds))
