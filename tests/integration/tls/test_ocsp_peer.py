"""Which peers `ocsp_peer` admits, by what their responder says."""
import concurrent.futures
import contextlib
import socket
import ssl

import pytest
from cryptography import x509
from cryptography.hazmat.primitives import hashes
from cryptography.x509.oid import ExtendedKeyUsageOID

from harness import PATIENCE_SECONDS, free_port, wait_for
from ocsp_responder import (
    ALLOW,
    AT_ONCE,
    DOWN,
    GOOD,
    OWN,
    PATIENT,
    REVOKED,
    ROOT,
    SILENT,
    TRICKLE,
    UNKNOWN,
    Responder,
    checking,
    start,
)
from tls_peers import TLS12, TLS13, TlsServer, both_servers, context, read_line
from tls_pki import DAY, Cert, authority, pair

program = both_servers()


@pytest.fixture
def responder():
    with Responder() as one:
        yield one


@pytest.fixture(autouse=True)
def in_own_folder(request, tmp_path, monkeypatch):
    """nats-server saves its cache in the working directory."""
    if "reference" in request.node.name:
        monkeypatch.chdir(tmp_path)


# Keys, the response, whether the peer is admitted, and a part of the log.
CASES = {
    "good": ("", {}, True, "OCSP peer cache online, type [local]"),
    "revoked": ("", {"status": REVOKED}, False, "] with CA status [revoked]"),
    "unknown": ("", {"status": UNKNOWN}, False, "] with CA status [unknown]"),
    "unknown is good": ("unknown_is_good: true", {"status": UNKNOWN}, True, ""),
    "warn only": ("warn_only: true", {"status": REVOKED}, True, "] but WarnOnly is true so allowing"),
    "down": ("", {"status": DOWN}, False, "] failed: exhausted OCSP responders: "),
    "down, allowed": (ALLOW, {"status": DOWN}, True, "AllowWhenCAUnreachable set; no cached revocation so allowing"),
    "silent": ("ca_timeout: 0.1", {"status": SILENT}, False, "Attempt to obtain OCSP response from CA responder for ["),
    "endless": ('ca_timeout: "200ms"', {"status": TRICKLE}, False, "exhausted OCSP responders"),
    "second responder": ("", {"paths": ["/down", "/"]}, True, ""),
    "not DER": (ALLOW, {"status": b"<html>sorry</html>"}, False, "Could not parse OCSP CA response for ["),
    "try later": (ALLOW, {"status": b"\x30\x03\x0a\x01\x03"}, False, "Could not parse OCSP CA response for ["),
    "expired": (ALLOW, {"valid": (-DAY, -100)}, False, "] but not current"),
    "expired within the skew": ('allowed_clockskew: "10m"', {"valid": (-DAY, -100)}, True, ""),
    "early": ("", {"valid": (600, DAY)}, False, "] but not current"),
    "no next update": ("", {"valid": (-600, None)}, True, ""),
    "no next update, old": ("cache_ttl_when_next_update_unset: 60", {"valid": (-600, None)}, False, "not current"),
    "other certificate": ("", {"about": Cert(ROOT)}, False, "Could not parse OCSP CA response for ["),
    "SHA-256": ("", {"digest": hashes.SHA256}, True, ""),
    "SHA-256, revoked": ("", {"digest": hashes.SHA256, "status": REVOKED}, False, "] with CA status [revoked]"),
    "SHA-256, other certificate": ("", {"digest": hashes.SHA256, "about": Cert(ROOT)}, False, "Could not parse OCSP"),
    "delegate": ("", {"signer": Cert(ROOT, x509.ExtendedKeyUsage([ExtendedKeyUsageOID.OCSP_SIGNING]))}, True, ""),
    "unauthorized signer": ("", {"signer": Cert(ROOT)}, False, ""),
    "foreign signer": ("", {"signer": authority()}, False, "Could not parse OCSP CA response for ["),
}


@pytest.mark.parametrize("name", CASES)
def test_responses(program, responder, name):
    keys, response, admitted, logged = CASES[name]
    with start(program, f"{PATIENT}\n{keys}") as one:
        assert one.accepts(context(responder.issue(**response))) == admitted
        wait_for(lambda: logged in one.log(), one.log)
        if not admitted:
            wait_for(lambda: "TLS handshake error: client not OCSP valid" in one.log(), one.log)


def test_ports_versions_and_chains(program, responder):
    with TlsServer(program, f"{OWN}, verify: true, ocsp_peer: true", clustered=False) as one:
        assert one.accepts(context(Cert(ROOT))) and not responder.asked  # it names no responder
        for listener in ("client", "websocket"):
            for version in (TLS12, TLS13):
                assert one.accepts(context(responder.issue(), version=version), listener)
                assert not one.accepts(context(responder.issue(REVOKED), version=version), listener)
        for status in (GOOD, REVOKED):
            middle = responder.say(authority(ROOT, responder.pointer()), status)
            assert one.accepts(context(responder.issue(issuer=middle), middle)) == (status == GOOD)


@pytest.mark.parametrize("cache, requests", [("true", 1), ("false", 3), ("{type: none}", 3)])
def test_the_cache(program, responder, cache, requests):
    with start(program, more=f"ocsp_cache: {cache}") as one:
        tls = context(responder.issue())
        assert all(one.accepts(tls) for _ in range(3))
    assert len(responder.asked) == requests


@pytest.mark.parametrize("preserve", [True, False])
def test_an_expired_revocation_counts_while_the_responder_is_down(server_command, responder, preserve):
    cache = f"ocsp_cache {{preserve_revoked: {preserve}}}"
    with start(server_command, f"{PATIENT}, allowed_clockskew: 600", cache) as one:
        cert = responder.issue(REVOKED, valid=(-DAY, -100))
        assert not one.accepts(context(cert))
        one.reload(one.text(checking(f"{PATIENT}, {ALLOW}")))  # by which it has expired
        responder.say(cert, DOWN)
        assert not one.accepts(context(cert))
        wait_for(lambda: "cached revocation exists so rejecting" in one.log(), one.log)
        assert one.accepts(context(cert)) == (not preserve)
        responder.say(cert, GOOD)
        assert one.accepts(context(cert))


@pytest.mark.parametrize("version", [TLS12, TLS13])
def test_a_session_ticket_is_no_way_around(server_command, responder, version):
    with start(server_command, more="ocsp_cache: false") as one:
        cert = responder.issue()
        tls = context(cert, version=version)
        with one.connect(tls) as first:
            session = first.session
        assert one.accepts(tls, session=session)
        responder.say(cert, REVOKED)
        assert not one.accepts(tls, session=session)


def test_a_silent_responder_delays_nobody_else(server_command, responder):
    waiting = AT_ONCE + 10
    with (concurrent.futures.ThreadPoolExecutor(waiting) as pool, Responder() as silent,
          start(server_command, "ca_timeout: 300") as one):
        known = context(silent.issue())
        assert one.accepts(known)
        unheard = context(silent.issue(SILENT))
        attempts = [pool.submit(one.accepts, unheard) for _ in range(waiting)]
        wait_for(lambda: len(silent.asked) == 1 + AT_ONCE, lambda: silent.asked)
        assert one.accepts(known) and one.accepts(context(responder.issue())) and one.accepts(context(Cert(ROOT)))
        assert not any(attempt.done() for attempt in attempts)
        one.process.terminate()
        assert one.wait() == 0


def test_the_wait_does_not_count_against_the_handshake(server):
    with Responder() as silent:
        keys = checking(f"ca_timeout: 2.5, {ALLOW}")  # `timeout` has its default of 2 s
        one = server(config=f"tls {{{keys}, handshake_first: true}}\nauthorization {{token: t}}")
        with context(silent.issue(SILENT)).wrap_socket(socket.create_connection(("127.0.0.1", one.port))) as sock:
            sock.sendall(b'CONNECT {"verbose":false,"auth_token":"t"}\r\nPING\r\n')
            assert read_line(sock).startswith(b"INFO") and read_line(sock) == b"PONG\r\n"


@pytest.mark.parametrize("revoked", ["nobody", "hub", "leaf"])
def test_leaf_nodes(program, server, responder, revoked):
    def keys(name):
        cert = responder.issue(REVOKED if name == revoked else GOOD)
        return f"tls {{{checking()}, {pair(cert)}, timeout: {PATIENCE_SECONDS}}}"  # the last pair counts

    port = free_port()
    hub = server("-m", "-1", command=program, config=f"leafnodes {{listen: 127.0.0.1:{port}, {keys('hub')}}}")
    leaf = server(command=program, config=f'leafnodes {{remotes: [{{url: "tls://127.0.0.1:{port}", {keys("leaf")}}}]}}')
    if revoked == "nobody":
        wait_for(lambda: hub.json("/leafz")["leafnodes"] == 1, hub.log)
        assert len(set(responder.asked)) == 2
    else:
        judge, side = (leaf, "server") if revoked == "hub" else (hub, "client")
        wait_for(lambda: f"handshake error: {side} not OCSP valid" in judge.log(), judge.log)
        assert hub.json("/leafz")["leafnodes"] == 0


def test_mqtt(program, server, responder):
    port = free_port()
    one = server("-js", "-sd", "{dir}", command=program,
                 config=f"mqtt {{listen: 127.0.0.1:{port}, tls {{{checking()}, timeout: 30}}}}")
    wait_for(lambda: "Listening for MQTT" in one.log(), one.log)
    for status in (GOOD, REVOKED):
        answer = b""
        with (contextlib.suppress(ssl.SSLError, ConnectionError),
              context(responder.issue(status)).wrap_socket(socket.create_connection(("127.0.0.1", port), 30)) as sock):
            sock.sendall(b"\x10\x0d\0\4MQTT\4\2\0\0\0\1a")
            answer = sock.recv(4)
        assert answer == (b"\x20\2\0\0" if status == GOOD else b"")


def test_routes_are_checked_too(server_command, responder):
    """nats-server accepts the key there, and ignores it."""
    with TlsServer(server_command, checking()) as one:
        assert one.accepts(context(responder.issue()), "route")
        assert not one.accepts(context(responder.issue(REVOKED)), "route")
        assert one.accepts(context(), "monitor")


def test_it_needs_client_certificates(program, server):
    with pytest.raises(RuntimeError, match=r"client connections requires TLS verify \(mTLS\) to be enabled"):
        server(command=program, config=f"tls {{{OWN}, ocsp_peer: true}}")
