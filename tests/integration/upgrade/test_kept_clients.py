"""What the connection of a client keeps across an upgrade."""
import collections
import concurrent.futures
import json
import pathlib
import re
import socket
import tempfile
import threading
import time

import pytest

import tls_peers
import tls_pki
from account_user import User
from harness import CONNECT, PATIENCE_SECONDS, Client, expect_delivery, wait_for
from login_stage import Login
from pauses import paused
from upgrades import upgrade

PROXY_HEADER = b"PROXY TCP4 192.0.2.7 192.0.2.8 1234 4222\r\n"
TOTALS = ("server_id", "connections", "total_connections", "in_msgs", "in_bytes", "out_msgs", "out_bytes",
          "subscriptions", "slow_consumers")


@pytest.fixture
def start(monitored):
    return lambda *flags, **options: monitored("--shards", "3", *flags, **options)


@pytest.fixture
def start_once(server):
    """For what does not depend on the backend."""
    return lambda **options: server("-m", "-1", "--shards", "3", **options)


@pytest.fixture
def socket_path():
    with tempfile.TemporaryDirectory(prefix="martlet-test-") as folder:
        yield pathlib.Path(folder, "m.sock")


def optional_tls():
    return f"tls {{{tls_pki.pair(tls_pki.Cert(tls_pki.authority()))}, timeout: 30}}\nallow_non_tls: true\n"


def connections(server):
    listed = server.json("/connz?subs=detail&auth=1")["connections"]
    for one in listed:
        for key in ("uptime", "idle", "rtt", "start", "last_activity"):
            del one[key]
        one.get("subscriptions_list_detail", []).sort(key=lambda subscription: subscription["sid"])
    return listed


def proxied(server):
    client = Client(server.port, greet=False)
    client.send(PROXY_HEADER + CONNECT)
    client.ping()
    return client


def test_identities_and_counters_stay(start, socket_path):
    server = start("--unix_socket", socket_path)
    clients = [User(server, name=f"n{number}", lang="py", version="1").subscribe("a.*") for number in range(4)]
    clients[1].subscribe("a.b", 2, "q").send(b"UNSUB 2 9\r\n")
    clients[1].flush()
    local = Client(socket_path)
    local.send(b"SUB a.b 7\r\nPUB a.b 5\r\nfirst\r\n")
    local.until(b"first\r\n")
    for client in clients:
        assert client.received()

    def seen():
        totals = server.json("/varz")
        return connections(server), [totals[key] for key in TOTALS]
    before = seen()
    upgrade(server)
    assert seen() == before
    local.send(b"PUB a.b 6\r\nsecond\r\n")
    assert local.until(b"second\r\n") == b"MSG a.b 7 6\r\nsecond\r\n"
    assert [len(client.received()) for client in clients] == [1, 2, 1, 1]
    assert Client(socket_path).info["client_id"] > local.info["client_id"]
    local.close()
    wait_for(lambda: local.info["client_id"] not in [one["cid"] for one in connections(server)], "its end")


@pytest.mark.parametrize("tls", [False, True], ids=["plain port", "optional TLS"])
def test_a_proxied_client_keeps_its_address(start, tls):
    server = start(config="proxy_protocol: true\n" + (optional_tls() if tls else ""))
    client = proxied(server)
    client.send(b"SUB a 1\r\n")
    client.ping()
    before = connections(server)
    assert (before[0]["ip"], before[0]["port"]) == ("192.0.2.7", 1234)
    assert "clients: 1 stay, 0 reconnect" in upgrade(server)
    assert connections(server) == before
    proxied(server).send(b"PUB a 2\r\nhi\r\n")
    assert client.until(b"hi\r\n").endswith(b"MSG a 1 2\r\nhi\r\n")


def test_the_options_of_connect_stay(start_once):
    server = start_once()
    verbose, silent = User(server, verbose=True), User(server, echo=False)
    plain = User(server, headers=False, no_responders=False)
    silent.subscribe("a")
    plain.subscribe("a")
    upgrade(server)
    verbose.send(b"SUB b 1\r\nPING\r\n")
    assert verbose.until(b"PONG\r\n") == b"+OK\r\nPONG\r\n"
    silent.publish("a", headers={"K": "v"})
    assert silent.received() == []
    assert plain.next()[3:] == ("", b"x")
    silent.publish("nobody", reply="a")
    assert silent.next().headers.startswith("NATS/1.0 503")


def test_limits_of_subscriptions_go_on_counting(start_once):
    server = start_once()
    publisher, limited = User(server), User(server).subscribe("a")
    members = [User(server).subscribe("a", queue="q") for _ in range(6)]  # on all shards
    for client in (limited, *members):
        client.send(b"UNSUB 1 10\r\n")
        client.flush()
    rest = User(server).subscribe("a", queue="q")
    counts = collections.Counter()
    for count in (7, 400):
        upgrade(server)
        for _ in range(count):
            publisher.publish("a")
            publisher.flush()
        counts.update({client: len(client.received()) for client in (limited, rest, *members)})
    assert [counts[client] for client in (limited, *members)] == [10] * 7
    expect_delivery(counts[rest] == 407 - 60, f"the last member has {counts[rest]}")
    assert server.json("/connz?subs=1")["connections"][1]["subscriptions"] == 0


def test_an_operation_may_be_cut_at_any_byte(start):
    server = start()
    text = (b'CONNECT {"verbose":false,"headers":true}\r\nSUB  @  q 1\r\nUNSUB 1 2\r\nPUB @ r 4\r\na\r\nb\r\n'
            b"HPUB @ 12 13\r\nNATS/1.0\r\n\r\nc\r\nPUB @ 0\r\n\r\nPONG junk\r\nPING junk\r\n")
    answer = b"MSG @ 1 r 4\r\na\r\nb\r\nHMSG @ 1 12 13\r\nNATS/1.0\r\n\r\nc\r\nPONG\r\n"
    clients = {b"%03d" % cut: Client(server.port, greet=False) for cut in range(len(text.replace(b"@", b"000")))}
    for name, client in clients.items():
        client.read_info()
        client.send(text.replace(b"@", name)[:int(name)])
    large, body = User(server).subscribe("large"), bytes(range(256)) * 4000
    large.send(b"PUB large %d\r\n" % len(body) + body[:700_000])
    upgrade(server)
    upgrade(server)
    for name, client in clients.items():
        client.send(text.replace(b"@", name)[int(name):])
    for name, client in clients.items():
        assert client.until(b"PONG\r\n").replace(b"PING\r\n", b"") == answer.replace(b"@", name)
    large.send(body[700_000:] + b"\r\n")
    expect_delivery(large.next().body == body, "the large message has changed")


def numbered(number, size):
    return (b"%08d" % number) * (size // 8)


@pytest.mark.parametrize("kind", ["tcp", "unix", "optional TLS"])
def test_a_slow_reader_gets_its_unsent_megabytes(start, socket_path, kind):
    server = start("--unix_socket", socket_path,
                   config="write_deadline: 60s\n" + (optional_tls() if kind == "optional TLS" else ""))
    reader, publisher = Client(socket_path if kind == "unix" else server.port), User(server)
    reader.send(b"SUB a 1\r\n")
    reader.ping()
    count, size = 400, 30_000
    for number in range(count):
        publisher.publish("a", numbered(number, size))
    publisher.flush()
    for part in (range(50), range(50, count)):
        assert connections(server)[0]["pending_bytes"] > 1 << 20
        upgrade(server)
        for number in part:
            reader.until(b"MSG a 1 %d\r\n" % size)
            expect_delivery(reader.take(size) == numbered(number, size), f"message {number}")
    reader.ping()
    assert connections(server)[0]["pending_bytes"] == 0


def test_a_reader_that_has_stopped_is_still_closed(start):
    server = start(config="max_pending: 8MB\nwrite_deadline: 60s")
    reader, publisher = User(server).subscribe("a"), User(server)
    for _ in range(2):
        assert server.json("/varz")["slow_consumers"] == 0
        upgrade(server)
        for _ in range(7):
            publisher.publish("a", bytes(1_000_000))
        publisher.flush()
    wait_for(lambda: server.json("/varz")["slow_consumers"] == 1, "a slow consumer")
    assert reader.rest()[1]


def test_stalled_publishers_lose_nothing(start):
    server = start(config="max_pending: 16MB\nwrite_deadline: 60s")
    reader, size = User(server).subscribe("a.*"), 20_000
    room = threading.Semaphore(15_000_000 // size)  # a stall is bounded, so it cannot save a slow reader alone

    def publish(name):
        with User(server) as publisher:
            number = 0
            while not upgrades.done() and room.acquire(timeout=PATIENCE_SECONDS):
                publisher.publish(f"a.{name}", numbered(number, size))
                number += 1
            publisher.publish(f"a.{name}", b"%d" % number)
            publisher.flush()

    def upgrade_during_stalls():
        for _ in range(2):
            stalls = server.json("/varz")["stalled_clients"]
            wait_for(lambda before=stalls: server.json("/varz")["stalled_clients"] > before, "a stall")
            upgrade(server)

    with concurrent.futures.ThreadPoolExecutor(3) as pool:
        upgrades = pool.submit(upgrade_during_stalls)
        publishers = [pool.submit(publish, name) for name in "xy"]
        counts, ended = collections.Counter(), 0
        while ended < len(publishers):
            concurrent.futures.wait([upgrades], 0.001)  # the reader's pace
            message = reader.next()
            room.release()
            due = counts[message.subject]
            ended += len(message.body) < size
            expect_delivery(message.body in (numbered(due, size), b"%d" % due), f"{message.body[:8]} for {due}")
            counts[message.subject] += 1
        for one in (upgrades, *publishers):
            one.result()


def test_what_clients_do_during_the_pause_takes_effect(start, socket_path):
    server = start("--unix_socket", socket_path, own_binary=True)
    reader = User(server).subscribe("a")
    half, closed, local, reset = (Client(where) for where in (server.port, server.port, socket_path, server.port))
    with paused(server):
        late = [Client(where, greet=False) for where in (server.port, socket_path)]
        for number, client in enumerate((half, closed, local)):
            client.send(b"PUB a 1\r\n%d\r\n" % number)
        half.send(b"PING\r\n")
        half.sock.shutdown(socket.SHUT_WR)
        closed.close()
        local.close()
        reset.reset()
    assert sorted(reader.next().body for _ in range(3)) == [b"0", b"1", b"2"]
    last_words, has_ended = half.rest()
    assert has_ended and b"PONG\r\n" in last_words
    for client in late:
        client.read_info()
    wait_for(lambda: server.json("/varz")["connections"] == 3, "the end of the others")


@pytest.mark.parametrize("end", [Client.close, Client.reset])
def test_quiet_clients_are_read_again(start, end):
    server = start(own_binary=True)
    reader = User(server).subscribe("a")
    clients = [Client(server.port) for _ in range(800)]  # several turns' worth on each shard
    for client in clients:
        client.send(b"SUB news 1\r\n")
        client.ping()
    time.sleep(1.2)  # which makes them quiet
    upgrade(server)
    with paused(server):
        reader.publish("news")  # output meets the closed sockets before they are read
        for number, client in enumerate(clients):
            client.send(b"PUB a 3\r\n%03d\r\n" % number)
            if number % 2:
                end(client)
    assert sorted(int(reader.next().body) for _ in clients) == list(range(len(clients)))
    wait_for(lambda: server.json("/varz")["connections"] == 1 + len(clients) // 2, "the end of the others")


def test_pings_go_on_until_a_client_is_stale(start_once):
    server = start_once(config="ping_interval: 300ms\nping_max: 4")
    client = User(server)
    assert client.line() == b"PING"
    upgrade(server)
    assert client.rest() == (b"PING\r\n" * 3 + b"-ERR 'Stale Connection'\r\n", True)


def test_max_connections_counts_those_that_stay(start_once):
    server = start_once(config="max_connections: 4")
    clients = [User(server) for _ in range(4)]
    upgrade(server)
    assert Login(server).answer() == b"-ERR 'maximum connections exceeded'"
    clients.pop().close()
    wait_for(lambda: Login(server).answer() == b"PONG", "room for another")
    for client in clients:
        client.flush()


@pytest.mark.parametrize("kind", ["plain", "proxied", "optional TLS"])
def test_connecting_never_fails(start, kind):
    server = start(config={"plain": "", "proxied": "proxy_protocol: true", "optional TLS": optional_tls()}[kind])

    def connect():
        ids = []
        while not upgrades.done():
            with Client(server.port, greet=False) as client:
                client.read_info()
                time.sleep(0.005)  # the way to a distant client and back
                client.send((PROXY_HEADER if kind == "proxied" else b"") + CONNECT)
                client.ping()
                ids.append(client.info["client_id"])
        return ids

    with concurrent.futures.ThreadPoolExecutor(4) as pool:
        upgrades = pool.submit(lambda: [upgrade(server) for _ in range(3)])
        ids = [cid for one in [pool.submit(connect) for _ in range(3)] for cid in one.result()]
        upgrades.result()
    assert len(set(ids)) == len(ids) == server.json("/varz")["total_connections"]


def test_clients_that_cannot_stay_are_counted_told_and_closed(start):
    server = start(config=optional_tls() + "lame_duck_grace_period: 300ms")
    plain = [User(server, protocol=1) for _ in range(2)]
    leaving = [Login(server, tls=tls_peers.context(version=tls_peers.TLS12), protocol=1).admitted() for _ in range(5)]
    counts = "clients: 2 stay, 5 reconnect"
    assert counts in upgrade(server, "upgrade_check")
    assert server.json("/varz")["connections"] == 7
    assert counts in upgrade(server)
    for client in leaving:
        text, closed = client.rest()
        assert closed and json.loads(re.findall(rb"INFO (\{.*\})", text)[-1])["ldm"]
    for client in plain:
        client.send(b"PING\r\n")
        assert b"ldm" not in client.until(b"PONG\r\n")
    assert server.json("/varz")["connections"] == 2
    assert "ldm" not in Login(server, tls=tls_peers.context()).admitted().info


def test_a_queue_group_whose_members_come_and_go_gets_each_message_once(start):
    server = start()
    steady, publisher = User(server).subscribe("a", queue="q"), User(server)

    def churn():
        with User(server) as member:
            sid = 0
            while not upgrades.done():
                sid += 1
                member.send(b"SUB a q %d\r\n" % sid + (b"UNSUB %d 3\r\n" % sid) * (sid % 2))
                member.flush()
                member.send(b"UNSUB %d\r\n" % sid)
            return member.received()

    with concurrent.futures.ThreadPoolExecutor(5) as pool:
        upgrades = pool.submit(lambda: [upgrade(server) for _ in range(3)])
        churners, count = [pool.submit(churn) for _ in range(4)], 0
        while not upgrades.done():
            publisher.send(b"".join(b"PUB a 8\r\n%08d\r\n" % number for number in range(count, count + 20)))
            count += 20
            publisher.flush()
        upgrades.result()
    messages = [message for one in churners for message in one.result()] + steady.received(publisher)
    expect_delivery(sorted(int(message.body) for message in messages) == list(range(count)),
                    f"{len(messages)} of {count}")
