"""Clients of the Unix socket have the rights, limits and services of those on the client port."""
import contextlib
import json
import os
import resource
import signal
import socket
import subprocess
import threading
import time

import pytest

import tls_peers
import tls_pki
from cluster import arrives, published, subscribe
from harness import PATIENCE_SECONDS, Client, expect_delivery, free_port, wait_for
from storage.store_client import StoreClient

PEER = f"unix:pid={os.getpid()},uid={os.geteuid()}"


def login(address, tls=None, **fields):
    """The client after its PONG, or None if the server refuses it."""
    client = Client(address, greet=False)
    client.read_info()
    with contextlib.suppress(EOFError, OSError):
        if tls:
            client.sock = tls.wrap_socket(client.sock)
        client.send(b"CONNECT %b\r\nPING\r\n" % json.dumps({"verbose": False, **fields}).encode())
        if client.line() == b"PONG":
            return client
    client.close()
    return None


def test_messages_in_both_directions(local, path):
    one = local()
    with Client(path) as near, Client(one.port) as far:
        for publisher, subscriber, subject in ((near, far, "out"), (far, near, "in")):
            subscribe(subscriber, subject, 1)
            payloads = [os.urandom(size) for size in (0, 1, 4097, 300_000, 1 << 20) * 3]
            for payload in payloads:
                published(publisher, subject, payload)
            for payload in payloads:
                subscriber.until(b"MSG %b 1 %d\r\n" % (subject.encode(), len(payload)))
                expect_delivery(subscriber.take(len(payload)) == payload, f"a message of {len(payload)} bytes")


def test_client_that_publishes_and_closes_unread_is_heard(local, path):
    one = local()
    with Client(one.port) as subscriber:
        subscribe(subscriber, "a", 1)
        one.signal(signal.SIGSTOP)  # so that even the INFO meets a closed socket
        with Client(path, greet=False) as hasty:
            hasty.send(b"CONNECT {}\r\n" + b"PUB a 1\r\nx\r\n" * 5000 + b"PUB a 4\r\nlast\r\n")
        one.signal(signal.SIGCONT)
        expect_delivery(subscriber.until(b"last\r\n").count(b"MSG a") == 5001, "all its messages")
    wait_for(lambda: one.json("/varz")["connections"] == 0, "its connection ends")


@pytest.mark.parametrize("half", [False, True])
def test_close_right_behind_the_last_bytes_is_noticed(local, path, half):
    one = local()
    with contextlib.ExitStack() as stack:
        for number in range(300):
            client = stack.enter_context(Client(path))
            published(client, "a", b"x" * (600_000 if number % 30 == 0 else 1))
            if half:
                client.sock.shutdown(socket.SHUT_WR)
            else:
                client.close()
        wait_for(lambda: one.json("/varz")["connections"] == 0, "all connections end")
    assert one.json("/varz")["in_msgs"] == 300


def test_peer_in_connz_and_log(local, path):
    one = local("-D")
    with Client(path) as client, Client(one.port):
        near, far = one.json("/connz")["connections"]
        assert (near["peer_pid"], near["peer_uid"], near["ip"], near["port"]) == (os.getpid(), os.geteuid(), "", 0)
        assert not {"peer_pid", "peer_uid"} & far.keys()
        client.close()
        [closed] = wait_for(lambda: one.json("/connz?state=closed")["connections"], "the closed connection")
    assert (closed["peer_pid"], closed["peer_uid"]) == (os.getpid(), os.geteuid())
    wait_for(lambda: f"{PEER} - cid:{near['cid']} - Client connection created" in one.log(), "the log line")


USERS = """authorization {timeout: 30, users: [
  {user: web, password: pw, allowed_connection_types: [WEBSOCKET]}
  {user: ann, password: %s, allowed_connection_types: [STANDARD], permissions {publish: "a", subscribe: "a"}}
]}"""


def test_restricted_user_and_reload(local, path):
    one = local(config=USERS % "pw")
    for fields in ({}, {"user": "ann", "pass": "wrong"}, {"user": "web", "pass": "pw"}):
        assert not login(path, **fields)
    with login(path, **{"user": "ann", "pass": "pw"}) as client:
        client.send(b"SUB b 1\r\nPUB b 0\r\n\r\nSUB a 2\r\nPUB a 0\r\n\r\n")
        assert client.until(b"MSG a 2 0").count(b"Permissions Violation") == 2
        one.reload(USERS % "new")
        client.until(b"Authorization Violation")
    assert login(path, **{"user": "ann", "pass": "new"})


@pytest.fixture(scope="module")
def pki():
    """The keys of a tls block, and a client's context with a certificate for CN=ann."""
    root = tls_pki.authority()
    ann = tls_pki.Cert(root, names=(), subject=tls_pki.common_name("ann"))
    return f"{tls_pki.pair(tls_pki.Cert(root))}, {tls_pki.trusting(root)}, timeout: 30", tls_peers.context(ann)


@pytest.mark.parametrize("more", ["", ", handshake_first: true"])
def test_no_tls_that_only_encrypts_and_no_proxy_header(local, path, pki, more):
    local(config=f"tls {{{pki[0]}{more}}}\nproxy_protocol: true")
    with Client(path) as client:
        assert not {"tls_required", "tls_available", "client_ip"} & client.info.keys()


def test_verify_holds_on_the_socket_from_the_reload_on(local, path, pki):
    keys, ann = pki
    one = local(config=f"tls {{{keys}}}")
    assert login(path)
    one.reload(f"tls {{{keys}, verify: true}}")
    assert not login(path)
    assert not login(path, tls_peers.context())
    assert login(path, ann)
    one.reload(f"tls {{{keys}}}")
    assert "tls_required" not in login(path).info


@pytest.mark.parametrize("more", ["", "allow_non_tls: true"])
def test_user_of_a_certificate_needs_it(local, path, pki, more):
    keys, ann = pki
    one = local(config=f'tls {{{keys}, verify_and_map: true}}\nauthorization {{users: [{{user: "CN=ann"}}]}}\n{more}')
    assert not login(path, user="CN=ann")
    with login(path, ann):
        [shown] = one.json("/connz?auth=1&user=CN%3Dann")["connections"]
        assert shown["peer_pid"] == os.getpid()


def test_pinned_certificates(local, path, pki):
    keys, ann = pki
    one = local(config=f"tls {{{keys}}}")
    with Client(path) as client:
        one.reload(f'tls {{{keys}, pinned_certs: ["{"0" * 64}"]}}')
        assert client.rest()[1]
    assert not login(path)
    assert not login(path, ann)


def test_max_connections_counts_both(local, path):
    one = local(config="max_connections: 2")
    with Client(path), Client(one.port):
        for address in (path, one.port):
            with Client(address, greet=False) as surplus:
                surplus.until(b"maximum connections exceeded")


def test_client_on_another_member(local, server, path):
    route = f"nats://127.0.0.1:{free_port()}"
    local("--cluster_name", "c", "--cluster", route)
    other = server("--cluster_name", "c", "--cluster", "nats://127.0.0.1:-1", "--routes", route)
    with Client(path) as near, Client(other.port) as far:
        subscribe(near, "in", 1)
        subscribe(far, "out", 1)
        arrives(near, far, "out")
        arrives(far, near, "in")
    with Client(path) as late:
        assert f"127.0.0.1:{other.port}" in late.info["connect_urls"]


def test_stream_survives_a_kill(local, path):
    one = local("-js", "-sd", "{dir}/js")
    with StoreClient(path) as client:
        client.add_stream("S")
        client.add_consumer("S", "c")
        for number in range(20):
            client.put("S.a", str(number))
    one.kill()
    one.start()
    with StoreClient(path) as client:
        expect_delivery([client.pull("S", "c").body for _ in range(20)] == [str(n) for n in range(20)], "the stream")


def test_thousands_of_idle_connections(local, path):
    one = local()
    count = min(3000, resource.getrlimit(resource.RLIMIT_NOFILE)[0] - 200)
    with contextlib.ExitStack() as stack:
        clients = [stack.enter_context(Client(path)) for _ in range(count)]
        for client in clients:
            subscribe(client, "all", 1)
        assert one.json("/varz")["connections"] == count
        published(clients[0], "all")
        for client in clients:
            client.until(b"MSG all 1 1\r\nx\r\n")
        assert one.end(PATIENCE_SECONDS) == 0


def test_out_of_descriptors(local, path):
    one = local(limits={resource.RLIMIT_NOFILE: 64})
    with Client(path) as early, contextlib.ExitStack() as stack:
        crowd = [stack.enter_context(Client(path, greet=False)) for _ in range(100)]
        wait_for(lambda: "Accept Error(accept unix: too many open files)" in one.log(), "the log line")
        early.ping()
        for client in crowd[:60]:
            client.close()
        crowd[60].read_info()
        for _ in range(60):
            stack.enter_context(Client(path, greet=False))
        assert one.end(PATIENCE_SECONDS) == 0
    assert not path.exists()


def flood(port, mebibytes):
    with Client(port) as publisher:
        for _ in range(mebibytes):
            published(publisher, "a", b"x" * (1 << 20))
        publisher.ping()


@pytest.mark.parametrize("config, reason", [
    ("max_pending: 2MB", "Pending Bytes"),
    ('write_deadline: "500ms"', "Write Deadline"),
    ('write_deadline: "500ms", write_timeout: retry', "Write Deadline"),
])
def test_reader_that_stops_is_closed(local, path, config, reason):
    one = local(config=config)
    with Client(path) as reader:
        subscribe(reader, "a", 1)
        flood(one.port, 8)
        [closed] = wait_for(lambda: [c for c in one.json("/connz?state=closed")["connections"] if "peer_pid" in c],
                            "the slow consumer is closed")
    assert closed["reason"] == f"Slow Consumer ({reason})"
    wait_for(lambda: PEER in one.get("/diagz").body, "the diagnosis names the process")


@pytest.mark.timing
@pytest.mark.parametrize("profile", ["balanced", "throughput"])
def test_slow_reader_stays_with_retry(local, path, profile):
    """It needs several deadlines to make room for one send."""
    one = local("--profile", profile, config='write_deadline: "1s", write_timeout: retry')
    with Client(path) as reader:
        subscribe(reader, "a", 1)
        publisher = threading.Thread(target=flood, args=(one.port, 4))
        publisher.start()
        for _ in range(70):
            assert reader.sock.recv(10_000)
            time.sleep(0.1)
        reader.ping()
        publisher.join()
    assert one.json("/varz")["slow_consumers"] == 0


def run(martlet, *words):
    done = subprocess.run([*martlet, *words], check=False, capture_output=True, text=True,
                          timeout=4 * PATIENCE_SECONDS)
    assert done.returncode == 0, done.stderr
    return done.stdout


def test_verbs(local, path, martlet, backend):
    one = local("--user", "ann", "--pass", "pw", "-js", "-sd", "{dir}/js")
    command = [*martlet, "--io-backend", backend, "--timeout", "30s", "-s", f"unix://ann:pw@{path}"]
    assert f"unix://{path}: " in run(command, "rtt")
    assert "account_info_response" in run(command, "req", "$JS.API.INFO", "")
    with subprocess.Popen([*command, "sub", "a", "--count", "1"], stdout=subprocess.PIPE, text=True) as sub:
        wait_for(lambda: one.json("/subsz?subs=1&test=a").get("subscriptions_list"), "the subscription")
        run(command, "pub", "a", "hello")
        assert "hello" in sub.communicate(timeout=PATIENCE_SECONDS)[0]
    one.end()
    refused = subprocess.run([*command, "pub", "a", "b"], check=False, capture_output=True, text=True,
                             timeout=PATIENCE_SECONDS)
    assert refused.returncode != 0 and f"connect to {path}: no such file" in refused.stderr


def test_verb_with_tls_flags_says_that_the_socket_has_no_tls(local, path, martlet):
    local()
    authority = tls_pki.bundle(tls_pki.authority())
    refused = subprocess.run([*martlet, "--tlsca", authority, "-s", f"unix://{path}", "pub", "a", "b"], check=False,
                             capture_output=True, text=True, timeout=PATIENCE_SECONDS)
    assert refused.returncode != 0 and "no TLS on this socket" in refused.stderr, refused.stderr


def test_verb_notices_a_close_right_behind_the_last_bytes(path, martlet, backend):
    with socket.socket(socket.AF_UNIX) as listener:
        listener.settimeout(PATIENCE_SECONDS)
        listener.bind(str(path))
        listener.listen()
        with subprocess.Popen([*martlet, "--io-backend", backend, "--timeout", "20s", "-s", f"unix://{path}",
                               "pub", "a", "b"], stderr=subprocess.PIPE, text=True) as verb:
            with listener.accept()[0] as sock:
                verb.send_signal(signal.SIGSTOP)
                os.waitpid(verb.pid, os.WUNTRACED)
                sock.sendall(b"-ERR 'Go Away'\r\n")
            verb.send_signal(signal.SIGCONT)
            assert "Go Away" in verb.communicate(timeout=PATIENCE_SECONDS)[1]


def test_bench_finds_the_server_and_compares(local, path, martlet):
    one = local()
    result = json.loads(run(martlet, "bench", "pubsub", "--msgs", "20000", "--no-limit", "--json", "-",
                            "-s", f"unix://{path}"))
    assert result["results"][0]["server"]["process"]["pid"] == one.pid
    compared = run(martlet, "bench", "compare", "-a", f"nats://127.0.0.1:{one.port}", "-b", f"unix://{path}",
                   "--run", "pubsub --msgs 20000", "--rounds", "2", "--tries", "1", "--json", "-")
    assert f"unix://{path}" in compared
