"""Replication together with accounts, permissions, reloads, domains, encryption and backups."""
import json
import time

import pytest

from backups import back_up, restore
from harness import PATIENCE_SECONDS, wait_for
from replicated import accounts, files_with
from roaming_client import error_code


@pytest.mark.parametrize("replicas", [3, 1])
def test_a_backup_is_restored_with_its_consumers(three, replicas):
    app = three.app
    app.add_stream("S")
    app.add_consumer("S", "c")
    sent = app.fill("S", 300, size=200)
    app.change("STREAM.MSG.DELETE.S", seq=100)
    del sent[100]
    app.ack(*app.pull("S", "c", 4))
    backup, chunks = back_up(three.client(three.followers("S")[0]), "S")
    request = {"config": backup["config"] | {"num_replicas": replicas}, "state": backup["state"]}
    assert error_code(app.try_api("STREAM.RESTORE.S", **request)) == 10130
    app.change("STREAM.DELETE.S")

    client = three.client(three.others(three.meta_leader())[0])
    subject = client.change("STREAM.RESTORE.S", **request)["deliver_subject"]
    for chunk in chunks:
        assert client.once(subject, chunk).body == b""
    assert client.once(subject).json()["state"]["messages"] == 299
    assert len(three.peers("S")) == replicas
    three.check_copies("S", sent | app.fill("S", 1))
    assert app.pull("S", "c", 1)[0].sequence == 5


def test_a_confirmed_restore_outlives_the_server_that_took_it(three):
    three.app.add_stream("S")
    sent = three.app.fill("S", 40, size=200_000)
    backup, chunks = back_up(three.app, "S")
    three.app.change("STREAM.DELETE.S")
    group = restore(three.app, backup, chunks)["cluster"]
    three.named(group["leader"]).kill()
    assert "desired" not in group and len(group["replicas"]) == 2
    three.check_copy("S", sent)


def test_a_restore_needs_a_place_for_its_replicas_or_a_single_server(three, server):
    three.app.add_stream("S")
    sent = three.app.fill("S", 3)
    backup, chunks = back_up(three.app, "S")
    three.app.change("STREAM.DELETE.S")
    too_many = backup["config"] | {"num_replicas": 5}
    assert error_code(three.app.try_api("STREAM.RESTORE.S", config=too_many, state=backup["state"])) == 10005
    single = three.client(server(config='jetstream { store_dir: "{dir}" }\n' + accounts()))
    assert restore(single, backup, chunks)["config"]["num_replicas"] == 1
    assert single.messages("S") == sent


def test_account_limits_count_all_servers(new_cluster):
    limits = "jetstream { max_streams: 3, max_consumers: 1, max_file: 1MB, max_mem: 1MB }"
    cluster = new_cluster([{"tags": [f"n{i}"]} for i in (1, 2, 3)], top=accounts(limits))
    app = cluster.app
    app.add_stream("RESERVES", max_bytes=300_000, storage="memory")
    assert error_code(app.try_add_stream("X", max_bytes=900_000, storage="memory")) == 10028
    for name in ("n1", "n2"):
        app.add_stream(name, 1, placement={"tags": [name]})
    assert error_code(app.try_add_stream("X", 1, placement={"tags": ["n3"]})) == 10027
    app.add_consumer("RESERVES", "c")
    cluster.step_down("RESERVES")
    second = app.try_api("CONSUMER.CREATE.RESERVES.d", stream_name="RESERVES", config={"durable_name": "d"})
    assert error_code(second) == 10026

    app.fill("n1", 9, size=100_000)
    used = app.info("n1")["state"]["bytes"]
    wait_for(lambda: app.api("INFO")["storage"] == used, lambda: app.api("INFO"))

    def refused():
        app.api("STREAM.PURGE.n2")
        return error_code(app.try_put("n2.a", b"x" * 200_000)) == 10002
    wait_for(refused, "n2 counts what n1 stores")
    app.api("STREAM.PURGE.n1")
    wait_for(lambda: not refused(), "n2 learns of the purge")


def test_an_account_loses_and_regains_jetstream(new_cluster):
    cluster = new_cluster()
    app, other = cluster.app, cluster.client(user="other")
    app.add_stream("S")
    other.add_stream("S")
    app.add_consumer("S", "c")
    sent = app.fill("S", 5)
    app.ack(*app.pull("S", "c", 2))
    for member in cluster.members:
        member.reload(member.base + accounts(app=""))
    assert error_code(app.try_api("STREAM.INFO.S")) == 10039
    assert other.put("S.a") == 1
    cluster.wait_until_healthy()
    for member in cluster.members:
        member.reload(member.base + accounts())
    cluster.check_copies("S", sent | app.fill("S", 1))
    assert app.pull("S", "c", 1)[0].sequence == 3


def test_a_stream_goes_on_while_its_leader_lacks_the_account(new_cluster):
    cluster = new_cluster()
    cluster.app.add_stream("S")
    last = cluster.members[-1]
    cluster.lead_on("S", last)
    with cluster.load("S") as acked:
        last.reload(last.base + accounts(app=""))
        wait_for(lambda: cluster.leader("S") is not last, "another leader")
    last.reload(last.base + accounts())
    cluster.check_copies("S", acked)


def test_a_reload_turns_replica_reads_on_and_off(new_cluster):
    subject = "$JS.API.DIRECT.GET.S"
    cluster = new_cluster()
    cluster.app.add_stream("S", allow_direct=True)
    sent = cluster.app.fill("S", 1)

    def readers():
        """None until all members have heard of the same ones."""
        heard = {member: {route["remote_name"] for route in member.json("/routez?subs=1")["routes"]
                          if subject in route.get("subscriptions_list", [])} for member in cluster.members}
        names = set().union(*heard.values())
        if any(own != names - {member.name} for member, own in heard.items()):
            return None
        return [member for member in cluster.members if member.name in names]

    def answers(client):
        queue = client.send(subject, {"seq": 1})
        first = client.answer(queue, PATIENCE_SECONDS)
        client.put("S.a")  # whose answer follows any that the leader gives to the read
        return [message.body for message in (first, *client.queues[queue])]

    def check(expected):
        wait_for(lambda: readers() == expected(), readers)
        for member in cluster.members:
            client = cluster.client(member)
            client.put("S.a")
            assert [answers(client) for _ in range(10)] == [[sent[1]]] * 10, member

    def reload(setting):
        for member in cluster.members:
            member.reload(member.base.replace("jetstream {", f"jetstream {{ replica_reads: {setting},") + accounts())

    check(lambda: [cluster.leader("S")])
    reload("true")
    check(lambda: cluster.members)
    cluster.kill_leader("S")
    cluster.revive()
    check(lambda: cluster.members)
    reload("false")
    check(lambda: [cluster.leader("S")])


def test_a_member_without_jetstream_serves_its_clients(new_cluster):
    cluster = new_cluster([{}, {}, {}, {"jetstream": None}])
    client = cluster.client(cluster.members[3])
    client.add_stream("S", allow_direct=True)
    assert cluster.peers("S") == cluster.members[:3]
    assert error_code(client.try_add_stream("X", 4)) == 10005
    client.add_consumer("S", "c")
    sent = client.fill("S", 3)
    client.ack(*client.pull("S", "c", 2))
    cluster.kill_leader("S")
    sent |= client.fill("S", 1)
    assert [message.body for message in client.pull("S", "c", 2)] == [sent[3], sent[4]]
    assert client.request("$JS.API.DIRECT.GET.S", {"seq": 1}).body == sent[1]
    assert client.api("INFO")["streams"] == 1
    assert cluster.members[3].get("/healthz").status == 200


def test_a_restricted_user_works_across_leaders_and_no_further(new_cluster):
    permissions = {"publish": ["OWN.>", "$JS.API.CONSUMER.MSG.NEXT.OWN.c", "$JS.ACK.OWN.>"], "subscribe": ["_INBOX.>"]}
    cluster = new_cluster(top=accounts(users=json.dumps({"user": "guest", "password": "guest",
                                                         "permissions": permissions})))
    app, guest = cluster.app, cluster.client(cluster.members[1], user="guest")
    for name in ("OWN", "LEDGER"):
        app.add_stream(name)
    app.add_consumer("OWN", "c")
    for sequence, member in enumerate(cluster.members, 1):
        cluster.lead_on("OWN", member)
        assert guest.put("OWN.a", member.name) == sequence
        message, = guest.pull("OWN", "c", 1)
        assert message.body == member.name.encode()
        guest.ack(message)
    forbidden = ["LEDGER.a", "$JS.API.STREAM.DELETE.LEDGER", "$JS.API.STREAM.LEADER.STEPDOWN.OWN",
                 "$JS.API.STREAM.RESCUE.OWN"]
    for subject in forbidden:
        guest.send(subject)
    guest.put("OWN.a")
    assert all(any(f'Permissions Violation for Publish to "{one}"' in error for error in guest.errors)
               for one in forbidden)
    assert app.put("LEDGER.a") == 1

    # Only the system account may change the cluster, whatever a user's permissions are.
    meta_leader = cluster.meta_leader()
    app.send("$JS.API.SERVER.REMOVE", {"peer": "n3"})
    app.send("$JS.API.META.LEADER.STEPDOWN")
    app.send("$JS.API.ACCOUNT.PURGE.APP")
    app.add_stream("LATER")
    assert app.api("STREAM.NAMES")["streams"] == ["LATER", "LEDGER", "OWN"]
    assert cluster.meta_leader() is meta_leader and meta_leader.json("/jsz")["meta_cluster"]["cluster_size"] == 3


@pytest.mark.parametrize("kind", ["acknowledgement", "direct get", "pull", "push"])
def test_no_stream_stores_what_another_server_sends_to_clients(three, kind):
    """Otherwise a reply or deliver subject would let a user write to a stream without permission."""
    app = three.app
    app.add_stream("OWN", allow_direct=True)
    app.add_stream("LEDGER")
    app.add_consumer("OWN", "c")
    app.put("OWN.a", "forged")
    three.lead_on("OWN", three.members[0])
    three.lead_on("LEDGER", three.members[1])
    # This subscriber shows when the message has arrived on the server that leads LEDGER.
    witness = three.client(three.members[1])
    sid = witness.subscribe("LEDGER.a")
    assert witness.once("$SYS.REQ.MARTLET.BARRIER").json()["complete"]
    if kind == "push":
        app.add_consumer("OWN", "push", deliver_subject="LEDGER.a")
    else:
        subject, body = {"acknowledgement": ("OWN.a", ""), "direct get": ("$JS.API.DIRECT.GET.OWN", {"seq": 1}),
                         "pull": ("$JS.API.CONSUMER.MSG.NEXT.OWN.c", "1")}[kind]
        app.publish(subject, body, reply="LEDGER.a")
    witness.next(sid)
    assert witness.put("LEDGER.b") == 1


def test_members_encrypt_with_keys_of_their_own(new_cluster):
    cluster = new_cluster([{"jetstream": f"key: {key}, cipher: {cipher}"}
                           for key, cipher in (("one", "aes"), ("two", "chachapoly"), ("three", "aes"))])
    app, stream = cluster.app, "classified"
    app.add_stream(stream, compression="s2", description="classified")
    app.add_consumer(stream, "classified")
    bodies = [b"classified %d " % number * 20_000 for number in range(40)]
    sent = {app.put(stream + ".a", body): body for body in bodies}
    app.ack(*app.pull(stream, "classified", 2))
    cluster.followers(stream)[0].wipe()
    cluster.revive()
    cluster.peers(stream)
    for member in cluster.members:
        member.kill()
    for member in cluster.members:
        assert [path for path in member.store.rglob("*") if path.is_file() and b"classified" in path.read_bytes()] == []
    cluster.revive()
    cluster.check_copies(stream, sent)
    assert app.pull(stream, "classified", 1)[0].sequence == 3


def wait_until_in_no_file(cluster, text):
    def is_gone():
        time.sleep(0.2)
        return not files_with(cluster.members, text)
    wait_for(is_gone, lambda: f"{text} leaves {files_with(cluster.members, text)}")


def test_a_first_key_leaves_nothing_plain_on_a_member(new_cluster):
    cluster = new_cluster()
    cluster.app.add_stream("classified", description="classified")
    sent = {cluster.app.put("classified.a", b"classified"): b"classified"}
    cluster.restart_in_turn()
    sent[cluster.app.put("classified.a", b"classified too")] = b"classified too"
    assert {"meta", "raft"} <= {path.relative_to(member.store / "martlet").parts[0].partition(".")[0]
                                for member in cluster.members for path in files_with(cluster.members, b"classified")
                                if path.is_relative_to(member.store)}
    for member in cluster.members:
        member.kill()
        member.configure(member.base.replace("max_file: 1GB", "max_file: 1GB, key: first") + accounts())
    cluster.revive()
    wait_until_in_no_file(cluster, b"classified")
    cluster.restart_all()
    cluster.check_copies("classified", sent)


def test_a_domain_has_both_prefixes(new_cluster):
    cluster = new_cluster(jetstream="domain: hub")
    client = cluster.client(prefix="$JS.hub.API.")
    client.add_stream("S")
    client.add_consumer("S", "c")
    for sequence, member in enumerate(cluster.members, 1):
        cluster.lead_on("S", member)
        assert client.try_put("S.a", member.name) | {"duplicate": False} == {
            "stream": "S", "domain": "hub", "seq": sequence, "duplicate": False}
        message, = client.pull("S", "c", 1)
        assert message.body == member.name.encode()
        client.ack(message)
    assert client.api("INFO")["domain"] == "hub"
    assert client.change("STREAM.LEADER.STEPDOWN.S")["success"]
    assert cluster.app.consumer("S", "c")["ack_floor"]["stream_seq"] == 3


def test_a_stream_among_a_thousand_idle_ones(new_cluster, full):
    """Without --full most of them are in memory, because making and deleting their files takes longest."""
    cluster = new_cluster()
    app = cluster.app
    idle = [f"IDLE{number}" for number in range(1000)]
    for at in range(0, len(idle), 50):
        storage = "file" if full or at < 100 else "memory"
        queues = [app.send("$JS.API.STREAM.CREATE." + name, {"name": name, "num_replicas": 3, "storage": storage})
                  for name in idle[at:at + 50]]
        assert [app.answer(queue, PATIENCE_SECONDS).json()["config"]["name"] for queue in queues] == idle[at:at + 50]
    app.add_stream("S")
    with cluster.load("S") as acked:
        cluster.kill_leader("S")
        cluster.revive()
    cluster.check_copies("S", acked)
    assert app.api("INFO")["streams"] == 1001
    assert [app.put(name) for name in idle[::20]] == [1] * 50


def test_parallel_writes_raise_the_format(new_cluster):
    cluster = new_cluster(jetstream="parallel_writes: true")
    cluster.app.add_stream("S")
    stored = cluster.app.fill("S", 20)
    cluster.restart_all()
    cluster.check_copies("S", stored)
    member = cluster.members[0]
    assert (member.store / "martlet/format").read_text() == "8\n"
