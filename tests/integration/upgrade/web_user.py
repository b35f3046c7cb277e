"""A raw client on the WebSocket port."""
import collections
import json
import socket
import zlib

from account_user import User
from harness import PATIENCE_SECONDS

BINARY, CLOSE, PING, PONG, FINAL, PACKED = 2, 8, 9, 10, 0x80, 0x40
FLUSH_MARK = b"\0\0\xff\xff"
DEFLATE = "permessage-deflate; server_no_context_takeover; client_no_context_takeover"


def frame(payload, first=FINAL | BINARY):
    """Masked, as from a client."""
    size, key = len(payload), b"\x1b\x2c\x3d\x4e"
    length = bytes([0x80 | size]) if size < 126 else b"\xfe" + size.to_bytes(2, "big") if size < 65536 else (
        b"\xff" + size.to_bytes(8, "big"))
    masked = int.from_bytes(payload, "big") ^ int.from_bytes((key * (size // 4 + 1))[:size], "big")
    return bytes([first]) + length + key + masked.to_bytes(size, "big")


def packed(payload):
    packer = zlib.compressobj(wbits=-15)
    return (packer.compress(payload) + packer.flush(zlib.Z_SYNC_FLUSH)).removesuffix(FLUSH_MARK)


class Frames:
    """Looks like a socket. `raw` is the one below it, and `controls` has the control frames that have come."""

    def __init__(self, raw):
        self.raw, self.file, self.controls, self.message = raw, raw.makefile("rb"), [], None
        self.settimeout = raw.settimeout

    def sendall(self, data):
        self.raw.sendall(frame(data))

    def recv(self, _):
        while len(head := self.file.read(2)) == 2:
            assert head[0] & 0xbf in (0, BINARY, FINAL, *(FINAL | code for code in (BINARY, CLOSE, PONG))), head
            size = head[1] if head[1] < 126 else int.from_bytes(self.file.read({126: 2, 127: 8}[head[1]]), "big")
            payload = self.file.read(size)
            if head[0] & CLOSE:
                self.controls.append((head[0] & 15, payload))
            elif head[0] & PACKED or self.message is not None:
                self.message = (self.message or b"") + payload
                if head[0] & FINAL:
                    message, self.message = self.message, None
                    return zlib.decompressobj(-15).decompress(message + FLUSH_MARK)
            else:
                return payload
        return b""

    def close(self):
        self.file.close()
        self.raw.close()


class WebUser(User):
    """`http` has more headers for the request, and `options` are members of the CONNECT."""

    def __init__(self, port, deflate=False, http=(), raw=None, **options):
        raw = raw or socket.create_connection(("127.0.0.1", port), PATIENCE_SECONDS)
        raw.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        headers = {"Host": "a", "Upgrade": "websocket", "Connection": "Upgrade", "Sec-WebSocket-Version": 13,
                   "Sec-WebSocket-Key": "AAAAAAAAAAAAAAAAAAAAAA==", **dict(http),
                   **({"Sec-WebSocket-Extensions": DEFLATE} if deflate else {})}
        raw.sendall(("GET / HTTP/1.1\r\n" + "".join(f"{k}: {v}\r\n" for k, v in headers.items()) + "\r\n").encode())
        self.sock, self.timeout, self.buffer = Frames(raw), PATIENCE_SECONDS, b""
        answer = b"".join(iter(lambda: self.sock.file.readline().rstrip(b"\r\n"), b""))
        assert answer.startswith(b"HTTP/1.1 101") and (b"deflate" in answer) == deflate, answer
        self.read_info()
        self.messages, self.errors = collections.deque(), []
        if options.pop("connects", True):
            self.send(b"CONNECT " + json.dumps({"verbose": False, "headers": True, **options}).encode() + b"\r\n")
            self.flush()
