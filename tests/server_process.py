"""A server under test as a process, and faults that no second try may excuse: for all suites in Python."""
import collections
import functools
import glob
import http.client
import itertools
import json
import os
import pathlib
import random
import re
import resource
import shutil
import signal
import socket
import subprocess
import tempfile
import threading
import time

import store_variation

# For whatever must happen at some time. Nothing is judged by it: a machine may stand still for a while.
PATIENCE_SECONDS = 30.0
PORTS_PER_PROCESS = 400
# Set by tools/test --strict: a client or a reference server that is not installed is a failure, not a skip.
STRICT = "MARTLET_STRICT" in os.environ
# Signals that a program sends to itself, so to speak.
CRASHES = {signal.SIGABRT, signal.SIGBUS, signal.SIGFPE, signal.SIGILL, signal.SIGSEGV, signal.SIGSYS}
# What a server says when something is wrong with it, rather than with its client.
TROUBLE = re.compile(r"CHECK failed|Sanitizer|runtime error: ")
RELOAD_ENDED = re.compile(r"(Reloaded|Failed to reload) server configuration")

faults = []  # what fatal() was told


class WrongDelivery(Exception):
    """A message was lost, came twice, out of order, or was not what had been sent."""


class TooLate(AssertionError):
    """Something has not happened within its time, which a pause of the machine can explain."""


TIMEOUTS = (TooLate, TimeoutError, subprocess.TimeoutExpired)


def timeout_line(seconds, text):
    """For a case that has just timed out after so long. tools/test looks whether the machine paused meanwhile."""
    now = time.monotonic()
    return f"TIMEOUT {now - seconds:.3f} {now:.3f} " + " ".join(text.split())[:300]


def fatal(text):
    """A failure that gets no second try."""
    faults.append(text)
    tell_fatal(text)


def tell_fatal(text):
    """tools/test looks for lines that begin so."""
    print("FATAL " + text.strip().replace("\n", "\n      "), flush=True)


def tell_disturbed(text):
    """Of a case that is repeated because it failed so while the machine paused; tools/test lists these lines."""
    print("DISTURBED " + " ".join(text.split())[:300] + "\n", end="", flush=True)


@functools.cache
def _ports():
    """Below those that the kernel lends, so that they stay free while a server starts again.

    Test programs run side by side, so each claims a block: by a socket's name, which it holds until it ends.
    """
    with open("/proc/sys/net/ipv4/ip_local_port_range") as file:
        lent = int(file.read().split()[0])
    blocks = range(10000, max(min(lent, 30000) - PORTS_PER_PROCESS, 20000), PORTS_PER_PROCESS)
    for first in random.sample(blocks, len(blocks)):
        try:
            _claim.bind(f"\0martlet-test-ports-{first}")
            return itertools.cycle(range(first, first + PORTS_PER_PROCESS))
        except OSError:
            continue
    raise RuntimeError("other test programs have claimed all ports")


_claim = socket.socket(socket.AF_UNIX)
_claiming = threading.Lock()


def hold_port():
    """A socket bound to a free port; nobody listens yet."""
    with _claiming:
        ports = _ports()
    for port in itertools.islice(ports, PORTS_PER_PROCESS):
        sock = socket.socket()
        sock.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
        try:
            sock.bind(("0.0.0.0", port))
            return sock
        except OSError:
            sock.close()
    raise RuntimeError("no free port")


def free_port():
    """For what has to know its port before it starts, or must find it again."""
    with hold_port() as sock:
        return sock.getsockname()[1]


def prefer(cpus, nice):
    """Pins the calling process and raises its priority where that is allowed."""
    if cpus:
        os.sched_setaffinity(0, cpus)
    try:
        if nice:
            os.setpriority(os.PRIO_PROCESS, 0, nice)
    except PermissionError:
        pass


def install(program, path):
    """Puts a program at `path` as a package manager does: a new file takes the name, the old one stays intact.

    `program` is the path of a file, or the bytes of one.
    """
    # Another process writes the file. A child that one of our threads forks would inherit our descriptor for a
    # moment, and a file that is open for writing cannot be executed.
    given = isinstance(program, bytes)
    subprocess.run(["install", "-m", "755", "/dev/stdin" if given else program, f"{path}.new"],
                   input=program if given else None, check=True)
    os.rename(f"{path}.new", path)


Reply = collections.namedtuple("Reply", "status headers body")


class Server:
    """One server process on a port of the kernel's choice, with a folder for its log and files.

    `config` is the text of its configuration file; `{dir}` in that and in `extra` is the folder. With
    `port=None` the command line is these and nothing else. `limits` maps resource.RLIMIT_* to a value set,
    soft and hard, before the program starts; `cpus` pins it; `nice` is best effort. With `own_binary` it runs
    from a copy of the program in its folder, `binary`, which install() replaces.

    That it crashed, or found something wrong with itself, is told as fatal() by whatever notices its end.
    """

    def __init__(self, command, extra=(), limits=None, port=-1, env=None, wait=True, cpus=None, nice=0,
                 config=None, own_binary=False):
        self.dir = tempfile.mkdtemp(prefix="martlet-test-")
        self.log_path = os.path.join(self.dir, "server.log")
        self.config_path = os.path.join(self.dir, "server.conf")
        self.command = list(command)
        self.binary = None
        if own_binary:
            self.binary = self.command[0] = os.path.join(self.dir, os.path.basename(command[0]))
            self.install(command[0])
        own = ["-a", "127.0.0.1", "-p", str(port), "--ports_file_dir", self.dir]
        self.args = [] if port is None else own
        self.words = [str(word) for word in [*command, *extra]]
        if store_variation.vary(config, self.words) is not None:
            self.configure(config or "")
            self.args += ["-c", self.config_path]
        self.args += [str(word).replace("{dir}", self.dir) for word in extra]
        self.port = port if port and port > 0 else None
        self.limits, self.env, self.cpus, self.nice = limits or {}, env or {}, cpus, nice
        self.process, self.fault = None, ""
        try:
            self.start(wait)
        except RuntimeError:
            self.stop()
            raise

    def configure(self, text):
        """The configuration file, all of it at once, as an editor does."""
        text = store_variation.vary(text, self.words)
        with open(self.config_path + ".new", "w", encoding="utf-8") as file:
            file.write(text.replace("{dir}", self.dir) + "\n")
        os.rename(self.config_path + ".new", self.config_path)

    def reload(self, text):
        """Returns when the server has taken or refused this configuration: until then its shards may differ."""
        before = len(RELOAD_ENDED.findall(self.log()))
        self.configure(text)
        self.signal(signal.SIGHUP)
        deadline = time.monotonic() + PATIENCE_SECONDS
        while len(RELOAD_ENDED.findall(self.log())) == before:
            if time.monotonic() > deadline or not self.alive():
                raise TimeoutError(f"the reload did not end: {self.log()[-2000:]}")
            time.sleep(0.005)

    def install(self, program):
        """Replaces its `binary` with another program: a path, or bytes. The running process is not affected."""
        assert self.binary, "only a server that was started with own_binary=True"
        install(program, self.binary)

    def runs_installed_binary(self):
        """Whether the process executes the file that is now at its path."""
        return os.path.samefile(f"/proc/{self.pid}/exe", self.binary or self.command[0])

    def upgrade(self, action="upgrade", seconds=60):
        """Runs `-sl upgrade`, which starts the binary that is now at the server's path. Returns the ended command."""
        return subprocess.run([f"/proc/{self.pid}/exe", "-sl", f"{action}={self.pid}"],
                              capture_output=True, text=True, timeout=seconds, check=False)

    def start(self, wait=True):
        """Called again after its end, it starts with the same command line; the log goes on."""
        hard = resource.getrlimit(resource.RLIMIT_NOFILE)[1]
        resource.setrlimit(resource.RLIMIT_NOFILE, (hard, hard))  # the server inherits it
        # A preexec_fn costs a copy of this whole process.
        special = self.limits or self.cpus or self.nice

        def before_exec():
            for which, value in self.limits.items():
                resource.setrlimit(which, (value, value))
            prefer(self.cpus, self.nice)

        # pytest removes its variable after each test, also while another thread is here.
        inherited = {name: os.environ[name] for name in os.environ if name != "PYTEST_CURRENT_TEST"}
        with open(self.log_path, "ab") as log:
            self.log_begin = log.tell()
            self.process = subprocess.Popen(
                self.command + self.args, stdin=subprocess.DEVNULL, stdout=log, stderr=log,
                preexec_fn=before_exec if special else None, env={**inherited, **self.env})
        self.pid = self.process.pid
        self.judged = False
        if wait:
            self.wait_ready()

    def wait_ready(self, seconds=PATIENCE_SECONDS):
        """Returns once the server accepts; its ports are read from its log."""
        deadline = time.monotonic() + seconds
        while time.monotonic() < deadline:
            alive = self.alive()  # first, or the log could lack the last lines of a server that has just ended
            log = self.log(since_start=True)
            found = re.search(r"Listening for client connections on \S*:(\d+)", log)
            if found and "Server is ready" in log:
                self.port = int(found.group(1))
                monitor = re.search(r"Starting http monitor on \S*:(\d+)", log)
                self.monitor_port = monitor and int(monitor.group(1))
                leaves = re.search(r"Listening for leafnode connections on \S*:(\d+)", log)
                self.leaf_port = leaves and int(leaves.group(1))
                return
            if not alive:
                raise RuntimeError(f"server ended with {self.process.returncode}: {log[-2000:]}")
            time.sleep(0.005)
        self.kill()
        raise RuntimeError(f"server not ready after {seconds} s: {self.log()[-2000:]}")

    def log(self, since_start=False):
        with open(self.log_path, "rb") as log:
            log.seek(self.log_begin if since_start else 0)
            return log.read().decode(errors="replace")

    # What it tells ------------------------------------------------------------------------------

    def ports(self):
        """Where it listens: URLs by kind, from its ports file, which may still be on its way."""
        deadline = time.monotonic() + PATIENCE_SECONDS
        while time.monotonic() < deadline and self.alive():
            for path in glob.glob(os.path.join(self.dir, "*.ports")):
                with open(path, encoding="utf-8") as file:
                    text = file.read()
                if text.endswith("}"):
                    return json.loads(text)
            time.sleep(0.005)
        raise RuntimeError(f"no ports file: {self.log()[-2000:]}")

    def get(self, path, method="GET", body=None, headers=None):
        """What the monitoring port answers."""
        connection = http.client.HTTPConnection("127.0.0.1", self.monitor_port, timeout=PATIENCE_SECONDS)
        try:
            connection.request(method, path, body, headers or {})
            answer = connection.getresponse()
            return Reply(answer.status, {k.lower(): v for k, v in answer.getheaders()},
                         answer.read().decode())
        finally:
            connection.close()

    def json(self, path):
        """The same, of an answer in JSON."""
        reply = self.get(path)
        assert reply.status == 200, f"{path}: {reply.status} {reply.body[:200]}"
        assert reply.headers["content-type"] == "application/json", f"{path}: {reply.headers}"
        assert reply.headers["access-control-allow-origin"] == "*", f"{path}: {reply.headers}"
        return json.loads(reply.body)

    # Its end ------------------------------------------------------------------------------------

    def status(self):
        """The exit code, negative if a signal ended it, or None while it runs."""
        status = self.process.poll()
        if status is not None and not self.judged:
            self.judged = True
            self._judge(status)
        return status

    def _judge(self, status):
        log = self.log(since_start=True)
        trouble = TROUBLE.search(log)
        if -status in CRASHES:
            self.fault = f"the server died of {signal.Signals(-status).name}: {log[-2000:]}"
        elif trouble:
            line = log.rfind("\n", 0, trouble.start()) + 1
            self.fault = f"the server's log has: {log[line:line + 3000]}"
        if self.fault:
            fatal(self.fault)

    def alive(self):
        return self.status() is None

    def signal(self, number):
        """After SIGSTOP it returns when all threads have stopped: until one of them gets a CPU, the others go on."""
        self.process.send_signal(number)
        if number != signal.SIGSTOP:
            return
        deadline = time.monotonic() + PATIENCE_SECONDS
        while self.alive() and not os.waitid(os.P_PID, self.pid, os.WSTOPPED | os.WEXITED | os.WNOWAIT | os.WNOHANG):
            if time.monotonic() > deadline:
                raise TooLate("the server has not stopped")
            time.sleep(0.001)

    def wait(self, seconds=PATIENCE_SECONDS):
        """The exit code, or None if it still runs after so long."""
        try:
            self.process.wait(seconds)
        except subprocess.TimeoutExpired:
            return None
        return self.status()

    def kill(self):
        if self.alive():
            self.process.kill()
            self.process.wait()

    def end(self, seconds=5):
        """Ends it politely, then firmly; returns the exit code. Its files stay."""
        if self.alive():
            self.process.terminate()
            if self.wait(seconds) is None:
                self.kill()
        return self.status()

    def stop(self):
        """Ends it and removes its files; returns the exit code."""
        status = self.end()
        shutil.rmtree(self.dir, ignore_errors=True)
        return status

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.stop()

    # What it takes ------------------------------------------------------------------------------

    def rss(self):
        """Resident bytes now."""
        return self._memory("VmRSS")

    def peak_rss(self):
        """Most resident bytes since the start, or since reset_peak()."""
        return self._memory("VmHWM")

    def reset_peak(self):
        with open(f"/proc/{self.pid}/clear_refs", "w") as file:
            file.write("5")

    def _memory(self, key):
        try:
            with open(f"/proc/{self.pid}/status") as file:
                found = re.search(key + r":\s+(\d+) kB", file.read())
            return int(found.group(1)) * 1024 if found else 0
        except OSError:
            return 0

    def cpu_seconds(self):
        with open(f"/proc/{self.pid}/stat") as file:
            fields = file.read().rsplit(")", 1)[1].split()
        return (int(fields[11]) + int(fields[12])) / os.sysconf("SC_CLK_TCK")

    def fds(self):
        return len(os.listdir(f"/proc/{self.pid}/fd"))


def interop_cache():
    """The folder that tools/install-interop builds in: the user's, so that it serves every clone."""
    caches = os.environ.get("XDG_CACHE_HOME") or os.path.expanduser("~/.cache")
    return os.environ.get("MARTLET_INTEROP_CACHE") or os.path.join(caches, "martlet", "interop")


def pinned_program(folder, name):
    """What tools/install-interop has built from tests/interop/FOLDER, or None.

    Never a program on PATH, nor one that was built for another version: results must not depend on the machine.
    """
    built = pathlib.Path(interop_cache(), folder)
    pin = pathlib.Path(__file__).parent / "interop" / folder / "go.mod"
    if (built / "stamp").exists() and (built / "src" / "go.mod").read_bytes() == pin.read_bytes():
        return str(built / name)
    return None


def reference_server():
    """The nats-server that ours is compared with, or None."""
    return pinned_program("reference", "nats-server")


def nats_command():
    """The `nats` command, or None."""
    return pinned_program("cli", "nats")


def reference_servers():
    """Where nats-servers of several releases may be: Debian's, and what tools/install-interop built."""
    return ["/usr/sbin/nats-server"] + [
        pinned_program(folder, "nats-server") or os.path.join(interop_cache(), folder, "not-built")
        for folder in ("reference", "reference-2.10.27")]
