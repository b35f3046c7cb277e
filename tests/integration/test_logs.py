"""Where the log goes and what that costs: files, syslog, JSON, disks and daemons that do not keep up."""
import contextlib
import functools
import json
import os
import re
import signal
import socket
import subprocess
import threading
import time

import pytest

from harness import Client, expect_delivery, wait_for
from stall_watch import StallWatch

# A round trip while nothing takes the log, and the end: far below any wait for a destination.
ROUND_TRIP_SECONDS_MAX = 1.0
EXIT_SECONDS_MAX = 4.0
# The trace of each delivery shows the sid. Together that is twice what the log may hold, 16 MiB. Large payloads
# would fill it too, but quoting them costs many times more.
TRACED_MESSAGES = 8000
LONG_SID = b"7" * 4000
TEXT_LINE = re.compile(r"\[\d+\] \d{4}/\d\d/\d\d \d\d:\d\d:\d\d\.\d{6} \[(INF|DBG|WRN|ERR|FTL|TRC)\] .*")
STAMP = r"\d{4}(\.\d\d){5}\.\d{9}"


@pytest.fixture
def serving(server):
    """Starts a server whose log is not on standard error: the ports file tells where it listens."""
    def start(*flags, **options):
        one = server(*flags, wait=False, **options)
        one.port = int(one.ports()["nats"][0].rsplit(":", 1)[1])
        return one
    return start


def read(path):
    try:
        with open(path, errors="replace", newline="") as file:
            return file.read()
    except FileNotFoundError:
        return ""


@functools.cache
def usage(*command):
    return subprocess.run([*command, "--help"], capture_output=True, text=True, timeout=30).stdout


@pytest.fixture
def ours(server_command):
    """For what nats-server does not do: it waits for a log that takes nothing, or drops it."""
    if "--log_format" not in usage(*server_command):
        pytest.skip("--log_format is not a flag of this server")


def publish(client, first, count):
    client.send(b"".join(b"PUB counted 7\r\n%07d\r\n" % i for i in range(first, first + count)))
    client.ping()


def traced(text):
    """Numbers of the counted messages whose payloads a log shows as they came in."""
    return [int(n) for n in re.findall(r'<<- MSG_PAYLOAD: \["(\d{7})"\]', text)]


# --------------------------------------------------------------------------- files

def end(server):
    server.signal(signal.SIGTERM)
    assert server.wait() == 0


def test_rotation(serving, tmp_path):
    """Past the limit the file gets a name with the time; no line is lost, torn or out of order."""
    count, limit = 2000, 20_000
    path = tmp_path / "server.log"
    server = serving("-l", path, "-V", "--log_size_limit", limit)
    with Client(server.port) as client:
        publish(client, 0, count)
    end(server)
    backups = sorted(tmp_path.glob("server.log.*"))
    for backup in backups:
        assert re.fullmatch(r"server\.log\." + STAMP, backup.name)
        assert limit < backup.stat().st_size < limit + 1000
        assert backup.stat().st_mode & 0o777 == 0o640
    assert len(backups) > 5
    files = [read(backup) for backup in backups] + [read(path)]
    for before, text in zip(backups, files[1:]):
        assert text.split("\n", 1)[0].endswith(f'[INF] Rotated log, backup saved as "{before}"\r')
    for line in "".join(files).splitlines():
        assert TEXT_LINE.fullmatch(line)
    assert traced("".join(files)) == list(range(count))


def test_reopen(serving, tmp_path):
    """What logrotate does, while clients are traced: every line is in one of the files."""
    path = tmp_path / "server.log"
    server = serving("-l", path, "-V")
    with Client(server.port) as client:
        for turn in range(5):
            publish(client, turn * 1000, 500)
            os.rename(path, f"{path}.{turn}")
            publish(client, turn * 1000 + 500, 500)
            server.signal(signal.SIGUSR1)
            wait_for(lambda: "File log re-opened" in read(path), "not opened again")
    end(server)
    whole = "".join(read(f"{path}.{turn}") for turn in range(5)) + read(path)
    assert traced(whole) == list(range(5000))


def test_json_lines(ours, serving, tmp_path):
    path = tmp_path / "server.log"
    server = serving("-l", path, "-DV", "--log_format", "json", "--log_size_limit", "20000")
    with Client(server.port) as client:
        client.send(b'SUB "quoted" 1\r\nPUB a 4\r\n\x00"\xff<\r\n')
        publish(client, 0, 200)
    end(server)
    text = "".join(read(file) for file in sorted(tmp_path.iterdir()))
    lines = [json.loads(line) for line in text.splitlines()]
    for line in lines:
        assert list(line) == ["time", "level", "pid", "msg"]
        assert re.fullmatch(r"\d{4}-\d\d-\d\dT\d\d:\d\d:\d\d\.\d{9}Z", line["time"])
        assert line["level"] in ("info", "debug", "warn", "error", "fatal", "trace")
        assert line["pid"] == server.pid
    messages = [line["msg"] for line in lines]
    assert "Server is ready" in messages
    assert any('<<- [SUB "quoted" 1]' in message for message in messages)
    assert any("Rotated log, backup saved as" in message for message in messages)


def test_max_traced_length(server):
    one = server("-VV", "--max_traced_msg_len", "4")
    with Client(one.port) as client:
        client.send(b"PUB a 4\r\n1234\r\nPUB a 5\r\n12345\r\n")
        client.ping()
    wait_for(lambda: '<<- MSG_PAYLOAD: ["1234..."]' in one.log(), one.log)
    assert '<<- MSG_PAYLOAD: ["1234"]' in one.log()


# --------------------------------------------------------------------------- syslog

class Daemon:
    """A syslog daemon on a socket of ours: reads, or does not."""

    def __init__(self, family, kind, address, reads=True):
        self.socket = socket.socket(family, kind)
        self.socket.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
        self.socket.bind(address)
        self.stream = kind == socket.SOCK_STREAM
        self.reads = threading.Event()
        if reads:
            self.reads.set()
        self.received = []  # (connection, bytes)
        self.searched = 0  # pieces that got() is done with
        self.peers = []
        self.closed = False
        if self.stream:
            self.socket.listen()
        self.thread = threading.Thread(target=self._accept if self.stream else self._datagrams,
                                       daemon=True)
        self.thread.start()

    def _accept(self):
        with contextlib.suppress(OSError):
            while True:
                peer, _ = self.socket.accept()
                self.peers.append(peer)
                threading.Thread(target=self._stream, args=(peer,), daemon=True).start()

    def _stream(self, peer):
        number = self.peers.index(peer)
        with contextlib.suppress(OSError):
            while True:
                self.reads.wait()
                data = peer.recv(1 << 16)
                if not data:
                    return
                self.received.append((number, data))

    def _datagrams(self):
        with contextlib.suppress(OSError):
            while True:
                self.reads.wait()
                self.received.append((0, self.socket.recv(1 << 16)))

    def text(self):
        """What came, one connection after the other."""
        pieces = sorted(self.received, key=lambda piece: piece[0])
        return b"".join(data for _, data in pieces).decode(errors="replace")

    def got(self, words):
        """Whether they came since the last call. The last piece is searched again: it may hold their beginning."""
        pieces = self.received[self.searched:]
        self.searched += max(len(pieces) - 1, 0)
        return words in b"".join(data for _, data in pieces)

    def close(self):
        with contextlib.suppress(OSError):
            self.socket.shutdown(socket.SHUT_RDWR)  # wakes who waits in it
        self.socket.close()
        for peer in self.peers:
            with contextlib.suppress(OSError):
                peer.shutdown(socket.SHUT_RDWR)
            peer.close()

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.reads.set()
        self.close()


REMOTE = r"<(\d+)>(\d{4}-\d\d-\d\dT\d\d:\d\d:\d\d(?:Z|[+-]\d\d:\d\d)) (\S+) (\S+)\[(\d+)\]: (.*)"
LOCAL = r"<(\d+)>([A-Z][a-z]{2} [ \d]\d \d\d:\d\d:\d\d) ()(\S+)\[(\d+)\]: (.*)"
TEXT_PRIORITIES = (("Starting nats-server", 5), ("Client connection created", 7),
                   ("<<- [SUB a 1]", 5), ("Client parser ERROR", 3), ("Server Exiting..", 5))


def check_messages(server, program, text, pattern, facility):
    """Every line has the form, and a line of each level its priority."""
    messages = []
    for line in text.splitlines():
        found = re.fullmatch(pattern, line)
        assert found, f"odd message {line!r}"
        assert found[5] == str(server.pid)
        assert found[4] == os.path.basename(program)
        assert found[3] in ("", socket.gethostname())
        messages.append((int(found[1]), found[6]))
    for wanted, priority in TEXT_PRIORITIES:
        assert {p for p, message in messages if wanted in message} == {facility + priority}, wanted


def talk_and_end(server, daemon):
    """Something to log at each level, and a clean exit; what the daemon got."""
    with Client(server.port) as client:
        client.send(b"SUB a 1\r\nPUB a 2\r\nhi\r\n")
        client.ping()
        client.send(b"NONSENSE\r\n")
        client.rest(30)
    end(server)
    wait_for(lambda: daemon.text().endswith("Server Exiting..\n"), daemon.text)
    return daemon.text()


@pytest.mark.parametrize("scheme", ["udp", "tcp"])
def test_remote_syslog(serving, server_command, scheme):
    kind = socket.SOCK_DGRAM if scheme == "udp" else socket.SOCK_STREAM
    with Daemon(socket.AF_INET, kind, ("127.0.0.1", 0)) as daemon:
        host, port = daemon.socket.getsockname()
        server = serving("-DV", "-r", f"{scheme}://{host}:{port}")
        text = talk_and_end(server, daemon)
        assert server.log() == "", "also on standard error"
        check_messages(server, server_command[0], text, REMOTE, 0)


def test_unix_syslog_stream(serving, server_command, tmp_path):
    unix_syslog(serving, server_command, tmp_path, socket.SOCK_STREAM)


def test_unix_syslog_datagrams(ours, serving, server_command, tmp_path):
    unix_syslog(serving, server_command, tmp_path, socket.SOCK_DGRAM)


def unix_syslog(serving, server_command, folder, kind):
    path = str(folder / "socket")
    with Daemon(socket.AF_UNIX, kind, path) as daemon:
        server = serving("-DV", "-r", f"unix://{path}")
        check_messages(server, server_command[0], talk_and_end(server, daemon), LOCAL, 0)


def test_local_syslog(serving, server_command, tmp_path):
    """-s, with a daemon at /var/run/log of a mount namespace of the server's own."""
    if os.geteuid() != 0 or subprocess.run(["unshare", "-m", "true"], capture_output=True).returncode:
        pytest.skip("takes root and a mount namespace of its own")
    if os.path.exists("/dev/log") and not os.path.realpath("/dev/log").startswith("/run/"):
        pytest.skip("this machine's /dev/log would be written to")
    with Daemon(socket.AF_UNIX, socket.SOCK_DGRAM, str(tmp_path / "log")) as daemon:
        script = f'mount --bind {tmp_path} /run && exec "$0" "$@"'
        server = serving("-DV", "-s", command=["unshare", "-m", "sh", "-c", script, *server_command])
        check_messages(server, server_command[0], talk_and_end(server, daemon), LOCAL, 24)


def test_syslog_refused(server_command):
    """Nobody there at start: it says so and does not start."""
    with socket.socket() as unused:
        unused.bind(("127.0.0.1", 0))
        port = unused.getsockname()[1]
        done = subprocess.run([*server_command, "-p", "-1", "-r", f"tcp://127.0.0.1:{port}"],
                              capture_output=True, text=True, timeout=30)
    assert done.returncode == 1
    assert done.stderr.endswith(f'error connecting to syslog: "dial tcp 127.0.0.1:{port}: connect: '
                                'connection refused"\n')


def test_syslog_comes_back(ours, serving):
    """A daemon that ends and starts again gets what was logged meanwhile."""
    with Daemon(socket.AF_INET, socket.SOCK_STREAM, ("127.0.0.1", 0)) as first:
        address = first.socket.getsockname()
        server = serving("-V", "-r", "tcp://%s:%d" % address)
        with Client(server.port) as client:
            publish(client, 0, 100)
            wait_for(lambda: len(traced(first.text())) == 100, first.text)
            first.close()
            publish(client, 100, 1000)
            with Daemon(socket.AF_INET, socket.SOCK_STREAM, address) as second:
                publish(client, 1100, 100)
                wait_for(lambda: 1199 in traced(second.text()), "nothing came")
                assert traced(second.text()) == list(range(100, 1200))
                assert second.text().count("<<- [PUB counted 7]") == 1100


# --------------------------------------------------------------------------- what does not keep up

def serve_under_trace(server):
    """Publishes while everything is traced; all messages must come. The slowest round trip, in seconds."""
    batch, slowest = 50, 0.0
    with Client(server.port) as reader, Client(server.port) as publisher:
        reader.send(b"SUB load %s\r\n" % LONG_SID)
        reader.ping()
        for first in range(0, TRACED_MESSAGES, batch):
            numbers = range(first, first + batch)
            begin = time.monotonic()
            publisher.send(b"".join(b"PUB load 7\r\n%07d\r\n" % number for number in numbers))
            publisher.ping()
            got = reader.until(b"\n%07d\r\n" % numbers[-1])
            slowest = max(slowest, time.monotonic() - begin)
            expect_delivery([int(number) for number in re.findall(rb"\n(\d{7})\r", got)] == list(numbers),
                            "messages lost or out of order")
    return slowest


def test_refusing_file(serving):
    """Every write to the log file fails."""
    server = serving("-DV", "-l", "/dev/full")
    serve_under_trace(server)
    end(server)


def test_full_disk(ours, serving, tmp_path):
    """A small disk fills up, serves no less, and says what was dropped when there is room again."""
    mount = ["mount", "-t", "tmpfs", "-o", "size=1m", "none", tmp_path]
    if os.geteuid() != 0 or subprocess.run(mount, capture_output=True).returncode != 0:
        pytest.skip("takes root and mount")
    try:
        path = tmp_path / "server.log"
        server = serving("-DV", "-l", path)
        serve_under_trace(server)
        assert os.path.getsize(path) >= 900_000, "the disk is not full"
        os.truncate(path, 0)
        # The lines that still wait in the server would fill it again.
        subprocess.run(["mount", "-o", "remount,size=128m", tmp_path], check=True)

        def told():
            with Client(server.port) as client:
                client.ping()
            return re.search(r"\[WRN\] \d+ log lines dropped", read(path))
        wait_for(told, lambda: read(path)[-1000:])
        end(server)
        for line in read(path).splitlines()[-3:]:
            assert TEXT_LINE.fullmatch(line)
    finally:
        subprocess.run(["umount", "-l", tmp_path], check=True)


@pytest.fixture
def hanging_pipe(serving, server_command, tmp_path):
    """A server whose standard error is a pipe that nobody reads."""
    path = tmp_path / "pipe"
    os.mkfifo(path)
    held = os.open(path, os.O_RDWR)
    yield serving("-DV", command=["sh", "-c", f'exec "$0" "$@" 2>{path}', *server_command])
    os.close(held)


def test_hanging_pipe(ours, hanging_pipe):
    serve_under_trace(hanging_pipe)
    end(hanging_pipe)


@pytest.fixture(params=["tcp", "unix stream", "unix datagrams"])
def hanging_daemon(request, serving, tmp_path):
    """A syslog daemon that reads nothing yet, and its server."""
    if request.param == "tcp":
        daemon = Daemon(socket.AF_INET, socket.SOCK_STREAM, ("127.0.0.1", 0), reads=False)
        url = "tcp://%s:%d" % daemon.socket.getsockname()
    else:
        path = str(tmp_path / "socket")
        kind = socket.SOCK_STREAM if request.param == "unix stream" else socket.SOCK_DGRAM
        daemon = Daemon(socket.AF_UNIX, kind, path, reads=False)
        url = f"unix://{path}"
    with daemon:
        yield daemon, serving("-DV", "-r", url)


def test_hanging_daemon(ours, hanging_daemon):
    """Later it goes on, and learns what it missed."""
    daemon, server = hanging_daemon
    serve_under_trace(server)
    daemon.reads.set()

    def told():
        with Client(server.port) as client:
            client.ping()
        return daemon.got(b" log lines dropped, the log could not be written in time\n")
    wait_for(told, "nothing about what was dropped")
    end(server)


def test_hanging_daemon_at_the_end(ours, hanging_daemon):
    """It still reads nothing when the server is to end."""
    _, server = hanging_daemon
    serve_under_trace(server)
    end(server)


@pytest.mark.timing
def test_nobody_waits_for_a_refusing_file(serving):
    nobody_waits_for_the_log(serving("-DV", "-l", "/dev/full"))


@pytest.mark.timing
def test_nobody_waits_for_a_hanging_pipe(ours, hanging_pipe):
    nobody_waits_for_the_log(hanging_pipe)


@pytest.mark.timing
def test_nobody_waits_for_a_hanging_daemon(ours, hanging_daemon):
    nobody_waits_for_the_log(hanging_daemon[1])


def nobody_waits_for_the_log(server):
    """Neither do clients, nor does the end."""
    with StallWatch() as watch:
        slowest = serve_under_trace(server)
        watch.expect_within(slowest, ROUND_TRIP_SECONDS_MAX, "a round trip")
        begin = time.monotonic()
        end(server)
        watch.expect_within(time.monotonic() - begin, EXIT_SECONDS_MAX, "the end")
