"""Stores that are emptied, copied, moved or brought back: the cluster keeps one history."""
import contextlib
import os
import re
import shutil
import signal
import subprocess

import pytest

from harness import free_port, wait_for
from replicated import Member, accounts
from roaming_client import Unanswered

OUTDATED = "This store is not served, because another server is running on a copy of it, or has gone on from one"
STORE = 'jetstream { store_dir: "{dir}/store" }\n'


def route_ports(member):
    return [int(port) for port in re.findall(r"nats://127.0.0.1:(\d+)", member.base)]


def move_store(member):
    """To another directory under the same path, as a restore of the volume does."""
    member.store.rename(member.dir + "/before")
    shutil.copytree(member.dir + "/before", member.store)


def with_routes(member, ports):
    return re.sub(r"routes: \[.*\]", f"routes: {[f'nats://127.0.0.1:{port}' for port in ports]}", member.base)


def disguise_move(member):
    """Makes the store look as if it had last run where it is, as on a clone with the same host name and machine id."""
    owner = member.store / "martlet/owner"
    owner.write_text(re.sub(r" \d+\n", f" {owner.parent.stat().st_ino}\n", owner.read_text(), count=1))


def remove_owner(member):
    """How 0.3.0 told operators to confirm a store."""
    member.end()
    (member.store / "martlet/owner").unlink()
    member.start()


def check_refused(cluster, member, subject):
    member.wait_for_log(OUTDATED)
    assert OUTDATED in member.get("/healthz").body and not member.streams()
    if not member.json("/routez")["routes"]:
        with pytest.raises(Unanswered, match="no responders"):
            cluster.client(member).once(subject, b"refused")


def with_own_stream(new_cluster):
    """A cluster whose first member has the only replica of ONE, and one of S."""
    cluster = new_cluster([{"tags": ["first"]}, {}, {}])
    cluster.app.add_stream("ONE", 1, placement={"tags": ["first"]})
    cluster.app.add_stream("S")
    return cluster, {name: cluster.app.fill(name, 3) for name in ("ONE", "S")}


def fill_and_check(cluster, sent):
    for name in sent:
        sent[name] |= cluster.app.fill(name, 3)
        assert list(sent[name]) == list(range(1, len(sent[name]) + 1))
        cluster.check_copy(name, sent[name])


@pytest.fixture
def twin(member_command):
    """Makes a stopped server with the name, the routes and a copy of the store of another. It stops both, so it
    comes before new_cluster in the arguments of a test."""
    with contextlib.ExitStack() as stack:
        def make(original, looks_moved=True):
            copy = stack.enter_context(Member(member_command, original.name, free_port(), [], jetstream=None,
                                              tags=["first"]))
            stack.enter_context(original)
            copy.kill()
            shutil.copytree(original.store, copy.store)
            copy.base, copy.has_jetstream = with_routes(copy, route_ports(original)) + STORE, True
            copy.configure(copy.base + accounts())
            if not looks_moved:
                disguise_move(copy)
            return copy
        yield make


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


@pytest.mark.parametrize("looks_moved", [True, False])
def test_an_original_that_returns_after_its_copy_serves_nothing(twin, new_cluster, looks_moved):
    cluster, sent = with_own_stream(new_cluster)
    original = cluster.members[0]
    original.kill()
    copy = cluster.members[0] = twin(original, looks_moved)
    cluster.revive()
    fill_and_check(cluster, sent)
    for member in cluster.members:
        member.kill()
    for member in cluster.members[1:]:
        member.start()

    original.start()
    early = cluster.client(original)
    answers = early.send("ONE.x", b"a second history")
    check_refused(cluster, original, "ONE.x")
    with pytest.raises(Unanswered):
        early.answer(answers, 0.1)
    assert original.upgrade().returncode == 0
    assert OUTDATED in original.get("/healthz").body
    original.end()
    copy.start()
    cluster.wait_until_healthy()
    fill_and_check(cluster, sent)


def test_an_original_that_was_cut_off_stops_when_it_hears_of_its_copy(twin, new_cluster):
    cluster, sent = with_own_stream(new_cluster)
    original, *others = cluster.members
    original.signal(signal.SIGSTOP)
    try:
        copy = cluster.members[0] = twin(original, looks_moved=False)
        copy.start()
        wait_for(lambda: copy.get("/healthz").status == 200, copy.log)
    finally:
        original.signal(signal.SIGCONT)
    check_refused(cluster, original, "ONE.x")
    cluster.app.close()  # servers of one name have no route, so a client of the original cannot reach the copy
    fill_and_check(cluster, sent)
    assert original.upgrade().returncode == 0
    assert OUTDATED in original.get("/healthz").body

    # Alone it remembers, and its clients learn why.
    for member in original, copy, *others:
        member.end()
    original.start()
    check_refused(cluster, original, "ONE.x")
    client = cluster.client(original)
    error = wait_for(lambda: api_error(client), "an error of JetStream")
    assert (error["code"], error["err_code"]) == (503, 10008) and "a copy of it" in error["description"]


def api_error(client):
    with contextlib.suppress(Unanswered):
        return client.once("$JS.API.STREAM.INFO.S").json().get("error")
    return None


def test_a_copy_on_an_identical_host_leaves_the_original_alone(twin, new_cluster):
    cluster, sent = with_own_stream(new_cluster)
    original = cluster.members[0]
    original.signal(signal.SIGSTOP)
    copy = twin(original, looks_moved=False)
    original.signal(signal.SIGCONT)
    copy.start()
    check_refused(cluster, copy, "ONE.x")
    fill_and_check(cluster, sent)

    # With a name of its own and an empty store it is a new member.
    copy.wipe()
    copy.rename("n4")
    cluster.members.append(copy)
    cluster.revive()
    assert "not served" not in original.log()


@pytest.mark.parametrize("way_out", ["empty", "choose", "remove owner"])
def test_a_store_from_an_old_backup_is_served_only_as_the_log_says(new_cluster, martlet, way_out):
    cluster, sent = with_own_stream(new_cluster)
    member = cluster.members[0]
    member.end()
    shutil.copytree(member.store, member.dir + "/backup")
    cluster.revive()
    sent["S"] |= cluster.app.fill("S", 3)
    member.wipe()
    os.rename(member.dir + "/backup", member.store)
    member.start()
    check_refused(cluster, member, "ONE.x")
    if way_out == "empty":
        member.wipe()
        del sent["ONE"]
        member.start()
        cluster.app.change_when_accepted("STREAM.DELETE.ONE")
    elif way_out == "choose":
        member.follow_advice(martlet)
    else:
        remove_owner(member)
    cluster.wait_until_healthy()
    fill_and_check(cluster, sent)
    cluster.check_copies("S", sent["S"])


@pytest.mark.parametrize("returns", [True, False])
def test_a_chosen_backup_forms_no_majority_with_a_member_that_lags(new_cluster, martlet, returns):
    cluster = new_cluster()
    current, lagging, restored = cluster.members
    cluster.app.add_stream("S")
    sent = cluster.app.fill("S", 1)
    cluster.peers("S")
    restored.end()
    shutil.copytree(restored.store, restored.dir + "/backup")
    cluster.revive()
    lagging.end()
    later = cluster.app.fill("S", 2)
    restored.wipe()
    os.rename(restored.dir + "/backup", restored.store)
    restored.start()
    restored.wait_for_log(OUTDATED)
    current.end()
    restored.follow_advice(martlet)
    lagging.start()
    restored.wait_for_log("waits for 1 of the other stores")
    with pytest.raises(Unanswered):
        cluster.client(lagging).once("S.a", b"too early")
    if returns:
        cluster.revive()
    else:
        restored.follow_advice(martlet)
        cluster.wait_until_healthy()
    cluster.check_copies("S", sent | later if returns else sent)


def test_of_backups_that_were_taken_in_turn_the_latest_goes_on(new_cluster, martlet):
    cluster, sent = with_own_stream(new_cluster)
    for member in cluster.members:
        sent["S"] |= cluster.app.fill("S", 1)
        cluster.lead_on("S", member)
        member.end()
        shutil.copytree(member.store, member.dir + "/backup")
        cluster.revive()
    for member in cluster.members:
        member.wipe()
        os.rename(member.dir + "/backup", member.store)
    for member in cluster.members:
        member.start()
    for member in cluster.members:
        member.wait_for_log("If all stores come from backups")
    for member in cluster.members:
        member.follow_advice(martlet)
    cluster.wait_until_healthy()
    fill_and_check(cluster, sent)
    cluster.check_copies("S", sent["S"])


def test_the_store_of_a_removed_server_joins_under_another_name(new_cluster):
    cluster = new_cluster()
    member = cluster.members[2]
    cluster.app.add_stream("S")
    sent = cluster.app.fill("S", 3)
    member.kill()
    cluster.meta_leader()
    cluster.system.change("SERVER.REMOVE", peer=member.name)
    wait_for(lambda: cluster.meta_leader().json("/jsz")["meta_cluster"]["cluster_size"] == 2, "its removal")
    member.rename("again")
    (member.store / "martlet/owner").unlink()
    cluster.revive()
    assert member in cluster.peers("S")
    cluster.check_copies("S", sent)


def test_damaged_incarnations_are_replaced_as_the_log_says(new_cluster, martlet):
    cluster, sent = with_own_stream(new_cluster)
    member = cluster.members[0]
    member.end()
    files = list(member.store.glob("martlet/incarnations.*"))
    for file in files:
        file.write_bytes(b"damage")
    ended = subprocess.run(member.command + member.args, capture_output=True, text=True, timeout=30, check=False)
    assert ended.returncode == 1 and "incarnations.* are damaged" in ended.stderr
    subprocess.run([*martlet, *re.search(r"run 'martlet ([^']+)'", ended.stderr)[1].split()], check=True, timeout=30)
    member.start()
    cluster.wait_until_healthy()
    fill_and_check(cluster, sent)


def test_a_moved_store_runs_alone_as_the_log_says(new_cluster, martlet):
    cluster, sent = with_own_stream(new_cluster)
    for member in cluster.members:
        member.end()
    first = cluster.members[0]
    move_store(first)
    first.start()
    first.wait_for_log("it was moved or copied")
    client = cluster.client(first)
    assert "it was moved or copied" in wait_for(lambda: api_error(client), "an error of JetStream")["description"]
    first.follow_advice(martlet)
    first.wait_for_log("waits for 2 of the other stores")
    first.follow_advice(martlet)
    sent["ONE"] |= cluster.app.fill("ONE", 3)
    cluster.revive()
    fill_and_check(cluster, sent)


def test_all_stores_are_restored_together_and_a_majority_serves(new_cluster):
    cluster, sent = with_own_stream(new_cluster)
    for member in cluster.members:
        member.kill()
    for member in cluster.members:
        shutil.copytree(member.store, member.dir + "/backup")
    cluster.revive()
    cluster.app.fill("S", 3)
    for member in cluster.members:
        member.wipe()
        os.rename(member.dir + "/backup", member.store)
    for member in cluster.members[:2]:
        member.start()
    fill_and_check(cluster, sent)
    cluster.revive()
    cluster.check_copies("S", sent["S"])


def test_a_copy_of_the_single_holder_is_not_served(twin, new_cluster, martlet):
    cluster = new_cluster([{}, {}, {"jetstream": None}])
    cluster.app.add_stream("ONE", 1)
    sent = {"ONE": cluster.app.fill("ONE", 3)}
    holder = next(member for member in cluster.members[:2] if member.streams())
    wait_for(lambda: len(list(holder.store.glob("martlet/incarnations.*"))) == 2, "its first incarnation")
    holder.end()
    copy = twin(holder)
    cluster.revive()
    fill_and_check(cluster, sent)
    holder.end()
    copy.start()
    check_refused(cluster, copy, "ONE.x")
    holder.start()
    fill_and_check(cluster, sent)
    holder.end()
    copy.follow_advice(martlet)
    wait_for(lambda: "ONE" in copy.streams(), copy.log)
    holder.start()
    check_refused(cluster, holder, "ONE.x")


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


def test_a_server_is_renamed_as_the_log_says(new_cluster, martlet):
    cluster = new_cluster()
    cluster.app.add_stream("S")
    sent = cluster.app.fill("S", 3)
    member = cluster.members[2]
    member.end()
    member.rename("new")
    member.start()
    member.wait_for_log("This store is not served")
    sent |= cluster.client(member).fill("S", 3)
    member.follow_advice(martlet)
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
    old.system.change_when_accepted("META.RESCUE")
    old.app.change_when_accepted("STREAM.RESCUE.S")
    for cluster in old, new:
        cluster.check_copy("S", sent[cluster])
