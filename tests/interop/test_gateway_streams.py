"""Real clients use the JetStream of another region, and nats-servers keep theirs together through Martlets."""
import subprocess

import pytest

from harness import wait_for
from region_streams import Visitor, only_in, sharing, start
from superclusters import Stage
from test_stream_clients import SEEN, UNABLE


@pytest.fixture
def stage(request):
    with Stage(request) as one:
        yield one


@pytest.mark.parametrize("name", ["cli", "go"])
@pytest.mark.parametrize(("mix", "regions", "domain"), [
    ("MM-MM", ("east", "west"), ["west"]),
    ("MM-NN", ("east", "west"), ["west"]),
    ("NN-MM", ("east", "west"), ["west"]),
    ("MM-M", ("west",), []),
    ("MM-NN", ("west",), []),
], ids=str)
def test_clients_use_another_region(stage, built_client, name, mix, regions, domain):
    argv = built_client(name).streams_argv()
    east, west = start(stage, mix, only_in(*regions), entries=1).regions
    output = subprocess.run([*argv, f"nats://a:p@127.0.0.1:{east[-1].port}", *domain], check=True, text=True,
                            stdout=subprocess.PIPE, timeout=120).stdout
    assert "fetch failed" not in output, output
    unable = ("bench",) if domain else UNABLE[name]
    assert output.splitlines() == [f"{step} {seen}" for step, seen in SEEN.items() if step not in unable]
    assert {"KV_K", "OBJ_O", "S"} <= set(Visitor(west[0]).names())
    assert not domain or Visitor(east[0]).names() == []


@pytest.mark.parametrize(("mix", "regions", "domain"), [
    ("MM-M", ("east", "west"), ["west"]), ("MM-NN", ("east", "west"), ["west"]), ("MM-M", ("west",), [])], ids=str)
def test_nats_py_reads_the_numbers_in_an_ack_subject_of_another_region(stage, built_client, mix, regions, domain):
    python, main = built_client("python").argv()
    east, west = start(stage, mix, only_in(*regions), entries=1).regions
    home = Visitor(west[0])
    home.add_stream("KV_K", "$KV.K.>", max_msgs_per_subject=1, allow_direct=True)
    for key in "ab":
        home.put("$KV.K." + key)
    output = subprocess.run([python, main.with_name("watch.py"), f"nats://a:p@127.0.0.1:{east[-1].port}", *domain],
                            check=True, text=True, stdout=subprocess.PIPE, timeout=60).stdout
    assert output == "a b\n"


@pytest.mark.parametrize("name", ["cli", "go"])
def test_clients_of_a_cluster_without_streams_need_no_domain(stage, built_client, name):
    south = start(stage, "M-M-M-M", sharing()).servers[-1]
    Visitor(south).add_stream("FIRST", "first")
    output = subprocess.run([*built_client(name).streams_argv(), f"nats://a:p@127.0.0.1:{south.port}"], check=True,
                            text=True, stdout=subprocess.PIPE, timeout=120).stdout
    assert output.splitlines() == [f"{step} {seen}" for step, seen in SEEN.items() if step not in UNABLE[name]]


def test_the_raft_of_nats_servers_passes_through_martlets(stage):
    """Only the first server of each region has inbound links, and that is a Martlet without JetStream."""
    top = only_in("store")
    world = stage.supercluster("MNN-MNN", entries=1,
                               each=lambda name: {"top": top("none" if name.endswith("1") else "store")})
    east, west = world.regions

    def leads_all(server):
        replicas = server.json("/jsz").get("meta_cluster", {}).get("replicas") or []
        return sum(replica["current"] for replica in replicas) == 3

    wait_for(lambda: any(map(leads_all, east[1:] + west[1:])), "one meta group of four")
    for server in east[0], east[1]:
        name, client = server.name, Visitor(server)
        assert client.add_stream(name, name, placement={"cluster": "west"}, num_replicas=2)["cluster"]["name"] == "west"
        client.add_consumer(name, "c")
        client.put(name)
        client.insist(client.pull(name, "c").reply, b"+ACK")
        assert client.progress(name, "c") == (1, 1, 0)
        client.add_stream("of-" + name, mirror={"name": name}, placement={"cluster": "east"})
        client.wait_for_count("of-" + name, 1)
