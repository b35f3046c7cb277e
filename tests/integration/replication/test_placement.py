"""Where replicas and leaders are, and the requests with which operators change that."""
import collections

import pytest

from harness import wait_for
from roaming_client import error_code


def names(members):
    return [member.name for member in members]


def with_consumer(cluster, replicas, **config):
    """Creates the stream S, and a consumer that has acknowledged two of three deliveries."""
    cluster.app.add_stream("S", replicas, **config)
    cluster.app.add_consumer("S", "c")
    sent = cluster.app.fill("S", 5)
    cluster.app.ack(*cluster.app.pull("S", "c", 3)[:2])
    return sent


def check_all(cluster, sent):
    cluster.wait_for_holders("S", [member for member in cluster.peers("S") if member.alive()])
    cluster.check_copies("S", sent)
    info = cluster.app.consumer("S", "c")
    assert (info["ack_floor"]["stream_seq"], info["num_ack_pending"], info["num_pending"]) == (2, 1, len(sent) - 3)


def test_tags_choose_the_servers(five):
    app = five.app
    app.add_stream("A", 2, placement={"tags": ["zone:a"]})
    app.add_stream("NOT_A", 3, placement={"tags": ["!zone:a"]})
    app.add_stream("BOTH", 1, placement={"cluster": "C", "tags": ["ZONE:B", "n4"]})
    assert [names(five.peers(one)) for one in ("A", "NOT_A", "BOTH")] == [["n1", "n2"], ["n3", "n4", "n5"], ["n4"]]
    assert app.try_add_stream("X", 3, placement={"tags": ["zone:a"]})["error"] == {
        "code": 400, "err_code": 10005, "description": "no suitable peers for placement, tags not matched ['zone:a']"}
    assert error_code(app.try_add_stream("X", 1, placement={"cluster": "elsewhere"})) == 10005
    assert "insufficient" in app.try_add_stream("X", max_bytes=2**31)["error"]["description"]
    assert app.api("STREAM.NAMES")["streams"] == ["A", "BOTH", "NOT_A"]


def test_streams_spread_over_the_servers(five):
    for number in range(10):
        five.app.add_stream(f"S{number}")
    held = collections.Counter(member for number in range(10) for member in five.peers(f"S{number}"))
    assert list(held.values()) == [6] * 5


def test_replicas_differ_in_the_unique_tag(new_cluster):
    cluster = new_cluster([{"tags": ["zone:" + zone]} for zone in "aabc"], jetstream='unique_tag: "zone:"')
    for stream in "STU":
        cluster.app.add_stream(stream)
        assert names(cluster.peers(stream))[1:] == ["n3", "n4"]
    refusal = cluster.app.try_add_stream("X", 4)["error"]["description"]
    assert refusal == "no suitable peers for placement, server tag not unique"
    assert error_code(cluster.app.try_api("STREAM.PEER.REMOVE.S", peer="n3")) == 10075


def test_a_stream_leader_steps_down(five):
    app = five.app
    app.add_stream("S")
    with five.load("S") as acked:
        peers, before = five.peers("S"), five.leader("S")
        assert app.change("STREAM.LEADER.STEPDOWN.S")["success"]
        wait_for(lambda: five.leader("S") is not before, "another leader")
    for name in ("unknown", five.others(*peers)[0].name, five.leader("S").name):
        assert error_code(app.try_api("STREAM.LEADER.STEPDOWN.S", placement={"preferred": name})) == 10005
    assert error_code(app.try_api("STREAM.LEADER.STEPDOWN.ABSENT")) == 10059
    five.check_copies("S", acked)


def test_each_server_can_lead_the_meta_group(three):
    for member in three.others(three.meta_leader()) + [three.meta_leader()]:
        assert three.system.change("META.LEADER.STEPDOWN", placement={"preferred": member.name})["success"]
        wait_for(lambda member=member: three.meta_leader() is member, f"{member} leads")
        three.app.add_stream(member.name)
    assert three.app.api("STREAM.NAMES")["streams"] == ["n1", "n2", "n3"]


@pytest.mark.parametrize("whom", ["leader", "follower", "dead"])
def test_a_removed_peer_is_replaced(five, whom):
    sent = with_consumer(five, 3)
    removed = five.leader("S") if whom == "leader" else five.followers("S")[0]
    if whom == "dead":
        removed.kill()
        five.meta_leader()
    with five.load("S") as acked:
        assert five.app.change("STREAM.PEER.REMOVE.S", peer=removed.name)["success"]
        wait_for(lambda: removed not in five.peers("S"), "the peer leaves")
    assert error_code(five.app.try_api("STREAM.PEER.REMOVE.S", peer=removed.name)) == 10040
    five.revive()
    check_all(five, sent | acked)


def test_removing_the_only_peer_moves_the_stream(three):
    sent = with_consumer(three, 1)
    before = three.leader("S")
    three.app.change("STREAM.PEER.REMOVE.S", peer=before.name)
    wait_for(lambda: before not in three.peers("S"), "the move")
    check_all(three, sent)


def test_a_peer_stays_if_no_server_is_free(three):
    sent = with_consumer(three, 3)
    assert error_code(three.app.try_api("STREAM.PEER.REMOVE.S", peer="n1")) == 10075
    check_all(three, sent)


@pytest.mark.parametrize(("operation", "runs"), [("REMOVE", False), ("REMOVE", True), ("EVACUATE", True)])
def test_a_server_leaves_and_its_replicas_move(new_cluster, operation, runs):
    cluster = new_cluster(4)
    sent = with_consumer(cluster, 3)
    leaving = cluster.leader("S")
    singles = {}
    if runs:
        for name in "ABCD":
            cluster.app.add_stream(name, 1)
            singles[name] = cluster.app.fill(name, 3)
        assert leaving in [cluster.leader(name) for name in singles]
    else:
        leaving.kill()
        cluster.meta_leader()
    system = cluster.client(cluster.others(leaving)[0], user="sys")
    removals = system.subscribe("$JS.EVENT.ADVISORY.SERVER.REMOVED")
    assert error_code(system.try_api("SERVER." + operation, peer="unknown")) == 10044
    with cluster.load("S") as acked:
        assert system.change("SERVER." + operation, peer=leaving.name)["success"]
        for stream in ["S", *singles]:
            wait_for(lambda stream=stream: leaving not in cluster.peers(stream), f"{stream} moves")
    if operation == "EVACUATE":
        assert leaving.json("/jsz")["meta_cluster"]["cluster_size"] == 4
        assert system.change("SERVER.REMOVE", peer=leaving.name)["success"]
    assert system.next(removals).json()["server"] == leaving.name
    for member in cluster.others(leaving):
        wait_for(lambda member=member: member.json("/jsz")["meta_cluster"]["cluster_size"] == 3, "three servers")
    leaving.kill()
    check_all(cluster, sent | acked)
    for name, messages in singles.items():
        cluster.check_copy(name, messages)


@pytest.mark.parametrize("storage", ["file", "memory"])
def test_a_stream_scales_under_load(five, storage):
    sent = with_consumer(five, 1, storage=storage)
    for replicas in (3, 5, 1):
        with five.load("S") as acked:
            five.app.update("S", num_replicas=replicas)
            assert len(five.peers("S")) == replicas
        sent |= acked
        check_all(five, sent)


@pytest.mark.parametrize(("replicas", "storage"), [(1, "file"), (2, "file"), (2, "memory")])
def test_a_stream_moves_under_load(five, replicas, storage):
    sent = with_consumer(five, replicas, storage=storage, placement={"tags": ["zone:a"]})
    with five.load("S") as acked:
        five.app.update("S", placement={"tags": ["zone:b"]})
        assert set(names(five.peers("S"))) <= {"n3", "n4"}
    assert error_code(five.app.try_update("S", placement={"tags": ["n5"]}, num_replicas=3 - replicas)) == 10123
    check_all(five, sent | acked)


def test_the_system_account_moves_a_stream_off_a_server(five):
    sent = with_consumer(five, 3)
    before = five.leader("S")
    with five.load("S") as acked:
        answer = five.system.change("ACCOUNT.STREAM.MOVE.APP.S", server=before.name)
        assert answer["type"].endswith(".stream_update_response") and answer["state"]["messages"] >= len(sent)
        wait_for(lambda: before not in five.peers("S"), "the move")
    check_all(five, sent | acked)


@pytest.mark.parametrize(("user", "request_name"),
                         [("app", "STREAM.CANCEL_MOVE.S"), ("sys", "ACCOUNT.STREAM.CANCEL_MOVE.APP.S")])
def test_a_move_is_cancelled(five, user, request_name):
    """One of the new servers is down, so the move cannot end by itself."""
    sent = with_consumer(five, 3, placement={"tags": ["!zone:b"]})
    client = five.client(user=user)
    assert error_code(client.try_api(request_name)) == 10129
    five.named("n4").kill()
    five.meta_leader()
    with five.load("S") as acked:
        five.app.update("S", placement={"tags": ["!zone:a"]})
        desired = five.app.info("S")["cluster"]["desired"]
        assert sorted(one["name"] for one in desired["replicas"]) == ["n3", "n4", "n5"]
        answer = client.change(request_name)
        assert answer["type"].endswith(".stream_cancel_move_response") and answer["state"]["messages"] >= len(sent)
        assert answer["config"]["placement"] == five.app.info("S")["config"]["placement"] == {"tags": ["!zone:b"]}
        assert names(five.peers("S")) == ["n1", "n2", "n5"]
    five.revive()
    check_all(five, sent | acked)


def test_leaders_spread_again_after_a_rolling_restart(three):
    streams = [f"S{number}" for number in range(6)]
    for stream in streams:
        three.app.add_stream(stream)

    def leaders():
        return sorted(three.leader(stream).name for stream in streams)

    even = ["n1", "n1", "n2", "n2", "n3", "n3"]
    with three.load("S0") as acked:
        three.restart_in_turn()
    wait_for(lambda: leaders() == even, leaders)
    three.check_copies("S0", acked)


def test_max_ha_assets_limits_new_replicas_but_no_repair(new_cluster):
    cluster = new_cluster(4, jetstream="limits {max_ha_assets: 1}")
    app = cluster.app
    for name in "ST":
        app.add_stream(name, 2)
    app.add_stream("ONE", 1)
    assert error_code(app.try_add_stream("MORE", 2)) == 10005
    assert error_code(app.try_update("ONE", num_replicas=2)) == 10023
    (leaver,) = cluster.followers("S")
    app.change("STREAM.PEER.REMOVE.S", peer=leaver.name)
    wait_for(lambda: leaver not in cluster.peers("S"), "another peer")


def test_an_update_that_is_refused_as_offline_changes_nothing(three):
    three.app.add_stream("S", 1)
    sent = three.app.fill("S", 5)
    config = three.app.info("S")["config"]
    three.leader("S").kill()
    wait_for(lambda: error_code(three.app.request("$JS.API.STREAM.INFO.S").json()) == 10118, "the stream is offline")
    three.meta_leader()  # it may have been the same server
    assert error_code(three.app.request("$JS.API.STREAM.UPDATE.S", {**config, "max_msgs": 2}).json()) == 10118
    three.revive()
    three.app.add_stream("LATER")
    assert three.app.info("S")["config"] == config
    three.check_copy("S", sent)


def test_an_account_moves_only_its_own_streams(three):
    other = three.client(user="other")
    for client in (three.app, other):
        client.add_stream("S", 1)
    sent = three.app.fill("S", 5)
    (before,) = three.peers("S")
    assert error_code(other.try_api("ACCOUNT.STREAM.MOVE.APP.S", server=before.name)) == 10059
    assert error_code(three.app.try_api("ACCOUNT.STREAM.CANCEL_MOVE.APP.S")) == 10129
    assert three.peers("S") == [before]
    assert three.app.change("ACCOUNT.STREAM.MOVE.APP.S", server=before.name)["config"]["name"] == "S"
    wait_for(lambda: three.peers("S") != [before], "another server")
    three.check_copy("S", sent)
    other.change("STREAM.DELETE.S")
