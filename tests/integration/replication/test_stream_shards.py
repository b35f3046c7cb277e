"""Members with several stream shards, and large messages, both of which need store format 6."""
import pathlib

import pytest

from harness import wait_for
from replicated import Member, accounts
from upgrades import upgrade

STREAMS = [f"S{number}" for number in range(8)]
LARGE_BYTES = 700_000


def store_format(member):
    return int((member.store / "martlet/format").read_text())


def raft_files(member):
    return [str(path.relative_to(member.store / "martlet/raft")) for path in (member.store / "martlet/raft").rglob("*")]


def set_shards(member, count):
    """For its next start."""
    member.configure(member.base.replace("shards: 3", f"shards: {count}") + accounts())


def stream_threads(member):
    names = pathlib.Path(f"/proc/{member.process.pid}/task").glob("*/comm")
    return sum(name.read_text().startswith("jetstream") for name in names)


def stop(member):
    member.process.terminate()
    assert member.wait() == 0


@pytest.fixture
def cluster(new_cluster):
    started = new_cluster(jetstream="shards: 3, parallel_writes: false")  # or a slow disk changes the format
    for name in STREAMS:
        started.app.add_stream(name)
    return started


@pytest.mark.parametrize("end", [Member.kill, stop])
def test_members_change_their_number_of_shards(cluster, end):
    stored = {name: cluster.app.fill(name, 3) for name in STREAMS}
    for counts in ((1, 4, 2), (2, 2, 2)):
        for member, count in zip(cluster.members, counts, strict=True):
            set_shards(member, count)
        cluster.restart_all(end)
        assert [stream_threads(member) for member in cluster.members] == list(counts)
        for name in STREAMS:
            stored[name] |= cluster.app.fill(name, 3)
    for name in STREAMS[:3]:
        cluster.check_copies(name, stored[name])
    for member in cluster.members:
        assert set(member.streams()) == set(STREAMS)
        assert "lost its log" not in member.log() and "copied from a peer" not in member.log()


def test_payload_files_raise_the_format_and_outlast_a_stop(cluster):
    stored = cluster.app.fill("S0", 3, LARGE_BYTES)
    member = cluster.members[0]
    wait_for(lambda: any(name.endswith(".dat") for name in raft_files(member)), "a payload file")
    assert store_format(member) == 6
    stop(member)
    cluster.revive()
    cluster.check_copies("S0", stored)


def test_a_large_message_is_in_one_file_for_log_and_stream(cluster):
    stored = cluster.app.fill("S0", 4, LARGE_BYTES)
    for member in cluster.members:
        def linked_blocks(member=member):
            return [path for path in (member.store / "martlet/streams").rglob("*.log") if path.stat().st_nlink == 2]
        wait_for(lambda: len(linked_blocks()) == len(stored), f"the blocks of {member}")
    cluster.restart_all()
    cluster.check_copies("S0", stored)


def test_an_upgrade_in_place_keeps_the_shards_and_their_streams(cluster):
    cluster.app.add_stream("MEMORY", storage="memory")
    cluster.app.add_stream("ALONE", 1, storage="memory")
    stored = {name: cluster.app.fill(name, 2) for name in (*STREAMS, "MEMORY", "ALONE")}
    stored["S1"] |= cluster.app.fill("S1", 2, LARGE_BYTES)
    with cluster.load("S0") as acked:
        for member in cluster.members:
            upgrade(member)
            cluster.wait_until_healthy()
            assert stream_threads(member) == 3
    stored["S0"] |= acked
    for name, bodies in stored.items():
        cluster.check_copy(name, bodies)


def test_a_reload_refuses_another_number(cluster):
    member = cluster.members[0]
    member.reload(member.base.replace("shards: 3", "shards: 2") + accounts())
    assert "config reload not supported for JetStreamShards" in member.log()
    assert stream_threads(member) == 3
