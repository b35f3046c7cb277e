#!/usr/bin/env python3
"""Does martlet bench tell the truth? Each check makes something go wrong, or right, on purpose.

A relay that drops, duplicates, swaps or flips a message must be caught and named; a seeded run must be the
same again; every scenario must run, on both I/O backends. How it measures stalls: test_bench_stalls.py.
"""
import csv
import io
import json
import os
import re
import subprocess
import sys
import tempfile

import harness
from harness import Client, expect, expect_delivery

SHORT = ["--duration", "500ms", "--warmup", "100ms", "--interval", "250ms", "--no-limit"]
BRIEF = ["--duration", "100ms", "--warmup", "20ms", "--interval", "50ms", "--no-limit"]
NAMES = {"drop": "lost", "duplicate": "duplicated", "swap": "out of order",
         "flip": "a payload that was not sent"}
COUNTS = {"drop": "lost", "duplicate": "duplicated", "swap": "reordered", "flip": "corrupted"}


class Relay:
    """A faulty-relay process in front of `port`."""

    def __init__(self, program, port, *flags):
        self.process = subprocess.Popen([program, "--to", f"127.0.0.1:{port}", *map(str, flags)],
                                        stdout=subprocess.PIPE, text=True)
        self.port = int(self.process.stdout.readline())

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.process.kill()
        self.process.wait()
        self.process.stdout.close()


class Bench:
    def __init__(self, martlet):
        self.martlet = martlet

    def run(self, port, *flags, status=0):
        """(the JSON document's first result, standard error) of one bench run."""
        command = [*self.martlet, "bench", *map(str, flags), "-s", f"127.0.0.1:{port}",
                   "--json", "-"]
        done = subprocess.run(command, capture_output=True, text=True, timeout=300)
        expect(done.returncode == status,
               f"status {done.returncode}, not {status}: {done.stderr[-600:]}")
        return json.loads(done.stdout)["results"][0], done.stderr


def figure(result, name):
    return next(f["value"] for f in result["figures"] if f["id"] == name)


def percentile(result, latency, wanted):
    """Milliseconds; from the buckets, so that any percentile can be asked for."""
    found = next(series for series in result["latencies"] if series["id"] == latency)
    count = sum(times for _, times in found["buckets"])
    seen = 0
    for value, times in found["buckets"]:
        seen += times
        if seen >= count * wanted / 100:
            return value / 1e6
    return 0


def scenario(bench, server, backend, first_length, *flags):
    for length in (first_length, SHORT, SHORT):  # the machine may stand still all the while
        result, _ = bench.run(server.port, *flags, *length, "--io-backend", backend)
        # Memory that earlier runs left behind may serve this one: 0 bytes more are no mistake.
        headline = next(f for f in result["figures"] if f["unit"] != "B")
        if headline["value"] > 0:
            break
    expect(headline["value"] > 0, f"{headline['id']} is {headline['value']}")
    expect_delivery(not any(result["faults"][kind] for kind in COUNTS.values()), str(result["faults"]))
    expect(backend in result["client"]["backend"], result["client"]["backend"])
    expect(result["server"]["process"]["pid"] == server.pid, "the server was not found")
    return f"{headline['label']}: {headline['value']:,.0f}"


def fault(bench, relay_program, server, kind):
    """The 1000th message: caught, counted once, named by its number."""
    with Relay(relay_program, server.port, "--" + kind, 1000) as relay:
        result, text = bench.run(relay.port, "pubsub", "--msgs", 5000, "--size", 64,
                                 "--patience", "2s", "--no-limit", status=1)
    faults = result["faults"]
    counted = {name: faults[name] for name in COUNTS.values() if faults[name]}
    # What a flip hits is not the message it was, so that one is missing, too.
    wanted = {COUNTS[kind]: 1} | ({"lost": 1} if kind == "flip" else {})
    expect(counted == wanted, f"counted {counted}, not {wanted}")
    named = " ".join(faults["named"])
    expect(NAMES[kind] in named, named)
    expect("message 999 " in named, named)
    expect(NAMES[kind] in text, "the text does not name it")
    return faults["named"][0]


def fault_in_queue(bench, relay_program, server, kind):
    with Relay(relay_program, server.port, "--" + kind, 1000) as relay:
        result, _ = bench.run(relay.port, "queue", "--subs", 4, "--msgs", 5000,
                              "--patience", "2s", "--no-limit", status=1)
    faults = result["faults"]
    expect(faults[COUNTS[kind]] == 1, str(faults))
    return faults["named"][0]


def fault_in_reply(bench, relay_program, server, kind):
    with Relay(relay_program, server.port, "--" + kind, 1000) as relay:
        result, _ = bench.run(relay.port, "request", "--msgs", 3000, "--depth", 4,
                              "--patience", "2s", "--no-limit", status=1)
    faults = result["faults"]
    expect(faults[COUNTS[kind]] >= 1, str(faults))
    return faults["named"][0]


def fault_in_flood(bench, relay_program, server):
    with Relay(relay_program, server.port, "--drop", 500) as relay:
        result, _ = bench.run(relay.port, "mixed", "--rate", 1, "--flood", 1000, "--flood-size",
                              "1KiB", "--duration", "1s", "--patience", "2s", "--no-limit", status=1)
    faults = result["faults"]
    expect(faults["lost"] == 1, str(faults))
    expect("the flood's subscriber" in faults["named"][0], faults["named"][0])
    return faults["named"][0]


def stuck_come_back(bench, server_command):
    """Two stuck subscribers that stay 100 ms: some ten each in a second, all others once."""
    with harness.Server(server_command, ["-D"]) as server:
        bench.run(server.port, "slow", "--stuck", 2, "--stuck-for", "100ms", "--rate", 1000,
                  "--duration", "1s", "--no-limit")
        made = server.log().count("Client connection created")
    # One more asks the server who it is; ten listen, one publishes.
    expect(12 + 2 * 4 <= made <= 12 + 2 * 20, f"{made} connections")
    return f"{made} connections"


def seeded(bench, server):
    def schedule(*flags):
        command = [*bench.martlet, "bench", "latency", "--poisson", "--pubs", "3",
                   "--subjects", "20", "--order", "zipf", "--print-schedule", "2000", *flags]
        return subprocess.run(command, capture_output=True, text=True, check=True,
                              timeout=60).stdout
    first = schedule("--seed", "5")
    expect(first == schedule("--seed", "5"), "the same seed gives another schedule")
    expect(first != schedule("--seed", "6"), "another seed gives the same schedule")
    expect(first.count("\n") == 2000, "not 2000 lines")
    # What is really sent is what was printed: a subscriber of our own looks.
    listener = Client(server.port)
    listener.send(b"SUB bench 1\r\n")
    listener.ping()
    bench.run(server.port, "pubsub", "--seed", 5, "--msgs", 100, "--size", 64)
    command = [*bench.martlet, "bench", "pubsub", "--seed", "5", "--size", "64",
               "--print-schedule", "100"]
    lines = subprocess.run(command, capture_output=True, text=True, check=True,
                           timeout=60).stdout.splitlines()
    sent = listener.until(b"PONG\r\n") if listener.send(b"PING\r\n") is None else b""
    payloads = re.findall(rb"MSG bench 1 64\r\n(.{64})\r\n", sent, re.DOTALL)
    expect(len(payloads) == 100, f"{len(payloads)} messages seen")
    for line, payload in zip(lines, payloads):
        value = 0xcbf29ce484222325
        for byte in payload:
            value = ((value ^ byte) * 0x100000001b3) & (2 ** 64 - 1)
        expect(f"{value:016x}" == line.split()[-1], f"not as printed: {line}")
    listener.close()
    return "2000 messages twice the same, 100 on the wire as printed"


def outputs(bench, server):
    """Every output form, in one run; colours and interval lines follow the terminal."""
    with tempfile.TemporaryDirectory() as folder:
        def path(name):
            return os.path.join(folder, name)
        command = [*bench.martlet, "bench", "latency", "--rate", "2000", *SHORT,
                   "-s", f"127.0.0.1:{server.port}", "--json", path("r.json"), "--csv",
                   path("r.csv"), "--hdr", path("r.hgrm"), "--report", path("r.html"),
                   "--password", "unseen-secret", "--user", "u"]
        done = subprocess.run(command, capture_output=True, text=True, timeout=60)
        expect(done.returncode == 0, done.stderr[-500:])
        expect("\x1b" not in done.stdout and "\r" not in done.stdout, "colours in a pipe")
        expect("p99.99" in done.stdout, "no ladder")
        document = json.load(open(path("r.json")))
        expect(document["schema"] == "martlet-bench/1", document["schema"])
        rows = list(csv.reader(io.StringIO(open(path("r.csv")).read())))
        expect(all(len(row) == len(rows[0]) for row in rows), "ragged CSV")
        hgrm = open(path("r-intended.hgrm")).read()
        expect(hgrm.lstrip().startswith("Value"), hgrm[:80])
        page = open(path("r.html")).read()
        expect(not re.search(r"(src|href)\s*=\s*[\"']?https?:", page), "the page loads something")
        expect("prefers-color-scheme" in page and "<svg" in page, "no themes or drawings")
        for text in (done.stdout, page, json.dumps(document)):
            expect("unseen-secret" not in text, "the password was written down")
    return f"{len(rows)} CSV rows, {len(page):,} bytes of page"


def compare_same(bench, server):
    """The same binary twice, in turns: no difference."""
    command = [*bench.martlet, "bench", "compare", "-a", " ".join(server.command), "-b",
               " ".join(server.command), "--run", "pubsub --msgs 20000",
               "--rounds", "5", "--tries", "1", "--json", "-"]
    done = subprocess.run(command, capture_output=True, text=True, timeout=300)
    expect(done.returncode == 0, done.stderr[-500:])
    document = json.loads(done.stdout)
    expect(document["schema"] == "martlet-compare/1", document["schema"])
    figures = document["scenarios"][0]["figures"]
    expect(figures, "no figures")
    return f"{len(figures)} figures"


SCENARIOS = {
    "pub": ["pub"],
    "pub 64 KiB": ["pub", "--size", "64KiB"],
    "1:1": ["pubsub"],
    "1:1, two threads": ["pubsub", "--threads", "2"],
    "1:1, 8 B": ["pubsub", "--size", "8"],
    "1:1, 256 KiB": ["pubsub", "--size", "256KiB"],
    "pairs": ["pairs"],
    "fan-out": ["fanout", "--subs", "20"],
    "fan-out, sids differ": ["fanout", "--subs", "20", "--distinct-sids"],
    "fan-in": ["fanin", "--pubs", "20"],
    "mesh": ["mesh"],
    "queue": ["queue"],
    "subjects, uniform": ["subjects", "--order", "uniform"],
    "subjects, Zipf": ["subjects", "--order", "zipf", "--zipf", "1.2"],
    "subjects, wildcard": ["subjects", "--wildcard"],
    "headers": ["headers"],
    "churn": ["churn"],
    "slow": ["slow"],
    "slow, who come back": ["slow", "--stuck-for", "100ms"],
    "mixed": ["mixed", "--rate", "1k", "--flood", "500"],
    "latency": ["latency", "--rate", "2k"],
    "latency, Poisson, sleeping": ["latency", "--rate", "2k", "--poisson", "--no-spin"],
    "request": ["request"],
    "request, depth": ["request", "--requesters", "10", "--depth", "10", "--responders", "2"],
    "request, open loop": ["request", "--rate", "1k"],
    "subscriptions": ["subscriptions", "--subscriptions", "20k"],
    "idle": ["idle", "--connections", "200"],
    "connect": ["connect", "--connections", "500"],
    "herd": ["herd", "--connections", "200"],
    "route form": ["pubsub"],
}


def main():
    def add(parser):
        parser.add_argument("--martlet", required=True, type=harness.shlex.split)
        parser.add_argument("--relay", required=True)
        parser.add_argument("--full", action="store_true", help="half a second for each scenario")
    args = harness.arguments(__doc__.splitlines()[0], add)
    bench = Bench(args.martlet)
    tally = harness.Tally(args.only)

    def on_own_server(case, *more):
        with harness.Server(args.server) as own:
            return case(bench, args.relay, own, *more)

    with harness.Server(args.server) as server:
        for backend in ("io_uring", "epoll"):
            for name, flags in SCENARIOS.items():
                if name == "route form":
                    flags = [*flags, "--publish-to", f"nats://localhost:{server.port}"]
                # Stuck subscribers need time to fill up and to come back.
                length = SHORT if args.full or flags[0] == "slow" else BRIEF
                tally.run(f"{name} ({backend})", scenario, bench, server, backend, length, *flags)
        with tally.side_by_side(3) as run:
            for kind in NAMES:
                run(f"a relay that does: {kind}", on_own_server, fault, kind)
            for kind in ("drop", "duplicate"):
                run(f"in a queue group: {kind}", on_own_server, fault_in_queue, kind)
            for kind in ("drop", "flip"):
                run(f"in replies: {kind}", on_own_server, fault_in_reply, kind)
            run("in a flood: drop", on_own_server, fault_in_flood)
        tally.run("stuck subscribers come back", stuck_come_back, bench, args.server)
        tally.run("seeded", seeded, bench, server)
        tally.run("outputs", outputs, bench, server)
        tally.run("compare with itself", compare_same, bench, server)
    return tally.finish()


if __name__ == "__main__":
    sys.exit(main())
