"""Consumers keep their positions when the leader of their stream changes."""
import pytest

from harness import PATIENCE_SECONDS, expect_delivery, wait_for
from roaming_client import HOUR_NS, SECOND_NS, error_code

EACH_CHANGE = pytest.mark.parametrize("change", ["step_down", "kill_leader"])


def position(info):
    return (info["delivered"]["stream_seq"], info["ack_floor"]["stream_seq"], info["num_ack_pending"],
            info["num_pending"])


def bodies(messages):
    return {message.sequence: message.body for message in messages}


def spectator(cluster, stream):
    """A client that stays connected when the leader is killed."""
    return cluster.client(cluster.followers(stream)[-1])


@EACH_CHANGE
def test_a_pull_consumer_goes_on_where_it_was(three, change):
    app = three.app
    app.add_stream("S")
    app.add_consumer("S", "c")
    sent = app.fill("S", 10)
    first = app.pull("S", "c", 5)
    app.ack(first[0], first[1], first[3])
    getattr(three, change)("S")
    assert position(app.consumer("S", "c")) == (5, 2, 2, 5)

    app.ack(first[2])
    app.request(first[4].reply, "-NAK")
    rest = app.pull("S", "c", 6)
    assert [(one.sequence, one.deliveries) for one in rest] == [(5, 2)] + [(one, 1) for one in range(6, 11)]
    assert bodies(first + rest) == sent
    app.ack(*rest)
    three.revive()
    for member in three.members:
        three.lead_on("S", member)
        assert position(app.consumer("S", "c")) == (10, 10, 0, 0)


def test_a_waiting_pull_moves_with_the_leader(three):
    app = three.app
    app.add_stream("S")
    app.add_consumer("S", "c")
    waiting = app.subscribe("pulled")
    app.publish("$JS.API.CONSUMER.MSG.NEXT.S.c", {"batch": 1, "expires": HOUR_NS}, reply="pulled")
    wait_for(lambda: app.consumer("S", "c")["num_waiting"] == 1, "the request waits")
    three.step_down("S")
    app.put("S.a", "late")
    assert app.next(waiting).body == b"late"


def test_the_next_leader_redelivers_and_counts_deliveries(three):
    app = three.app
    app.add_stream("S")
    app.add_consumer("S", "c", ack_wait=SECOND_NS // 5, max_deliver=3)
    given_up = app.subscribe("$JS.EVENT.ADVISORY.CONSUMER.MAX_DELIVERIES.S.c")
    app.put("S.a", "hard")
    for deliveries in (1, 2, 3):
        three.step_down("S")
        message, = app.pull("S", "c", 1)
        assert (message.body, message.deliveries) == (b"hard", deliveries)
    app.send("$JS.API.CONSUMER.MSG.NEXT.S.c", {"batch": 1, "expires": HOUR_NS})
    assert app.next(given_up).json()["deliveries"] == 3


@EACH_CHANGE
def test_a_push_consumer_goes_on_where_it_was(three, change):
    three.app.add_stream("S")
    client = spectator(three, "S")
    sid = client.subscribe("push")
    client.add_consumer("S", "c", deliver_subject="push")
    sent = client.fill("S", 5)
    received = [client.next(sid) for _ in sent]
    client.ack(*received[:3])
    getattr(three, change)("S")
    sent |= client.fill("S", 5)
    received += [client.next(sid) for _ in range(5)]
    expect_delivery([(one.sequence, one.body) for one in received] == list(sent.items()), str(received))
    assert position(client.consumer("S", "c")) == (10, 3, 7, 0)


@EACH_CHANGE
def test_an_ordered_consumer_misses_nothing(three, change):
    """As in the client libraries: a gap in the consumer's sequence, or a lost consumer, makes a new one."""
    three.app.add_stream("S")
    client = spectator(three, "S")
    received = {}

    def read_until(last, sid, expected):
        while len(received) < last:
            if sid is None:
                name, expected = f"ordered{next(client.numbers)}", 1
                sid = client.subscribe(name)
                client.api("CONSUMER.CREATE.S." + name, stream_name="S", config={
                    "name": name, "deliver_subject": name, "ack_policy": "none", "max_deliver": 1, "num_replicas": 1,
                    "mem_storage": True, "flow_control": True, "idle_heartbeat": SECOND_NS // 2,
                    "inactive_threshold": HOUR_NS, "deliver_policy": "by_start_sequence",
                    "opt_start_seq": len(received) + 1})
            message = client.next(sid)
            if message.status:
                if message.headers.get("Nats-Last-Consumer") != str(expected - 1):
                    sid = None
            elif message.consumer_sequence != expected:
                sid = None
            else:
                expect_delivery(message.sequence == len(received) + 1, f"{message} after {len(received)}")
                received[message.sequence] = message.body
                expected += 1
        return sid, expected

    with three.load("S") as acked:
        state = read_until(10, None, 1)
        getattr(three, change)("S")
    read_until(len(acked), *state)
    expect_delivery(received == acked, "the consumer has seen other messages")


def test_a_work_queue_keeps_only_what_is_not_done(three):
    app = three.app
    app.add_stream("Q", retention="workqueue")
    app.add_consumer("Q", "c")
    sent = app.fill("Q", 6)
    jobs = app.pull("Q", "c", 4)
    app.ack(jobs[0], jobs[2])
    three.kill_leader("Q")
    app.ack(jobs[1])
    second = app.try_api("CONSUMER.CREATE.Q.d", stream_name="Q", config={"durable_name": "d", "ack_policy": "explicit"})
    assert error_code(second) == 10099
    three.revive()
    three.check_copies("Q", {one: sent[one] for one in (4, 5, 6)})


def test_an_interest_stream_keeps_what_a_consumer_needs(three):
    app = three.app
    app.add_stream("I", retention="interest")
    app.fill("I", 1)
    for name in ("fast", "slow"):
        app.add_consumer("I", name)
    sent = app.fill("I", 4)
    app.ack(*app.pull("I", "fast", 3))
    three.step_down("I")
    app.ack(*app.pull("I", "slow", 1))
    three.check_copies("I", {one: sent[one] for one in (3, 4, 5)})
    app.change("CONSUMER.DELETE.I.slow")
    app.wait_for_count("I", 1)
    three.check_copies("I", {5: sent[5]})


def test_changes_of_consumers_reach_a_member_that_was_away(three):
    app = three.app
    app.add_stream("S")
    app.fill("S", 3)
    for name in ("deleted", "updated", "paused"):
        app.add_consumer("S", name)
    away = three.followers("S")[0]
    away.kill()
    app.change("CONSUMER.DELETE.S.deleted")
    app.add_consumer("S", "updated", description="new")
    app.api("CONSUMER.PAUSE.S.paused", pause_until="2200-01-01T00:00:00Z")
    app.add_consumer("S", "added", deliver_policy="new")
    three.revive()
    three.lead_on("S", away)
    assert app.api("CONSUMER.NAMES.S")["consumers"] == ["added", "paused", "updated"]
    assert app.consumer("S", "updated")["config"]["description"] == "new"
    assert app.consumer("S", "paused")["paused"]
    assert app.consumer("S", "added")["num_pending"] == 0


def test_an_unused_consumer_ends_under_the_next_leader(three):
    app = three.app
    app.add_stream("S")
    app.add_consumer("S", "c", inactive_threshold=SECOND_NS // 2)
    three.step_down("S")
    wait_for(lambda: error_code(app.try_api("CONSUMER.INFO.S.c")) == 10014, "the consumer ends")
    three.step_down("S")
    assert app.info("S")["state"]["consumer_count"] == 0


def test_a_consumer_has_the_group_of_its_stream(three):
    app = three.app
    app.add_stream("S")
    app.add_consumer("S", "c")
    target = three.followers("S")[0]
    app.change("CONSUMER.LEADER.STEPDOWN.S.c", placement={"preferred": target.name})
    wait_for(lambda: app.consumer("S", "c")["cluster"]["leader"] == target.name, "the consumer's leader changes")
    assert three.leader("S") is target
    assert error_code(app.try_api("CONSUMER.LEADER.STEPDOWN.S.absent")) == 10014
    assert error_code(app.try_api("CONSUMER.PEER.EVACUATE.S.c", peer=target.name)) == 10075
    too_many = app.try_api("CONSUMER.CREATE.S.d", stream_name="S", config={"durable_name": "d", "num_replicas": 5})
    assert error_code(too_many) == 10126


def test_a_balancer_moves_one_consumer_after_another(three):
    app = three.app
    app.add_stream("S")
    names = [f"c{number}" for number in range(6)]
    for name in names:
        app.add_consumer("S", name)
    first, second = three.followers("S")
    for name, target in zip(names, [first, first, second, first, second, second], strict=True):
        assert app.change("CONSUMER.LEADER.STEPDOWN.S." + name, placement={"preferred": target.name})["success"]
    wait_for(lambda: three.leader("S") is second, "the last request has its effect")


def test_a_request_for_the_present_leader_ends_a_move_that_has_not_begun(three):
    app = three.app
    app.add_stream("S")
    app.add_consumer("S", "c")
    for _ in range(10):
        leader, other = three.leader("S"), three.followers("S")[0]
        queues = [app.send("$JS.API.CONSUMER.LEADER.STEPDOWN.S.c", {"placement": {"preferred": one.name}})
                  for one in (other, leader)]
        assert all(app.take(queue, PATIENCE_SECONDS).json()["success"] for queue in queues)
        app.put("S.a")
        wait_for(lambda own=leader: three.leader("S") is own, "the last request has its effect", seconds=10)


def test_a_consumer_that_asks_for_one_replica_shows_no_peers_and_survives(three):
    app = three.app
    app.add_stream("S")
    app.fill("S", 2)
    assert app.add_consumer("S", "c", num_replicas=1)["cluster"].keys() == {"name", "leader"}
    app.ack(*app.pull("S", "c", 1))
    three.kill_leader("S")
    assert app.pull("S", "c", 1)[0].sequence == 2
