"""Handshakes and logins get their share of the CPU, and a wave of clients holds up no route."""
import contextlib
import os
import pathlib
import select
import socket
import ssl
import time

import pytest

from harness import free_port, wait_for
from pauses import stopped
from tls_peers import TlsServer, context
from tls_pki import Cert, authority, pair, rsa_key, trusting

ROOT = authority()
HASH = "$2a$04$abcdefghijklmnopqrstuu2r9OfJnfCsdneAXAGHnS4UpFFP8WIrW"  # of "secret"


def test_no_thread_stands_behind_other_programs(server_command):
    login = f'authorization {{user: a, password: "{HASH}", timeout: 30}}'
    with TlsServer(server_command, pair(Cert()), login, clustered=False) as one:
        assert one.accepts(context(), request=b'CONNECT {"verbose":false,"user":"a","pass":"secret"}\r\nPING\r\n')
        threads = {(path / "comm").read_text().strip(): int(path.name)
                   for path in pathlib.Path(f"/proc/{one.pid}/task").iterdir()}
        for name in ("handshakes", "logins"):
            assert os.getpriority(os.PRIO_PROCESS, threads[name]) == os.getpriority(os.PRIO_PROCESS, one.pid)
            assert os.sched_getscheduler(threads[name]) == os.SCHED_BATCH


def client_hello():
    output = ssl.MemoryBIO()
    with contextlib.suppress(ssl.SSLWantReadError):
        context().wrap_bio(ssl.MemoryBIO(), output).do_handshake()
    return output.read()


def test_a_hello_that_waits_to_be_read_gets_no_plain_info(server_command):
    hello, window = client_hello(), 0.8
    with (TlsServer(server_command, f'{pair(Cert())}, handshake_first: "{window}s"', clustered=False,
                    cpus=[min(os.sched_getaffinity(0))]) as one, contextlib.ExitStack() as stack):
        idle, begin = one.fds(), time.monotonic()
        # More than a shard reads in one turn.
        wave = [stack.enter_context(socket.create_connection(("127.0.0.1", one.port), 30)) for _ in range(300)]
        wait_for(lambda: one.fds() >= idle + len(wave) - 1, "the connections are accepted")
        with stopped(one):
            if time.monotonic() - begin > 0.9 * window:
                pytest.skip("the machine is too slow to connect the wave within the window")
            for sock in wave:
                sock.sendall(hello)
            time.sleep(window)
        assert [sock.recv(1) for sock in wave] == [b"\x16"] * len(wave)  # a handshake record


@pytest.mark.parametrize("kind", ["client", "leaf"])
def test_auto_waits_50_ms_for_a_hello(server_command, kind):
    keys, leaves = f"{pair(Cert())}, handshake_first: auto", free_port()
    with TlsServer(server_command, keys, f"leafnodes {{listen: 127.0.0.1:{leaves}, tls {{{keys}}}}}",
                   clustered=False) as one:
        wait_for(lambda: "Server is ready" in one.log(), "all listeners")
        for _ in range(20):
            begin = time.monotonic()
            with socket.create_connection(("127.0.0.1", leaves if kind == "leaf" else one.port), 30) as sock:
                assert sock.recv(4) == b"INFO"
                # Load can only lengthen this. Timers count whole milliseconds.
                assert time.monotonic() - begin > 0.048


def test_a_route_and_a_connected_client_pass_a_wave(server_command):
    hello = client_hello()
    keys = f"{pair(Cert(ROOT, key=rsa_key(3072)))}, {trusting(ROOT)}"
    with (TlsServer(server_command, keys, cpus=[min(os.sched_getaffinity(0))]) as one, select.epoll() as answers,
          contextlib.ExitStack() as stack):
        route, connected = stack.enter_context(one.dial("route")), stack.enter_context(one.connect(context()))
        wave = [stack.enter_context(one.dial()) for _ in range(200)]
        # The kernel keeps the order of the answers, however late this test looks.
        with stopped(one):
            for sock in [*wave, route, connected]:
                answers.register(sock, select.EPOLLIN | select.EPOLLONESHOT)
                sock.sendall(b"PING\r\n" if sock is connected else hello)
        order = []
        while not {route.fileno(), connected.fileno()} <= set(order):
            events = answers.poll(30)
            assert events
            order += [fd for fd, _ in events]
        assert max(order.index(route.fileno()), order.index(connected.fileno())) < 150
