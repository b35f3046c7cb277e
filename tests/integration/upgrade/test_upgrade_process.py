"""The command, the check of the new binary, the way back, and what the process keeps."""
import concurrent.futures
import os
import pathlib
import re
import resource
import signal
import socket
import stat
import subprocess

import pytest

import tls_pki
from account_user import User
from harness import Client, wait_for
from server_process import install
from upgrades import descriptors, faulty, real_program, refusal, script, upgrade, waiting


@pytest.fixture
def program(server_command):
    return real_program(server_command)


@pytest.fixture
def running(server):
    return lambda *flags, **options: server("-m", "-1", *flags, **{"config": "", "own_binary": True, **options})


def check_serves(client):
    client.publish("own", b"still here")
    assert [message.body for message in client.received()] == [b"still here"]


def test_the_process_stays_the_same_and_runs_the_new_file(running, program, backend):
    one = running("--io_backend", backend, "-P", "{dir}/pid", "--user", "a", "--pass", "p")
    client = User(one, "a").subscribe("own")
    proc = pathlib.Path(f"/proc/{one.pid}")

    def facts():
        varz = one.json("/varz")
        return ([varz[key] for key in ("server_id", "port", "http_port", "total_connections")], varz["start"][:19],
                [(proc / name).read_text() for name in ("cmdline", "comm")], os.sched_getaffinity(one.pid),
                pathlib.Path(one.dir, "pid").read_text(), one.ports())

    before = facts()
    assert "\0--pass\0x\0" in before[2][0]
    one.install(program)
    assert "clients: 1 stay, 0 reconnect" in upgrade(one, "upgrade_check")
    assert not one.runs_installed_binary()
    assert "clients: 1 stay, 0 reconnect" in upgrade(one)
    assert one.runs_installed_binary()
    assert facts() == before
    check_serves(client)
    check_serves(User(one, "a").subscribe("own"))
    assert one.end() == 0
    assert not pathlib.Path(one.dir, "pid").exists() and not list(pathlib.Path(one.dir).glob("*.ports"))


def test_no_descriptor_is_left_over_or_inherited_by_the_next_exec(server, backend):
    one = server("--io_backend", backend, "-js", "-sd", "{dir}", "-P", "{dir}/pid")
    with Client(one.port):
        upgrade(one)
        wait_for(lambda: "JetStream serves again" in one.log(), "the streams")
        before = descriptors(one)
        for _ in range(3):
            upgrade(one)
        wait_for(lambda: descriptors(one) <= before, lambda: f"{descriptors(one)} descriptors after {before}")
        for info in pathlib.Path(f"/proc/{one.pid}/fdinfo").iterdir():
            flags = int(info.read_text().split("flags:")[1].split()[0], 8)
            assert int(info.name) <= 2 or flags & os.O_CLOEXEC, os.readlink(f"/proc/{one.pid}/fd/{info.name}")


def test_a_symbolic_link_is_followed_anew(server, server_command, program, tmp_path):
    for version in "12":
        install(program, tmp_path / version)
    (tmp_path / "nats-server").symlink_to("1")
    one = server(command=[str(tmp_path / "nats-server"), *server_command[1:]])
    for version in "21":
        (tmp_path / "nats-server").unlink()
        (tmp_path / "nats-server").symlink_to(version)
        upgrade(one)
        assert os.readlink(f"/proc/{one.pid}/exe") == str(tmp_path / version)
        assert pathlib.Path(f"/proc/{one.pid}/comm").read_text() == "nats-server\n"


def test_a_binary_that_cannot_take_over_leaves_the_server_alone(running, program, reference_command):
    one = running()
    client = User(one).subscribe("own")
    with open(program, "rb") as file:
        beginning = file.read(200_000)
    for broken, reason in [
            (b"", "exec format error"), (beginning[:40], "exec format error"), (beginning, "crashed|cannot"),
            (script("kill -SEGV $$", ":"), "has crashed with signal 11"),
            (script("echo it has format 9; exit 1", ":"), "cannot take over: it has format 9"),
            (script("echo martlet can take over: 0.3.0", ":"), "is Martlet 0.3.0, and this release goes back only to"),
            (reference_command[0], "does not support upgrades in place: nats-server: v2")]:
        one.install(broken)
        for action in ("upgrade_check", "upgrade"):
            error = refusal(one, action)
            assert any(words in error for words in reason.split("|")), error
        check_serves(client)
    one.install(program)
    os.chmod(one.binary, 0o644)
    assert "permission denied" in refusal(one)
    os.unlink(one.binary)
    assert "no such file or directory" in refusal(one)
    one.install(program)
    upgrade(one)
    check_serves(client)


@pytest.mark.parametrize(("config", "reason"), [
    ("max_payload: [", "[Pp]arse error"), ("no_such_key: 1", "no_such_key"), ("server_name: other", "not supported")])
def test_a_file_that_cannot_be_reloaded_is_refused(running, config, reason):
    one = running()
    client = User(one).subscribe("own")
    one.configure(config)
    assert re.search(f"the configuration cannot be reloaded.*{reason}", refusal(one), re.DOTALL)
    check_serves(client)


def test_the_running_settings_are_those_of_the_last_reload(running):
    one = running()
    included = pathlib.Path(one.dir, "users.conf")
    included.write_text("authorization {user: a, password: p}")
    one.reload("include users.conf")
    client = User(one, "a").subscribe("own")
    included.unlink()
    one.configure("authorization {user: a, password: p}, max_payload: 1000")
    upgrade(one)
    check_serves(client)
    assert one.json("/varz")["max_payload"] == 1000


def test_certificates_that_are_gone_are_no_obstacle(running, tmp_path):
    certificate = tls_pki.Cert()
    folder = tmp_path / "first"
    folder.mkdir()
    (folder / "cert").write_bytes(certificate.pem)
    (folder / "key").write_bytes(certificate.key_pem())
    block = 'tls {{cert_file: "{0}/cert", key_file: "{0}/key"}}'
    one = running(config=block.format(folder))
    one.configure(block.format(folder.rename(tmp_path / "second")))
    assert "still the previous one" not in upgrade(one)


def test_a_store_of_a_later_format_is_refused(running):
    one = running("-js", "-sd", "{dir}")
    pathlib.Path(one.dir, "martlet/format").write_text("11\n")
    assert 'has format "11", which this version cannot read' in refusal(one)
    check_serves(User(one).subscribe("own"))


def test_a_limit_on_file_sizes_is_refused_in_advance(running):
    one = running(limits={resource.RLIMIT_FSIZE: 1 << 29}, own_binary=False)
    assert "ulimit -f" in refusal(one)


@pytest.mark.parametrize(("kind", "reason"), [
    (int(signal.SIGSEGV), "it has crashed"), (int(signal.SIGURG), "it has not taken over in time"),
    ("throw", "it has aborted")])
def test_the_previous_binary_returns_after_a_failure_past_the_exec(running, program, fault, kind, reason):
    one = running("-js", "-sd", "{dir}")
    client = User(one).subscribe("own")
    first = os.stat(one.binary)
    one.install(faulty(program, fault, kind))
    client.send(b"PUB own 6\r\nhal")
    assert f"the previous binary serves again: {reason}" in refusal(one)
    assert os.path.samestat(first, os.stat(f"/proc/{one.pid}/exe"))
    client.send(b"ves\r\n")
    assert client.next().body == b"halves"
    one.install(script(*[f'unset LD_PRELOAD; exec {program} "$@"'] * 2))
    upgrade(one)
    check_serves(client)


def test_a_binary_that_is_overwritten_after_its_check_is_not_run(running, program):
    one = running()
    client = User(one).subscribe("own")
    one.install(script(f'echo exit >>{one.binary}; exec {program} "$@"', "exit 1"))
    assert "overwritten after its check" in refusal(one)
    check_serves(client)


def test_the_record_is_private_and_on_no_disk_and_new_connections_wait(running, program, tmp_path):
    one = running("-P", "{dir}/pid", "-js", "-sd", "{dir}")
    one.install(waiting(tmp_path, program, "take"))
    with concurrent.futures.ThreadPoolExecutor(2) as pool:
        done = pool.submit(subprocess.run, [program, "-sl", f"upgrade={one.pid}"], check=False)
        wait_for((tmp_path / "waits").exists, "the exec")
        (record,) = [fd for fd in pathlib.Path(f"/proc/{one.pid}/fd").iterdir()
                     if os.readlink(fd).startswith("/memfd:martlet-handover")]
        assert stat.S_IMODE(record.stat().st_mode) == 0o600
        # Its bytes stay writable, so that the new binary can wipe the secrets.
        for size in (0, record.stat().st_size + 1):
            with pytest.raises(PermissionError):
                os.truncate(record, size)
        rival = subprocess.run([program, "-p", "-1", "-a", "127.0.0.1", "-js", "-sd", one.dir], capture_output=True,
                               text=True, check=False)
        assert "another server uses" in rival.stderr
        early = socket.create_connection(("127.0.0.1", one.port))
        health = pool.submit(one.json, "/healthz")
        (tmp_path / "go").touch()
        assert done.result().returncode == 0
        assert health.result() == {"status": "ok"}
    with early:
        assert early.recv(5) == b"INFO "


@pytest.mark.parametrize("role", ["check", "take"])
@pytest.mark.parametrize("number", [signal.SIGTERM, signal.SIGINT, signal.SIGUSR2])
def test_a_request_to_end_is_not_lost(running, program, tmp_path, role, number):
    one = running()
    one.install(waiting(tmp_path, program, role).replace(b"#!/bin/sh", b"#!/bin/bash"))
    with concurrent.futures.ThreadPoolExecutor(1) as pool:
        done = pool.submit(subprocess.run, [program, "-sl", f"upgrade={one.pid}"], capture_output=True, check=False)
        wait_for((tmp_path / "waits").exists, "the new binary")
        one.signal(number)
        if role == "take":
            (tmp_path / "go").touch()
        assert one.wait() == 0
        assert role == "take" or done.result().returncode == 1
    assert ("Upgrade failed: the server is shutting down" in one.log()) == (role == "check")


def test_a_reload_waits_and_another_upgrade_is_refused(running, program, tmp_path):
    one = running()
    one.install(waiting(tmp_path, program, "check"))
    with concurrent.futures.ThreadPoolExecutor(2) as pool:
        dry_run = pool.submit(upgrade, one, "upgrade_check")
        wait_for((tmp_path / "waits").exists, "the check")
        assert "another upgrade is in progress" in refusal(one)
        one.configure("max_payload: 1000")
        reload = pool.submit(upgrade, one, "reload_wait")
        wait_for(lambda: 'Trapped "hangup"' in one.log(), "the signal")
        assert one.json("/varz")["max_payload"] != 1000
        (tmp_path / "go").touch()
        assert "can take over" in dry_run.result()
        reload.result()
    assert one.json("/varz")["max_payload"] == 1000


def test_other_processes_get_no_signal(server, reference_command, program):
    other = server(command=reference_command)
    done = subprocess.run([program, "-sl", f"upgrade={other.pid}"], capture_output=True, text=True, check=False)
    assert done.returncode == 1 and "is not a martlet-server" in done.stderr
    assert other.alive()


@pytest.mark.skipif(os.geteuid() != 0, reason="needs root")
def test_a_command_with_fewer_capabilities_is_told_so(running, program):
    one = running()
    done = subprocess.run(["setpriv", "--bounding-set=-all", "--inh-caps=-all", program, "-sl", f"upgrade={one.pid}"],
                          capture_output=True, text=True, check=False)
    assert done.returncode == 1 and "run it as root" in done.stderr, done.stderr


def test_a_command_that_waits_can_be_stopped(running, program, tmp_path):
    one = running()
    one.install(waiting(tmp_path, program, "check"))
    with subprocess.Popen([program, "-sl", f"upgrade={one.pid}"]) as command:
        wait_for((tmp_path / "waits").exists, "the check")
        command.terminate()
        assert command.wait() == -signal.SIGTERM
    (tmp_path / "go").touch()
    wait_for(lambda: "Upgraded from" in one.log(), "the upgrade")


def test_the_signal_without_a_value_is_ignored(running):
    one = running()
    one.signal(50)
    one.reload("")
    assert "for an upgrade" not in one.log()


@pytest.mark.parametrize("value", ["", "take", "take:9:9:9", "check:0", "back:9:9:why"])
def test_a_stray_variable_starts_no_server(program, value):
    done = subprocess.run([program, "-p", "-1", "-a", "127.0.0.1"], env={**os.environ, "MARTLET_HANDOVER": value},
                          capture_output=True, text=True, timeout=20, check=False)
    assert done.returncode == 1 and ("is reserved for upgrades" in done.stderr or "no header" in done.stderr)


def test_as_process_1(server, server_command, program):
    isolated = ["unshare", "--pid", "--fork", "--kill-child", "--mount-proc"]
    if subprocess.run([*isolated, "true"], capture_output=True, check=False).returncode:
        pytest.skip("cannot make a PID namespace")
    one = server(command=isolated + server_command)
    pid = pathlib.Path(f"/proc/{one.pid}/task/{one.pid}/children").read_text().strip()
    client = User(one).subscribe("own")
    subprocess.run(["nsenter", "--target", pid, "--pid", "--mount", program, "-sl", "upgrade=1"], check=True)
    subprocess.run([program, "-sl", f"upgrade={pid}"], check=True)
    wait_for(lambda: "[1] " in one.log() and one.log().count("Upgraded from") == 2, one.log)
    check_serves(client)
    os.kill(int(pid), signal.SIGTERM)
    assert one.wait() == 0
