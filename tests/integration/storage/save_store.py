"""Saves stores written by a release, for test_saved_stores.py.

    PYTHONPATH=tests/integration python3 tests/integration/storage/save_store.py SERVER RELEASE

Writes saved/RELEASE-stopped.tar.xz and saved/RELEASE-killed.tar.xz. Each has the directory `martlet` and
`expected.json`, which records what that release answered. Every deadline is a century away.
"""
import argparse
import json
import pathlib
import shutil
import tarfile

from harness import Server, wait_for
from store_client import StoreClient

SAVED = pathlib.Path(__file__).with_name("saved")
CENTURY_HOURS = 876_000
CENTURY = CENTURY_HOURS * 3600 * 10**9
FAR = "2150-01-01T00:00:00Z"
USERS = ("global", "a", "b")
NO_ACCOUNTS = """
authorization { users: [{user: global, password: global}] }
"""
ACCOUNTS = """
accounts {
  A { jetstream: enabled, users: [{user: a, password: a}] }
  "B-ü" { jetstream { max_file: 10MB, max_streams: 5 }, users: [{user: b, password: b}] }
}
"""
CONSUMERS = {
    "explicit": {"description": "with gaps", "metadata": {"team": "x"}, "sample_freq": "50%"},
    "all": {"ack_policy": "all"},
    "none": {"ack_policy": "none"},
    "filter": {"filter_subject": "LIMITS.1"},
    "filters": {"filter_subjects": ["LIMITS.0", "LIMITS.2"]},
    "last": {"deliver_policy": "last"},
    "new": {"deliver_policy": "new"},
    "sequence": {"deliver_policy": "by_start_sequence", "opt_start_seq": 7},
    "time": {"deliver_policy": "by_start_time", "opt_start_time": "2020-01-01T00:00:00Z"},
    "each": {"deliver_policy": "last_per_subject", "filter_subject": "LIMITS.*"},
    "backoff": {"backoff": [CENTURY, CENTURY], "max_deliver": 5},
    "bounded": {"max_waiting": 3, "max_batch": 4, "max_bytes": 9999, "max_expires": CENTURY, "max_ack_pending": 50},
    "headers": {"headers_only": True},
    "paused": {"pause_until": FAR},
    "ephemeral": {"durable_name": "", "inactive_threshold": CENTURY},
    "overflow": {"priority_groups": ["g"], "priority_policy": "overflow"},
    "pinned": {"priority_groups": ["g"], "priority_policy": "pinned_client", "priority_timeout": CENTURY},
    "prioritized": {"priority_groups": ["g"], "priority_policy": "prioritized"},
    "push": {"deliver_subject": "push.plain", "rate_limit_bps": 10**9, "replay_policy": "original"},
    "queue": {"deliver_subject": "push.queue", "deliver_group": "workers"},
    "flow": {"deliver_subject": "push.flow", "flow_control": True, "idle_heartbeat": CENTURY},
}
STREAMS = {
    "LIMITS": {"max_age": CENTURY, "duplicate_window": CENTURY, "description": 'a "text"', "metadata": {"k": "ü"}},
    "INTEREST": {"retention": "interest"},
    "QUEUE": {"retention": "workqueue"},
    "RING": {"max_msgs": 4, "first_seq": 1000, "max_msg_size": 999, "max_consumers": 3, "compression": "s2"},
    "STRICT": {"discard": "new", "max_bytes": 99999, "max_msgs_per_subject": 9, "discard_new_per_subject": True,
               "deny_delete": True, "deny_purge": True, "consumer_limits": {"max_ack_pending": 7}},
    "MAPPED": {"subject_transform": {"src": "MAPPED.>", "dest": "stored.>"}, "republish": {"src": ">", "dest": "re.>"}},
    "TTL": {"allow_msg_ttl": True, "subject_delete_marker_ttl": CENTURY},
    "ATOMIC": {"allow_atomic": True},
    "SCHEDULES": {"allow_msg_schedules": True},
    "ASYNC": {"persist_mode": "async"},
    "MEMORY": {"storage": "memory"},
    "PURGED": {},
    "SEALED": {},
    "DELETED": {},
}


def config_for(user):
    """The global account has JetStream only where there are no others."""
    return NO_ACCOUNTS if user == "global" else ACCOUNTS


def write_small(client, text):
    client.add_stream("LIMITS")
    client.add_consumer("LIMITS", "explicit", ack_wait=CENTURY)
    client.put("LIMITS.own", text)


def write_streams(client):
    for name, config in STREAMS.items():
        client.add_stream(name, **config)
    for stream, name in (("INTEREST", "fast"), ("INTEREST", "slow"), ("QUEUE", "worker")):
        client.add_consumer(stream, name, ack_wait=CENTURY)
    client.add_stream("MIRROR", mirror={"name": "LIMITS"})
    client.add_stream("SOURCES", sources=[
        {"name": "INTEREST"}, {"name": "LIMITS", "subject_transforms": [{"src": "LIMITS.1", "dest": "one"}]}])
    for name in STREAMS:
        for i in range(12):
            client.put(f"{name}.{i % 3}", f"{name} {i}", {"Nats-Msg-Id": i} if i % 2 else None)
    for name, config in CONSUMERS.items():
        client.add_consumer("LIMITS", name, ack_wait=CENTURY, **config)
    client.api("STREAM.PURGE.PURGED")
    client.api("STREAM.DELETE.DELETED")
    client.api("STREAM.UPDATE.SEALED", name="SEALED", subjects=["SEALED.>"], sealed=True)
    client.add_stream("EMPTY", no_ack=True)
    client.add_stream("COUNTER", allow_msg_counter=True)
    client.add_stream("KV_b", subjects=["$KV.b.>"], max_msgs_per_subject=2, allow_rollup_hdrs=True, allow_direct=True)
    # Three blocks: one that is compacted, one with a summary, and the last.
    client.add_stream("OBJ_b", subjects=["$O.b.C.>", "$O.b.M.>"], allow_rollup_hdrs=True)
    for i in range(18):
        client.put("$O.b.C.old" if 0 < i < 7 else "$O.b.C.new", chr(65 + i) * 500_000)
    client.api("STREAM.PURGE.OBJ_b", filter="$O.b.C.old")
    client.put("$O.b.M.Zg==", '{"name":"f","bucket":"b","nuid":"new","chunks":12}', {"Nats-Rollup": "sub"})


def write_changes(client):
    """Small changes, which all go through the journal."""
    for i in range(9):
        client.put(f"$KV.b.{i % 3}", str(i))
    client.put("$KV.b.0", "", {"KV-Operation": "DEL"})
    client.put("$KV.b.1", "", {"KV-Operation": "PURGE", "Nats-Rollup": "sub"})
    for ttl in ("never", f"{CENTURY_HOURS}h"):
        client.put("TTL.own", ttl, {"Nats-TTL": ttl})
    for step in ("+50", "-8"):
        client.put("COUNTER.n", "", {"Nats-Incr": step})
    client.put("SCHEDULES.at", "later", {"Nats-Schedule": "@at " + FAR, "Nats-Schedule-Target": "SCHEDULES.due"})
    client.request("ATOMIC.a", "1", {"Nats-Batch-Id": "b", "Nats-Batch-Sequence": 1})
    client.put("ATOMIC.a", "2", {"Nats-Batch-Id": "b", "Nats-Batch-Sequence": 2, "Nats-Batch-Commit": 1})
    client.put("LIMITS.1", "\0\r\n")
    client.api("STREAM.MSG.DELETE.LIMITS", seq=9)
    wait_for(lambda: (client.count("MIRROR"), client.count("SOURCES")) == (13, 17), "the copies")
    client.request(client.pull("LIMITS", "explicit").reply, "-NAK")
    for stream, name in (("LIMITS", "explicit"), ("LIMITS", "all"), ("LIMITS", "each"), ("LIMITS", "filters"),
                         ("INTEREST", "fast"), ("INTEREST", "slow"), ("QUEUE", "worker")):
        client.pull(stream, name)
        client.request(client.pull(stream, name).reply, "+ACK")


def next_deliveries(port, user, contents):
    """The next message of each consumer that has one: subject, body, and the counters in its ack subject."""
    found = {}
    for stream, stored in contents.items():
        for info in stored["consumers"]:
            config = info["config"]
            if not info["num_pending"] or info.get("paused"):
                continue
            with StoreClient(port, user) as client:
                if "deliver_subject" in config:
                    client.send(f"SUB {config['deliver_subject']} {config.get('deliver_group', '')} 2\r\n".encode())
                    message = client.receive()
                else:
                    group = {"group": "g"} if "priority_groups" in config else {}
                    message = client.pull(stream, info["name"], **group)
            found[f"{stream} {info['name']}"] = [message.subject, message.body, *message.reply.split(".")[-5:]]
    return found


def anonymous(entry):
    entry.uid = entry.gid = entry.mtime = 0
    entry.uname = entry.gname = ""
    return entry


def save(program, release, ending):
    with Server([program], ["-js", "-sd", "{dir}"], config=NO_ACCOUNTS) as server:
        root = pathlib.Path(server.dir)

        def restart(user):
            server.end()
            server.configure(config_for(user))
            server.start()
            return StoreClient(server.port, user)

        contents, deliveries = {}, {}
        for user in ("global", "b"):
            with restart(user) as client:
                write_small(client, user)
                contents[user] = client.contents()
        with restart("a") as client:
            write_streams(client)
        with restart("a") as client:
            synced = {str(path.relative_to(root)): path.stat().st_size for path in root.glob("martlet/**/*.log")}
            write_changes(client)
            contents["a"] = client.contents()
        server.kill() if ending == "killed" else server.end()
        shutil.copytree(root / "martlet", root / "copy")
        for user in USERS:
            with restart(user):
                deliveries[user] = next_deliveries(server.port, user, contents[user])
        expected = {"contents": contents, "deliveries": deliveries, "synced_bytes": synced}
        (root / "expected.json").write_text(json.dumps(expected, indent=1))
        with tarfile.open(SAVED / f"{release}-{ending}.tar.xz", "w:xz") as archive:
            archive.add(root / "copy", "martlet", filter=anonymous)
            archive.add(root / "expected.json", "expected.json", filter=anonymous)


if __name__ == "__main__":
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawTextHelpFormatter)
    parser.add_argument("server", help="the martlet-server of the release")
    parser.add_argument("release", help="its name")
    arguments = parser.parse_args()
    for how in ("stopped", "killed"):
        save(arguments.server, arguments.release, how)
