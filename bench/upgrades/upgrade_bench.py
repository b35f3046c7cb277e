#!/usr/bin/env python3
"""What clients notice of an upgrade: of Martlet's in place, and of a rolling one of nats-server.

    bench/upgrades/upgrade_bench.py --server build/martlet-server --nats-server nats-server
    bench/upgrades/upgrade_bench.py --server 'build/martlet-server -D' --case small --verbose

A publisher sends 10,000 numbered messages a second to the connections in turn. A probe in another process sends 1,000 a
second from one connection to another, and the longest time between two of these is the pause.

Martlet is upgraded to the program that it runs. nats-server is one of two members and has all the clients, which its
lame duck mode moves to the other member. That is one step of a rolling upgrade, and takes about 25 seconds.

If the cases `tls` and `small` both run, a line after the table has the ratio of their pauses,
also of the first upgrade alone, which takes the connections from OpenSSL.
"""
import argparse
import contextlib
import pathlib
import shlex
import shutil
import signal
import statistics
import sys
import time
from collections.abc import Iterator
from typing import NamedTuple

ROOT = pathlib.Path(__file__).resolve().parents[2]
sys.path[:0] = [str(ROOT / folder) for folder in ("bench", "tests", "tests/integration", "tests/integration/tls")]
from driver import print_header, print_row

import tls_peers
import tls_pki
from harness import wait_for
from numbered_load import Counts, Load
from server_process import Server, free_port
from test_jetstream import Asker

RATE, PROBE_RATE = 10_000, 1000
# After it the servers have sent each new connection its first PING.
WARM_UP_SECONDS = 2.5
# A window before the first upgrade shows the machine's own pauses; one after each has what the upgrade leaves to do.
WINDOW_SECONDS = 1.0
# The shortest that nats-server takes.
LAME_DUCK = 'lame_duck_grace_period: "1s"\nlame_duck_duration: "30s"\n'
STREAMS = {"F": "file", "M": "memory"}
BATCH = 10_000
COLUMNS = ("Upgrade", "Subscriptions", "Pause, median", "Pause, maximum", "Longest delay", "Gap without upgrade",
           "Duration", "Reconnects", "Lost messages")


class Case(NamedTuple):
    each: int  # subscriptions of a connection
    has_streams: bool = False
    tls: str = ""  # as its row names it


TLS, MUTUAL_TLS = "TLS", "TLS with client certificates"
CASES = {"small": Case(10), "tls": Case(10, tls=TLS), "mtls": Case(10, tls=MUTUAL_TLS), "large": Case(100),
         "streams": Case(10, has_streams=True)}
AUTHORITY = tls_pki.authority()


class Upgrade(NamedTuple):
    """In seconds."""
    pause: float
    delay: float
    duration: float


class Measurement:
    def __init__(self, load: Load, probe: Load) -> None:
        self.load, self.probe = load, probe
        self.upgrades: list[Upgrade] = []
        time.sleep(WARM_UP_SECONDS)
        probe.waits()
        time.sleep(WINDOW_SECONDS)
        self.idle_gap = probe.waits().gap

    @contextlib.contextmanager
    def upgrade(self) -> Iterator[None]:
        self.probe.waits()
        self.load.waits()
        begin = time.monotonic()
        yield
        duration = time.monotonic() - begin
        time.sleep(WINDOW_SECONDS)
        self.upgrades.append(Upgrade(self.probe.waits().gap, self.load.waits().delay, duration))

    def finish(self) -> list[str]:
        """The cells of its row, from the pause on."""
        counts = Counts(*map(sum, zip(self.probe.finish(), self.load.finish(), strict=True)))
        if counts.duplicated:
            sys.exit(f"{counts.duplicated} messages arrived twice")
        pauses, delays, durations = zip(*self.upgrades, strict=True)
        waits = (statistics.median(pauses), max(pauses), max(delays), self.idle_gap)
        return [*(f"{seconds * 1000:,.0f} ms" for seconds in waits), f"{statistics.median(durations):.1f} s",
                f"{counts.reconnects:,}", f"{counts.lost:,} of {counts.sent:,}"]


@contextlib.contextmanager
def loads(servers: list[Server], connections: int, case: Case) -> Iterator[tuple[Load, Load]]:
    ports = [int(server.port or 0) for server in servers]
    chain = [tls_pki.Cert(AUTHORITY)] if case.tls == MUTUAL_TLS else []
    tls = tls_peers.context(*chain) if case.tls else None
    with (contextlib.closing(Load(ports, tls, "load", connections, case.each, RATE)) as load,
          contextlib.closing(Load(ports, tls, "probe", 1, 1, PROBE_RATE)) as probe):
        yield load, probe


def fill_streams(server: Server, messages: int) -> None:
    """With a subject for each message, which is what takes longest to load."""
    with Asker(server.port) as client:
        for name, storage in STREAMS.items():
            client.make_stream(name, storage=storage)
            for first in range(0, messages, BATCH):
                client.send(b"".join(b"PUB %b.%d 128\r\n%b\r\n" % (name.encode(), number, b"x" * 128)
                                     for number in range(first, min(first + BATCH, messages))) + b"PONG\r\n")
                client.ask(f"$JS.API.STREAM.INFO.{name}")  # answered when the stream has stored them


def wait_for_streams(server: Server, messages: int) -> None:
    with Asker(server.port) as client:
        for name in STREAMS:
            info = client.ask(f"$JS.API.STREAM.INFO.{name}")
            if info.get("state", {}).get("messages") != messages:
                sys.exit(f"stream {name} should have {messages} messages: {info}")


def command_of(text: str) -> list[str]:
    program, *words = shlex.split(text)
    return [shutil.which(program) or sys.exit(f"{program} is not a program"), *words]


def tls_block(case: Case) -> str | None:
    if not case.tls:
        return None
    return (f"tls {{{tls_pki.pair(tls_pki.Cert(AUTHORITY))}, {tls_pki.trusting(AUTHORITY)}, handshake_first: true, "
            f"verify: {case.tls == MUTUAL_TLS}}}")


def in_place(args: argparse.Namespace, case: Case) -> tuple[list[str], list[float]]:
    """The cells of its row, and the pauses."""
    flags = ["-js", "-sd", "{dir}/js"] if case.has_streams else []
    with Server(command_of(args.server), flags, config=tls_block(case)) as server:
        if case.has_streams:
            fill_streams(server, args.messages)
        with loads([server], args.connections, case) as both:
            if args.verbose:
                print(f"pid {server.pid}, log {server.log_path}", file=sys.stderr)
            measurement = Measurement(*both)
            for _ in range(args.upgrades):
                with measurement.upgrade():
                    done = server.upgrade()
                    if done.returncode != 0:
                        sys.exit(f"the upgrade failed: {done.stderr}{server.log()[-2000:]}")
                    if case.has_streams:
                        wait_for_streams(server, args.messages)
                if args.verbose:
                    print(f"{done.stdout}{measurement.upgrades[-1]}", file=sys.stderr)
            cells = measurement.finish()
        if args.verbose:
            print(*(line for line in server.log().splitlines() if "Upgrad" in line), sep="\n", file=sys.stderr)
    return cells, [upgrade.pause for upgrade in measurement.upgrades]


def rolling(args: argparse.Namespace, case: Case) -> list[str]:
    ports = [free_port(), free_port()]

    def member(port: int, other: int) -> Server:
        return Server(command_of(args.nats_server), ["-m", "-1"], config=LAME_DUCK + (
            f'cluster {{name: C, listen: "127.0.0.1:{port}", routes: ["nats://127.0.0.1:{other}"]}}'))

    with member(*ports) as old, member(*ports[::-1]) as spare, loads([old, spare], args.connections, case) as both:
        wait_for(lambda: spare.json("/varz")["subscriptions"] >= args.connections * case.each, "interest", 120)
        measurement = Measurement(*both)
        with measurement.upgrade():
            old.signal(signal.SIGUSR2)
            if old.wait(120) is None:
                sys.exit(f"lame duck mode did not end: {old.log()[-2000:]}")
        return measurement.finish()


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--server", help="Martlet's command, may hold arguments")
    parser.add_argument("--nats-server", help="the same of nats-server, which skips the cases with TLS and streams")
    parser.add_argument("--case", action="append", choices=CASES,
                        help="10 subscriptions a connection, the same with TLS and with client certificates, 100, "
                             "or 10 beside two streams; the default is all")
    parser.add_argument("--connections", type=int, default=10_000)
    parser.add_argument("--messages", type=int, default=1_000_000, help="in the file stream, and in the memory stream")
    parser.add_argument("--upgrades", type=int, default=5, help="in place, for each case")
    parser.add_argument("--verbose", action="store_true", help="print the server's pid, and each upgrade's report")
    args = parser.parse_args()
    if not args.server and not args.nats_server:
        parser.error("give --server, --nats-server or both")
    if min(args.connections, args.messages, args.upgrades) < 1:
        parser.error("counts must be at least 1")

    print_header(*COLUMNS)
    pauses = {}
    for name in args.case or CASES:
        case = CASES[name]
        subscriptions = f"{args.connections * case.each:,}"
        if args.server:
            streams = f", 2 streams of {args.messages:,}" if case.has_streams else ""
            cells, pauses[name] = in_place(args, case)
            print_row("Martlet, in place" + streams + (case.tls and f", {case.tls}"), subscriptions, *cells)
        if args.nats_server and not case.has_streams and not case.tls:
            print_row("nats-server, rolling", subscriptions, *rolling(args, case))
    if {"small", "tls"} <= pauses.keys():
        plain, tls = statistics.median(pauses["small"]), pauses["tls"]
        print(f"\nWith TLS the median pause is {statistics.median(tls) / plain:.2f} times that without, and the first "
              f"one {tls[0] / plain:.2f} times.")


if __name__ == "__main__":
    main()
