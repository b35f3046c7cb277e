#!/usr/bin/env python3
"""What three replicas cost, and how long clients wait when a server goes, beside nats-server.

    bench/streams/stream_replicas.py [--server build/martlet-server] [--rounds 3] [--only REGEX]

Three servers run on this machine, anew for each measurement, and the two kinds take turns. A cell is the median of the
rounds. nats-server has its default, which does not sync.
tools/install-interop has to run first.
"""
import argparse
import contextlib
import itertools
import os
import pathlib
import re
import signal
import statistics
import sys
import threading
import time
from collections.abc import Callable

from maintenance_data import frame
from stream_bench import nats
from stream_cluster import SETTLE_SECONDS, Client, cluster

# isort: split
from driver import Figures, cpu_seconds, medians, print_header, print_row, run_rounds

from server_process import Server, nats_command, reference_server
from test_jetstream import Asker

RETRY_SECONDS = 0.25
PACE_SECONDS = 0.005


def publish(words: str, messages: int) -> Callable[[list[Server]], list[float]]:
    """The client is on the leader, or the figure would depend on which server that is."""
    def measure(servers: list[Server]) -> list[float]:
        run = nats(f"js pub {words} --create --replicas 3 --size 128 b")
        run(servers[0], 16)
        leader = servers[Client(servers).leader("benchstream")]
        before = cpu_seconds(servers)
        rate = run(leader, messages)
        time.sleep(0.2)  # for the followers
        return [(cpu_seconds(servers) - before) * 1e6 / messages, rate]
    return measure


def longest_gap(servers: list[Server], disturb: Callable[[], None]) -> list[float]:
    """Between two acknowledgements of a publisher that begins on a follower."""
    first = (Client(servers).leader("S") + 1) % 3
    client, acks, done = Client(servers[first:] + servers[:first]), [], threading.Event()

    def work() -> None:
        while not done.is_set():
            if client.ask("S", "x" * 128, RETRY_SECONDS):
                acks.append(time.monotonic())
            time.sleep(PACE_SECONDS)

    publisher = threading.Thread(target=work, daemon=True)
    publisher.start()
    time.sleep(1)
    disturb()
    before = len(acks)
    while len(acks) < before + 20:
        time.sleep(0.1)
    done.set()
    publisher.join()
    return [max(later - earlier for earlier, later in itertools.pairwise(acks))]


def kill_leader(servers: list[Server]) -> list[float]:
    return longest_gap(servers, lambda: servers[Client(servers).leader("S")].kill())


def kill_under_load(servers: list[Server]) -> list[float]:
    """1,000 publishes a second to 100 streams, without retries. Takes the slowest ack or the last failure."""
    client, names = Client(servers), [f"K{number}" for number in range(100)]
    for name in names:
        client.create(name)
    sent: list[float] = []
    acked: dict[int, float] = {}
    with Asker(servers[0].port) as connection:
        def read() -> None:
            with contextlib.suppress(TimeoutError):
                while True:
                    line = connection.line(2)
                    if line.startswith(b"MSG k.") and b"error" not in connection.line():
                        acked[int(line.split()[1][2:])] = time.monotonic()

        connection.send(b"SUB k.* k\r\n")
        reader, start = threading.Thread(target=read), time.monotonic()
        reader.start()
        for number in range(12_000):
            time.sleep(max(0, start + number / 1000 - time.monotonic()))
            if number == 2000:
                servers[1].signal(signal.SIGKILL)
            sent.append(time.monotonic())
            connection.send(f"PUB {names[number % len(names)]} k.{number} 1\r\nx\r\n".encode())
        reader.join()
    servers[1].kill()
    lost = [at for number, at in enumerate(sent) if number not in acked]
    slowest = max(at - sent[number] for number, at in acked.items() if number >= 2000)
    return [1000 * max(slowest, max(lost, default=0) - sent[2000]), len(lost)]


def restart_in_turn(servers: list[Server]) -> list[float]:
    def restart() -> None:
        for server in servers:
            server.signal(signal.SIGUSR2)
            server.wait(SETTLE_SECONDS)
            server.start()
            time.sleep(1)
            Client(servers).leader("S")
    return longest_gap(servers, restart)


def fill_with_ids(server: Server, count: int) -> None:
    with Asker(server.port) as connection:
        client = Client([server])
        for first in range(0, count, 10_000):
            connection.send(b"".join(frame("S", "", f"Nats-Msg-Id: {n:022}") for n in range(first, first + 10_000)))
            client.insist("$JS.API.STREAM.INFO.S", until=lambda info: info["state"]["messages"] > first)  # noqa: B023


def step_downs(ids: int) -> Callable[[list[Server]], list[float]]:
    """The longest gap between acknowledgements in each step-down. A publish that fails is repeated at once."""
    def measure(servers: list[Server]) -> list[float]:
        operator, client, gaps = Client(servers), Client(servers[1:]), []
        fill_with_ids(servers[0], ids)
        time.sleep(1)
        for _ in range(20):
            operator.leader("S")
            step_down = threading.Timer(0.02, operator.ask, ["$JS.API.STREAM.LEADER.STEPDOWN.S"])
            step_down.start()
            acks = [time.monotonic()]
            while acks[-1] < acks[0] + 0.5:
                if client.ask("S", "x" * 128, RETRY_SECONDS):
                    acks.append(time.monotonic())
                time.sleep(0.001)
            step_down.join()
            gaps.append(1000 * max(later - earlier for earlier, later in itertools.pairwise(acks)))
        return [statistics.median(gaps), max(gaps)]
    return measure


def idle(servers: list[Server]) -> list[float]:
    seconds = 20
    client = Client(servers)
    for number in range(1000):
        client.create(f"I{number}")
        client.insist(f"I{number}", "x")
    time.sleep(seconds)
    before = cpu_seconds(servers)
    time.sleep(seconds)
    pages = sum(int(pathlib.Path(f"/proc/{server.pid}/statm").read_text().split()[1]) for server in servers)
    return [(cpu_seconds(servers) - before) / seconds / 3 * 100, pages * os.sysconf("SC_PAGE_SIZE") / 3 / 2**20]


# The rows of each measurement, with their formats.
MEASUREMENTS: list[tuple[dict[str, str], Callable[[list[Server]], list[float]]]] = [
    ({"publish, 500 in flight: CPU of all servers": "{:.1f} µs", "publish, 500 in flight: rate": "{:,.0f}/s"},
     publish("async", 100_000)),
    ({"publish, one at a time: CPU of all servers": "{:.0f} µs", "publish, one at a time: rate": "{:,.0f}/s"},
     publish("sync", 2000)),
    ({"gap after `kill -9` of the leader": "{:.2f} s"}, kill_leader),
    ({"`kill -9` with 100 streams: until all work": "{:,.0f} ms", "the same: failed publishes": "{:,.0f}"},
     kill_under_load),
    ({"longest gap in a rolling restart": "{:.2f} s"}, restart_in_turn),
    ({"gap in a step-down: median of 20": "{:.0f} ms", "gap in a step-down: longest": "{:.0f} ms"}, step_downs(0)),
    ({"the step-down with 500,000 recent ids: median": "{:.0f} ms",
      "the step-down with 500,000 recent ids: longest": "{:.0f} ms"}, step_downs(500_000)),
    ({"1,000 idle streams: CPU of a server": "{:.2f} % of a core", "1,000 idle streams: its memory": "{:.0f} MiB"},
     idle),
]


def compare(commands: list[list[str]], rounds: int, rows: dict[str, str],
            measure: Callable[[list[Server]], list[float]]) -> None:
    def run(command: list[str]) -> Figures:
        with cluster(command) as servers:
            return dict(zip(rows, measure(servers), strict=True))

    runs = run_rounds(commands, rounds, run)
    for name, form in rows.items():
        print_row(name, *(form.format(medians(own)[name]) for own in runs))


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--server", default="build/martlet-server")
    parser.add_argument("--rounds", type=int, default=3)
    parser.add_argument("--only", default="", metavar="REGEX", help="of the names of rows")
    args = parser.parse_args()
    if not nats_command() or not reference_server():
        sys.exit("nats and nats-server are not built; run tools/install-interop")
    commands = [args.server.split(), [reference_server()]]
    print_header("Three replicas", "martlet-server", "nats-server")
    for rows, measure in MEASUREMENTS:
        if any(re.search(args.only, name) for name in rows):
            compare(commands, args.rounds, rows, measure)


if __name__ == "__main__":
    main()
