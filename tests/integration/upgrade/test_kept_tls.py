"""TLS 1.3 connections across an upgrade."""
import concurrent.futures
import contextlib
import json
import os
import pathlib
import re
import signal
import socket
import ssl
import subprocess
import time

import pytest

import tls_peers
from account_user import User, wait_for_path
from harness import CONNECT, PATIENCE_SECONDS, Client, expect_delivery, free_port, wait_for
from jwts import Key, user_jwt
from login_stage import Login, Realm
from pauses import paused
from tls_pki import Cert, authority, common_name, pair, trusting
from tls_secrets import check_all_changed, open_record, upgrade_and_ask_for_new_keys
from upgrades import faulty, real_program, roll_back, script, upgrade
from web_user import WebUser

AUTHORITY = authority()
OWN = Cert(AUTHORITY)
KEYS = f"{pair(OWN)}, {trusting(AUTHORITY)}, timeout: {PATIENCE_SECONDS}"
HANDSHAKE_SECONDS = 0.25  # that an upgrade gives a new connection
QUICK = "lame_duck_grace_period: 50ms\n"


def config(tls="", top=""):
    return f"{QUICK}tls {{{KEYS}\n{tls}}}\n{top}\n"


@pytest.fixture
def start(monitored):
    return lambda tls="", top="": monitored("--shards", "3", config=config(tls, top), own_binary=True)


@pytest.fixture
def start_once(server):
    """For what does not depend on the backend."""
    return lambda tls="", top="": server("-m", "-1", "--shards", "3", config=config(tls, top), own_binary=True)


def secure(server, *chain, **options):
    return Login(server, tls=tls_peers.context(*chain, **options)).admitted()


def check_echo(client, body=b"x"):
    client.send(b"SUB own 9\r\nUNSUB 9 1\r\nPUB own %d\r\n%b\r\n" % (len(body), body))
    client.until(b"MSG own 9 %d\r\n" % len(body))
    expect_delivery(client.take(len(body)) == body, "its own message")


def is_closed(client):
    first = client.answer()
    return not first or (first.startswith(b"-ERR") and not client.answer())


def connections(server):
    kept = re.compile("cid|ip|port|tls_.*|authorized_user|type")
    return [{key: value for key, value in one.items() if kept.fullmatch(key)}
            for one in server.json("/connz?auth=1")["connections"]]


@pytest.mark.parametrize("kind", ["usual", "handshake_first", "proxied", "websocket"])
def test_a_client_stays_through_upgrades_and_a_rollback(start, fault, kind):
    port = free_port()
    server = start("handshake_first: true" if kind == "handshake_first" else "",
                   f"proxy_protocol: {kind == 'proxied'}\nwebsocket {{listen: 127.0.0.1:{port}, tls {{{KEYS}}}}}")
    if kind == "websocket":
        raw = socket.create_connection(("127.0.0.1", port), PATIENCE_SECONDS)
        client = WebUser(port, deflate=False, raw=tls_peers.context().wrap_socket(raw))
    else:
        client = Client(server.port, greet=False)
        if kind == "proxied":
            client.send(b"PROXY TCP4 192.0.2.7 192.0.2.8 1234 4222\r\n")
        if kind != "handshake_first":
            client.read_info()
        client.sock = tls_peers.context().wrap_socket(client.sock)
        client.send(CONNECT)
    check_echo(client)
    before = connections(server)
    assert before[0]["tls_version"] == "1.3"
    # The first rollback begins with OpenSSL's state, the second with that of the record layer.
    for _ in range(2):
        roll_back(server, fault)
        check_echo(client, os.urandom(100_000))
        assert "clients: 1 stay, 0 reconnect" in upgrade(server)
        check_echo(client)
    assert connections(server) == before
    assert "[ERR]" not in server.log().replace("[ERR] Upgrade failed", "")


class Piecemeal(Client):
    """Sends its records when and as far as the test says."""

    def __init__(self, server):
        super().__init__(server.port, greet=False)
        self.read_info()
        self.raw, self.sock = self.sock, self
        self.settimeout = self.raw.settimeout
        self.incoming, self.outgoing = ssl.MemoryBIO(), ssl.MemoryBIO()
        self.tls = tls_peers.context().wrap_bio(self.incoming, self.outgoing)
        self.complete(self.tls.do_handshake)
        self.send(CONNECT)
        self.ping()

    def complete(self, call):
        while True:
            try:
                return call()
            except ssl.SSLWantReadError:
                self.raw.sendall(self.outgoing.read())
                data = self.raw.recv(1 << 16)
                self.incoming.write(data) if data else self.incoming.write_eof()

    def sealed(self, data):
        self.tls.write(data)
        return self.outgoing.read()

    def sendall(self, data):
        self.raw.sendall(self.sealed(data))

    def recv(self, size):
        return self.complete(lambda: self.tls.read(size))

    def send_and_wait_until_read(self, data):
        self.raw.sendall(data)
        ends = f":{self.raw.getpeername()[1]:04X} 0100007F:{self.raw.getsockname()[1]:04X} 01 "
        wait_for(lambda: re.search(ends + "[0-9A-F]{8}:0{8} ", pathlib.Path("/proc/net/tcp").read_text()), "its read")


def test_a_record_that_has_come_in_part_is_completed(start, fault):
    server = start()
    clients = [Piecemeal(server) for _ in range(4)]
    for change in (upgrade, lambda one: roll_back(one, fault), upgrade):
        rests = []
        for number, (client, cut) in enumerate(zip(clients, (2, 5, 3000, -1), strict=True)):
            client.send(b"SUB s%d 1\r\nPUB s%d 5000\r\n" % (number, number))
            record = client.sealed(b"x" * 5000 + b"\r\n")
            client.send_and_wait_until_read(record[:cut])
            rests.append(record[cut:])
        change(server)
        for client, rest in zip(clients, rests, strict=True):
            client.raw.sendall(rest)
            client.until(b" 1 5000\r\n" + b"x" * 5000 + b"\r\n")


def test_a_damaged_record_gets_an_alert_and_a_shutdown_a_close_notify(start_once):
    server = start_once()
    broken, other = Piecemeal(server), Piecemeal(server)
    upgrade(server)
    record = broken.sealed(b"PING\r\n")
    broken.raw.sendall(record[:-1] + bytes([record[-1] ^ 1]))
    with pytest.raises(ssl.SSLError, match="BAD_RECORD_MAC"):
        broken.until(b"PONG")
    wait_for(lambda: "read error: local error: tls: bad record MAC" in server.log(), server.log)
    server.signal(signal.SIGTERM)
    with pytest.raises(EOFError):  # and no SSLEOFError
        other.until(b"never")


def test_a_slow_reader_gets_its_unsent_records(start, fault):
    server = start(top="write_deadline: 60s")
    reader, publisher = secure(server), secure(server)
    assert reader.does(b"SUB a 1\r\n")
    bodies = [os.urandom(30_000) for _ in range(500)]
    for body in bodies:
        publisher.publish("a", body)
    assert publisher.does()
    for change, part in ((upgrade, bodies[:50]), (lambda one: roll_back(one, fault), bodies[50:100]),
                         (upgrade, bodies[100:])):
        assert server.json("/connz")["connections"][0]["pending_bytes"] > 0
        change(server)
        for body in part:
            expect_delivery(reader.message()[2] == body, "a message")
    assert reader.does()


def test_clients_that_connect_meanwhile_stay_unless_their_handshake_is_slow(start):
    server = start()
    tls = tls_peers.context()

    def connect():
        while not upgrades.done():
            begin = time.monotonic()
            try:
                client = Login(server, tls=tls).admitted()
            except (AssertionError, EOFError, OSError):
                assert time.monotonic() - begin >= HANDSHAKE_SECONDS
                continue
            with client:
                check_echo(client)

    with concurrent.futures.ThreadPoolExecutor(3) as pool:
        upgrades = pool.submit(lambda: [upgrade(server) for _ in range(3)])
        for one in [pool.submit(connect) for _ in range(2)] + [upgrades]:
            one.result()


class OpensslClient(Client):
    """`openssl s_client`, which sends a KeyUpdate for the line k, and with K asks for one."""

    def __init__(self, server, *flags):
        self.sock, theirs = socket.socketpair()
        self.timeout, self.buffer = PATIENCE_SECONDS, b""
        with theirs:
            self.process = subprocess.Popen(
                ["stdbuf", "-o0", "openssl", "s_client", "-connect", f"127.0.0.1:{server.port}", "-msg", *flags],
                stdin=theirs, stdout=theirs, stderr=theirs)
        self.seen = b""
        self.wait(b"INFO ")

    def wait(self, marker):
        self.seen += self.until(marker)

    def update_key(self, command):
        self.send(command + b"\n")
        self.wait(b">>> TLS 1.3, Handshake [length 0005], KeyUpdate")
        self.send(b"ping\r\n")
        self.wait(b"PONG")


@pytest.mark.parametrize("flags", ["TLS_AES_128_GCM_SHA256 -maxfraglen 512",
                                   "TLS_AES_256_GCM_SHA384 -record_padding 256", "TLS_CHACHA20_POLY1305_SHA256"])
def test_key_updates_of_openssl_before_and_after(start_once, flags):
    server = start_once("handshake_first: true")
    client = OpensslClient(server, "-ciphersuites", *flags.split())
    try:
        client.send(b"connect {}\r\nsub a 1\r\nping\r\n")
        client.wait(b"PONG")
        for _ in range(3):
            client.update_key(b"K")
            client.update_key(b"k")
            upgrade(server)
        client.send(b"pub a 3000\r\n" + b"x" * 2997 + b"end\r\n")
        client.wait(b"end\r\n")
        assert client.seen.count(b"<<< TLS 1.3, Handshake [length 0005], KeyUpdate") == 3
        assert connections(server)[0]["tls_cipher_suite"] == flags.split()[0]
    finally:
        client.process.kill()
        client.process.wait()


# Identity ---------------------------------------------------------------------------------------------------------


def test_certificates_decide_at_a_reload_as_before(start_once):
    alice, bob, carol = (Cert(AUTHORITY, subject=common_name(name), names=()) for name in ("alice", "bob", "carol"))

    def parts(users, pinned):
        listed = ", ".join(f'{{user: "CN={name}", permissions {{publish {{deny: secret}}}}}}' for name in users)
        return (f"verify_and_map: true, pinned_certs: {[one.pin() for one in pinned]}",
                f"authorization {{users: [{listed}], timeout: {PATIENCE_SECONDS}}}")

    everybody = ("alice", "bob", "carol")
    server = start_once(*parts(everybody, [alice, bob, carol]))
    clients = [secure(server, one) for one in (alice, bob, carol)]
    silent = Client(server.port, greet=False)
    silent.read_info()
    silent.sock = tls_peers.context(alice).wrap_socket(silent.sock)
    wait_for(lambda: sum("tls_version" in one for one in connections(server)) == 4, "its handshake")
    before = connections(server)
    assert [one.get("authorized_user") for one in before[:3]] == ["CN=alice", "CN=bob", "CN=carol"]
    assert before[0]["tls_peer_certs"][0]["spki_sha256"] == alice.pin()
    for _ in range(2):
        assert "clients: 4 stay" in upgrade(server)
    assert connections(server) == before
    silent.send(CONNECT)
    silent.ping()
    assert connections(server)[3]["authorized_user"] == "CN=alice"

    server.reload(config(*parts(everybody, [alice, carol])))
    assert is_closed(clients[1]) and clients[2].does()
    server.configure(config(*parts(["alice"], [alice, carol])))
    upgrade(server)
    assert is_closed(clients[2])
    assert clients[0].may_publish("open") and not clients[0].may_publish("secret")


def test_a_jwt_login_stays_until_it_expires_or_is_revoked(start_once):
    realm, user = Realm(), Key("user")
    account = realm.account()
    server = start_once(top=realm.config())
    client = Login(server, user, tls=tls_peers.context(), jwt=user_jwt(account, user)).admitted()
    brief = Login(server, user, tls=tls_peers.context(), jwt=user_jwt(account, user, exp=int(time.time()) + 3))
    brief.admitted()
    upgrade(server)
    assert b"User Authentication Expired" in brief.answer() and is_closed(brief)
    check_echo(client)
    realm.account({"revocations": {user.public: 2**33}}, key=account)
    server.reload(config(top=realm.config()))
    assert is_closed(client)


# What cannot stay -------------------------------------------------------------------------------------------------


def test_tls_12_is_counted_and_reconnects(start_once):
    server = start_once()
    old, new = secure(server, version=tls_peers.TLS12), secure(server)
    for action in ("upgrade_check", "upgrade"):
        assert "clients: 1 stay, 1 reconnect" in upgrade(server, action)
    assert is_closed(old) and new.does()


def test_others_are_served_and_let_in_while_tls_12_clients_leave(start_once):
    server = start_once(top="lame_duck_grace_period: 60s")
    early = secure(server)
    old = Login(server, tls=tls_peers.context(version=tls_peers.TLS12), protocol=1).admitted()
    with concurrent.futures.ThreadPoolExecutor(1) as pool:
        with old:
            done = pool.submit(upgrade, server)
            old.until(b'"ldm":true')
            clients = [early, secure(server)]  # OpenSSL has given up the first, and still has the second
            for client in clients:
                check_echo(client, os.urandom(100_000))
        done.result()
    for client in clients:
        check_echo(client)


def test_the_setting_turns_it_off(start_once):
    server = start_once(top="upgrade_keeps_tls: false")
    first = secure(server)
    assert "clients: 0 stay, 1 reconnect" in upgrade(server, "upgrade_check")
    server.reload(config())
    second = secure(server)
    assert "clients: 1 stay, 1 reconnect" in upgrade(server)  # the secrets of the first were never taken
    assert is_closed(first) and second.does()
    server.reload(config(top="upgrade_keeps_tls: false"))
    assert second.does()
    assert "clients: 0 stay, 1 reconnect" in upgrade(server)
    assert is_closed(second)


# Secrets ----------------------------------------------------------------------------------------------------------


def test_secrets_are_only_in_the_record_and_it_is_wiped(start_once, tmp_path):
    server = start_once(top="debug: true\ntrace: true")
    tls = tls_peers.context()
    tls.keylog_filename = tmp_path / "keys"
    client = Login(server, tls=tls).admitted()
    secrets = [bytes.fromhex(text) for text in re.findall(r"_SECRET_0 \w+ (\w+)", (tmp_path / "keys").read_text())]
    assert len(secrets) == 2

    # All that the check, a child process, can read from its descriptors and its environment.
    run = f'exec {real_program(server.words)} "$@"'
    copy = f'for f in /proc/$$/fd/* /proc/$$/environ; do [ ! -f $f ] || cat $f >> {tmp_path}/check; done'
    server.install(script(f"{copy}; {run}", run))
    upgrade(server)
    assert b"martlet hand-over" in (tmp_path / "check").read_bytes()

    with contextlib.ExitStack() as files:
        with paused(server):
            record = files.enter_context(open_record(server))
            before = record.read()
        assert all(secret in before for secret in secrets)
        wait_for(lambda: os.pread(record.fileno(), 1 << 24, 0) == bytes(len(before)), "a wiped record")
    check_echo(client)
    for path in (tmp_path / "check", *pathlib.Path(server.dir).iterdir()):
        content = path.read_bytes()
        assert not any(secret in content or secret.hex().encode() in content.lower() for secret in secrets), path


def test_the_record_is_left_out_of_a_core_dump(start_once, fault):
    server = start_once()
    client = secure(server)
    server.install(faulty(real_program(server.words), fault, int(signal.SIGSTOP)))
    proc = pathlib.Path(f"/proc/{server.pid}")
    with concurrent.futures.ThreadPoolExecutor(1) as pool:
        done = pool.submit(upgrade, server)
        try:
            wait_for(lambda: "State:\tT" in (proc / "status").read_text(), "the new binary")
            flags = re.search(r"memfd:martlet-handover.*?VmFlags:([^\n]*)", (proc / "smaps").read_text(), re.DOTALL)
        finally:
            wait_for(lambda: server.signal(signal.SIGCONT) or done.done(), "the upgrade")  # each thread stops it
        done.result()
    assert "dd" in flags[1].split()
    check_echo(client)


# Between servers --------------------------------------------------------------------------------------------------


def check_paths(one, other):
    for source, target in ((one, other), (other, one)):
        with User(source) as publisher, User(target) as subscriber:
            wait_for_path(publisher, "path", subscriber.subscribe("path"))
            body = os.urandom(100_000)
            publisher.publish("path", body)
            expect_delivery(subscriber.next().body == body, "a long message")


def route_block(port, *seeds, keys=KEYS):
    routes = json.dumps([f"nats://localhost:{seed}" for seed in seeds])
    return f"cluster {{name: C, listen: 127.0.0.1:{port}, routes: {routes}, pool_size: -1, tls {{{keys}}}}}"


def test_routes_stay_in_both_roles_until_their_pin_is_removed(nodes, reference_command, backend, fault):
    ports, third = [free_port() for _ in range(3)], Cert(AUTHORITY)
    seed = nodes.node("seed", reference_command, cluster=route_block(ports[0]))
    own = nodes.node("own", cluster=route_block(ports[1], ports[0]), own_binary=True, flags=("--io_backend", backend))
    wait_for(own.peers, "the first route")
    other = nodes.node("other", cluster=route_block(ports[2], ports[1], keys=f"{KEYS}, {pair(third)}"))
    wait_for(lambda: all(len(one.peers()) == 2 for one in (seed, own, other)), "all routes")

    def routes():
        return sorted((one["remote_name"], one["rid"], one["did_solicit"]) for one in own.json("/routez")["routes"])
    before = routes()
    assert [solicited for _, _, solicited in before] == [False, True]

    def check():
        check_paths(own, seed)
        check_paths(own, other)
        assert routes() == before
    roll_back(own, fault)
    check()
    assert "routes: 2 stay, 0 reconnect" in upgrade(own)
    secrets = upgrade_and_ask_for_new_keys(own)
    check()
    check_all_changed(secrets, upgrade_and_ask_for_new_keys(own))
    assert "routes: 2 stay, 0 reconnect" in upgrade(other)
    check()
    own.change(cluster=route_block(ports[1], ports[0], keys=f'{KEYS}, pinned_certs: ["{OWN.pin()}"]'))
    wait_for(lambda: routes() == before[1:], routes)
