"""With `confirm_stores`, a store that is in doubt acknowledges nothing until a majority or an operator confirms it."""
import os
import shutil
import subprocess

import pytest

from harness import PATIENCE_SECONDS, wait_for
from replicated import accounts
from roaming_client import Unanswered, error_code

STRICT = "confirm_stores: true"
KEPT_OUT = "JetStream does not use this store, because the cluster has recorded another one for this server, and "


def with_own_stream(new_cluster, **options):
    """A cluster whose first member has the only replica of ONE, and one of S."""
    cluster = new_cluster([{"tags": ["first"]}, {}, {}], jetstream=STRICT, **options)
    cluster.app.add_stream("ONE", 1, placement={"tags": ["first"]})
    cluster.app.add_stream("S")
    cluster.peers("S")
    return cluster, {name: cluster.app.fill(name, 3) for name in ("ONE", "S")}


def unmount(member):
    member.kill()
    member.store.rename(member.dir + "/unmounted")


def mount(member):
    member.wipe()
    os.rename(member.dir + "/unmounted", member.store)


def check_unacknowledged(cluster, member, subject):
    with pytest.raises(Unanswered):
        cluster.client(member).once(subject, b"in doubt")


def check_refused_after_upgrade(member):
    assert member.upgrade().returncode == 0
    assert "no operator has confirmed it" in member.get("/healthz").body


def check_all(cluster, sent):
    for name, messages in sent.items():
        cluster.check_copies(name, messages | cluster.app.fill(name, 1))


@pytest.mark.parametrize("from_seed", [False, True])
def test_the_others_confirm_an_empty_store_where_nothing_can_be_lost(new_cluster, from_seed):
    cluster = new_cluster(jetstream=STRICT, from_seed=from_seed)
    cluster.app.add_stream("S")
    cluster.app.add_stream("MEMORY", 1, storage="memory")
    sent = cluster.app.fill("S", 3)
    for member in cluster.members:
        cluster.peers("S")
        member.wipe()
        cluster.revive()
    check_all(cluster, {"S": sent})


@pytest.mark.parametrize("volume_returns", [True, False])
def test_an_only_replica_is_not_given_up_for_a_failed_mount(new_cluster, martlet, volume_returns):
    cluster, sent = with_own_stream(new_cluster)
    first = cluster.members[0]
    unmount(first)
    first.start()
    first.wait_for_log(KEPT_OUT + "stream 'APP > ONE' may have messages only there")
    assert KEPT_OUT in first.get("/healthz").body
    assert "RESCUE" not in first.get("/diagz").body
    assert first.upgrade().returncode == 0
    for member in cluster.members:
        client = cluster.client(member)
        assert "error" in client.once("$JS.API.STREAM.CREATE.ONE", {"name": "ONE", "subjects": ["ONE.>"]}).json()
        sent["S"] |= client.fill("S", 1)
    assert not first.streams()
    if volume_returns:
        mount(first)
    else:
        first.follow_advice(martlet)
    cluster.revive()
    if not volume_returns:
        wait_for(lambda: error_code(cluster.app.try_api("STREAM.INFO.ONE")) == 10059, "ONE is given up")
        cluster.app.add_stream("ONE", 1)
        sent["ONE"] = {}
    check_all(cluster, sent)


@pytest.mark.parametrize("volumes_return", [True, False])
def test_a_majority_of_empty_stores_waits_for_an_operator(new_cluster, martlet, volumes_return):
    cluster = new_cluster(jetstream=STRICT)
    keeper, *others = cluster.members
    cluster.app.add_stream("S")
    cluster.lead_on("S", keeper)
    early = cluster.app.fill("S", 3)
    keeper.kill()
    late = cluster.app.fill("S", 3)
    for member in others:
        unmount(member)
    for member in cluster.members:
        member.start()
    for member in others:
        member.wait_for_log(KEPT_OUT)
    # Each waits for its timeout, and together they outlast the time after which the cluster would go on.
    for member in cluster.members * 2:
        answer = cluster.client(member).once("$JS.API.STREAM.CREATE.NEW", {"name": "NEW"}).json()
        assert error_code(answer) == 10008
    assert "begins a new meta group" not in keeper.log()
    for member in others:
        mount(member) if volumes_return else member.follow_advice(martlet)
    cluster.revive()
    check_all(cluster, {"S": early | late if volumes_return else early})


def test_two_emptied_servers_of_one_seed_do_not_begin_again(new_cluster):
    cluster = new_cluster(jetstream=STRICT, from_seed=True)
    cluster.app.add_stream("S")
    sent = cluster.app.fill("S", 3)
    emptied = cluster.members[:2]
    cluster.members[2].kill()
    for member in emptied:
        unmount(member)
    for member in emptied:
        member.start()
    for member in emptied:
        wait_for(lambda member=member: member.json("/routez")["routes"], "their route")
        member.wait_for_log("a server that the routes do not name may have streams")
    assert error_code(cluster.app.once("$JS.API.STREAM.CREATE.S", {"name": "S"}).json()) == 10008
    for member in emptied:
        mount(member)
    cluster.revive()
    check_all(cluster, {"S": sent})


def test_a_moved_store_waits_for_an_operator(new_cluster, martlet):
    cluster, sent = with_own_stream(new_cluster)
    first = cluster.members[0]
    unmount(first)
    shutil.copytree(first.dir + "/unmounted", first.store)
    first.start()
    first.wait_for_log("it was moved or copied, and no operator has confirmed it")
    assert first.upgrade().returncode == 0
    first.end()
    (first.store / "martlet/owner").unlink()  # a missing file confirms nothing
    first.start()
    first.wait_for_log("it was moved or copied, and no operator has confirmed it")
    check_unacknowledged(cluster, first, "ONE.a")
    first.follow_advice(martlet)
    cluster.wait_until_healthy()
    assert not list(first.store.glob("martlet/confirmed*"))
    check_all(cluster, sent)


def test_a_backup_that_is_restored_in_place_waits_for_an_operator(new_cluster, martlet):
    cluster, sent = with_own_stream(new_cluster)
    first = cluster.members[0]
    first.kill()
    if not (first.store / "martlet/created").read_text():
        pytest.skip("this file system does not record when a file was created")
    shutil.copytree(first.store / "martlet", first.dir + "/backup")
    for path in (first.store / "martlet").iterdir():  # the directory keeps its inode
        shutil.rmtree(path) if path.is_dir() else path.unlink()
    shutil.copytree(first.dir + "/backup", first.store / "martlet", dirs_exist_ok=True)
    for _ in range(2):
        first.kill()
        first.start()
        first.wait_for_log("it was moved or copied, and no operator has confirmed it")
    check_refused_after_upgrade(first)
    check_unacknowledged(cluster, first, "ONE.a")
    first.follow_advice(martlet)
    cluster.wait_until_healthy()
    cluster.restart_all()
    check_all(cluster, sent)


def test_the_store_of_a_single_server_waits_for_an_operator(new_cluster, martlet):
    cluster = new_cluster(jetstream=STRICT)
    first = cluster.members[0]
    first.wipe()
    first.configure('listen: 127.0.0.1:-1\njetstream { store_dir: "{dir}/store" }\n' + accounts())
    first.start()
    cluster.client(first).add_stream("OWN", 1)
    sent = cluster.client(first).fill("OWN", 3)
    first.end()
    first.configure(first.base + accounts())
    first.start()
    first.wait_for_log("it has streams from outside a cluster, and no operator has confirmed it")
    check_refused_after_upgrade(first)
    check_unacknowledged(cluster, first, "OWN.a")
    first.follow_advice(martlet)
    cluster.wait_until_healthy()
    check_all(cluster, {"OWN": sent})


def test_a_store_does_not_serve_alone_unless_it_is_told_to(new_cluster, martlet):
    cluster, sent = with_own_stream(new_cluster)
    first = cluster.members[0]
    for member in cluster.members:
        member.kill()
    for _ in range(2):  # a confirmation counts for one start
        first.kill()
        first.start()
        first.wait_for_log("no other server has confirmed that it is still the one in use")
        check_unacknowledged(cluster, first, "ONE.a")
        first.follow_advice(martlet)
        sent["ONE"] |= cluster.app.fill("ONE", 1)
    cluster.revive()
    check_all(cluster, sent)


def test_a_minority_confirms_no_start(new_cluster):
    cluster = new_cluster([{"tags": ["first"]}, {}, {}, {}], jetstream=STRICT)
    cluster.app.add_stream("ONE", 1, placement={"tags": ["first"]})
    sent = cluster.app.fill("ONE", 3)
    first, _, *absent = cluster.members
    for member in first, *absent:
        member.kill()
    first.start()
    wait_for(lambda: "META.RESCUE" in first.get("/healthz").body, "it has met the second server")
    for _ in range(2):
        assert error_code(cluster.client(first).once("$JS.API.STREAM.MSG.GET.ONE", {"seq": 1}).json()) == 10008
    absent[0].start()
    cluster.check_copy("ONE", sent | cluster.app.fill("ONE", 1))


def test_restarts_reloads_and_upgrades_need_no_operator(new_cluster):
    cluster, sent = with_own_stream(new_cluster)
    for member in cluster.members:
        member.reload(member.base + accounts())
        assert member.upgrade().returncode == 0
        ack = cluster.client(member).once("ONE.a", member.name).json()
        sent["ONE"][ack["seq"]] = member.name.encode()
    cluster.restart_in_turn()
    cluster.restart_all()
    check_all(cluster, sent)


@pytest.mark.parametrize("volume_returns", [True, False])
@pytest.mark.parametrize("second", [STRICT, None], ids=["two stores", "one store"])
def test_a_holder_without_its_volume_does_not_begin_again(new_cluster, martlet, second, volume_returns):
    cluster = new_cluster([{"jetstream": STRICT}, {"jetstream": second}])
    cluster.app.add_stream("ONE", 1)
    sent = cluster.app.fill("ONE", 3)
    holder = next(member for member in cluster.members if member.has_jetstream and member.streams())
    for member in cluster.members:
        wait_for(lambda member=member: not member.has_jetstream or list(member.store.glob("martlet/incarnations.b")),
                 "the holder on disk")
    unmount(holder)
    holder.start()
    holder.wait_for_log("this server had the streams in another store")
    assert holder.get("/healthz").status == 503
    mount(holder) if volume_returns else holder.follow_advice(martlet)
    cluster.revive()
    cluster.app.add_stream("ONE", 1)
    cluster.check_copy("ONE", sent if volume_returns else {})


def test_the_command_confirms_only_a_store(martlet, tmp_path):
    ended = subprocess.run([*martlet, "jetstream", "confirm", tmp_path], capture_output=True, text=True,
                           timeout=PATIENCE_SECONDS, check=False)
    assert ended.returncode == 1 and "has no store" in ended.stderr and not list(tmp_path.iterdir())


@pytest.mark.parametrize("config, missing", [("server_name: a", "a cluster"),
                                             ("cluster { name: C, port: -1 }", "a server_name")])
def test_the_setting_is_refused_where_it_cannot_work(server_command, tmp_path, config, missing):
    file = tmp_path / "server.conf"
    file.write_text(f"jetstream {{ {STRICT} }}\n{config}\n")
    ended = subprocess.run([*server_command, "-t", "-c", file], capture_output=True, text=True,
                           timeout=PATIENCE_SECONDS, check=False)
    assert ended.returncode == 1 and "confirm_stores requires " + missing in ended.stderr
