#!/usr/bin/env python3
"""Measures order per key: what it costs beside an unordered consumer, and what one stuck key costs the others.

Three servers keep a stream with three replicas, which is filled before the workers begin. Each worker has a connection,
pulls one message of 128 bytes, waits for --work-ms, and acknowledges it. A message out of order ends the run. The only
way to get order from nats-server is `max_ack_pending: 1`. Without --sync, each has its default sync_interval.

The scenarios take turns. Each figure is the median of the rounds, and ratios are formed within a round. The messages of
the stuck key come first in the stream; the rate is measured once the consumer has read past them. Memory is the growth
of anonymous resident memory for each further consumer that holds them, so buffers that are reused do not count.

The workers are `ninja -C build bench/work-queue-load`.
"""
import argparse
import contextlib
import dataclasses
import json
import os
import pathlib
import re
import statistics
import subprocess
import sys
import time
from collections.abc import Iterator
from typing import Any

ROOT = pathlib.Path(__file__).resolve().parents[2]
sys.path[:0] = [str(ROOT / folder) for folder in ("bench", "tests", "tests/integration/tls")]
from driver import Figures, cpu_seconds, orders, print_header, print_row

from server_process import Server, reference_server
from stream_cluster import Client, cluster
from tls_pki import Cert, authority, bundle, pair, trusting

Scenario = tuple[str, dict[str, Any], int]  # its name, the consumer's settings, and the messages of the stuck key
ORDERED = {"metadata": {"martlet.order_by": "subject"}}
WARMUP_MS = 500
HOLDERS = 8  # consumers whose memory is measured
HOUR_NS = 3600 * 10**9
REFERENCE = "nats-server, max_ack_pending 1"
# The scenarios whose rates are divided, and the name of the result.
RATIOS = {("Ordered", "Unordered"): "Ordered over unordered", ("Ordered", REFERENCE): "Ordered over nats-server",
          ("Beside a stuck key", "Ordered"): "Beside a stuck key over ordered"}


@dataclasses.dataclass
class Stage:
    """A running cluster."""

    args: argparse.Namespace
    servers: list[Server]
    client: Client
    ca_file: str

    def load(self, verb: str, *numbers: int) -> str:
        urls = ",".join(f"127.0.0.1:{one.port}" for one in self.servers)
        done = subprocess.run([self.args.load, verb, urls, self.ca_file, *map(str, numbers)],
                              stdout=subprocess.PIPE, text=True, check=False)
        if done.returncode:
            sys.exit(f"work-queue-load {verb} failed")
        return done.stdout

    @contextlib.contextmanager
    def stream(self, retention: str, messages: int, stuck: int) -> Iterator[None]:
        self.client.insist("$JS.API.STREAM.CREATE.Q", json.dumps(
            {"name": "Q", "subjects": ["Q.*"], "num_replicas": 3, "retention": retention}))
        self.client.leader("Q")
        self.load("fill", messages, self.args.keys, stuck)
        self.client.leader("Q")
        yield
        self.client.ask("$JS.API.STREAM.DELETE.Q", timeout=30)

    def add_consumer(self, name: str, settings: dict[str, Any]) -> None:
        config = {"durable_name": name, "ack_policy": "explicit", "ack_wait": HOUR_NS, **settings}
        request = json.dumps({"stream_name": "Q", "config": config})
        info = self.client.insist(f"$JS.API.CONSUMER.CREATE.Q.{name}", request)
        if settings is ORDERED and "martlet.active" not in info["config"]["metadata"]:
            sys.exit("this server ignores martlet.order_by")
        self.client.insist(f"$JS.API.CONSUMER.INFO.Q.{name}", until=lambda one: bool(one["cluster"].get("leader")))


@contextlib.contextmanager
def started(args: argparse.Namespace, command: list[str], jetstream: str = "") -> Iterator[Stage]:
    top = routes = ca_file = ""
    if args.tls:
        issuer = authority()
        routes = f"tls {{{pair(Cert(issuer))}, {trusting(issuer)}}}"
        top = routes + "\nallow_non_tls: true"  # for the requests of this script
        ca_file = bundle(issuer)
    with cluster(command, jetstream, top, routes) as servers:
        yield Stage(args, servers, Client(servers), ca_file)


def busy_seconds() -> float:
    """The user and system time of the whole machine."""
    ticks = pathlib.Path("/proc/stat").read_text().split()[1:4]
    return sum(map(int, ticks)) / os.sysconf("SC_CLK_TCK")


def rate(stage: Stage, name: str, settings: dict[str, Any], stuck: int = 0) -> Figures:
    args, measured_ms = stage.args, round(stage.args.seconds * 1000)
    # More than the workers can finish, so that they never run out.
    messages = (WARMUP_MS + measured_ms) * args.workers // args.work_ms + 1000
    with stage.stream(args.retention, messages, stuck):
        stage.add_consumer("work", settings)
        before, busy_before = cpu_seconds(stage.servers), busy_seconds()
        result = json.loads(stage.load("work", args.workers, args.work_ms, WARMUP_MS, measured_ms))
        cpu = cpu_seconds(stage.servers) - before
        others = max(busy_seconds() - busy_before - cpu - result["cpu_ns"] / 1e9, 0)
    if settings and result["disorders"]:
        sys.exit(f"{name}: {result['disorders']} messages were out of order")
    if not result["done"]:
        sys.exit(f"{name}: the workers got nothing to do")
    return {f"{name}: messages/s": result["done"] / args.seconds,
            f"{name}: messages out of order": result["disorders"],
            f"{name}: first message after, ms": result["first_ns"] / 1e6,
            f"{name}: CPU of the servers, % of a core": 1e11 * cpu / result["ran_ns"],
            f"{name}: CPU of the workers, % of a core": 100 * result["cpu_ns"] / result["ran_ns"],
            f"{name}: CPU of other programs, % of a core": 1e11 * others / result["ran_ns"],
            f"{name}: delay of the workers' timers, µs": result["late_ns"] / result["done"] / 1e3}


def anonymous_bytes(server: Server) -> int:
    status = pathlib.Path(f"/proc/{server.pid}/status").read_text()
    return int(re.findall(r"RssAnon:\s+(\d+)", status)[0]) * 1024


def memory(stage: Stage) -> Figures:
    held, client = stage.args.held, stage.client
    sizes = []
    with stage.stream("limits", 1, held + 1):
        for number in range(HOLDERS + 1):
            stage.add_consumer(f"c{number}", ORDERED)
            client.ask(f"$JS.API.CONSUMER.MSG.NEXT.Q.c{number}", "2", timeout=0.1)  # its answers are not needed
            # The second delivery is the message behind all that are held.
            client.insist(f"$JS.API.CONSUMER.INFO.Q.c{number}",
                          until=lambda info: bool(info["delivered"]["stream_seq"] == held + 2))
            if number in (0, HOLDERS):
                time.sleep(stage.args.settle)
                sizes.append([anonymous_bytes(one) for one in stage.servers])
        leader = client.leader("Q")
    each = [(after - before) / HOLDERS / held for before, after in zip(*sizes, strict=True)]
    return {"Held message: bytes on the leader": each.pop(leader), "Held message: bytes on a follower": max(each)}


def one_round(args: argparse.Namespace, scenarios: list[Scenario]) -> Figures:
    command = [args.server, *(["--shards", str(args.shards)] if args.shards else [])]
    sync = f"sync_interval: {args.sync}\n" if args.sync else ""
    jetstream = sync + (f"shards: {args.stream_shards}" if args.stream_shards else "")
    figures: Figures = {}
    for name, settings, stuck in scenarios:
        if re.search(args.only, name):
            program = ([args.reference], sync) if name == REFERENCE else (command, jetstream)
            with started(args, *program) as stage:
                figures |= rate(stage, name, settings, stuck)
    for (above, below), name in RATIOS.items():
        if {f"{above}: messages/s", f"{below}: messages/s"} <= figures.keys():
            figures[name] = figures[f"{above}: messages/s"] / figures[f"{below}: messages/s"]
    if re.search(args.only, "Held message"):
        with started(args, command, jetstream) as stage:
            figures |= memory(stage)
    return figures


def print_table(rounds: list[Figures]) -> None:
    print_header("Figure", "Median", "Lowest", "Highest")
    for name in rounds[0]:
        values = [one[name] for one in rounds]
        decimals = 2 if name in RATIOS.values() else 1 if "bytes" in name or name.endswith("ms") else 0
        cells = [f"{value:,.{decimals}f}" for value in (statistics.median(values), min(values), max(values))]
        print_row(name, *cells)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--server", default=str(ROOT / "build/martlet-server"))
    parser.add_argument("--reference", default=reference_server(), help="nats-server")
    parser.add_argument("--load", default=str(ROOT / "build/bench/work-queue-load"))
    parser.add_argument("--tls", action="store_true", help="for clients and between the servers")
    parser.add_argument("--shards", type=int, default=0, help="of each Martlet, for clients; 0: its default")
    parser.add_argument("--stream-shards", type=int, default=0, help="of each Martlet; 0: its default")
    parser.add_argument("--sync", default="", metavar="INTERVAL", help="sync_interval of both, such as always or 2m")
    parser.add_argument("--retention", choices=["workqueue", "limits"], default="workqueue")
    parser.add_argument("--workers", type=int, default=64)
    parser.add_argument("--work-ms", type=int, default=5)
    parser.add_argument("--keys", type=int, default=10_000, help="each message has a random one")
    parser.add_argument("--held", type=int, default=50_000, help="messages behind the stuck one")
    parser.add_argument("--seconds", type=float, default=3, help="of each measurement of a rate")
    parser.add_argument("--settle", type=float, default=2, help="seconds before memory is measured")
    parser.add_argument("--only", default="", metavar="PATTERN", help="the scenarios that match, such as 'rdered|Held'")
    parser.add_argument("--rounds", type=int, default=5)
    args = parser.parse_args()
    if min(args.workers, args.work_ms, args.keys, args.held, args.seconds, args.rounds) <= 0:
        parser.error("--workers, --work-ms, --keys, --held, --seconds and --rounds must be more than 0")
    if not pathlib.Path(args.load).exists():
        parser.error(f"{args.load} is missing: run ninja -C build bench/work-queue-load")
    if args.reference is None and re.search(args.only, REFERENCE):
        parser.error("nats-server is missing: run tools/install-interop")
    scenarios: list[Scenario] = [
        ("Unordered", {}, 0), ("Ordered", ORDERED, 0), ("Beside a stuck key", ORDERED, args.held + 1),
        (REFERENCE, {"max_ack_pending": 1}, 0)]
    rounds = [one_round(args, order) for order in orders(scenarios, args.rounds)]
    if not rounds[0]:
        parser.error("--only matches no scenario")
    print_table(rounds)


if __name__ == "__main__":
    main()
