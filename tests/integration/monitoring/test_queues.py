"""Why a queue is stuck: diagnoses, metrics, and the selection of streams and consumers in /diagz."""
import json
import urllib.parse

import pytest

from harness import Server, wait_for
from observed import log_in, scrape, start_cluster, wait_for_diagnosis, wait_for_only
from replicated import accounts
from roaming_client import RoamingClient
from stuck_queues import add_idle_consumers, block_key, publish_many, terminate_without_a_target

CONFIG = 'http: 127.0.0.1:-1\njetstream { store_dir: "{dir}/store", shards: 2 }\n' + accounts()


@pytest.fixture
def alone(server_command):
    with Server(server_command, config=CONFIG) as started:
        yield started


@pytest.fixture
def cluster(server_command):
    started = start_cluster(server_command)
    yield started
    started.stop()


def select(server, **parameters):
    return server.json("/diagz?" + urllib.parse.urlencode(parameters))


def found(server, search):
    return {stream["name"]: [one["name"] for one in stream["consumers"]]
            for stream in select(server, search=search)["streams"]}


def details(server, stream, consumer):
    (row,) = select(server, acc="APP", stream=stream, consumer=consumer)["streams"]
    (one,) = row["consumers"]
    return one


def test_any_member_finds_what_is_beyond_the_limit_of_the_list(cluster):
    cluster.app.add_stream("ORDERS", subjects=["shop.>"], storage="memory")
    cluster.app.add_stream("OTHER", 1, storage="memory")
    add_idle_consumers(cluster.app, "ORDERS", 250)
    cluster.app.add_consumer("ORDERS", "c2+&é", filter_subject="shop.none")
    cluster.app.put("shop.a", "SECRET")
    member = cluster.followers("ORDERS")[0]
    listed = select(member, streams="true")
    assert (listed["unlisted_streams"], listed["unlisted_consumers"]) == (0, 51)
    assert "c2+&" not in json.dumps(listed) and "incomplete_servers" not in listed
    assert found(member, "2+&é") == found(member, "shop. app 2+") == {"ORDERS": ["c2+&é"]}
    assert found(member, 'orders "C2"') == {"ORDERS": ["c2"]}
    assert (found(member, "oth"), found(member, "other c2")) == ({"OTHER": []}, {})
    (stream,) = select(member, acc="APP", stream="ORDERS")["streams"]
    assert (stream["last_seq"], stream["config"]["subjects"], len(stream["consumers"])) == (1, ["shop.>"], 200)
    assert details(member, "ORDERS", "c2+&é")["config"]["filter_subject"] == "shop.none"
    assert [one["kind"] for one in details(member, "ORDERS", "c7")["causes"]] == ["no_workers"]
    assert select(member, acc="OTHER", stream="ORDERS")["streams"] == []
    assert select(member, acc="APP", stream="ORDERS", consumer="absent")["streams"][0]["consumers"] == []
    assert select(member, acc="absent")["can_stop"] == listed["can_stop"]
    wait_for_only(member)


def test_invalid_selections_are_refused(alone):
    for path in ("/diagz?stream=S", "/diagz?acc=APP&consumer=c", "/diagz?search=" + "x" * 1025,
                 "/connz?search=" + "x" * 1025):
        assert alone.get(path).status == 400, path


def test_connections_are_searched_before_they_are_paged(alone):
    with log_in(alone, name="first"), log_in(alone, name="Billing 7"), log_in(alone, "other", name="billing 8"):
        def names(query):
            page = alone.json("/connz?limit=1&" + query)
            return page["total"], [one["name"] for one in page["connections"]]
        assert names("search=billing") == (2, ["Billing 7"])
        assert names("search=bill+other&auth=1") == (1, ["billing 8"])
        assert names("search=other") == (0, [])
        assert names("search=127.0.0.1:") == (3, ["first"])


def test_stuck_consumers_are_diagnosed_on_each_member_until_they_go_on(cluster):
    app = cluster.app
    app.add_stream("S", storage="memory")
    terminate_without_a_target(app, "S", "bad", 3, max_ack_pending=3)
    blocker = block_key(app, "S", "keyed", 120)
    for member in cluster.members:
        blocked = wait_for_diagnosis(member, "key_blocked", "120 messages behind sequence 9")
        assert blocked["text"].endswith("delivered 3 times.")
        assert (blocked["account"], blocked["stream"], blocked["consumer"]) == ("APP", "S", "keyed")
        failing = wait_for_diagnosis(member, "dead_letters_failing", "3 dying messages, and has stopped")
        assert failing["severity"] == "error" and "$DLQ.S.bad.>" in failing["fix"]
        assert details(member, "S", "keyed")["order"]["blocking_seq"] == 9
        assert "onerror" not in json.dumps([select(member), select(member, acc="APP", stream="S", consumer="keyed")])
        assert "SECRET" not in json.dumps(select(member, acc="APP", stream="S", consumer="bad"))
    leader = cluster.leader("S")
    series = scrape(leader)
    assert "onerror" not in series.text
    assert [series.sum("martlet_consumer_" + name, stream="S") for name in (
        "held_messages", "held_limit_messages", "largest_key_messages", "blocking_deliveries", "dying_messages",
    )] == [120, 1000, 120, 3, 3]
    totals = scrape(leader, "?consumers=0")
    assert not totals.all("martlet_consumer_held_messages")
    assert (totals.sum("martlet_held_messages"), totals.sum("martlet_dying_messages")) == (120, 3)
    assert {one.labels["cause"]: one.value for one in totals.all("martlet_stuck_consumers")} == {
        "dead_letters_failing": 1, "key_blocked": 1, "order_window_full": 0}
    app.add_stream("DEAD", subjects=["$DLQ.>"], storage="memory")
    app.ack(blocker)
    member = cluster.followers("S")[0]
    wait_for_only(member)
    wait_for(lambda: scrape(leader).sum("martlet_dead_letters_total") == 3, "three dead letters")
    assert scrape(leader).sum("martlet_consumer_dead_letters_total", consumer="bad") == 3


def test_a_full_window_and_dropped_dead_letters_on_a_single_server(alone):
    app = RoamingClient([alone])
    for name in "ST":
        app.add_stream(name, 1, storage="memory")
    block_key(app, "S", "keyed", 10, window=10)
    publish_many(app, "S.keyed", 5, {"Key": "other"})
    terminate_without_a_target(app, "T", "bad", 2, max_ack_pending=10)
    wait_for_diagnosis(alone, "order_window_full", "10 messages behind sequence 1, which has been delivered 3 times")
    assert wait_for_diagnosis(alone, "dead_letters_failing", "2 dying messages, and goes on")["severity"] == "warning"
    app.api("STREAM.PURGE.T")
    wait_for(lambda: scrape(alone).sum("martlet_dropped_dead_letters_total") == 2, "both are dropped")
    wait_for_only(alone, "order_window_full")
