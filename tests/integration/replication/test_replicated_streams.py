"""What streams offer holds on every replica, and across a change of the leader."""
import base64
import hashlib
import json
import os

import pytest

from harness import wait_for
from roaming_client import SECOND_NS, error_code

BUCKET = {"subjects": ["$KV.B.>"], "max_msgs_per_subject": 2, "discard": "new", "allow_direct": True,
          "allow_rollup_hdrs": True, "deny_delete": True}


def test_a_single_replica_on_any_member_serves_clients_of_all(three):
    clients = [three.client(member) for member in three.members]
    for member in three.members:
        stream = "ON_" + member.name
        assert three.app.add_stream(stream, 1, placement={"tags": [member.name]})["cluster"] == {
            "name": "C", "leader": member.name}
        three.app.add_consumer(stream, "c")
        for sequence, client in enumerate(clients, 1):
            assert client.put(stream + ".a", sequence) == sequence
            message, = client.pull(stream, "c", 1)
            assert (message.sequence, message.body) == (sequence, b"%d" % sequence)
        three.wait_for_holders(stream, [member])


@pytest.mark.parametrize("storage", ["file", "memory"])
@pytest.mark.parametrize("replicas", [3, 5])
def test_a_stream_outlives_a_minority(five, replicas, storage):
    five.app.add_stream("S", replicas, storage=storage)
    five.wait_for_holders("S", five.peers("S"))
    with five.load("S") as acked:
        for _ in range(replicas // 2):
            five.kill_leader("S")
    five.check_copy("S", acked)
    five.revive()
    five.check_copies("S", acked)


def test_limits_deletes_and_purges_reach_all_replicas(three):
    app = three.app
    app.add_stream("S", max_msgs=8)
    sent = app.fill("S", 10)
    app.change("STREAM.MSG.DELETE.S", seq=7)
    three.step_down("S")
    assert app.change("STREAM.PURGE.S", seq=5)["purged"] == 2
    three.check_copies("S", {one: sent[one] for one in (5, 6, 8, 9, 10)})
    app.update("S", max_msgs=2)
    three.check_copies("S", {one: sent[one] for one in (9, 10)})
    app.update("S", sealed=True)
    three.step_down("S")
    assert error_code(app.try_put("S.a")) == 10109


def test_a_deletion_right_behind_the_creation_leaves_no_replica(three):
    for number in range(30):
        name = f"S{number}"
        three.app.send(f"$JS.API.STREAM.CREATE.{name}", json.dumps({"name": name, "num_replicas": 3}))
        three.app.change(f"STREAM.DELETE.{name}")
    three.app.add_stream("LAST")
    wait_for(lambda: [member.json("/jsz")["streams"] for member in three.members] == [1, 1, 1], "only the last stream")


def test_a_deleted_stream_does_not_return_with_a_member_that_was_away(three):
    three.app.add_stream("S")
    three.app.add_stream("GONE")
    three.app.fill("S", 5)
    three.followers("S")[0].kill()
    three.meta_leader()
    three.app.change("STREAM.DELETE.S")
    three.app.change("STREAM.DELETE.GONE")
    three.app.add_stream("S")
    sent = three.app.fill("S", 2)
    assert list(sent) == [1, 2]
    three.revive()
    three.check_copies("S", sent)
    three.wait_for_holders("GONE", [])


@pytest.mark.parametrize("change", ["step_down", "kill_leader"])
def test_the_next_leader_knows_ids_revisions_and_counters(three, change):
    app = three.app
    app.add_stream("S")
    app.add_stream("KV_B", **BUCKET)
    app.add_stream("N", allow_msg_counter=True)
    assert app.put("S.a", "first", {"Nats-Msg-Id": "one"}) == 1
    assert app.put("$KV.B.k", "v1", {"Nats-Expected-Last-Subject-Sequence": 0}) == 1
    assert app.once("N.a", "", {"Nats-Incr": "+5"}).json()["val"] == "5"
    leader = three.leader("S")
    for stream in ("KV_B", "N"):
        three.lead_on(stream, leader)
    for stream in ("S", "KV_B", "N") if change == "step_down" else ("S",):
        getattr(three, change)(stream)

    assert app.try_put("S.a", "second", {"Nats-Msg-Id": "one"}) == {"stream": "S", "seq": 1, "duplicate": True}
    assert error_code(app.try_put("$KV.B.k", "stale", {"Nats-Expected-Last-Subject-Sequence": 0})) == 10071
    assert app.put("$KV.B.k", "v2", {"Nats-Expected-Last-Subject-Sequence": 1}) == 2
    assert app.put("$KV.B.k", "v3") == 3
    assert app.request("$JS.API.DIRECT.GET.KV_B.$KV.B.k").body == b"v3"
    app.put("N.a", "", {"Nats-Incr": "-2"})
    three.check_copy("S", {1: b"first"})
    three.check_copy("KV_B", {2: b"v2", 3: b"v3"})
    three.check_copy("N", {1: b'{"val":"5"}', 2: b'{"val":"3"}'})


def test_a_direct_get_on_any_member_sees_the_last_write(three):
    three.app.add_stream("KV_B", **BUCKET)
    clients = [three.client(member) for member in three.members]
    for value in range(30):
        revision = clients[value % 3].put("$KV.B.k", value)
        found = clients[(value + 1) % 3].request("$JS.API.DIRECT.GET.KV_B.$KV.B.k")
        assert (found.body, found.headers["Nats-Sequence"]) == (b"%d" % value, str(revision))


def test_keys_expire_under_the_next_leader(three):
    app = three.app
    app.add_stream("KV_B", **BUCKET, allow_msg_ttl=True, subject_delete_marker_ttl=3600 * SECOND_NS)
    app.add_stream("KV_AGE", max_age=SECOND_NS)
    app.put("$KV.B.stays", "kept")
    app.update("KV_B", max_msgs_per_subject=1)
    app.put("$KV.B.goes", "brief", {"Nats-TTL": "1s"})
    app.fill("KV_AGE", 3)
    three.step_down("KV_B")
    three.step_down("KV_AGE")
    wait_for(lambda: app.info("KV_B")["state"]["last_seq"] == 3, "the marker")
    assert app.request("$JS.API.DIRECT.GET.KV_B.$KV.B.goes").headers["Nats-Marker-Reason"] == "MaxAge"
    three.check_copies("KV_B", {1: b"kept", 3: b""})
    app.wait_for_count("KV_AGE", 0)
    three.check_copies("KV_AGE", {})


def test_a_batch_is_stored_whole_or_not_at_all(three):
    app = three.app
    app.add_stream("S", allow_atomic=True)

    def add(batch, number, **more):
        return app.once("S.a", f"{batch}{number}", {"Nats-Batch-Id": batch, "Nats-Batch-Sequence": number, **more})

    commit = {"Nats-Batch-Commit": 1}
    assert add("a", 1).body == add("a", 2).body == b""
    assert add("a", 3, **commit).json() == {"stream": "S", "seq": 3, "batch": "a", "count": 3}
    assert add("b", 1).body == add("b", 2).body == b""
    three.kill_leader("S")
    three.revive()
    assert app.put("S.a", "plain") == 4
    assert error_code(add("b", 3, **commit).json()) == 10176
    three.check_copies("S", {1: b"a1", 2: b"a2", 3: b"a3", 4: b"plain"})


def test_an_object_is_written_and_read_across_leaders(three):
    app = three.app
    app.add_stream("OBJ_O", subjects=["$O.O.C.>", "$O.O.M.>"], discard="new", allow_rollup_hdrs=True,
                   allow_direct=True)
    for version in ("old", "new"):
        chunks = [os.urandom(128 * 1024) for _ in range(8)]
        for number, chunk in enumerate(chunks):
            app.put("$O.O.C." + version, chunk)
            if number == 3:
                three.step_down("OBJ_O")
        digest = base64.urlsafe_b64encode(hashlib.sha256(b"".join(chunks)).digest()).decode()
        meta = {"name": "f", "nuid": version, "chunks": 8, "digest": "SHA-256=" + digest}
        app.put("$O.O.M.Zg==", meta, {"Nats-Rollup": "sub"})
    assert app.change("STREAM.PURGE.OBJ_O", filter="$O.O.C.old")["purged"] == 8
    three.kill_leader("OBJ_O")
    assert app.request("$JS.API.DIRECT.GET.OBJ_O.$O.O.M.Zg==").json() == meta
    app.add_consumer("OBJ_O", "reader", filter_subject="$O.O.C.new")
    assert [message.body for message in app.pull("OBJ_O", "reader", 8)] == chunks
    three.revive()
    three.check_copies("OBJ_O", dict(enumerate([*chunks, json.dumps(meta).encode()], 10)))


@pytest.mark.parametrize("kind", ["mirror", "sources"])
def test_copies_follow_their_origin_while_both_leaders_change(three, kind):
    app, (first, second, third) = three.app, three.members
    app.add_stream("O")
    app.add_stream("COPY", **{kind: {"name": "O"} if kind == "mirror" else [{"name": "O"}]})
    with three.load("O") as acked:
        for origin, copy in ((first, second), (third, second), (third, first), (first, first), (second, third)):
            three.lead_on("O", origin)
            three.lead_on("COPY", copy)
            count = app.count("O")
            wait_for(lambda count=count: app.count("COPY") > count, f"from {origin} to {copy}")
        three.kill_leader("O")
        three.revive()
        three.kill_leader("COPY")
    three.revive()
    wait_for(lambda: app.count("COPY") >= len(acked), "all copies")
    three.check_copies("COPY", acked)


def test_a_source_drains_a_work_queue_on_another_server(three):
    app = three.app
    app.add_stream("Q", retention="workqueue")
    app.add_stream("ALL", 1, sources=[{"name": "Q"}], placement={"tags": ["n1"]})
    three.lead_on("Q", three.named("n2"))
    with three.load("Q") as acked:
        three.lead_on("Q", three.named("n3"))
    app.wait_for_count("Q", 0)
    three.check_copy("ALL", acked)
    three.check_copies("Q", {})


def test_republished_messages_come_once(three):
    app = three.app
    app.add_stream("S", republish={"src": "S.>", "dest": "seen.>"})
    sent = {}
    for member in three.members:
        three.lead_on("S", member)
        listener = three.client(member)
        sid = listener.subscribe("seen.>")
        part = app.fill("S", 3)
        assert [listener.next(sid).body for _ in part] == list(part.values())
        sent |= part
    three.check_copies("S", sent)


@pytest.mark.parametrize(("operation", "body"), [
    ("STREAM.PURGE.S", {"filter": "S.a"}),
    ("CONSUMER.DELETE.S.c", {}),
    ("CONSUMER.CREATE.S.c",
     {"stream_name": "S", "config": {"durable_name": "c", "ack_policy": "explicit", "filter_subject": "S.kept"}})])
def test_a_long_removal_beside_a_deletion_gets_one_answer(three, operation, body):
    app = three.client(three.meta_leader())
    requests = []
    for _ in range(6):
        app.add_stream("S", retention="interest")
        app.add_consumer("S", "c")
        three.lead_on("S", three.meta_leader())
        app.put("S.kept", 1)
        app.connection.send(b"PUB S.a 0\r\n\r\n" * 30_000)
        app.put("S.kept", 2)
        deletion = app.send("$JS.API.STREAM.DELETE.S")
        requests.append(app.send("$JS.API." + operation, body))
        assert app.next(deletion).json()["success"]
        assert error_code(app.next(requests[-1]).json()) in (None, 10059)
    app.add_stream("S")
    assert not [answer for request in requests for answer in app.queues[request]]


def test_each_replica_keeps_the_ids_of_removed_messages(new_cluster):
    cluster = new_cluster()

    def publish_all():
        return [cluster.app.put("S.a", headers={"Nats-Msg-Id": f"job-{number}"}) for number in range(20)]

    cluster.app.add_stream("S", 1, max_msgs=2, duplicate_window=3600 * 10**9)
    sequences = publish_all()
    cluster.app.update("S", num_replicas=3)
    wait_for(lambda: len(cluster.peers("S")) == 3, "two copies")
    for member in cluster.members:
        member.end()
    cluster.revive()
    for member in cluster.members:
        cluster.lead_on("S", member)
        assert publish_all() == sequences
