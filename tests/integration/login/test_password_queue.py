"""Logins that wait for the comparison of their password with a hash, on each port that has such a queue."""
import contextlib
import json
import re
import select
import socket

import pytest

from harness import PATIENCE_SECONDS, Client, wait_for
from mqtt_wire import connect_packet

# All of "secret". A thread needs minutes for FLOOD comparisons with the slow one.
FAST_HASH = "$2a$04$abcdefghijklmnopqrstuu2r9OfJnfCsdneAXAGHnS4UpFFP8WIrW"
SLOW_HASH = "$2a$12$abcdefghijklmnopqrstuuT1Iwu6o8Wx7BoOyIMHfgVJq6JO/IJhW"
FLOOD = 600
LOGIN = f'authorization {{user: u, password: "{SLOW_HASH}"}}'
PINGS = 'ping_interval: "100ms", ping_max: 1'
CONFIGS = {
    "client": f"{LOGIN}\n{PINGS}",
    "token": f'authorization {{token: "{SLOW_HASH}"}}',
    "websocket": f"websocket {{listen: 127.0.0.1:-1, no_tls: true, {LOGIN}}}",
    "mqtt": f'jetstream {{store_dir: "{{dir}}/js"}}\nmqtt {{listen: 127.0.0.1:-1, {LOGIN}}}',
    "leafnode": f"leafnodes {{listen: 127.0.0.1:-1, {PINGS}, {LOGIN}}}",
    "route": f"cluster {{name: c, listen: 127.0.0.1:-1, {PINGS}, {LOGIN}}}",
    "gateway": f"gateway {{name: c, listen: 127.0.0.1:-1, {PINGS}, {LOGIN}}}",
}
FIELDS = {"route": {"name": "peer", "cluster": "c"}, "gateway": {"name": "peer", "gateway": "other"},
          "leafnode": {"name": "peer"}}
ADMITTED = {"mqtt": b"\x20\x02\x00\x00", "leafnode": b'"connect_info":true'}


class Caller(Client):
    """A connection from a loopback address of the test's choice."""

    def __init__(self, server, kind, source="127.0.0.1"):
        pattern = rf"(?i)Listening for {'client' if kind == 'token' else kind}s? \w+ on \S*:(\d+)"
        wait_for(lambda: re.search(pattern, server.log()), server.log)
        port = int(re.search(pattern, server.log())[1])
        self.sock = socket.create_connection(("127.0.0.1", port), PATIENCE_SECONDS, (source, 0))
        self.kind, self.timeout, self.buffer = kind, PATIENCE_SECONDS, b""
        if kind == "websocket":
            self.send(b"GET / HTTP/1.1\r\nHost: a\r\nUpgrade: websocket\r\nConnection: Upgrade\r\n"
                      b"Sec-WebSocket-Key: AAAAAAAAAAAAAAAAAAAAAA==\r\nSec-WebSocket-Version: 13\r\n\r\n")
        if kind != "mqtt":
            self.until(b"INFO ")
            self.line()

    def log_in(self, password, user="u"):
        fields = {"auth_token": password} if self.kind == "token" else {"user": user, "pass": password}
        data = f"CONNECT {json.dumps({'verbose': False} | fields | FIELDS.get(self.kind, {}))}\r\nPING\r\n".encode()
        if self.kind == "mqtt":
            data = connect_packet("", user=user, password=password)
        elif self.kind == "websocket":
            data = b"\x82" + bytes([0x80 + len(data)]) + bytes(4) + data
        self.send(data)
        return self

    def expect_admission(self):
        assert b"-ERR" not in self.until(ADMITTED.get(self.kind, b"PONG\r\n"))

    def is_waiting(self):
        poll = select.poll()
        poll.register(self.sock, select.POLLIN)
        return not poll.poll(0)


def flood(stack, server, kind, count=FLOOD):
    return [stack.enter_context(Caller(server, kind).log_in(f"wrong{number}")) for number in range(count)]


def outlast_the_timeout(server, kind):
    """Returns when a connection that came after all others has run out of time."""
    with Caller(server, kind) as silent:
        assert silent.rest()[1]


@pytest.mark.parametrize("kind", CONFIGS)
def test_a_right_password_outlasts_the_queue_and_closed_connections_leave_it(server, backend, kind):
    one = server("--io_backend", backend, config=CONFIGS[kind])
    with contextlib.ExitStack() as stack:
        wrong = flood(stack, one, kind)
        with Caller(one, kind).log_in("secret") as right:
            outlast_the_timeout(one, kind)
            assert right.is_waiting()
            for caller in wrong:
                caller.sock.close()
            right.expect_admission()


@pytest.mark.parametrize("kind", ["client", "route", "gateway"])
def test_a_flood_delays_no_other_address(server, kind):
    one = server(config=CONFIGS[kind])
    with contextlib.ExitStack() as stack:
        wrong = flood(stack, one, kind)
        with Caller(one, kind, "127.0.0.2").log_in("secret") as right:
            right.expect_admission()
        assert wrong[-1].is_waiting()


def test_a_flood_keeps_only_some_connections_and_is_told_of_no_violation_for_the_others(server):
    one = server("-m", "-1", config=LOGIN)
    with contextlib.ExitStack() as stack:
        flood(stack, one, "client", 1400)
        with Caller(one, "client").log_in("secret") as last:
            assert last.rest() == (b"-ERR 'Authentication Timeout'\r\n", True)
        wait_for(lambda: one.json("/varz")["connections"] <= 1024, "the end of the newest")
    assert "from an address that sends wrong passwords" in one.log()


def test_who_publishes_and_closes_at_once_is_heard(server, backend):
    one = server("--io_backend", backend,
                 config=f'authorization {{users: [{{user: u, password: "{FAST_HASH}"}}, {{user: s, password: s}}]}}')
    with Caller(one, "client").log_in("s", "s") as subscriber:
        subscriber.expect_admission()
        subscriber.send(b"SUB a 1\r\n")
        subscriber.ping()
        with Caller(one, "client").log_in("secret") as publisher:
            publisher.send(b"PUB a 2\r\nhi\r\n")
            publisher.sock.shutdown(socket.SHUT_WR)
            assert subscriber.until(b"hi\r\n").endswith(b"MSG a 1 2\r\nhi\r\n")
