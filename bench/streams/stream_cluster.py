"""Three servers on this machine, for the benchmarks of streams."""
import contextlib
import itertools
import json
import os
import sys
import time
from collections.abc import Callable, Iterator, Sequence
from typing import Any

TESTS = os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "..", "tests")
sys.path[:0] = [os.path.join(TESTS, "..", "bench"), TESTS, os.path.join(TESTS, "integration")]
import harness
from server_process import Server, free_port

SETTLE_SECONDS = 120


class Client:
    """One request at a time. When its server ends, it moves to the next."""

    def __init__(self, servers: list[Server]) -> None:
        self.ports = itertools.cycle([server.port for server in servers])
        self.connection: harness.Client | None = None
        self.requests = 0

    def ask(self, subject: str, body: str = "", timeout: float = 2) -> dict[str, Any] | None:
        """None after a timeout, an error, or without responders."""
        self.requests += 1
        try:
            if self.connection is None:
                # Waiting for INFO and PONG would add to the gap that a failover leaves.
                self.connection = harness.Client(next(self.ports), greet=False)
                self.connection.send(b'CONNECT {"verbose":false,"headers":true,"no_responders":true}\r\n'
                                     b"SUB in%d.* 1\r\n" % id(self))
            inbox = f"in{id(self)}.{self.requests}"
            self.connection.send(f"PUB {subject} {inbox} {len(body)}\r\n{body}\r\n".encode())
            while f"MSG {inbox} ".encode() not in (line := self.connection.line(timeout)):
                if line == b"PING":
                    self.connection.send(b"PONG\r\n")
            line = self.connection.line(timeout)
        except TimeoutError:
            return None
        except (OSError, EOFError):
            self.connection = None
            return None
        answer: dict[str, Any] = json.loads(line) if line.startswith(b"{") else {"error": line}
        return None if "error" in answer else answer

    def insist(self, subject: str, body: str = "", until: Callable[[dict[str, Any]], bool] = bool) -> dict[str, Any]:
        deadline = time.monotonic() + SETTLE_SECONDS
        while not ((answer := self.ask(subject, body)) and until(answer)):
            if time.monotonic() > deadline:
                sys.exit(f"no good answer to {subject}: {answer}")
            time.sleep(0.05)
        return answer

    def create(self, name: str) -> None:
        self.insist(f"$JS.API.STREAM.CREATE.{name}", json.dumps({"name": name, "num_replicas": 3}))

    def leader(self, name: str) -> int:
        """The number of its server, as soon as the others are current."""
        def is_whole(info: dict[str, Any]) -> bool:
            return len([one for one in info["cluster"].get("replicas", []) if one["current"]]) == 2
        return int(self.insist(f"$JS.API.STREAM.INFO.{name}", until=is_whole)["cluster"]["leader"][1:])


@contextlib.contextmanager
def cluster(command: list[str], jetstream: str = "", top: str = "", route_keys: str = "",
            stores: Sequence[str] = ("{dir}",) * 3) -> Iterator[list[Server]]:
    """With a stream S. The texts are added to `jetstream`, the top level and `cluster` in the configuration."""
    ports = [free_port() for _ in range(3)]
    routes = json.dumps([f"nats://127.0.0.1:{port}" for port in ports])
    with contextlib.ExitStack() as stack:
        servers = [stack.enter_context(Server(command, port=None, config=(
            f'server_name: n{number}\nlisten: 127.0.0.1:{free_port()}\n'
            f'jetstream {{ store_dir: "{stores[number]}/js"\n{jetstream} }}\n'
            "lame_duck_grace_period: 1s\nlame_duck_duration: 30s\n"
            f"{top}\ncluster {{ name: C, listen: 127.0.0.1:{port}, routes: {routes}\n{route_keys} }}\n")))
            for number, port in enumerate(ports)]
        client = Client(servers)
        client.create("S")
        client.leader("S")
        yield servers
