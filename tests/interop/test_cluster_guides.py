"""What the NATS documents on clusters tell their readers to do, done, with their command lines.

The documents are "Upgrading a Cluster", "Clustering" and a note on publishers on hot standby behind
`-sl reload`. Only ports differ from theirs, and the cluster of one case has a name. All pass on nats-server
2.15.4.
"""
import contextlib
import json
import re
import shlex
import signal

import pytest

from roaming import Crier, Node, Program  # first: leads to the others
from cluster import expect, mesh, subscribe, wait_for
from harness import PATIENCE_SECONDS, expect_delivery, free_port, write_config
from standby import Failures, Switches

REFUSED = r"dial tcp (127\.0\.0\.1|\[::1\]):%d: connect: connection refused"


def test_client_is_here(clients, client, request):
    """What the others do without it, they do not show."""
    if client not in clients.argv:
        (pytest.fail if request.config.option.nothing_missing else pytest.skip)(clients.missing[client])


# --- "Upgrading a Cluster" ------------------------------------------------------------------------


class Upgrading:
    """The servers A, B and C of the document; without `more` they have no name and no address, as there."""

    def __init__(self, command, more=""):
        self.command, self.more = command, more
        self.ports = {name: free_port() for name in "ABC"}
        self.routes = {name: free_port() for name in "ABC"}
        self.stack = contextlib.ExitStack()

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.stack.close()

    def start(self, name, routes="AB", command=None):
        """`nats-server -D -p 4222 -cluster nats://localhost:6222 -routes nats://localhost:6222,...`"""
        words = f"-D -p {self.ports[name]} -cluster nats://localhost:{self.routes[name]}"
        if routes:
            words += " -routes " + ",".join(f"nats://localhost:{self.routes[to]}" for to in routes)
        node = Node(command or self.command, (words + self.more).split(), self.ports[name])
        self.stack.enter_context(node)
        self.stack.callback(lambda: print(f"--- {name}\n{node.log()[-12000:]}"))  # pytest shows it after a failure
        return node

    def url(self, name):
        return f"nats://localhost:{self.ports[name]}"


def test_upgrade(server_command, clients):
    upgrade(server_command, clients)


def test_upgrade_from_another(server_command, clients, older):
    upgrade(server_command, clients, shlex.split(older.command))


def upgrade(command, clients, old=None):
    """The hands-on part: clients hear of C, leave A, B and C as these stop, and lose nothing after.

    `old`: the server that A and B are before their upgrade.
    """
    crier = Crier("news")
    with Upgrading(command) as ours, contextlib.ExitStack() as stack:
        a = ours.start("A", command=old)
        refused = (r"\[ERR\] Error trying to connect to route \(attempt 1\): "
                   + REFUSED % ours.routes["B"])
        wait_for(lambda: re.search(refused, a.log()), "the line about B in the log of A")
        expect(f":{ours.routes['A']})" not in a.log(), "A has dialled itself")

        b = ours.start("B", command=old)
        mesh([a, b])

        before = a.clients_seen()
        programs = [stack.enter_context(clients.follow(name, ours.url("A"), ">"))
                    for name in clients.argv]
        wait_for(lambda: a.clients_seen() >= before + len(programs), "the new clients at A")
        crier.reaches(a, programs)

        with a.client() as raw:
            c = ours.start("C")
            def told():
                raw.until(b"INFO ")
                urls = json.loads(raw.line()).get("connect_urls", [])
                return any(url.endswith(f":{ours.ports['C']}") for url in urls)
            wait_for(told, "the INFO that names C, at a client of A")
        wait_for(lambda: all(p.knows(c.port) in (True, None) for p in programs),
                 "C known to the client libraries")
        mesh([a, b, c])

        def leave(node, others):
            """Ctrl+C; where clients were on it, one of the others reports them."""
            aboard = [p for p in programs if p.is_on() == node.port]
            seen = sum(other.clients_seen() for other in others)
            status = node.interrupt(signal.SIGINT)
            expect(status == 0, f"status {status} after SIGINT")
            if aboard:
                wait_for(lambda: sum(other.clients_seen() for other in others)
                         >= seen + len(aboard), "the clients at the other servers")
            for other in others:
                crier.reaches(other, programs)
            expect(all(p.is_on() in (None, *(o.port for o in others)) for p in programs),
                   "a client is where it cannot be")

        leave(a, [b, c])
        a = ours.start("A")
        mesh([a, b, c])
        leave(b, [a, c])
        b = ours.start("B")
        mesh([a, b, c])
        leave(c, [a, b])
        mesh([a, b])
        Crier.expect_no_doubles(programs)


def test_half_to_each(server_command, clients):
    """Half of the clients of A go to B, half to C, when A stops.

    The cluster has a name, which the document's has not: A would take C's where that is the greater one
    and leave B for a second. Its clients would forget B, and nats.go, which shuffles servers only when it
    hears of one for the first time, would then try B last.
    """
    if "go" not in clients.argv:
        pytest.skip("takes the client of go")
    count = 40
    with Upgrading(server_command, " -cluster_name herd") as ours:
        a, b = ours.start("A"), ours.start("B")
        mesh([a, b])
        with Program([*clients.argv["go"], "crowd", ours.url("A"), str(count)]) as crowd:
            crowd.await_line("ready")
            c = ours.start("C")
            mesh([a, b, c])
            wait_for(lambda: len({line.split()[1] for line in crowd.find("urls ")
                                  if f":{c.port}" in line}) >= count,
                     "C known to all clients")
            before = {node: node.clients_seen() for node in (b, c)}
            a.interrupt(signal.SIGINT)
            wait_for(lambda: len(crowd.find("connected")) >= count, "all connected again")
            at_b, at_c = (node.clients_seen() - before[node] for node in (b, c))
            expect(at_b + at_c >= count and min(at_b, at_c) >= count // 5, f"{at_b} and {at_c}")


def everywhere(nodes):
    """What is published at any node arrives once at each."""
    with contextlib.ExitStack() as stack:
        listeners = [stack.enter_context(node.client()) for node in nodes]
        for listener in listeners:
            subscribe(listener, "all", 1)
        for number, node in enumerate(nodes):
            with node.client() as publisher:
                def heard(number=number):
                    text = b"probe %d" % number
                    publisher.send(b"PUB all %d\r\n%s\r\n" % (len(text), text))
                    publisher.ping()
                    try:
                        return [listener.until(text, timeout=0.2) for listener in listeners]
                    except TimeoutError:
                        return None
                wait_for(heard, f"a message from {node.port} at all")
                for listener in listeners:
                    listener.rest(0.1)
                publisher.send(b"PUB all 4\r\nonce\r\n")
                publisher.ping()
                for listener in listeners:
                    copies = (listener.until(b"once") + listener.rest(0.2)[0]).count(b"once")
                    expect_delivery(copies == 1, f"{copies} copies of what {node.port} was told")


def test_seed_server(server_command):
    """B and C know A alone and find each other."""
    with Upgrading(server_command) as ours:
        nodes = [ours.start("A", ""), ours.start("B", "A"), ours.start("C", "A")]
        mesh(nodes)
        everywhere(nodes)


# --- "Clustering" ---------------------------------------------------------------------------------


def connection_lines(log, peer, dialled):
    """The lines of the connection that registered `peer` first, each cut to what it says."""
    for rid in re.findall(r'- (rid:\d+) - Registering remote route "%s"' % peer, log):
        lines = re.findall(r"\[(\w+)\] ([\d.\[\]:a-f]+) - %s - (.*)" % rid, log)
        if dialled is None or any("Route connect msg sent" in text for _, _, text in lines) == dialled:
            return [(level, text) for level, _, text in lines]
    raise AssertionError(f"no connection {'to' if dialled else 'from'} {peer}")


def check_lines(node, peer, dialled, sent):
    """The document's lines, in its order but for the last two, of which the order is not fixed."""
    peer_id = re.search(r"ID:\s+(\w+)", peer.log()).group(1)
    lines = connection_lines(node.log(), peer_id, dialled)
    dialled = lines[0][1] == "Route connect msg sent"
    wanted = [("DBG", "Route connect msg sent")] if dialled else []
    wanted += [("INF", "Route connection created")]
    expect(lines[:len(wanted)] == wanted, f"{lines[:3]}, want {wanted}")
    after = lines[len(wanted):len(wanted) + 2]
    registering = re.compile(r'Registering remote route "%s"( for account "\$SYS")?$' % peer_id)
    expect(any(level == "DBG" and registering.match(text) for level, text in after), f"{after}")
    if sent:
        def told():
            found = re.search(r"\[DBG\] \S+ - rid:\d+ - Sent local subscriptions to route", node.log())
            return found
        wait_for(told, "Sent local subscriptions to route")


class Clustering:
    """The seed and two servers that know it, each a shell command of the document."""

    def __init__(self, command, seed):
        self.command = command
        self.ports = [free_port() for _ in range(3)]
        self.routes = [free_port() for _ in range(3)]
        self.http = free_port()
        self.seed_words = seed(self)

    def other(self, number):
        return (f"-p {self.ports[number]} -cluster nats://localhost:{self.routes[number]} "
                f"-routes nats://localhost:{self.routes[0]} -D").split()

    def start(self, number):
        words = self.seed_words if number == 0 else self.other(number)
        return Node(self.command, words, self.ports[number])


def by_flags(page):
    return f"-p {page.ports[0]} -cluster nats://localhost:{page.routes[0]} -D".split()


def by_file(page):
    conf = write_config(f"""# Cluster Seed Node
listen: 127.0.0.1:{page.ports[0]}
http: {page.http}
cluster {{
listen: 127.0.0.1:{page.routes[0]}
}}
""")
    return ["-config", conf, "-D"]


def by_host_and_port(page):
    conf = write_config(f"""listen: 127.0.0.1:{page.ports[0]}
cluster {{
host: 127.0.0.1
port: {page.routes[0]}
}}
""")
    return ["-config", conf, "-D"]


@pytest.mark.parametrize("seed", [by_flags, by_file, by_host_and_port])
def test_three_servers(server_command, clients, seed):
    page = Clustering(server_command, seed)
    with page.start(0) as first:
        order = ["Server is ready", f":{page.routes[0]}"]
        wait_for(lambda: "Listening for route connections on" in first.log(), "the cluster's port")
        places = [first.log().index(text) for text in order]
        expect(places == sorted(places), f"{order} at {places}")
        with first.client() as listener, page.start(1) as second:
            subscribe(listener, "hello", 1)
            mesh([first, second])
            dialling = (f"[DBG] Trying to connect to route on localhost:{page.routes[0]} "
                        f"(127.0.0.1:{page.routes[0]})")
            expect(dialling in second.log(), f"no {dialling!r}")
            check_lines(second, first, True, False)
            check_lines(first, second, False, True)
            with page.start(2) as third:
                nodes = [first, second, third]
                mesh(nodes)
                check_lines(third, first, None, False)
                check_lines(first, third, None, True)
                check_lines(second, third, None, False)
                everywhere(nodes)
                if "cli" in clients.argv:
                    hello_world(clients, nodes)


def hello_world(clients, nodes):
    """`nats sub hello` at the first server; `nats pub` at each, and at any of a list."""
    urls = [f"nats://127.0.0.1:{node.port}" for node in nodes]
    with clients.follow("cli", urls[0], "hello") as sub:
        wanted = []
        for where, what in [(url, f"world_{url.rsplit(':')[-1]}") for url in urls] + [
                (",".join(urls), "whole_world")]:
            with Program([*clients.argv["cli"], "pub", "-s", where, "hello", what]) as pub:
                expect(pub.process.wait(PATIENCE_SECONDS) == 0, f"nats pub -s {where}: {pub.lines} {pub.stderr()}")
            wanted.append(what)
            wait_for(lambda: sub.payloads() == wanted, f"{wanted}, heard {sub.payloads()}")


def test_lines_of_a_connection(server_command):
    """All five lines of one connection, where both sides have something to send."""
    page = Clustering(server_command, by_flags)
    with page.start(1) as second, second.client() as there:
        subscribe(there, "hello", 1)
        with page.start(0) as first, first.client() as here:
            subscribe(here, "hello", 1)
            mesh([first, second])
            check_lines(second, first, None, True)


# --- publishers on hot standby --------------------------------------------------------------------


def test_publishers_take_turns(server_command):
    switches = Switches(server_command, 10)
    expect_delivery(not switches.doubles, f"heard of both: {switches.doubles[:5]}")


def test_a_publishers_server_fails_by_itself(server_command, full):
    failures = Failures(server_command, 200 if full else 6)
    expect_delivery(not failures.doubles, f"heard of both: {failures.doubles[:5]}")


@pytest.mark.timing
@pytest.mark.parametrize("hidden", [False, True], ids=["open", "hidden"])
def test_publishers_take_turns_within_100_ms(server_command, full, hidden):
    # With `-sl` most of the time is the start of two programs, which Popen.wait() rounds up to 31 or 63 ms each.
    switches = Switches(server_command, 1000 if full else 20, by_signal=True, hidden=hidden)
    median, slow, figures = switches.figures()
    print(figures)
    expect_delivery(not switches.doubles, figures)
    assert median < 100 and not slow, figures
