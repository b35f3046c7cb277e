#!/usr/bin/env python3
"""JetStream beside nats-server, by default and with `sync_interval: always`.

    bench/streams/stream_bench.py [--server build/martlet-server] [--rounds 3] [--only REGEX]

The servers take turns; each cell is the median rate and the median CPU time of the server for a message. The load is
that of `nats bench`, so tools/install-interop has to run first.
"""
import argparse
import os
import re
import statistics
import subprocess
import sys
import time

TESTS = os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "..", "tests")
sys.path[:0] = [TESTS, os.path.join(TESTS, "integration")]
from server_process import Server, interop_cache, reference_server  # noqa: E402
from test_jetstream import Asker  # noqa: E402


def nats(words):
    def load(server, messages):
        command = [os.path.join(interop_cache(), "cli", "nats"), "-s", f"127.0.0.1:{server.port}", "bench",
                   *words.split(), "--msgs", str(messages), "--no-progress"]
        said = subprocess.run(command, capture_output=True, text=True, check=True).stdout
        return max(int(rate.replace(",", "")) for rate in re.findall(r"([\d,]+) msgs/sec", said))
    return load


def many_streams(server, messages):
    """Ten messages in flight for each of 100 streams."""
    turn = b"".join(b"PUB M%d.x answers 128\r\n%b\r\n" % (i % 100, b"x" * 128) for i in range(1000))
    with Asker(server.port) as client:
        begin = time.monotonic()
        for _ in range(messages // 1000):
            client.send(turn)
            assert all("error" not in client.answer() for _ in range(1000))
        return messages / (time.monotonic() - begin)


# Name, load, messages, and messages for a server that syncs each one. Readers need the writers before them.
LOADS = [
    ("publish, 500 in flight", nats("js pub async --create --size 128 b"), 100_000, 2000),
    ("ordered consumer", nats("js ordered --size 128"), 100_000, 0),
    ("fetch 500 at a time, acknowledged", nats("js fetch --size 128 --batch 500"), 60_000, 0),
    ("publish 1 KiB, 500 in flight", nats("js pub async --create --size 1024 b"), 50_000, 2000),
    ("publish, one at a time", nats("js pub sync --create --size 128 b"), 4000, 2000),
    ("publish to 100 streams", many_streams, 50_000, 3000),
    ("KV put, 1 client", nats("kv put --size 128"), 4000, 2000),
    ("KV put, 16 clients", nats("kv put --size 128 --clients 16"), 16_000, 2000),
    ("KV get, 1 client", nats("kv get --size 128"), 5000, 0),
    ("KV get, 16 clients", nats("kv get --size 128 --clients 16"), 16_000, 0),
]


def measure(command, always, loads):
    """Rate and microseconds of each load."""
    config = 'jetstream { store_dir: "{dir}/js"%s }' % (", sync_interval: always" if always else "")
    with Server(command, config=config) as server:
        with Asker(server.port) as client:
            for i in range(100):
                client.make_stream(f"M{i}")
        many_streams(server, 1000)  # their files are there
        clock = ~server.pid << 3 | 2  # what clock_getcpuclockid(3) returns
        for name, load, *counts in loads:
            if counts[always]:
                before = time.clock_gettime(clock)
                rate = load(server, counts[always])
                yield name, (rate, (time.clock_gettime(clock) - before) * 1e6 / counts[always])


def main():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--server", action="append", help="may be given several times")
    parser.add_argument("--rounds", type=int, default=3)
    parser.add_argument("--only", default="")
    args = parser.parse_args()
    loads = [load for load in LOADS if re.search(args.only, load[0])]
    servers = {name: (name.split(), False) for name in args.server or ["build/martlet-server"]}
    servers.update({"nats-server": ([reference_server()], False), "nats-server, always": ([reference_server()], True)})
    figures = {(load[0], server): [] for load in loads for server in servers}
    for _ in range(args.rounds):
        for server, (command, always) in servers.items():
            for name, figure in measure(command, always, loads):
                figures[name, server].append(figure)
    print("| Load | " + " | ".join(servers) + " |\n" + "|---" * (len(servers) + 1) + "|")
    for name, *_ in loads:
        cells = [[statistics.median(column) for column in zip(*figures[name, server])] for server in servers]
        print(f"| {name} | " + " | ".join(f"{round(cell[0], -2):,.0f}/s, {cell[1]:.1f} µs" if cell else ""
                                           for cell in cells) + " |")


if __name__ == "__main__":
    main()
