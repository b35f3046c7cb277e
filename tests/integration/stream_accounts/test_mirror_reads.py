"""Direct gets that a mirror or a follower answers in the place of the stream's leader."""
import signal
import time
from concurrent.futures import ThreadPoolExecutor

import pytest

from harness import expect_delivery, wait_for
from replicated import Cluster, accounts
from roaming_client import SECOND_NS, RoamingClient
from upgrades import upgrade

ON = "replica_reads: true"


def settings(more):
    return f'jetstream {{store_dir: "{{dir}}/js", {more}}}\n' + accounts()


def answers(client, count=60, subject="$JS.API.DIRECT.GET.S.S.a", body=""):
    """Who has answered with what, when each of so many requests has one answer."""
    client.flush()
    queues = [client.send(subject, body) for _ in range(count)]
    found = [client.next(queue) for queue in queues]
    client.flush()
    expect_delivery(not any(client.queues[queue] for queue in queues), "a second answer")
    return {(one.headers.get("Nats-Stream"), one.status[:3] or one.body) for one in found}


def wait_for_answers(client, expected, **options):
    wait_for(lambda: answers(client, **options) == expected, lambda: answers(client, **options))


@pytest.fixture
def three(server_command):
    cluster = Cluster(server_command, [{"tags": [f"n{i}"]} for i in (1, 2, 3)], jetstream=ON)
    yield cluster
    cluster.stop()


def test_a_mirror_answers_only_where_stale_reads_are_allowed(server):
    one = server(config=settings(""))
    client = RoamingClient([one])
    client.add_stream("S", 1, allow_direct=True)
    client.put("S.a", "value")
    assert client.add_stream("M", 1, mirror={"name": "S"})["config"]["mirror_direct"]
    client.add_stream("PART", 1, mirror={"name": "S", "filter_subject": "S.b"})
    client.wait_for_count("M", 1)
    assert answers(client) == {("S", b"value")}
    wait_for(lambda: "mirror_direct has no effect: reads from a mirror need" in one.log(), one.log)
    both = {("S", b"value"), ("M", b"value")}
    one.reload(settings(ON))
    client.info("S"), client.info("M")
    assert answers(client) == both
    upgrade(one)
    wait_for_answers(client, both, subject="$JS.API.DIRECT.GET.S", body={"seq": 1})
    client.change("STREAM.DELETE.S")
    client.info("M")
    assert answers(client) == {("M", b"value")}
    one.reload(settings(""))
    wait_for_answers(client, {(None, "503")}, count=1)
    one.configure(settings(ON))
    one.kill()
    one.start()
    client.info("M")
    assert answers(client) == {(None, "503")}


def test_a_mirror_answers_the_gets_that_an_upgrade_has_held(server):
    one = server(config=settings(ON))
    client = RoamingClient([one])
    client.add_stream("S", 1, allow_direct=True)
    client.put("S.a", "value")
    client.add_stream("M", 1, mirror={"name": "S"})
    both = {("S", b"value"), ("M", b"value")}
    wait_for_answers(client, both)
    with ThreadPoolExecutor(1) as pool:
        upgrades = pool.submit(lambda: [upgrade(one) for _ in range(3)])
        while not upgrades.done():
            assert answers(client) == both
        upgrades.result()


def test_a_mirror_hides_what_has_expired_in_its_origin(server):
    client = RoamingClient([server(config=settings(ON))])
    client.add_stream("S", 1, allow_direct=True)
    client.put("S.a", "value")
    client.add_stream("M", 1, mirror={"name": "S"})
    wait_for_answers(client, {("S", b"value"), ("M", b"value")})
    client.update("S", max_age=SECOND_NS // 10, duplicate_window=0)
    client.wait_for_count("S", 0)
    assert client.count("M") == 1
    for body in {"seq": 1}, {"next_by_subj": "S.*"}, {"last_by_subj": "S.a"}, {"multi_last": ["S.*"]}:
        assert answers(client, subject="$JS.API.DIRECT.GET.S", body=body) == {(None, "404")}


def test_a_mirror_goes_on_while_its_origin_is_down(three):
    first, second, third = three.members
    three.app.add_stream("S", 1, allow_direct=True, placement={"tags": [first.name]})
    three.app.put("S.a", "value")
    three.app.add_stream("M", mirror={"name": "S"})
    three.lead_on("M", second)
    wait_for_answers(three.client(third), {("S", b"value"), ("M", b"value")})
    first.kill()
    client = three.client(third)
    wait_for(lambda: all(route["remote_name"] != first.name for route in third.json("/routez")["routes"]), "its end")
    assert answers(client) == {("M", b"value")}
    three.lead_on("M", third)
    wait_for_answers(client, {("M", b"value")})


def test_a_follower_hides_what_its_leader_has_not_removed(three):
    three.app.add_stream("S", allow_direct=True, allow_msg_ttl=True)
    leader, follower = three.leader("S"), three.followers("S")[0]
    client = three.client(follower)
    three.app.put("S.a", "lasting")
    three.app.put("S.a", "brief", {"Nats-TTL": 1})
    expiry = time.monotonic() + 1
    wait_for(lambda: follower.streams()["S"]["state"]["last_seq"] == 2, "the follower has both")
    time.sleep(max(0, expiry - 0.1 - time.monotonic()))
    leader.signal(signal.SIGSTOP)
    try:
        time.sleep(max(0, expiry - time.monotonic()))  # at least: more does no harm
        bodies = {"last_by_subj": "S.a"}, {"multi_last": ["S.*"]}
        # Some of the requests go to the leader.
        queues = [[client.send("$JS.API.DIRECT.GET.S", body) for _ in range(30)] for body in bodies]
        client.flush()
    finally:
        leader.signal(signal.SIGCONT)
    client.info("S")
    assert {one.body for part in queues for queue in part for one in client.queues[queue]} <= {b"lasting", b""}
    wait_for_answers(client, {("S", b"lasting")})
