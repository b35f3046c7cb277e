"""`martlet config check`, `can-stop` and `doctor` agree with what a start does."""
import json
import pathlib
import resource
import socket
import subprocess

import pytest

from harness import Server, free_port, wait_for
from observed import diagnoses, start_cluster, wait_for_diagnosis
from replicated import accounts
from test_credentials import CA, SERVER_ONLY
from test_credentials import config as member_with_tls
from test_diagnoses import BASE, member, run
from tls_pki import DAY, Cert, pair

STORE = 'jetstream { store_dir: "{dir}/store" }\n'


def command(martlet, *words, **options):
    done = subprocess.run([*martlet, *map(str, words)], capture_output=True, text=True, check=False, **options)
    return done.returncode, done.stdout + done.stderr


@pytest.fixture
def verdicts(server_command, martlet, tmp_path):
    """For a file: the status and the output of `config check`, and whether a server starts."""
    def both(text):
        file = tmp_path / "a.conf"
        file.write_text("listen: 127.0.0.1:-1\n" + text.replace("{dir}", str(tmp_path)))
        before = set(tmp_path.rglob("*"))
        status, output = command(martlet, "config", "check", file)
        assert set(tmp_path.rglob("*")) == before, "the check has changed something"
        try:
            with Server(server_command, ["-c", file], port=None, wait=False) as one:
                wait_for(lambda: not one.alive() or "Server is ready" in one.log(), "its start")
                return status, output, one.alive()
        except RuntimeError:
            return status, output, False
    return both


@pytest.mark.parametrize(("text", "words"), [
    ('jetstream { store_dir: "{dir}/plain/store" }', "not a directory"),
    ('jetstream { store_dir: "{dir}/future" }', "has format"),
    ('log_file: "{dir}/missing/log"', "log_file"),
    ('log_file: "{dir}"', "is a directory"),
    (STORE + 'log_file: "{dir}/store/log"', "log_file"),
    ('pid_file: "{dir}/missing/pid"', "pid_file"),
    ('unix_socket { path: "{dir}/plain" }', "in the way"),
    ('unix_socket { path: "{dir}/missing/s" }', "unix_socket"),
    ("cluster { listen: 127.0.0.1:TAKEN }", "cluster port"),
    ("leafnodes { listen: 127.0.0.1:TAKEN }", "port for leaf nodes"),
    ("websocket { listen: 127.0.0.1:TAKEN, no_tls: true }", "WebSocket port"),
    ("http: 127.0.0.1:FREE\ncluster { listen: 127.0.0.1:FREE }", "also the monitoring port"),
])
def test_what_stops_a_start_fails_the_check(verdicts, tmp_path, text, words):
    (tmp_path / "plain").touch()
    (tmp_path / "future/martlet").mkdir(parents=True)
    (tmp_path / "future/martlet/format").write_text("99\n")
    with socket.create_server(("127.0.0.1", 0)) as taken:
        text = text.replace("TAKEN", str(taken.getsockname()[1])).replace("FREE", str(free_port()))
        status, output, starts = verdicts(text)
    assert (status, starts) == (1, False) and words in output, output


@pytest.mark.parametrize(("text", "wanted", "words"), [
    ('jetstream { store_dir: "{dir}/new/deep" }', 0, ""),
    (STORE + 'pid_file: "{dir}/store/pid"', 0, ""),
    ("max_connections: 2000000000", 2, "file descriptors"),
    (f"tls {{ {pair(Cert(valid=(-2 * DAY, -DAY)))} }}", 2, "has expired"),
    (member_with_tls(-1, certificate=Cert(CA, SERVER_ONLY)), 2, "clientAuth"),
    (member_with_tls(-1, [free_port()], login="password: new"), 2, "no URL in cluster.routes"),
], ids=["new store", "pid in store", "descriptors", "expired", "clientAuth", "route password"])
def test_what_does_not_stop_a_start_is_at_most_a_warning(verdicts, text, wanted, words):
    status, output, starts = verdicts(text)
    assert (status, starts) == (wanted, True) and words in output, output


def test_a_low_limit_of_descriptors_passes_with_the_default_of_max_connections(martlet, tmp_path):
    (tmp_path / "a.conf").write_text("listen: 127.0.0.1:-1")
    status, output = command(martlet, "config", "check", tmp_path / "a.conf",
                             preexec_fn=lambda: resource.setrlimit(resource.RLIMIT_NOFILE, (1000, 1000)))
    assert status == 0 and "note: max_connections" in output


def test_a_store_or_pid_file_in_use_and_a_wrong_key(server, verdicts, tmp_path):
    def store(key):
        return f'jetstream {{ store_dir: "{tmp_path}/store"\n{key} }}\n'
    pid = f'pid_file: "{tmp_path}/pid"\n'
    one = server(config=store("key: right") + pid)
    for text, words in ((store("key: right"), "another server uses"), (pid, "still running")):
        status, output, starts = verdicts(text)
        assert (status, starts) == (1, False) and words in output
    one.end()
    for key, wanted in (("key: wrong", 1), ("key: right", 0), ("key: new, prev_key: right", 0)):
        status, output, starts = verdicts(store(key))
        assert (status, starts) == (wanted, not wanted), output


def test_the_store_of_a_member_needs_its_cluster_block(server_command, martlet):
    cluster = start_cluster(server_command)
    try:
        one = cluster.members[0]
        one.kill()
        wait_for(lambda: command(martlet, "config", "check", one.config_path)[0] != 1, "its ports")
        one.configure("listen: 127.0.0.1:-1\n" + STORE)
        status, output = command(martlet, "config", "check", one.config_path)
        assert status == 1 and "no cluster block" in output
    finally:
        cluster.stop()


@pytest.mark.parametrize(("change", "words"), [
    (STORE + "SECRET: 1", "its file has an error"),
    (STORE + 'log_file: "{dir}/missing/log"', "log_file"),
    (STORE + "cluster { listen: 127.0.0.1:TAKEN }", "address already in use"),
    (STORE.replace("/store", "/other"), "without its streams"),
])
def test_can_stop_checks_the_file_on_the_disk(server, martlet, change, words):
    own = f'http: 127.0.0.1:{free_port()}\npid_file: "{{dir}}/pid"\nunix_socket {{ path: "{{dir}}/s" }}\n' + accounts()
    one = server(config=own + STORE)
    assert run(martlet, "can-stop", one, "--wait", "30s")[0] == 0
    with socket.create_server(("127.0.0.1", 0)) as taken:
        one.configure(own + change.replace("TAKEN", str(taken.getsockname()[1])))
        status, output = run(martlet, "can-stop", one, "--wait", "30s")
        assert status == 4 and words in output and "SECRET" not in output
        assert command(martlet, "can-stop", "--wait", "30s", "-s", f"nats://sys:sys@127.0.0.1:{one.port}")[0] == 4
    assert run(martlet, "can-stop", one, "--ignore-restart")[0] == 0
    if "SECRET" in change:
        wait_for(lambda: "SECRET" in one.log(), "the error in the log")
    one.configure(own + STORE + "max_pending: 8MB")  # a reload would refuse it
    assert run(martlet, "can-stop", one, "--wait", "30s")[0] == 0


def test_a_file_that_is_gone_and_askers_that_leave(server):
    one = server(config=BASE)
    pathlib.Path(one.config_path).unlink()
    for _ in range(40):
        with socket.create_connection(("127.0.0.1", one.monitor_port)) as asker:
            asker.sendall(b"GET /diagz?restart=true HTTP/1.1\r\nHost: a\r\n\r\n")

    def kinds():
        reply = one.get("/diagz?restart=true")
        return reply.status == 200 and [reason["kind"] for reason in json.loads(reply.body)["restart_reasons"]]
    wait_for(lambda: kinds() == ["start"], "the reason")
    assert "restart_reasons" not in one.json("/diagz")


@pytest.fixture
def from_one_seed(server):
    port = free_port()
    all_three = [server(config=BASE + member(f"n{number}", free_port() if number else port, [port]))
                 for number in range(3)]
    for one in all_three:
        wait_for(lambda one=one: one.json("/routez")["num_routes"] == 8, "the routes")
    return all_three


def test_can_stop_waits_for_the_only_seed(from_one_seed, martlet):
    seed, second, _ = from_one_seed
    assert [run(martlet, "can-stop", one, "--wait", "30s")[0] for one in (seed, second)] == [0, 0]
    seed.kill()
    wait_for_diagnosis(second, "missing_route")
    status, output = run(martlet, "can-stop", second)
    assert status == 2 and "All servers in cluster.routes are down" in output
    seed.start()
    assert run(martlet, "can-stop", second, "--wait", "30s")[0] == 0


@pytest.mark.parametrize("end", [Server.end, Server.kill])
def test_a_server_that_has_left_does_not_fail_the_diagnosis(from_one_seed, martlet, end):
    seed, second, third = from_one_seed
    end(third)
    for one in (seed, second):
        wait_for(lambda one=one: one.json("/routez")["num_routes"] == 4, "the routes close")
        wait_for(lambda one=one: run(martlet, "diagnose", one)[0] == 0, lambda one=one: str(one.json("/diagz")))
    assert {found["severity"] for one in (seed, second) for found in diagnoses(one, "missing_route")} <= {"info"}


@pytest.mark.parametrize(("text", "warned"), [
    ("", {"login"}),
    ("host: 127.0.0.1", set()),
    ("accounts { S { users: [{user: s, password: s}] } }\nsystem_account: S", {"login"}),
    (accounts() + "no_auth_user: app\njetstream { store_dir: /srv/a }", {"login"}),
    (accounts() + "jetstream {}", {"store"}),
    (accounts() + "jetstream { store_dir: /tmp/a }\ncluster { name: C, port: 6222 }", {"store", "name"}),
    (accounts() + "server_name: a\njetstream { store_dir: /srv/a }\ncluster { name: C, port: 6222 }", set()),
])
def test_the_doctor_knows_the_checklist(martlet, tmp_path, text, warned):
    (tmp_path / "a.conf").write_text(text + "\nmax_payload: 1MB")
    status, output = command(martlet, "doctor", "-c", tmp_path / "a.conf", "--only", "config", "--json")
    checks = json.loads(output)["checks"]
    assert {one["id"].removeprefix("config.") for one in checks if one["state"] == "warn"} == warned
    assert status == (2 if warned else 0)
