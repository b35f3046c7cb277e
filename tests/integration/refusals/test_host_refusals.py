"""The host refuses a ring, a thread, a descriptor or a mapping: the server serves correctly, or ends with the cause."""
import contextlib
import itertools
import json
import os
import pathlib
import re
import resource
import signal
import socket
import ssl
import subprocess

import pytest

import tls_pki
from account_user import User
from harness import Client, wait_for
from upgrades import real_program, script, upgrade

HASH = "$2a$04$abcdefghijklmnopqrstuu2r9OfJnfCsdneAXAGHnS4UpFFP8WIrW"  # of "secret"
CAUSES = {"thread": "cannot start a thread", "descriptor": "too many open files", "mapping": "memory"}
FOR_EVER = 10**9


@pytest.fixture
def faults():
    library = os.environ.get("MARTLET_HOST_FAULTS") or pytest.skip("needs MARTLET_HOST_FAULTS")
    return lambda **settings: {"LD_PRELOAD": library, **{key.upper(): str(value) for key, value in settings.items()}}


@pytest.fixture
def config(tmp_path):
    certificate = tls_pki.Cert()
    (tmp_path / "pem").write_bytes(certificate.pem + certificate.key_pem())
    return f"""shards: 3, http: "127.0.0.1:-1", allow_non_tls: true, jetstream {{store_dir: "{{dir}}"}}
               tls {{cert_file: "{tmp_path}/pem", key_file: "{tmp_path}/pem", timeout: 30}}
               authorization {{user: a, password: "{HASH}", timeout: 30}}"""


def log_in(server):
    return User(server, "a", **{"pass": "secret"}).subscribe("inbox")


def ask(client, subject, body=b""):
    client.publish(subject, body, "inbox")
    answer = json.loads(client.next().body)
    assert "error" not in answer, (subject, answer)
    return answer


def add_stream(client, name):
    ask(client, "$JS.API.STREAM.CREATE." + name, json.dumps({"name": name}).encode())


def use_everything(server, client):
    add_stream(client, "S")
    assert ask(client, "S")["seq"] == 1
    ask(client, "$JS.API.STREAM.DELETE.S")
    with contextlib.ExitStack() as stack:
        others = [stack.enter_context(log_in(server)).subscribe("all", 2) for _ in range(3)]
        client.publish("all")
        assert [other.next().subject for other in others] == ["all"] * 3
    with Client(server.port, greet=False) as secure:
        secure.read_info()
        context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
        context.check_hostname, context.verify_mode = False, ssl.CERT_NONE
        context.wrap_socket(secure.sock).close()
    assert server.json("/healthz") == {"status": "ok"}


def backends(server):
    found = set()
    for fd in pathlib.Path(f"/proc/{server.pid}/fd").iterdir():
        with contextlib.suppress(FileNotFoundError):
            found.add(os.readlink(fd))
    return found & {"anon_inode:[io_uring]", "anon_inode:[eventpoll]"}


@pytest.mark.parametrize(("kind", "io", "lasts"), [
    ("ring", "auto", False), ("ring", "auto", True), ("thread", "auto", False), ("thread", "epoll", True),
    ("descriptor", "auto", False), ("descriptor", "epoll", False), ("mapping", "auto", False),
    ("mapping", "epoll", True)])
def test_each_request_from_the_start_to_the_end(server, faults, config, kind, io, lasts):
    for number in itertools.count(1):
        env = faults(refuse_kind=kind, refuse_first=number, refuse_last=FOR_EVER if lasts else number)
        with server("--io_backend", io, config=config, env=env, wait=False) as one:
            try:
                one.wait_ready()
                assert len(backends(one)) == 1 or one.wait() == 1, one.log()
                with log_in(one) as client:
                    use_everything(one, client)
                assert os.getpriority(os.PRIO_PROCESS, one.pid) == os.getpriority(os.PRIO_PROCESS, 0)
                one.signal(signal.SIGTERM)
            except (RuntimeError, EOFError, OSError):
                assert one.wait() == 1, one.log()
            if one.wait() != 0:
                assert one.status() == 1 and CAUSES[kind] in one.log().split("REFUSED", 1)[1].lower(), one.log()
                assert kind == "mapping" or "Server is ready" not in one.log(), one.log()
            if "REFUSED" not in one.log():
                break
    assert number > 1


@pytest.mark.parametrize("kind", ["ring", "thread", "descriptor", "mapping"])
def test_each_request_of_a_new_binary(server, faults, config, kind):
    """It takes over, or the previous one returns. Only a lack of memory after that ends the server."""
    for number in itertools.count(1):
        env = faults(refuse_kind=kind, refuse_first=number, refuse_last=number, refuse_role="take")
        with server(config=config, env=env) as one, log_in(one) as client:
            done = one.upgrade()
            try:
                use_everything(one, client)
                assert done.returncode == 0 or "the previous binary serves again" in done.stderr, done.stderr
            except (EOFError, OSError):
                assert kind == "mapping" and one.wait() == 1 and "out of memory" in one.log(), one.log()
            if "REFUSED" not in one.log():
                break
    assert number > 1


@pytest.mark.skipif(os.geteuid() != 0, reason="needs root, to be a user that the limit applies to")
def test_streams_need_no_further_thread_of_the_server_or_the_kernel(server, server_command, backend):
    user = 60000 + os.getpid() % 5000
    as_user = ["setpriv", f"--reuid={user}", "--inh-caps=+dac_override", "--ambient-caps=+dac_override"]
    one = server("--io_backend", backend, "-js", "-sd", "{dir}", command=as_user + server_command)
    subprocess.run([*as_user, "prlimit", f"--pid={one.pid}", "--nproc=1"], check=True)
    with User(one).subscribe("inbox") as client:
        for name in "ST":
            add_stream(client, name)
        for _ in range(20):  # more than a file of the journal
            for _ in range(32):
                client.publish("S", b"x" * 65536)
            ask(client, "S")
        ask(client, "$JS.API.STREAM.DELETE.T")
    one.kill()
    one.start()
    assert ask(User(one).subscribe("inbox"), "S")["seq"] == 20 * 33 + 1
    assert "[ERR]" not in one.log()


def test_new_connections_do_not_keep_the_descriptors_of_the_store(server, faults, backend):
    one = server("--io_backend", backend, "--shards", "1", "-js", "-sd", "{dir}", env=faults(slow_reopen=1),
                 limits={resource.RLIMIT_NOFILE: 64})
    with User(one).subscribe("inbox") as client, contextlib.ExitStack() as others:
        for _ in range(100):
            others.enter_context(socket.create_connection(("127.0.0.1", one.port)))
        wait_for(lambda: "too many open files" in one.log(), "clients use up the descriptors")
        for name in "ABCDEF":
            add_stream(client, name)
            assert ask(client, name)["seq"] == 1
    assert "JetStream cannot" not in one.log()


def test_a_shutdown_gives_up_on_a_store_that_hangs(server, faults, tmp_path):
    one = server("--io_backend", "epoll", "-js", "-sd", "{dir}", env=faults(hang_file=tmp_path / "hang"))
    with User(one).subscribe("inbox") as client:
        add_stream(client, "S")
        ask(client, "S", b"kept")
        (tmp_path / "hang").touch()
        client.publish("S")
        wait_for(lambda: "HANGS" in one.log(), "the write")
    one.signal(signal.SIGTERM)
    assert one.wait(90) == 1
    assert re.search(r"\[FTL\] JetStream's disk has not answered", one.log())
    (tmp_path / "hang").unlink()
    one.start()
    assert ask(User(one).subscribe("inbox"), "$JS.API.STREAM.MSG.GET.S", b'{"seq":1}')["message"]["data"] == "a2VwdA=="


def test_a_shutdown_gives_up_on_another_file_that_hangs(server, faults, tmp_path):
    one = server("-P", "{dir}/pid", env=faults(hang_file=tmp_path / "hang", short_timers=1))
    (tmp_path / "hang").touch()
    one.signal(signal.SIGTERM)
    assert one.wait() == 1 and "the shutdown has not finished" in one.log()


def test_an_upgrade_and_a_rollback_need_no_execveat(server, server_command, faults):
    for refusal in ({}, {"refuse_kind": "thread", "refuse_first": 1, "refuse_last": 99, "refuse_role": "take"}):
        one = server(config="", own_binary=True, env=faults(no_execveat=1, **refusal))
        user = User(one)
        one.install(real_program(server_command))
        assert (one.upgrade().returncode == 0) == one.runs_installed_binary() == (not refusal)
        user.ping()


def test_an_upgrade_ends_with_the_cause_if_both_binaries_hang(server, server_command, faults, tmp_path):
    one = server(config="", own_binary=True, env=faults(short_timers=1))
    log = tmp_path / "log"
    one.configure(f'log_file: "{log}"')
    assert one.upgrade("reload_wait").returncode == 0
    run = f'exec {real_program(server_command)} "$@"'
    one.install(script(run, f"rm {log}; mkfifo {log}; {run}"))
    assert "the server has ended" in one.upgrade().stderr
    assert one.wait() == 1 and "the previous binary has not taken over in time" in one.log()


@pytest.mark.parametrize("mebibytes", [800, 1100, 1200])
def test_the_index_leaves_room_in_a_limited_address_space(server, mebibytes):
    one = server("-js", "-sd", "{dir}/js", "--shards", 3, limits={resource.RLIMIT_AS: mebibytes << 20})
    with User(one).subscribe("inbox") as client:
        add_stream(client, "S")
        upgrade(one)
        assert ask(client, "S")["seq"] == 1


def test_a_kernel_for_thousands_of_cpus(server, faults):
    one = server("-m", "-1", env=faults(possible_cpus=8192))
    assert one.json("/varz")["cores"] == len(os.sched_getaffinity(0))
