"""Corners of the API. The tests that take `client` run on nats-server too."""
import pytest

from harness import wait_for
from replicated import accounts
from roaming_client import SECOND_NS, RoamingClient, error_code


@pytest.fixture
def client(any_streams):
    one = RoamingClient([any_streams])
    yield one
    one.close()


def test_later_pages_of_multi_last(client):
    client.add_stream("S", 1, allow_direct=True)
    for number in range(5):
        client.put(f"S.{number}")
    for page, pending in ({"seq": 4}, "100"), ({"seq": 2, "batch": 2}, "322"), ({"seq": 9}, "0"):
        queue = client.send("$JS.API.DIRECT.GET.S", {"multi_last": ["S.*"], **page})
        assert "".join(client.next(queue).headers["Nats-Num-Pending"] for _ in pending) == pending


def test_an_odd_subject_in_multi_last_matches_nothing(client):
    client.add_stream("S", 1, allow_direct=True)
    for number in range(3):
        client.put(f"S.{number}")
    for odd in "", ".", "S.", "S..1", " ":
        assert client.once("$JS.API.DIRECT.GET.S", {"multi_last": [odd]}).status == "404 No Results", odd
        found = client.once("$JS.API.DIRECT.GET.S", {"multi_last": [odd, "S.1"]}).headers
        assert (found["Nats-Subject"], found["Nats-Num-Pending"]) == ("S.1", "0"), odd


def test_no_wait_ends_at_the_ack_limit_when_a_heartbeat_is_due(client):
    client.add_stream("S", 1)
    client.fill("S", 3)
    client.add_consumer("S", "c", max_ack_pending=2)
    request = {"batch": 9, "no_wait": True, "expires": 30 * SECOND_NS, "idle_heartbeat": SECOND_NS // 10}
    queue = client.subscribe("pulled")
    client.publish("$JS.API.CONSUMER.MSG.NEXT.S.c", request, reply="pulled")
    answers = [client.next(queue, lambda one: one.status != "100 Idle Heartbeat") for _ in range(3)]
    assert (answers[1].sequence, answers[2].status) == (2, "404 No Messages")
    assert client.once("$JS.API.CONSUMER.MSG.NEXT.S.c", request).status == "100 Idle Heartbeat"
    for name in "defg":
        client.add_consumer("S", name, max_ack_pending=2)
        without = {"batch": 9, "no_wait": True, "expires": SECOND_NS // 10}
        assert client.once("$JS.API.CONSUMER.MSG.NEXT.S." + name, without).status == "408 Request Timeout"


def test_a_pause_returns_its_time_in_any_year(client):
    client.add_stream("S", 1)
    client.add_consumer("S", "c")
    for year in 9999, 1, 2200, 1500, 1960:
        until = f"{year:04}-01-01T00:00:00Z"
        answer = client.api("CONSUMER.PAUSE.S.c", pause_until=until)
        assert (answer["pause_until"], answer["paused"]) == (until, year > 2000)


def test_traces_of_expected_ids_and_batches(client):
    client.add_stream("S", 1, allow_atomic=True, allow_batched=True)
    client.put("S.a", "", {"Nats-Msg-Id": "first"})
    events = client.subscribe("events")

    def error_of(headers, reply=""):
        client.publish("S.a", "", {"Nats-Trace-Dest": "events", "Nats-Trace-Only": "true", **headers}, reply)
        return next(one for one in client.next(events).json()["events"] if one["type"] == "js").get("error")
    assert error_of({"Nats-Expected-Last-Msg-Id": "first"}) is None
    assert "first" in error_of({"Nats-Expected-Last-Msg-Id": "other"})
    batch = {"Nats-Batch-Id": "b", "Nats-Batch-Sequence": 1, "Nats-Batch-Commit": 1}
    assert error_of(batch) == error_of({}, "in.b.10.ok.1.0.$FI") == "batch publish does not support trace-only messages"
    assert error_of({**batch, "Nats-Trace-Only": "false"}) is None
    client.wait_for_count("S", 2)


def test_the_limit_of_an_account_comes_before_that_for_one_stream(server, any_streams):
    limits = "jetstream {max_file: 2000, max_mem: 2000, disk_max_stream_bytes: 1000, mem_max_stream_bytes: 1000}"
    app = RoamingClient([server("-js", "-sd", "{dir}/js", config=accounts(limits), command=any_streams.command)])
    assert [error_code(app.try_add_stream("S", 1, storage=storage, max_bytes=size))
            for storage in ("file", "memory") for size in (1500, 2500)] == [10122, 10047, 10122, 10028]


def test_headers_about_earlier_messages_of_the_same_batch(client):
    client.add_stream("S", 1, allow_atomic=True, allow_rollup_hdrs=True)
    for number, (subject, name, value, code) in enumerate([
            ("S.a", "Expected-Last-Sequence", 0, 10071), ("S.a", "Expected-Last-Sequence", 1, 10164),
            ("S.a", "Expected-Last-Subject-Sequence", 0, 10164), ("S.a", "Expected-Last-Subject-Sequence", 1, 10164),
            ("S.a", "Rollup", "sub", 10111), ("S.b", "Rollup", "all", 10111),
            ("S.b", "Expected-Last-Subject-Sequence", 0, None), ("S.c", "Rollup", "sub", None)]):
        client.once("S.a", "", {"Nats-Batch-Id": number, "Nats-Batch-Sequence": 1})
        last = {"Nats-Batch-Id": number, "Nats-Batch-Sequence": 2, "Nats-Batch-Commit": 1, "Nats-" + name: value}
        assert error_code(client.once(subject, "", last).json()) == code, last
    assert client.count("S") == 4


def test_where_a_new_consumer_stands(client):
    client.add_stream("S", 1, first_seq=11)
    for letter in "aabbc":
        client.put("S." + letter)
    by_time = {"deliver_policy": "by_start_time", "opt_start_time": "2020-01-01T00:00:00Z"}
    for name, config, expected in [("a", by_time, (10, 2)), ("b", by_time, (12, 2)),
                                   ("c", {"deliver_policy": "by_start_sequence", "opt_start_seq": 3}, (10, 1))]:
        info = client.add_consumer("S", name, filter_subject="S." + name, **config)
        assert (info["delivered"]["stream_seq"], info["num_pending"]) == expected


def test_what_is_no_time_is_refused(client):
    client.add_stream("S", 1, allow_direct=True)
    client.add_consumer("S", "c")
    for config in {"deliver_policy": "by_start_time", "opt_start_time": "noon"}, {"pause_until": "noon"}:
        assert error_code(client.try_api("CONSUMER.CREATE.S.d", stream_name="S", config=config)) == 10025
    assert error_code(client.try_api("CONSUMER.PAUSE.S.c", pause_until="noon")) == 10025
    assert error_code(client.try_api("STREAM.MSG.GET.S", start_time="noon")) == 10025
    for request in {"start_time": "noon"}, {"multi_last": ["S.*"], "up_to_time": "noon"}:
        assert client.request("$JS.API.DIRECT.GET.S", request).status == "408 Malformed Request"


def test_a_consumer_whose_pause_is_over_can_be_declared_again(client):
    client.add_stream("S", 1)
    config = {"durable_name": "c", "pause_until": "2020-01-01T00:00:00Z"}
    for _ in range(2):
        assert "paused" not in client.api("CONSUMER.CREATE.S.c", stream_name="S", action="create", config=config)


def test_republishing_all_that_a_transform_has_renamed(client):
    client.add_stream("S", 1, subject_transform={"src": "S.>", "dest": "out.>"}, republish={"src": ">", "dest": ">"})
    sid = client.subscribe("out.>")
    client.put("S.a")
    assert client.next(sid).subject == "out.a"


def test_a_delete_marker_is_republished(client):
    client.add_stream("S", 1, max_age=SECOND_NS // 5, subject_delete_marker_ttl=SECOND_NS,
                      republish={"src": "S.>", "dest": "out.>"})
    sid = client.subscribe("out.a")
    client.once("S.a")
    assert client.next(sid, lambda one: "Nats-Marker-Reason" in one.headers).headers["Nats-Last-Sequence"] == "1"


def test_filters_of_a_source_that_share_subjects(client):
    client.add_stream("S", 1)
    transforms = [{"src": "S.a.*", "dest": "first.$1"}, {"src": "S.*.b", "dest": "second.$1"}]
    client.add_stream("T", 1, sources=[{"name": "S", "subject_transforms": transforms}])
    for subject in "S.a.b", "S.c.c", "S.c.b":
        client.put(subject)
    client.wait_for_count("T", 2)
    assert client.api("STREAM.INFO.T", subjects_filter=">")["state"]["subjects"] == {"first.b": 1, "second.c": 1}


def test_the_system_account_is_told_that_it_has_no_streams(server):
    system = RoamingClient([server("-js", "-sd", "{dir}/js", config=accounts())], "sys")
    for operation in "INFO", "STREAM.NAMES", "STREAM.CREATE.S", "CONSUMER.INFO.S.c":
        assert error_code(system.once("$JS.API." + operation).json()) == 10039


def test_the_limits_of_the_server_hold_below_those_of_an_account(server):
    one = server(config='jetstream {store_dir: "{dir}", max_mem: 1MB}\n' + accounts("jetstream: {max_mem: 1GB}"))
    assert error_code(RoamingClient([one]).try_add_stream("S", 1, storage="memory", max_bytes=2**21)) == 10028
    wait_for(lambda: "limits of account 'APP' exceed the server's" in one.log(), one.log)
