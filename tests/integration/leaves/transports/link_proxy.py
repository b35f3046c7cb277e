"""An HTTP proxy for CONNECT, and a peer that gives one answer to everybody. Both on loopback."""
import base64
import contextlib
import select
import socket
import ssl
import threading

from tls_pki import bundle, save


class Listener:
    """Calls serve() for each connection, on a thread of its own."""

    def __init__(self):
        self.socket = socket.create_server(("127.0.0.1", 0))
        self.port, self.accepted = self.socket.getsockname()[1], 0
        threading.Thread(target=self._accept, daemon=True).start()

    def _accept(self):
        with contextlib.suppress(OSError):
            while True:
                threading.Thread(target=self._run, args=(self.socket.accept()[0],), daemon=True).start()
                self.accepted += 1

    def _run(self, peer):
        with peer, contextlib.suppress(OSError):
            self.serve(peer)

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.socket.shutdown(socket.SHUT_RDWR)
        self.socket.close()


class FixedAnswer(Listener):
    def __init__(self, answer):
        self.answer, self.heard = answer, b""
        super().__init__()

    def serve(self, peer):
        peer.sendall(self.answer)
        while data := peer.recv(4096):
            self.heard += data


class Proxy(Listener):
    """Wants the login joe:pw. With a `certificate` it speaks TLS."""

    def __init__(self, certificate=None):
        self.tls, self.targets = None, []
        if certificate:
            self.tls = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
            self.tls.load_cert_chain(bundle(certificate), save(certificate.key_pem()))
        super().__init__()

    def serve(self, peer):
        with self.tls.wrap_socket(peer, server_side=True) if self.tls else peer as leaf:
            head = b""
            while not head.endswith(b"\r\n\r\n") and (byte := leaf.recv(1)):
                head += byte
            if b"Proxy-Authorization: Basic " + base64.b64encode(b"joe:pw") not in head:
                leaf.sendall(b"HTTP/1.1 407 Proxy Authentication Required\r\nContent-Length: 0\r\n\r\n")
                return
            self.targets.append(head.split()[1].decode())
            with socket.create_connection(("127.0.0.1", int(self.targets[-1].rpartition(":")[2]))) as hub:
                leaf.sendall(b"HTTP/1.1 200 OK\r\n\r\n")
                self._copy(leaf, hub)

    @staticmethod
    def _copy(leaf, hub):
        # One thread for both directions, as a TLS socket needs. Tests send large amounts only one way at a time.
        while True:
            for source in select.select([leaf, hub], [], [])[0]:
                if not (data := source.recv(1 << 16)):
                    return
                (hub if source is leaf else leaf).sendall(data)
