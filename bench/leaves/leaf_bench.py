#!/usr/bin/env python3
"""Measures links between leaf nodes and their hub: the CPU time of a message, and the memory of an idle link.

The servers take turns. Each CPU figure is the median of the rounds, and counts hub and leaf together. `martlet bench`
sends 128 bytes from one publisher to one subscriber as fast as it can, and a lost message ends the run.

The idle links are played by this program, with the lines of a nats-server, and the hub's resident memory is measured
once. A hub tells each leaf of every other leaf's interest, which includes a subject for loop detection: 10^8 lines for
10,000 links. So the hub has `isolate_leafnode_interest`, as any of that size needs. With the default compression,
nats-server needs about 13 GiB for so many links, and minutes to accept them.
"""
import argparse
import contextlib
import json
import pathlib
import selectors
import socket
import subprocess
import sys
import time
from collections.abc import Iterator

TESTS = pathlib.Path(__file__).resolve().parents[2] / "tests"
sys.path[:0] = [str(TESTS.parent / "bench"), str(TESTS), str(TESTS / "transcripts")]
from driver import Figures, cpu_seconds, print_comparison, run_rounds

import s2_framing
from server_process import PATIENCE_SECONDS, Server, reference_server

COMPRESSIONS = {"default compression": "", "compression off": "compression: off"}
# Those that every account of a nats-server imports from the system account.
STANDING_INTEREST = ("$SYS.REQ.ACCOUNT.PING.CONNZ", "$SYS.REQ.ACCOUNT.PING.STATZ", "$SYS.REQ.SERVER.PING.CONNZ",
                     "$SYS.REQ.USER.INFO")
# Beyond the first PING of a link, after which the servers may choose another level of compression.
SETTLE_SECONDS = 3


def hub(command: str, settings: str) -> Server:
    return Server([command], ["-m", "-1"], config=f"server_name: hub\nleafnodes {{listen: '127.0.0.1:-1'\n{settings}}}")


@contextlib.contextmanager
def linked(command: str, compression: str) -> Iterator[tuple[Server, Server]]:
    with hub(command, compression) as above:
        remote = f"url: 'nats-leaf://127.0.0.1:{above.leaf_port}'\n{compression}"
        with Server([command], config=f"server_name: leaf\nleafnodes {{remotes: [{{{remote}}}]}}") as below:
            time.sleep(SETTLE_SECONDS)
            if not above.json("/leafz")["leafs"]:
                raise RuntimeError(f"the leaf has not connected:\n{below.log()}")
            yield above, below


def nanoseconds_each(martlet: str, source: Server, target: Server, messages: int, load: str = "pubsub") -> float:
    def send(count: int) -> int:
        done = subprocess.run(
            [martlet, "bench", *load.split(), "-s", f"127.0.0.1:{target.port}", "--publish-to",
             f"127.0.0.1:{source.port}", "--size", "128", "--msgs", str(count), "--warmup", "0s", "--json", "-",
             "--quiet", "--no-limit"],
            capture_output=True, text=True, check=False)
        if done.returncode:
            raise RuntimeError(f"martlet bench failed:\n{done.stderr[-2000:]}{done.stdout[-2000:]}")
        (result,) = json.loads(done.stdout)["results"]
        if result["delivered"] != count or result["faults"]["duplicated"]:
            raise RuntimeError(f"{result['delivered']} of {count} messages arrived: {result['faults']}")
        return count

    send(max(messages // 10, 1))
    before = cpu_seconds([source, target])
    count = send(messages)
    return (cpu_seconds([source, target]) - before) * 1e9 / count


def traffic(command: str, martlet: str, messages: int) -> Figures:
    figures = {}
    for name, compression in COMPRESSIONS.items():
        with linked(command, compression) as (above, below):
            figures[f"Message from leaf to hub, {name}, ns"] = nanoseconds_each(martlet, below, above, messages)
            figures[f"Message from hub to leaf, {name}, ns"] = nanoseconds_each(martlet, above, below, messages)
    return figures


class IdleLeaf:
    """If the hub offers `s2_auto`, it chooses as over a fast network: S2 frames whose content is not compressed."""

    def __init__(self, port: int, number: int) -> None:
        self.socket = socket.create_connection(("127.0.0.1", port), PATIENCE_SECONDS)
        self.text = greeting = b""
        while not greeting.endswith(b"\n"):
            greeting += self._receive()
        self.frames = s2_framing.Reader() if b'"compression":"s2_auto"' in greeting else None
        mode = "s2_uncompressed" if self.frames else "off"
        if self.frames:
            self.socket.sendall(b'INFO {"server_id":"","client_id":5,"compression":"s2_uncompressed"}\r\n')
            self._read_until(b"INFO ")
        connect = {"version": "2.15.4", "server_id": f"N{number:055}", "name": f"leaf{number}", "headers": True,
                   "cluster": f"leaf{number}", "compress_mode": mode, "remote_account": "$G", "protocol": 3}
        self._send(f"CONNECT {json.dumps(connect)}\r\n")
        self._read_until(b'"connect_info":true')
        self._send("".join(f"LS+ {subject}\r\n" for subject in (f"$LDS.{number:022}", *STANDING_INTEREST)) + "PING\r\n")
        self._read_until(b"PONG\r\n")

    def _send(self, text: str) -> None:
        self.socket.sendall(s2_framing.write(text.encode()) if self.frames else text.encode())

    def _receive(self) -> bytes:
        if not (data := self.socket.recv(1 << 16)):
            raise EOFError(f"the hub has closed a link after {self.text[-200:]!r}")
        return data

    def _read_until(self, marker: bytes) -> None:
        while marker not in self.text:
            self.read()
        self.text = self.text.partition(marker)[2]

    def read(self) -> None:
        self.text += self.frames.feed(self._receive()) if self.frames else self._receive()
        if self.text.count(b"LS+ $LDS.") > 1:
            raise RuntimeError("the hub does not isolate its leaves")
        if pings := self.text.count(b"PING\r\n"):
            self.text = self.text.replace(b"PING\r\n", b"")
            self._send("PONG\r\n" * pings)


def idle(command: str, links: int, name: str, compression: str) -> Figures:
    with contextlib.ExitStack() as stack:
        server = stack.enter_context(hub(command, f"isolate_leafnode_interest: true\n{compression}"))
        selector = stack.enter_context(selectors.DefaultSelector())

        def answer_pings(seconds: float) -> None:
            for key, _ in selector.select(seconds):
                key.data.read()

        time.sleep(1)
        before = server.rss()
        for number in range(links):
            leaf = IdleLeaf(server.leaf_port, number)
            selector.register(stack.enter_context(leaf.socket), selectors.EVENT_READ, leaf)
            answer_pings(0)
        end = time.monotonic() + SETTLE_SECONDS
        while time.monotonic() < end:
            answer_pings(0.1)
        after = server.rss()
        listed = server.json("/leafz")["leafs"]
        if len(listed) != links or any(link["compression"].startswith("s2_") == bool(compression) for link in listed):
            raise RuntimeError(f"the hub has {len(listed)} links, such as {listed[:1]}")
        return {f"Hub with {links:,} idle links, {name}, MiB": after / 2**20,
                f"Each idle link, {name}, bytes": (after - before) / links}


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--server", action="append", help="may be repeated; default: our build and nats-server")
    parser.add_argument("--martlet", default=str(TESTS.parent / "build/martlet"), help="the companion command")
    parser.add_argument("--messages", type=int, default=3_000_000, help="of each measurement; 0 for none")
    parser.add_argument("--links", type=int, default=10_000, help="each takes a file descriptor; 0 for none")
    parser.add_argument("--rounds", type=int, default=3)
    args = parser.parse_args()
    if min(args.messages, args.links) < 0 or args.rounds < 1:
        parser.error("no count may be negative, and there must be a round")
    commands = args.server or [str(TESTS.parent / "build/martlet-server"), reference_server()]
    if None in commands:
        parser.error("nats-server is missing: run tools/install-interop")
    runs = run_rounds(commands, args.rounds,
                      lambda command: traffic(command, args.martlet, args.messages) if args.messages else {})
    for name, compression in COMPRESSIONS.items() if args.links else ():
        for command, rounds in zip(commands, runs):
            rounds[0] |= idle(command, args.links, name, compression)
    print_comparison(commands, runs)


if __name__ == "__main__":
    main()
