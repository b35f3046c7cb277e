"""What the server tells about accounts and their services, also across reloads and upgrades."""
import gzip
import json

import pytest

from account_user import User, accounts, wait_for_path
from harness import wait_for

WITH_GLOBAL = ("system_account: SYS\naccounts {SYS: {users: [{user: sys, password: p}]}}\n"
               "authorization {users: [{user: ann, password: p}]}\n")


def measured(sampling):
    return accounts(A=f"exports: [{{service: work, latency: {{subject: took, sampling: {sampling}}}}}]",
                    B="imports: [{service: {account: A, subject: work}}]")


def test_clients_and_links_of_the_global_account_have_events(nodes):
    hub = nodes.hub(top=WITH_GLOBAL)
    events = User(hub, "sys").subscribe("$SYS.ACCOUNT.$G.>")

    def event():
        message = events.next()
        return message.subject.split(".")[-1], json.loads(message.body)["client"]["kind"]

    User(hub, "ann").close()
    assert [event(), event()] == [("CONNECT", "Client"), ("DISCONNECT", "Client")]
    nodes.leaf(hub, user="ann").wait_for_links().end()
    assert [event(), event()] == [("CONNECT", "Leafnode"), ("DISCONNECT", "Leafnode")]


def test_each_reload_is_followed_by_a_statsz(start):
    server = start(WITH_GLOBAL)
    events = User(server, "sys").subscribe("$SYS.SERVER.*.STATSZ")
    tags = ["t0"]

    # The periodic events alone would need more time than any wait has.
    def has_seen_six():
        if len(tags) == 1 or any(json.loads(one.body)["server"].get("tags") == tags for one in events.received()):
            tags.append(f"t{len(tags)}")
            server.reload(WITH_GLOBAL + f"server_tags: {json.dumps(tags)}")
        return len(tags) > 7

    wait_for(has_seen_six, "an event for each reload")


def test_a_user_gets_compressed_answers_from_all_members(nodes):
    members = nodes.cluster("C", (None, None), top=accounts(A=""))
    user, _other = User(members[0], "a").subscribe("in.*"), User(members[1], "a")
    seen = set()

    def have_all_answered():
        for request in ("CONNZ", "STATZ"):
            user.publish(f"$SYS.REQ.ACCOUNT.PING.{request}", b"", f"in.{request}", {"Accept-Encoding": "br, GZIP;q=1"})
        for answer in [user.next(), *user.received()]:
            assert "Content-Encoding: gzip" in answer.headers
            seen.add((answer.subject, json.loads(gzip.decompress(answer.body))["server"]["name"]))
        return len(seen) == 4

    wait_for(have_all_answered, "two answers of each member")


def test_subscribers_are_counted_as_soon_as_all_have_answered(nodes, own):
    members = nodes.cluster("C", (None, None), top=accounts(A=""))
    user, _other = (User(member, "a").subscribe("in") for member in members)
    counts = []

    # If each request ran into its timeout, these would need more time than any wait has.
    def has_many():
        for _ in range(10):
            user.publish("$SYS.DEBUG.SUBSCRIBERS", b"in", "in")
            counts.append(int(user.next().body))
        return counts.count(2) >= 80

    wait_for(has_many, "80 counts")
    assert counts == sorted(counts)


def test_latency_results_spell_headers_as_go_does(start):
    server = start(measured("headers"))
    results, caller = User(server, "a").subscribe("took"), User(server, "b")
    caller.publish("work", headers={"X-B3-TraceId": "1", "x-b3-sampled": "1"})
    assert json.loads(results.next().body)["header"] == {"X-B3-Traceid": ["1"], "X-B3-Sampled": ["1"]}


@pytest.mark.parametrize("size", [1, 2])
def test_latency_measurements_outlast_upgrades_on_both_sides(nodes, own, size):
    members = nodes.cluster("C", (None,) * size, top=measured(100), flags=("--shards", "2"))
    worker, caller = User(members[-1], "a", name="worker").subscribe("work"), User(members[0], "b").subscribe("in")
    results = User(members[0], "a").subscribe("took")
    wait_for_path(results, "work", worker)
    for _ in range(2):
        caller.publish("work", reply="in")
        request = worker.next()
        for member in members:
            assert member.upgrade().returncode == 0
        worker.publish(request.reply)
        result = json.loads(results.next().body)
        assert (result["status"], result["requestor"]["acc"], result["responder"]["name"]) == (200, "B", "worker")
        assert result["total"] >= result["service"] > 0
