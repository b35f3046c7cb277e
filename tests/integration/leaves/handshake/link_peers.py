"""The other end of a link, played by the test."""
import json
import socket
from types import MappingProxyType

from harness import PATIENCE_SECONDS, Client

VIOLATION = "Authorization Violation"
S2_IDENTIFIER = b"\xff\x06\x00\x00S2sTwO"


def s2_stored(data):
    """An uncompressed chunk."""
    crc = 0xFFFFFFFF
    for byte in data:
        crc ^= byte
        for _ in range(8):
            crc = crc >> 1 ^ 0x82F63B78 * (crc & 1)
    crc ^= 0xFFFFFFFF
    masked = ((crc >> 15 | crc << 17) + 0xA282EAD8) & 0xFFFFFFFF
    return b"\x01" + (len(data) + 4).to_bytes(3, "little") + masked.to_bytes(4, "little") + data


def line_of(verb, members):
    return f"{verb} {json.dumps(dict(members))}\r\n".encode()


class Peer(Client):
    def next_of(self, *verbs):
        """Skips to a line with one of these verbs, and returns it. Empty: the server has closed."""
        try:
            while (line := self.line().decode()).split()[0] not in verbs:
                if line == "PING":
                    self.send(b"PONG\r\n")
        except (EOFError, ConnectionError):
            return ""
        return line

    def members_of(self, verb):
        line = self.next_of(verb, "-ERR")
        assert line.startswith(verb + " "), line
        return json.loads(line.removeprefix(verb))

    def is_alive(self):
        self.send(b"PING\r\n")
        return self.next_of("PONG", "-ERR") == "PONG"

    def ending(self):
        """Waits until the server has closed, and returns its error. Empty: it has sent none."""
        error = self.next_of("-ERR")
        assert not error or self.next_of() == ""
        return error.removeprefix("-ERR '").removesuffix("'")


class Stranger(Peer):
    """Has read the first INFO of a hub."""

    def __init__(self, hub, tls=None):
        super().__init__(hub.leaf_port, greet=False)
        self.read_info()
        if tls:
            self.sock = tls.wrap_socket(self.sock)


class Leaf(Stranger):
    """Has sent a CONNECT. With `key`, it signs the nonce."""

    count = 0

    def __init__(self, hub, user=None, password="p", key=None, tls=None, **members):
        super().__init__(hub, tls)
        Leaf.count += 1
        if user:
            members.update({"user": user, "pass": password})
        if key:
            members["sig"] = key.sign(self.info["nonce"])
        usual = {"version": "2.15.4", "name": f"L{Leaf.count}", "remote_account": "$G"}
        self.send(line_of("CONNECT", {**usual, **members}))

    def admitted(self):
        self.answer = self.members_of("INFO")
        assert self.answer["connect_info"]
        assert self.is_alive()
        return self

    def account(self):
        return self.admitted().answer["remote_account"]


class Call(Peer):
    """A connection that a leaf node has made to a Hub."""

    INFO = MappingProxyType({
        "server_id": "HUBID", "server_name": "H", "proto": 3, "headers": True, "max_payload": 1 << 20,
        "client_id": 7, "nonce": "pcxbUKzcn2rZO7w", "info_on_connect": True})

    def __init__(self, sock):
        self.sock, self.timeout, self.buffer = sock, PATIENCE_SECONDS, b""

    def greet(self, **members):
        """Returns the CONNECT."""
        self.send(line_of("INFO", {**self.INFO, **members}))
        return self.members_of("CONNECT")

    def admit(self, **members):
        self.send(line_of("INFO", {**self.INFO, "connect_info": True, "remote_account": "X", **members}))
        return self


class Hub:
    def __init__(self):
        self.listener = socket.create_server(("127.0.0.1", 0))
        self.listener.settimeout(PATIENCE_SECONDS)
        self.port = self.listener.getsockname()[1]
        self.calls = []

    def accept(self):
        self.calls.append(Call(self.listener.accept()[0]))
        return self.calls[-1]

    def close(self):
        for one in (self.listener, *self.calls):
            one.close()
