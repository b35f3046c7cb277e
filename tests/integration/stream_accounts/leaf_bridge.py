"""Joins the global accounts of two servers that have a JetStream each.

It is a leaf node to a nats-server and a route to a Martlet, and passes on interest and messages unchanged.
"""
import contextlib
import socket
import threading

from harness import Client
from route_peer import Peer, connect_line, info_line


class LeafBridge:
    def __init__(self, leaf_port, martlet):
        self.leaf = Client(leaf_port, greet=False)
        self.leaf.read_info()
        self.leaf.send(connect_line(name="bridge", server_id="bridge"))
        self.route = Peer(martlet).connect()
        self.route.send(info_line(server_id=self.route.id))
        self.lock = threading.Lock()
        self.threads = [threading.Thread(target=self._pass_on, args=ends, daemon=True)
                        for ends in ((self.leaf, self.route), (self.route, self.leaf))]
        for thread in self.threads:
            thread.start()

    def close(self):
        for end in (self.leaf, self.route):
            with contextlib.suppress(OSError):
                end.sock.shutdown(socket.SHUT_RDWR)
        for thread in self.threads:
            thread.join()
        self.leaf.close()
        self.route.close()

    def _send(self, end, data):
        with self.lock:
            end.send(data)

    def _pass_on(self, source, target):
        to_leaf = target is self.leaf
        with contextlib.suppress(OSError, EOFError):
            while True:
                verb, *words = source.line().split()
                if verb == b"PING":
                    self._send(source, b"PONG\r\n")
                if not verb.endswith((b"MSG", b"S+", b"S-")):
                    continue
                payload = source.take(int(words[-1]) + 2) if verb.endswith(b"MSG") else b""
                account = words.pop(0) if to_leaf else b"$G"
                if account != b"$G" or words[0].startswith((b"$JS.API.", b"$SYS.")):
                    continue
                verb = verb if verb == b"HMSG" else (b"L" if to_leaf else b"R") + verb[1:]
                self._send(target, b" ".join([verb, *([] if to_leaf else [account]), *words]) + b"\r\n" + payload)
