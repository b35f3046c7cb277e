"""The unit's directives and the seccomp profile, applied to a server. test_installations.py runs systemd itself."""
import collections
import concurrent.futures
import ctypes.util
import json
import os
import pathlib
import re
import select
import shutil
import signal
import socket
import subprocess
import sys

import pytest

from harness import PATIENCE_SECONDS, Client
from smoke_checks import check_pub_sub, check_stream, fill_stream

PTRACE_DETACH, PTRACE_SEIZE, PTRACE_INTERRUPT = 17, 0x4206, 0x4207
HERE = pathlib.Path(__file__).resolve().parent
PACKAGING = HERE.parents[2] / "tools/packaging"
UNIT = collections.defaultdict(list)
for key, value in re.findall(r"^(\w+)=(.*)", (PACKAGING / "martlet-server.service.in").read_text(), re.MULTILINE):
    UNIT[key] += value.split()


def exec_reload(one):
    """systemd expands $NAME only as a word of its own, and ${NAME} anywhere."""
    words = [re.sub(r"^\$MAINPID$|\$\{MAINPID\}", str(one.pid), word) for word in UNIT["ExecReload"]]
    assert words[0] == "@bindir@/martlet-server"
    return subprocess.run([one.command[0], *words[1:]], capture_output=True, text=True, timeout=90, check=False)


def kill_signal():
    assert not UNIT["ExecStop"], "systemd would send the signal as soon as that command returns"
    return signal.Signals[UNIT["KillSignal"][0]]


@pytest.mark.parametrize(("config", "reason"), [
    ("max_payload: [", "server.conf|[Pp]arse error"), ("no_such_key: 1", "no_such_key"),
    ("server_name: other", "not supported"), ('log_file: "{dir}/absent/log"', "absent"),
    ('tls { cert_file: "{dir}/absent", key_file: "{dir}/absent" }', "absent")])
def test_reload_reports_its_result(server, config, reason):
    one = server(config="")
    for payload in (1000, 2000):
        one.configure(config)
        failed = exec_reload(one)
        assert failed.returncode == 1 and re.search(f"reload failed: .*({reason})", failed.stderr), failed.stderr
        one.configure(f"max_payload: {payload}")
        assert exec_reload(one).returncode == 0
        with Client(one.port) as client:
            assert client.info["max_payload"] == payload


def test_concurrent_reloads_all_get_a_result(server):
    one = server(config="")
    one.configure("max_payload: 1000")
    with concurrent.futures.ThreadPoolExecutor(8) as pool:
        assert [done.returncode for done in pool.map(exec_reload, [one] * 8)] == [0] * 8


@pytest.fixture
def manager(tmp_path):
    """The socket on which systemd would get the server's notifications."""
    with socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM) as bound:
        bound.bind(str(tmp_path / "notify"))
        bound.settimeout(PATIENCE_SECONDS)
        yield bound


def await_state(manager, prefix):
    while not (state := manager.recv(4096).decode()).startswith(prefix):
        pass
    return state


def test_stop_asks_for_the_whole_lame_duck_period(server, manager):
    one = server(config='lame_duck_duration: "1h", lame_duck_grace_period: "10m"',
                 env={"NOTIFY_SOCKET": manager.getsockname()})
    with Client(one.port) as client:
        one.signal(kill_signal())
        assert int(await_state(manager, "STOPPING=1").split("\nEXTEND_TIMEOUT_USEC=")[1]) > 3600e6
        client.until(b'"ldm":true')
        client.ping()
    one.signal(signal.SIGINT)


def test_an_upgrade_is_no_stop_and_the_watchdog_goes_on(server, manager):
    one = server(config="", env={"NOTIFY_SOCKET": manager.getsockname(), "WATCHDOG_USEC": "400000"})
    await_state(manager, "READY=1")
    with concurrent.futures.ThreadPoolExecutor(1) as pool:
        done = pool.submit(one.upgrade)
        states = [await_state(manager, "STATUS=Upgrading")]
        while not states[-1].startswith("READY=1"):
            states.append(manager.recv(4096).decode())
        assert done.result().returncode == 0
    assert not any("STOPPING" in state or "MAINPID" in state for state in states)
    for _ in range(3):
        await_state(manager, "WATCHDOG=1")


def test_watchdog_does_not_wait_for_jetstream(server, manager):
    one = server("-js", "-sd", "{dir}", env={"NOTIFY_SOCKET": manager.getsockname(), "WATCHDOG_USEC": "20000"})
    (thread,) = [int(path.parent.name) for path in pathlib.Path(f"/proc/{one.pid}/task").glob("*/comm")
                 if path.read_text() == "jetstream\n"]
    # Stops that thread alone, as a stalled disk would.
    ptrace = ctypes.CDLL(None).ptrace
    if ptrace(PTRACE_SEIZE, thread, None, None) != 0:
        pytest.skip("ptrace is not allowed")
    try:
        assert ptrace(PTRACE_INTERRUPT, thread, None, None) == 0
        os.waitpid(thread, 0)
        while select.select([manager], [], [], 0)[0]:
            manager.recv(4096)
        for _ in range(5):
            await_state(manager, "WATCHDOG=1")
    finally:
        ptrace(PTRACE_DETACH, thread, None, None)
    fill_stream(one.port)


def test_default_store_is_that_of_the_sample_and_persistent(server, tmp_path):
    assert not UNIT["PrivateTmp"] and not UNIT["DynamicUser"], "these delete a store in /tmp at each stop"
    environment = dict(word.replace("=/", f"={tmp_path}/").split("=") for word in UNIT["Environment"])
    state = tmp_path / "var/lib" / UNIT["StateDirectory"][0]
    state.mkdir(parents=True)
    assert environment["TMPDIR"] == str(state)
    one = server("-js", env=environment)
    fill_stream(one.port)
    one.end()
    check_stream(server(config=(PACKAGING / "martlet.conf").read_text().replace('"/var', f'"{tmp_path}/var')).port)


def unit_profile():
    """SystemCallFilter and RestrictAddressFamilies in the format of a container's profile."""
    analyze = shutil.which("systemd-analyze") or pytest.skip("no systemd-analyze")
    listing = subprocess.run([analyze, "syscall-filter"], capture_output=True, text=True, check=True).stdout
    groups = {words[0]: words[1:] for block in re.sub("#.*", " ", listing).split("\n\n") if (words := block.split())}

    def expand(name):
        return set().union(*map(expand, groups[name])) if name.startswith("@") else {name}

    calls = set()
    for name in UNIT["SystemCallFilter"]:
        calls = calls - expand(name[1:]) if name.startswith("~") else calls | expand(name)
    resolve = ctypes.CDLL("libseccomp.so.2").seccomp_syscall_resolve_name
    rules = [{"names": [name for name in calls - {"socket"} if resolve(name.encode()) >= 0]}]
    rules += [{"names": ["socket"], "args": [{"index": 0, "op": "SCMP_CMP_EQ", "value": getattr(socket, family)}]}
              for family in UNIT["RestrictAddressFamilies"]]
    return {"syscalls": [{"action": "SCMP_ACT_ALLOW", **rule} for rule in rules]}


def container_profile():
    return json.loads((PACKAGING / "container/seccomp.json").read_text())


@pytest.mark.skipif(not ctypes.util.find_library("seccomp"), reason="no libseccomp")
@pytest.mark.parametrize("profile", [unit_profile, container_profile])
def test_filter_allows_what_the_server_calls(server, server_command, backend, profile, tmp_path):
    rules = profile()
    # Only some hosts and options lead to these.
    assert {name for rule in rules["syscalls"] for name in rule["names"]} >= {
        "get_mempolicy", "mbind", "mlockall", "sched_setscheduler", "set_mempolicy", "setpriority", "sync_file_range"}
    (tmp_path / "profile").write_text(json.dumps(rules))
    filtered = [sys.executable, HERE / "with_seccomp.py", tmp_path / "profile", "sh", "-c", 'exec "$@"', "-"]
    one = server("--io_backend", backend, "-js", "-sd", "{dir}", "-m", "-1", "-P", "{dir}/pid", "--huge_pages", "try",
                 "--shard_cpus", min(os.sched_getaffinity(0)), config="", command=filtered + server_command)
    check_pub_sub(one.port, one.port)
    fill_stream(one.port)
    one.kill()
    one.start()
    check_stream(one.port)
    one.reload("max_payload: 1000")
    done = subprocess.run([*filtered, *server_command, "-sl", f"upgrade={one.pid}"], capture_output=True, check=False)
    assert done.returncode == 0, done.stderr
    check_stream(one.port)
    assert one.json("/varz")["max_payload"] == 1000
    assert one.end(PATIENCE_SECONDS) == 0

    # With a wildcard address, a cluster member asks the kernel for the addresses to advertise.
    member = server("--io_backend", backend, "-a", "0.0.0.0", "--cluster", "nats://localhost:-1", "--cluster_name", "c",
                    command=filtered + server_command)
    member.signal(kill_signal())
    assert member.wait() == 0
