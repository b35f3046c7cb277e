#!/usr/bin/env python3
"""Memory, starts and reads of one large file stream of small messages, beside nats-server.

    bench/streams/stream_large.py [--server PROGRAM]... [--no-reference] [--messages 20000000] [--subjects 100]

The stores are in TMPDIR, and take about 60 bytes for each message. All servers are filled first, and then take turns
in each round. Files stay in the page cache if they fit. Reads go to messages that the process has not read yet.
"""
import argparse
import contextlib
import json
import pathlib
import random
import time
from collections.abc import Iterator

from maintenance_data import pull

# isort: split
from driver import Figures, cpu_seconds, print_header, print_medians, run_rounds

from server_process import Server, reference_server
from test_jetstream import Asker

BATCH = 10_000
BODY = b"x" * 16
MIB = 1 << 20


def fill(server: Server, messages: int, subjects: int) -> None:
    batches = [b"".join(b"PUB S.%d 16\r\n%b\r\n" % (at % subjects, BODY) for at in range(first, first + BATCH - 1))
               for first in range(0, subjects, BATCH)]
    with Asker(server.port) as client:
        client.make_stream(duplicate_window=10**9)
        for number in range(messages // BATCH):
            client.send(batches[number % len(batches)] + b"PONG\r\n")
            assert client.ask("S.end")["seq"] == (number + 1) * BATCH


def replay(server: Server, start: int, count: int, subject: str) -> float:
    """Messages a second, with the creation of the consumer."""
    with Asker(server.port) as client:
        began = time.monotonic()
        config = {"ack_policy": "none", "deliver_policy": "by_start_sequence", "opt_start_seq": start,
                  "filter_subject": subject, "mem_storage": True}
        info = client.ask("$JS.API.CONSUMER.CREATE.S", json.dumps({"stream_name": "S", "config": config}).encode())
        count = min(count, info["num_pending"])
        for done in range(0, count, BATCH):
            pull(client, "S", info["name"], min(BATCH, count - done))
        return count / (time.monotonic() - began)


def random_gets(server: Server, messages: int, count: int = 1000) -> float:
    with Asker(server.port) as client:
        began = time.monotonic()
        for sequence in random.sample(range(1, messages), count):
            assert client.ask("$JS.API.STREAM.MSG.GET.S", b'{"seq":%d}' % sequence)["message"]["seq"] == sequence
        return count / (time.monotonic() - began)


def restart(server: Server, messages: int) -> float:
    """Its CPU seconds."""
    server.end(120)
    server.start(wait=False)
    server.wait_ready(600)
    with Asker(server.port) as client:
        assert client.ask("$JS.API.STREAM.INFO.S")["state"]["messages"] == messages
    return cpu_seconds([server])


def prepare(server: Server, messages: int, subjects: int) -> Figures:
    fill(server, messages, subjects)
    figures = {"filling, CPU ns for a message": cpu_seconds([server]) * 1e9 / messages,
               "memory after filling, MiB": server.rss() / MIB}
    server.kill()
    return figures | {"start after a kill, CPU ms": 1000 * restart(server, messages)}


def measure(server: Server, messages: int) -> Iterator[tuple[str, float]]:
    yield "start after a stop, CPU ms", 1000 * restart(server, messages)
    yield "memory after the start, MiB", server.rss() / MIB
    yield "replay, messages a second", replay(server, messages // 8, min(messages // 8, 1_000_000), "")
    yield "replay of one subject, messages a second", replay(server, messages // 2, 50_000, "S.7")
    restart(server, messages)
    yield "random gets a second", random_gets(server, messages)
    yield "most memory during the gets, MiB", server.peak_rss() / MIB
    server.end(120)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--server", action="append", help="default: build/martlet-server")
    parser.add_argument("--no-reference", action="store_true")
    parser.add_argument("--messages", type=int, default=20_000_000, help=f"a multiple of {BATCH}")
    parser.add_argument("--subjects", type=int, default=100, help="at least 8")
    parser.add_argument("--rounds", type=int, default=3)
    args = parser.parse_args()
    programs = (args.server or ["build/martlet-server"]) + ([] if args.no_reference else [reference_server()])
    with contextlib.ExitStack() as stack:
        servers = [stack.enter_context(Server([program], ["-js", "-sd", "{dir}"])) for program in programs]
        filled = [[prepare(server, args.messages, args.subjects)] for server in servers]
        runs = run_rounds(servers, args.rounds, lambda server: dict(measure(server, args.messages)), alternate=False)
    print_header("", *(pathlib.Path(program).name for program in programs))
    print_medians(filled)
    print_medians(runs)


if __name__ == "__main__":
    main()
