"""A raw client, a tally and what else the integration scripts share; servers are in server_process.py."""
import argparse
import atexit
import json
import os
import re
import shlex
import socket
import sys
import tempfile
import time

HERE = os.path.dirname(os.path.abspath(__file__))
sys.path.append(os.path.dirname(HERE))

# Scripts import these from here, too.
from server_process import (  # noqa: E402,F401  (found by the line above)
    PATIENCE_SECONDS, STRICT, TIMEOUTS, Server, TooLate, WrongDelivery, fatal, faults, free_port, interop_cache,
    reference_server, reference_servers, timeout_line)

CONNECT = b'CONNECT {"verbose":false,"pedantic":false,"protocol":1,"headers":true}\r\n'
MOMENT_SECONDS = 0.02


class Client:
    """A raw connection: bytes out, bytes in, with a deadline on every read. `port` may be a pathlib.Path."""

    def __init__(self, port, greet=True, timeout=PATIENCE_SECONDS, host="127.0.0.1"):
        if isinstance(port, os.PathLike):
            self.sock = socket.socket(socket.AF_UNIX)
            self.sock.settimeout(timeout)
            self.sock.connect(os.fspath(port))
        else:
            self.sock = socket.create_connection((host, port), timeout=timeout)
            self.sock.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        self.timeout = timeout
        self.buffer = b""
        self.info = {}
        if greet:
            self.read_info()
            self.send(CONNECT)
            self.ping()

    def read_info(self):
        line = self.line()
        if not line.startswith(b"INFO "):
            raise AssertionError(f"no INFO but {line!r}")
        self.info = json.loads(line[5:])

    def send(self, data):
        self.sock.sendall(data)

    def _fill(self, deadline):
        left = deadline - time.monotonic()
        if left <= 0:
            raise TimeoutError(f"nothing more within the time; have {self.buffer[-200:]!r}")
        self.sock.settimeout(left)
        try:
            data = self.sock.recv(1 << 16)
        finally:
            self.sock.settimeout(self.timeout)
        if not data:
            raise EOFError("closed by the server")
        self.buffer += data

    def line(self, timeout=None):
        deadline = time.monotonic() + (self.timeout if timeout is None else timeout)
        while b"\n" not in self.buffer:
            self._fill(deadline)
        line, self.buffer = self.buffer.split(b"\n", 1)
        return line.rstrip(b"\r")

    def until(self, marker, timeout=None):
        """Everything up to and including `marker`."""
        deadline = time.monotonic() + (self.timeout if timeout is None else timeout)
        searched = []  # kept apart, or megabytes would be copied and searched again for each read
        try:
            while marker not in self.buffer:
                kept = len(marker) + 200
                searched.append(self.buffer[:-kept])
                self.buffer = self.buffer[-kept:]
                self._fill(deadline)
        finally:
            self.buffer = b"".join([*searched, self.buffer])
        end = self.buffer.index(marker) + len(marker)
        data, self.buffer = self.buffer[:end], self.buffer[end:]
        return data

    def take(self, count, timeout=None):
        """So many bytes."""
        deadline = time.monotonic() + (self.timeout if timeout is None else timeout)
        while len(self.buffer) < count:
            self._fill(deadline)
        data, self.buffer = self.buffer[:count], self.buffer[count:]
        return data

    def ping(self, timeout=None):
        """Seconds until the PONG."""
        begin = time.monotonic()
        self.send(b"PING\r\n")
        self.until(b"PONG\r\n", timeout)
        return time.monotonic() - begin

    def rest(self, timeout=PATIENCE_SECONDS):
        """What comes until the server closes or the time is up: (bytes, closed).

        A machine that stands still uses up none of the time but a moment: what others would have sent
        meanwhile is still waited for.
        """
        closed = False
        while timeout > 0 and not closed:
            begin = time.monotonic()
            moment = min(timeout, MOMENT_SECONDS)
            try:
                self._fill(begin + moment)
            except TimeoutError:
                pass
            except (EOFError, ConnectionError):
                closed = True
            timeout -= min(moment, time.monotonic() - begin)
        data, self.buffer = self.buffer, b""
        return data, closed

    def reset(self):
        """Closes with RST."""
        self.sock.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, b"\1\0\0\0\0\0\0\0")
        self.sock.close()

    def close(self):
        self.sock.close()

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.close()


class Skip(Exception):
    """Raised inside a case that cannot run here."""


class Tally:
    """For drivers with a command line of their own: runs cases, prints one line each and the sum at the end."""

    def __init__(self, only=None):
        self.only = re.compile(only) if only else None
        self.passed = self.failed = self.skipped = 0
        self.faults = set()  # the indexes of those that have failed a case

    def run(self, name, case, *args):
        """`case` returns a remark or None, raises Skip, or raises anything else to fail."""
        if self.only and not self.only.search(name):
            return
        begin, known = time.monotonic(), len(faults)
        try:
            remark = case(*args)
            expect(len(faults) == known, "a server was at fault, see above")
            word = "ok"
        except Skip as why:
            word, remark = "skip", str(why)
        except Exception as why:  # a case may fail in any way; the others must still run
            if isinstance(why, WrongDelivery):
                fatal(f"{name}: {why}")
            elif isinstance(why, TIMEOUTS):
                print(timeout_line(time.monotonic() - begin, f"{name}: {why}"))
            word, remark = "FAIL", f"{type(why).__name__}: {why}"
            self.faults.update(range(known, len(faults)))
        seconds = time.monotonic() - begin
        self.passed += word == "ok"
        self.skipped += word == "skip"
        self.failed += word == "FAIL"
        print(f"{word:4}  {name:44} {seconds:6.2f} s  {remark or ''}".rstrip(), flush=True)

    def finish(self):
        """The exit status. A server may also have died while no case was looking."""
        if len(faults) > len(self.faults):
            print(f"FAIL  a server was at fault between the cases: {faults[-1]}")
            self.failed += 1
        print(f"{self.passed} passed, {self.failed} failed, {self.skipped} skipped")
        return 1 if self.failed else 0


def expect(condition, message):
    if not condition:
        raise AssertionError(message)


def expect_delivery(condition, message):
    """Of messages that got lost, came twice, out of order or changed: such a failure gets no second try."""
    if not condition:
        raise WrongDelivery(message)


def wait_for(condition, message, seconds=PATIENCE_SECONDS):
    """What `condition` says when it first says something true. `message` may be a function."""
    begin = time.monotonic()
    deadline = begin + seconds
    while not (value := condition()):
        if time.monotonic() >= deadline:
            text = message() if callable(message) else message
            raise TooLate(f"not within {seconds} s: {text}")
        time.sleep(min(0.05, 0.01 + (time.monotonic() - begin) / 20))  # most conditions are HTTP requests
    return value


def arguments(description, add=None):
    """--server, --only and what `add(parser)` adds; args.server becomes a list of words."""
    parser = argparse.ArgumentParser(description=description)
    parser.add_argument("--server", required=True, help="server command, may hold arguments")
    parser.add_argument("--only", help="run only the cases whose name matches this pattern")
    if add:
        add(parser)
    args = parser.parse_args()
    args.server = shlex.split(args.server)
    return args


def countable_memory():
    """The environment of a server whose resident memory is to be judged: an address-sanitized one keeps
    256 MiB of what it freed, so that a late use shows. Changes nothing for others.
    """
    options = [os.environ.get("ASAN_OPTIONS", ""), "quarantine_size_mb=1",
               "thread_local_quarantine_size_kb=64"]
    return {"ASAN_OPTIONS": ":".join(filter(None, options))}


def write_config(text):
    """The path of a configuration file that lives as long as this process."""
    file = tempfile.NamedTemporaryFile("w", prefix="martlet-test-", suffix=".conf", delete=False)
    with file:
        file.write(text)
    atexit.register(os.unlink, file.name)
    return file.name
