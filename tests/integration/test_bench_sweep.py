"""martlet bench sweep: its outputs, and steps that must not pass. No test depends on the speed of the machine."""
import json
import shlex
import subprocess
from xml.etree import ElementTree

import pytest

from bench_runs import Relay

SHORT = "--duration 300ms --warmup 50ms"
SVG = "{http://www.w3.org/2000/svg}"


@pytest.fixture
def sweep(martlet):
    def run(*flags, status=0):
        done = subprocess.run([*martlet, "bench", "sweep", "--tries", "1", *map(str, flags)],
                              capture_output=True, text=True, timeout=300, check=False)
        assert done.returncode == status, done.stderr[-1000:]
        return done
    return run


def steps_of(done):
    return json.loads(done.stdout)["servers"][0]["steps"]


def test_outputs(sweep, shared, server_command, tmp_path):
    name = '<script>"a|b"&'
    done = sweep("-a", shlex.join(server_command), "--name-a", name, "-b", f"nats://127.0.0.1:{shared.port}",
                 "--run", f"latency {SHORT}", "--rates", "2k,500", "--p99", "30s", "--rounds", 2,
                 *(word for flag in ("json", "svg", "markdown", "report") for word in (f"--{flag}", tmp_path / flag)))
    assert "Highest rate with p99 under 30 s" in done.stdout
    document = json.loads((tmp_path / "json").read_text())
    assert document["schema"] == "martlet-sweep/1"
    assert [server["label"] for server in document["servers"]] == [name, "b"]
    for server in document["servers"]:
        assert server["shards"] >= 1
        assert [(step["rate"], len(step["rounds"])) for step in server["steps"]] == [(500, 2), (2000, 2)]
        assert server["highest_rate"] == max((step["rate"] for step in server["steps"] if step["passed"]), default=None)
    chart = ElementTree.parse(tmp_path / "svg")
    assert {f"{name} p50", f"{name} p99", "b p50", "b p99"} <= {text.text for text in chart.iter(SVG + "text")}
    assert len(list(chart.iter(SVG + "circle"))) == 8
    page = (tmp_path / "report").read_text()
    assert "<svg" in page and "<script" not in page
    assert r'| \<script>"a\|b"& |' in (tmp_path / "markdown").read_text()


def test_nothing_keeps_an_impossible_bound(sweep, shared):
    done = sweep("-s", f"127.0.0.1:{shared.port}", "--run", f"request {SHORT}", "--rates", 500, "--p99", "1ns",
                 "--rounds", 1, "--json", "-")
    assert json.loads(done.stdout)["servers"][0]["highest_rate"] is None
    assert "no rate passed" in done.stderr


@pytest.mark.parametrize("scenario", ["latency", "request", "mix --subjects 1000"])
def test_overload_ends_and_spoils_nothing(martlet, sweep, server, scenario):
    users = subprocess.check_output([*martlet, "bench", "mix", "--print-config"], text=True)
    one = server(config=users if scenario.startswith("mix") else "")
    done = sweep("-s", f"127.0.0.1:{one.port}", "--run", f"{scenario} {SHORT}", "--rates", "500,1000M",
                 "--p99", "1h", "--rounds", 2, "--json", "-")
    low, high = steps_of(done)
    assert done.stderr.index("1e+09/s on a") < done.stderr.rindex("500/s on a"), "no run follows the overload"
    assert high["verdict"] in ("rate not achieved", "client was the limit", "run failed")
    assert (len(low["rounds"]), low["error"]) == (2, "")


def test_lost_message(sweep, relay, server):
    with Relay(relay, server().port, "--drop", 20) as between:
        done = sweep("-s", f"127.0.0.1:{between.port}", "--run", "latency --duration 1s --patience 2s",
                     "--rates", "500,1000", "--p99", "1h", "--rounds", 1, "--json", "-", status=1)
    (faulty,) = (step for step in steps_of(done) if step["error"])
    assert (faulty["verdict"], faulty["passed"]) == ("faulty", False)
    assert "1 lost" in faulty["error"]


@pytest.mark.parametrize(("flags", "text"), [
    (["--rates", "0"], "the rates must be"), (["--rates", "1k,many"], "--rates"), (["--p99", "soon"], "--p99"),
    (["--p99", "0s"], "must be positive"), (["--rounds", "0"], "at least one round"),
    (["--run", "idle"], "a sweep needs"), (["--run", "latency --msgs 5"], "--msgs"),
    (["--run", "latency --size 8"], "timestamp"), (["--run", "mix"], "--print-config"),
    (["--run", "latency --rate 5k"], "leave out --rate"), (["--run", "mix", "--svg", "/absent/a"], "/absent/a")])
def test_bad_argument(sweep, shared, flags, text):
    assert text in sweep("-s", f"127.0.0.1:{shared.port}", *flags, status=1).stderr
