#!/usr/bin/env python3
"""Three replicas with TLS and messages of 1 KiB: the time from publish to delivery, and publishers that wait for acks.

    tools/python bench/streams/stream_production.py [--server PROGRAM] [--martlet PROGRAM] [--slow-disks]

The clients are on a follower, as two of three are. With --slow-disks each server has an emulated network volume
(slow_disk.py), which needs root. A cell is the median of the rounds, each with new servers.
"""
import argparse
import contextlib
import json
import subprocess
import sys
import tempfile

from slow_disk import slow_disk
from stream_cluster import TESTS, Client, cluster

# isort: split
from driver import Figures, print_header, print_medians, run_rounds

from server_process import Server, reference_server

sys.path.append(TESTS + "/integration/tls")
from tls_pki import Cert, authority, bundle, pair

PLACEMENT_TRIES = 12
LOADS = {
    "latency --rate 500 --no-spin": {"intended_p50_us": "publish to delivery at 500 a second: median, µs",
                                     "intended_p99_us": "publish to delivery at 500 a second: p99, µs"},
    "pub sync --clients 16": {"messages_per_second": "16 publishers that wait for their acks: messages a second"},
}


def run_on_follower(servers: list[Server], command: list[str], name: str) -> Figures:
    """The load creates its stream, so it begins again if its own server has become the leader."""
    for attempt in range(PLACEMENT_TRIES):
        stream = f"{name}{attempt}"
        words = [*command, "-s", f"tls://127.0.0.1:{servers[0].port}", "--stream", stream, "--subject", stream]
        with subprocess.Popen(words, stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True) as load, \
                contextlib.ExitStack() as stack:
            stack.callback(load.kill)
            info = Client(servers).insist("$JS.API.STREAM.INFO." + stream, until=lambda it: "leader" in it["cluster"])
            if info["cluster"]["leader"] == "n0":
                continue
            output, errors = load.communicate(timeout=300)
        if load.returncode != 0:
            sys.exit(errors[-2000:])
        return {figure["id"]: figure["value"] for figure in json.loads(output)["results"][0]["figures"]}
    sys.exit("the client's server always became the leader")


def measure(program: str, jetstream: str, args: argparse.Namespace) -> Figures:
    issuer = authority()
    tls = f'tls {{ {pair(Cert(issuer))}, ca_file: "{bundle(issuer)}" }}'
    figures: Figures = {}
    with contextlib.ExitStack() as stack:
        stores = [stack.enter_context(tempfile.TemporaryDirectory()) for _ in range(3)]
        for store in stores if args.slow_disks else ():
            stack.enter_context(slow_disk(store, ms=2.2, iops=3000))
        servers = stack.enter_context(cluster([program], jetstream, tls + "\nallow_non_tls: true", tls, stores))
        for load, names in LOADS.items():
            command = [args.martlet, "bench", "js", *load.split(), "--size", "1KiB", "--replicas", "3", "--no-limit",
                       "--duration", f"{args.seconds}s", "--tlsca", str(bundle(issuer)), "--quiet", "--json", "-"]
            measured = run_on_follower(servers, command, load.split()[0])
            figures |= {name: measured[key] for key, name in names.items()}
    return figures


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--server", default="build/martlet-server")
    parser.add_argument("--martlet", default="build/martlet", help="the companion command")
    parser.add_argument("--slow-disks", action="store_true")
    parser.add_argument("--seconds", type=float, default=3, help="of each load")
    parser.add_argument("--rounds", type=int, default=3)
    args = parser.parse_args()
    if not reference_server():
        sys.exit("nats-server is not built; run tools/install-interop")
    contenders = {"Martlet": (args.server, ""), "nats-server": (reference_server(), ""),
                  "Martlet, `sync_interval`": (args.server, 'sync_interval: "2m"'),
                  "nats-server, `sync_interval: always`": (reference_server(), "sync_interval: always")}
    runs = run_rounds(list(contenders), args.rounds, lambda name: measure(*contenders[name], args))
    print_header("Figure", *contenders)
    print_medians(runs)


if __name__ == "__main__":
    main()
