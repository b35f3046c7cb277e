#!/usr/bin/env python3
"""Whether `busy_poll` lowers the p50 of requests over a veth pair. Needs root and two CPUs that are otherwise idle."""
import json
import statistics
import subprocess
import sys

from harness import Server, Tally, arguments, expect
from veth_pair import ADDRESSES, VethPair, on_cpu

BACKENDS = ("io_uring", "epoll")
ROUNDS = 5


def p50_us(args, pair, backend, busy_poll):
    flags = ["-a", ADDRESSES["server"], "--shard_cpus", pair.cpus[1], "--io_backend", backend,
             "--busy_poll", busy_poll, "--tuning_required"]
    milliseconds = 1000 * args.seconds // (2 * ROUNDS * len(BACKENDS))
    with Server(pair.command("server", args.server), flags) as server, on_cpu(pair.cpus[0]):
        output = subprocess.check_output(pair.command("client", [
            args.martlet, "bench", "request", "-s", f"{ADDRESSES['server']}:{server.port}", "--threads", "1",
            "--duration", f"{milliseconds}ms", "--warmup", "100ms", "--no-limit", "--quiet", "--json", "-",
            *(["--rate", str(args.rate)] if args.rate else [])]), stderr=subprocess.DEVNULL)
    return json.loads(output)["results"][0]["latencies"][0]["percentiles"]["p50"] / 1000


def gain(args, backend):
    with VethPair(queues=1) as pair:
        rounds = [[p50_us(args, pair, backend, time) for time in ("0", args.busy_poll)] for _ in range(ROUNDS)]
        polled = pair.polled_packets()
    without, polling = map(statistics.median, zip(*rounds))
    percent = 100 * (1 - polling / without)
    text = (f"p50 {without:.1f} -> {polling:.1f} us, gain {percent:.0f} %; {polled} packets polled; rounds "
            + " ".join(f"{a:.0f}/{b:.0f}" for a, b in rounds))
    expect(polled > 0 and percent >= args.gain, text)
    return text


def add_arguments(parser):
    parser.add_argument("--martlet", required=True, help="the companion command")
    parser.add_argument("--seconds", type=int, default=16, help="of all measurements together")
    parser.add_argument("--busy-poll", default="200us")
    parser.add_argument("--rate", type=int, default=0, help="requests per second; 0: each after the last reply")
    parser.add_argument("--gain", type=float, default=20, help="the least that passes, in percent")


if __name__ == "__main__":
    given = arguments(__doc__, add_arguments)
    tally = Tally(given.only)
    for name in BACKENDS:
        tally.run(name, gain, given, name)
    sys.exit(tally.finish())
