"""How connections with TLS or WebSocket end."""
import contextlib
import os
import re
import socket
import ssl

import pytest

from harness import CONNECT, PATIENCE_SECONDS, free_port, wait_for
from tls_peers import TLS12, TLS13, both_servers, context, read_line
from tls_pki import Cert, authority, pair, trusting
from upgrades import upgrade
from web_user import BINARY, CLOSE, FINAL, PACKED, WebUser, frame, packed

program = both_servers()
ROOT = authority()
OWN = Cert(ROOT)
KEYS = f"{pair(OWN)}, {trusting(ROOT)}, timeout: {PATIENCE_SECONDS}"
LOGIN = f"authorization {{timeout: {PATIENCE_SECONDS}}}"


def dial(port):
    return socket.create_connection(("127.0.0.1", port), PATIENCE_SECONDS)


class AllPorts:
    def __init__(self, server, clustered):
        self.at = {name: free_port() for name in ("websocket", "leafnodes", "https", "mqtt", "cluster", "gateway")}
        blocks = {"websocket": "", "leafnodes": LOGIN}
        blocks |= {"cluster": "name: c", "gateway": "name: c"} if clustered else {"mqtt": ""}
        config = "".join(f"{name} {{listen: 127.0.0.1:{self.at[name]}, tls {{{KEYS}}}\n{more}}}\n"
                         for name, more in blocks.items())
        config += "accounts {S {}}, system_account: S" if clustered else 'jetstream {store_dir: "{dir}"}'
        self.server = server(config=f"tls {{{KEYS}}}, https: 127.0.0.1:{self.at['https']}\n{config}", own_binary=True)
        self.at["client"] = self.server.port

    def open(self, name, version=TLS13, device=b"a"):
        """A connection on which the end of the socket without a close_notify is an error."""
        tls, sock = context(OWN, version=version), dial(self.at[name])
        tls.options &= ~ssl.OP_IGNORE_UNEXPECTED_EOF
        if name in ("client", "leafnodes"):
            read_line(sock)
        sock = tls.wrap_socket(sock, suppress_ragged_eofs=False)
        if name == "client":
            sock.sendall(CONNECT + b"PING\r\n")
            assert read_line(sock) == b"PONG\r\n"
        elif name == "websocket":
            WebUser(0, raw=sock)
        elif name == "mqtt":
            sock.sendall(b"\x10\x0d\0\4MQTT\4\2\0\0\0\1" + device)
            assert sock.recv(4) == b"\x20\2\0\0"
        return sock


def close_and_read(sock):
    """Sends close_notify, and returns what comes before the server's."""
    # unwrap() fails if data comes first, such as a PING. So it gets a socket that only writes.
    unread = sock.recv(sock.pending())
    near, far = socket.socketpair()
    with near, far, socket.socket(fileno=os.dup(sock.fileno())) as real:
        os.dup2(near.fileno(), sock.fileno())
        sock.setblocking(False)
        with contextlib.suppress(ssl.SSLWantReadError):
            sock.unwrap()
        os.dup2(real.fileno(), sock.fileno())
        real.sendall(far.recv(100))
    sock.settimeout(PATIENCE_SECONDS)
    return unread + read_to_close_notify(sock)


def read_to_close_notify(sock):
    data = b""
    with sock, contextlib.suppress(ssl.SSLZeroReturnError):
        while more := sock.recv(1 << 16):
            data += more
    return data


@pytest.mark.parametrize("version", [TLS12, TLS13])
def test_close_notify_is_answered_on_each_port(server, version):
    ports = AllPorts(server, clustered=True)
    for name in ("client", "websocket", "leafnodes", "https", "cluster", "gateway"):
        assert b"-ERR" not in close_and_read(ports.open(name, version)), name
    monitor = ports.open("https", version)
    monitor.sendall(b"GET /connz HTTP/1.1\r\nHost: a\r\n\r\n")
    assert close_and_read(monitor).startswith(b"HTTP/1.1 200")


@pytest.mark.parametrize("upgrades", [False, True])
def test_each_goodbye_of_a_client_gets_close_notify(server, upgrades):
    ports = AllPorts(server, clustered=False)
    closing = [ports.open(name) for name in ("client", "websocket", "mqtt")]
    web, device = ports.open("websocket"), ports.open("mqtt", device=b"b")
    if upgrades:
        assert "clients: 5 stay, 0 reconnect" in upgrade(ports.server)
    for sock in closing:
        assert b"-ERR" not in close_and_read(sock)
    web.sendall(frame(b"", FINAL | CLOSE))
    assert read_to_close_notify(web).endswith(b"\x88\0")
    device.sendall(b"\xe0\0")
    assert read_to_close_notify(device) == b""


def test_an_oversized_compressed_message_gets_an_error(program, server):
    port = free_port()
    server(command=program,
           config=f"max_payload: 4096, websocket {{listen: 127.0.0.1:{port}, no_tls: true, compression: true}}")
    with WebUser(port, deflate=True) as client:
        client.sock.raw.sendall(frame(packed(b"PUB a 4097\r\n" + bytes(4097) + b"\r\n"), FINAL | PACKED | BINARY))
        assert b"-ERR 'Maximum Payload Violation'" in client.rest()[0]
        assert [payload[:2] for _, payload in client.sock.controls] == [(1009).to_bytes(2, "big")]


def test_handshakes_that_never_begin_are_logged(program, server):
    web, leaves = free_port(), free_port()
    one = server(command=program, config=f"""
        websocket {{listen: 127.0.0.1:{web}, handshake_timeout: "50ms", tls {{{KEYS}}}}}
        leafnodes {{listen: 127.0.0.1:{leaves}, tls {{{KEYS}, handshake_first: true}}}}""")
    with dial(web) as silent:
        assert silent.recv(1) == b""
    dial(leaves).close()
    for line in ("websocket: TLS handshake error from .*: i/o timeout", ".* - TLS leafnode handshake error: EOF"):
        wait_for(lambda line=line: re.search(r"\[ERR\] " + line, one.log()), one.log)
