#!/usr/bin/env python3
"""Measures one JetStream in two regions: three servers each, three replicas, and TLS on the gateways.

Relays delay the links. The client is in east, and each time is the median of its requests. A request that fails or has
no answer within five seconds counts as infinite. The idle streams have one replica and are in memory.
"""
import argparse
import json
import math
import pathlib
import statistics
import sys
import time
from collections.abc import Callable, Iterable
from typing import Any

ROOT = pathlib.Path(__file__).resolve().parents[2]
sys.path[:0] = [str(ROOT / folder) for folder in
                ("bench", "tests", "tests/integration", "tests/integration/gateways", "tests/integration/leaves",
                 "tests/integration/sharing", "tests/integration/tls")]
from driver import Figures, orders, print_comparison

from harness import wait_for
from leaf_nodes import Nodes
from region_streams import Visitor, with_streams
from server_process import reference_server
from superclusters import Stage, Supercluster

Request = tuple[str, dict[str, Any] | bytes]
IDLE_SECONDS = 10


class BenchStage(Stage):
    """Starts one program, outside pytest."""

    def __init__(self, command: str) -> None:
        Nodes.__init__(self, [command])

    def program(self, *_: object) -> list[str]:
        return list(self.command)

    def show_logs(self) -> None:
        pass


def milliseconds(client: Visitor, requests: Iterable[Request]) -> float:
    times = []
    for subject, body in requests:
        begun = time.perf_counter()
        answer = client.ask(subject, body, seconds=5)
        if not answer or not answer.body or "error" in json.loads(answer.body):
            return math.inf
        times.append((time.perf_counter() - begun) * 1000)
    return statistics.median(times)


def new_stream(name: str, region: str, **config: object) -> Request:
    return "$JS.API.STREAM.CREATE." + name, {"name": name, "num_replicas": 3, "placement": {"cluster": region},
                                             **config}


def new_consumer(stream: str, name: str) -> Request:
    return f"$JS.API.CONSUMER.CREATE.{stream}.{name}", {"stream_name": stream, "config": {"durable_name": name}}


def idle_bytes_per_second(world: Supercluster) -> float:
    def sent() -> int:
        return sum(link["out_bytes"] for server in world.servers for link in server.outbound().values())

    before = sent()
    time.sleep(IDLE_SECONDS)
    return (sent() - before) / IDLE_SECONDS


def add_idle_streams(client: Visitor, count: int) -> None:
    for first in range(0, count, 100):
        numbers = range(first, min(first + 100, count))
        for number in numbers:
            subject, body = new_stream(f"idle{number}", "east", num_replicas=1, storage="memory")
            client.publish(subject, json.dumps(body).encode(), client.inbox + "idle")
        for _ in numbers:
            if "error" in (answer := json.loads(client.next().body)):
                raise RuntimeError(f"cannot create a stream: {answer}")


def measure(command: str, args: argparse.Namespace) -> Figures:
    scope = "" if "nats-server" in pathlib.Path(command).name else "scope: supercluster"
    rows: dict[str, Callable[[int], Request]] = {
        "Publish, local": lambda _: ("east", b"x"),
        "Publish, remote": lambda _: ("west", b"x"),
        "Stream info, remote": lambda _: ("$JS.API.STREAM.INFO.west", b""),
        "New consumer, local": lambda number: new_consumer("east", f"c{number}"),
        "New consumer, remote": lambda number: new_consumer("west", f"c{number}"),
        "New stream, local": lambda number: new_stream(f"east{number}", "east"),
        "New stream, remote": lambda number: new_stream(f"west{number}", "west")}
    with BenchStage(command) as stage:
        world = stage.supercluster("MMM-MMM", top=with_streams(scope), tls=True, delay=args.round_trip / 2000)
        client = Visitor(world.servers[0])
        wait_for(lambda: milliseconds(client, [new_stream(one, one) for one in ("east", "west")]) < math.inf, "streams")
        client.put("west")
        figures = {f"{row}, ms": milliseconds(client, map(request, range(15))) for row, request in rows.items()}
        figures["Idle gateways, bytes/s"] = idle_bytes_per_second(world)
        add_idle_streams(client, args.streams)
        time.sleep(2)
        figures[f"The same with {args.streams:,} streams"] = idle_bytes_per_second(world)
        world.cut("west")
        figures["New consumer without the other region, ms"] = milliseconds(
            client, (new_consumer("east", f"alone{number}") for number in range(15)))
        return figures


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--server", action="append", help="may be repeated; default: our build and nats-server")
    parser.add_argument("--round-trip", type=float, default=50, help="between the regions, in ms")
    parser.add_argument("--streams", type=int, default=10_000, help="idle ones")
    parser.add_argument("--rounds", type=int, default=3)
    args = parser.parse_args()
    if min(args.round_trip, args.streams, args.rounds) <= 0:
        parser.error("--round-trip, --streams and --rounds must be more than 0")
    commands = args.server or [str(ROOT / "build/martlet-server"), reference_server()]
    if None in commands:
        parser.error("nats-server is missing: run tools/install-interop")
    rounds = [{command: measure(command, args) for command in order} for order in orders(commands, args.rounds)]
    print_comparison(commands, [[one[command] for one in rounds] for command in commands])


if __name__ == "__main__":
    main()
