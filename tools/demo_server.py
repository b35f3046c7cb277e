"""A server process of the demo, on ports that the kernel chooses."""
import collections
import contextlib
import http.client
import json
import pathlib
import subprocess
import time
from collections.abc import Callable
from typing import IO, Any

WAIT_SECONDS = 30.0
CONNECTIONS_PER_PEER = 4  # the default pool, and one for the system account


def wait_until(condition: Callable[[], bool], what: str) -> None:
    deadline = time.monotonic() + WAIT_SECONDS
    while not condition():
        if time.monotonic() > deadline:
            raise TimeoutError(f"timed out waiting for {what}")
        time.sleep(0.02)


def port_of(url: str) -> int:
    return int(url.rsplit(":", 1)[1])


class Server:
    def __init__(self, command: list[str], folder: str, log: IO[str]) -> None:
        self.folder = pathlib.Path(folder)
        self.ports: dict[str, int] = {}
        self.process = subprocess.Popen([*command, "-a", "127.0.0.1", "-p", "-1", "--ports_file_dir", folder],
                                        stdout=log, stderr=log)

    @property
    def port(self) -> int:
        return self.ports["nats"]

    def wait_ready(self) -> None:
        wait_until(self._read_ports, "the server to start")

    def _read_ports(self) -> bool:
        if self.process.poll() is not None:
            raise ChildProcessError(f"the server exited with status {self.process.returncode}")
        for file in self.folder.glob(f"*_{self.process.pid}.ports"):
            with contextlib.suppress(json.JSONDecodeError):  # still being written
                self.ports = {kind: port_of(urls[0]) for kind, urls in json.loads(file.read_text()).items()}
        return bool(self.ports)

    def _page(self, path: str) -> Any:
        monitor = http.client.HTTPConnection("127.0.0.1", self.ports["monitoring"], timeout=WAIT_SECONDS)
        with contextlib.closing(monitor):
            monitor.request("GET", path)
            return json.load(monitor.getresponse())

    def is_healthy(self) -> bool:
        return bool(self._page("/healthz")["status"] == "ok")

    def peers(self) -> list[str]:
        """The names of the servers to which all route connections are up."""
        counts = collections.Counter(route["remote_name"] for route in self._page("/routez")["routes"])
        return sorted(name for name, count in counts.items() if count == CONNECTIONS_PER_PEER)

    def stop(self) -> None:
        self.process.terminate()
        try:
            self.process.wait(WAIT_SECONDS)
        except subprocess.TimeoutExpired:
            self.process.kill()
            self.process.wait()
