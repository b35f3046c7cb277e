"""Stores written by earlier releases open whole and go on working. save_store.py makes the archives."""
import base64
import json
import os
import re
import shutil
import subprocess

import pytest

import checkout
from harness import expect_delivery, wait_for
from save_store import BACKLOG, MEMBERS, SAVED, USERS, cluster_in, config_for, end, lead_all_on, next_deliveries
from store_client import StoreClient, stable

FORMATS = {
    "e3d9b6d-stopped": 1,
    "e3d9b6d-killed": 1,
    "6ab6e6f-plain-stopped": 1,
    "6ab6e6f-plain-killed": 1,
    "6ab6e6f-changes-killed": 2,
    "6ab6e6f-journals-killed": 3,
    "6ab6e6f-compressed-stopped": 4,
    "6ab6e6f-compressed-killed": 4,
    "6ab6e6f-chacha-stopped": 4,
    "6ab6e6f-chacha-killed": 4,
    "6ab6e6f-aes-stopped": 4,
    "6ab6e6f-aes-killed": 4,
    "6ab6e6f-cluster-stopped": 5,
    "6ab6e6f-cluster-killed": 5,
    "6ab6e6f-cluster-encrypted-killed": 5,
    "aa6dd9c8-plain-stopped": 1,
    "aa6dd9c8-plain-killed": 1,
    "aa6dd9c8-changes-killed": 2,
    "aa6dd9c8-journals-killed": 3,
    "aa6dd9c8-compressed-stopped": 4,
    "aa6dd9c8-compressed-killed": 4,
    "aa6dd9c8-chacha-stopped": 4,
    "aa6dd9c8-chacha-killed": 4,
    "aa6dd9c8-aes-stopped": 4,
    "aa6dd9c8-aes-killed": 4,
    "aa6dd9c8-cluster-stopped": 5,
    "aa6dd9c8-cluster-killed": 5,
    "aa6dd9c8-cluster-encrypted-killed": 5,
    "aa6dd9c8-cluster-shards-killed": 6,
    "aa6dd9c8-queues-stopped": 7,
    "aa6dd9c8-queues-killed": 7,
    "aa6dd9c8-cluster-queues-killed": 7,
    "02657c40-plain-stopped": 1,
    "02657c40-plain-killed": 1,
    "02657c40-changes-killed": 2,
    "02657c40-journals-killed": 3,
    "02657c40-compressed-stopped": 4,
    "02657c40-compressed-killed": 4,
    "02657c40-chacha-stopped": 4,
    "02657c40-chacha-killed": 4,
    "02657c40-aes-stopped": 4,
    "02657c40-aes-killed": 4,
    "02657c40-cluster-stopped": 5,
    "02657c40-cluster-killed": 5,
    "02657c40-cluster-encrypted-killed": 5,
    "02657c40-cluster-shards-killed": 6,
    "02657c40-queues-stopped": 7,
    "02657c40-queues-killed": 7,
    "02657c40-cluster-queues-killed": 7,
    "02657c40-cluster-parallel-killed": 8,
    "02657c40-offloaded-stopped": 9,
    "02657c40-offloaded-killed": 9,
    "02657c40-rotated-stopped": 4,
    "02657c40-rotated-killed": 4,
    "a6e2d9c3-plain-stopped": 1,
    "a6e2d9c3-plain-killed": 1,
    "a6e2d9c3-changes-killed": 2,
    "a6e2d9c3-journals-killed": 3,
    "a6e2d9c3-compressed-stopped": 4,
    "a6e2d9c3-compressed-killed": 4,
    "a6e2d9c3-chacha-stopped": 4,
    "a6e2d9c3-chacha-killed": 4,
    "a6e2d9c3-aes-stopped": 4,
    "a6e2d9c3-aes-killed": 4,
    "a6e2d9c3-cluster-stopped": 5,
    "a6e2d9c3-cluster-killed": 5,
    "a6e2d9c3-cluster-encrypted-killed": 5,
    "a6e2d9c3-cluster-shards-killed": 6,
    "a6e2d9c3-queues-stopped": 7,
    "a6e2d9c3-queues-killed": 7,
    "a6e2d9c3-cluster-queues-killed": 7,
    "a6e2d9c3-cluster-parallel-killed": 8,
    "a6e2d9c3-cluster-unsynced-killed": "11+5",
    "a6e2d9c3-offloaded-stopped": 9,
    "a6e2d9c3-offloaded-killed": 9,
    "a6e2d9c3-rotated-stopped": 10,
    "a6e2d9c3-rotated-killed": 10,
}
# These killed stores are also opened as a power cut would have left them.
POWER_CUTS = re.compile(r"(e3d9b6d|journals|chacha|queues|cluster.*)-killed")
WITHOUT_JETSTREAM = {"f2f6d95"}


def cases(clustered):
    names = [name for name in FORMATS if ("cluster" in name) == clustered]
    return pytest.mark.parametrize(("name", "power_cut"), [
        *(pytest.param(name, False, id=name) for name in names),
        *(pytest.param(name, True, id=name.replace("killed", "power-cut"))
          for name in filter(POWER_CUTS.search, names))])


def unpack(name, root, power_cut=False):
    """Returns what the release that wrote the store has answered."""
    subprocess.run(["tar", "-xmf", SAVED / f"{name}.tar.xz", "-C", root], check=True)
    for store in MEMBERS if "cluster" in name else ["."]:
        path = root / store / "martlet/format"
        assert (path.read_text().strip() if path.exists() else "1") == str(FORMATS[name])
    expected = {"jetstream": "", "pending": []} | stable(json.loads((root / "expected.json").read_text()))
    if power_cut:  # only the journal or the Raft log has the last changes
        for path in root.glob("**/streams/*/*.log"):
            os.truncate(path, expected["synced_bytes"].get(str(path.relative_to(root)), 0))
    return expected


def known_fields(actual, expected):
    """`actual` without the fields that later releases have added."""
    if isinstance(actual, dict) and isinstance(expected, dict):
        return {key: known_fields(actual[key], expected[key]) for key in actual.keys() & expected.keys()}
    if isinstance(actual, list) and isinstance(expected, list) and len(actual) == len(expected):
        return [known_fields(*pair) for pair in zip(actual, expected, strict=True)]
    return actual


def expect_same(found, saved, what):
    """Both are dictionaries."""
    wrong = sorted(key for key in found.keys() | saved.keys() if found.get(key) != saved.get(key))
    expect_delivery(not wrong, f"{what}: {len(wrong)} differ: " + "; ".join(
        f"{key} is {found.get(key)}, not {saved.get(key)}" for key in wrong[:3]))


def check_contents(port, user, saved):
    with StoreClient(port, user) as client:
        contents = client.contents()
    expect_delivery(contents.keys() == saved.keys(), f"{user} has the streams {sorted(contents)}, not {sorted(saved)}")
    contents = known_fields(contents, saved)
    for name in saved:
        for part, key in (("messages", "seq"), ("consumers", "name")):
            expect_same(*({one[key]: one for one in side[name][part]} for side in (contents, saved)), f"{name} {part}")
    for name in saved:
        expect_same(contents[name], saved[name], name)


def check_deliveries(port, user, expected):
    expect_same(next_deliveries(port, user, expected["contents"][user]), expected["deliveries"][user], "deliveries")


def check_pending(port, replies):
    """A consumer's info only counts its pending messages. Acknowledging them shows that they are the same ones."""
    with StoreClient(port, "a") as client:
        for reply in replies:
            client.publish(reply, "+ACK")
        for _ in replies:
            client.receive()
        info = client.api("CONSUMER.INFO.BACKLOG.slow")
    expect_delivery(info["ack_floor"]["stream_seq"] == BACKLOG, f"other messages are pending: {info}")


def follow_skips(cluster, user, saved):
    """Unless the machine that has saved the store still runs, streams that answered before the sync skip sequences."""
    account = {"a": "A", "b": "B-ü"}[user]
    logs = "".join(member.log() for member in cluster.members)
    for name, first, last in set(re.findall(rf"'{account} > (\S+)' may have lost .* sequences (\d+) to (\d+)", logs)):
        state = saved[name]["state"]
        expect_delivery(int(first) == state["last_seq"] + 1, f"{name} skips from {first}, and had {state}")
        state["last_seq"] = int(last)
        if state["messages"] == 0:
            state["first_seq"] = int(last) + 1
        else:
            state["num_deleted"] = state.get("num_deleted", 0) + int(last) - int(first) + 1


def check_bucket(client, next_sequence):
    """Reads by key, which needs the index of subjects, and writes on condition of a revision."""
    last = [client.api("STREAM.MSG.GET.KV_b", last_by_subj=f"$KV.b.{key}")["message"] for key in range(3)]
    found = [(one["seq"], base64.b64decode(one.get("data", ""))) for one in last]
    expect_delivery(found == [(10, b""), (11, b""), (9, b"8")], f"the keys have {last}")
    assert client.put("$KV.b.2", "new", {"Nats-Expected-Last-Subject-Sequence": 9})["seq"] == next_sequence


def check_queue(port):
    """The dying message gets its copy, which frees its key. The other held message waits for its worker."""
    with StoreClient(port, "a") as client:
        client.add_stream("DEAD", subjects=["$DLQ.>"])
        freed = client.pull("KEYS", "ordered")
        expect_delivery(freed.reply.split(".")[-4] == "4", f"another message than 4 is delivered: {freed}")
        assert [one["subject"] for one in client.messages("DEAD")] == ["$DLQ.KEYS.ordered.KEYS.b"]
        early = client.pull("KEYS", "ordered", no_wait=True)
        expect_delivery(not early.body, f"a message of a busy key is delivered: {early}")


def write_more(port, saved):
    """Returns the contents afterwards."""
    next_sequence = {name: stream["state"]["last_seq"] + 1 for name, stream in saved.items()}
    with StoreClient(port, "a") as client:
        check_bucket(client, next_sequence["KV_b"])
        ack = client.put("LIMITS.1", "again", {"Nats-Msg-Id": 1})
        expect_delivery(ack == {"stream": "LIMITS", "seq": 2, "duplicate": True}, f"a duplicate got {ack}")
        assert client.put("COUNTER.n", "", {"Nats-Incr": "+1"})["val"] == "43"
        for name in ("LIMITS", "PURGED", "RING"):
            assert client.put(name + ".1", "new")["seq"] == next_sequence[name]
        wait_for(lambda: client.count("MIRROR") >= 14 and client.count("SOURCES") >= 18, "one more copy in each")
        expect_delivery((client.count("MIRROR"), client.count("SOURCES")) == (14, 18), "a message was copied twice")
        client.add_stream("NEW")
        assert client.put("NEW.a", "new")["seq"] == 1
        return client.contents()


def test_each_release_has_saved_stores():
    assert {path.name for path in SAVED.iterdir()} == {name + ".tar.xz" for name in FORMATS}
    assert set(checkout.releases()) - WITHOUT_JETSTREAM == {name.split("-")[0] for name in FORMATS}


@cases(clustered=False)
def test_saved_store(server, tmp_path, name, power_cut):
    expected = unpack(name, tmp_path, power_cut)
    for users in (USERS[:1], USERS[1:]):
        one = server(config=config_for(users[0], tmp_path, expected["jetstream"]))
        for user in users:
            check_contents(one.port, user, expected["contents"][user])
            check_deliveries(one.port, user, expected)
        end([one])
        assert ("replayed" in one.log()) == ("killed" in name and USERS[0] in users)
        assert "[ERR]" not in one.log()

    one.start()
    if expected["pending"]:
        check_pending(one.port, expected["pending"])
    if "queues" in name:
        check_queue(one.port)
    contents = write_more(one.port, expected["contents"]["a"])
    one.kill()
    one.start()
    check_contents(one.port, "a", contents)


@pytest.mark.parametrize("name", [name for name in FORMATS if "journals" in name])
def test_the_journals_of_further_shards_are_needed(server, tmp_path, name):
    """The log does not say which journals were replayed."""
    expected = unpack(name, tmp_path, power_cut=True)
    for journal in tmp_path.glob("martlet/journal/shard-*"):
        shutil.rmtree(journal)
    with StoreClient(server(config=config_for("a", tmp_path, expected["jetstream"])).port, "a") as client:
        assert any(client.count(stream) < len(saved["messages"]) for stream, saved in expected["contents"]["a"].items())


@pytest.mark.parametrize("name", [name for name in FORMATS if name.endswith("cluster-killed")])
def test_the_raft_log_of_a_killed_cluster_is_needed(tmp_path, name):
    """No replica of the bucket has a checkpoint that covers its writes, each of which was an entry of the log."""
    writes = unpack(name, tmp_path)["contents"]["a"]["KV_b"]["state"]["last_seq"]
    texts = [path.read_bytes() for path in tmp_path.glob("*/martlet/streams/*/stream.[ab]")]
    assert max(int(re.search(rb'"index":(\d+)', text)[1]) for text in texts if b'"KV_b"' in text) < writes


@cases(clustered=True)
def test_saved_cluster(server_command, tmp_path, name, power_cut):
    expected = unpack(name, tmp_path, power_cut)
    with cluster_in(tmp_path, server_command, expected["jetstream"]) as cluster:
        for user, saved in expected["contents"].items():
            # Each leader is then moved at least once before it is read, which exempts it from rebalancing.
            lead_all_on(cluster, user, cluster.members[-1])
            if "unsynced" in name:
                follow_skips(cluster, user, saved)
            for member in cluster.members:
                lead_all_on(cluster, user, member)
                check_contents(member.port, user, saved)
            check_deliveries(member.port, user, expected)
        contents = write_more(member.port, expected["contents"]["a"])
        lead_all_on(cluster, "a", cluster.members[0])
        check_contents(cluster.members[0].port, "a", contents)
        if "queues" in name:
            check_queue(cluster.members[0].port)
