"""The note on publishers on hot standby: they take turns by reloads, or because a server fails by itself."""
import contextlib
import re
import signal
import statistics
import subprocess
import threading
import time

from roaming import Node, Program  # first: leads to the others
from cluster import expect, mesh, subscribe, wait_for
from harness import PATIENCE_SECONDS, Client, free_port, write_config
from stall_watch import StallWatch
from tcp_relay import Relay

SERVERS = ("server0", "server1")
DUMMIES = ("dummy0", "dummy1")


def is_martlet(command):
    return "martlet" in subprocess.run([*command, "--version"], capture_output=True, text=True).stdout


class Place:
    """server0 and server1, a subscriber at each; dummy0 and dummy1, a publisher at each.

    The note takes it that nobody finds a server with `no_advertise` by himself, which is so on Martlet. On
    nats-server that option is about what clients are told, and gossip goes on: a route that a reload has taken
    out comes back from the other side within 100 ms. So there the dummies are `hidden`: nobody answers at the
    address that they have others told (`cluster_advertise`).

    If they are `cuttable`, the dummies' routes lead through ports that can be cut, and so does the way to them;
    the others notice soon. The publishers answer no PING, so there is none.
    """

    def __init__(self, command, stack, hidden=False, cuttable=False):
        self.command, self.stack, self.cuttable = command, stack, cuttable
        self.nowhere = free_port() if hidden or not is_martlet(command) else None
        self.ports = {name: free_port() for name in SERVERS + DUMMIES}
        self.routes = {name: free_port() for name in self.ports}
        self.files = {name: write_config("") for name in self.ports}
        self.relays = {}
        for dummy in DUMMIES if cuttable else ():
            for to in (*SERVERS, dummy):
                self.relays[dummy, to] = relay = Relay(self.routes[to])
                stack.callback(relay.close)
        self.nodes = {}
        for name, to in (("server0", ()), ("server1", ("server0",)), ("dummy0", SERVERS), ("dummy1", ())):
            self.write(name, to)
            self.start(name)

    def start(self, name):
        def started():
            try:
                return Node(self.command, ["-c", self.files[name], "-D"], self.ports[name])
            except RuntimeError as why:
                # The kernel lets go of a killed server's sockets a moment after the process.
                if "address already in use" not in str(why):
                    raise
                return None
        self.nodes[name] = self.stack.enter_context(wait_for(started, f"a port for {name}"))

    def _address(self, of, to):
        relay = self.relays.get((of, to))
        return f"127.0.0.1:{relay.port if relay else self.routes[to]}"

    def write(self, name, to):
        advertise = ""
        if name in DUMMIES and self.nowhere:
            advertise = f"cluster_advertise: 127.0.0.1:{self.nowhere}"
        elif (name, name) in self.relays:
            advertise = f"cluster_advertise: \"{self._address(name, name)}\""
        pings = 'ping_interval: "1s", ping_max: 2' if self.cuttable else ""
        with open(self.files[name], "w") as file:
            file.write(f"""listen: 127.0.0.1:{self.ports[name]}
ping_interval: "1h"
cluster {{
  name: standby
  listen: 127.0.0.1:{self.routes[name]}
  no_advertise: true
  {pings}
  routes: [{", ".join("nats-route://" + self._address(name, other) for other in to)}]
  {advertise}
}}
""")

    def set_routes(self, name, to, by_signal=False):
        """The file edited, then `-sl reload=<pid>`, as the note has it, or the signal that this sends."""
        self.write(name, to)
        if by_signal:
            return self.nodes[name].signal(signal.SIGHUP)
        with Program([*self.command, "-sl", f"reload={self.nodes[name].pid}"]) as command:
            expect(command.process.wait(PATIENCE_SECONDS) == 0, f"-sl reload: {command.stderr()}")

    def cut(self, name):
        for (dummy, _), relay in self.relays.items():
            if dummy == name:
                relay.whole.clear()

    def heal(self):
        for relay in self.relays.values():
            relay.whole.set()


class Ear:
    """Subscribes to `test`; keeps what came, of whom and when."""

    def __init__(self, port):
        self.client = Client(port)
        subscribe(self.client, "test", 1)
        self.first = {}  # (publisher, round) -> when
        self.heard = {}  # number -> by whom
        self.doubles = []
        self.error = None
        self.thread = threading.Thread(target=self._listen, daemon=True)
        self.thread.start()

    def _listen(self):
        message = re.compile(rb"MSG test 1 \d+\r\n(\d) (\d+) (\d+)\r\n")
        pending = b""
        self.client.sock.settimeout(None)
        try:
            while data := self.client.sock.recv(1 << 16):
                now = time.monotonic()
                pending += data
                end = 0
                for found in message.finditer(pending):
                    end = found.end()
                    publisher, turn, number = map(int, found.groups())
                    self.first.setdefault((publisher, turn), now)
                    if number in self.heard:
                        self.doubles.append((number, self.heard[number], publisher, turn))
                    self.heard[number] = publisher
                if b"PING\r\n" in pending[end:]:
                    self.client.send(b"PONG\r\n")
                    pending = pending.replace(b"PING\r\n", b"")
                    end = max(0, end - 6) if end else 0
                pending = pending[end:]
        except (OSError, ValueError) as why:
            self.error = why


class Publishers:
    """The same numbers at both dummies at the same time, each with the number of the switch.

    Where a server has failed its publisher goes on without it, and comes back when it is told to.
    """

    def __init__(self, nodes, every=0.001):
        self.clients = [nodes[name].client() for name in DUMMIES]
        for client in self.clients:
            client.sock.settimeout(0)
        self.unsent = [b"", b""]
        self.turn, self.number, self.every = 0, 0, every
        self.running = True
        self.thread = threading.Thread(target=self._run, daemon=True)
        self.thread.start()

    def _run(self):
        while self.running:
            self.number += 1
            for who, client in enumerate(self.clients):
                if client is None:
                    continue
                text = b"%d %d %d" % (who, self.turn, self.number)
                self.unsent[who] += b"PUB test %d\r\n%s\r\n" % (len(text), text)
                try:
                    sent = client.sock.send(self.unsent[who])
                    self.unsent[who] = self.unsent[who][sent:]
                except BlockingIOError:
                    pass
                except OSError:
                    self.clients[who] = None
            time.sleep(self.every)

    def connect(self, who, node):
        client = node.client()
        client.sock.settimeout(0)
        self.unsent[who] = b""
        self.clients[who] = client

    def stop(self):
        self.running = False
        self.thread.join()


class Turns:
    """The publisher in the cluster and the one on standby change places, again and again.

    A subclass has change(turn, old, new), which returns when each server has heard the new one.
    """

    def __init__(self, command, times, pause, aftermath, **how):
        with contextlib.ExitStack() as stack:
            self.place = Place(command, stack, **how)
            mesh([self.place.nodes[name] for name in (*SERVERS, "dummy0")])
            self.ears = [Ear(self.place.ports[name]) for name in SERVERS]
            self.publishers = Publishers(self.place.nodes)
            stack.callback(self.publishers.stop)
            self.hear(0)
            for turn in range(1, times + 1):
                self.change(turn, DUMMIES[(turn - 1) % 2], DUMMIES[turn % 2])
                time.sleep(pause)
            time.sleep(aftermath)
            self.publishers.stop()
            time.sleep(0.2)
            # (number, of whom first, of whom then, after which change)
            self.doubles = [double for ear in self.ears for double in ear.doubles]

    def hear(self, turn):
        """Waits for the first message after this change; when the last of the servers had it."""
        key = (turn % 2, turn)
        wait_for(lambda: all(key in ear.first for ear in self.ears),
                 f"a message of {DUMMIES[turn % 2]} after change {turn}")
        return max(ear.first[key] for ear in self.ears)


class Switches(Turns):
    """The routes are taken out of one dummy, and when it is alone put into the other."""

    def __init__(self, command, times, by_signal=False, **how):
        self.by_signal = by_signal
        self.times = []  # (from, until)
        with StallWatch() as self.watch:
            # A route that comes back by itself does so within 100 ms.
            super().__init__(command, times, pause=0.15, aftermath=0, **how)

    def change(self, turn, old, new):
        self.publishers.turn = turn
        begin = time.monotonic()
        self.place.set_routes(old, (), self.by_signal)
        wait_for(lambda: not self.place.nodes[old].registered(), f"{old} alone")
        self.place.set_routes(new, SERVERS, self.by_signal)
        self.times.append((begin, self.hear(turn)))

    def figures(self):
        """(median in ms, number of slow ones, both without what the machine stood still; all in words)"""
        took = sorted(1000 * (end - begin) for begin, end in self.times)
        own = [1000 * (end - begin) - self.watch.stalled_ms(begin, end) for begin, end in self.times]
        late = sum(ms > 100 for ms in took)
        slow = sum(ms > 100 for ms in own)
        median = statistics.median(own)
        return median, slow, (
            f"{len(took)} switches, {len(self.doubles)} duplicates; ms: median {median:.0f}, "
            f"p90 {took[len(took) * 9 // 10]:.0f}, p99 {took[len(took) * 99 // 100]:.0f}, "
            f"max {took[-1]:.0f}, above 100: {late}, of which not for want of CPU: {slow}")


class Failures(Turns):
    """The server of the publisher in the cluster is killed, freezes or is cut off; the other one takes over.

    What failed comes back without routes: started again, or with the network, after a reload that it got
    while it was cut off. It stays alone, until it takes over itself.
    """

    def __init__(self, command, times):
        # The pause is longer by what the next failure takes to be found.
        super().__init__(command, times, pause=0.5, aftermath=4, cuttable=True)

    def change(self, turn, old, new):
        how = ("killed", "frozen", "cut off")[turn % 3]
        place = self.place
        expect(not place.nodes[new].peers(), f"{new} is in the cluster before failure {turn}")
        if how == "cut off":
            place.cut(old)
        else:
            place.nodes[old].signal(signal.SIGKILL if how == "killed" else signal.SIGSTOP)
        wait_for(lambda: all(len(place.nodes[name].peers()) == 1 for name in SERVERS),
                 f"{old}, {how}, lost by the others")
        if how == "cut off":
            place.set_routes(old, ())
        else:
            place.nodes[old].kill()
            place.write(old, ())
        self.publishers.turn = turn
        place.set_routes(new, SERVERS)
        self.hear(turn)
        if how == "cut off":
            return place.heal()
        place.start(old)
        self.publishers.connect((turn - 1) % 2, place.nodes[old])
