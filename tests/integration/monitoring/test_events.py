"""Events and requests about accounts, compressed answers, and the client in audit advisories."""
import gzip
import json

import pytest

from harness import Client, wait_for
from observed import HOSTILE, log_in, start_cluster
from replicated import accounts

MUTE = '{user: mute, password: mute, permissions: {publish: {deny: "$SYS.>"}}}'


@pytest.fixture(scope="module")
def cluster(server_command):
    started = start_cluster(server_command, top=accounts(users=MUTE))
    yield started
    started.stop()


def test_changes_of_the_connections_are_published_and_can_be_asked_for(cluster):
    member = cluster.members[1]
    system = cluster.client(member, user="sys")
    queues = [system.subscribe(one) for one in ("$SYS.ACCOUNT.OTHER.SERVER.CONNS", "$SYS.SERVER.ACCOUNT.OTHER.CONNS")]
    clients = [log_in(member, "other", ["a", "b"]) for _ in range(300)]
    for queue in queues:
        event = system.next(queue, lambda message: message.json()["conns"] == 300).json()
        assert (event["type"], event["acc"], event["server"]["name"]) == (
            "io.nats.server.advisory.v1.account_connections", "OTHER", "n2")
    answer = cluster.system.request("$SYS.REQ.ACCOUNT.OTHER.CONNS").json()
    assert (answer["server"]["name"], answer["total_conns"], answer["num_subscriptions"]) == ("n2", 300, 600)
    for client in clients:
        client.close()
    system.next(queues[0], lambda message: message.json()["conns"] == 0)


@pytest.mark.parametrize(("login", "user"), [({"user": "nobody", "pass": "hunter2"}, "nobody"),
                                             ({"auth_token": "hunter2"}, None)])
def test_a_refusal_names_the_user_and_no_secret(cluster, login, user):
    member = cluster.members[0]
    system = cluster.client(member, user="sys")
    refusals = system.subscribe("$SYS.SERVER.*.CLIENT.AUTH.ERR")
    with Client(member.port, greet=False) as client:
        client.send(f"CONNECT {json.dumps(login)}\r\n".encode())
        event = system.next(refusals)
    assert event.json()["client"].get("user") == user and b"hunter2" not in event.body


def test_the_traffic_of_an_account_includes_routes(cluster):
    first, second, _ = cluster.members

    def statz(member):
        return next(one for one in member.json("/accstatz?unused=1")["account_statz"] if one["acc"] == "OTHER")
    with log_in(second, "other", ["routed"]) as reader, log_in(first, "other") as writer:
        def arrives():
            writer.send(b"PUB routed 5\r\nhello\r\n")
            writer.ping()
            return statz(first)["sent"]["routes"]["msgs"]
        count = wait_for(arrives, "the interest")
        reader.until(b"hello")
        wait_for(lambda: statz(second)["received"]["routes"] == {"msgs": count, "bytes": 5 * count}, "all of them")


def test_subscribers_are_counted_on_all_servers_and_only_in_the_own_account(cluster):
    clients = [log_in(one, subscribe=["count.a", "count.*", "count.a work"]) for one in cluster.members]
    clients.append(log_in(cluster.members[0], "other", ["count.a"]))
    for request, count in {"count.a": 9, "count.a work": 3, "count.b": 3, "count.>": 9, "none": 0, "": 0}.items():
        wait_for(lambda request=request, count=count: int(cluster.app.once("$SYS.DEBUG.SUBSCRIBERS", request).body)
                 == count, f"{count} for {request}")
    mute = cluster.client(user="mute")
    mute.send("$SYS.DEBUG.SUBSCRIBERS", "count.a")
    mute.flush()
    assert "Permissions Violation" in mute.errors[0]


def test_answers_are_compressed_on_request(cluster):
    def ask(encoding):
        return cluster.system.once("$SYS.REQ.SERVER.PING.VARZ", {"server_name": "n2"}, {"Accept-Encoding": encoding})
    assert json.loads(gzip.decompress(ask("GZIP").body))["data"]["server_name"] == "n2"
    assert ask("s2").body.startswith(b"\xff\x06\x00\x00sNaPpY") and ask("br").json()["data"]["server_name"] == "n2"
    assert [ask(one).headers for one in ("gzip", "snappy", "br")] == [
        {"Content-Encoding": one} for one in ("gzip", "snappy", "identity")]


@pytest.mark.parametrize("headers", [b"", b'NATS/1.0\r\nMartlet-Client: {"user":"forged"}\r\n\r\n', b"junk"])
def test_an_audit_advisory_names_the_client_of_any_member(cluster, headers):
    cluster.app.add_stream("S")
    for member in cluster.members:
        auditor = cluster.client(member)
        audits = auditor.subscribe("$JS.EVENT.ADVISORY.API")
        wait_for(lambda auditor=auditor, audits=audits: auditor.info("S") and auditor.queues[audits], "the interest")
        with log_in(member, name=HOSTILE + "\r\n", lang="python") as client:
            sizes = b"%d %d" % (len(headers), len(headers)) if headers else b"0"
            client.send(b"%sPUB $JS.API.CONSUMER.NAMES.S r %s\r\n%s\r\n" % (b"H" * bool(headers), sizes, headers))
            named = auditor.next(audits, lambda message: "NAMES" in message.json()["subject"]).json()["client"]
        assert {key: named[key] for key in ("acc", "user", "name", "id", "host", "server", "cluster", "lang")} == {
            "acc": "APP", "user": "app", "name": HOSTILE + "\r\n", "id": client.info["client_id"],
            "host": "127.0.0.1", "server": member.name, "cluster": "C", "lang": "python"}
        auditor.close()
