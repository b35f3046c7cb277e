"""Fast and atomic batches: compared with nats-server, at their limits, and beside other features."""
import random

import pytest

from cluster import Configured, mesh, own_kind
from harness import wait_for
from strict_client import StrictClient

START, APPEND, COMMIT, END, PING = range(5)
STORE = 'jetstream { store_dir: "{dir}/js" }'
BATCHED = {"allow_batched": True, "allow_atomic": True}


def responses(client, subject="S"):
    """All that the stream has answered so far. It answers in order, so a refused publish marks the end."""
    client.request(subject, headers={"Nats-Expected-Stream": "other"})
    received, client.received = client.received, []
    return [message.body for message in received]


def fast(client, batch, sequence, operation, subject="S"):
    client.publish(subject, f"in.{batch}.10.fail.{sequence}.{operation}.$FI")
    return responses(client, subject)


def atomic(client, batch, sequence, operation, subject="S", more=None):
    commit = {COMMIT: {"Nats-Batch-Commit": 1}, END: {"Nats-Batch-Commit": "eob"}}.get(operation, {})
    headers = {"Nats-Batch-Id": batch, "Nats-Batch-Sequence": sequence, **commit, **(more or {})}
    return [client.request(subject, headers=headers).body]


def errors(bodies):
    return [body["error"]["err_code"] for body in bodies if "error" in body]


def random_batch(rng, name):
    """Yields the reply subject, body and headers of each message."""
    flow, gaps = rng.choice([0, 1, 2, 3, 7, 400, 70000, "x"]), rng.choice(["ok", "fail"])
    sequence = 0
    for left in reversed(range(rng.choice([1, 2, 5, 20]))):
        # After a refused message in mode `ok`, nats-server never ends a batch that steps back.
        sequence += rng.choices([1, 2, 600, 0 if gaps == "fail" else 1], [40, 1, 1, 1])[0]
        if rng.random() < 0.15:
            yield f"in.{name}.{flow}.{gaps}.{sequence - 1}.{PING}.$FI", "", None
        operation = rng.choice([COMMIT, END]) if left == 0 else START if sequence == 1 else APPEND
        fields = [name, flow, gaps, sequence, operation]
        if rng.random() < 0.02:
            fields[rng.randrange(5)] = rng.choice(["-1", "x" * 65, "a.b"])
        headers = rng.choices([None, {"Nats-Msg-Id": rng.randrange(5)}, {"Nats-Expected-Stream": "T"},
                               {"Nats-Expected-Last-Subject-Sequence": 0},
                               {"Nats-Required-Api-Level": rng.choice([1, 1, 99])}], [30, 10, 1, 1, 1])[0]
        yield f"in.{'.'.join(map(str, fields))}.$FI", "x" * rng.choices([3, 300], [60, 1])[0], headers


@pytest.mark.parametrize("seed, config", list(enumerate([
    {}, {"storage": "memory"}, {"retention": "interest"}, {"max_msgs": 150, "discard": "new"},
    {"subject_transform": {"src": "S", "dest": "stored.here"}, "max_msgs_per_subject": 50}])))
def test_random_fast_batches_get_the_responses_of_nats_server(server, reference_command, seed, config):
    rng = random.Random(seed)
    clients = [StrictClient(server(config=STORE, **kind).port) for kind in ({}, {"command": reference_command})]
    for client in clients:
        client.stream("S", max_msg_size=200, **BATCHED, **config)
    batches = [random_batch(rng, f"b{number}") for number in range(80)]
    while batches:
        batch = rng.choice(batches[:1 + seed])
        if not (message := next(batch, None)):
            batches.remove(batch)
            continue
        for client in clients:
            client.publish("S", *message)
        ours, theirs = map(responses, clients)
        assert ours == theirs, message
    ours, theirs = (client.api("STREAM.INFO.S")["state"] for client in clients)
    assert all(ours[field] == theirs[field] for field in ("messages", "bytes", "last_seq")), (ours, theirs)


@pytest.fixture(params=["martlet-server", "nats-server"])
def limited(request, server, server_command):
    """Returns a client of a server with these batch limits and the streams S and T."""
    command = server_command if request.param == "martlet-server" else request.getfixturevalue("reference_command")

    def start(limits):
        config = 'jetstream { store_dir: "{dir}/js", limits { batch { ' + limits + " } } }"
        client = StrictClient(server(command=command, config=config).port)
        client.stream("S", **BATCHED)
        client.stream("T", **BATCHED)
        return client

    return start


@pytest.mark.parametrize("send, too_many, unknown", [(fast, 10211, 10208), (atomic, 10210, 10176)])
def test_commit_update_and_deletion_free_the_slots_of_batches(limited, send, too_many, unknown):
    client = limited('max_inflight_per_stream: 2, max_inflight_total: 3, timeout: "1h"')
    assert [errors(send(client, name, 1, START)) for name in "abc"] == [[], [], [too_many]]
    assert [errors(send(client, name, 1, START, "T")) for name in "ab"] == [[], [too_many]]
    assert send(client, "a", 2, COMMIT)[-1]["count"] == 2
    assert not errors(send(client, "b", 1, START, "T"))
    client.api("STREAM.DELETE.T")
    assert not errors(send(client, "c", 1, START))
    client.stream("S", "UPDATE", description="keeps its batches", **BATCHED)
    assert not errors(send(client, "c", 2, APPEND))
    client.stream("S", "UPDATE")
    client.stream("S", "UPDATE", **BATCHED)
    assert errors(send(client, "c", 3, COMMIT)) == [unknown]
    assert [errors(send(client, name, 1, START)) for name in "de"] == [[], []]


@pytest.mark.parametrize("send", [fast, atomic])
def test_a_timeout_frees_the_slot(limited, send):
    client = limited('max_inflight_total: 1, timeout: "100ms"')
    send(client, "a", 1, START)
    wait_for(lambda: not errors(send(client, "b", 1, START)), "a free slot")
    assert errors(send(client, "a", 2, APPEND))


def test_size_and_api_level_of_atomic_batches(limited):
    client = limited('max_msgs: 1, timeout: "1h"')
    client.subscribe("$JS.EVENT.ADVISORY.STREAM.BATCH_ABANDONED.S", "events")
    for name in "ab":
        atomic(client, name, 1, START)
    assert atomic(client, "a", 2, END)[0]["count"] == 1
    assert atomic(client, "b", 2, COMMIT)[0]["error"]["description"] == "atomic publish batch is too large: 1"
    assert errors(atomic(client, "c", 1, COMMIT, more={"Nats-Required-Api-Level": 99})) == [10185]
    assert [client.wait(sid="events").body["reason"] for _ in range(2)] == ["large", "unsupported"]


def test_a_step_back_ends_a_batch_that_allows_gaps(server):
    client = StrictClient(server(config=STORE).port)
    client.stream("S", max_msgs=1, discard="new", **BATCHED)
    for sequence, operation in (1, START), (2, APPEND), (2, APPEND):
        client.publish("S", f"in.b.10.ok.{sequence}.{operation}.$FI")
    assert responses(client)[-2:] == [{"type": "gap", "last_seq": 3, "seq": 2},
                                      {"stream": "S", "seq": 1, "batch": "b", "count": 2}]


def test_a_denied_publish_is_a_gap_and_acks_cannot_reach_the_api(server):
    one = server(config=STORE + """
        authorization { users: [{user: admin, password: p},
                                {user: writer, password: p, permissions: {publish: S}}] }""")

    def connect(user):  # one at a time, because all clients have the same inbox
        return StrictClient(one.port, **{"user": user, "pass": "p"})

    connect("admin").stream("S", subjects=["S", "denied"], **BATCHED)
    writer = connect("writer")
    fast(writer, "b", 1, START)
    writer.publish("denied", f"in.b.10.fail.2.{APPEND}.$FI")
    assert fast(writer, "b", 3, COMMIT) == [{"type": "gap", "last_seq": 2, "seq": 3},
                                            {"stream": "S", "seq": 1, "batch": "b", "count": 1}]
    assert "Permissions Violation" in writer.errors[0]
    writer.publish("S", f"$JS.API.CONSUMER.CREATE.S.c.10.fail.1.{START}.$FI")
    responses(writer)
    info = connect("admin").api("INFO")
    assert (info["consumers"], info["api"]["errors"]) == (0, 0)


def test_a_batch_from_another_member_outlives_a_reload_and_its_acks_a_kill(server_command):
    kind = own_kind(server_command)
    top = 'jetstream { store_dir: "{dir}/js", limits { batch { timeout: "1h" } } }'
    with Configured(kind, "A", top=top) as one, Configured(kind, "B", routes=[one.route_port]) as two:
        mesh([one, two])
        client = StrictClient(two.port)
        wait_for(lambda: not client.request("$JS.API.INFO").status, "JetStream over the route")
        client.stream("S", **BATCHED)
        fast(client, "b", 1, START)
        one.reload(top=top + "\nmax_connections: 99")
        for sequence in range(2, 2001):
            client.publish("S", f"in.b.10.fail.{sequence}.{APPEND}.$FI")
        assert responses(client) == [{"type": "ack", "seq": seq, "msgs": 10} for seq in range(10, 2001, 10)]
        one.kill()
        one.start()
        client = StrictClient(one.port)
        wait_for(lambda: not client.request("$JS.API.INFO").status, "JetStream after the restart")
        assert client.api("STREAM.INFO.S")["state"]["messages"] == 2000
        assert errors(fast(client, "b", 2001, COMMIT)) == [10208]
