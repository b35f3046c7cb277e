#!/usr/bin/env python3
"""How long large streams are away in an upgrade in place.

    bench/upgrades/stream_upgrade_bench.py --server build/martlet-server
    bench/upgrades/stream_upgrade_bench.py --server build/martlet-server --replicas 3 --storage file --subjects 100

On a single server, a client publishes to the stream and waits for each acknowledgement. Its longest wait includes
closing the stream, the exec and loading it. In a cluster the other members go on serving, so the figure is the time
until the upgraded member is a current replica again.
"""
import argparse
import concurrent.futures
import contextlib
import itertools
import json
import pathlib
import random
import statistics
import sys
import time
from typing import NamedTuple

TESTS = pathlib.Path(__file__).resolve().parents[2] / "tests"
sys.path[:0] = [str(TESTS.parent / "bench"), str(TESTS), str(TESTS / "integration")]
from driver import print_header, print_row

from harness import wait_for
from server_process import Server, free_port
from test_jetstream import Asker
from upgrade_bench import BATCH, command_of

COLUMNS = ("Replicas", "Storage", "Messages", "Subjects", "Away, median", "Away, maximum")
STEP_SECONDS = 0.002


class Case(NamedTuple):
    replicas: int
    storage: str  # "both": half of the messages in a stream of each kind
    subjects: int

    def streams(self) -> list[str]:
        return ["file", "memory"] if self.storage == "both" else [self.storage]


def start(args: argparse.Namespace, size: int, running: contextlib.ExitStack) -> list[Server]:
    ports = [free_port() for _ in range(size)]
    routes = json.dumps([f"nats://127.0.0.1:{port}" for port in ports])
    servers = [running.enter_context(Server(
        command_of(args.server), ["-js", "-sd", "{dir}/js", "-m", "-1", "-n", f"n{port}"],
        config=f"cluster {{name: C, listen: 127.0.0.1:{port}, routes: {routes}}}" if size > 1 else ""))
        for port in ports]
    wait_for(lambda: all(server.get("/healthz").status == 200 for server in servers), "a healthy cluster")
    return servers


def fill(client: Asker, args: argparse.Namespace, case: Case) -> None:
    messages = args.messages // len(case.streams())
    numbers = list(range(messages))
    if args.shuffled:
        random.Random(1).shuffle(numbers)
    body = b"x" * args.size

    def message(name: str, number: int) -> bytes:
        subject = b"%b.%d" % (name.encode(), number % case.subjects)
        if not args.ids:
            return b"PUB %b %d\r\n%b\r\n" % (subject, args.size, body)
        header = b"NATS/1.0\r\nNats-Msg-Id: %d\r\n\r\n" % number
        return b"HPUB %b %d %d\r\n%b%b\r\n" % (subject, len(header), len(header) + args.size, header, body)

    for name in case.streams():
        client.make_stream(name, storage=name, num_replicas=case.replicas)
        for first in range(0, messages, BATCH):
            client.send(b"".join(message(name, number) for number in numbers[first:first + BATCH]) + b"PONG\r\n")
            wanted = min(first + BATCH, messages)
            wait_for(lambda name=name, wanted=wanted:
                     client.ask(f"$JS.API.STREAM.INFO.{name}")["state"]["messages"] == wanted, "the messages")


def upgrade(server: Server) -> None:
    done = server.upgrade()
    if done.returncode != 0:
        sys.exit(f"the upgrade failed: {done.stderr}{server.log()[-2000:]}")


def longest_wait(server: Server, client: Asker, case: Case) -> float:
    """It publishes until one round has begun after the upgrade."""
    longest = 0.0
    with concurrent.futures.ThreadPoolExecutor(1) as pool:
        upgraded = pool.submit(upgrade, server)
        while True:
            is_last = upgraded.done()
            begin = time.monotonic()
            for name in case.streams():
                if "seq" not in (answer := client.ask(f"{name}.0")):
                    sys.exit(f"a publish has failed: {answer}")
            longest = max(longest, time.monotonic() - begin)
            if is_last:
                upgraded.result()
                return longest
            time.sleep(STEP_SECONDS)


def time_until_current(member: Server, other: Server) -> float:
    """From the request until it counts for the quorum of `martlet can-stop` again.

    That is more than it is away: it still serves during the check of the binary, and while memory streams are copied.
    """
    wait_for(lambda: member.json("/diagz")["can_stop"], "current replicas")
    begin = time.monotonic()
    upgrade(member)
    while member.get("/healthz").status != 200 or not other.json("/diagz")["can_stop"]:
        if time.monotonic() > begin + 60:
            sys.exit(f"the member is not current: {member.log()[-2000:]}")
        time.sleep(STEP_SECONDS)
    return time.monotonic() - begin


def measure(args: argparse.Namespace, case: Case) -> list[float]:
    with contextlib.ExitStack() as running:
        servers = start(args, case.replicas, running)
        client = running.enter_context(Asker(servers[-1].port))
        fill(client, args, case)
        times = []
        for _ in range(args.upgrades):
            time.sleep(args.rest)
            times.append(longest_wait(servers[0], client, case) if case.replicas == 1
                         else time_until_current(*servers[:2]))
        if args.verbose:
            print(servers[0].log()[-4000:], times, file=sys.stderr)
        return times


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--server", required=True, help="Martlet's command, may hold arguments")
    parser.add_argument("--messages", type=int, default=2_000_000)
    parser.add_argument("--size", type=int, default=128, help="bytes of a message")
    parser.add_argument("--replicas", type=int, nargs="+", default=[1, 3], choices=(1, 3))
    parser.add_argument("--storage", nargs="+", default=["file", "memory"], choices=("file", "memory", "both"))
    parser.add_argument("--subjects", type=int, nargs="+", help="the default is 100, and one for each message")
    parser.add_argument("--shuffled", action="store_true", help="the subjects come in random order")
    parser.add_argument("--ids", action="store_true", help="each message has an id within the duplicate window")
    parser.add_argument("--upgrades", type=int, default=5, help="for each case")
    parser.add_argument("--rest", type=float, default=0.5, help="seconds before each upgrade")
    parser.add_argument("--verbose", action="store_true", help="print the end of the server's log, and each time")
    args = parser.parse_args()
    if min(args.messages, args.upgrades, *(args.subjects or [1])) < 1:
        parser.error("counts must be at least 1")

    print_header(*COLUMNS)
    for case in itertools.starmap(Case, itertools.product(args.replicas, args.storage,
                                                          args.subjects or [100, args.messages])):
        times = measure(args, case)
        print_row(case.replicas, case.storage, f"{args.messages:,}", f"{case.subjects:,}",
                  f"{statistics.median(times):.2f} s", f"{max(times):.2f} s")


if __name__ == "__main__":
    main()
