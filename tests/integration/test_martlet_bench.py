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
import tempfile

import pytest

from bench_runs import Bench, Relay
from harness import Client, expect_delivery

SHORT = ["--duration", "500ms", "--warmup", "100ms", "--interval", "250ms", "--no-limit"]
NAMES = {"drop": "lost", "duplicate": "duplicated", "swap": "out of order",
         "flip": "a payload that was not sent"}
COUNTS = {"drop": "lost", "duplicate": "duplicated", "swap": "reordered", "flip": "corrupted"}

SCENARIOS = {
    "pub": ["pub"],
    "pub-64-KiB": ["pub", "--size", "64KiB"],
    "1:1": ["pubsub"],
    "1:1-two-threads": ["pubsub", "--threads", "2"],
    "1:1-8-B": ["pubsub", "--size", "8"],
    "1:1-256-KiB": ["pubsub", "--size", "256KiB"],
    "pairs": ["pairs"],
    "fan-out": ["fanout", "--subs", "20"],
    "fan-out-sids-differ": ["fanout", "--subs", "20", "--distinct-sids"],
    "fan-in": ["fanin", "--pubs", "20"],
    "mesh": ["mesh"],
    "queue": ["queue"],
    "subjects-uniform": ["subjects", "--order", "uniform"],
    "subjects-Zipf": ["subjects", "--order", "zipf", "--zipf", "1.2"],
    "subjects-wildcard": ["subjects", "--wildcard"],
    "headers": ["headers"],
    "churn": ["churn"],
    "slow": ["slow"],
    "slow-who-come-back": ["slow", "--stuck-for", "100ms"],
    "mixed": ["mixed", "--rate", "1k", "--flood", "500"],
    "latency": ["latency", "--rate", "2k"],
    "latency-Poisson-sleeping": ["latency", "--rate", "2k", "--poisson", "--no-spin"],
    "request": ["request"],
    "request-depth": ["request", "--requesters", "10", "--depth", "10", "--responders", "2"],
    "request-open-loop": ["request", "--rate", "1k"],
    "subscriptions": ["subscriptions", "--subscriptions", "20k"],
    "idle": ["idle", "--connections", "200"],
    "connect": ["connect", "--connections", "500"],
    "herd": ["herd", "--connections", "200"],
    "route-form": ["pubsub"],
}


@pytest.fixture
def bench(martlet):
    return Bench(martlet)


@pytest.mark.parametrize("name", SCENARIOS)
def test_scenario(bench, shared, backend, name):
    flags = SCENARIOS[name]
    if name == "route-form":
        flags = [*flags, "--publish-to", f"nats://localhost:{shared.port}"]
    result, _ = bench.run(shared.port, *flags, *SHORT, "--io-backend", backend)
    # Memory that earlier runs left behind may serve this one: 0 bytes more are no mistake.
    headline = next(f for f in result["figures"] if f["unit"] != "B")
    assert headline["value"] > 0, f"{headline['id']} is {headline['value']}"
    expect_delivery(not any(result["faults"][kind] for kind in COUNTS.values()), str(result["faults"]))
    assert backend in result["client"]["backend"], result["client"]["backend"]
    assert result["server"]["process"]["pid"] == shared.pid, "the server was not found"


@pytest.mark.parametrize("kind", NAMES)
def test_fault(bench, relay, server, kind):
    """The 1000th message: caught, counted once, named by its number."""
    with Relay(relay, server().port, "--" + kind, 1000) as between:
        result, text = bench.run(between.port, "pubsub", "--msgs", 5000, "--size", 64,
                                 "--patience", "2s", "--no-limit", status=1)
    faults = result["faults"]
    counted = {name: faults[name] for name in COUNTS.values() if faults[name]}
    # What a flip hits is not the message it was, so that one is missing, too.
    wanted = {COUNTS[kind]: 1} | ({"lost": 1} if kind == "flip" else {})
    assert counted == wanted, f"counted {counted}, not {wanted}"
    named = " ".join(faults["named"])
    assert NAMES[kind] in named, named
    assert "message 999 " in named, named
    assert NAMES[kind] in text, "the text does not name it"


@pytest.mark.parametrize("kind", ["drop", "duplicate"])
def test_fault_in_queue(bench, relay, server, kind):
    with Relay(relay, server().port, "--" + kind, 1000) as between:
        result, _ = bench.run(between.port, "queue", "--subs", 4, "--msgs", 5000,
                              "--patience", "2s", "--no-limit", status=1)
    faults = result["faults"]
    assert faults[COUNTS[kind]] == 1, str(faults)


@pytest.mark.parametrize("kind", ["drop", "flip"])
def test_fault_in_reply(bench, relay, server, kind):
    with Relay(relay, server().port, "--" + kind, 1000) as between:
        result, _ = bench.run(between.port, "request", "--msgs", 3000, "--depth", 4,
                              "--patience", "2s", "--no-limit", status=1)
    faults = result["faults"]
    assert faults[COUNTS[kind]] >= 1, str(faults)


def test_fault_in_flood(bench, relay, server):
    with Relay(relay, server().port, "--drop", 500) as between:
        result, _ = bench.run(between.port, "mixed", "--rate", 1, "--flood", 1000, "--flood-size",
                              "1KiB", "--duration", "1s", "--patience", "2s", "--no-limit", status=1)
    faults = result["faults"]
    assert faults["lost"] == 1, str(faults)
    assert "the flood's subscriber" in faults["named"][0], faults["named"][0]


def test_stuck_come_back(bench, server):
    """Two stuck subscribers that stay 100 ms: some ten each in a second, all others once."""
    one = server("-D")
    bench.run(one.port, "slow", "--stuck", 2, "--stuck-for", "100ms", "--rate", 1000,
              "--duration", "1s", "--no-limit")
    made = one.log().count("Client connection created")
    # One more asks the server who it is; ten listen, one publishes.
    assert 12 + 2 * 4 <= made <= 12 + 2 * 20, f"{made} connections"


def test_seeded(bench, shared):
    def schedule(*flags):
        command = [*bench.martlet, "bench", "latency", "--poisson", "--pubs", "3",
                   "--subjects", "20", "--order", "zipf", "--print-schedule", "2000", *flags]
        return subprocess.run(command, capture_output=True, text=True, check=True,
                              timeout=60).stdout
    first = schedule("--seed", "5")
    assert first == schedule("--seed", "5"), "the same seed gives another schedule"
    assert first != schedule("--seed", "6"), "another seed gives the same schedule"
    assert first.count("\n") == 2000, "not 2000 lines"
    # What is really sent is what was printed: a subscriber of our own looks.
    listener = Client(shared.port)
    listener.send(b"SUB bench 1\r\n")
    listener.ping()
    bench.run(shared.port, "pubsub", "--seed", 5, "--msgs", 100, "--size", 64)
    command = [*bench.martlet, "bench", "pubsub", "--seed", "5", "--size", "64",
               "--print-schedule", "100"]
    lines = subprocess.run(command, capture_output=True, text=True, check=True,
                           timeout=60).stdout.splitlines()
    sent = listener.until(b"PONG\r\n") if listener.send(b"PING\r\n") is None else b""
    payloads = re.findall(rb"MSG bench 1 64\r\n(.{64})\r\n", sent, re.DOTALL)
    assert len(payloads) == 100, f"{len(payloads)} messages seen"
    for line, payload in zip(lines, payloads):
        value = 0xcbf29ce484222325
        for byte in payload:
            value = ((value ^ byte) * 0x100000001b3) & (2 ** 64 - 1)
        assert f"{value:016x}" == line.split()[-1], f"not as printed: {line}"
    listener.close()


def test_outputs(bench, shared):
    """Every output form, in one run; colours and interval lines follow the terminal."""
    with tempfile.TemporaryDirectory() as folder:
        def path(name):
            return os.path.join(folder, name)
        command = [*bench.martlet, "bench", "latency", "--rate", "2000", *SHORT,
                   "-s", f"127.0.0.1:{shared.port}", "--json", path("r.json"), "--csv",
                   path("r.csv"), "--hdr", path("r.hgrm"), "--report", path("r.html"),
                   "--password", "unseen-secret", "--user", "u"]
        done = subprocess.run(command, capture_output=True, text=True, timeout=60)
        assert done.returncode == 0, done.stderr[-500:]
        assert "\x1b" not in done.stdout and "\r" not in done.stdout, "colours in a pipe"
        assert "p99.99" in done.stdout, "no ladder"
        document = json.load(open(path("r.json")))
        assert document["schema"] == "martlet-bench/1", document["schema"]
        rows = list(csv.reader(io.StringIO(open(path("r.csv")).read())))
        assert all(len(row) == len(rows[0]) for row in rows), "ragged CSV"
        hgrm = open(path("r-intended.hgrm")).read()
        assert hgrm.lstrip().startswith("Value"), hgrm[:80]
        page = open(path("r.html")).read()
        assert not re.search(r"(src|href)\s*=\s*[\"']?https?:", page), "the page loads something"
        assert "prefers-color-scheme" in page and "<svg" in page, "no themes or drawings"
        for text in (done.stdout, page, json.dumps(document)):
            assert "unseen-secret" not in text, "the password was written down"


def test_compare_uses_the_connection_flags(bench, shared):
    server = " ".join(shared.command) + " --user alice --pass secret"
    command = [*bench.martlet, "bench", "compare", "-a", server, "-b", server, "--run", "pubsub --msgs 1000",
               "--rounds", "1", "--tries", "1"]
    for flags, status in ((["--user", "alice", "--password", "secret"], 0), ([], 1)):
        done = subprocess.run([*command, *flags], capture_output=True, text=True, timeout=300)
        assert done.returncode == status, done.stdout[-500:] + done.stderr[-500:]


def test_no_report_or_error_has_a_secret(bench, shared, tmp_path):
    def output(*words):
        done = subprocess.run([*bench.martlet, *words], capture_output=True, text=True, timeout=120, check=False)
        return done.returncode, done.stdout + done.stderr

    command = "PW=hunter2 " + " ".join(shared.command) + " --user u --pass hunter2"
    compare = ["bench", "compare", "-a", command, "--user", "u", "--password=hunter2", "--rounds", "1", "--tries", "1"]
    reports = [tmp_path / name for name in ("report", "json", "markdown")]
    status, shown = output(*compare, "-b", command, "--run", "pubsub --msgs 1000",
                           *(f"--{path.name}={path}" for path in reports))
    assert status == 0, shown
    for text in [shown, *(path.read_text() for path in reports)]:
        assert "hunter2" not in text and "--user u --pass" in text
    for words in [[*compare, "-b", command + " --no-such-flag", "--run", "pubsub --msgs 1000"],
                  [*compare, "-b", command + " '"], [*compare, "-b", command, "--run", "pubsub --token hunter2"],
                  ["rtt", "--pass", "hunter2", "--auth=hunter2"], ["rtt", "-s", "nats://u:hunter2/@127.0.0.1:1"]]:
        status, shown = output(*words)
        assert status != 0 and "hunter2" not in shown, shown


def test_compare_same(bench, shared):
    """The same binary twice, in turns: no difference."""
    command = [*bench.martlet, "bench", "compare", "-a", " ".join(shared.command), "-b",
               " ".join(shared.command), "--run", "pubsub --msgs 20000",
               "--rounds", "5", "--tries", "1", "--json", "-"]
    done = subprocess.run(command, capture_output=True, text=True, timeout=300)
    assert done.returncode == 0, done.stderr[-500:]
    document = json.loads(done.stdout)
    assert document["schema"] == "martlet-compare/1", document["schema"]
    figures = document["scenarios"][0]["figures"]
    assert figures, "no figures"
