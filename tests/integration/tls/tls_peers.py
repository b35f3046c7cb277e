"""TLS peers for each port, and the two servers that must treat them alike."""
import functools
import socket
import ssl
import subprocess

import pytest

from harness import PATIENCE_SECONDS, STRICT, Server, free_port, reference_server, wait_for
from tls_pki import bundle, save

TLS12, TLS13 = ssl.TLSVersion.TLSv1_2, ssl.TLSVersion.TLSv1_3
UPGRADE = (b"GET / HTTP/1.1\r\nHost: localhost\r\nUpgrade: websocket\r\nConnection: Upgrade\r\n"
           b"Sec-WebSocket-Key: AAAAAAAAAAAAAAAAAAAAAA==\r\nSec-WebSocket-Version: 13\r\n\r\n")
# For each port, a request and the start of a positive response.
EXCHANGES = {"client": (b'CONNECT {"verbose":false}\r\nPING\r\n', b"PONG"), "websocket": (UPGRADE, b"HTTP/1.1 101"),
             "route": (b"", b"INFO"), "monitor": (b"GET /varz HTTP/1.1\r\nHost: localhost\r\n\r\n", b"HTTP/1.1 200")}


@functools.cache
def current_reference():
    path = reference_server()
    version = subprocess.check_output([path, "-v"], text=True).split("v")[-1] if path else "0"
    return path if [int(number) for number in version.split("-")[0].split(".")] >= [2, 15, 4] else None


def both_servers():
    """A fixture with the command of each."""
    @pytest.fixture(scope="module", params=["ours", "reference"])
    def program(request, server_command):
        if request.param == "ours":
            return server_command
        return [current_reference() or (pytest.fail if STRICT else pytest.skip)("no nats-server 2.15.4")]
    return program


def context(*chain, version=TLS13, ciphers="ALL", curve=None, side=ssl.PROTOCOL_TLS_CLIENT):
    """Has no objections of its own, so every refusal is the server's."""
    made = ssl.SSLContext(side)
    made.check_hostname, made.verify_mode, made.maximum_version = False, ssl.CERT_NONE, version
    made.set_ciphers(ciphers + ":@SECLEVEL=0")
    if curve:
        made.set_ecdh_curve(curve)
    if chain:
        made.load_cert_chain(bundle(*chain), save(chain[0].key_pem()))
    return made


def read_line(sock):
    with sock.makefile("rb", buffering=0) as file:
        return file.readline()


class TlsServer(Server):
    """A server with the same tls block on its ports."""

    def __init__(self, command, keys, more="", routes=(), clustered=True, **options):
        self.listeners = {name: free_port() for name in EXCHANGES}
        self.more, self.routes, self.clustered = more, list(routes), clustered
        super().__init__(command, port=self.listeners["client"], config=self.text(keys), **options)

    def text(self, keys, route_keys=""):
        at = {name: f"127.0.0.1:{port}" for name, port in self.listeners.items()}
        keys += f", timeout: {PATIENCE_SECONDS}"
        cluster = (f"cluster {{ name: c, pool_size: -1, listen: {at['route']}, routes: {self.routes}\n"
                   f"tls {{ {keys}\n{route_keys} }} }}")
        return (f"tls {{ {keys} }}\nhttps: {at['monitor']}\n{cluster if self.clustered else ''}\n"
                f"websocket {{ listen: {at['websocket']}, tls {{ {keys} }} }}\n{self.more}")

    def dial(self, listener="client"):
        sock = socket.create_connection(("127.0.0.1", self.listeners[listener]), PATIENCE_SECONDS)
        sock.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        if listener == "client":
            assert read_line(sock).startswith(b"INFO")
        return sock

    def wait_ready(self, seconds=PATIENCE_SECONDS):
        super().wait_ready(seconds)
        if self.clustered:  # nats-server opens this port last
            wait_for(lambda: "Listening for route connections" in self.log(), "the route port")

    def connect(self, tls, listener="client", request=None, **options):
        """The connection after a positive response, or None if the server refuses."""
        usual, response = EXCHANGES[listener]
        sock = self.dial(listener)
        try:
            sock = tls.wrap_socket(sock, **options)
            sock.sendall(request or usual)
            if read_line(sock).startswith(response):
                return sock
        except (ssl.SSLError, ConnectionError):
            pass
        sock.close()
        return None

    def accepts(self, tls, listener="client", **options):
        sock = self.connect(tls, listener, **options)
        if sock:
            sock.close()
        return sock is not None


class RouteTarget:
    """Stands where the server expects another one."""

    def __init__(self, host="localhost"):
        self.listener = socket.create_server(("127.0.0.1", 0))
        self.listener.settimeout(PATIENCE_SECONDS)
        self.url = f"nats://{host}:{self.listener.getsockname()[1]}"

    def is_accepted(self, tls):
        sock, _ = self.listener.accept()
        sock.settimeout(PATIENCE_SECONDS)
        try:
            with tls.wrap_socket(sock, server_side=True) as secured:
                return read_line(secured).startswith(b"CONNECT")
        except (ssl.SSLError, ConnectionError):
            return False
