"""Servers on hosts of their own, whose clients need logins, and whose names the test resolves."""

import contextlib
import pathlib
import subprocess
from collections.abc import Iterator, Sequence

import pytest

from harness import Client, Skip, wait_for
from login_stage import Login
from network_lab import NetworkLab, address
from server_process import PATIENCE_SECONDS, Server, install

LOGINS = "accounts {APP {users: [{user: app, password: pw}]}}\n"
NO_LOGINS = "accounts {APP {users: [{user: app, password: pw}]}}\nno_auth_user: app\n"
ROUTE_PORT, GATEWAY_PORT = 6222, 7222
WITH_OWN_NAMES = ('mount --bind "$0/hosts" /etc/hosts && mount --bind "$0/nsswitch.conf" /etc/nsswitch.conf '
                  '&& exec "$@"')


def urls(hosts: Sequence[int | str], port: int) -> str:
    return "[" + ", ".join(f'"nats://{address(one) if isinstance(one, int) else one}:{port}"' for one in hosts) + "]"


def cluster(*hosts: int | str, more: str = "", name: str = "c") -> str:
    return f"cluster {{name: {name}, port: {ROUTE_PORT}, routes: {urls(hosts, ROUTE_PORT)}\n{more}}}\n"


def gateway(name: str, more: str = "", **others: Sequence[int | str]) -> str:
    listed = ", ".join(f"{{name: {other}, urls: {urls(hosts, GATEWAY_PORT)}}}" for other, hosts in others.items())
    return f"gateway {{name: {name}, port: {GATEWAY_PORT}, gateways: [{listed}]\n{more}}}\n"


def refusal(number: int) -> str:
    return f"Refused the server at {address(number)}, which is neither listed nor announced"


class Hosts:
    """Host n runs at most one server, which is named sn."""

    def __init__(self, lab: NetworkLab, stack: contextlib.ExitStack, folder: pathlib.Path, program: str, backend: str):
        self.lab, self.stack, self.folder, self.program, self.backend = lab, stack, folder, program, backend
        self.servers: dict[int, Server] = {}
        (folder / "nsswitch.conf").write_text("hosts: files\n")
        self.name()

    def name(self, **names: Sequence[int]) -> None:
        """From now on, these are the names that all servers can look up."""
        (self.folder / "hosts").write_text(
            "".join(f"{address(number)} {name}\n" for name, numbers in names.items() for number in numbers))

    def add_ipv6(self, number: int) -> str:
        inside = ["ip", "netns", "exec", self.lab.names[number]]
        subprocess.run([*inside, "sh", "-c", "echo 0 > /proc/sys/net/ipv6/conf/eth0/disable_ipv6"], check=True)
        subprocess.run([*inside, "ip", "addr", "add", f"fd77::{number}/64", "dev", "eth0", "nodad"], check=True)
        return f"[fd77:0:0::{number}]"

    def start(self, number: int, config: str, program: str | None = None, is_martlet: bool = True) -> Server:
        binary = self.folder / f"server{number}"
        install(program or self.program, binary)
        flags = ["-m", "8222", "-n", f"s{number}", *(["--io_backend", self.backend] if is_martlet else [])]
        with self.lab.inside(number):
            server = Server(["unshare", "--mount", "sh", "-c", WITH_OWN_NAMES, str(self.folder), str(binary)], flags,
                            config=config)
        self.servers[number] = self.stack.enter_context(server)
        self.stack.callback(lambda: print(f"--- s{number}\n{server.log()[-2500:]}"))
        return server

    def upgrade(self, number: int, program: str | None = None) -> subprocess.CompletedProcess:
        install(program or self.program, self.folder / f"server{number}")
        return self.servers[number].upgrade()

    def json(self, number: int, path: str) -> dict:
        with self.lab.inside(number):
            return self.servers[number].json(path)

    def peers(self, number: int) -> set[int]:
        return {int(route["remote_name"][1:]) for route in self.json(number, "/routez")["routes"] or []}

    def inbound(self, number: int) -> set[str]:
        """The addresses of its inbound gateway connections."""
        clusters = self.json(number, "/gatewayz").get("inbound_gateways") or {}
        return {link["connection"]["ip"] for links in clusters.values() for link in links}

    def await_mesh(self, *numbers: int, seconds: float = PATIENCE_SECONDS) -> None:
        wait_for(lambda: all(self.peers(one) == set(numbers) - {one} for one in numbers),
                 lambda: f"the routes are { {one: self.peers(one) for one in numbers} }", seconds)

    def await_inbound(self, number: int, *others: int) -> None:
        wait_for(lambda: self.inbound(number) == set(map(address, others)),
                 lambda: f"s{number} has gateway connections from {self.inbound(number)}")

    def await_log(self, number: int, text: str) -> None:
        wait_for(lambda: text in self.servers[number].log(), f"s{number} does not log {text}")

    def await_delivery(self, source: int, target: int) -> None:
        def log_in(number: int) -> Login:
            with self.lab.inside(number):
                return Login(self.servers[number], user="app", **{"pass": "pw"}).admitted()

        def has_arrived() -> bool:
            publisher.send(b"PUB orders 0\r\n\r\n")
            subscriber.send(b"PING\r\n")
            return b"MSG orders" in subscriber.until(b"PONG\r\n")

        with log_in(source) as publisher, log_in(target) as subscriber:
            subscriber.send(b"SUB orders 1\r\n")
            wait_for(has_arrived, f"no message gets from s{source} to s{target}")

    def dial(self, source: int, target: int, port: int = ROUTE_PORT) -> Client:
        with self.lab.inside(source):
            return Client(port, greet=False, host=address(target))

    def admits(self, source: int, target: int, port: int = ROUTE_PORT) -> bool:
        with self.dial(source, target, port) as peer:
            line = peer.line().decode()
        assert line.startswith(("INFO ", "-ERR '" + refusal(source))), line
        return line.startswith("INFO ")


@contextlib.contextmanager
def five_hosts(folder: pathlib.Path, program: str, backend: str) -> Iterator[Hosts]:
    try:
        lab = NetworkLab(5)
    except Skip as why:
        pytest.skip(str(why))
    with contextlib.ExitStack() as stack:
        stack.callback(lab.close)
        yield Hosts(lab, stack, folder, program, backend)
