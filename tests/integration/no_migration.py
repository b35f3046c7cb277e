#!/usr/bin/env python3
"""Shards with `shard_cpus` never change their CPU, by the kernel's count, while a load competes with them."""
import re
import subprocess
import sys
from pathlib import Path

from harness import Server, Skip, Tally, arguments, expect
from veth_pair import two_cpus


def shard_counts(server, counter):
    """A counter of /proc/PID/task/TID/sched for each shard."""
    texts = sorted(path.read_text() for path in Path(f"/proc/{server.pid}/task").glob("*/sched"))
    if not texts:
        raise Skip("this kernel does not count migrations")
    return [int(re.search(counter + r"\s*:\s*(\d+)", text)[1]) for text in texts if text.startswith("shard-")]


def no_migration(args):
    with Server(args.server, ["--shard_cpus", ",".join(map(str, two_cpus())), "-m", "-1"]) as server:
        before = shard_counts(server, "nr_migrations")
        expect(len(before) == 2, f"{len(before)} shards")
        subprocess.run([args.martlet, "bench", "pairs", "-s", f"127.0.0.1:{server.port}", "--rate", str(args.rate),
                        "--duration", f"{args.seconds}s", "--no-spin", "--no-limit", "--quiet"],
                       check=True, stdout=subprocess.DEVNULL)
        after = shard_counts(server, "nr_migrations")
        expect(after == before, f"migrations rose from {before} to {after}")
        return (f"0 migrations; {server.json('/varz')['out_msgs']} messages, context switches "
                f"{shard_counts(server, 'nr_switches')}, involuntary {shard_counts(server, 'nr_involuntary_switches')}")


def add_arguments(parser):
    parser.add_argument("--martlet", required=True, help="the companion command")
    parser.add_argument("--seconds", type=int, default=600)
    parser.add_argument("--rate", type=int, default=100_000, help="messages per second")


if __name__ == "__main__":
    given = arguments(__doc__, add_arguments)
    tally = Tally(given.only)
    tally.run("no_migration", no_migration, given)
    sys.exit(tally.finish())
