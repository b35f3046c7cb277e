"""What a WebSocket connection keeps across an upgrade."""
import concurrent.futures
import random
import re
import socket
import time

import pytest

from account_user import User
from harness import PATIENCE_SECONDS, expect_delivery, free_port, wait_for
from jwts import Key
from login_stage import Login, Request
from pauses import paused
from upgrades import roll_back, upgrade
from web_user import BINARY, CLOSE, FINAL, PACKED, PING, PONG, WebUser, frame, packed

BROWSER = {"User-Agent": "Mozilla/5.0 Chrome/120"}  # gets small frames


@pytest.fixture
def start(monitored):
    def started(more="", top="", **options):
        port = free_port()
        server = monitored("--shards", "3", **options, config=(
            f"write_deadline: 60s\n{top}\nwebsocket {{listen: 127.0.0.1:{port}, no_tls: true, compression: true\n"
            f"{more}}}"))
        server.web = port
        return server
    return started


def connections(server):
    return [{key: value for key, value in one.items() if key not in ("uptime", "idle", "rtt", "start", "last_activity")}
            for one in server.json("/connz?subs=1&auth=1")["connections"]]


def test_the_identity_and_the_cookies_stay(start):
    users = ('authorization {timeout: 30, users: [{user: a, password: p, allowed_connection_types: [WEBSOCKET], '
             'permissions: {publish: {deny: secret}}}]}')
    server = start("user_cookie: u, pass_cookie: p", users)
    http = {"Cookie": "u=a; p=p", "X-Forwarded-For": "192.0.2.7"}
    client = WebUser(server.web, deflate=True, http=http, name="page").subscribe("*")
    silent = WebUser(server.web, http=http, connects=False)
    before = connections(server)
    for action in ("upgrade_check", "upgrade", "upgrade"):
        assert "clients: 2 stay, 0 reconnect" in upgrade(server, action)
    assert connections(server) == before
    silent.send(b'CONNECT {"verbose":false}\r\n')
    silent.publish("secret")
    silent.publish("open")
    assert client.subjects(silent) == ["open"]
    assert "Permissions Violation" in silent.errors[0]
    wait_for(lambda: re.search(r"192\.0\.2\.7/\S+ - wid:\d+ .*Publish Violation", server.log()), server.log)


def test_a_frame_may_be_cut_at_any_byte(start):
    def stream(name):
        text = b"PUB %s 130\r\n" % name + b"x" * 130 + b"\r\n"
        small = packed(text)
        return (frame(text[:7], BINARY) + frame(b"one", FINAL | PING) + frame(text[7:], FINAL) +
                frame(small[:9], PACKED | BINARY) + frame(b"two", FINAL | PING) + frame(small[9:], FINAL))

    server = start()
    streams = [stream(b"%03d" % cut) for cut in range(len(stream(b"012")))]
    clients = [WebUser(server.web, deflate=True).subscribe(f"{cut:03}") for cut in range(len(streams))]
    for cut, client in enumerate(clients):
        client.sock.raw.sendall(streams[cut][:cut])
    for _ in range(2):
        assert f"clients: {len(clients)} stay, 0 reconnect" in upgrade(server)
    for cut, client in enumerate(clients):
        client.sock.raw.sendall(streams[cut][cut:])
        expect_delivery([one.body for one in client.received()] == [b"x" * 130] * 2, f"cut at {cut}")
        assert client.sock.controls == [(PONG, b"one"), (PONG, b"two")]


@pytest.mark.parametrize("kind", [{}, {"deflate": True, "http": BROWSER}], ids=["plain", "deflate"])
def test_a_slow_reader_gets_its_unsent_frames_also_after_a_rollback(start, kind, fault):
    server = start(own_binary=True)
    reader, publisher = WebUser(server.web, **kind).subscribe("a"), User(server)
    bodies = [random.Random(number).randbytes(30_000) for number in range(400)]
    for body in bodies:
        publisher.publish("a", body)
    publisher.flush()
    for change, part in ((upgrade, range(30)), (lambda one: roll_back(one, fault), range(30, 60)),
                         (upgrade, range(60, len(bodies)))):
        assert connections(server)[0]["pending_bytes"] > 1 << 20
        change(server)
        for number in part:
            expect_delivery(reader.next().body == bodies[number], f"message {number}")
    assert reader.received() == []


def test_traffic_goes_on_and_connecting_never_fails(start):
    server = start()

    def echo(deflate):
        with WebUser(server.web, deflate).subscribe(f"a.{deflate}") as client:
            count = 0
            while not upgrades.done():
                bodies = [b"%08d" % number * (number % 50) for number in range(count, count + 100)]
                count += 100
                client.send(b"".join(b"PUB a.%r %d\r\n%s\r\n" % (deflate, len(body), body) for body in bodies))
                expect_delivery([one.body for one in client.received()] == bodies, f"the hundred before {count}")

    def connect():
        while not upgrades.done():
            raw = socket.create_connection(("127.0.0.1", server.web), PATIENCE_SECONDS)
            time.sleep(0.005)  # the way from a distant client
            WebUser(None, raw=raw).close()

    with concurrent.futures.ThreadPoolExecutor(4) as pool:
        upgrades = pool.submit(lambda: [upgrade(server) for _ in range(4)])
        for one in (pool.submit(echo, False), pool.submit(echo, True), pool.submit(connect), upgrades):
            one.result()


def test_a_close_during_the_pause_is_answered(start):
    server = start(own_binary=True)
    reader, client = User(server).subscribe("a"), WebUser(server.web)
    with paused(server):
        client.sock.raw.sendall(frame(b"PUB a 4\r\nlast\r\n") + frame(b"\x03\xe8", FINAL | CLOSE))
    assert reader.next().body == b"last"
    assert client.rest()[1] and client.sock.controls == [(CLOSE, b"\x03\xe8")]


def test_input_from_before_a_close_is_not_lost_while_its_login_waits(start):
    issuer = Key("account")
    server = start(top=("authorization {timeout: 30, users: [{user: service, password: p}]\n"
                        f"auth_callout {{issuer: {issuer.public}, auth_users: [service]}}}}"))
    service = Login(server, user="service", **{"pass": "p"}, then=b"SUB $SYS.REQ.USER.AUTH 1\r\n").admitted()
    reader, client = User(server, "service").subscribe("a"), WebUser(server.web, connects=False)
    client.sock.raw.sendall(frame(b'CONNECT {"auth_token":"t"}\r\nPUB a 4\r\nlast\r\n') + frame(b"", FINAL | CLOSE))
    Request(service)
    assert "clients: 3 stay, 0 reconnect" in upgrade(server)
    Request(service).grant(issuer, aud="$G")
    assert reader.next().body == b"last"
    assert client.rest()[1] and client.sock.controls == [(CLOSE, b"")]
