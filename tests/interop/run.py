#!/usr/bin/env python3
"""Runs real NATS clients against a server; see README.md beside this file.

    tests/interop/run.py --server build/martlet-server
    tests/interop/run.py --server build/martlet-server --only go,python -- --io_backend epoll
    tests/interop/run.py --build            # fetch and build the clients and the reference, run nothing

Exit status: 0 all that ran passed, 1 something failed, 77 everything was skipped.
"""

import argparse
import contextlib
import os
import pathlib
import queue
import re
import shlex
import shutil
import signal
import socket
import subprocess
import sys
import threading
import time

from clients import BUILT_ONLY, CLIENTS, ROOT, Failure, Skip, kill_group, locked

sys.path.append(str(ROOT / "tests"))
sys.path.append(str(ROOT / "tools"))

import probe_io_uring  # noqa: E402  (found by the lines above)
from server_process import STRICT, Server, fatal, faults, free_port, interop_cache, timeout_line  # noqa: E402

CLIENT_S = 300  # one client program, all scenarios
# Words of the clients, their libraries and this program for what a busy machine may be to blame for: something
# did not come in time. Where some messages came and others did not, the others are lost.
LATE = re.compile(
    r"(?<!--)time-?out(?! with \d+ )|timed out|deadline|\bwithin \d|\btook \d|not done in|not ready after|"
    r"waited for the|did not (end|close)|no reconnect|no subscription;|sends nothing;|of the group received nothing|"
    r"stale connection|connect(ion|: connection)? refused|connect call failed|no servers? available|"
    r"unable to connect|address already in use", re.IGNORECASE)


# --- the server under test ------------------------------------------------------------------------


def stop(server):
    """SIGTERM must end the process, and then the port must be free."""
    status = server.status()
    if status is not None:
        raise Failure(f"the server was gone already, with status {status}")
    server.signal(signal.SIGTERM)
    status = server.wait()
    if status is None:
        raise Failure("the server did not end at SIGTERM")
    if status < 0 and status != -signal.SIGTERM:
        raise Failure(f"the server died of signal {-status} at SIGTERM")
    with socket.socket() as s:
        s.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
        try:
            s.bind(("127.0.0.1", server.port))
        except OSError as error:
            raise Failure(f"the port is not free after SIGTERM: {error}") from None


# --- running one client ---------------------------------------------------------------------------


def is_late(reason):
    """Whether a failure may be one of time, which a pause can explain; `..., want a timeout` tells of none."""
    return bool(LATE.search(reason.split(", want ")[0]))


class Report:
    """Prints a line per result and counts them."""

    def __init__(self):
        self.passed = self.failed = self.skipped = 0
        self.skips = []

    def ok(self, name):
        self.passed += 1
        print(f"ok {name}", flush=True)

    def fail(self, name, reason):
        self.failed += 1
        print(f"FAIL {name}: {reason}", flush=True)

    def judge(self, name, reason, begin):
        """A failure of a client or of the server, which have run since `begin`."""
        if is_late(reason):
            print(timeout_line(time.monotonic() - begin, f"{name}: {reason}"))
        else:
            fatal(f"{name}: {reason}")
        self.fail(name, reason)

    def skip(self, name, scenarios, reason):
        self.skipped += scenarios
        self.skips.append(f"SKIPPED {name}: {reason}")
        print(self.skips[-1], flush=True)


def tail(path, lines):
    text = path.read_text(errors="replace").splitlines()[-lines:]
    return "".join(f"    | {line}\n" for line in text)


def read_lines(stream, into):
    for line in stream:
        into.put(line.rstrip("\n"))
    into.put(None)


def converse(process, server, results):
    """Follows the program's stdout until it ends; restarts the server when asked."""
    lines = queue.Queue()
    threading.Thread(target=read_lines, args=(process.stdout, lines), daemon=True).start()
    end = time.monotonic() + CLIENT_S
    while True:
        try:
            line = lines.get(timeout=max(0.0, end - time.monotonic()))
        except queue.Empty:
            raise Failure(f"timeout: the client did not end within {CLIENT_S} s") from None
        if line is None:
            break
        if line == "RESTART":
            stop(server)
            server.start()
            with contextlib.suppress(BrokenPipeError):
                process.stdin.write("RESTARTED\n")
                process.stdin.flush()
        elif line.startswith("ok "):
            results.append((line[3:], None))
        elif line.startswith("FAIL "):
            name, _, reason = line[5:].partition(": ")
            results.append((name, reason or "no reason given"))
        else:
            print(f"    {line}", flush=True)
    try:
        status = process.wait(max(1.0, end - time.monotonic()))
    except subprocess.TimeoutExpired:
        raise Failure("the client closed its stdout but did not end") from None
    if status != 0 and all(reason is None for _, reason in results):
        raise Failure(f"the client ended with status {status}")


def run_client(name, client, argv, server_argv, logs, report, user=""):
    """`user` is NAME:PASSWORD, with which those log in that can."""
    if user and client.takes_login:
        login = user + "@"
        server_argv = [*server_argv, "--user", user.partition(":")[0], "--pass", user.partition(":")[2]]
    else:
        login = ""
    failed_before = report.failed
    errors = logs / f"{name}.stderr"
    results = []
    trouble = []
    begin, known = time.monotonic(), len(faults)
    logs.mkdir(parents=True, exist_ok=True)
    server = None
    try:
        with open(errors, "w") as stderr:
            server = Server(server_argv, port=free_port())
            process = subprocess.Popen(
                [*map(str, argv), f"nats://{login}127.0.0.1:{server.port}"],
                stdin=subprocess.PIPE,
                stdout=subprocess.PIPE,
                stderr=stderr,
                text=True,
                errors="replace",
                start_new_session=True,
            )
            try:
                converse(process, server, results)
            finally:
                kill_group(process)
            stop(server)
    except (Failure, RuntimeError) as failure:
        trouble.append(str(failure))
    finally:
        if server:
            server.end()
            (logs / f"{name}.server").write_text(server.log())
            server.stop()
    if len(faults) > known:
        report.fail(name, "the server was at fault, see above")

    seen = dict(results)
    for extra in seen.keys() - set(client.scenarios):
        trouble.append(f"unknown scenario {extra}")
    why_it_ended = trouble + [reason for reason in seen.values() if reason]
    for scenario in client.scenarios:
        reason = seen.get(scenario, "not reported")
        if sum(scenario == s for s, _ in results) > 1:
            reason = "reported more than once"
        if reason is None:
            report.ok(f"{name}.{scenario}")
        elif scenario not in seen and why_it_ended:
            report.fail(f"{name}.{scenario}", reason)
        else:
            report.judge(f"{name}.{scenario}", reason, begin)
    for reason in trouble:
        report.judge(name, reason, begin)
    print(f"    {name}: {time.monotonic() - begin:.1f} s", flush=True)
    if report.failed > failed_before:
        for path in (errors, logs / f"{name}.server"):
            if path.exists():
                print(f"    last lines of {path}:\n{tail(path, 20)}", end="", flush=True)


def arguments():
    parser = argparse.ArgumentParser(description="Runs real NATS clients against a server.")
    parser.add_argument("--server", metavar="CMD", help="the server's command line")
    parser.add_argument("--user", metavar="NAME:PASSWORD", default="", help="let those clients log in that can")
    parser.add_argument("--only", metavar="NAMES", help="of " + ",".join([*CLIENTS, *BUILT_ONLY]))
    parser.add_argument("--cache", type=pathlib.Path, default=pathlib.Path(interop_cache()), help="where clients are built")
    parser.add_argument("--strict", action="store_true", default=STRICT, help="a skip is a failure (for CI)")
    parser.add_argument("--build", action="store_true", help="build everything, run nothing")
    parser.add_argument("--no-build", action="store_true", help="run only what is built already")
    parser.add_argument("server_args", nargs="*", metavar="-- ARG", help="more server arguments")
    args = parser.parse_args()
    known = [*CLIENTS, *BUILT_ONLY] if args.build else list(CLIENTS)
    names = args.only.split(",") if args.only else known
    unknown = set(names) - set(known)
    if unknown:
        parser.error(f"--only: no client {', '.join(sorted(unknown))}")
    if not args.server and not args.build:
        parser.error("--server is required")
    return args, names


def server_command(args):
    command = shlex.split(args.server) + args.server_args
    path = shutil.which(command[0])
    if not path:
        sys.exit(f"--server: {command[0]} is not an executable file")
    return [os.path.abspath(path), *command[1:]]


def main():
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(1))  # so that every `finally` runs
    args, names = arguments()
    if "io_uring" in args.server_args and (reason := probe_io_uring.refusal()):
        print(reason)
        return 77
    server_argv = None if args.build else server_command(args)
    cache = args.cache.resolve()
    logs = cache / "logs" / (f"run-{os.getpid()}" if server_argv else "build")
    report = Report()
    for name in names:
        client = (CLIENTS.get(name) or BUILT_ONLY[name])(name, cache)
        try:
            with locked(cache):
                argv = client.prepare(allowed=not args.no_build)
        except Skip as skip:
            if args.strict:
                report.fail(name, f"{skip} (--strict)")
            else:
                report.skip(name, len(getattr(client, "scenarios", [name])), skip)
            continue
        except Failure as failure:
            report.fail(name, failure)
            continue
        if args.build:
            report.ok(f"{name}: built")
        else:
            run_client(name, client, argv, server_argv, logs, report, args.user)

    for line in report.skips:
        print(line)
    print(f"{report.passed} passed, {report.failed} failed, {report.skipped} skipped")
    if report.failed == 0 and server_argv:
        shutil.rmtree(logs, ignore_errors=True)
    if report.failed:
        return 1
    return 0 if report.passed else 77


if __name__ == "__main__":
    sys.exit(main())
