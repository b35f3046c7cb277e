"""The commands of docs/tutorials, and the demo."""
import os
import re
import shutil
import subprocess
import sys

import pytest

import server_process
from tutorial_shell import ROOT, follow

TUTORIALS = {page.stem: page.read_text() for page in sorted((ROOT / "docs/tutorials").iterdir())}
WITH_OWN_TESTS = {"migrate", "mqtt", "offload", "replace-nats-server", "upgrade", "work-queue"}
HAS_REPLICATION = "MARTLET_WITHOUT_REPLICATION" not in os.environ
needs_replication = pytest.mark.skipif(not HAS_REPLICATION, reason="the server is built without replication")
IN_PLACE, _, ROLLING_RESTART, _ = re.split("## A cluster in place|## Rolling restart|### With replicated streams",
                                           TUTORIALS["upgrade"])


def required(program, name):
    found = program and shutil.which(program)
    return found or (pytest.fail if server_process.STRICT else pytest.skip)(f"{name} is not installed")


@pytest.fixture
def programs(server_command, martlet):
    return {"martlet-server": server_command, "martlet": martlet, "curl": [required("curl", "curl")]}


@pytest.fixture
def with_reference(programs):
    nats = os.path.join(server_process.interop_cache(), "cli", "nats")
    return {**programs, "nats": [required(nats, "nats (tools/install-interop)")],
            "nats-server": [required(server_process.reference_server(), "nats-server (tools/install-interop)")]}


@pytest.mark.parametrize("name", sorted(TUTORIALS.keys() - WITH_OWN_TESTS))
def test_tutorial(name, programs, tmp_path):
    follow(TUTORIALS[name], tmp_path, programs)


def test_upgrading(programs, tmp_path):
    follow(TUTORIALS["upgrade"] if HAS_REPLICATION else IN_PLACE + ROLLING_RESTART, tmp_path, programs)
    if not HAS_REPLICATION:
        pytest.skip("the parts with streams need a server that is built with replication")


def test_from_an_mqtt_sensor_to_a_stream(programs, nats_cli, tmp_path):
    publisher = required("mosquitto_pub", "mosquitto_pub (tools/install-interop)")
    follow(TUTORIALS["mqtt"], tmp_path, {**programs, "nats": nats_cli, "mosquitto_pub": [publisher]})


def test_offloading(programs, nats_cli, tmp_path):
    follow(TUTORIALS["offload"], tmp_path, {**programs, "nats": nats_cli})


def test_a_work_queue_with_the_go_client(programs, nats_cli, built_client, tmp_path):
    worker = built_client("go").builder.out / "order-worker"
    follow(TUTORIALS["work-queue"], tmp_path, {**programs, "nats": nats_cli, "order-worker": [worker]})


@needs_replication
def test_replacing_the_reference_with_streams(with_reference, tmp_path):
    follow(TUTORIALS["replace-nats-server"], tmp_path, with_reference)


@needs_replication
def test_migrating_from_the_running_reference(with_reference, tmp_path):
    folder = follow(TUTORIALS["migrate"], tmp_path, with_reference)
    orders = len((folder / "orders.txt").read_text().splitlines())
    assert orders > 100
    print(f"{orders} acknowledged orders;", (folder / "pause.txt").read_text())


def test_rolling_from_the_reference_and_back(with_reference, tmp_path):
    folder = follow(ROLLING_RESTART, tmp_path, with_reference, OLD="nats-server")
    for name in "abc":
        log = (folder / f"{name}.log").read_text()
        assert log.count("Entering lame duck mode") == 2 and log.count("Profile: balanced") == 1


@pytest.mark.parametrize("commands", ["echo no", "false\necho yes", "echo yes && false && true"])
def test_a_wrong_step_is_noticed(commands, tmp_path):
    with pytest.raises(AssertionError, match="print"):
        follow(f"```sh\n{commands}\n```\n```text\nyes\n```\n", tmp_path, {})


@pytest.mark.parametrize("with_companion", [False, True])
def test_demo(server_command, martlet, with_companion):
    demo = subprocess.run([sys.executable, ROOT / "tools/demo.py", "--server", server_command[0],
                           *(["--martlet", martlet[0]] if with_companion else []), "--", *server_command[1:]],
                          capture_output=True, text=True, check=False)
    assert demo.returncode == 0, demo.stdout + demo.stderr
    failover = "have all 100 messages, none twice" if HAS_REPLICATION else "built without replication"
    for line in ("B has routes to A and C", "reconnected to", "100 of 100 messages", failover):
        assert line in demo.stdout
    assert not HAS_REPLICATION or ("3 of 3 members upgraded" in demo.stdout if with_companion
                                   else demo.stdout.count("Upgraded from") == 3)
