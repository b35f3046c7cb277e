#!/usr/bin/env python3
"""Measures gateways: the CPU time of a message between two clusters, and what a slow region costs local subscribers.

Each cluster is one server. The programs take turns, and each figure is the median of the rounds. CPU time is that of
both servers; a request counts with its reply. `martlet bench` sends 128 bytes as fast as it can, and a lost message
ends the run. TLS is on the gateways only. nats-server has no shards, so one measurement of it serves those rows.

The slow region subscribes to everything, through a relay that passes 1 MB a second. Martlet closes that link at
`max_pending` and dials again; nats-server makes the publisher wait.
"""
import argparse
import contextlib
import functools
import json
import pathlib
import re
import subprocess
import sys
import threading
from collections.abc import Iterator

ROOT = pathlib.Path(__file__).resolve().parents[2]
sys.path[:0] = [str(ROOT / folder) for folder in
                ("bench", "bench/leaves", "tests", "tests/integration", "tests/integration/tls")]
from driver import Figures, orders, print_comparison

from harness import Client, wait_for
from leaf_bench import nanoseconds_each
from server_process import Server, free_port, reference_server
from tcp_relay import Relay
from tls_pki import Cert, authority, pair, trusting

# Arguments of `martlet bench`, and the share of --messages.
LOADS = {"Message, one subject": ("pubsub", 1.0), "Message, 1,000 subjects": ("subjects", 1.0),
         "Request, 100 in flight": ("request --pubs 10 --subs 10 --depth 10", 0.1)}
SHARDS = {"1 shard": 1, "2 shards": 2}
SLOW_BYTES_PER_SECOND = 1_000_000


@functools.cache
def has_shards(command: str) -> bool:
    return "--shards" in subprocess.run([command, "--help"], capture_output=True, text=True, check=False).stdout


@contextlib.contextmanager
def regions(command: str, shards: int = 0, tls: str = "", slow: bool = False) -> Iterator[tuple[Server, Server]]:
    """Two servers with a link in each direction. With `slow`, that from the first to the second is throttled."""
    with contextlib.ExitStack() as stack:
        ports = {"east": free_port(), "west": free_port()}
        advertised = dict(ports)
        if slow:
            relay = stack.enter_context(contextlib.closing(Relay(ports["west"])))
            relay.bytes_per_second, advertised["west"] = SLOW_BYTES_PER_SECOND, relay.port
        remotes = ", ".join(f"{{name: {name}, url: 'nats://127.0.0.1:{port}'}}" for name, port in advertised.items())
        flags = ["--shards", str(shards)] if shards and has_shards(command) else []
        configs = [f"server_name: {name}\ngateway {{name: {name}, listen: '127.0.0.1:{port}'\n"
                   f"advertise: '127.0.0.1:{advertised[name]}'\ngateways: [{remotes}]\n{tls}}}"
                   for name, port in ports.items()]
        east, west = (stack.enter_context(Server([command], ["-m", "-1", *flags], config=one)) for one in configs)
        wait_for(lambda: all(one.json("/gatewayz")["outbound_gateways"] for one in (east, west)), east.log)
        yield east, west


def costs(command: str, martlet: str, messages: int, tls: str, shards: int, loads: list[str]) -> Figures:
    with regions(command, shards, tls) as (east, west):
        return {name: nanoseconds_each(martlet, east, west, max(int(messages * LOADS[name][1]), 1), LOADS[name][0])
                for name in loads}


def local_rate(command: str, martlet: str, seconds: float, slow: bool) -> float:
    with regions(command, slow=slow) as (east, west), Client(west.port) as far, Client(east.port) as near:
        if slow:
            far.send(b"SUB > 1\r\n")

            def has_crossed() -> bool:
                near.send(b"PUB probe 0\r\n\r\n")
                return b"MSG" in far.rest(0.05)[0]

            def drain() -> None:
                with contextlib.suppress(OSError):
                    while far.sock.recv(1 << 16):
                        pass

            wait_for(has_crossed, "the interest of the slow region")
            threading.Thread(target=drain, daemon=True).start()
        done = subprocess.run(
            [martlet, "bench", "pubsub", "-s", f"127.0.0.1:{east.port}", "--size", "128", "--duration",
             f"{seconds * 1000:.0f}ms", "--warmup", "1s", "--json", "-", "--quiet", "--no-limit"],
            capture_output=True, text=True, check=False)
        if done.returncode:
            raise RuntimeError(f"martlet bench failed:\n{done.stderr[-2000:]}{done.stdout[-2000:]}")
        (result,) = json.loads(done.stdout)["results"]
        return float(result["delivered"] / result["seconds"])


def one_round(commands: list[str], args: argparse.Namespace, tls: str) -> dict[str, Figures]:
    figures: dict[str, Figures] = {command: {} for command in commands}
    for transport, keys in {"plain": "", "TLS": tls}.items():
        measured: dict[str, Figures] = {}
        for label, shards in SHARDS.items():
            rows = {f"{name}, {transport}, {label}, ns": name for name in LOADS}
            rows = {row: name for row, name in rows.items() if re.search(args.only, row)}
            for command in commands if rows else ():
                if has_shards(command) or not measured.get(command, {}).keys() >= set(rows.values()):
                    measured[command] = costs(command, args.martlet, args.messages, keys, shards, list(rows.values()))
                figures[command] |= {row: measured[command][name] for row, name in rows.items()}
    for row, slow in {"Local subscriber alone, messages/s": False,
                      "Local subscriber beside a slow region, messages/s": True}.items():
        for command in commands if re.search(args.only, row) else ():
            figures[command][row] = local_rate(command, args.martlet, args.seconds, slow)
    return figures


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--server", action="append", help="may be repeated; default: our build and nats-server")
    parser.add_argument("--martlet", default=str(ROOT / "build/martlet"), help="the companion command")
    parser.add_argument("--messages", type=int, default=2_000_000, help="of each measurement; a tenth for requests")
    parser.add_argument("--seconds", type=float, default=3, help="of each measurement of a local subscriber")
    parser.add_argument("--only", default="", metavar="PATTERN", help="the rows that match, such as 'plain, 1 shard'")
    parser.add_argument("--rounds", type=int, default=3)
    args = parser.parse_args()
    if min(args.messages, args.seconds, args.rounds) <= 0:
        parser.error("--messages, --seconds and --rounds must be more than 0")
    commands = args.server or [str(ROOT / "build/martlet-server"), reference_server()]
    if None in commands:
        parser.error("nats-server is missing: run tools/install-interop")
    issuer = authority()
    tls = f"tls {{{pair(Cert(issuer))}, {trusting(issuer)}}}"
    rounds = [one_round(order, args, tls) for order in orders(commands, args.rounds)]
    if not rounds[0][commands[0]]:
        parser.error("--only matches no row")
    print_comparison(commands, [[one[command] for one in rounds] for command in commands])


if __name__ == "__main__":
    main()
