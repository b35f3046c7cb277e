"""martlet bench scale: its steps and outputs. No test depends on the speed of the machine."""
import json
import os
import pathlib
import shlex
import subprocess
from xml.etree import ElementTree

import pytest

SVG = "{http://www.w3.org/2000/svg}"
SHORT = "--duration 300ms --warmup 50ms"
CPUS = sorted(os.sched_getaffinity(0))


@pytest.fixture
def scale(martlet, server_command, tmp_path):
    def run(*flags, status=0):
        servers = [] if "-a" in flags else ["-a", shlex.join(server_command), "-b", ""]
        done = subprocess.run([*martlet, "bench", "scale", "--tries", "1", "--rounds", "1", *servers, *map(str, flags)],
                              capture_output=True, text=True, timeout=300, check=False,
                              env={**os.environ, "TMPDIR": str(tmp_path)})
        assert done.returncode == status, done.stderr[-1000:] + done.stdout[-1000:]
        assert not list(tmp_path.glob("martlet-mix-*"))
        return done
    return run


@pytest.fixture
def cores():
    topology = pathlib.Path("/sys/devices/system/cpu")
    count = len({(topology / f"cpu{cpu}/topology/thread_siblings_list").read_text() for cpu in CPUS})
    return count if count >= 2 else pytest.skip("needs two cores")


def test_the_mix_needs_no_configuration(scale, cores, server_command, tmp_path):
    command = shlex.join(server_command)
    done = scale("-a", command, "--name-a", "<a>", "-b", f"{command} --shards 3", "--name-b", "three",
                 "--run", f"mix --subjects 1000 --depth 300 {SHORT}", "--cores", "2,1", "--rate", 500,
                 *(word for flag in ("json", "svg", "markdown", "report") for word in (f"--{flag}", tmp_path / flag)))
    document = json.loads((tmp_path / "json").read_text())
    assert document["schema"] == "martlet-scale/1"
    assert [[step["shards"] for step in server["steps"]] for server in document["servers"]] == [[1, 2], [3, 3]]
    for server in document["servers"]:
        assert "martlet-mix" not in server["command"]
        assert [(step["cores"], step["load_threads"], step["paced"]["rate"], step["shares_cores"])
                for step in server["steps"]] == [(1, 1, 500, False), (2, 2, 1000, cores == 2)]
        assert all(step["full_speed"]["median"]["server_cpu_ns_per_message"] > 0 for step in server["steps"])
    assert ("load on the same cores" in done.stdout) == (cores == 2)
    chart = ElementTree.parse(tmp_path / "svg")
    assert [text.text for text in chart.iter(SVG + "text")].count("<a>") == 3
    assert "Server CPU per message" in (tmp_path / "report").read_text()
    assert "| 2 | three | 3 |" in (tmp_path / "markdown").read_text()


@pytest.mark.parametrize("scenario", ["fanout --subs 3", "request"])
def test_other_scenarios(scale, cores, scenario):
    (server,) = json.loads(scale("--run", f"{scenario} {SHORT}", "--cores", 2, "--json", "-").stdout)["servers"]
    assert server["steps"][0]["full_speed"]["median"]["rate"] > 0


def test_a_go_server_follows_the_cores(scale, cores, reference_command, tmp_path):
    wrapper = tmp_path / "wrapper"
    wrapper.write_text(f'#!/bin/sh\necho $GOMAXPROCS >>{tmp_path}/seen\nexec {shlex.join(reference_command)} "$@"\n')
    wrapper.chmod(0o755)
    done = scale("-a", wrapper, "-b", "", "--run", f"pubsub {SHORT}", "--cores", "1,2", "--json", "-")
    assert sorted((tmp_path / "seen").read_text().split()) == ["1", "1", "2", "2"]
    (server,) = json.loads(done.stdout)["servers"]
    assert (server["label"], [step["shards"] for step in server["steps"]]) == ("wrapper", [None, None])


@pytest.mark.parametrize(("flags", "text"), [
    (["--cores", "0"], "--cores must be 1 to"), (["--cores", "1,9999"], "--cores must be 1 to"),
    (["--cores", "1.5"], "not a number of cores"), (["--rate", "0"], "--rate must be"), (["--rate", "fast"], "--rate"),
    (["--run", "mesh"], "cannot be repeated"), (["--run", "js pub sync"], "cannot be repeated"),
    (["--run", "mix --msgs 5"], "not --msgs"), (["--run", "mix --rate 5k"], "leave out --rate"),
    (["--svg", "/absent/a"], "/absent/a"), (["-a", "nats://127.0.0.1:1", "-b", ""], "name the command"),
    (["-a", "", "-b", ""], "no server")])
def test_bad_argument(scale, flags, text):
    assert text in scale(*flags, status=1).stderr
