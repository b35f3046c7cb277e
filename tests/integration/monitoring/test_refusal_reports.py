"""What a server refuses for a lasting reason is in its log and its diagnoses, with a remedy."""
import contextlib
import json
import os
import pathlib
import re
import resource
import socket
import subprocess

import pytest

from harness import Client, wait_for
from observed import diagnoses, log_in, scrape, start_cluster, wait_for_diagnosis
from replicated import accounts
from roaming_client import RoamingClient, Unanswered
from test_diagnoses import run

ROOT = pathlib.Path(__file__).parents[3]
BODY = b"x" * 60000


def config(jetstream="", app="jetstream: enabled", top=""):
    return f'http: 127.0.0.1:-1\njetstream {{ store_dir: "{{dir}}/store"\n{jetstream} }}\n{top}\n' + accounts(app)


def publish_until_refused(app):
    assert ["error" in json.loads(app.request("S.a", BODY).body) for _ in range(30)][-5:] == [True] * 5


def expect_report(server, kind, severity="warning"):
    found = wait_for_diagnosis(server, kind)
    assert found["severity"] == severity
    line = f"[{'WRN' if severity == 'warning' else 'INF'}] {found['text'].split(' Refusals: ')[0]} {found['fix']}"
    wait_for(lambda: line in server.log(), line)
    return found, server.log().count(line)


@pytest.mark.parametrize(("kind", "settings", "stream", "severity"), [
    ("max_file", {"jetstream": "max_file: 1MB"}, {}, "warning"),
    ("max_mem", {"jetstream": "max_mem: 1MB"}, {"storage": "memory"}, "warning"),
    ("account_storage", {"app": "jetstream { max_file: 1MB }"}, {}, "warning"),
    ("stream_full", {}, {"discard": "new", "max_msgs": 3}, "warning"),
    ("stream_full", {}, {"discard": "new", "max_bytes": 100000}, "warning"),
    ("subject_full", {}, {"discard": "new", "max_msgs_per_subject": 1, "discard_new_per_subject": True}, "info"),
    ("message_size", {}, {"max_msg_size": 10}, "info"),
])
def test_refused_messages_are_logged_once_and_diagnosed(server, martlet, kind, settings, stream, severity):
    one = server(config=config(**settings))
    with contextlib.closing(RoamingClient([one])) as app:
        app.add_stream("S", 1, **stream)
        assert run(martlet, "diagnose", one)[0] == 0
        publish_until_refused(app)
    found, lines = expect_report(one, kind, severity)
    assert lines == 1 and int(re.findall(r"Refusals: (\d+)", found["text"])[0]) >= 5
    assert run(martlet, "diagnose", one)[0] == (2 if severity == "warning" else 0)


def test_a_full_store_is_diagnosed_without_a_publisher_and_until_the_limit_is_raised(server):
    one = server(config=config("max_file: 1MB"))
    with contextlib.closing(RoamingClient([one])) as app:
        app.add_stream("S", 1)
        publish_until_refused(app)
        one.reload(config("max_file: 1MB"))
        assert "Refusals" not in diagnoses(one, "max_file")[0]["text"]
        one.reload(config("max_file: 10MB"))
        assert not diagnoses(one, "max_file")
        app.put("S.a")


def test_a_full_disk_is_told_from_max_file(server, server_command, tmp_path):
    mounted = ["unshare", "--mount", "sh", "-c", 'mount -t tmpfs -o size=32m none "$0" && exec "$@"', str(tmp_path)]
    if subprocess.run([*mounted, "true"], capture_output=True, check=False).returncode != 0:
        pytest.skip("mounting needs root")
    one = server(command=mounted + server_command, config=config("max_file: 1GB").replace("{dir}", str(tmp_path)))
    with contextlib.closing(RoamingClient([one])) as app:
        app.add_stream("S", 1)
        wait_for(lambda: "error" in app.try_put("S.a", BODY * 8), "the disk is full")
    expect_report(one, "disk_full")
    assert not diagnoses(one, "max_file")
    assert f"[WRN] jetstream.max_file is 1.00 GB, but the volume of {tmp_path}/store has only 32.00 MB" in one.log()


def test_a_limit_that_fits_the_volume_gets_no_warning(server):
    assert "but the volume" not in server(config=config("max_file: 1MB")).log() + server(config=config()).log()


def test_a_reload_and_config_check_warn_of_a_limit_above_the_volume(server, martlet, tmp_path):
    one = server(config=config("max_file: 1MB"))
    one.reload(config("max_file: 8000TB"))
    assert one.log().count("but the volume") == 1
    for limit, status in (("1MB", 0), ("8000TB", 2)):
        file = tmp_path / "check.conf"
        file.write_text(f'listen: 127.0.0.1:-1\njetstream {{ store_dir: "{tmp_path}/not/yet", max_file: {limit} }}\n')
        done = subprocess.run([*martlet, "config", "check", file], capture_output=True, text=True, check=False)
        assert (done.returncode, "but the volume" in done.stdout) == (status, status == 2), done.stdout


@pytest.fixture
def small_disks(server_command):
    """A cluster with the stream S, whose members have 128 MiB each."""
    script = 'mkdir -p "$STORE" && mount -t tmpfs -o size=128m none "$STORE" && exec "$@"'
    if subprocess.run(["unshare", "--mount", "true"], capture_output=True, check=False).returncode != 0:
        pytest.skip("mounting needs root")
    command = ["unshare", "--mount", "sh", "-c", script, "-", *server_command]
    cluster = start_cluster(command, env={"STORE": "{dir}/store"})
    try:
        cluster.app.add_stream("S")
        yield cluster
    finally:
        cluster.stop()


def fill_disk(member):
    filler = pathlib.Path(f"/proc/{member.process.pid}/root{member.store}/filler")
    with pytest.raises(OSError, match="No space"):
        filler.write_bytes(bytes(128 << 20))
    return filler


def use_up_logs(client, is_reported):
    """Leaders refuse publishes for full disks, so updates use up the room that the logs have in advance."""
    update = {"name": "S", "subjects": ["S.>"], "num_replicas": 3, "metadata": {"padding": BODY.decode()}}

    def attempt():
        with contextlib.suppress(Unanswered):
            for _ in range(50):
                client.answer(client.send("$JS.API.STREAM.UPDATE.S", update), 1)
        return is_reported()
    return wait_for(attempt, "the diagnosis")


def test_a_stream_is_unavailable_while_most_of_its_disks_have_no_space(small_disks):
    cluster = small_disks
    followers = cluster.followers("S")
    [leader] = cluster.others(*followers)
    fillers = [fill_disk(one) for one in followers]
    [found] = use_up_logs(cluster.app, lambda: diagnoses(leader, "stream_unavailable"))
    assert found["stream"] == "S" and "No disk space is left on" in found["text"]
    assert all(one.name in found["fix"] for one in followers) and "backup" not in found["fix"]
    assert "RESCUE" not in leader.get("/diagz").body
    assert scrape(leader).sum("martlet_unavailable_streams") == 1
    for filler in fillers:
        filler.unlink()
    wait_for(lambda: not diagnoses(leader, "stream_unavailable"), "the diagnosis ends")
    cluster.wait_until_healthy()


def test_a_member_with_room_advises_no_rescue_for_the_full_disk_of_another(small_disks):
    cluster = small_disks
    with_room, full, leader = (*cluster.others(cluster.meta_leader()), cluster.meta_leader())
    fill_disk(full)
    use_up_logs(cluster.app, lambda: any("no space" in one["text"] for one in diagnoses(full, "meta_group")))
    leader.kill()
    wait_for(lambda: any("Free space" in one["fix"] for one in diagnoses(with_room, "meta_group")), "the advice")


def test_a_member_cannot_stop_if_the_majority_would_need_a_nearly_full_disk(small_disks, martlet):
    cluster = small_disks
    cluster.app.add_stream("MEMORY", storage="memory")
    first, _, full = cluster.members
    assert run(martlet, "can-stop", first, "--wait", "30s", "--ignore-restart")[0] == 0
    filler = fill_disk(full)
    os.truncate(filler, filler.stat().st_size - (10 << 20))
    wait_for_diagnosis(first, "disk_space")
    status, text = run(martlet, "can-stop", first, "--ignore-restart")
    assert status == 2 and "S of account APP needs 2 of its 3 replicas and would have 1: n3 has a nearly" in text
    assert text.count("has a nearly full disk") == 1 and "Free any disk" in text
    assert run(martlet, "can-stop", full, "--wait", "30s", "--ignore-restart")[0] == 0
    filler.unlink()
    assert run(martlet, "can-stop", first, "--wait", "30s", "--ignore-restart")[0] == 0


def test_a_follower_at_its_limit_says_that_it_still_stores(server_command):
    cluster = start_cluster(server_command, jetstream="max_file: 1MB")
    try:
        cluster.app.add_stream("S")
        publish_until_refused(cluster.app)
        found = wait_for_diagnosis(cluster.followers("S")[0], "max_file")
        assert "only to the streams that it leads" in found["text"] and "Refusals" not in found["text"]
    finally:
        cluster.stop()


def test_a_follower_reports_its_full_disk_and_advises_no_rescue(small_disks):
    cluster = small_disks
    follower = cluster.followers("S")[0]
    filler = fill_disk(follower)
    assert "Enlarge" in wait_for_diagnosis(follower, "disk_space")["fix"]
    for _ in range(20):
        cluster.app.put("S.a", BODY * 8)
    wait_for_diagnosis(follower, "meta_group", "no space left")
    assert "RESCUE" not in follower.get("/diagz").body
    for other in cluster.others(follower):
        wait_for_diagnosis(other, "disk_space", f"The disk of server {follower.name}")
        assert len(diagnoses(other, "disk_space")) == 1
    filler.unlink()
    wait_for(lambda: not any(diagnoses(one, "disk_space") for one in cluster.members), "the diagnosis ends")
    cluster.wait_until_healthy()


def test_a_mirror_that_cannot_store_is_reported(server):
    one = server(config=config())
    with contextlib.closing(RoamingClient([one])) as app:
        app.add_stream("S", 1)
        app.add_stream("M", 1, mirror={"name": "S"}, max_msg_size=-1, discard="new", max_msgs=1)
        app.put("S.a")
        app.put("S.a")
    assert expect_report(one, "stream_full")[0]["stream"] == "M"


def test_the_leader_of_a_replicated_stream_reports_for_a_client_of_another_member(server_command):
    cluster = start_cluster(server_command)
    try:
        cluster.app.add_stream("S", discard="new", max_msgs=1)
        publish_until_refused(cluster.client(cluster.followers("S")[0]))
        wait_for(lambda: any(diagnoses(one, "stream_full") for one in cluster.members), "the diagnosis")
    finally:
        cluster.stop()


def test_a_refused_step_down_is_no_lack_of_servers(server_command):
    cluster = start_cluster(server_command)
    try:
        cluster.app.add_stream("S")
        [leader] = cluster.others(*cluster.followers("S"))
        answer = cluster.app.try_api("STREAM.LEADER.STEPDOWN.S", placement={"preferred": leader.name})
        assert answer["error"]["err_code"] == 10005
        assert not any(diagnoses(one, "placement") for one in cluster.members)
        assert cluster.app.try_add_stream("T", 3, placement={"tags": ["none"]})["error"]["err_code"] == 10005
        wait_for(lambda: any(diagnoses(one, "placement") for one in cluster.members), "the diagnosis")
    finally:
        cluster.stop()


@pytest.mark.parametrize(("kind", "limits", "second"), [
    ("max_streams", "max_streams: 1", {}), ("reservation", "max_file: 1MB", {"max_bytes": 1 << 30})])
def test_refused_streams(server, kind, limits, second):
    one = server(config=config(app=f"jetstream {{ {limits} }}"))
    with contextlib.closing(RoamingClient([one])) as app:
        app.add_stream("S", 1)
        assert "error" in app.try_add_stream("T", 1, **second)
    assert expect_report(one, kind)[0]["account"] == "APP"


def test_refused_consumers(server):
    one = server(config=config())
    with contextlib.closing(RoamingClient([one])) as app:
        app.add_stream("S", 1, max_consumers=1)
        app.add_consumer("S", "a")
        assert "error" in app.try_api("CONSUMER.CREATE.S.b", stream_name="S", config={"durable_name": "b"})
    expect_report(one, "max_consumers")


@pytest.mark.parametrize(("kind", "settings"), [
    ("max_connections", {"top": "max_connections: 1"}),
    ("account_connections", {"app": "limits { max_connections: 1 }"})])
def test_refused_clients(server, kind, settings):
    one = server(config=config(**settings))
    with log_in(one), Client(one.port, greet=False) as second:
        if kind == "account_connections":
            second.send(b'CONNECT {"user":"app","pass":"app"}\r\n')
        second.until(b"connections exceeded")
    found, _ = expect_report(one, kind)
    assert found.get("account") == ("APP" if kind == "account_connections" else None)


def test_refused_subscriptions(server):
    one = server(config=config(top="max_subscriptions: 1"))
    with log_in(one, subscribe=["a"]) as client:
        client.send(b"SUB b 2\r\nSUB c 3\r\n")
        client.until(b"maximum subscriptions exceeded")
    assert expect_report(one, "max_subscriptions")[1] == 1


def test_a_server_without_descriptors(server):
    one = server("--shards", "1", config="http: 127.0.0.1:-1", limits={resource.RLIMIT_NOFILE: 64})
    with contextlib.ExitStack() as stack:
        for _ in range(80):
            stack.enter_context(socket.create_connection(("127.0.0.1", one.port)))
        wait_for(lambda: "no file descriptors left" in one.log(), "the log line")
    expect_report(one, "descriptors")


@pytest.mark.parametrize(("kind", "lines"), [
    ("login", b'CONNECT {"user":"app","pass":"wrong"}\r\n'),
    ("max_payload", b'CONNECT {"user":"app","pass":"app"}\r\nPUB a 2000000\r\n'),
    ("permissions", b'CONNECT {"user":"app","pass":"app"}\r\nSUB a _sys_ 1\r\n')])
def test_a_wrong_client_does_not_fail_the_diagnosis(server, martlet, kind, lines):
    one = server(config=config())
    with Client(one.port, greet=False) as client:
        client.send(lines)
        client.until(b"-ERR")
    assert wait_for_diagnosis(one, kind)["severity"] == "info"
    assert run(martlet, "diagnose", one)[0] == 0


def test_each_reason_is_documented_and_no_remedy_deletes_in_silence():
    rows = re.findall(r'\{Refusal::k\w+, "(\w+)", (.*?)\},\n', (ROOT / "src/base/refusals.cpp").read_text(), re.DOTALL)
    manual = (ROOT / "docs/refusals.md").read_text()
    assert len(rows) > 20
    for kind, texts in rows:
        assert f"`{kind}`" in manual
        assert not re.search(r"(?i)purg|lowering|discard: old", texts) or "deletes" in texts, kind
