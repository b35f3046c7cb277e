"""What a route keeps across an upgrade: interest, messages on their way, compression and permissions."""
import concurrent.futures
import json
import os

import pytest

from account_user import User, accounts, wait_for_path
from harness import expect_delivery, free_port, wait_for
from leaf_nodes import Nodes
from pauses import paused, stopped
from route_peer import Peer
from upgrades import upgrade

ACCOUNTS = accounts(A="", B="") + "write_deadline: 60s\n"
BARRIER = "$SYS.REQ.MARTLET.BARRIER"


class Pair:
    """The server that is upgraded, and its peer. `both` is in the cluster block of each."""

    def __init__(self, nodes, peer_command, both="", own="", routes=4, flags=(), leaf_port=None, **options):
        self.nodes, self.port = nodes, free_port()
        self.peer = nodes.node("peer", peer_command, top=ACCOUNTS, leaf_port=leaf_port,
                               cluster=f"cluster {{name: C, listen: 127.0.0.1:{self.port}\n{both}\n}}")
        self.own = nodes.node("own", top=ACCOUNTS, flags=("--shards", "3", *flags), cluster=(
            f"cluster {{name: C, listen: 127.0.0.1:-1, routes: [nats://127.0.0.1:{self.port}]\n{both}\n{own}\n}}"),
            **options)
        self.wait_for_routes(routes)

    def routes(self):
        return [sorted((route["rid"], route.get("account"), route.get("compression"))
                       for route in server.json("/routez")["routes"]) for server in (self.own, self.peer)]

    def wait_for_routes(self, count):
        wait_for(lambda: [len(routes) for routes in self.routes()] == [count] * 2, self.routes)


@pytest.fixture(params=["martlet-server", "nats-server"])
def pair(request, server_command):
    nodes = Nodes(server_command)
    peer = request.getfixturevalue("reference_command") if request.param == "nats-server" else None
    yield lambda *arguments, **options: Pair(nodes, peer, *arguments, **options)
    for server in nodes.servers:
        print(f"--- {server}\n{server.log()[-3000:]}")
    nodes.stop()


def remote_interest(server):
    """The subjects under t. that its routes have asked for."""
    routes = server.json("/routez?subs=1")["routes"]
    subjects = (text for route in routes for text in route.get("subscriptions_list", []))
    return sorted(text for text in subjects if text.startswith("t."))


def wait_for_interest(server, *subjects):
    wait_for(lambda: remote_interest(server) == sorted(subjects), lambda: remote_interest(server))


def test_interest_that_changes_during_the_pause_arrives(pair):
    two = pair(own_binary=True)
    near, far = (User(server, "a").subscribe("t.kept").subscribe("t.old", 2) for server in (two.own, two.peer))
    leaving = User(two.own, "a").subscribe("t.leaving")
    wait_for_interest(two.peer, "t.kept", "t.old", "t.leaving")
    wait_for_interest(two.own, "t.kept", "t.old")
    before = two.routes()
    with paused(two.own):
        leaving.close()
        for client in (near, far):
            client.send(b"UNSUB 2\r\nSUB t.new 3\r\n")
        far.publish("t.kept", b"meanwhile")
        far.flush()
    assert near.next().body == b"meanwhile"
    for server in (two.own, two.peer):
        wait_for_interest(server, "t.kept", "t.new")
    for client in (near, far):
        client.close()
    for server in (two.own, two.peer):
        wait_for_interest(server)
    assert two.routes() == before
    assert two.own.json("/varz")["martlet"]["interest_differences"] == 0


def test_a_peer_hears_only_of_changes_and_its_cut_message_arrives(server):
    port = free_port()
    own = server("--shards", "3", config=f"cluster {{name: C1, listen: 127.0.0.1:{port}, pool_size: -1}}")
    own.route_port = port
    members = [User(own).subscribe("t.q", queue="q") for _ in range(5)]
    reader, peer = User(own).subscribe("t.cut"), Peer(own).join()

    def interest_lines(client):
        """What the peer is told up to the client's next subscription."""
        marker = f"marker.{os.urandom(4).hex()}"
        client.subscribe(marker, marker)
        return [line for line in peer.until(marker.encode()).splitlines() if b" t." in line]
    peer.send(b"RS+ $G t.q q 45\r\n")
    peer.ping()
    interest_lines(reader)
    peer.send(b"RMSG $G t.cut 10\r\n01234")
    upgrade(own)
    peer.send(b"56789\r\n")
    assert reader.next().body == b"0123456789"
    assert interest_lines(reader) == []
    members[0].send(b"UNSUB 1\r\n")
    assert interest_lines(members[0]) == [b"RS+ $G t.q q 4"]
    for _ in range(1000):
        reader.publish("t.q")
    assert 20 < sum(len(member.received(reader)) for member in members) < 200  # 4 of 49


def test_a_request_through_an_import_is_answered_across_the_route(pair):
    two = pair()
    for server in (two.own, two.peer):
        server.change(top=accounts(A="exports: [{service: ask}]", B="imports: [{service: {account: A, subject: ask}}]"))
    for asking, serving in ((two.own, two.peer), (two.peer, two.own)):
        with User(asking, "b").subscribe("reply") as asker, User(serving, "a").subscribe("ask") as service:
            wait_for_path(asker, "ask", service)
            asker.publish("ask", reply="reply")
            request = service.next()
            upgrade(two.own)
            service.publish(request.reply, b"answer")
            assert asker.next().body == b"answer"


def test_the_interest_of_the_peers_leaf_stays(pair):
    two = pair(leaf_port=free_port())
    leaf = two.nodes.leaf(two.peer, user="a")
    publisher, reader = User(two.own, "a"), User(leaf).subscribe("t.a").subscribe("t.q", 2, "q")
    for subject in ("t.a", "t.q"):
        wait_for_path(publisher, subject, reader)
    upgrade(two.own)
    for subject in ("t.a", "t.q"):
        publisher.publish(subject)
        assert reader.next().subject == subject
    reader.close()
    wait_for_interest(two.own)


def numbered(number):
    return b"%08d" % number * 100 + os.urandom(number % 300).hex().encode()


def expect_numbers(reader):
    """Returns how many have come before the empty message."""
    count = 0
    while body := reader.next().body:
        expect_delivery(body.startswith(b"%08d" % count * 100), f"{body[:8]} for {count}")
        count += 1
    return count


@pytest.mark.parametrize(("settings", "routes"), [("pool_size: -1", 1), ("compression: s2_fast, accounts: [A]", 5)],
                         ids=["single", "compressed and pinned"])
def test_messages_flow_in_both_directions_throughout(pair, backend, settings, routes):
    two = pair(settings, routes=routes, flags=("--io_backend", backend))
    paths = [(User(source, "a"), f"t.{target}", User(target, "a").subscribe(f"t.{target}"))
             for source, target in ((two.own, two.peer), (two.peer, two.own))]
    for path in paths:
        wait_for_path(*path)
    before = two.routes()

    def publish(publisher, subject):
        count = 0
        while not upgrades.done():
            for _ in range(20):
                publisher.publish(subject, numbered(count))
                count += 1
            publisher.flush()
            concurrent.futures.wait([upgrades], 0.002)  # a pace at which no reader is slow
        publisher.publish(subject, b"")
        return count

    with concurrent.futures.ThreadPoolExecutor(5) as pool:
        upgrades = pool.submit(lambda: [upgrade(two.own) for _ in range(3)])
        counts = [(pool.submit(publish, *path[:2]), pool.submit(expect_numbers, path[2])) for path in paths]
        for sent, received in counts:
            expect_delivery(sent.result() == received.result(), "the last messages are missing")
        upgrades.result()
    assert two.routes() == before


@pytest.mark.parametrize("settings", ["", "compression: s2_fast"], ids=["plain", "compressed"])
def test_a_stalled_peer_gets_the_unsent_bytes_and_confirms_a_barrier(pair, settings):
    two = pair(settings)
    publisher, asker, reader = User(two.own, "a"), User(two.own, "a"), User(two.peer, "a").subscribe("t.a")
    wait_for_path(publisher, "t.a", reader)
    before, bodies = two.routes(), [os.urandom(500_000) for _ in range(24)]
    with concurrent.futures.ThreadPoolExecutor() as pool:
        with stopped(two.peer):
            sending = pool.submit(lambda: [publisher.publish("t.a", body) for body in bodies])
            wait_for(lambda: any(route["pending_size"] > 400_000 for route in two.own.json("/routez")["routes"]),
                     "unsent bytes")
            asker.subscribe("t.answer").publish(BARRIER, b"", reply="t.answer")
            asker.flush()
            upgrade(two.own)
        for number, body in enumerate(bodies):
            expect_delivery(reader.next().body == body, f"message {number}")
        sending.result()
    if json.loads(asker.next().body)["complete"]:  # not on a machine that took five seconds for all this
        assert remote_interest(two.peer) == ["t.answer"]
    asker.publish(BARRIER, b"", reply="t.answer")
    assert json.loads(asker.next().body) == {"server": "own", "complete": True, "routes": 1}
    assert two.routes() == before


def test_permissions_of_routes_stay_and_follow_the_file(pair):
    def permissions(subject):
        return f"permissions {{import {{deny: {subject}}}, export {{deny: {subject}}}}}"
    two = pair(own=permissions("t.a"))
    near, far = (User(server, "a").subscribe("t.a").subscribe("t.b", 2) for server in (two.own, two.peer))
    for server in (two.own, two.peer):
        wait_for_interest(server, "t.b")
    upgrade(two.own)
    for source, target in ((two.own, far), (two.peer, near)):
        publisher = User(source, "a")
        for subject in ("t.a", "t.b"):
            publisher.publish(subject, str(source).encode())
        while (message := target.next()).body != str(source).encode():
            pass
        assert message.subject == "t.b"
    two.own.cluster = two.own.cluster.replace(permissions("t.a"), permissions("t.b"))
    two.own.configure(two.own.text())
    upgrade(two.own)
    for server in (two.own, two.peer):
        wait_for_interest(server, "t.a")


@pytest.mark.parametrize("upgrades", [False, True], ids=["reloaded", "upgraded"])
def test_interest_follows_an_account_to_a_route_of_its_own_and_back(pair, upgrades):
    two = pair("accounts: []\npool_size: 1", routes=2)
    clients = [User(two.own, user).subscribe(f"t.{user}.kept") for user in "ab"]
    for old, new, routes in (("[]", "[A]", 3), ("[A]", "[]", 2)):
        for user, client in zip("ab", clients, strict=True):
            client.subscribe(f"t.{user}.brief", 2)
        wait_for_interest(two.peer, "t.a.kept", "t.b.kept", "t.a.brief", "t.b.brief")
        two.own.cluster = two.own.cluster.replace(f"accounts: {old}", f"accounts: {new}")
        two.own.configure(two.own.text())
        upgrade(two.own) if upgrades else two.own.change()
        for client in clients:
            client.send(b"UNSUB 2\r\n")
        two.peer.change(cluster=two.peer.cluster.replace(f"accounts: {old}", f"accounts: {new}"))
        two.wait_for_routes(routes)
        wait_for_interest(two.peer, "t.a.kept", "t.b.kept")
        for user, client in zip("ab", clients, strict=True):
            wait_for_path(User(two.peer, user), f"t.{user}.kept", client)
