"""`allow_when_ca_unreachable` admits nobody because of the server's own overload."""
import concurrent.futures
import contextlib
import os
import queue
import resource
import signal
import socket
import ssl
import threading
import time

import pytest

from harness import CONNECT, PATIENCE_SECONDS, wait_for
from ocsp_responder import ALLOW, DOWN, GOOD, PATIENT, REVOKED, SILENT, Handler, Responder, start
from tls_peers import context, read_line
from upgrades import upgrade

LENIENT = f"{PATIENT}, {ALLOW}"
WAVE = 40


class Gate:
    """Holds the requests of a responder."""

    def __init__(self):
        self.held, self.opened = [], threading.Event()

    def __call__(self, request):
        self.held.append(request)
        self.opened.wait(PATIENCE_SECONDS)
        request.answer()


@pytest.fixture
def pool():
    with concurrent.futures.ThreadPoolExecutor(WAVE) as threads:
        yield threads


def test_a_wave_admits_exactly_the_good(server_command, pool):
    gate = Gate()
    with Responder(gate) as responder, start(server_command, LENIENT) as one:
        threads = len(os.listdir(f"/proc/{one.pid}/task"))
        good = [number % 4 > 0 for number in range(WAVE)]
        results = pool.map(one.accepts, [context(responder.issue(GOOD if is_good else REVOKED)) for is_good in good])
        wait_for(lambda: len(gate.held) == WAVE, lambda: f"{len(gate.held)} requests")
        gate.opened.set()
        assert list(results) == good
        wait_for(lambda: len(os.listdir(f"/proc/{one.pid}/task")) < threads + 16, "the end of the idle threads")


def test_nobody_beyond_the_thread_limit_is_admitted_without_a_request(server_command, pool):
    limits = {resource.RLIMIT_AS: 4 << 30}  # which leaves 16 threads for a responder
    with (Responder() as responder,
          start(server_command, f"ca_timeout: 1, {ALLOW}", "shards: 1", limits=limits) as one):
        assert all(pool.map(one.accepts, [context(responder.issue(SILENT))] * WAVE))
        wait_for(lambda: len(responder.asked) == WAVE, lambda: f"{len(responder.asked)} requests")


def test_a_responder_that_answers_others_is_not_down(server_command, pool):
    gate = Gate()
    with Responder(gate) as responder, start(server_command, LENIENT) as one:
        unlucky = pool.submit(one.accepts, context(responder.issue(DOWN)))
        wait_for(lambda: gate.held, "the request")
        responder.gateway = Handler.answer
        assert one.accepts(context(responder.issue()))
        gate.opened.set()
        assert not unlucky.result()


def test_a_pause_of_the_server_is_not_charged_to_the_responder(server_command):
    def gateway(request):
        if request.path.startswith("/moved/"):
            return request.answer()
        os.kill(one.pid, signal.SIGSTOP)
        request.refuse(302, f"Location: /moved{request.path}\r\n")
        time.sleep(4.2)
        return os.kill(one.pid, signal.SIGCONT)

    with Responder(gateway) as responder, start(server_command, f"ca_timeout: 4, {ALLOW}") as one:
        assert not one.accepts(context(responder.issue(REVOKED)))
        wait_for(lambda: "with CA status [revoked]" in one.log(), one.log)


@pytest.mark.parametrize("origin", ["http://127.0.0.1", "http://localhost", "https://127.0.0.1"])
def test_the_descriptor_limit_is_no_outage(server_command, origin):
    with Responder() as responder, start(server_command, LENIENT) as one:
        assert one.accepts(context(responder.issue()))
        responder.url = f"{origin}:{responder.server_port}"
        sock, answer = one.dial(), b""
        limits = resource.prlimit(one.pid, resource.RLIMIT_NOFILE)
        resource.prlimit(one.pid, resource.RLIMIT_NOFILE, (3, limits[1]))
        with (contextlib.suppress(ssl.SSLError, ConnectionError),
              context(responder.issue(REVOKED)).wrap_socket(sock) as secured):
            secured.sendall(CONNECT + b"PING\r\n")
            answer = read_line(secured)
        resource.prlimit(one.pid, resource.RLIMIT_NOFILE, limits)
        assert answer == b""
        wait_for(lambda: "too many open files" in one.log() and "may be reachable so rejecting" in one.log(), one.log)


def test_a_refused_port_costs_no_wait(server_command):
    with Responder() as responder, socket.socket() as closed, start(server_command, f"ca_timeout: 300, {ALLOW}") as one:
        closed.bind(("127.0.0.1", 0))
        responder.url = f"http://127.0.0.1:{closed.getsockname()[1]}"
        assert one.accepts(context(responder.issue()))
        wait_for(lambda: "connection refused" in one.log(), one.log)


def test_an_upgrade_ends_a_request_and_admits_nobody(server_command, pool):
    events = queue.Queue()

    def gateway(request):
        events.put("asked")
        events.put(request.rfile.read())

    with (Responder(gateway) as responder,
          start(server_command, f"ca_timeout: 300, {ALLOW}", "lame_duck_grace_period: 50ms", own_binary=True) as one):
        attempt = pool.submit(one.accepts, context(responder.issue(REVOKED)))
        assert events.get(timeout=PATIENCE_SECONDS) == "asked"
        upgrade(one)
        assert events.get(timeout=PATIENCE_SECONDS) == b"" and not attempt.result()
