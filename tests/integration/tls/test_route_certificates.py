"""Routes that log in by their certificate: `verify_and_map` and `verify_cert_and_check_known_urls`."""
import json

import pytest
from cryptography import x509

from harness import PATIENCE_SECONDS, free_port, wait_for
from server_process import hold_port
from tls_peers import TlsServer, both_servers, context, read_line
from tls_pki import Cert, authority, common_name, pair, trusting
from upgrades import upgrade

program = both_servers()
ROOT = authority()
MAP, KNOWN = "verify_and_map: true", "verify_cert_and_check_known_urls: true"


def named(*names, subject="x"):
    return Cert(ROOT, names=names, subject=common_name(subject))


def cluster(port, keys, user="", routes=(), cert=None):
    login = f'authorization {{user: "{user}", password: pw, timeout: {PATIENCE_SECONDS}}}' if user else ""
    return (f"cluster {{name: c, pool_size: -1, listen: 127.0.0.1:{port}, routes: {list(routes)}\n{login}\n"
            f"tls {{{pair(cert or Cert(ROOT))}, {trusting(ROOT)}, timeout: {PATIENCE_SECONDS}\n{keys}}}}}")


class Acceptor(TlsServer):
    def text(self, keys, route_keys=""):
        return cluster(self.listeners["route"], keys, self.more, self.routes)

    def admits(self, cert, **login):
        with self.connect(context(cert), "route", request=b"CONNECT %s\r\nPING\r\n" % json.dumps(
                {"name": "other", "cluster": "c", "verbose": False, **login}).encode()) as sock:
            while (line := read_line(sock)).startswith((b"INFO", b"PING")):
                pass
        assert line in (b"PONG\r\n", b"-ERR 'Authorization Violation'\r\n")
        return line == b"PONG\r\n"


@pytest.fixture
def nobody():
    """A port on which no server answers."""
    with hold_port() as sock:
        yield sock.getsockname()[1]


def test_verify_and_map(program):
    with Acceptor(program, MAP, "peer.test") as one:
        for name in (x509.DNSName, x509.UniformResourceIdentifier):
            assert one.admits(named(name("other.test"), name("peer.test")))
        assert not one.admits(named(x509.DNSName("*.test")))
        assert not one.admits(named(subject="peer.test"), user="peer.test", **{"pass": "pw"})
        wait_for(lambda: 'authentication error - User "peer.test"' in one.log(), one.log)
    with Acceptor(program, MAP, "CN=peer") as one:
        assert one.admits(named(subject="peer"), user="wrong") and not one.admits(named(subject="Peer"))
    with Acceptor(program, MAP) as one:
        assert not one.admits(named(x509.DNSName("localhost")))


def test_known_urls(program, nobody):
    with Acceptor(program, KNOWN, routes=[f"nats://localhost:{nobody}"]) as one:
        assert one.admits(named(x509.DNSName("LocalHost")))
        for name in ("a.localhost", "*.localhost"):
            assert not one.admits(named(x509.DNSName(name), subject="localhost"))


@pytest.mark.parametrize("upgrades", [False, True], ids=["plain", "after an upgrade"])
@pytest.mark.parametrize("keys", [MAP, KNOWN])
def test_a_reload_checks_open_routes_again(server, nobody, keys, upgrades):
    port = free_port()

    def text(host):
        if keys == MAP:
            return cluster(port, keys, host)
        return cluster(port, keys, routes=[f"nats://{host}:{nobody}"])

    def routes():
        return [route["rid"] for route in acceptor.json("/routez")["routes"]]

    acceptor = server("-m", "-1", config=cluster(port, ""))
    server(config=cluster(free_port(), "", routes=[f"nats://127.0.0.1:{port}"]))
    wait_for(routes, acceptor.log)
    before = routes()
    if upgrades:
        upgrade(acceptor)
    acceptor.reload(text("localhost"))
    assert routes() == before and "authentication error" not in acceptor.log()
    acceptor.reload(text("127.0.0.1"))  # only names count
    wait_for(lambda: not routes(), acceptor.log)
    wait_for(lambda: acceptor.log().count("authentication error") >= 2, "the other server is refused again")
    acceptor.reload(text("localhost"))
    wait_for(routes, acceptor.log)
