"""Servers that list only a seed: the order of their starts decides nothing, and an emptied seed waits."""
import contextlib
import itertools
import signal
import subprocess
import time

import pytest

from harness import PATIENCE_SECONDS, free_port, wait_for
from replicated import Member, accounts, working_routes
from roaming_client import Unanswered, error_code, persist

ALONE = "this store is empty, and its routes lead only to this server"


def kinds(member):
    return [one["kind"] for one in member.json("/diagz")["diagnoses"]]


def refuses_streams(cluster, member):
    with contextlib.closing(cluster.client(member)) as client:
        answer = persist(lambda: client.once("$JS.API.STREAM.CREATE.S", {"name": "S", "subjects": ["S.>"]}))
        return error_code(answer.json()) == 10008


def is_replicated(member):
    return "the replicated cluster" in member.log()


@pytest.mark.parametrize("order", ["".join(one) for one in itertools.permutations("012") if one < one[::-1]])
def test_an_application_starts_before_the_third_server(new_cluster, order):
    cluster = new_cluster(from_seed=True, started=False)
    seed, nodes = cluster.members[0], [cluster.members[int(number)] for number in order]
    for member in nodes[:2]:
        member.start()
    app = cluster.client(seed)
    sent = {}
    if seed.alive():
        app.add_stream("EARLY", 1)
        app.add_consumer("EARLY", "c")
        sent = app.fill("EARLY", 3)
        app.ack(*app.pull("EARLY", "c", 1))
    cluster.revive()
    wait_for(lambda: all(map(is_replicated, nodes)), "all are members")
    if sent:
        cluster.app.update("EARLY", num_replicas=3)
        cluster.check_copies("EARLY", sent)
        assert cluster.app.pull("EARLY", "c", 1)[0].sequence == 2
    seed.kill()
    cluster.meta_leader()
    cluster.app.add_stream("LATER", 2)


def test_two_servers_that_wake_together_have_one_holder(new_cluster):
    cluster = new_cluster(from_seed=True, started=False)
    pair = cluster.members[:2]
    for member in pair:
        member.start()
    clients = [cluster.client(member) for member in pair]
    for client in clients:
        persist(client.flush)
    wait_for(lambda: all(working_routes(member) for member in pair), "their routes")
    for member in pair:
        member.signal(signal.SIGSTOP)
    time.sleep(2.1)  # each has waited long enough for another holder
    for member in pair:
        member.signal(signal.SIGCONT)
    for _ in range(200):
        for client in clients:
            client.send("$JS.API.STREAM.CREATE.S", {"name": "S", "subjects": ["S.>"]})
    cluster.app.add_stream("S", 1)
    cluster.app.add_consumer("S", "c")
    assert sum("S" in member.streams() for member in pair) == 1


def test_a_new_holder_remembers_that_it_is_one(new_cluster):
    cluster = new_cluster(from_seed=True, started=False)
    pair = cluster.members[:2]
    for member in pair:
        member.start()
    cluster.app.add_stream("S", 1)
    sent = cluster.app.fill("S", 3)
    holder = next(member for member in pair if member.streams())
    wait_for(lambda: len(list(holder.store.glob("martlet/incarnations.*"))) == 2, "its first incarnation")
    holder.kill()
    cluster.revive()
    wait_for(lambda: all(map(is_replicated, cluster.members)), "all are members")
    cluster.check_copy("S", sent)


def test_a_store_that_brings_its_streams_converts_only_on_request(new_cluster):
    cluster = new_cluster(from_seed=True, started=False)
    seed = cluster.members[0]
    seed.configure('listen: 127.0.0.1:-1\njetstream { store_dir: "{dir}/store" }\n' + accounts())
    seed.start()
    cluster.client(seed).add_stream("S", 1)
    seed.end()
    seed.configure(seed.base + accounts())
    cluster.revive()
    sent = cluster.app.fill("S", 3)
    assert [member.json("/healthz").get("jetstream_server") for member in cluster.members] == [None, "n1", "n1"]

    seed.kill()
    for guest in cluster.members[1:]:
        guest.wait_for_log("JetStream waits for server n1")
        assert "waits for server n1" in guest.get("/healthz").body and "streams_waiting" in kinds(guest)
        assert guest.get("/healthz?js-enabled-only=true").status == 200
    cluster.revive()
    assert not any(map(is_replicated, cluster.members))
    cluster.app.update("S", num_replicas=3)
    cluster.check_copies("S", sent)


@pytest.mark.parametrize("plain_stays_up", [False, True])
def test_an_emptied_seed_waits_for_its_cluster(new_cluster, plain_stays_up):
    cluster = new_cluster([{}, {}, {}, {"jetstream": None}], from_seed=True)
    seed = cluster.members[0]
    cluster.app.add_stream("S")
    sent = cluster.app.fill("S", 3)
    cluster.peers("S")
    for member in cluster.members[:3 if plain_stays_up else 4]:
        member.kill()
    seed.wipe()
    seed.start()
    seed.wait_for_log("no member of the replicated cluster that n4 remembers" if plain_stays_up else ALONE)
    assert seed.get("/healthz").status == 503 and "streams_waiting" in kinds(seed)
    assert refuses_streams(cluster, seed)
    with pytest.raises(Unanswered):
        cluster.client(seed).once("S.a", b"stranded")
    cluster.revive()
    cluster.check_copies("S", sent | cluster.app.fill("S", 1))


@pytest.mark.parametrize("block", ['gateway {{ name: C, listen: "127.0.0.1:{port}" }}',
                                   'leafnodes {{ remotes: [{{url: "nats://127.0.0.1:{port}", account: APP}}] }}'],
                         ids=["gateway", "leaf"])
def test_a_cluster_of_one_with_other_links_does_not_wait(member_command, block):
    port = free_port()
    with Member(member_command, "n1", port, [port], top=accounts() + block.format(port=free_port())) as one:
        one.wait_ready()
        wait_for(lambda: one.get("/healthz").status == 200, one.log)
        assert ALONE not in one.log()


def test_a_missing_server_name_is_reported(server, server_command, tmp_path):
    config = 'jetstream { store_dir: "{dir}" }\ncluster { name: C, listen: "127.0.0.1:-1" }\nhttp: "127.0.0.1:-1"\n'
    file = tmp_path / "server.conf"
    for name, is_reported in ("", True), ("server_name: a\n", False):
        file.write_text(name + config.replace("{dir}", str(tmp_path)))
        checked = subprocess.run([*server_command, "-t", "-c", file], capture_output=True, text=True,
                                 timeout=PATIENCE_SECONDS, check=True)
        assert ("server_name is not set" in checked.stderr) == is_reported
        assert ("server_name" in kinds(server(config=name + config))) == is_reported
