#!/usr/bin/env python3
"""The CPU time that JetStream takes for a message, beside nats-server with its default, which does not sync.

    bench/streams/stream_bench.py [--server build/martlet-server] [--rounds 3] [--only REGEX] [--always]

The servers take turns for each load. A cell has the median rate and the median CPU time of the server for a message,
and then the medians of both relative to nats-server in the same round. The load is that of `nats bench`, so
tools/install-interop has to run first.
"""
import argparse
import collections
import os
import re
import statistics
import subprocess
import sys
import time
from collections.abc import Callable
from typing import NamedTuple

TESTS = os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "..", "tests")
sys.path[:0] = [TESTS, os.path.join(TESTS, "integration")]
import store_variation
from server_process import Server, nats_command, reference_server
from test_jetstream import Asker

REFERENCE = "nats-server"
SYNCING_REFERENCE = "nats-server, always"
SYNCED_MESSAGES_MAX = 2000  # for a server that syncs each one

Run = Callable[[Server, int], float]  # sends so many messages, and returns their rate


class Load(NamedTuple):
    name: str
    run: Run
    messages: int
    prepare: Run  # not measured
    writes: bool = True


class Figure(NamedTuple):
    rate: float
    microseconds: float


def nats(words: str) -> Run:
    def run(server: Server, messages: int) -> float:
        command = [nats_command(), "-s", f"127.0.0.1:{server.port}", "bench", *words.split(),
                   "--msgs", str(messages), "--no-progress"]
        done = subprocess.run(command, capture_output=True, text=True, check=False, timeout=120)
        if done.returncode != 0:
            sys.exit(f"nats bench {words} failed: {done.stderr[-2000:]}")
        # With several clients, their sum is the highest rate.
        return max(int(rate.replace(",", "")) for rate in re.findall(r"([\d,]+) msgs/sec", done.stdout))
    return run


def many_streams(server: Server, messages: int) -> float:
    """Ten messages in flight for each of 100 streams."""
    turn = [b"PUB M%d.x answers 128\r\n%b\r\n" % (i % 100, b"x" * 128) for i in range(1000)]
    with Asker(server.port) as client:
        begin = time.monotonic()
        for sent in range(0, messages, len(turn)):
            part = turn[:messages - sent]
            client.send(b"".join(part))
            assert all("error" not in client.answer() for _ in part)
        return messages / (time.monotonic() - begin)


def make_streams(server: Server, _: int) -> float:
    with Asker(server.port) as client:
        for i in range(100):
            client.make_stream(f"M{i}")
    return many_streams(server, 100)  # their files are there


def warm_up(run: Run) -> Run:
    """Keeps the creation of the stream and of its files out of the measurement."""
    return lambda server, _: run(server, 16)


PUBLISH = nats("js pub async --create --size 128 b")
PUT = nats("kv put --size 128")
PUT_16 = nats("kv put --size 128 --clients 16")
LOADS = [
    Load("publish, 500 in flight", PUBLISH, 100_000, warm_up(PUBLISH)),
    Load("publish 1 KiB, 500 in flight", nats("js pub async --create --size 1024 b"), 50_000, warm_up(PUBLISH)),
    Load("ordered consumer", nats("js ordered --size 128"), 100_000, PUBLISH, writes=False),
    Load("fetch 500 at a time, acknowledged", nats("js fetch --size 128 --batch 500"), 60_000, PUBLISH, writes=False),
    Load("publish, one at a time", nats("js pub sync --create --size 128 b"), 4000, warm_up(PUBLISH)),
    Load("publish to 100 streams", many_streams, 50_000, make_streams),
    Load("KV put, 1 client", PUT, 4000, warm_up(PUT)),
    Load("KV put, 16 clients", PUT_16, 16_000, warm_up(PUT)),
    Load("KV get, 1 client", nats("kv get --size 128"), 5000, PUT_16, writes=False),
    Load("KV get, 16 clients", nats("kv get --size 128 --clients 16"), 16_000, PUT_16, writes=False),
]


def measure(command: list[str], always: bool, load: Load, messages: int) -> Figure:
    """On a new server, so that a figure does not depend on which loads were chosen."""
    config = 'jetstream { store_dir: "{dir}/js"%s }' % (", sync_interval: always" if always else "")
    with Server(command, config=config) as server:
        load.prepare(server, messages)
        clock = ~server.pid << 3 | 2  # what clock_getcpuclockid(3) returns: all threads, in nanoseconds
        before = time.clock_gettime(clock)
        rate = load.run(server, messages)
        return Figure(rate, (time.clock_gettime(clock) - before) * 1e6 / messages)


def cell(own: list[Figure], reference: list[Figure]) -> str:
    if not own:
        return ""
    rate, microseconds = (statistics.median(column) for column in zip(*own))
    text = f"{round(rate, -2):,.0f}/s, {microseconds:.2f} µs"
    if own is reference:
        return text
    cpu = statistics.median(a.microseconds / b.microseconds for a, b in zip(own, reference))
    speed = statistics.median(a.rate / b.rate for a, b in zip(own, reference))
    return f"{text} (CPU {cpu:.2f}, rate {speed:.2f})"


def row(load: Load, servers: dict[str, list[str]], rounds: int, scale: float) -> str:
    messages = max(1, round(load.messages * scale / 16)) * 16  # the same number for each of 16 clients
    figures: dict[str, list[Figure]] = collections.defaultdict(list)
    for number in range(rounds):
        for name in reversed(servers) if number % 2 else servers:
            if name != SYNCING_REFERENCE:
                figures[name].append(measure(servers[name], False, load, messages))
            elif load.writes:
                figures[name].append(measure(servers[name], True, load, min(messages, SYNCED_MESSAGES_MAX)))
    return f"| {load.name} | " + " | ".join(cell(figures[name], figures[REFERENCE]) for name in servers) + " |"


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--server", action="append", help="may be given several times")
    parser.add_argument("--rounds", type=int, default=3)
    parser.add_argument("--only", default="", metavar="REGEX", help="of the names of loads")
    parser.add_argument("--scale", type=float, default=1, help="multiplies the numbers of messages")
    parser.add_argument("--always", action="store_true", help="also measure nats-server with sync_interval: always")
    store_variation.add_options(parser.add_argument)
    args = parser.parse_args()
    store_variation.choose(args.stream_shards, args.store_key)
    if not nats_command() or not reference_server():
        sys.exit("nats and nats-server are not built; run tools/install-interop")
    servers = {name: name.split() for name in args.server or ["build/martlet-server"]}
    servers[REFERENCE] = [reference_server()]
    if args.always:
        servers[SYNCING_REFERENCE] = [reference_server()]
    print("| Load | " + " | ".join(servers) + " |\n" + "|---" * (len(servers) + 1) + "|")
    for load in LOADS:
        if re.search(args.only, load.name):
            print(row(load, servers, args.rounds, args.scale), flush=True)


if __name__ == "__main__":
    main()
