#!/usr/bin/env python3
"""Measures what accounts cost a server: imports, JWT logins, memory, and the update of one account.

The servers take turns. Each figure is the median of the rounds, except that the larger number of accounts is run once.
The last column is the first server's figure divided by the second's. Times are the server's CPU time. Messages are sent
a thousand at a time, so that the server works in batches, as it does under load. A message that is lost ends the run.
"""
import argparse
import contextlib
import json
import pathlib
import re
import sys
import tempfile
import time
from collections.abc import Callable
from typing import Any

ROOT = pathlib.Path(__file__).resolve().parents[2]
sys.path[:0] = [str(ROOT / folder) for folder in ("bench", "tests", "tests/integration", "tests/integration/tenants")]
from driver import Figures, cpu_seconds, print_comparison, run_rounds

from deployments import Connection, Operator, Static
from server_process import Server, reference_server
from tenancy import SERVICE, STREAM, Account, Export, Import, User

BATCH = 1000
PAYLOAD = b"x" * 127 + b"!\r\n"
FEW_ACCOUNTS = 100


def accounts(tenants: int) -> dict[str, Any]:
    """Each tenant imports a stream and a service of HUB, and renames both."""
    imports = [Import(STREAM, "HUB", "news.>", "hub.news.>"), Import(SERVICE, "HUB", "price.*", "hub.price.*")]
    hub = Account(exports=[Export(STREAM, "news.>"), Export(SERVICE, "price.*")], users={"all": User()})
    return {"HUB": hub} | {f"T{number}": Account(imports=imports, users={"all": User()}) for number in range(tenants)}


def microseconds_each(server: Server, work: Callable[[], int], seconds: float) -> float:
    """Repeats `work`, which says how much it has done. The first call warms up."""
    work()
    before, end, done = cpu_seconds([server]), time.monotonic() + seconds, 0
    while not done or time.monotonic() < end:
        done += work()
    return (cpu_seconds([server]) - before) * 1e6 / done


def receive_batch(connection: Connection) -> bytes:
    """Counts the last bytes of the payloads, which is much quicker than parsing."""
    pieces, count = [], 0
    while count < BATCH:
        pieces.append(connection.sock.recv(1 << 18))
        if not pieces[-1]:
            raise EOFError(f"closed by the server after {b''.join(pieces)[-200:]!r}")
        count += pieces[-1].count(b"!")
    data = b"".join(pieces)
    if b"PING" in data:
        connection.send(b"PONG\r\n")
    return data


def traffic(command: str, seconds: float) -> Figures:
    deployment = Static(accounts(1))
    with Server([command], config=deployment.config()) as server, contextlib.ExitStack() as stack:
        def client(account: str, subject: str) -> Connection:
            connection = Connection(server.port, deployment.login(account, "all"))
            stack.enter_context(connection).subscribe(subject, 1)
            connection.flush()
            return connection

        publisher = client("HUB", "unused")

        def messages(subject: bytes, subscriber: Connection) -> float:
            batch = b"PUB %b 128\r\n%b" % (subject, PAYLOAD) * BATCH

            def work() -> int:
                publisher.send(batch)
                receive_batch(subscriber)
                return BATCH

            return microseconds_each(server, work, seconds)

        requester, responder = client("T0", "_INBOX.*"), client("HUB", "price.*")
        requests = b"".join(b"PUB hub.price.a _INBOX.%d 128\r\n%b" % (number, PAYLOAD) for number in range(BATCH))

        def ask() -> int:
            requester.send(requests)
            replies = re.findall(rb"MSG price\.a 1 (\S+)", receive_batch(responder))
            responder.send(b"".join([b"PUB %b 128\r\n%b" % (reply, PAYLOAD) for reply in replies]))
            receive_batch(requester)
            return BATCH

        return {"Message within an account, ns": 1000 * messages(b"own.a", client("HUB", "own.a")),
                "Message through a stream import, ns": 1000 * messages(b"news.a", client("T0", "hub.news.a")),
                "Request and reply through a service import, ns": 1000 * microseconds_each(server, ask, seconds)}


def logins(command: str, deployment: Operator, seconds: float) -> Figures:
    """Every login has a JWT of its own, so that no cache of verified ones helps."""
    with Server([command], config=deployment.config()) as server, \
            Connection(server.port, deployment.login("T0", "all")):
        def work() -> int:
            Connection(server.port, deployment.login("T0", "all")).reset()
            return 1

        return {"Connection with a JWT login, µs": microseconds_each(server, work, seconds)}


def in_use(command: str, deployment: Operator, seconds: float) -> Figures:
    """Each tenant has a connection with a subscription to the imported stream."""
    tenants = [name for name in deployment.accounts if name != "HUB"]
    with Server([command], config=deployment.config()) as server, contextlib.ExitStack() as stack:
        for name in tenants:
            connection = stack.enter_context(Connection(server.port, deployment.login(name, "all")))
            connection.subscribe("hub.news.>", 1)
            connection.flush()
        if len(tenants) > FEW_ACCOUNTS:
            time.sleep(2.5)  # until each connection has had its first PING, which is no cost of an update
        memory = server.rss() / 2**20
        admin = stack.enter_context(Connection(server.port, deployment.login("SYS", "admin")))

        def update() -> int:
            deployment.accounts["T0"].mappings = {"old": f"new.{deployment.issued}"}
            (answer,) = admin.ask("$SYS.REQ.CLAIMS.UPDATE", deployment.jwt("T0"))
            if json.loads(answer.body).get("data", {}).get("code") != 200:
                raise RuntimeError(f"the update is refused: {answer.body}")
            return 1

        figures = {f"Update of one account among {len(tenants):,}, µs": microseconds_each(server, update, seconds)}
        if len(tenants) > FEW_ACCOUNTS:
            figures[f"Resident memory with {len(tenants):,} accounts in use, MiB"] = memory
        return figures


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--server", action="append", help="may be repeated; default: our build and nats-server")
    parser.add_argument("--accounts", type=int, default=10_000, help="the larger number; each takes a connection")
    parser.add_argument("--seconds", type=float, default=1, help="of each measurement")
    parser.add_argument("--rounds", type=int, default=3)
    args = parser.parse_args()
    if args.accounts <= FEW_ACCOUNTS or args.rounds < 1:
        parser.error(f"there must be more than {FEW_ACCOUNTS} accounts, and a round")
    commands = args.server or [str(ROOT / "build/martlet-server"), reference_server()]
    if None in commands:
        parser.error("nats-server is missing: run tools/install-interop")
    with tempfile.TemporaryDirectory(prefix="martlet-tenants-") as folder:
        few, many = (Operator(accounts(count), folder=pathlib.Path(folder, str(count)))
                     for count in (FEW_ACCOUNTS, args.accounts))
        runs = run_rounds(commands, args.rounds, lambda command: (
            traffic(command, args.seconds) | logins(command, few, args.seconds) | in_use(command, few, args.seconds)))
        for command, rounds in zip(commands, runs):
            rounds[0] |= in_use(command, many, 3 * args.seconds)
    print_comparison(commands, runs)


if __name__ == "__main__":
    main()
