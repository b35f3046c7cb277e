#!/usr/bin/env python3
"""Compares the instructions per core message of two servers, counted by callgrind.

Each scenario runs with two message counts. Their difference leaves out connections and warm-up, and does not depend
on the load of the machine. The exit status is 1 if the second server exceeds the first by more than the tolerance.
"""
import argparse
import contextlib
import dataclasses
import http.client
import json
import pathlib
import re
import shutil
import socket
import subprocess
import sys
import tempfile
import time

TIMEOUT_SECONDS = 60
# Small enough to arrive in one piece, so that the server makes the same turns each time.
BATCH = 500
FEW_BATCHES = 4
RESTRICTED = """authorization { users: [{user: u, password: p, permissions: {
  publish: {allow: "bench.>", deny: "secret.>"}, subscribe: {allow: "bench.>", deny: "secret.>"}}}] }"""
CLUSTERED = 'cluster {name: c, listen: "127.0.0.1:-1", pool_size: -1, compression: off}'


@dataclasses.dataclass(frozen=True)
class Scenario:
    name: str
    subjects: int = 1
    reply: bool = False
    queue: str = ""
    subscribers: int = 1
    shards: int = 1
    config: str = ""
    size: int = BATCH  # of a batch
    routed: bool = False  # the subscriber is on another server, which this program plays

    def batch(self) -> bytes:
        lines = []
        for number in range(self.size):
            reply = f" _INBOX.{number:03}" if self.reply else ""
            lines.append(f"PUB bench.{number % self.subjects:02}{reply} 16\r\n{number:016}\r\n")
        return "".join(lines).encode()


SCENARIOS = [
    Scenario("plain"),
    Scenario("lone", size=1),  # with two PINGs, and all that a turn costs
    Scenario("subjects", subjects=50),
    Scenario("reply", reply=True),
    Scenario("queue", queue="q", subscribers=4),
    Scenario("queue-reply", queue="q", subscribers=4, reply=True),
    Scenario("fan-out", subjects=50, subscribers=10),
    Scenario("two-shards", subjects=50, subscribers=2, shards=2),
    Scenario("two-shards-queue", queue="q", subscribers=4, reply=True, shards=2),
    # One subject: collisions in the permission cache would differ from one process to the next.
    Scenario("permissions", reply=True, config=RESTRICTED),
    Scenario("route", subjects=50, reply=True, routed=True, config=CLUSTERED),
]


def exchange(client: socket.socket, data: bytes = b"") -> int:
    """Sends the data and a PING. Returns the number of messages that arrive before the PONG."""
    client.sendall(data + b"PING\r\n")
    received = b""
    while b"PONG\r\n" not in received:
        chunk = client.recv(1 << 20)
        received += chunk
        if not chunk or b"-ERR" in chunk:
            raise RuntimeError(f"the server refused the client: {received[-200:]!r}")
    return received.count(b" bench.")


def connections_by_shard(monitor_port: int) -> list[int]:
    with contextlib.closing(http.client.HTTPConnection("127.0.0.1", monitor_port, TIMEOUT_SECONDS)) as monitor:
        monitor.request("GET", "/varz")
        return list(json.load(monitor.getresponse())["tuning"]["shard_connections"])


def subscribe_as_route(port: int) -> socket.socket:
    route = socket.create_connection(("127.0.0.1", port), TIMEOUT_SECONDS)
    route.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
    exchange(route, b'CONNECT {"verbose":false,"name":"peer","cluster":"c"}\r\n'
                    b'INFO {"server_id":"peer","server_name":"peer","cluster":"c","proto":1}\r\nRS+ $G bench.*\r\n')
    return route


def publish(port: int, monitor_port: int, route_port: int, scenario: Scenario, batches: int) -> None:
    """Warms up, then sends few messages, then `batches` more than that. A new connection ends each phase."""
    with contextlib.ExitStack() as stack:
        def connect() -> socket.socket:
            client = stack.enter_context(socket.create_connection(("127.0.0.1", port), TIMEOUT_SECONDS))
            client.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
            exchange(client, b'CONNECT {"verbose":false,"pedantic":false,"user":"u","pass":"p"}\r\n')
            return client

        def connect_to(shard: int) -> socket.socket:
            # Placement follows the load. Connections that land elsewhere stay open and tip the balance.
            before = connections_by_shard(monitor_port)[shard]
            while True:
                client = connect()
                if connections_by_shard(monitor_port)[shard] > before:
                    return client

        publisher = connect_to(0)
        if scenario.routed:
            subscribers = [stack.enter_context(subscribe_as_route(route_port))]
        else:
            subscribers = [connect_to(number % scenario.shards) for number in range(scenario.subscribers)]
            for subscriber in subscribers:
                exchange(subscriber, f"SUB bench.* {scenario.queue} 1\r\n".encode())
        batch = scenario.batch()
        expected = scenario.size * (1 if scenario.queue else scenario.subscribers)
        for phase in (FEW_BATCHES, FEW_BATCHES, FEW_BATCHES + batches):
            for _ in range(phase):
                exchange(publisher, batch)
                delivered = sum(exchange(subscriber) for subscriber in subscribers)
                if delivered != expected:
                    raise RuntimeError(f"{scenario.name}: {delivered} of {expected} messages arrived")
            connect()


def wait_for_port(server: subprocess.Popen[bytes], log: pathlib.Path, purpose: str) -> int:
    deadline = time.monotonic() + TIMEOUT_SECONDS
    while server.poll() is None and time.monotonic() < deadline:
        if found := re.search(purpose + r" on \S+:(\d+)\n", log.read_text()):
            return int(found[1])
        time.sleep(0.02)
    raise RuntimeError(f"the server did not start:\n{log.read_text()}")


def per_message(program: str, scenario: Scenario, batches: int) -> float:
    with tempfile.TemporaryDirectory() as directory:
        config, log, counts = (pathlib.Path(directory, name) for name in ("conf", "log", "counts"))
        config.write_text("steer_connections: off\n" + scenario.config)  # with a tuning key, /varz shows the shards
        # The server calls getpeername once for each new client. Valgrind does not follow io_uring.
        command = ["valgrind", "--tool=callgrind", f"--callgrind-out-file={counts}", "--dump-before=getpeername",
                   program, "-c", str(config), "-a", "127.0.0.1", "-p", "-1", "-m", "-1",
                   "--io_backend", "epoll", "--profile", "throughput", "--shards", str(scenario.shards)]
        with log.open("wb") as output, subprocess.Popen(command, stdout=output, stderr=output) as server:
            try:
                port = wait_for_port(server, log, "client connections")
                if "does not spin" not in log.read_text():
                    raise RuntimeError(f"the server spins, which would count as work:\n{log.read_text()}")
                route_port = wait_for_port(server, log, "route connections") if scenario.routed else 0
                publish(port, wait_for_port(server, log, "http monitor"), route_port, scenario, batches)
            finally:
                server.kill()
        dumps = sorted(counts.parent.glob("counts.*"), key=lambda path: int(path.suffix[1:]))
        totals = [int(total) for dump in dumps[-2:] for total in re.findall(r"\ntotals: (\d+)", dump.read_text())]
        if len(totals) != 2:
            raise RuntimeError(f"callgrind wrote no totals:\n{log.read_text()}")
        return (totals[1] - totals[0]) / (batches * scenario.size)


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("before", help="a release build of martlet-server")
    parser.add_argument("after", help="the one to compare with it")
    parser.add_argument("--only", nargs="+", choices=[scenario.name for scenario in SCENARIOS])
    parser.add_argument("--messages", type=int, default=25_000, help="in each scenario (default: %(default)s)")
    parser.add_argument("--tolerance", type=float, default=2, help="in percent (default: %(default)s)")
    args = parser.parse_args()
    for program in ("valgrind", args.before, args.after):
        if shutil.which(program) is None:
            parser.error(f"cannot run {program}")
    if args.messages < BATCH:
        parser.error(f"--messages must be at least {BATCH}")
    print(f"{'scenario':18}{'before':>9}{'after':>9}{'change':>10}")
    exceeded = False
    for scenario in SCENARIOS:
        if args.only and scenario.name not in args.only:
            continue
        batches = args.messages // max(scenario.size, 10)
        before, after = (per_message(one, scenario, batches) for one in (args.before, args.after))
        change = (after / before - 1) * 100
        exceeded |= change > args.tolerance
        print(f"{scenario.name:18}{before:9.1f}{after:9.1f}{change:+8.2f} %", flush=True)
    return int(exceeded)


if __name__ == "__main__":
    try:
        sys.exit(main())
    except (OSError, RuntimeError, subprocess.TimeoutExpired) as error:
        print(error, file=sys.stderr)
        sys.exit(2)
