"""The clients, each built from its sources here, and the releases of nats-server that tests want."""

import contextlib
import fcntl
import hashlib
import os
import pathlib
import platform
import re
import shlex
import shutil
import signal
import subprocess
import sys

HERE = pathlib.Path(__file__).resolve().parent
ROOT = HERE.parents[1]
HINT = "run tools/install-interop"

BUILD_S = 1200  # one build step

SCENARIOS = (
    "pubsub_wildcards",
    "request_reply",
    "no_responders",
    "queue_group",
    "headers",
    "drain",
    "flush",
    "reconnect",
)
CLI_SCENARIOS = (
    "sub_all",
    "pub_count",
    "pub_headers",
    "req_reply",
    "no_responders",
    "reply_echo",
    "queue_group",
    "bench",
    "rtt",
    "reconnect",
)


class Skip(Exception):
    """What this client needs is not here."""


class Failure(Exception):
    """What is here does not work."""


class Builder:
    """Builds one client in `<cache>/<name>/`, from a copy of its sources."""

    def __init__(self, name, cache):
        self.name = name
        self.source = HERE / name
        self.out = cache / name
        self.work = self.out / "src"
        self.log = cache / "logs" / f"{name}.build"

    def digest(self):
        sha = hashlib.sha256(platform.machine().encode())
        for path in sorted(self.source.rglob("*")):
            if path.is_file() and "__pycache__" not in path.parts:
                sha.update(f"\n{path.relative_to(self.source)}\n".encode())
                sha.update(path.read_bytes())
        return sha.hexdigest()

    def run(self, kind, *argv, cwd=None, env=None):
        """Runs one step. A failed fetch is a skip (no network here), a failed compile a failure."""
        with open(self.log, "a") as log:
            log.write(f"\n$ {shlex.join(map(str, argv))}\n")
            log.flush()
            process = subprocess.Popen(
                [str(a) for a in argv],
                cwd=cwd or self.work,
                env={**os.environ, **(env or {})},
                stdin=subprocess.DEVNULL,
                stdout=log,
                stderr=log,
                start_new_session=True,
            )
            try:
                status = process.wait(BUILD_S)
            except subprocess.TimeoutExpired:
                status = f"timeout after {BUILD_S} s"
            finally:
                kill_group(process)
        if status != 0:
            what = f"{argv[0]} {argv[1]}"
            reason = f"{pathlib.Path(what).name} failed ({status}); see {self.log}"
            raise Skip(reason) if kind == "fetch" else Failure(reason)

    def tool(self, name):
        path = shutil.which(name)
        if not path:
            raise Skip(f"{name} not found; see tests/interop/README.md")
        return path

    def build(self, steps, allowed):
        """Calls steps(self) unless the same sources were built before."""
        stamp = self.out / "stamp"
        want = self.digest()
        if stamp.exists() and stamp.read_text() == want:
            return
        if not allowed:
            raise Skip(f"not built in {self.out}; {HINT}")
        stamp.unlink(missing_ok=True)
        shutil.rmtree(self.work, ignore_errors=True)
        self.log.parent.mkdir(parents=True, exist_ok=True)
        self.log.write_text("")
        shutil.copytree(self.source, self.work, ignore=shutil.ignore_patterns("__pycache__"))
        steps(self)
        stamp.write_text(want)


def version(argv, pattern=r"(\d+)\.(\d+)"):
    """The first version that the command prints, as (major, minor)."""
    text = subprocess.run(argv, capture_output=True, text=True, stdin=subprocess.DEVNULL).stdout
    match = re.search(pattern, text)
    return tuple(map(int, match.groups())) if match else (0, 0)


def go_build(builder, package, output):
    go = builder.tool("go")
    have = version([go, "version"], r"go(\d+)\.(\d+)")
    if have < (1, 27):
        raise Skip(f"Go {have[0]}.{have[1]} is older than 1.27")
    env = {"GOTOOLCHAIN": "local", "GOWORK": "off", "GOGC": "400"}  # the compiler collects less often
    builder.run("fetch", go, "list", "-buildvcs=false", "-deps", package, env=env)
    no_debug_info = ("-gcflags=all=-dwarf=false", "-ldflags=-w")  # the same code, built sooner
    builder.run("compile", go, "build", "-buildvcs=false", *no_debug_info, "-o", output, package, env=env)


class Client:
    """One row of the table below: how to build it, how to run it, what it must report."""

    scenarios = SCENARIOS
    takes_login = True  # from the URL

    def __init__(self, name, cache):
        self.builder = Builder(name, cache)

    def prepare(self, allowed):
        self.builder.build(self.steps, allowed)
        return self.argv()

    def secure_argv(self):
        """Logs in by the lines of a file that follows. After prepare()."""
        return [*self.argv(), "secure"]

    def streams_argv(self):
        """Uses JetStream on the server whose URL follows. After prepare()."""
        return [*self.argv(), "streams"]


class GoClient(Client):
    def steps(self, b):
        go_build(b, ".", b.out / "interop")
        go_build(b, "./roam", b.out / "roam")
        go_build(b, "./steady", b.out / "steady")
        go_build(b, "./unix-dialer", b.out / "unix-dialer")
        go_build(b, "./maintenance", b.out / "maintenance")
        go_build(b, "./order-worker", b.out / "order-worker")

    def argv(self):
        return [self.builder.out / "interop"]


class PythonClient(Client):
    def steps(self, b):
        venv = b.out / "venv"
        shutil.rmtree(venv, ignore_errors=True)
        b.run("fetch", sys.executable, "-m", "venv", venv)
        python = venv / "bin" / "python"
        b.run("fetch", python, "-m", "pip", "install", "--require-hashes", "-r", "requirements.txt")

    def argv(self):
        return [self.builder.out / "venv" / "bin" / "python", self.builder.work / "main.py"]

    def secure_argv(self):
        return [self.argv()[0], self.builder.work / "secure.py"]


class JsClient(Client):
    def steps(self, b):
        have = version([b.tool("node"), "--version"])
        if have < (26, 0):
            raise Skip(f"node {have[0]} is older than 26")
        b.run("fetch", b.tool("npm"), "ci", "--ignore-scripts", "--no-audit", "--no-fund")

    def argv(self):
        return [self.builder.tool("node"), self.builder.work / "main.js"]

    def secure_argv(self):
        return [self.builder.tool("node"), self.builder.work / "secure.js"]


class RustClient(Client):
    takes_login = False

    def steps(self, b):
        cargo = b.tool("cargo")
        have = version([b.tool("rustc"), "--version"])
        if have < (1, 100):
            raise Skip(f"rustc {have[0]}.{have[1]} is older than 1.100")
        target = ("--target-dir", b.out / "target")
        b.run("fetch", cargo, "fetch", "--locked")
        b.run("compile", cargo, "build", "--locked", "--offline", *target)

    def argv(self):
        return [self.builder.out / "target" / "debug" / "interop"]


class JavaClient(Client):
    def steps(self, b):
        javac = b.tool("javac")
        b.run("fetch", b.tool("mvn"), "dependency:copy-dependencies", "-B", "-DoutputDirectory=lib")
        b.run("compile", javac, "--release", "25", "-cp", "lib/*", "-d", "classes", "Main.java", "Secure.java",
              "Streams.java")

    def argv(self):
        work = self.builder.work
        path = f"{work / 'classes'}:{work / 'lib'}/*"
        return [self.builder.tool("java"), "-XX:TieredStopAtLevel=1", "-cp", path, "Main"]

    def secure_argv(self):
        return [*self.argv()[:-1], "Secure"]

    def streams_argv(self):
        return [*self.argv()[:-1], "Streams"]


class CClient(Client):
    def steps(self, b):
        cc = b.tool("cc")
        probe = [cc, "-fsyntax-only", "-include", "nats/nats.h", "-x", "c", os.devnull]
        if subprocess.run(probe, capture_output=True).returncode != 0:
            raise Skip(f"nats/nats.h (libnats-dev) not found; {HINT}")
        flags = ("-std=c23", "-Wall", "-Wextra", "-O1", "-pthread")
        b.run("compile", cc, *flags, "main.c", "-o", b.out / "interop", "-lnats")
        b.run("compile", cc, *flags, "roam.c", "-o", b.out / "roam", "-lnats")
        b.run("compile", cc, *flags, "secure.c", "-o", b.out / "secure", "-lnats")
        b.run("compile", cc, *flags, "streams.c", "-o", b.out / "streams", "-lnats")

    def argv(self):
        return [self.builder.out / "interop"]

    def secure_argv(self):
        return [self.builder.out / "secure"]

    def streams_argv(self):
        return [self.builder.out / "streams"]


class CliClient(Client):
    """The `nats` command, built from the pinned module."""

    scenarios = CLI_SCENARIOS
    takes_login = False  # it prints the URL, and the scenarios read that

    def argv(self):
        return [sys.executable, self.builder.source / "scenarios.py", self.builder.out / "nats"]

    def secure_argv(self):
        return [sys.executable, self.builder.source / "secure.py", self.builder.out / "nats"]

    def streams_argv(self):
        return [sys.executable, self.builder.source / "streams.py", self.builder.out / "nats"]

    def steps(self, b):
        go_build(b, "github.com/nats-io/natscli/nats", b.out / "nats")


class Reference:
    """nats-server, of the release that ours follows or of another: no client, but what tests compare
    with and put into clusters."""

    def __init__(self, name, cache):
        self.builder = Builder(name, cache)

    def prepare(self, allowed):
        self.builder.build(self.steps, allowed)

    def steps(self, b):
        go_build(b, "github.com/nats-io/nats-server/v2", b.out / "nats-server")


class Histories(Reference):
    """Records histories with nats.go and checks them with Porcupine."""

    def steps(self, b):
        go_build(b, ".", b.out / "histories")


class Nsc(Reference):
    """Makes operators, accounts and users."""

    def steps(self, b):
        go_build(b, "github.com/nats-io/nsc/v2", b.out / "nsc")


class Callout(Reference):
    """An auth callout service."""

    def steps(self, b):
        go_build(b, ".", b.out / "callout")


class Exporters(Reference):
    """nats-surveyor and prometheus-nats-exporter."""

    def steps(self, b):
        for name in ("nats-surveyor", "prometheus-nats-exporter"):
            go_build(b, "github.com/nats-io/" + name, b.out / name)


class Prometheus(Reference):
    """Debian's package, only unpacked: installing it would start a service."""

    def steps(self, b):
        b.run("fetch", b.tool("apt-get"), "download", *(b.work / "packages.txt").read_text().split())
        for package in b.work.glob("*.deb"):
            b.run("compile", "dpkg", "-x", package, b.out)


CLIENTS = {
    "cli": CliClient,
    "go": GoClient,
    "python": PythonClient,
    "js": JsClient,
    "rust": RustClient,
    "java": JavaClient,
    "c": CClient,
}
BUILT_ONLY = {"reference": Reference, "reference-2.10.27": Reference, "histories": Histories,
              "exporters": Exporters, "prometheus": Prometheus, "nsc": Nsc, "callout": Callout,
              "paho": PythonClient, "mqtt-js": JsClient}


@contextlib.contextmanager
def locked(cache):
    """Two runs may share a cache; only one builds at a time."""
    cache.mkdir(parents=True, exist_ok=True)
    with open(cache / "lock", "w") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        yield


def kill_group(process):
    """Ends what is left of a process that leads its own group."""
    with contextlib.suppress(ProcessLookupError):
        os.killpg(process.pid, signal.SIGKILL)
    process.wait()
