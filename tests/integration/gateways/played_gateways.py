"""The other end of a gateway's link, played by the test."""
import re

from handshake.link_peers import Peer, line_of
from harness import wait_for

PASSWORD = "hunter2-secret"
LOGIN = f"authorization {{user: gate, password: {PASSWORD}, timeout: 30}}"


def connect_line(cluster="played", **members):
    return line_of("CONNECT", {"verbose": False, "name": "PLAYEDID", "gateway": cluster, "user": "gate",
                               "pass": PASSWORD, **members})


def info_line(cluster="played", **members):
    return line_of("INFO", {"server_id": "PLAYEDID", "server_name": f"{cluster}1", "version": "2.15.4", "proto": 3,
                            "headers": True, "max_payload": 1 << 20, "gateway": cluster, "gateway_nrp": True,
                            "gateway_iom": True, **members})


class Dialler(Peer):
    """Has read the INFO of a gateway port."""

    def __init__(self, member):
        super().__init__(member.gateway_port, greet=False)
        self.port = self.sock.getsockname()[1]
        self.read_info()


def complaints(server, port):
    """The errors and warnings about the link whose other end has that port. Waits for the first."""
    pattern = re.compile(rf"\[(?:ERR|WRN)\] 127\.0\.0\.1:{port} - gid:\d+ - (.*)")
    return wait_for(lambda: pattern.findall(server.log()), lambda: f"an error about {port}: {server.log()[-2000:]}")
