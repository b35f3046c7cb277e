"""Why a queue is stuck: diagnoses, metrics, and the selection of streams and consumers in /diagz."""
import json
import urllib.parse

import pytest

from harness import Server
from observed import log_in, start_cluster
from replicated import accounts
from stuck_queues import add_idle_consumers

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
    assert listed["diagnoses"] == [] and select(member, acc="absent")["can_stop"] == listed["can_stop"]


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
