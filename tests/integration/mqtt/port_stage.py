"""A server with the MQTT and WebSocket ports, and devices that reach it through either."""
import socket
import ssl

from harness import PATIENCE_SECONDS, free_port
from mqtt_wire import Device
from tls_peers import UPGRADE
from tls_pki import Cert, authority, pair, trusting
from web_user import Frames

ACCEPTED, NOT_AUTHORIZED = 0, 5
AUTHORITY = authority()
OWN = Cert(AUTHORITY)
ACCOUNTS = """accounts {
    SYS {users: [{user: sys, password: sys}]}
    A {jetstream: true, users: [{user: a, password: a}], limits {max_connections: 3}
       imports: [{service: {account: B, subject: ask}, share: true}]}
    B {users: [{user: b, password: b}], exports: [{service: ask}]}
}
system_account: SYS"""
LOGIN = {"user": "a", "password": "a"}


def tls(more="", own=OWN):
    return f"tls {{{pair(own)}, {trusting(AUTHORITY)}, timeout: 30\n{more}\n}}"


class Ports:
    """`keys` and `web` go into the blocks mqtt and websocket; `options` are those of the fixture `server`."""

    def __init__(self, server, top="", keys="", web="no_tls: true", flags=(), **options):
        self.mqtt, self.web = free_port(), free_port()
        self.parts = {"top": top, "keys": keys, "web": web}
        self.server = server("-m", "-1", *flags, config=self.text(), **options)

    def text(self):
        return (f'jetstream {{store_dir: "{{dir}}/store"}}\n{self.parts["top"]}\n'
                f'mqtt {{listen: "127.0.0.1:{self.mqtt}"\n{self.parts["keys"]}\n}}\n'
                f'websocket {{listen: "127.0.0.1:{self.web}"\n{self.parts["web"]}\n}}\n')

    def reload(self, **parts):
        self.parts |= parts
        self.server.reload(self.text())
        assert "Failed to reload" not in self.server.log(), self.server.log()

    def dial(self, web=False, tls=None):
        """A socket that carries MQTT. `tls` is an SSLContext."""
        sock = socket.create_connection(("127.0.0.1", self.web if web else self.mqtt), PATIENCE_SECONDS)
        sock.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        if tls:
            sock = tls.wrap_socket(sock)
        if not web:
            return sock
        sock.sendall(UPGRADE.replace(b"GET /", b"GET /mqtt"))
        frames = Frames(sock)
        answer = b"".join(iter(lambda: frames.file.readline().rstrip(b"\r\n"), b""))
        if not answer.startswith(b"HTTP/1.1 101"):
            frames.close()
            raise ConnectionRefusedError(answer)
        return frames

    def device(self, client_id="d", web=False, tls=None, **login):
        """One that the server has accepted."""
        device = Device(self.dial(web, tls))
        assert device.connect(client_id, **login) == ACCEPTED
        return device

    def answer(self, web=False, tls=None, **login):
        """The code of the CONNACK, or None if the server closes without one. Each call has a new client id."""
        try:
            with Device(self.dial(web, tls)) as device:
                return device.connect("", **login)
        except (ssl.SSLError, ConnectionError, EOFError):
            return None

    def connection(self, client_id, query=""):
        (found,) = self.server.json(f"/connz?mqtt_client={client_id}{query}")["connections"]
        return found


def check_exchange(publisher, subscriber, topic="a/b", payload=b"hello"):
    assert subscriber.subscribe(topic) == 0
    publisher.publish(topic, payload)
    assert subscriber.message()[:2] == (topic, payload)
