"""What a handshake negotiates, whom it identifies, and how a session resumes and ends."""
import contextlib
import http.client
import json
import socket
import ssl
import time

import pytest
from cryptography import x509
from cryptography.hazmat.primitives.serialization import Encoding
from cryptography.x509.oid import NameOID

from harness import PATIENCE_SECONDS, wait_for
from tls_peers import EXCHANGES, TLS12, TLS13, RouteTarget, TlsServer, both_servers, context, read_line
from tls_pki import DAY, Cert, authority, bundle, common_name, pair, rsa_key, trusting

program = both_servers()
ROOT = authority()
EC, RSA = Cert(ROOT), Cert(ROOT, key=rsa_key())
KEYS = f"{pair(EC)}, {trusting(ROOT)}"
VERIFYING = KEYS + ", verify: true"


@pytest.mark.parametrize(("suites", "offered", "chosen"), [
    ("", "ALL:!ECDHE", None),
    ("TLS_AES_256_GCM_SHA384", "ALL", None),
    ("TLS_RSA_WITH_RC4_128_SHA", "ALL:!RC4", None),
    ("TLS_RSA_WITH_AES_128_CBC_SHA", "ALL", "AES128-SHA"),
    ("TLS_RSA_WITH_AES_128_CBC_SHA, TLS_ECDHE_RSA_WITH_AES_256_GCM_SHA384", "ALL", "ECDHE-RSA-AES256-GCM-SHA384"),
])
def test_cipher_suites(program, suites, offered, chosen):
    keys = pair(RSA) + (f", allow_insecure_cipher_suites: true, cipher_suites: [{suites}]" if suites else "")
    with TlsServer(program, f"{keys}, {trusting(ROOT)}") as server:
        for listener in EXCHANGES:
            sock = server.connect(context(EC, version=TLS12, ciphers=offered), listener)
            assert (sock and sock.cipher()[0]) == chosen, listener
            assert server.accepts(context(EC), listener)


@pytest.mark.parametrize("version", [TLS12, TLS13])
def test_curves_restrict_only_the_key_exchange(program, version):
    keys = f"{pair(RSA)}, {trusting(ROOT)}, verify: true, curve_preferences: [CurveP384, X25519MLKEM768, CurveP384]"
    with TlsServer(program, keys) as server:
        assert server.accepts(context(EC, version=version))
        assert not server.accepts(context(EC, version=version, curve="prime256v1"))


def test_the_certificate_fits_the_client(program):
    wild = Cert(ROOT, names=[x509.DNSName("*.nats"), x509.DNSName("n*.a.test")])
    legacy = Cert(ROOT, names=(), subject=common_name("legacy.test"))
    pairs = ", ".join(f"{{ {pair(one)} }}" for one in (EC, RSA, wild, legacy))
    only_rsa = {"version": TLS12, "ciphers": "aRSA"}
    with TlsServer(program, f"certs: [{pairs}], {trusting(ROOT)}") as server:
        for name, options, expected in [
            (None, {}, EC), ("localhost", {"version": TLS12}, EC), ("localhost", only_rsa, RSA), (None, only_rsa, RSA),
            ("localhost", {"version": TLS12, "curve": "secp384r1"}, RSA), ("N_1.nats", {}, wild),
            ("a.b.nats", {}, EC), ("n1.a.test", {}, EC), ("legacy.test", {}, EC),
        ]:
            for listener in EXCHANGES:
                with server.connect(context(RSA, **options), listener, server_hostname=name) as sock:
                    assert sock.getpeercert(True) == expected.x509.public_bytes(Encoding.DER), (name, options)


def test_a_route_presents_the_certificate_that_the_peer_trusts(program):
    keys = f"certs: [{{ {pair(Cert(authority()))} }}, {{ {pair(EC)} }}], {trusting(ROOT)}"
    with TlsServer(program, KEYS) as seed, \
            TlsServer(program, keys, routes=[f"nats://localhost:{seed.listeners['route']}"]):
        wait_for(lambda: any(route["remote_id"] for route in monitor(seed, "/routez")["routes"]), seed.log)


def test_an_insecure_route_still_checks_pins(program):
    good, bad, pinned = RouteTarget(), RouteTarget(), Cert(names=())
    with TlsServer(program, f'{KEYS}, insecure: true, pinned_certs: ["{pinned.pin()}"]', routes=[good.url, bad.url]):
        assert good.is_accepted(context(pinned, side=ssl.PROTOCOL_TLS_SERVER))
        assert not bad.is_accepted(context(EC, side=ssl.PROTOCOL_TLS_SERVER))


def test_a_reload_closes_routes_that_are_no_longer_pinned(program):
    with TlsServer(program, KEYS) as seed, \
            TlsServer(program, KEYS, routes=[f"nats://localhost:{seed.listeners['route']}"]):
        wait_for(lambda: monitor(seed, "/routez")["num_routes"], seed.log)
        seed.reload(seed.text(KEYS, f'pinned_certs: ["{EC.pin()}"]'))
        assert "due to pinned certs reload" not in seed.log()
        seed.reload(seed.text(KEYS, f'pinned_certs: ["{RSA.pin()}"]'))
        wait_for(lambda: not monitor(seed, "/routez")["num_routes"], seed.log)


def test_only_the_chain_of_the_file_is_sent(program):
    middle = authority(ROOT)
    client = context()
    client.verify_mode = ssl.CERT_REQUIRED
    client.load_verify_locations(bundle(ROOT))
    for chain in [], [middle]:
        with TlsServer(program, f"{pair(Cert(middle), *chain)}, {trusting(ROOT, middle)}") as server:
            assert server.accepts(client) == bool(chain)


@pytest.mark.parametrize("version", [TLS12, TLS13])
def test_optional_verification(program, version):
    with TlsServer(program, KEYS + ", verify: optional") as server:
        for chain, listeners in [([EC], set(EXCHANGES)), ([], set(EXCHANGES) - {"route"}), ([Cert()], {"monitor"})]:
            assert {one for one in EXCHANGES if server.accepts(context(*chain, version=version), one)} == listeners
        assert "tls_verify" not in monitor(server, "/varz")


def monitor(server, path):
    with contextlib.closing(http.client.HTTPSConnection("127.0.0.1", server.listeners["monitor"], context=context(),
                                                        timeout=PATIENCE_SECONDS)) as connection:
        connection.request("GET", path)
        return json.load(connection.getresponse())


# The subject in RFC 4514, the user that it maps to, and the subject in /connz if that differs from the user.
SUBJECTS = [
    ("E=a@b.test,CN=a,OU=u,O=o,L=l,ST=s,C=DE", "CN=a,OU=u,O=o,L=l,ST=s,C=DE",
     "CN=a,OU=u,O=o,L=l,ST=s,C=DE,1.2.840.113549.1.9.1=a@b.test"),
    ("L=l,STREET=r,2.5.4.17=1,OU=y,OU=x,CN=b,2.5.4.5=7", "SERIALNUMBER=7,CN=b,OU=x+OU=y,POSTALCODE=1,STREET=r,L=l", ""),
    ("CN=c+OU=x,O=o", "o=o, ou=x + cn=c,", "CN=c,OU=x,O=o"),
    ("CN=d,CN=Users", "CN=d", ""),
    ("CN=e,2.999.1=x", "CN=e", "CN=e,2.999.1=x"),
    (r'CN=\#f=\"ü\",O=o\, Inc.', r'CN=\#f=\"ü\",O=o\, Inc.', ""),
    ("CN=g,DC=a,DC=b", "CN=g,DC=a,DC=b", "CN=g,0.9.2342.19200300.100.1.25=a,0.9.2342.19200300.100.1.25=b"),
    ("UID=1,CN=h,DC=a", "CN=h,DC=a", "CN=h,0.9.2342.19200300.100.1.1=1,0.9.2342.19200300.100.1.25=a"),
    (r"CN=g\,DC=a\,DC=b", None, ""),
    ("CN=d\0x", None, ""),
    ("CN=D", None, ""),
    ("CN=Users,CN=d", None, ""),
]


def test_subjects_map_to_users(program):
    users = json.dumps([{"user": user} for _, user, _ in SUBJECTS if user], ensure_ascii=False)
    with TlsServer(program, KEYS + ", verify_and_map: true", f"authorization {{ users: {users} }}",
                   clustered=False) as server:
        for text, user, shown in SUBJECTS:
            name = x509.Name.from_rfc4514_string(text.replace("\0", r"\00"), {"E": NameOID.EMAIL_ADDRESS})
            sock = server.connect(context(Cert(ROOT, subject=name, names=())))
            assert bool(sock) == bool(user), text
            if user:
                last = monitor(server, "/connz?auth=1")["connections"][-1]
                assert (last["authorized_user"], last["tls_peer_certs"][0]["subject"]) == (user, shown or user)


def test_resumption_ends_with_any_certificate_of_the_chain(program):
    with TlsServer(program, VERIFYING) as server:
        for seconds in 2, 8, 24:  # longer if the machine was too slow to connect in time
            middle = authority(ROOT, valid=(-DAY, seconds))
            clients = [context(*chain, version=version) for version in (TLS12, TLS13)
                       for chain in ([Cert(ROOT, valid=(-DAY, seconds))], [Cert(middle), middle])]
            clients.append(context(Cert(middle), middle, version=TLS12))
            clients[-1].options |= ssl.OP_NO_TICKET
            first = [server.connect(client) for client in clients]
            if all(first):
                break
        for client, sock in zip(clients, first, strict=True):
            wait_for(lambda client=client: not server.accepts(client) or time.sleep(0.2), "the expiry")
            assert not server.accepts(client, session=sock.session)


@pytest.mark.parametrize("version", [TLS12, TLS13])
def test_resumption_ends_with_the_trust_in_the_authority(program, version):
    client = context(EC, version=version)
    with TlsServer(program, VERIFYING) as server:
        sock = server.connect(client)
        for _ in range(2):
            sock = server.connect(client, session=sock.session)
            assert sock.session_reused
        anonymous = context(version=version)
        watcher = server.connect(anonymous, "monitor")
        assert not server.accepts(anonymous, session=watcher.session)
        server.reload(server.text(f"{pair(EC)}, {trusting(authority())}, verify: true"))
        assert not server.accepts(client, session=sock.session)


def finish_with(sock, data, close_notify):
    """Sends the end of the handshake, `data` and the end of the connection together."""
    incoming, outgoing = ssl.MemoryBIO(), ssl.MemoryBIO()
    tls = context().wrap_bio(incoming, outgoing)
    while True:
        try:
            tls.do_handshake()
            break
        except ssl.SSLWantReadError:
            sock.sendall(outgoing.read())
            incoming.write(sock.recv(1 << 16) or pytest.fail("closed during the handshake"))
    tls.write(data)
    if close_notify:
        with contextlib.suppress(ssl.SSLWantReadError):
            tls.unwrap()
    sock.sendall(outgoing.read(), socket.MSG_MORE)
    sock.shutdown(socket.SHUT_WR)


# The session pauses while another thread compares a hashed password.
USERS = """authorization { timeout: 30, users: [
  {user: plain, password: p},
  {user: hashed, password: "$2a$04$abcdefghijklmnopqrstuudMegMbPN37MbpdEfAtP66w1z0RBCtLG"}] }"""
LOGIN = b'CONNECT {"verbose":false,"user":"%s","pass":"p"}\r\n'


def subscribe(server):
    return server.connect(context(), request=LOGIN % b"plain" + b"SUB x 1\r\nPING\r\n")


def next_message(subscriber):
    while (line := read_line(subscriber)).startswith((b"PING", b"INFO")):
        pass
    return line


@pytest.mark.parametrize(("user", "close_notify", "size"),
                         [(b"plain", True, 2), (b"plain", False, 2), (b"hashed", True, 2), (b"hashed", True, 500_000)])
def test_messages_before_the_end_are_delivered(program, user, close_notify, size):
    with TlsServer(program, KEYS, USERS) as server, subscribe(server) as subscriber, server.dial() as sock:
        finish_with(sock, LOGIN % user + b"PUB x %d\r\n%s\r\n" % (size, b"m" * size), close_notify)
        assert next_message(subscriber) == b"MSG x 1 %d\r\n" % size


def test_messages_before_a_close_frame_are_delivered(server_command, backend):
    data = LOGIN % b"hashed" + b"PUB x 0\r\n\r\n"
    with TlsServer(server_command, KEYS, USERS, extra=["--io_backend", backend]) as server, \
            subscribe(server) as subscriber, server.connect(context(), "websocket") as sock:
        sock.sendall(bytes([0x82, 0x80 | len(data)]) + bytes(4) + data + b"\x88\x80" + bytes(4))
        assert next_message(subscriber) == b"MSG x 1 0\r\n"


@pytest.mark.parametrize("attempt", range(5))
def test_a_stop_during_handshakes(server_command, attempt):
    """The threads of the handshakes are inside OpenSSL when the signal arrives."""
    hello = ssl.MemoryBIO()
    with contextlib.suppress(ssl.SSLWantReadError):
        context().wrap_bio(ssl.MemoryBIO(), hello).do_handshake()
    first_flight = hello.read()
    with TlsServer(server_command, pair(RSA), clustered=False) as server, contextlib.ExitStack() as stack:
        clients = [stack.enter_context(server.dial()) for _ in range(200)]
        for client in clients:
            client.sendall(first_flight)
        assert clients[attempt].recv(1)
        assert server.end(PATIENCE_SECONDS) == 0
