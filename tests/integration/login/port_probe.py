"""Logs in on any port of a server, in that port's protocol."""
import contextlib
import functools
import itertools
import json
import pathlib
import re
import ssl

from harness import Client, wait_for
from mqtt_wire import connect_packet
from tls_pki import bundle, save

# The block that configures each port's TLS, and the path of those that share the WebSocket port.
PORTS = {
    "client": ("client", None), "unix": ("client", None), "websocket": ("websocket", "/"),
    "mqtt": ("mqtt", None), "mqtt_ws": ("websocket", "/mqtt"),
    "leaf": ("leafnodes", None), "leaf_ws": ("websocket", "/leafnode"),
    "route": ("cluster", None), "gateway": ("gateway", None),
}
LOGGED_AS = {"mqtt": "MQTT", "leafnodes": "leafnode", "cluster": "route", "gateway": "gateways"}
serial = itertools.count()


def addresses(server):
    def find(block):
        return re.search(rf"Listening for {LOGGED_AS.get(block, block)} \w+ on \S*:(\d+)", server.log())
    wait_for(lambda: all(find(block) for block, _ in PORTS.values()), server.log)
    found = {port: int(find(block)[1]) for port, (block, _) in PORTS.items()}
    return found | {"unix": pathlib.Path(server.dir, "sock")}


@functools.cache
def tls_context(certificate):
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
    context.check_hostname, context.verify_mode = False, ssl.CERT_NONE
    if certificate:
        context.load_cert_chain(bundle(certificate), save(certificate.key_pem()))
    return context


def admits(port, address, tls, key=None, connect=True, http=(), **fields):
    """`tls` is a context or None. `key` signs the nonce. `http` has more headers for a WebSocket request.
    Only a closed connection counts as a refusal."""
    path = PORTS[port][1]
    headers = "".join(f"{name}: {value}\r\n" for name, value in {"Host": "a", **dict(http)}.items())

    def send(data):
        size = bytes([0x80 + len(data)]) if len(data) < 126 else b"\xfe" + len(data).to_bytes(2, "big")
        peer.send(b"\x82" + size + bytes(4) + data if path else data)

    with Client(address, greet=False) as peer, contextlib.suppress(EOFError, ConnectionError, ssl.SSLError):
        if tls:
            peer.sock = tls.wrap_socket(peer.sock)
        if path:
            peer.send(f"GET {path} HTTP/1.1\r\n{headers}Upgrade: websocket\r\nConnection: Upgrade\r\n"
                      "Sec-WebSocket-Key: AAAAAAAAAAAAAAAAAAAAAA==\r\nSec-WebSocket-Protocol: mqtt\r\n"
                      "Sec-WebSocket-Version: 13\r\n\r\n".encode())
            assert b" 101 " in peer.until(b"\r\n\r\n")
        name = f"peer{next(serial)}"
        if port.startswith("mqtt"):
            password = fields.get("jwt") or fields.get("auth_token") or fields.get("pass")
            user = fields.get("user") or fields.get("nkey") or (password and "any")
            send(connect_packet(name, user=user, password=password))
            peer.until(b"\x20\x02")
            return peer.take(2)[1] == 0
        if key:
            peer.until(b"INFO ")
            fields["sig"] = key.sign(json.loads(peer.line()).get("nonce", ""))
        fields |= {"name": name, "verbose": False}
        fields |= {"route": {"cluster": "here"}, "gateway": {"gateway": "there"}}.get(port, {})
        lines = [f"CONNECT {json.dumps(fields)}"] if connect else []
        if port == "gateway":
            lines.append("INFO " + json.dumps({"server_id": name, "gateway": "there", "gateway_iom": True}))
        send("\r\n".join([*lines, "PING\r\n"]).encode())
        peer.until(b"PONG\r\n")
        return True
    return False
