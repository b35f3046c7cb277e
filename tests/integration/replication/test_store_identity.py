"""Stores that are emptied, copied, moved or brought back: the cluster keeps one history."""
import os
import re
import shutil

import pytest

from harness import free_port, wait_for
from replicated import Member, accounts


def route_ports(member):
    return [int(port) for port in re.findall(r"nats://127.0.0.1:(\d+)", member.base)]


def move_store(member):
    """To another directory under the same path, as a restore of the volume does."""
    member.store.rename(member.dir + "/before")
    shutil.copytree(member.dir + "/before", member.store)


@pytest.mark.parametrize("keeper_stays_up", [False, True])
def test_a_wiped_majority_gets_its_streams_from_the_last_member(new_cluster, keeper_stays_up):
    cluster = new_cluster()
    app = cluster.app
    app.add_stream("S")
    app.add_consumer("S", "c")
    keeper, *wiped = cluster.members
    cluster.lead_on("S", keeper)
    sent = app.fill("S", 10)
    app.ack(*app.pull("S", "c", 3))
    if not keeper_stays_up:
        keeper.kill()
    for member in wiped:
        member.wipe()
    for member in wiped:
        member.start()
    if not keeper_stays_up:
        for member in wiped:
            member.wait_for_log(f"no answer from 127.0.0.1:{route_ports(keeper)[0]}. A new cluster needs all")
            assert member.get("/healthz").status == 503
    cluster.revive()
    cluster.check_copies("S", sent | app.fill("S", 1))
    assert app.pull("S", "c", 1)[0].sequence == 4


def test_a_store_that_returns_after_a_rescue_keeps_what_only_it_has(new_cluster, server):
    cluster = new_cluster()
    keeper, first, second = cluster.members
    cluster.app.add_stream("S")
    cluster.lead_on("S", keeper)
    early = cluster.app.fill("S", 3)
    keeper.kill()
    late = cluster.app.fill("S", 3)
    first.kill()
    first.store.rename(first.dir + "/unmounted")
    second.wipe()
    cluster.revive()
    cluster.check_copies("S", early)

    first.wipe()
    os.rename(first.dir + "/unmounted", first.store)
    first.start()
    first.wait_for_log("up to sequence 6 are now in martlet/replaced/")
    cluster.wait_until_healthy()
    cluster.check_copies("S", early)

    single = server(config='jetstream { store_dir: "{dir}" }\n' + accounts())
    single.end()
    shutil.copytree(first.store / "martlet/replaced", single.dir + "/martlet/streams", dirs_exist_ok=True)
    single.start()
    assert cluster.client(single).messages("S") == early | late


@pytest.mark.parametrize("name, why", [("n4", 'it belongs to server "n1"'), ("n1", "another server is running")])
def test_a_copy_of_a_store_is_not_served(new_cluster, member_command, name, why):
    cluster = new_cluster([{"tags": ["first"]}, {}, {}])
    original = cluster.members[0]
    cluster.app.add_stream("ONE", 1, placement={"tags": ["first"]})
    sent = cluster.app.fill("ONE", 3)
    with Member(member_command, name, free_port(), [], jetstream=None) as clone:
        clone.kill()
        original.end()
        shutil.copytree(original.store, clone.store)
        cluster.revive()
        routes = [f"nats://127.0.0.1:{port}" for port in route_ports(original)]
        clone.configure(clone.base.replace("routes: []", f"routes: {routes}") +
                        'jetstream { store_dir: "{dir}/store" }\n' + accounts())
        clone.start()
        clone.wait_for_log("This store is not served, because " + why)
        assert clone.upgrade().returncode == 0
        wait_for(lambda: "This store is not served" in clone.get("/healthz").body, "the reason")
        sent |= cluster.client(cluster.members[1]).fill("ONE", 3)
        original.end()
        original.start()
        wait_for(lambda: original.get("/healthz").status == 200, "the original is healthy")
        sent |= cluster.app.fill("ONE", 3)
        assert clone.get("/healthz").status == 503 and not clone.streams()
    assert list(sent) == list(range(1, 10))
    cluster.check_copy("ONE", sent)


def test_stores_move_to_other_volumes(new_cluster):
    cluster = new_cluster()
    cluster.app.add_stream("S")
    sent = cluster.app.fill("S", 3)
    for member in cluster.members:
        member.end()
        move_store(member)
    first = cluster.members[0]
    first.start()
    first.wait_for_log("it was moved or copied")
    assert not first.streams()
    cluster.revive()
    cluster.check_copies("S", sent)
    for member in cluster.members:
        member.end()
    first.start()
    wait_for(lambda: "S" in first.streams(), "it needs no second confirmation")


def test_an_upgrade_does_not_make_the_default_store_look_moved(server, member_command, tmp_path):
    one = server("-js", command=member_command, env={"TMPDIR": str(tmp_path)},
                 config='server_name: a\ncluster { name: C, listen: "127.0.0.1:-1" }')
    owner = tmp_path / "nats/martlet/owner"
    before = owner.read_text()
    assert one.upgrade().returncode == 0
    assert owner.read_text() == before


def test_a_server_is_renamed_as_the_log_says(new_cluster):
    cluster = new_cluster()
    cluster.app.add_stream("S")
    sent = cluster.app.fill("S", 3)
    member = cluster.members[2]
    member.end()
    member.rename("new")
    member.start()
    member.wait_for_log("This store is not served")
    sent |= cluster.client(member).fill("S", 3)
    member.end()
    os.remove(re.search(r"remove (\S+) and start again", member.log())[1])
    cluster.revive()
    cluster.check_copies("S", sent)


def test_the_minority_of_a_split_cluster_is_read_as_the_log_says(new_cluster):
    old, new = new_cluster(), new_cluster()
    keeper = old.members[0]
    for cluster in old, new:
        cluster.app.add_stream("S")
    old.lead_on("S", keeper)
    sent = {cluster: cluster.app.fill("S", 3) for cluster in (old, new)}
    for member in new.members[0], *old.others(keeper):
        member.kill()
    keeper.reload(re.sub(r"routes: \[.*\]", re.search(r"routes: \[.*\]", new.members[1].base)[0], keeper.base) +
                  accounts())
    for member in keeper, *new.running():
        member.wait_for_log("first needs $JS.API.META.RESCUE and $JS.API.STREAM.RESCUE.NAME")
    wait_for(lambda: "error" not in old.system.try_api("META.RESCUE"), "the rescue of the meta group")
    wait_for(lambda: "error" not in old.app.try_api("STREAM.RESCUE.S"), "the rescue of the stream")
    for cluster in old, new:
        cluster.check_copy("S", sent[cluster])
