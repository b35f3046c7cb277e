"""Servers as they run in production: several shards, accounts, and TLS on routes and for the clients that ask."""
import json
import ssl

from harness import PATIENCE_SECONDS, free_port, wait_for
from leaf_nodes import Node
from replicated import Cluster, accounts
from roaming_client import RoamingClient
from tls_pki import pair, strict_authority, strict_leaf, trusting

AUTHORITY = strict_authority()
TLS_BLOCK = f"tls {{ {pair(strict_leaf(AUTHORITY))}, {trusting(AUTHORITY)}, timeout: {PATIENCE_SECONDS} }}"
TLS_CONTEXT = ssl.create_default_context(cadata=AUTHORITY.pem.decode())


class TlsClient(RoamingClient):
    def _secure(self, sock):
        return TLS_CONTEXT.wrap_socket(sock, server_hostname="localhost")


class Deployment(Cluster):
    """One server or a cluster. Each server has its own copy of the binary."""

    def __init__(self, backend):
        super().__init__(None, each=[])
        self.backend = backend

    def start(self, binary, size, jetstream):
        ports = [free_port() for _ in range(size)]
        routes = json.dumps([f"nats://127.0.0.1:{port}" for port in ports])
        top = (f"{accounts()}\n{TLS_BLOCK}\nallow_non_tls: true\nshards: 3\n"
               "lame_duck_grace_period: 100ms\nlame_duck_duration: 30s\n"
               f'jetstream {{ store_dir: "{{dir}}/store"\n{jetstream} }}')
        for number, port in enumerate(ports, 1):
            cluster = f"cluster {{ name: C, listen: 127.0.0.1:{port}, routes: {routes}\n{TLS_BLOCK} }}"
            self.members.append(Node([binary], f"n{number}", top=top, cluster=cluster if size > 1 else "",
                                     flags=("--io_backend", self.backend), own_binary=True))
        if size > 1:
            self.wait_until_healthy()

    def tls_client(self, member):
        self.clients.append(TlsClient([member]))
        return self.clients[-1]

    def wait_until_can_stop(self, member):
        wait_for(lambda: member.json("/diagz")["can_stop"],
                 lambda: f"{member} can stop: {member.json('/diagz').get('stop_reasons')}")
