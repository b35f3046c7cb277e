"""How the server starts, tells about itself, and ends: flags, files, log lines, signals."""
import json
import os
import re
import signal
import socket
import subprocess
import threading
import time

import pytest

import harness
from full_load import Load
from harness import CONNECT, PATIENCE_SECONDS, Client, expect_delivery, wait_for

STAMP = r"\[(\d+)\] \d{4}/\d\d/\d\d \d\d:\d\d:\d\d\.\d{6} "
KEY = "[A-Z2-7]{56}"


def run(server_command, *flags):
    """The program run to its end: (exit code, stdout, stderr)."""
    done = subprocess.run([*server_command, *flags], capture_output=True, text=True, timeout=PATIENCE_SECONDS)
    return done.returncode, done.stdout, done.stderr


# --------------------------------------------------------------------------- flags

def test_version(server_command):
    for flag in ("-v", "--version", "-version", "version"):
        code, out, err = run(server_command, flag)
        assert code == 0 and err == "", f"{flag}: exit {code}, stderr {err!r}"
        assert re.fullmatch(r"nats-server: v\d+\.\d+\.\d+\S*\n(martlet-server: .+\n)?", out), f"{flag}: {out!r}"


def test_usage(server_command):
    for flag in ("-h", "--help", "help"):
        code, out, err = run(server_command, flag)
        assert code == 0 and err == "", f"{flag}: exit {code}, stderr {err!r}"
        assert out.lstrip().startswith("Usage: "), f"{flag}: {out[:80]!r}"


def test_usage_has_all_of_the_references(server_command):
    """The same groups and flags, in the same order. The descriptions are Martlet's own."""
    def outline(text):
        return [word for line in text.splitlines() for word in re.findall(r"^\w+ Options:|(?<!\w)-[-\w]+", line[:37])]

    with open(os.path.join(os.path.dirname(os.path.abspath(__file__)), "usage.txt"),
              encoding="utf-8") as file:
        wanted = outline(file.read())
    assert "--test_reload" in wanted
    ours = iter(outline(run(server_command, "-h")[1]))
    for word in wanted:
        assert word in ours, f"no {word!r} at its place"


def test_unknown_flag(server_command):
    code, out, err = run(server_command, "--no_such_flag")
    assert (code, out) == (1, ""), f"exit {code}, stdout {out!r}"
    assert err.startswith("flag provided but not defined: -no_such_flag\n"), f"{err!r}"


def test_bad_value(server_command):
    code, out, err = run(server_command, "-p", "x")
    assert (code, out) == (1, ""), f"exit {code}, stdout {out!r}"
    assert err.startswith('invalid value "x" for flag -p: parse error\n'), f"{err!r}"


def test_unknown_word(server_command):
    code, out, err = run(server_command, "foo")
    assert code == 1, f"exit {code}"
    assert (out, err) == ("", 'nats-server: unrecognized command: "foo"\n'), f"{out!r} {err!r}"


def test_missing_config(server_command):
    code, _, err = run(server_command, "-c", "/no/such/file.conf")
    assert code == 1, f"exit {code}"
    assert err.startswith("nats-server: ") and "/no/such/file.conf" in err, f"{err!r}"


# --------------------------------------------------------------------------- files

def test_pid_file(server, tmp_path):
    path = str(tmp_path / "pid")
    one = server("-P", path)
    with open(path) as file:
        text = file.read()
    assert text == str(one.pid), f"{text!r} instead of {one.pid}"
    mode = os.stat(path).st_mode & 0o777
    assert mode == 0o600, f"mode {mode:o}"
    one.stop()
    assert not os.path.exists(path), "left behind"


def test_ports_file(server, server_command):
    one = server()
    name = f"{os.path.basename(server_command[0])}_{one.pid}.ports"
    path = os.path.join(one.dir, name)
    wait_for(lambda: os.path.exists(path), lambda: f"no {name} but {os.listdir(one.dir)}")
    with open(path) as file:
        text = file.read()
    assert text == json.dumps({"nats": [f"nats://127.0.0.1:{one.port}"]}).replace(" ", "")
    one.signal(signal.SIGTERM)
    assert one.wait() == 0, "no exit 0"
    assert not os.path.exists(path), "still there after a clean exit"


# --------------------------------------------------------------------------- log

def expect_lines(log, patterns):
    """Each pattern fully matches a line, in this order; other lines may stand between."""
    lines = iter(log.splitlines())
    for pattern in patterns:
        whole = re.compile(STAMP + pattern)
        if not any(whole.fullmatch(line) for line in lines):
            raise AssertionError(f"no line {pattern!r} at its place in:\n{log}")


def test_start_and_stop_lines(server):
    for flags, dbg in (([], False), (["-D"], True)):
        one = server(*flags)
        one.signal(signal.SIGTERM)
        assert one.wait() == 0, "no exit 0"
        log = one.log()
        for line in log.splitlines():
            assert re.match(STAMP + r"\[(INF|DBG)\] ", line), f"odd line {line!r}"
            assert line.startswith(f"[{one.pid}] "), f"pid in {line!r}"
        expect_lines(log, [
            r"\[INF\] Starting nats-server",
            r"\[INF\]   Version:  \d+\.\d+\.\d+\S*",
            r"\[INF\]   Git:      \[.+\]",
            *([r"\[DBG\]   Go build: .+"] if dbg else []),
            rf"\[INF\]   Name:     {KEY}",
            rf"\[INF\]   ID:       {KEY}",
            r"\[INF\] Listening for client connections on 127\.0\.0\.1:" + str(one.port),
            r"\[INF\] Server is ready",
            r'\[INF\] Trapped "terminated" signal',
            r"\[INF\] Initiating Shutdown\.\.\.",
            *([r"\[DBG\] Client accept loop exiting\.\."] if dbg else []),
            r"\[INF\] Server Exiting\.\."])
        assert ("[DBG]" in log) == dbg, "debug lines only with -D"


SESSION = (b'CONNECT {"verbose":false,"pedantic":false,"user":"u","pass":"secret","lang":"go",'
           b'"version":"1.2","name":"me"}\r\nPING\r\nSUB foo 1\r\nPUB foo 5\r\nhello\r\n'
           b"PUB foo bar 0\r\n\r\nUNSUB 1\r\nPING\r\n")


def test_trace_lines(server):
    """-DV of one session, every line in order."""
    one = server("-DV")
    with Client(one.port, greet=False) as client:
        client.read_info()
        client.send(SESSION)
        client.until(b"PONG\r\n")
        client.until(b"PONG\r\n")
    wait_for(lambda: "Client connection closed" in one.log(), "no line about the close")
    log = one.log()
    bare = r"127\.0\.0\.1:\d+ - cid:\d+ - "
    # Credentials show up even where none are asked for.
    named = bare + r'"v1\.2:go:me" - "\$G/user:u" - '
    traced = (r"<<- \[PING\]", r"->> \[PONG\]", r"<<- \[SUB foo 1\]", r"<<- \[PUB foo 5\]",
              r'<<- MSG_PAYLOAD: \["hello"\]', r"->> \[MSG foo 1 5\]",
              r'->> MSG_PAYLOAD: \["hello"\]', r"<<- \[PUB foo bar 0\]", r"->> \[MSG foo 1 bar 0\]",
              r"<<- \[UNSUB 1\]", r"<-> \[DELSUB 1\]", r"<<- \[PING\]", r"->> \[PONG\]")
    expect_lines(log, [
        r"\[DBG\] " + bare + "Client connection created",
        r"\[TRC\] " + bare + r"<<- \[CONNECT \{.*\}\]",
        *[r"\[TRC\] " + named + line for line in traced],
        r"\[DBG\] " + named + "Client connection closed: Client Closed"])
    assert "secret" not in log, "the password is in the log"
    count = log.count("[TRC]")
    assert count == len(traced) + 1, f"{count} trace lines instead of {len(traced) + 1}:\n{log}"


def test_log_file(server, tmp_path):
    """-l appends, -T=false drops the time, SIGUSR1 opens the file again."""
    path = str(tmp_path / "log")
    with open(path, "w") as file:
        file.write("before\n")
    one = server("-l", path, "-T=false", wait=False)
    wait_for(lambda: "Server is ready" in read(path), "no log in the file")
    assert read(path).startswith(f"before\n[{one.pid}] [INF] Starting nats-server\n"), read(path)[:200]
    os.rename(path, path + ".1")
    one.signal(signal.SIGUSR1)
    wait_for(lambda: os.path.exists(path) and "File log re-opened" in read(path),
             "not opened again")
    one.signal(signal.SIGTERM)
    assert one.wait() == 0, "no exit 0"
    assert "Server Exiting.." in read(path), "the end is not in the new file"


def read(path):
    try:
        with open(path) as file:
            return file.read()
    except FileNotFoundError:
        return ""


# --------------------------------------------------------------------------- the end

@pytest.mark.parametrize("number", [signal.SIGTERM, signal.SIGINT], ids=["SIGTERM", "SIGINT"])
def test_stop_under_load(server, number):
    one = server(port=harness.free_port())
    idle = [Client(one.port) for _ in range(20)]
    load = Load(one.port)
    time.sleep(0.5)
    one.signal(number)
    code = one.wait()
    assert code == 0, f"exit code {code}"
    for client in idle:
        data, closed = client.rest()
        assert closed and b"-ERR" not in data, f"{data!r}"
    # The same port can be had at once, although connections of it are still in TIME-WAIT.
    again = server(port=one.port)
    with Client(again.port) as client:
        client.ping()
    load.join()
    for client in idle:
        client.close()


def test_flush_at_the_end(server):
    """What was acknowledged with PONG before the signal reaches a reader that is slow."""
    one = server()
    reader = Client(one.port)
    reader.send(b"SUB last 1\r\n")
    reader.ping()
    count = 1000  # 10 MB: more than the kernel holds for a reader that sleeps
    payload = b"x" * 10000
    with Client(one.port) as publisher:
        for i in range(count):
            body = b"%05d" % i + payload[5:]
            publisher.send(b"PUB last 10000\r\n" + body + b"\r\n")
        publisher.ping()
        one.signal(signal.SIGTERM)
        time.sleep(0.1)
        data = bytearray()
        try:
            while True:
                piece = reader.sock.recv(65536)
                if not piece:
                    break
                data += piece
                time.sleep(0.002)
        except OSError:
            pass
    reader.close()
    assert one.wait() == 0, "no exit 0"
    got = data.count(b"MSG last 1 10000\r\n")
    expect_delivery(got == count, f"{got} of {count} messages")


def test_port_in_use(server):
    with socket.socket() as taken:
        taken.bind(("127.0.0.1", 0))
        taken.listen()
        port = taken.getsockname()[1]
        one = server(port=port, wait=False)
        code = one.wait()
        log = one.log()
        assert code == 1, f"exit code {code}"
        pattern = (r"\[FTL\] Error listening on port: 127\.0\.0\.1:%d, \"listen tcp "
                   r"127\.0\.0\.1:%d: bind: address already in use\"" % (port, port))
        expect_lines(log, [r"\[INF\] Starting nats-server", pattern])
        assert "Server is ready" not in log, "claims to be ready"


# Longer than anybody waits here: what ends before has not waited for it.
LONG_GRACE = 'lame_duck_duration: "10m"\nlame_duck_grace_period: "5m"\n'


def test_lame_duck(server):
    one = server(config=LONG_GRACE)
    with Client(one.port) as client, Client(one.port, greet=False) as old:
        old.read_info()
        old.send(CONNECT.replace(b'"protocol":1', b'"protocol":0'))
        old.ping()
        client.ping()
        client.buffer = b""
        one.signal(signal.SIGUSR2)
        line = client.line()
        info = json.loads(line[5:])
        assert line.startswith(b"INFO ") and info.get("ldm") is True, f"{line!r}"
        assert "connect_urls" not in info, f"{info.get('connect_urls')}"
        # Still fully served, the old protocol without an INFO; new ones are refused.
        client.send(b"SUB a 1\r\nPUB a 2\r\nhi\r\n")
        assert client.until(b"hi\r\n") == b"MSG a 1 2\r\nhi\r\n", "not served any more"
        old.send(b"PING\r\n")
        assert old.until(b"PONG\r\n") == b"PONG\r\n", "an INFO to a protocol 0 client"
        try:
            Client(one.port).close()
            raise AssertionError("a new connection is accepted")
        except (ConnectionError, EOFError):
            pass
        # SIGTERM is ignored by now, SIGINT is not.
        one.signal(signal.SIGTERM)
        assert one.wait(0.5) is None, "SIGTERM ended the lame duck"
        one.signal(signal.SIGINT)
        assert one.wait() == 0, "SIGINT did not end it with 0"
        expect_lines(one.log(), [
            r'\[INF\] Trapped "user defined signal 2" signal',
            r"\[INF\] Entering lame duck mode, stop accepting new clients",
            r'\[INF\] Trapped "interrupt" signal',
            r"\[INF\] Initiating Shutdown\.\.\.",
            r"\[INF\] Server Exiting\.\."])


def test_lame_duck_alone(server):
    one = server(config=LONG_GRACE)
    one.signal(signal.SIGUSR2)
    assert one.wait() == 0, "does not end at once without clients"


def test_publish_and_close(server):
    """What a publisher sends right before it closes arrives, flushed or not, on any shard."""
    count = 50_000
    wanted = count * len(b"MSG burst 1 2\r\nxx\r\n")
    one = server()
    for _ in range(4):
        with Client(one.port) as reader:
            reader.send(b"SUB burst 1\r\n")
            reader.ping()
            publisher = Client(one.port)
            burst = threading.Thread(
                target=lambda: (publisher.sock.sendall(b"PUB burst 2\r\nxx\r\n" * count),
                                publisher.close()))
            burst.start()
            got = 0
            reader.sock.settimeout(PATIENCE_SECONDS)
            while got < wanted:
                piece = reader.sock.recv(1 << 20)
                expect_delivery(piece, f"closed after {got} of {wanted} bytes")
                got += len(piece)
            burst.join()
            # A slow run is long enough for a PING or two among them.
            assert got - wanted <= 2 * len(b"PING\r\n"), f"{got} of {wanted} bytes"


def test_reload_without_file(server):
    one = server()
    one.signal(signal.SIGHUP)
    wait_for(lambda: "Failed to reload server configuration: can only reload config when a "
             "file is provided using -c or --config" in one.log(), "no error logged")
    with Client(one.port) as client:
        client.ping()
