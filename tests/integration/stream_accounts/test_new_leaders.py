"""Followers, expiry and limits of streams with three replicas."""
import time

import pytest

from harness import wait_for
from replicated import Cluster
from roaming_client import SECOND_NS, error_code


@pytest.fixture(scope="module")
def three(server_command):
    cluster = Cluster(server_command, [{}] * 3)
    yield cluster
    cluster.stop()


def test_a_queue_with_a_named_consumer_and_a_mirror(three):
    app = three.app
    app.add_stream("Q", retention="workqueue", max_consumers=1)
    app.add_stream("M", mirror={"name": "Q"})
    wait_for(lambda: app.info("Q")["state"]["consumer_count"], "the mirror's consumer")
    app.add_consumer("Q", "feed", deliver_subject="copies", ack_policy="flow_control", ack_wait=None)
    app.add_stream("T", sources=[{"name": "Q", "consumer": {"name": "feed", "deliver_subject": "copies"}}])
    with three.load("Q") as bodies:
        for name in "TQM":
            before = app.count("T")
            wait_for(lambda before=before: app.count("T") > before, "more copies")
            three.step_down(name)
    app.wait_for_count("Q", 0)
    for name in "MT":
        three.check_copy(name, bodies)


def test_a_new_leader_does_not_announce_a_pause_again(three):
    app = three.app
    app.add_stream("P")
    sid = app.subscribe("$JS.EVENT.ADVISORY.CONSUMER.PAUSE.P.c")
    three.lead_on("P", three.members[0])
    app.add_consumer("P", "c", pause_until="2100-01-01T00:00:00Z")
    assert app.next(sid).json()["paused"]
    three.step_down("P")
    assert app.consumer("P", "c")["paused"]
    app.api("CONSUMER.PAUSE.P.c")
    assert not app.next(sid).json()["paused"]


@pytest.mark.parametrize(("name", "before", "change", "after"), [
    ("FEWER", 3, {"num_replicas": 2}, 2), ("INTEREST", 1, {"retention": "interest"}, 3),
    ("STILL", 1, {"num_replicas": 2}, 1)])
def test_the_replicas_of_a_consumer_follow_its_stream(three, name, before, change, after):
    app = three.app
    app.add_stream(name)
    app.add_consumer(name, "c", num_replicas=before)
    app.update(name, **change)
    three.step_down(name)
    assert app.consumer(name, "c")["config"]["num_replicas"] == after
    app.add_consumer(name, "c", num_replicas=after, description="updated")


def test_a_new_leader_knows_the_id_of_a_last_message_that_is_gone(three):
    app = three.app
    app.add_stream("IDS", retention="workqueue")
    app.add_consumer("IDS", "c")
    app.put("IDS.a", headers={"Nats-Msg-Id": "first"})
    app.ack(*app.pull("IDS", "c", 1))
    three.step_down("IDS")
    assert error_code(app.try_put("IDS.a", headers={"Nats-Expected-Last-Msg-Id": "other"})) == 10070
    assert app.put("IDS.a", headers={"Nats-Expected-Last-Msg-Id": "first"}) == 2


def test_a_new_leader_knows_the_id_of_a_message_that_nobody_wanted(three):
    app = three.app
    app.add_stream("UNWANTED", retention="interest")
    app.put("UNWANTED.a", headers={"Nats-Msg-Id": "first"})
    three.step_down("UNWANTED")
    assert app.try_put("UNWANTED.a", headers={"Nats-Msg-Id": "first"})["duplicate"]
    assert app.put("UNWANTED.a", headers={"Nats-Expected-Last-Msg-Id": "first"}) == 2
    assert app.count("UNWANTED") == 0


def test_an_empty_persist_mode_is_the_default(three):
    assert "persist_mode" not in three.app.add_stream("EMPTY", persist_mode="")["config"]


@pytest.mark.parametrize(("name", "away", "end"), [("A", "follower", "delete"), ("B", "origin", "delete"),
                                                   ("C", "origin", "update")])
def test_a_follower_that_ends_while_a_server_is_away_holds_no_messages(three, name, away, end):
    app, follower = three.app, name + "_COPY"
    app.add_stream(name, 1, retention="interest")
    app.add_stream(follower, 1, sources=[{"name": name}])
    if three.leader(name) is three.leader(follower):
        app.change("STREAM.PEER.REMOVE." + follower, peer=three.leader(name).name)
        wait_for(lambda: three.peers(follower) != three.peers(name), "another server")
    wait_for(lambda: app.info(name)["state"]["consumer_count"], "the follower's consumer")
    three.leader(follower if away == "follower" else name).kill()
    three.meta_leader()
    if end == "delete":
        app.change("STREAM.DELETE." + follower)
    else:
        app.update(follower, sources=[])
    three.revive()
    wait_for(lambda: app.info(name)["state"]["consumer_count"] == 0, "no consumer")
    app.put(name + ".a")
    assert app.count(name) == 0


def test_refusals(three):
    assert "replicas of 1" in three.app.try_add_stream("ALL", subjects=[">"], no_ack=True)["error"]["description"]
    assert error_code(three.system.once("$JS.API.STREAM.NAMES").json()) == 10039


def test_the_first_answer_of_a_new_leader_has_nothing_expired(three):
    app = three.app
    app.add_stream("OLD", max_age=2 * SECOND_NS)
    app.put("OLD.a")
    for _ in range(30_000):  # several slices
        app.publish("OLD.a")
    last = app.put("OLD.a")
    for member in three.members:
        member.kill()
    time.sleep(2)  # at least: more does no harm
    for member in three.members:
        member.start()
    assert "message" not in app.try_api("STREAM.MSG.GET.OLD", seq=last)
    assert app.count("OLD") == 0
    three.wait_until_healthy()


def test_answers_of_a_server_that_has_lost_its_majority(three):
    three.app.add_stream("ALONE")
    for name in "dc":
        three.app.add_consumer("ALONE", name)
    last = three.meta_leader()
    three.lead_on("ALONE", last)
    client = three.client(last)

    def ask(operation, **fields):
        return client.once("$JS.API." + operation, fields).json()
    for member in three.others(last):
        member.kill()
    try:
        error = ask("STREAM.CREATE.NEW", name="NEW", num_replicas=3)["error"]
        assert (error["err_code"], error["description"]) == (10005, "no suitable peers for placement, peer offline")
        wait_for(lambda: "leader" not in last.streams()["ALONE"]["cluster"], "the leader steps down")
        assert ask("CONSUMER.NAMES.ALONE")["consumers"] == ["c", "d"]
        page = ask("CONSUMER.LIST.ALONE", offset=1)
        assert (page["total"], page["missing"], [one["name"] for one in page["consumers"]]) == (2, ["d"], ["d"])
    finally:
        three.revive()
