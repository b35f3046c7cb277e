"""The manual's recipe "Replacing a JetStream cluster", step by step."""
import os
import subprocess

import pytest

from harness import free_port, wait_for
from random_store import RELEASES, RandomStore, api, program, run_import, store_dir
from test_jetstream import STORE
from test_stream_moves import Mover


def pytest_generate_tests(metafunc):
    full = metafunc.config.getoption("--full")
    metafunc.parametrize("release", RELEASES if full else ["2.15"])
    metafunc.parametrize("seed", range(5 if full else 1))


def start_cluster(server, release):
    ports = {name: free_port() for name in "abc"}
    routes = ", ".join(f"nats://127.0.0.1:{port}" for port in ports.values())
    members = [server(command=program(release), config=f"""{STORE}
        server_name: {name}
        cluster {{ name: C, listen: "127.0.0.1:{port}", routes: [{routes}] }}""") for name, port in ports.items()]

    def leads_all(member):
        replicas = member.json("/jsz").get("meta_cluster", {}).get("replicas", [])
        return sum(replica["current"] and replica["name"] in ports for replica in replicas) == 2

    wait_for(lambda: any(leads_all(member) for member in members), "a leader")
    return members


def replicas_agree(members):
    states = {}
    for member in members:
        for stream in member.json("/jsz?consumers=true")["account_details"][0]["stream_detail"]:
            states.setdefault(stream["name"], set()).add((stream["state"]["last_seq"], stream["state"]["messages"]))
    return all(len(seen) == 1 for seen in states.values())


def groups(client):
    """For each stream, its number of replicas and how many of them are current."""
    found = {}
    for info in (client.ask("$JS.API.STREAM.LIST") or {}).get("streams") or []:
        group = info.get("cluster", {})
        current = sum(replica["current"] for replica in group.get("replicas", [])) + ("leader" in group)
        found[info["config"]["name"]] = (info["config"]["num_replicas"], 0 if "desired" in group else current)
    return found


def leader(member, stream):
    """From the monitoring port, because a request to a dead leader is not answered."""
    streams = member.json("/jsz?streams=true")["account_details"][0]["stream_detail"]
    return next(one["cluster"].get("leader") for one in streams if one["name"] == stream)


@pytest.mark.skipif("MARTLET_WITHOUT_REPLICATION" in os.environ, reason="the server is built without replication")
@pytest.mark.parametrize("importer_starts", ["first", pytest.param("last", marks=pytest.mark.known_failure(
    "a request gets two answers while a member joins and leaders change", match=r"^\[b'MSG', b'answers'"))])
def test_cluster_is_replaced(server, server_command, martlet, nats_cli, release, seed, importer_starts, tmp_path):
    def nats(member, *words):
        subprocess.run([*nats_cli, "-s", f"nats://127.0.0.1:{member.port}", *words, "--no-progress"], check=True,
                       timeout=60, env={**os.environ, "HOME": str(tmp_path)})

    members = start_cluster(server, release)
    store = RandomStore(release, seed, replicas=3)
    with Mover(members[0].port) as client:
        store.create(client)
        # Each of these streams and consumers is in the files of only one member.
        for number in range(3):
            api(client, f"STREAM.CREATE.R{number}", {"name": f"R{number}", "subjects": [f"R{number}.*"]})
            store.streams[f"R{number}"], store.last[f"R{number}"] = {}, 0
            api(client, f"CONSUMER.DURABLE.CREATE.CAPPED.r{number}", {"stream_name": "CAPPED", "config": {
                "durable_name": f"r{number}", "ack_policy": "explicit", "num_replicas": 1}})
        api(client, "STREAM.CREATE.CACHE", {"name": "CACHE", "num_replicas": 3})
        api(client, "CONSUMER.DURABLE.CREATE.CACHE.c", {"stream_name": "CACHE", "config": {
            "durable_name": "c", "ack_policy": "explicit", "num_replicas": 3}})
        client.ask("CACHE", b"x")
        store.change(client, 60)
        nats(members[0], "backup", "stream", "CACHE", str(tmp_path / "cache"))
        api(client, "STREAM.DELETE.CACHE")
        work = store.remaining_work(client)
        wait_for(lambda: replicas_agree(members), "equal replicas")
        messages = store.messages(client)
        counts = {name: (count, count) for name, (count, _) in groups(client).items()}
    for member in members:
        member.end(30)

    alone = run_import(martlet, store_dir(members[1]), "--into", str(tmp_path / "alone"))
    assert alone.returncode == 2 and "name their directories too" in alone.stdout, alone
    assert "Replacing a JetStream cluster" in alone.stdout
    with Mover(server("-js", "-sd", tmp_path / "alone").port) as client:
        assert api(client, "CONSUMER.NAMES.EVENTS")["consumers"] == ["all", "one"]
        info = api(client, "STREAM.INFO.EVENTS")
        assert (info["state"]["messages"], info["config"]["num_replicas"]) == (len(messages["EVENTS"][1]), 1)

    done = run_import(martlet, "--keep-replicas", *map(store_dir, members))
    assert done.returncode in (0, 2) and "name their directories too" not in done.stdout, done
    assert "has one now" not in done.stdout and "2 consumers, 3 replicas" in done.stdout
    for member in members:
        member.command = server_command
        if member is not members[0]:
            with pytest.raises(RuntimeError, match="Replacing a JetStream cluster"):
                member.start()
            os.rename(os.path.join(store_dir(member), "jetstream"), os.path.join(member.dir, "before"))
    for member in members if importer_starts == "first" else members[::-1]:
        if member is members[0] and importer_starts == "last":
            wait_for(lambda: "JetStream waits for its cluster" in members[1].log(), "the others wait for it")
        member.start()
    with Mover(members[2].port) as client:
        wait_for(lambda: groups(client) == counts, lambda: f"{counts}, not {groups(client)}")
    for member in members:
        with Mover(member.port) as client:
            assert store.messages(client) == messages
    nats(members[0], "backup", "restore", "stream", str(tmp_path / "cache"))

    # With an inbox of its own: the next leader answers the last request again if the kill takes its receipt along.
    with Mover(members[2].port, b"before_kill") as client:
        wait_for(lambda: groups(client)["CACHE"] == (3, 3), lambda: groups(client))
    # The other members must now have all that was replicated.
    with Mover(members[2].port) as client:
        members[0].kill()
        for name in ("R0", "R1", "R2"):
            del store.streams[name], messages[name]
        for name in [*messages, "CACHE"]:
            wait_for(lambda name=name: leader(members[2], name) in ("b", "c"), f"a new leader of {name}")
        assert store.messages(client) == messages
        assert api(client, "CONSUMER.INFO.CACHE.c")["num_pending"] == 1
        assert api(client, "CONSUMER.NAMES.CAPPED")["consumers"] == ["r0", "r1", "r2"]
        assert api(client, "CONSUMER.INFO.JOBS.worker")["config"]["num_replicas"] == 3
        found = store.remaining_work(client)
    assert {name: sorted(left) for name, left in found.items()} == {name: sorted(left) for name, left in work.items()}
