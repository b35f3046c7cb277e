#!/usr/bin/env python3
"""Measures the server's CPU time for monitoring pages while it has many connections and consumers."""
import argparse
import contextlib
import pathlib
import resource
import socket
import statistics
import sys
import time

TESTS = pathlib.Path(__file__).resolve().parents[1] / "tests"
sys.path[:0] = [str(TESTS), str(TESTS / "integration"), str(TESTS / "integration/storage")]
from driver import cpu_seconds, print_header, print_row

from server_process import Server
from store_client import StoreClient

CONFIG = 'jetstream { store_dir: "{dir}/js" }\nhttp: "127.0.0.1:-1"\nping_interval: 1h'
PAGES = ("/metrics", "/metrics?consumers=10000&exporter=false", "/metrics?consumers=10000", "/diagz?streams=true")
CONSUMERS_OF_A_STREAM = 100


def connect(port: int, number: int) -> socket.socket:
    client = socket.create_connection(("127.0.0.1", port), source_address=(f"127.0.{number // 10_000}.1", 0))
    client.sendall(b'CONNECT {"verbose":false}\r\nSUB idle.%d 1\r\nPING\r\n' % number)
    received = b""
    while b"PONG" not in received:
        if not (more := client.recv(4096)):
            raise RuntimeError(f"connection {number} was closed: {received!r}")
        received += more
    return client


def add_consumers(client: StoreClient, count: int) -> None:
    for number in range(count):
        stream = f"S{number // CONSUMERS_OF_A_STREAM}"
        if number % CONSUMERS_OF_A_STREAM == 0:
            client.add_stream(stream)
            for _ in range(20):
                client.put(stream + ".a")
        client.add_consumer(stream, f"consumer-{number}", mem_storage=True)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--server", default="build/martlet-server")
    parser.add_argument("--connections", type=int, default=20_000)
    parser.add_argument("--consumers", type=int, default=10_000)
    parser.add_argument("--rounds", type=int, default=11)
    args = parser.parse_args()
    limit = resource.getrlimit(resource.RLIMIT_NOFILE)[1]
    if limit < args.connections + 100:
        parser.error(f"the limit of open files allows --connections {limit - 100}")
    resource.setrlimit(resource.RLIMIT_NOFILE, (limit, limit))
    with contextlib.ExitStack() as stack:
        server = stack.enter_context(Server([args.server], config=CONFIG))
        add_consumers(stack.enter_context(StoreClient(server.port)), args.consumers)
        for number in range(args.connections):
            stack.enter_context(connect(server.port, number))
        print_header("Page", "CPU, median", "CPU, worst", "Size")
        for page in PAGES:
            costs, size = [], 0
            for _ in range(args.rounds):
                time.sleep(0.2)
                before = cpu_seconds([server])
                reply = server.get(page)
                costs.append((cpu_seconds([server]) - before) * 1000)
                if reply.status != 200:
                    raise RuntimeError(f"{page}: {reply.status} {reply.body}")
                size = len(reply.body)
            print_row(f"`{page}`", f"{statistics.median(costs):.0f} ms", f"{max(costs):.0f} ms",
                      f"{size / 2**20:.2f} MiB")


if __name__ == "__main__":
    main()
