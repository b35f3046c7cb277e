"""Requests and events of the system account in a cluster, and what users may ask about their own account."""
import json
import signal

import pytest

from harness import Client, wait_for
from replicated import Cluster, accounts

RESTRICTED = ('{user: mute, password: mute, permissions: {publish: {deny: "$SYS.>"}}}, '
              '{user: asker, password: asker, permissions: {publish: {allow: "$SYS.REQ.>"}}}')


@pytest.fixture(scope="module")
def cluster(server_command):
    started = Cluster(server_command, [{"tags": [f"n{i}"]} for i in (1, 2, 3)], top=accounts(users=RESTRICTED))
    for name in ("S", "T"):
        started.app.add_stream(name)
    started.app.add_consumer("S", "c")
    for name in ("S", "T"):
        started.peers(name)
    yield started
    started.stop()


def id_of(member):
    return member.json("/varz")["server_id"]


def ask(cluster, member, what, **options):
    return cluster.system.once(f"$SYS.REQ.SERVER.{id_of(member)}.{what}", options).json()


def gather(client, subject, count, **options):
    """The answers by server."""
    client.flush()
    queue = client.send("$SYS.REQ." + subject, options)
    answers = [client.next(queue).json() for _ in range(count)]
    return {answer["server"]["name"]: answer for answer in answers}


def log_in(member, protocol=1):
    client = Client(member.port, greet=False)
    client.read_info()
    options = {"verbose": False, "user": "app", "pass": "app", "protocol": protocol}
    client.send(b"CONNECT " + json.dumps(options).encode() + b"\r\nPING\r\n")
    client.until(b"PONG\r\n")
    return client


def test_statsz_has_routes_and_jetstream(cluster):
    for name, answer in gather(cluster.system, "SERVER.PING", 3).items():
        member, statsz = cluster.named(name), answer["statsz"]
        assert ({(route["rid"], route["name"]) for route in statsz["routes"]} ==
                {(route["rid"], route["remote_name"]) for route in member.json("/routez")["routes"]})
        assert statsz["jetstream"]["meta"]["cluster_size"] == statsz["active_servers"] == 3
        assert statsz["jetstream"]["stats"]["ha_assets"] == 3 and answer["server"]["flags"] & 1


def test_health_has_its_status_code(cluster):
    member = cluster.members[1]
    assert ask(cluster, member, "HEALTHZ")["data"] == {"status": "ok", "status_code": 200}
    absent = ask(cluster, member, "HEALTHZ", account="APP", stream="ABSENT")["data"]
    assert (absent["status"], absent["status_code"]) == ("unavailable", 404)
    assert member.json("/healthz") == {"status": "ok"}


def test_jsz_has_pages_leaders_and_groups(cluster):
    def names(member, **options):
        return [one["name"] for one in ask(cluster, member, "JSZ", accounts=True, **options)["data"]["account_details"]]
    assert (names(cluster.members[0], limit=1), names(cluster.members[0], offset=1)) == (["APP"], ["OTHER"])
    answers = gather(cluster.system, "SERVER.PING.JSZ", 3, account="APP", consumer=True, raft=True,
                     stream_leader_only=True)
    led = [stream for one in answers.values() for stream in one["data"]["account_details"][0].get("stream_detail", [])]
    assert sorted(stream["name"] for stream in led) == ["S", "T"]
    assert all(stream["stream_raft_group"] == stream["cluster"]["raft_group"] for stream in led)
    assert [group["name"] for stream in led for group in stream.get("consumer_raft_groups", [])] == ["c"]
    assert [sum(one["data"].get(key, 0) for one in answers.values())
            for key in ("streams_leader", "consumers_leader")] == [2, 1]


def test_requests_about_one_account(cluster):
    assert {one["data"]["account_name"] for one in gather(cluster.system, "ACCOUNT.APP.INFO", 3).values()} == {"APP"}
    for answer in gather(cluster.system, "ACCOUNT.APP.JSZ", 3, streams=True).values():
        assert [stream["name"] for stream in answer["data"]["stream_detail"]] == ["S", "T"]
    for answer in gather(cluster.system, "ACCOUNT.SYS.JSZ", 3).values():
        assert answer["error"]["description"] == 'account "SYS" not jetstream enabled'


def test_connections_are_filtered_by_subject(cluster):
    member = cluster.members[2]
    with log_in(member) as wide, log_in(member) as other:
        for client, subject in ((wide, b"orders.*"), (other, b"prices.eu")):
            client.send(b"SUB %b 1\r\nPING\r\n" % subject)
            client.until(b"PONG\r\n")
        # What one request has asked the shards for must not stay for the next.
        ask(cluster, member, "SUBSZ", account="OTHER", subscriptions=True)
        found = ask(cluster, member, "CONNZ", filter_subject="*.us", subscriptions=True)["data"]["connections"]
        assert [(one["cid"], one["subscriptions_list"]) for one in found] == [(wide.info["client_id"], ["orders.*"])]


def test_a_client_is_kicked_or_asked_to_move(cluster):
    member = cluster.members[1]
    with log_in(member) as kicked, log_in(member) as moved, log_in(member, protocol=0) as old:
        assert "error" not in ask(cluster, member, "LDM", cid=moved.info["client_id"])
        while b'"ldm":true' not in moved.line():
            pass
        assert "Lame Duck" in ask(cluster, member, "LDM", cid=old.info["client_id"])["error"]["description"]
        cid = kicked.info["client_id"]
        assert "error" not in ask(cluster, member, "KICK", cid=cid)
        rest, is_closed = kicked.rest()
        assert is_closed and b"-ERR" not in rest
        wait_for(lambda: [one["reason"] for one in member.json(f"/connz?state=closed&cid={cid}")["connections"]]
                 == ["Kicked"], "the reason")
        assert ask(cluster, member, "KICK", cid=cid)["error"] == {
            "code": 500, "description": "no such client or leafnode id"}
        old.ping()


def test_no_request_of_a_tool_goes_unanswered(cluster):
    member = cluster.members[0]
    assert "no Go runtime" in ask(cluster, member, "PROFILEZ")["data"]["error"]
    assert "no Go runtime" in ask(cluster, member, "EXPVARZ")["error"]["description"]
    assert ask(cluster, member, "LEAFZ")["data"]["leafs"] == member.json("/leafz")["leafs"] == []
    assert ask(cluster, member, "GATEWAYZ")["data"]["outbound_gateways"] == {}
    assert ask(cluster, member, "IPQUEUESZ")["data"] == {}
    assert ask(cluster, member, "CONNZ", limit="5")["error"]["code"] == 400


@pytest.mark.parametrize("subject", ["ACCOUNT.PING.CONNZ", "SERVER.PING.CONNZ"])
def test_a_user_sees_its_own_account_on_all_servers(cluster, subject):
    others = [cluster.client(member, user="other") for member in cluster.members]
    for client in others:
        client.flush()
    answers = gather(others[0], subject, 3, auth=True, acc="APP", account="APP")
    for answer in answers.values():
        assert {one["account"] for one in answer["data"]["connections"]} == {"OTHER"}
    for answer in gather(others[0], "ACCOUNT.PING.STATZ", 3, accounts=["APP"]).values():
        assert [one["acc"] for one in answer["data"]["account_statz"]] == ["OTHER"]


def test_a_user_gets_no_more_than_its_permissions_allow(cluster):
    for subject in ("ACCOUNT.OTHER.CONNZ", "SERVER.PING.VARZ", f"SERVER.{id_of(cluster.members[0])}.KICK"):
        client = cluster.client()
        client.flush()
        assert client.next(client.send("$SYS.REQ." + subject)).status.startswith("503")
    mute = cluster.client(user="mute")
    queue = mute.send("$SYS.REQ.ACCOUNT.PING.CONNZ")
    mute.flush()
    assert "Permissions Violation" in mute.errors[0] and not mute.queues[queue]
    # An answer is no way to write to a stream.
    asker = cluster.client(user="asker")
    stolen = asker.subscribe("S.stolen")
    asker.publish("$SYS.REQ.ACCOUNT.PING.CONNZ", reply="S.stolen")
    assert len({asker.next(stolen).json()["server"]["name"] for _ in range(3)}) == 3
    assert cluster.app.put("S.a") == 1


def test_a_flood_of_a_user_leaves_room_for_operators(cluster):
    member = cluster.members[0]
    with log_in(member) as flood:
        flood.send(b"PUB $SYS.REQ.ACCOUNT.PING.CONNZ nobody 0\r\n\r\n" * 10_000)
        flood.send(b"PING\r\n")
        flood.until(b"PONG\r\n")
        for _ in range(5):
            assert "error" not in ask(cluster, member, "CONNZ")


def test_events_about_a_server(new_cluster):
    cluster = new_cluster()
    admin, leaving = cluster.client(cluster.members[0], user="sys"), cluster.members[2]
    prefix = f"$SYS.SERVER.{id_of(leaving)}."
    statsz, lame_duck, shutdown = (admin.subscribe(prefix + event) for event in ("STATSZ", "LAMEDUCK", "SHUTDOWN"))
    # The first one answers a request without a reply subject, the second one comes by itself.
    admin.publish("$SYS.REQ.SERVER.PING")
    assert [admin.next(statsz).json()["statsz"]["active_servers"] for _ in range(2)] == [3, 3]
    leaving.signal(signal.SIGUSR2)
    assert [admin.next(queue).json()["name"] for queue in (lame_duck, shutdown)] == ["n3", "n3"]
