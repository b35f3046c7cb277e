#!/usr/bin/env python3
"""How evenly the stream shards of a member share 64 streams with three replicas, and what that costs.

    bench/streams/stream_shards.py [--server build/martlet-server] [--rounds 3] [--instructions]

One client keeps 100 messages of 128 bytes in flight for each stream. A cell is the median of the rounds. The CPU time
is that of the threads named `jetstream`, of all three servers. With --instructions, callgrind counts those of all
threads instead, on epoll. That slows the servers, so their batches are larger than usual.
"""
import argparse
import os
import pathlib
import re
import socket
import statistics
import tempfile
import time

from stream_cluster import Client, cluster

# isort: split
from driver import Figures, medians, print_header, print_row, run_rounds

from server_process import Server

SHARDS = (1, 4)
STREAMS = 64
TURN = b"".join(b"PUB M%d answers 128\r\n%b\r\n" % (i % STREAMS, b"x" * 128) for i in range(100 * STREAMS))
TURNS = 60
COUNTED_TURNS = 10


def shard_seconds(server: Server) -> dict[str, tuple[float, float]]:
    """In user space and in all, by thread."""
    times = {}
    for task in pathlib.Path(f"/proc/{server.pid}/task").iterdir():
        try:
            name, fields = (task / "stat").read_text().rsplit(")", 1)
        except OSError:  # a thread has ended
            continue
        if name.endswith("(jetstream"):
            user, system = (int(ticks) / os.sysconf("SC_CLK_TCK") for ticks in fields.split()[11:13])
            times[task.name] = (user, user + system)
    return times


def publish(server: Server, turns: int) -> None:
    with socket.create_connection(("127.0.0.1", server.port), 60) as client, client.makefile("rb") as lines:
        client.sendall(b'CONNECT {"verbose":false}\r\nSUB answers 1\r\n')
        for _ in range(turns):
            client.sendall(TURN)
            acks = 0
            while acks < 100 * STREAMS:
                line = lines.readline()
                if not line or b"error" in line:
                    raise SystemExit(f"a publish has failed: {line!r}")
                acks += line.startswith(b'{"stream"')


def prepare(servers: list[Server]) -> None:
    admin = Client(servers)
    for number in range(STREAMS):
        admin.create(f"M{number}")
    for number in range(STREAMS):
        admin.leader(f"M{number}")
    publish(servers[0], 1)


def count_instructions(command: list[str], shards: int) -> float:
    """For a message. Each new connection makes callgrind write the counts since the last one."""
    def dump(servers: list[Server]) -> None:
        for server in servers:
            with socket.create_connection(("127.0.0.1", server.port), 60) as client:
                client.recv(4096)

    with tempfile.TemporaryDirectory() as folder:
        callgrind = ["valgrind", "--tool=callgrind", "--fair-sched=yes", "--dump-before=getpeername",
                     f"--callgrind-out-file={folder}/%p"]
        with cluster([*callgrind, *command, "--io_backend", "epoll"], f"shards: {shards}") as servers:
            prepare(servers)
            dump(servers)
            earlier = set(pathlib.Path(folder).iterdir())
            publish(servers[0], COUNTED_TURNS)
            dump(servers)
            texts = [path.read_text() for path in set(pathlib.Path(folder).iterdir()) - earlier]
    total = sum(int(count) for text in texts for count in re.findall(r"^totals: (\d+)", text, re.MULTILINE))
    return total / (COUNTED_TURNS * 100 * STREAMS)


def measure(command: list[str], shards: int) -> Figures:
    with cluster(command, f"shards: {shards}") as servers:
        prepare(servers)
        before, began = [shard_seconds(server) for server in servers], time.monotonic()
        publish(servers[0], TURNS)
        seconds = time.monotonic() - began
        used = [[[a - b for a, b in zip(times, old[thread], strict=True)]
                 for thread, times in shard_seconds(server).items() if thread in old]
                for server, old in zip(servers, before, strict=True)]
    messages = TURNS * 100 * STREAMS
    busiest = max(max(total for _, total in threads) / sum(total for _, total in threads) for threads in used)
    user, total = (sum(thread[part] for threads in used for thread in threads) * 1e6 / messages for part in (0, 1))
    return {"rate": messages / seconds, "busiest": 100 * busiest, "user": user, "total": total}


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--server", default="build/martlet-server")
    parser.add_argument("--rounds", type=int, default=3)
    parser.add_argument("--instructions", action="store_true")
    args = parser.parse_args()
    if args.instructions:
        print_header("Stream shards", "Instructions for a message")
        for shards in SHARDS:
            counts = [count_instructions(args.server.split(), shards) for _ in range(args.rounds)]
            print_row(shards, f"{statistics.median(counts):,.0f}")
        return
    runs = run_rounds(SHARDS, args.rounds, lambda shards: measure(args.server.split(), shards), alternate=False)
    print_header("Stream shards", "Messages/s", "Busiest shard", "µs in user space", "µs in all")
    for shards, rounds in zip(SHARDS, runs):
        rate, busiest, user, total = medians(rounds).values()
        print_row(shards, f"{rate:,.0f}", f"{busiest:.0f} %", f"{user:.2f}", f"{total:.2f}")


if __name__ == "__main__":
    main()
