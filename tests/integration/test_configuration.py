"""The configuration file in a running server: what it sets, reloads, signals, the service manager."""
import os
import signal
import socket
import subprocess
import tempfile
import threading
import time


import harness
from harness import PATIENCE_SECONDS, Client, expect_delivery, wait_for
from refused_files import SANITIZED, hostile_files, refuse

RELOADS = 1000
EDITS = 10 if SANITIZED else 100  # each starts a process, and those take their time there
FULL_EDITS = 1000


def logged(one, wanted, before=0):
    """The log of this server from the offset `before`, once `wanted` is in there."""
    wait_for(lambda: wanted in one.log()[before:], lambda: f"no {wanted!r} in {one.log()[before:]!r}")
    return one.log()[before:]


def reload(one, text=None, wanted="Reloaded server configuration"):
    """Returns the new lines of the log, once `wanted` is among them."""
    # A reload that was asked for before may be the one that reads it.
    before = len(one.log())
    if text is not None:
        one.configure(text)
    one.signal(signal.SIGHUP)
    return logged(one, wanted, before)


def run(server_command, *flags):
    done = subprocess.run([*server_command, *flags], capture_output=True, timeout=30, check=False)
    return done.returncode, done.stdout.decode(), done.stderr.decode()


def refused(server_command, text, *flags):
    """What a server with this file says instead of starting."""
    code, out, err = run(server_command, "-c", harness.write_config(text), *flags)
    assert code == 1 and out == "", f"exit {code}, stdout {out!r}"
    return err


# --------------------------------------------------------------------------- what it sets

def test_values(server):
    text = "max_payload: 100\nmax_control_line: 64\nserver_name: abc\nmax_subscriptions: 1\n"
    one = server(config=text)
    with Client(one.port) as client:
        assert client.info["max_payload"] == 100, client.info
        assert client.info["server_name"] == "abc", client.info
        client.send(b"SUB a 1\r\nSUB b 2\r\n")
        client.until(b"maximum subscriptions exceeded")
    with Client(one.port) as client:
        client.send(b"PUB a 101\r\n")
        assert b"Maximum Payload Violation" in client.rest()[0], "no limit"


def test_flags_beat_the_file(server):
    one = server("-n", "flag", "-D=false", config="server_name: file\ndebug: true\nport: 1\n")
    with Client(one.port) as client:
        assert client.info["server_name"] == "flag", client.info
    assert "[DBG]" not in one.log(), "-D=false lost"
    lines = reload(one, "server_name: other\ndebug: true\nport: 1\nmax_payload: 5000\n")
    assert "max_payload = 5000" in lines, lines
    assert "debug" not in lines, lines


def test_errors_end_it(server_command):
    err = refused(server_command, "prot: 1\nmax_payload: 3GB\n")
    assert ": unknown field \"prot\"\n" in err and "value is too big" in err, err
    assert err.startswith("nats-server: "), err
    assert "did you mean \"port\"?" in err, err
    code, _, err = run(server_command, "-c", "/no/such/file.conf")
    assert (code, err) == (1, "nats-server: open /no/such/file.conf: no such file or directory\n"), \
        f"{code} {err!r}"
    err = refused(server_command, "max_payload: 8MB\nmax_pending: 1MB\n")
    assert "max_payload (8388608) cannot be higher than max_pending (1048576)" in err, err


def test_warnings_do_not(server):
    one = server(config="ping_interval: 5\n")
    assert "should be converted to a duration" in one.log(), one.log()


def test_nothing_less_than_asked_for(server_command):
    for text, feature in (("jetstream { tpm {} }\n", "encryption keys in a TPM"),
                          ("prof_port: 1\n", "a profiling port")):
        err = refused(server_command, text)
        assert feature in err and "not supported yet" in err and err.count("\n") == 1, err


# --------------------------------------------------------------------------- reload

def test_reload_applies(server):
    one = server(config="max_payload: 4096\n")
    with Client(one.port) as client:
        lines = reload(one, "max_payload: 1024\ndebug: true\nping_max: 5\n")
        for line in ("Reloaded: debug = true", "Reloaded: ping_max = 5",
                     "Reloaded: max_payload = 1024", "Reloaded: authorization users",
                     "Reloaded: accounts", "Reloaded server configuration (sha256:"):
            assert line in lines, f"no {line!r} in {lines}"
        with Client(one.port) as late:
            assert late.info["max_payload"] == 1024, late.info
        client.send(b"PUB foo 2000\r\n")
        assert b"Maximum Payload Violation" in client.rest()[0], "old clients keep the old limit"


def test_reload_refuses(server):
    one = server(config="max_payload: 4096\n")
    with Client(one.port) as client:
        failed = "Failed to reload server configuration: "
        lines = reload(one, "max_payload: 1024\nnonsense: 1\n", failed)
        assert 'unknown field "nonsense"' in lines, lines
        lines = reload(one, "max_payload: 1024\nport: 1\nserver_name: b\n", failed)
        assert "config reload not supported for ServerName: old=, new=b" in lines, lines
        lines = reload(one, "max_payload: 1024\njetstream: true\n", failed)
        assert "JetStream" in lines, lines
        os.unlink(one.config_path)
        lines = reload(one, None, failed)
        assert "no such file or directory" in lines, lines
        client.send(b"PUB foo 2000\r\n" + b"x" * 2000 + b"\r\n")
        client.ping()
    one = server()
    one.signal(signal.SIGHUP)
    wait_for(lambda: "can only reload config when a file is provided using -c or --config"
             in one.log(), one.log)


def test_reload_closes_surplus(server):
    one = server(config="max_connections: 10\n")
    clients = [Client(one.port) for _ in range(8)]
    lines = reload(one, "max_connections: 3\n")
    assert "Closed 5 connections to fall within max_connections" in lines, lines
    closed = []

    def five_closed():
        for client in list(clients):
            data, end = client.rest(0.02)
            if end:
                clients.remove(client)
                closed.append(data)
        return len(closed) >= 5
    wait_for(five_closed, lambda: f"{len(closed)} closed")
    assert len(closed) == 5, f"{len(closed)} closed"
    assert all(b"maximum connections exceeded" in data for data in closed), closed


def test_reload_moves_the_log(server):
    one = server(config="max_payload: 4096\n")
    path = os.path.join(one.dir, "moved.log")
    one.configure(f'max_payload: 4096\nlog_file: "{path}"\ndebug: true\n')
    one.signal(signal.SIGHUP)

    def moved():
        if os.path.exists(path):
            with open(path, encoding="utf-8") as file:
                return file.read()
        return ""
    wait_for(lambda: "Reloaded server configuration" in moved(), moved)
    text = moved()
    for line in (f"Reloaded: log_file = {path}", "Reloaded: debug = true",
                 "Reloaded server configuration"):
        assert line in text, f"no {line!r} in {text!r}"
    before = len(moved())
    one.configure('max_payload: 5000\nlog_file: "/no/such/directory/x.log"\n')
    one.signal(signal.SIGHUP)
    wait_for(lambda: "Failed to reload server configuration: " in moved()[before:], moved)
    with Client(one.port) as client:
        assert client.info["max_payload"] == 4096, "half of it was done"


def flow(port, subject, counts, stop, pause=0):
    """One to one in windows of 100, with `pause` seconds between them; every message is checked."""
    with Client(port) as subscriber, Client(port) as publisher:
        subscriber.send(b"SUB %b 1\r\n" % subject)
        subscriber.ping()
        number = 0
        while not stop.wait(pause):
            batch = range(number, number + 100)
            publisher.send(b"".join(b"PUB %b 8\r\n%08d\r\n" % (subject, i) for i in batch))
            for i in batch:
                head = subscriber.line()
                while head == b"PING" or head.startswith(b"INFO "):  # the latter: of a new max_payload
                    if head == b"PING":
                        subscriber.send(b"PONG\r\n")
                    head = subscriber.line()
                body = subscriber.line()
                if head != b"MSG %b 1 8" % subject or body != b"%08d" % i:
                    counts["wrong"] = (i, head, body)
                    return
            number += 100
        counts["messages"] += number


def test_reload_storm(server):
    texts = ["max_payload: 4096\nping_max: 5\n", "max_payload: 8192\ndebug: false\nping_max: 6\n"]
    one = server(config=texts[0])
    fds = one.fds()
    stop, counts = threading.Event(), {"messages": 0, "wrong": None}
    threads = [threading.Thread(target=flow, args=(one.port, subject, counts, stop))
               for subject in (b"flow.a", b"flow.b")]
    for thread in threads:
        thread.start()
    for i in range(50):
        reload(one, texts[i % 2])
    before = one.rss()
    begin = time.monotonic()
    sent = 0
    while sent < RELOADS:
        one.configure(texts[sent % 2])
        one.signal(signal.SIGHUP)
        sent += 1
        time.sleep(max(0, begin + sent / RELOADS - time.monotonic()))
    seconds = time.monotonic() - begin

    def enough():
        """Several signals at once are one, and a busy machine has them wait: so one more."""
        one.signal(signal.SIGHUP)
        return one.log().count("Reloaded server configuration") > 100
    wait_for(enough, "a hundred reloads")
    # The last file must be in force, whatever its signal was taken together with.
    reload(one, "max_payload: 1234\n", "Reloaded: max_payload = 1234")
    stop.set()
    for thread in threads:
        thread.join()
    expect_delivery(counts["wrong"] is None, f"lost or changed: {counts['wrong']}")
    grown = one.rss() - before
    if not SANITIZED:
        assert grown < 2 << 20, f"memory grew by {grown >> 10} KiB"
    # The clients' are closed when it notices their end.
    wait_for(lambda: one.fds() <= fds, lambda: f"descriptors: {fds}, then {one.fds()}")
    done = one.log().count("Reloaded server configuration")
    print(f"{sent} requests in {seconds:.1f} s, {done} reloads, {counts['messages']} messages, "
          f"{grown >> 10:+} KiB")


def test_edited_in_place(server, server_command, full):
    """As an operator's script does it: the file is edited, then -sl reload=PID, over and over."""
    edits, pause = (FULL_EDITS, 0) if full else (EDITS, 0.005)
    one = server(config="max_payload: 5000\n")
    stop, counts = threading.Event(), {"messages": 0, "wrong": None}
    thread = threading.Thread(target=flow, args=(one.port, b"flow", counts, stop, pause))
    thread.start()
    begin = time.monotonic()
    for i in range(edits):
        with open(one.config_path, "w", encoding="utf-8") as file:
            file.write(f"max_payload: {5001 + i}\n")
        code, out, err = run(server_command, "-sl", f"reload={one.pid}")
        assert (code, out, err) == (0, "", ""), f"{code} {out!r} {err!r}"
    logged(one, f"Reloaded: max_payload = {5000 + edits}")
    seconds = time.monotonic() - begin
    stop.set()
    thread.join()
    expect_delivery(counts["wrong"] is None, f"lost or changed: {counts['wrong']}")
    assert "[ERR]" not in one.log(), "an error in the log"
    print(f"{edits} in {seconds:.1f} s, {counts['messages']} messages")


# --------------------------------------------------------------------------- -sl

def test_signal_command(server, server_command):
    one = server(config="max_payload: 4096\n")
    pid_file = os.path.join(one.dir, "pid")
    with open(pid_file, "w", encoding="utf-8") as file:
        file.write(str(one.pid))
    for target in (str(one.pid), pid_file):
        before = len(one.log())
        code, out, err = run(server_command, "-sl", "reload=" + target)
        assert (code, out, err) == (0, "", ""), f"{code} {out!r} {err!r}"
        logged(one, "Reloaded server configuration", before)
    before = len(one.log())
    run(server_command, "--signal", f"reopen={one.pid}")
    logged(one, 'Trapped "user defined signal 1" signal', before)
    for flag, wanted in (("foo", None), (f"foo={one.pid}", 'unknown signal "foo"'),
                         ("reload=abc", "invalid pid: abc"),
                         ("reload=1=2", "invalid signal parameters: [2]"),
                         ("reload=99999999", 'signal "reload" 99999999: no such process')):
        code, out, err = run(server_command, "-sl", flag)
        assert code == 1 and out == "", f"{flag}: {code} {out!r}"
        assert wanted is None or wanted in err, f"{flag}: {err!r}"
    code, _, err = run(server_command, "-sl", f"quit={one.pid}")
    assert code == 0, err
    assert one.wait() == 0, "did not quit"


# --------------------------------------------------------------------------- service manager

def test_notifies(server):
    with tempfile.TemporaryDirectory() as directory:
        path = os.path.join(directory, "notify")
        with socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM) as manager:
            manager.bind(path)
            manager.settimeout(PATIENCE_SECONDS)
            env = {"NOTIFY_SOCKET": path, "WATCHDOG_USEC": "200000"}

            def until(wanted):
                deadline = time.monotonic() + PATIENCE_SECONDS
                while time.monotonic() < deadline:
                    state = manager.recv(4096).decode()
                    if state.startswith(wanted):
                        return state
                raise AssertionError(f"no {wanted}")

            one = server(config="max_payload: 4096\n", env=env)
            until("READY=1\nSTATUS=")
            for _ in range(3):
                until("WATCHDOG=1")
            one.signal(signal.SIGHUP)
            assert "\nMONOTONIC_USEC=" in until("RELOADING=1"), "no time"
            until("READY=1")
            one.signal(signal.SIGTERM)
            until("STOPPING=1")
            one.stop()
            one = server(env={"NOTIFY_SOCKET": "/no/such/socket"})
            with Client(one.port) as client:
                client.ping()


# --------------------------------------------------------------------------- the companion

def test_diff_with_running(server, martlet):
    def config(*words):
        done = subprocess.run([*martlet, "config", *words], capture_output=True, text=True,
                              timeout=PATIENCE_SECONDS, check=False)
        return done.returncode, done.stdout + done.stderr

    secret = ["--user", "a", "--pass", "b", "--cluster", "nats://c:d@127.0.0.1:-1", "--cluster_name", "x"]
    one = server(*secret, config="debug: false\n")
    answer = config("diff", "--running", str(one.pid))
    assert answer == (0, "no change\n"), answer
    one = server(config="max_payload: 4096\n")
    pid = str(one.pid)
    assert config("diff", "--running", pid) == (0, "no change\n"), config("diff", "--running", pid)
    one.configure("max_payload: 1024\n")
    code, out = config("diff", "--running", pid)
    assert code == 1 and 'now      max_payload: "4096" -> "1024"' in out, out
    assert "a reload does all of it" in out, out
    reload(one)
    assert config("diff", "--running", pid)[1] == "no change\n", "after the reload"
    one.configure("max_payload: 1024\nmax_pending: 8MB\n")
    code, out = config("diff", "--running", pid)
    assert "restart  max_pending" in out and "config reload not supported" in out, out
    code, out = config("explain", one.config_path)
    assert code == 0 and f'max_payload = 1KB  # {one.config_path}:1:0' in out, out
    one.configure("max_connections: 100\n")
    code, out = config("check", one.config_path)
    assert code == 0 and "can be used (sha256:" in out, out
    one.configure("max_connections: 100000000\n")
    code, out = config("check", one.config_path)
    assert code == 2 and "file descriptors" in out, out
    one.configure(f"port: {one.port}\nhost: 127.0.0.1\nmax_connections: 100\n")
    code, out = config("check", one.config_path)
    assert code == 1 and "address already in use" in out, out
    one.configure("prot: 1\n")
    code, out = config("check", one.config_path)
    assert code == 1 and "did you mean" in out, out
    code, out = config("diff", "--running", str(os.getpid()))
    assert code == 1 and "is not a martlet-server" in out, out


# --------------------------------------------------------------------------- hostile files

def test_hostile(server_command):
    with tempfile.TemporaryDirectory() as directory:  # pytest would keep these 170 MB in a tmp_path
        for path in hostile_files(directory):
            refuse(server_command, path)
