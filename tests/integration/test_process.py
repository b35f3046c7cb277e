"""The process and its surroundings: what it is started with, what stops it, what it leaves behind."""
import os
import resource
import shutil
import signal
import subprocess
import time

import pytest

import harness
from harness import PATIENCE_SECONDS

STREAMS = ("0", "1", "2")


# Descriptors --------------------------------------------------------------------------------------------


def test_started_without_descriptors_0_to_2_it_opens_them_on_nothing(server_command):
    """A socket in the place of standard error would get the trace log, with what others publish."""
    command = ["sh", "-c", 'exec "$@" <&- >&- 2>&-', "sh", *server_command]
    with harness.Server(command, ("-m", "-1", "-V"), wait=False) as server:
        server.ports()
        streams = {fd: os.readlink(f"/proc/{server.pid}/fd/{fd}") for fd in STREAMS}
        assert streams == dict.fromkeys(STREAMS, "/dev/null")


# Time ---------------------------------------------------------------------------------------------------

QUICK_PINGS = "ping_interval: 1s, ping_max: 2"
PAUSE_SECONDS = 5  # with these pings, longer than anybody may be silent


def pause(*servers):
    """The processes stand still, as in a container that is frozen."""
    for one in servers:
        one.signal(signal.SIGSTOP)
    time.sleep(PAUSE_SECONDS)
    for one in servers:
        one.signal(signal.SIGCONT)


def answers(client):
    """It answers what the server asked, and gets an answer."""
    client.send(b"PING\r\n")
    while (line := client.line()) != b"PONG":
        if line == b"PING":
            client.send(b"PONG\r\n")
        else:
            assert not line.startswith(b"-ERR"), line


def test_a_pause_of_the_process_makes_no_client_stale(server, backend):
    one = server("--io_backend", backend, config=QUICK_PINGS)
    clients = [harness.Client(one.port) for _ in range(20)]
    for client in clients:
        answers(client)
    pause(one)
    for client in clients:
        answers(client)
        client.close()


def test_a_pause_of_all_servers_makes_no_route_stale(server, backend):
    flags = ("--io_backend", backend, "--cluster_name", "c", "-m", "-1")
    config = f"{QUICK_PINGS}, cluster {{ listen: '127.0.0.1:-1' }}"
    first = server(*flags, config=config)
    second = server(*flags, "--routes", first.ports()["cluster"][0], config=config)

    def routes():
        return sorted(route["rid"] for route in second.json("/routez")["routes"])

    pool = 4  # three and that of the system account
    before = harness.wait_for(lambda: len(routes()) == pool and routes(), "the routes")
    pause(first, second)
    # Whatever was given up is gone by the time that a message has crossed and come back.
    with harness.Client(first.port) as asker, harness.Client(second.port) as answerer:
        answerer.send(b"SUB there 1\r\n")
        asker.send(b"SUB back 1\r\n")
        answers(answerer)
        harness.wait_for(lambda: first.json("/routez?subs=1")["routes"], "routes")
        assert routes() == before
    assert "Stale" not in first.log() + second.log()


SHIFTED_CLOCK = r"""
#include <stdlib.h>
#include <sys/syscall.h>
#include <time.h>
#include <unistd.h>
/* The clock on the wall is ahead as soon as the file that is named in AHEAD exists. */
int clock_gettime(clockid_t clock, struct timespec* now) {
  long result = syscall(SYS_clock_gettime, clock, now);
  if (clock == CLOCK_REALTIME && access(getenv("AHEAD"), F_OK) == 0) now->tv_sec += 400L * 86400;
  return (int)result;
}
"""


def test_ages_do_not_follow_a_clock_that_is_set(server, tmp_path):
    compiler = shutil.which("cc")
    if not compiler:
        pytest.skip("no C compiler for the clock that jumps")
    source, library, ahead = (tmp_path / name for name in ("clock.c", "clock.so", "ahead"))
    source.write_text(SHIFTED_CLOCK)
    subprocess.run([compiler, "-shared", "-fPIC", "-o", library, source], check=True)
    one = server("-m", "-1", env={
        "LD_PRELOAD": str(library), "AHEAD": str(ahead),
        "ASAN_OPTIONS": os.environ.get("ASAN_OPTIONS", "") + ":verify_asan_link_order=0"})
    with harness.Client(one.port):
        year = int(one.json("/varz")["now"][:4])
        ahead.touch()
        server_now = one.json("/varz")
        client_now = one.json("/connz")["connections"][0]
    assert int(server_now["now"][:4]) > year  # the clock did jump
    for age in (server_now["uptime"], client_now["uptime"], client_now["idle"]):
        assert "d" not in age, age
    # What happened a moment ago is told so, by the clock as it is now.
    assert client_now["start"][:7] == server_now["start"][:7] == server_now["now"][:7]


# Signals and pid files ----------------------------------------------------------------------------------

# A PID namespace keeps kill(-1) in. A process group reaches out of it, so it gets one of its own.
ALONE = ["setsid", "--wait", "unshare", "--pid", "--fork", "--kill-child", "--mount-proc"]

SIGNALS_TO_NOBODY = r"""
"$@" -a 127.0.0.1 -p -1 -l server.log --ports_file_dir . & server=$!
sleep 1000 & bystander=$!
until ls *.ports >ports.txt 2>&1; do sleep 0.05; done
: >empty.pid
for target in empty.pid "" 0 -1 4294967295; do
  "$@" -sl "term=$target" 2>>refusals.txt && echo "term=$target was accepted"
done
kill -0 $bystander || echo "a bystander was hit"
echo $server >server.pid
"$@" -sl reopen=server.pid || echo "the newline is in the way"
"$@" -sl term=server.pid
wait $server; echo "the server ended with $?"
kill $bystander
"""


@pytest.fixture
def alone():
    """The command that runs another one as process 1, where its signals reach no stranger."""
    if subprocess.run([*ALONE, "true"], stderr=subprocess.DEVNULL, check=False).returncode != 0:
        pytest.skip("no PID namespace of its own: unshare is not allowed here")
    return ALONE


def test_signals_go_to_the_server_that_is_meant_and_nowhere_else(server_command, alone, tmp_path):
    command = [os.path.abspath(server_command[0]), *server_command[1:]]
    run = subprocess.run([*alone, "sh", "-c", SIGNALS_TO_NOBODY, "sh", *command], cwd=tmp_path,
                         capture_output=True, text=True, timeout=2 * PATIENCE_SECONDS, check=False)
    assert run.stdout == "the server ended with 0\n", run.stdout + run.stderr
    refusals = (tmp_path / "refusals.txt").read_text().splitlines()
    assert len(refusals) == 5 and all("invalid pid: " in line for line in refusals), refusals
    assert (tmp_path / "server.log").read_text().count("Trapped") == 2


def test_process_1_ends_at_sigquit(server_command, alone):
    with harness.Server([*alone, *server_command]) as server:
        with open(f"/proc/{server.pid}/task/{server.pid}/children", encoding="ascii") as file:
            first = int(file.read())
        os.kill(first, signal.SIGQUIT)
        assert server.wait() == 0
        assert 'Trapped "quit" signal' in server.log()


def test_signals_that_nats_server_ignores_end_nothing(server):
    one = server()
    for number in (signal.SIGPIPE, signal.SIGALRM, signal.SIGVTALRM, signal.SIGPROF, signal.SIGIO,
                   signal.SIGXCPU, signal.SIGXFSZ, signal.SIGPWR, signal.SIGRTMIN, signal.SIGRTMAX):
        one.signal(number)
    with harness.Client(one.port) as client:
        answers(client)
    assert one.alive()


def test_a_second_server_leaves_the_pid_file_alone(server, server_command, tmp_path):
    path = tmp_path / "s.pid"
    one = server("-P", str(path))
    with harness.Server(server_command, ("-P", str(path)), wait=False) as other:
        assert other.wait() == 1
        assert f"Could not write pidfile: {path} belongs to a server that is still running" in other.log()
    assert path.read_text() == str(one.pid)
    one.kill()  # leaves it behind, without the lock
    next_one = server("-P", str(path))
    assert path.read_text() == str(next_one.pid)
    next_one.signal(signal.SIGTERM)
    assert next_one.wait() == 0
    assert not path.exists()


def test_a_pid_file_moves_with_a_reload(server, tmp_path):
    config = tmp_path / "server.conf"
    config.write_text(f"pid_file: '{tmp_path}/a.pid'")
    one = server("-c", str(config))
    config.write_text(f"pid_file: '{tmp_path}/b.pid'")
    one.signal(signal.SIGHUP)
    harness.wait_for(lambda: "Reloaded server configuration" in one.log(), one.log)
    assert (tmp_path / "b.pid").read_text() == str(one.pid)
    assert not (tmp_path / "a.pid").exists()


# Limits and other people's files ------------------------------------------------------------------------

def unused_uid():
    """RLIMIT_NPROC counts the threads of a user on the whole machine, so `nobody` will not do. Debian assigns
    60000 to 64999 only on demand, and the pid separates test programs that run side by side."""
    return 60000 + os.getpid() % 5000


@pytest.fixture
def plain_server(server_command):
    """The command of a server without a sanitizer, which wants terabytes of addresses and its own threads."""
    with open(server_command[0], "rb") as program:
        code = program.read()
    if b"__asan_init" in code or b"__tsan_init" in code:
        pytest.skip("a sanitizer takes more than the limits of this test")
    return server_command


def started_with(command, which, value, uid=None):
    """Exit code and output of a server that is short of something from the start."""
    def before_exec():
        resource.setrlimit(which, (value, value))
        if uid:
            os.setgroups([])
            os.setresgid(uid, uid, uid)
            os.setresuid(uid, uid, uid)
    run = subprocess.run([*command, "-a", "127.0.0.1", "-p", "-1", "--shards", "4"], preexec_fn=before_exec,
                         stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.STDOUT,
                         text=True, timeout=PATIENCE_SECONDS, check=False)
    return run.returncode, run.stdout


@pytest.mark.parametrize("threads", range(1, 6))
def test_too_few_threads_are_a_reason_to_end(plain_server, threads):
    if os.geteuid() != 0:
        pytest.skip("needs root, to be a user that has no processes yet")
    code, output = started_with(plain_server, resource.RLIMIT_NPROC, threads, unused_uid())
    assert code == 1, output
    assert "resource temporarily unavailable" in output.lower()


@pytest.mark.parametrize("megabytes", [40, 60, 100, 160, 200])
def test_too_little_memory_is_a_reason_to_end(plain_server, backend, megabytes):
    code, output = started_with([*plain_server, "--io_backend", backend], resource.RLIMIT_AS,
                                megabytes << 20)
    assert code == 1, output
    assert "memory" in output
