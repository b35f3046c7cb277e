"""What a StatefulSet does to a cluster: it shrinks, grows, replaces volumes, and stops all pods at once."""
import contextlib
import json
import re
import shutil
import subprocess

import pytest

from backups import back_up, restore
from harness import PATIENCE_SECONDS, free_port, wait_for
from mqtt_wire import Device
from replicated import Member, accounts
from roaming_client import error_code

NOT_FOUND = {"code": 404, "err_code": 10059, "description": "stream not found"}
# The startup, readiness and liveness probes of the Helm chart.
PROBES = ("/healthz", "/healthz?js-server-only=true", "/healthz?js-enabled-only=true")


def wait_until_lost(app, stream):
    wait_for(lambda: app.try_api("STREAM.INFO." + stream).get("error") == NOT_FOUND, f"{stream} is not found")


def test_five_pods_become_three_and_five_again(new_cluster):
    cluster = new_cluster([{}, {}, {"tags": ["three"]}, *[{"tags": ["three", "two"]}] * 2])
    app, keeper, leavers = cluster.app, cluster.members[2], cluster.members[3:]
    sent = {}
    for name, replicas in {"ONE": 1, "WAITS": 1, "TWO": 2, "S": 2, "THREE": 3}.items():
        app.add_stream(name, replicas, placement={"tags": ["three" if replicas == 3 else "two"]})
        app.update(name, placement=None)
        sent[name] = app.fill(name, 3)
    backup, chunks = back_up(app, "S")
    app.put("S.later")
    cluster.check_copies("THREE", sent["THREE"])  # a member without messages would set nothing aside
    cluster.lead_on("THREE", keeper)
    for member in leavers:
        member.kill()
    for member in leavers:
        cluster.meta_leader()
        cluster.system.change("SERVER.REMOVE", peer=member.name)
    for name in ("ONE", "WAITS", "TWO", "S"):
        wait_until_lost(app, name)
    listed = {one["name"] for one in app.api("STREAM.INFO.THREE")["cluster"]["replicas"]}
    assert keeper.name in listed and not listed & {member.name for member in leavers}
    assert "error" in restore(app, backup, [])
    wait_until_lost(app, "S")
    assert restore(app, backup, chunks)["state"]["messages"] == 3
    assert error_code(app.try_api("STREAM.RESTORE.S", config=backup["config"], state={})) == 10130

    # Only the server that holds the rest of a stream fails its probe.
    wait_for(lambda: "send $JS.API.STREAM.RESCUE.THREE in its account" in keeper.get("/healthz").body, "the cure")
    first = cluster.members[0]
    first.end()
    first.start()
    wait_for(lambda: all(one.get("/healthz").status == 200 for one in cluster.members[:2]), "the other probes")
    app.change_when_accepted("STREAM.RESCUE.THREE")
    cluster.wait_until_healthy()
    for name, replicas in {"ONE": 1, "TWO": 2}.items():
        assert app.add_stream(name, replicas)["state"]["messages"] == 0
        sent[name] = app.fill(name, 1)

    # One returns on its volume, and one on a copy of it.
    leavers[0].store.rename(leavers[0].dir + "/before")
    shutil.copytree(leavers[0].dir + "/before", leavers[0].store)
    cluster.revive()
    wait_for(lambda: sum(len(list(one.store.glob("martlet/replaced/*"))) for one in leavers) == 7, "the former copies")
    for name, messages in sent.items():
        cluster.check_copy(name, messages | app.fill(name, 1))


@pytest.mark.parametrize("declared", [False, True])
def test_a_store_that_knows_of_its_removal_does_not_serve_alone(new_cluster, declared):
    cluster = new_cluster([{"tags": ["stays"]}, {}, {"tags": ["leaves"]}])
    app, keeper, leaver = cluster.app, cluster.members[0], cluster.members[2]
    app.add_stream("KEPT", 1, placement={"tags": ["stays"]})
    app.add_stream("S", 1, placement={"tags": ["leaves"]})
    sent = app.fill("S", 3)
    cluster.system.change("SERVER.REMOVE", peer=leaver.name)
    # Only the leaver can confirm this, after it has heard of its removal.
    app.update("S", description="fits no other server")
    leaver.end()
    wait_until_lost(app, "S")
    if declared:
        app.add_stream("S", 1)
        sent = {}
    for member in cluster.running():
        member.end()

    leaver.start()
    # Each request waits for a leader, and two outlast the time after which another store would serve.
    for _ in range(2):
        assert error_code(cluster.client(leaver).once("$JS.API.STREAM.MSG.GET.S", {"seq": 1}).json()) == 10008
    leaver.end()
    keeper.start()
    assert app.put("KEPT.a") == 1
    cluster.revive()
    cluster.check_copy("S", sent | app.fill("S", 1))


def test_a_rolling_update_without_volumes(new_cluster):
    cluster = new_cluster(top=accounts() + "mqtt { listen: 127.0.0.1:-1, stream_replicas: 1 }\n")
    app = cluster.app

    def declare_and_use():
        app.add_stream("ONE", 1)
        app.add_stream("KV_b", 1, subjects=["$KV.b.>"], max_msgs_per_subject=1, allow_direct=True)
        assert error_code(app.try_api("CONSUMER.INFO.ONE.c")) == 10014
        app.add_consumer("ONE", "c")
        assert app.put("ONE.a") == app.pull("ONE", "c", 1)[0].sequence == app.put("$KV.b.key", "value") == 1
        assert app.request("$JS.API.DIRECT.GET.KV_b.$KV.b.key").body == b"value"

    def use_mqtt(name):
        with contextlib.closing(Device(cluster.members[0])) as device:
            assert device.connect(name, clean=False, user="app", password="app") == 0
            device.subscribe(name, 2)
            device.publish(name, b"on", 2, retain=True)
            assert device.message().payload == b"on"

    app.add_stream("THREE")
    app.add_stream("LOSSES", subjects=["$JS.EVENT.ADVISORY.STREAM.DATA_LOST.ONE"])
    sent = app.fill("THREE", 3)
    declare_and_use()
    use_mqtt("before")
    for member in cluster.members:
        member.end()
        member.wipe()
        cluster.revive()
        cluster.peers("THREE")
        cluster.peers("LOSSES")
        use_mqtt("after-" + member.name)
    for name in ("ONE", "KV_b"):
        wait_until_lost(app, name)
    declare_and_use()
    app.wait_for_count("LOSSES", 1)
    assert any("[ERR] JetStream stream 'APP > ONE' was declared again" in one.log() for one in cluster.members)
    cluster.check_copy("THREE", sent)


def test_all_pods_stop_and_return_under_another_cluster_name(new_cluster):
    cluster = new_cluster()
    cluster.app.add_stream("ONE", 1)
    sent = cluster.app.fill("ONE", 3)
    cluster.app.add_stream("S")
    cluster.app.add_consumer("S", "c")
    followers, leader = cluster.followers("S"), cluster.leader("S")
    worker = cluster.client(leader)
    pull = worker.send("$JS.API.CONSUMER.MSG.NEXT.S.c", "1")
    wait_for(lambda: worker.consumer("S", "c")["num_waiting"] == 1, "the pull waits")
    for member in (*followers, leader):
        member.process.terminate()
    assert worker.next(pull).status == "409 Server Shutdown"
    for member in cluster.members:
        member.wait()
        member.configure(member.base.replace("name: C,", "name: D,") + accounts())
    cluster.revive()
    assert cluster.app.update("ONE", num_replicas=3)["cluster"]["name"] == "D"
    cluster.check_copies("ONE", sent)


def test_the_only_peer_of_a_cluster_without_replicas_stays(new_cluster):
    cluster = new_cluster([{}, {"jetstream": None}])
    cluster.app.add_stream("S", 1)
    for stream, peer, code in (("S", "n1", 10075), ("S", "n2", 10010), ("T", "n1", 10010), ("S", "", 10010)):
        assert error_code(cluster.app.try_api("STREAM.PEER.REMOVE." + stream, peer=peer)) == code
    assert cluster.app.put("S.a") == 1


def test_the_steps_of_the_manual(new_cluster, member_command, server_command):
    """docs/kubernetes.md, with this test in the place of the kubelet and the reloader."""
    top = accounts() + 'pid_file: "{dir}/nats.pid"\n'
    cluster = new_cluster(top=top)
    app, pods = cluster.app, cluster.members
    ports = [pod.json("/varz")["cluster"]["cluster_port"] for pod in pods] + [free_port(), free_port()]

    def reconfigure(pattern, replacement):
        for pod in pods:
            pod.base, count = re.subn(pattern, replacement, pod.base)
            assert count == 1
            pod.reload(pod.base + top)

    def list_routes(count):
        reconfigure(r"routes: \[.*\]", "routes: " + json.dumps([f"nats://127.0.0.1:{port}" for port in ports[:count]]))

    def wait_for_meta_group(size):
        wait_for(lambda: all(pod.json("/jsz")["meta_cluster"]["cluster_size"] == size for pod in pods[:size]),
                 f"a meta group of {size}")

    def wait_for_probes(pod, probes=PROBES):
        wait_for(lambda: all(pod.get(path).status == 200 for path in probes), f"the probes of {pod}")

    def delete(pod):
        subprocess.run([*server_command, f"-sl=ldm={pod.dir}/nats.pid"], check=True, timeout=PATIENCE_SECONDS)
        pod.wait_for_log("Entering lame duck mode")
        pod.process.terminate()
        app.close()  # lame duck mode would wait for these
        cluster.system.close()
        assert pod.wait() == 0

    app.add_stream("ORDERS")
    sent = app.fill("ORDERS", 3)

    # Scale up. ONE has its only replica on a server that will leave.
    list_routes(5)
    for number in (4, 5):
        pods.append(Member(member_command, f"n{number}", ports[number - 1], ports, tags=["new"], top=top))
        pods[-1].wait_ready()
    cluster.wait_until_healthy()
    wait_for_meta_group(5)
    app.update("ORDERS", num_replicas=5)
    assert cluster.peers("ORDERS") == pods
    app.add_stream("ONE", 1, placement={"tags": ["new"]})
    app.update("ONE", placement=None)
    single = app.fill("ONE", 3)

    # Scale down. A failed liveness probe would restart a removed server, which would then join again.
    app.update("ORDERS", num_replicas=3)
    cluster.peers("ORDERS")
    for size in (4, 3):
        cluster.system.change("SERVER.REMOVE", peer=pods[-1].name)
        wait_for_meta_group(size)
        wait_for_probes(pods[-1], PROBES[1:])
        list_routes(size)
        delete(pods[-1])
        pods.pop().stop()

    # Replace a volume, and enlarge all.
    assert not cluster.leader("ONE").json("/diagz")["can_stop"]
    app.update("ONE", num_replicas=3)
    cluster.peers("ONE")
    wait_for(lambda: pods[1].json("/diagz")["can_stop"], "it can stop")
    delete(pods[1])
    pods[1].wipe()
    pods[1].start()
    wait_for_probes(pods[1])
    reconfigure("max_file: 1GB", "max_file: 2Gi")
    wait_for(lambda: all(pod.json("/jsz")["config"]["max_storage"] == 2 << 30 for pod in pods), "the new limit")

    # Update. Only the probes hold the next pod back.
    for pod in reversed(pods):
        delete(pod)
        sent |= app.fill("ORDERS", 1)
        pod.start()
        wait_for_probes(pod)
    cluster.check_copies("ORDERS", sent)
    cluster.check_copies("ONE", single)
