"""martlet bench mix: it runs on both servers and across a route, and catches a server that does something wrong."""
import functools
import json
import shlex
import subprocess

import pytest

from bench_runs import Bench, Relay
from cluster import Configured, mesh, own_kind
from harness import expect_delivery

KINDS = ("lost", "duplicated", "reordered", "corrupted")
SMALL = ["--subjects", "5000"]


def run_mix(martlet, *flags):
    return subprocess.run([*martlet, "bench", "mix", *map(str, flags)], capture_output=True, text=True, timeout=300,
                          check=False)


@pytest.fixture
def users(martlet):
    return run_mix(martlet, "--print-config").stdout


@pytest.fixture
def mix(martlet):
    return lambda port, *flags, **options: Bench(martlet).run(port, "mix", *flags, **options)[0]


def faults_of(result):
    return {kind: result["faults"][kind] for kind in KINDS if result["faults"][kind]}


def expect_complete(result, messages):
    expect_delivery(not faults_of(result), str(result["faults"]))
    assert result["sent"] <= messages
    assert result["figures"][0]["id"] == "deliveries_per_second"


@functools.cache
def seed_with(martlet, flags, count, wanted):
    """A seed whose first `count` messages all contain `wanted`."""
    for seed in range(1, 1000):
        lines = run_mix(martlet, *flags, "--seed", seed, "--print-schedule", count).stdout.splitlines()
        if len(lines) == count and all(wanted in line for line in lines):
            return seed
    raise AssertionError(f"no seed begins with {wanted}")


def test_as_fast_as_possible(mix, server, users, backend):
    result = mix(server(config=users).port, "--msgs", 20000, "--io-backend", backend)
    expect_complete(result, 20000)
    figures = {figure["id"] for figure in result["figures"]}
    assert figures >= {"server_cpu_us_per_delivery", "server_cpu_us_per_message", "churn_pairs_per_second"}


def test_open_loop(mix, server, users):
    result = mix(server(config=users).port, *SMALL, "--rate", 2000, "--msgs", 1000)
    expect_complete(result, 1000)
    assert [latency["id"] for latency in result["latencies"]] == ["intended", "round_trip", "sender_delay"]


@pytest.mark.parametrize("flags", [["--msgs", 6001], ["--msgs", 2], ["--msgs", 600, "--rate", 3000]])
def test_several_threads(martlet, mix, server, flags):
    one = server(config=run_mix(martlet, "--print-config", "--threads", 4).stdout)
    result = mix(one.port, "--subjects", 1000, "--threads", 3, *flags)
    expect_complete(result, flags[1])
    assert result["sent"] == flags[1]


def test_every_thread_checks_its_deliveries(martlet, mix, server):
    users = run_mix(martlet, "--print-config", "--threads", 2).stdout.replace('"bench-1.*.debug.*", ', "")
    result = mix(server(config=users).port, *SMALL, "--threads", 2, "--msgs", 10000, status=1)
    assert "bench-1." in result["faults"]["named"][0] and "is denied" in result["faults"]["named"][0]


def test_reference_server(mix, server, users, reference_command):
    expect_complete(mix(server(config=users, command=reference_command).port, "--msgs", 20000), 20000)


def test_across_a_route(mix, server_command, users):
    kind = own_kind(server_command)
    with Configured(kind, "A", top=users) as first, Configured(kind, "B", [first.route_port], top=users) as second:
        mesh([first, second])
        result = mix(first.port, "--subjects", 1000, "--msgs", 10000, "--publish-to", f"127.0.0.1:{second.port}")
    expect_complete(result, 10000)


def test_in_a_comparison(martlet, server_command, users, tmp_path):
    (tmp_path / "mix.conf").write_text(users)
    command = shlex.join([*server_command, "-c", str(tmp_path / "mix.conf")])
    done = subprocess.run([*martlet, "bench", "compare", "-a", command, "-b", command, "--rounds", "1", "--tries", "1",
                           "--run", "mix --subjects 1000 --msgs 5000", "--json", "-"],
                          capture_output=True, text=True, timeout=300, check=False)
    assert done.returncode == 0, done.stderr
    assert all(f", {one['shards']} shard" in done.stderr for one in json.loads(done.stdout)["servers"])
    assert json.loads(done.stdout)["scenarios"][0]["figures"][0]["id"] == "deliveries_per_second"


@pytest.mark.parametrize(("config", "text"), [
    ("", "does not enforce the permissions"),
    ("authorization {user: svc00-pub, password: only-for-benchmarks}", "does not enforce the permissions"),
    ("authorization {user: other, password: other}", "does not know the users"),
])
def test_server_without_the_configuration(martlet, server, users, config, text):
    wrong, right = (f"127.0.0.1:{server(config=one).port}" for one in (config, users))
    for flags in (["-s", wrong], ["-s", right, "--publish-to", wrong]):
        done = run_mix(martlet, *flags)
        assert done.returncode == 1
        assert f"{wrong} {text}" in done.stderr and "--print-config" in done.stderr


@pytest.mark.parametrize(("flags", "text"), [
    (["--subject", "other"], "with the same --subject"), (["--user", "a", "--password", "b"], "users of its own"),
    (["--threads", "2"], "with the same --subject and --threads"),
    (["--subject", "other", "--json", "/absent/a"], "/absent/a: no such file")])
def test_refused_before_the_run(martlet, server, users, flags, text):
    done = run_mix(martlet, "-s", f"127.0.0.1:{server(config=users).port}", *flags)
    assert done.returncode == 1 and text in done.stderr, done.stderr


# With fewer than 100 messages there is no short-lived subscription, whose last delivery may be missing.
@pytest.mark.parametrize(("fault", "wanted"), [
    ("--drop", {"lost": 1}), ("--duplicate", {"duplicated": 1}), ("--flip", {"corrupted": 1, "lost": 1})])
def test_fault(mix, relay, server, users, fault, wanted):
    with Relay(relay, server(config=users).port, fault, 50) as between:
        result = mix(between.port, *SMALL, "--msgs", 99, "--patience", "2s", status=1)
    assert faults_of(result) == wanted


@pytest.mark.parametrize(("subject", "fault", "wanted", "text"), [
    (".task.", ("--drop", 1), "lost", "the queue group of"),
    (".task.", ("--duplicate", 1), "duplicated", ".task.*"),
    (".rpc.", ("--drop", 1), "lost", "the queue group of bench.rpc."),
    (".rpc.", ("--drop", 2), "lost", "the reply from"),
    (".rpc.", ("--duplicate", 2), "duplicated", "the reply from"),
])
def test_fault_in_one_message(martlet, mix, relay, server, users, subject, fault, wanted, text):
    flags = ("--subjects", 6, "--order", "uniform")  # only a queue group receives the last of them
    seed = seed_with(tuple(martlet), flags, 1, subject)
    with Relay(relay, server(config=users).port, *fault) as between:
        result = mix(between.port, *flags, "--seed", seed, "--msgs", 1, "--patience", "2s", status=1)
    assert faults_of(result) == {wanted: 1}
    assert text in result["faults"]["named"][0]


def test_reordered(martlet, mix, relay, server, users):
    seed = seed_with(tuple(martlet), ("--subjects", 1), 5, ".created.")
    with Relay(relay, server(config=users).port, "--swap", 2) as between:
        result = mix(between.port, "--subjects", 1, "--seed", seed, "--msgs", 5, status=1)
    assert faults_of(result) == {"reordered": 1}


def test_delivery_of_a_denied_subject(mix, server, users):
    result = mix(server(config=users.replace('"bench.*.debug.*", ', "")).port, *SMALL, "--msgs", 5000, status=1)
    assert list(faults_of(result)) == ["corrupted"]
    assert "is denied" in result["faults"]["named"][0]


@pytest.mark.parametrize("flags", [
    ["--pubs", "7"], ["--subs", "50"], ["--subjects", "0"], ["--size", "1MiB"], ["--depth", "0"], ["--threads", "65"],
    ["--queue", "q"], ["--subject", 'a"b'], ["--rate", "fast"]])
def test_bad_argument(martlet, flags):
    done = run_mix(martlet, *flags, "--print-config")
    assert (done.returncode, done.stdout) == (1, "")
    assert flags[0] in done.stderr
