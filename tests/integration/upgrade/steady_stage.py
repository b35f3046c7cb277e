"""Servers that change between two builds in place, while nats.go and nats.py check all that they send."""
import contextlib
import json
import os
import re
import statistics

from harness import expect_delivery, free_port, wait_for
from leaf_nodes import Nodes
from replicated import ROUTES_PER_PEER
from roaming import Program
from roaming_client import RoamingClient
from upgrades import upgrade

ACCOUNTS = """accounts {APP {users: [{user: app, password: app}], jetstream: enabled}, SYS {}}
system_account: SYS
"""
STORAGES = ("file", "memory")
# More than a client has on its way, and few enough that the streams soon stop growing.
MESSAGES_KEPT = 600
SECOND = 10**9
# Message ids that the streams remember, and what the allocator keeps.
MEMORY_SLACK = 3 << 20
# Fewer show no trend.
UPGRADES_FOR_MEMORY = 30
# A stream opens its blocks and checkpoints when it needs them.
STORE_FILES_SLACK = 8


class Stage:
    """Servers, the two builds that they change between, and the `steady` programs of tests/interop."""

    def __init__(self, stack, nodes, backend, builds, programs):
        self.stack, self.nodes, self.backend, self.builds, self.programs = stack, nodes, backend, builds, programs
        self.running, self.reports = {}, 0
        self.replicas = 1

    def own(self, name, cluster=""):
        return self.nodes.node(name, cluster=cluster, own_binary=True, flags=("--io_backend", self.backend),
                               top=ACCOUNTS + 'jetstream {store_dir: "{dir}/store"}')

    def cluster(self, size, reference_command):
        """So many members with JetStream, and then a nats-server without."""
        ports = [free_port() for _ in range(size + 1)]
        routes = json.dumps([f"nats://127.0.0.1:{port}" for port in ports])
        *own, last = (f"cluster {{name: C, listen: 127.0.0.1:{port}, routes: {routes}}}" for port in ports)
        members = [self.own(f"own{number}", cluster) for number, cluster in enumerate(own)]
        members.append(self.nodes.node("reference", reference_command, cluster=last, top=ACCOUNTS))
        wait_for(lambda: all(one.json("/routez")["num_routes"] == ROUTES_PER_PEER * size for one in members), "routes")
        wait_for(lambda: all(one.get("/healthz").status == 200 for one in members), "healthy members")
        wait_for(lambda: all(has_raft_connections(one, size - 1) for one in members[:size]), "replication connections")
        self.replicas = size
        return members

    def start(self, name, near, far):
        """The program publishes and asks at `near`, and listens at both."""
        own = self.nodes.servers[0]
        window = 30 * SECOND if self.replicas > 1 else SECOND
        with contextlib.closing(RoamingClient([own])) as admin:
            for storage in STORAGES:
                stream = f"{name}_{storage}"
                admin.api(f"STREAM.CREATE.{stream}", name=stream, subjects=[f"{name}.{storage}"], storage=storage,
                          num_replicas=self.replicas, max_msgs=MESSAGES_KEPT, duplicate_window=window)
                # Only a change of leader may need a second delivery.
                config = {"durable_name": "C", "ack_policy": "explicit",
                          "ack_wait": SECOND if self.replicas > 1 else 3600 * SECOND}
                if name == "python":
                    config["deliver_subject"] = f"pushed.{stream}"
                admin.api(f"CONSUMER.CREATE.{stream}.C", stream_name=stream, config=config)
        urls = [f"nats://app:app@127.0.0.1:{server.port}" for server in (near, far)]
        self.running[name] = self.stack.enter_context(
            Program([*self.programs[name], name, *urls, "retry" if self.replicas > 1 else "once"]))

    def check_flows(self):
        """All that was sent so far has come, and more after it. Returns the counts of each flow."""
        self.reports += 1
        start, flows = f"report {self.reports} ", {}
        for program in self.running.values():
            with contextlib.suppress(BrokenPipeError):
                program.say()
        for name, program in self.running.items():
            wait_for(lambda program=program: program.find(start) or program.process.poll() is not None, start, 90)
            expect_delivery(program.find(start), f"{name} ended before {start}: {program.stderr()}")
            for kind, counts in json.loads(program.find(start)[0].removeprefix(start)).items():
                may_repeat = self.replicas > 1 and kind in STORAGES
                faults = ("missing",) if may_repeat else ("missing", "duplicated", "reordered", "retried")
                expect_delivery(not any(counts[fault] for fault in faults), f"{start}of {name}, {kind}: {counts}")
                flows[f"{name} {kind}"] = counts
        return flows

    def change_builds(self, servers, times):
        """Each of the servers, in turn, goes to the other build so many times."""
        self.check_flows()
        files = {one: open_files(one) for one in servers}
        before = {one: identities(one) for one in self.nodes.servers}
        resident = {one: [] for one in servers}
        for turn in range(1, times + 1):
            for one in servers:
                one.install(self.builds[turn % 2])
                upgrade(one)
                assert one.runs_installed_binary()
                flows = self.check_flows()
                resident[one].append(one.rss())
        assert {one: identities(one) for one in self.nodes.servers} == before
        for flow, counts in flows.items():
            print(flow, counts)
        for one in servers:
            check_files(one, files[one])
            if times >= UPGRADES_FOR_MEMORY:
                check_memory(resident[one][0::2], self.replicas)
                check_memory(resident[one][1::2], self.replicas)


def has_raft_connections(server, peers):
    """They come a moment after the routes, and count among its descriptors."""
    log = server.log()
    stream_shards = int(found[1]) if (found := re.search(r"Stream shards: (\d+)", log)) else 1
    return log.count("Replication connection created") >= peers * stream_shards


def identities(server):
    """A connection that was made again has another number."""
    routes = server.json("/routez").get("routes") or []
    clients = [one for one in server.json("/connz")["connections"] if one.get("lang") in ("go", "python3")]
    return server.json("/varz")["server_id"], sorted(one["rid"] for one in routes), [one["cid"] for one in clients]


def open_files(server):
    """How many descriptors it has outside its store, and how many inside."""
    paths = []
    for entry in os.scandir(f"/proc/{server.pid}/fd"):
        with contextlib.suppress(FileNotFoundError):
            paths.append(os.readlink(entry))
    in_store = sum(path.startswith(f"{server.dir}/store") for path in paths)
    return len(paths) - in_store, in_store


def check_files(server, before):
    def no_more():
        outside, in_store = now = open_files(server)
        return outside <= before[0] and in_store <= before[1] + STORE_FILES_SLACK and now

    after = wait_for(no_more, lambda: f"{server} has {before} descriptors again, not {open_files(server)}")
    print(f"descriptors of {server}, outside and inside its store: {before}, then {after}")


def check_memory(resident, replicas):
    """Of one build. In the first third the streams fill.

    A replica's start reads the newest block of each stream and the Raft log, so its memory rises and falls with these
    by some 10 MB, and the median says nothing. What an upgrade leaks would raise the lowest values too.
    """
    third = len(resident) // 3
    for measure in [min] if replicas > 1 else [min, statistics.median]:
        middle, last = measure(resident[third:-third]), measure(resident[-third:])
        print(f"{measure.__name__} of resident KiB: {middle // 1024} in the middle third, {last // 1024} in the last")
        assert last <= middle + MEMORY_SLACK, resident


@contextlib.contextmanager
def steady_stage(command, second_build, built_client, backend):
    """Its servers start with `command`."""
    go, python = built_client("go"), built_client("python")
    programs = {"go": [go.builder.out / "steady"], "python": [python.argv()[0], python.builder.work / "steady.py"]}
    nodes = Nodes(command)
    with contextlib.ExitStack() as stack:
        stack.callback(nodes.stop)
        yield Stage(stack, nodes, backend, (command[0], second_build), programs)
        for one in nodes.servers:
            print(f"--- {one}\n{one.log()[-3000:]}")
