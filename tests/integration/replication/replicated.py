"""A cluster of servers with JetStream, and what tests do to it."""
import contextlib
import json
import os
import pathlib
import re
import shutil
import signal
import subprocess
import threading

from harness import PATIENCE_SECONDS, Server, expect_delivery, free_port, wait_for
from roaming_client import RoamingClient
from tcp_relay import Relay

ROUTES_PER_PEER = 4  # a pool of three, and the system account's


def accounts(app="jetstream: enabled", users=""):
    return (f"accounts {{\n APP {{ users: [{{user: app, password: app}}, {users}]\n {app} }}\n"
            " OTHER { users: [{user: other, password: other}], jetstream: enabled }\n"
            " SYS { users: [{user: sys, password: sys}] }\n}\nsystem_account: SYS\n")


def working_routes(server):
    """Each account uses one of them. The system account's is silent for a second if both ends dial at once."""
    return sum("account" not in route or route["subscriptions"] > 0 for route in server.json("/routez")["routes"])


class Member(Server):
    """Its ports and its store stay the same over restarts. `jetstream` is added to that block; None leaves it out."""

    def __init__(self, command, name, route_port, routes, jetstream="", tags=(), top=None, env=None, relay=None,
                 route_keys="", own_binary=False):
        self.name = name
        advertise = f" advertise: \"127.0.0.1:{relay.port}\"\n" if relay else ""
        self.base = (f"server_name: {name}\nlisten: 127.0.0.1:{free_port()}\nhttp: 127.0.0.1:{free_port()}\n"
                     f"server_tags: {json.dumps(list(tags))}\nlame_duck_grace_period: 100ms\nlame_duck_duration: 30s\n"
                     f"cluster {{ name: C, listen: 127.0.0.1:{route_port}\n{advertise}{route_keys}"
                     f" routes: {json.dumps([f'nats://127.0.0.1:{port}' for port in routes])} }}\n")
        if jetstream is not None:
            self.base += f'jetstream {{ store_dir: "{{dir}}/store", max_mem: 256MB, max_file: 1GB\n {jetstream} }}\n'
        self.has_jetstream = jetstream is not None
        super().__init__(command, port=None, config=self.base + (top or accounts()), env=env, wait=False,
                         own_binary=own_binary)

    def __repr__(self):
        return self.name

    def start(self, wait=True):
        self.env = {name: value.replace("{dir}", self.dir) for name, value in self.env.items()}
        super().start(wait)

    @property
    def store(self):
        return pathlib.Path(self.dir, "store")

    def wipe(self):
        self.kill()
        shutil.rmtree(self.store)

    def rename(self, name):
        """For its next start, with the default accounts."""
        self.name, self.base = name, self.base.replace(f"server_name: {self.name}", f"server_name: {name}")
        self.configure(self.base + accounts())

    def retire(self):
        """Ends it through lame duck mode."""
        self.signal(signal.SIGUSR2)
        assert self.wait() == 0, self.log()[-2000:]

    def streams(self):
        """What /jsz says about the replicas on this server, by name."""
        details = self.json("/jsz?streams=true&consumers=true").get("account_details", [])
        return {stream["name"]: stream for account in details for stream in account.get("stream_detail", [])}

    def follow_advice(self, martlet):
        """Runs the last command that its log has named, and restarts it."""
        words = re.findall(r"run 'martlet ([^']+)'", self.log())[-1].split()
        subprocess.run([*martlet, *words], check=True, capture_output=True, timeout=PATIENCE_SECONDS)
        self.end()
        self.start()

    def wait_for_log(self, text):
        wait_for(lambda: text in self.log(since_start=True), lambda: f"{text!r} from {self}: {self.log()[-2000:]}")


class Cluster:
    """`each` has the arguments of Member for each server, and `common` those for all. With `relayed`, all routes
    pass through `relays`. With `from_seed`, they list only the first server."""

    def __init__(self, command, each, relayed=False, from_seed=False, started=True, **common):
        self.members, self.clients = [], []
        self.app, self.system = self.client(), self.client(user="sys")
        ports = [free_port() for _ in each]
        self.relays = {port: Relay(port) for port in ports if relayed}
        routes = [relay.port for relay in self.relays.values()] or ports
        routes = routes[:1] if from_seed else routes
        try:
            for number, (port, own) in enumerate(zip(ports, each, strict=True), 1):
                self.members.append(Member(command, f"n{number}", port, routes, relay=self.relays.get(port),
                                           **{**common, **own}))
                if not started:
                    self.members[-1].wait_ready()
                    self.members[-1].wipe()
            for member in self.members if started else []:
                member.wait_ready()
            self.wait_until_healthy()
        except BaseException:
            self.stop()
            raise

    def stop(self):
        for client in self.clients:
            client.close()
        for member in self.members:
            if member.alive():
                member.process.terminate()
        for member in self.members:
            member.stop()
        for relay in self.relays.values():
            relay.close()

    def print_logs(self):
        for member in self.members:
            lines = [line for line in member.log().splitlines() if "rid:" not in line and " route" not in line]
            print(f"--- {member}", *lines[-25:], sep="\n")

    def client(self, member=None, **options):
        self.clients.append(RoamingClient([member] if member else self.members, **options))
        return self.clients[-1]

    def named(self, name):
        return next(member for member in self.members if member.name == name)

    def running(self):
        return [member for member in self.members if member.alive()]

    def others(self, *members):
        return [member for member in self.members if member not in members]

    def wait_until_healthy(self):
        for member in self.running():
            wait_for(lambda member=member: member.get("/healthz").status == 200,
                     lambda member=member: f"{member} is healthy: {member.get('/healthz').body}")
        wait_for(lambda: all(working_routes(member) == ROUTES_PER_PEER * (len(self.running()) - 1)
                             for member in self.running()), "all routes")

    def revive(self):
        """Starts the members that do not run."""
        ended = self.others(*self.running())
        for member in ended:
            member.start(wait=False)
        for member in ended:
            member.wait_ready()
        self.wait_until_healthy()

    def restart_all(self, end=Member.kill):
        for member in self.members:
            end(member)
        self.revive()

    def restart_in_turn(self):
        for member in self.members:
            member.retire()
            self.revive()

    def meta_leader(self):
        """The server that all running ones name."""
        def agreed():
            names = {member.json("/jsz")["meta_cluster"].get("leader")
                     for member in self.running() if member.has_jetstream}
            return len(names) == 1 and names <= {member.name for member in self.running()} and names.pop()
        return self.named(wait_for(agreed, "a meta leader"))

    def leader(self, stream):
        def running():
            member = self.named(self.app.info(stream)["cluster"]["leader"])
            return member.alive() and member
        return wait_for(running, f"a leader of {stream} that runs")

    def peers(self, stream):
        """The servers of a stream, when it has as many as it should and those that run are current."""
        def settled():
            info = self.app.info(stream)
            group = info["cluster"]
            followers = group.get("replicas", [])
            names = [group["leader"]] + [one["name"] for one in followers]
            return ("desired" not in group and len(names) == info["config"]["num_replicas"]
                    and all(one["current"] or not self.named(one["name"]).alive() for one in followers)
                    and [member for member in self.members if member.name in names])
        return wait_for(settled, lambda: f"{stream} settles: {self.app.info(stream)['cluster']}")

    def followers(self, stream):
        peers, leader = self.peers(stream), self.leader(stream)
        return [member for member in peers if member is not leader and member.alive()]

    def lead_on(self, stream, member):
        answers = []

        def leads():
            if self.leader(stream) is member:
                return True
            answers.append(self.app.try_api("STREAM.LEADER.STEPDOWN." + stream, placement={"preferred": member.name}))
            return False
        wait_for(leads, lambda: f"{member} leads {stream}: {answers[-1]}")

    def step_down(self, stream):
        self.lead_on(stream, self.followers(stream)[0])

    def kill_leader(self, stream):
        """Returns when another server leads."""
        self.peers(stream)
        self.leader(stream).kill()
        self.leader(stream)

    def check_copy(self, stream, expected):
        found = self.app.messages(stream)
        wrong = sorted(one for one in found.keys() | expected.keys() if found.get(one) != expected.get(one))
        expect_delivery(not wrong, f"{stream} on {self.leader(stream)} has {len(found)} of {len(expected)} messages, "
                                   f"and differs at {wrong[:10]}")

    def check_copies(self, stream, expected):
        """Only a leader answers reads, so each replica leads in turn: a bad copy cannot hide behind a good one."""
        for member in self.peers(stream):
            if member.alive():
                self.lead_on(stream, member)
                self.check_copy(stream, expected)

    def wait_for_holders(self, stream, members):
        """Until exactly these of the running servers have a replica."""
        def holders():
            return [member for member in self.running() if stream in member.streams()]
        wait_for(lambda: set(holders()) == set(members), lambda: f"{stream} is on {holders()}, not on {members}")

    def clear(self):
        """Prepares it for the next test."""
        for client in self.clients:
            client.close()
        del self.clients[:]
        self.app, self.system = self.client(), self.client(user="sys")
        self.revive()
        for name in self.app.api("STREAM.NAMES")["streams"] or []:
            self.app.try_api("STREAM.DELETE." + name)
        wait_for(lambda: not any(member.streams() for member in self.members), "all replicas are deleted")

    @contextlib.contextmanager
    def load(self, stream):
        """Publishes all the time. Yields the acknowledged bodies by sequence, which are complete afterwards."""
        client, acked, failures, done = self.client(), {}, [], threading.Event()

        def publish():
            try:
                while not done.wait(0.005):
                    (sequence, body), = client.fill(stream, 1).items()
                    expect_delivery(sequence > max(acked, default=0), f"sequence {sequence} is acknowledged again")
                    acked[sequence] = body
            except Exception as why:  # noqa: BLE001  (raised again in the test's thread)
                failures.append(why)

        def progress():
            count = len(acked)
            wait_for(lambda: failures or len(acked) >= count + 5, "acknowledgements")

        thread = threading.Thread(target=publish)
        thread.start()
        try:
            progress()
            yield acked
            progress()
        finally:
            done.set()
            thread.join(2 * PATIENCE_SECONDS)
        if failures:
            raise failures[0]


def files_with(members, text):
    found = []
    for path in (path for member in members for path in member.store.rglob("*")):
        with contextlib.suppress(FileNotFoundError, IsADirectoryError):
            if text in path.read_bytes():
                found.append(path)
    return found


def flip_byte(path, offset):
    with open(path, "r+b") as file:
        byte = os.pread(file.fileno(), 1, offset)
        os.pwrite(file.fileno(), bytes([byte[0] ^ 0x40]), offset)
