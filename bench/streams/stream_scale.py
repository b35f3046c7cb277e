#!/usr/bin/env python3
"""Runs JetStream operations at a size and at ten times that size, on Martlet and on nats-server.

The stream has N messages on N/2 subjects; beside it are N/1000 filtered consumers and N/1000 idle streams. Each cell is
the server's CPU time for the operation and the longest wait of a publisher to another stream, both in milliseconds.
"""
import argparse
import pathlib
import sys
import threading
import time
from collections.abc import Callable, Iterator

ROOT = pathlib.Path(__file__).resolve().parents[2]
sys.path[:0] = [str(ROOT / folder) for folder in ("bench", "tests", "tests/integration", "tests/integration/storage")]
from driver import cpu_seconds, print_header, print_row

from server_process import Server, reference_server
from store_client import StoreClient

CONFIG = 'jetstream { store_dir: "{dir}/js" }\nhttp: "127.0.0.1:-1"'
BATCH = 5000
Job = tuple[str, Callable[[], object]]


def key(number: int) -> str:
    return f"S.{number % 2}.{number // 1000}.{number}"


def fill(client: StoreClient, messages: int, subjects: int) -> None:
    for first in range(0, messages, BATCH):
        last = min(first + BATCH, messages) - 1
        client.send("".join(f"PUB {key(i % subjects)} 16\r\n{i:016}\r\n" for i in range(first, last)).encode())
        client.put(key(last % subjects), "x" * 16)


def jobs(server: Server, client: StoreClient, size: int) -> Iterator[Job]:
    siblings = size // 1000
    config = {"name": "S", "subjects": ["S.>"], "max_consumers": siblings + 10, "allow_rollup_hdrs": True}

    def watch(name: str, subject: str) -> object:
        return client.add_consumer("S", name, filter_subject=subject, deliver_policy="last_per_subject",
                                   ack_policy="none", mem_storage=True, deliver_subject="nobody." + name)

    def subscribe() -> None:
        for number in range(500):
            client.send(b"SUB other.%d 7\r\nUNSUB 7\r\n" % number)
            client.ping()

    def lower_limit() -> None:
        limit = client.count("S") // 2
        client.api("STREAM.UPDATE.S", max_msgs=limit, **config)
        while client.count("S") > limit:
            time.sleep(0.01)

    client.api("STREAM.CREATE.S", **config)
    yield "publish N messages", lambda: fill(client, size, size // 2)
    yield "create the consumers", lambda: [watch(f"c{i}", key(i)) for i in range(siblings)]
    yield "create the streams", lambda: [client.add_stream(f"I{i}") for i in range(siblings)]
    yield "publish 10,000 messages", lambda: fill(client, 10_000, 10_000)
    yield "publish 500, one at a time", lambda: [client.put(key(i)) for i in range(500)]
    yield "subscribe 500 times", subscribe
    yield "get the last of a wildcard", lambda: client.api("STREAM.MSG.GET.S", last_by_subj="S.1.>")
    yield "get the next of a rare wildcard", lambda: client.api("STREAM.MSG.GET.S", seq=9, next_by_subj="S.*.7.*")
    yield "create a consumer with 200 filters", lambda: client.add_consumer(
        "S", "many", filter_subjects=[key(i * 31) for i in range(200)])
    yield "watch half of the subjects", lambda: watch("half", "S.1.>")
    yield "roll up 100 subjects", lambda: [client.put(key(i), "", {"Nats-Rollup": "sub"}) for i in range(100)]
    yield "find a stream by subject", lambda: client.api("STREAM.NAMES", subject="S.a")
    yield "read /jsz", lambda: server.json("/jsz")
    yield "purge half by a wildcard", lambda: client.api("STREAM.PURGE.S", filter="S.0.>")
    yield "halve max_msgs", lower_limit
    yield "purge the rest", lambda: client.api("STREAM.PURGE.S")
    yield "delete the stream", lambda: client.api("STREAM.DELETE.S")


class Bystander(threading.Thread):
    """Publishes to a stream of its own every 10 ms."""

    def __init__(self, client: StoreClient) -> None:
        super().__init__(daemon=True)
        self.client, self.longest, self.done = client, 0.0, threading.Event()

    def run(self) -> None:
        while True:
            begin = time.monotonic()
            self.client.publish("OTHER.a", reply="bystander")
            if "error" in (ack := self.client.receive().body):
                raise RuntimeError(ack)
            self.longest = max(self.longest, time.monotonic() - begin)
            if self.done.wait(0.01):
                return


def measure(command: str, size: int) -> dict[str, str]:
    cells = {}
    with Server([command], config=CONFIG) as server, StoreClient(server.port) as client, \
            StoreClient(server.port) as other:
        other.send(b"UNSUB 1\r\nSUB bystander 2\r\n")  # both clients begin with the same inbox
        other.ping()
        client.add_stream("OTHER")
        client.put("OTHER.a")
        for name, job in jobs(server, client, size):
            bystander = Bystander(other)
            before = cpu_seconds([server])
            bystander.start()
            try:
                job()
            except TimeoutError:
                cells[name] = "timeout"
                break
            bystander.done.set()
            bystander.join()
            cells[name] = f"{(cpu_seconds([server]) - before) * 1000:,.0f}; {bystander.longest * 1000:,.0f}"
    return cells


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--server", action="append", help="may be repeated; default: our build and nats-server")
    parser.add_argument("--messages", type=int, default=1_000_000, help="the larger N")
    args = parser.parse_args()
    smaller = max(args.messages // 10, 20_000)  # the jobs name some subjects
    sys.setswitchinterval(0.0005)  # or the bystander would wait for the thread that fills
    columns = {f"{pathlib.Path(command).name}, N = {size:,}": measure(command, size)
               for command in args.server or ["build/martlet-server", reference_server()]
               for size in sorted({smaller, max(args.messages, smaller)})}
    print_header("Operation", *columns)
    for name in max(columns.values(), key=len):
        print_row(name, *(cells.get(name, "") for cells in columns.values()))


if __name__ == "__main__":
    main()
