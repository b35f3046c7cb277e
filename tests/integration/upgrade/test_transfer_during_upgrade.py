"""Streams while another member is paused in its upgrade for longer than an election takes."""
import contextlib
import signal
import time
from concurrent.futures import ThreadPoolExecutor

import pytest

from cluster_command import STREAMS, Members
from harness import PATIENCE_SECONDS, wait_for
from roaming_client import Unanswered
from upgrades import real_program, upgrade, waiting


@pytest.fixture
def cluster(martlet, server_command):
    members = Members(martlet)
    try:
        members.start([server_command] * 3, top=STREAMS)
        yield members
    finally:
        members.print_logs()
        members.stop()


@contextlib.contextmanager
def paused_upgrade(member, server_command, folder):
    member.install(waiting(folder, real_program(server_command), "take"))
    with ThreadPoolExecutor() as pool:
        upgraded = pool.submit(upgrade, member)
        try:
            wait_for((folder / "waits").exists, "the pause")
            yield
            time.sleep(2.5)  # longer than the timeouts for a member that hangs; no verdict depends on it
        finally:
            (folder / "go").touch()
        upgraded.result()


def sequences(client, queues):
    return [client.answer(queue, PATIENCE_SECONDS).json()["seq"] for queue in queues]


def test_its_clients_lose_nothing_in_a_step_down(cluster, server_command, tmp_path):
    leader, successor, paused = cluster.members
    cluster.app.add_stream("S")
    cluster.peers("S")
    cluster.lead_on("S", leader)
    client = cluster.client(paused)
    client.put("S.a")
    with paused_upgrade(paused, server_command, tmp_path):
        cluster.app.change("STREAM.LEADER.STEPDOWN.S", placement={"preferred": successor.name})
        queues = [client.send("S.a", number) for number in range(50)]
    assert sequences(client, queues) == list(range(2, 52))
    wait_for(lambda: cluster.leader("S") is not leader, "the step-down")
    assert cluster.app.count("S") == 51


def test_a_stream_with_two_replicas_only_waits(cluster, server_command, tmp_path):
    cluster.app.add_stream("S", 2)
    paused, = cluster.followers("S")
    leader = cluster.leader("S")
    cluster.lead_on("S", paused)
    client = cluster.client(leader)
    client.put("S.a")
    with paused_upgrade(paused, server_command, tmp_path):
        queues = [client.send("S.a", number) for number in range(50)]
    assert sequences(client, queues) == list(range(2, 52))


def resume_before_the_others(cluster, paused, folder):
    for member in cluster.others(paused):
        member.signal(signal.SIGSTOP)
    try:
        (folder / "go").touch()
        wait_for(lambda: "Upgraded from" in paused.log(), "the end of the pause")
        time.sleep(0.7)  # longer than it waits for a silent minority
    finally:
        for member in cluster.others(paused):
            member.signal(signal.SIGCONT)


@pytest.mark.parametrize("others", ["prompt", "slow"])
def test_a_stream_that_is_deleted_meanwhile_does_not_serve_again(cluster, server_command, tmp_path, others):
    cluster.app.add_stream("S", 1)
    paused = cluster.leader("S")
    client = cluster.client(next(member for member in cluster.members if member is not paused))
    with paused_upgrade(paused, server_command, tmp_path):
        assert client.answer(client.send("$JS.API.STREAM.DELETE.S", ""), PATIENCE_SECONDS).json()["success"]
        info, publish = client.send("$JS.API.STREAM.INFO.S", ""), client.send("S.a", "late")
        assert client.answer(info, PATIENCE_SECONDS).json()["error"]["err_code"] == 10059
        if others == "slow":
            resume_before_the_others(cluster, paused, tmp_path)
    wait_for(lambda: paused.get("/healthz").status == 200 and paused.json("/jsz")["streams"] == 0, "the deletion")
    with pytest.raises(Unanswered):
        client.answer(info, 0.2)
    with contextlib.suppress(Unanswered):
        assert "error" in client.answer(publish, 0.2).json()
