"""JetStream in clusters: the single holder, founding, the upgrade from one to the other, and disagreements."""
import argparse
import contextlib
import os
import pathlib
import re
import shutil
import subprocess

import pytest

from cluster import Configured, arrives, find_kinds, mesh, own_kind, subscribe
from harness import expect_delivery, free_port, wait_for
from server_process import TooLate
from test_jetstream import Asker

STORE = 'jetstream { store_dir: "{dir}/js" }'


def pytest_generate_tests(metafunc):
    """`other` is each server program there is."""
    if "other" in metafunc.fixturenames:
        options = metafunc.config.option
        kinds = find_kinds(argparse.Namespace(server=options.server, nats_server=options.nats_server))
        metafunc.parametrize("other", [kind for kind in kinds if not kind.name.startswith("2.9.")], ids=str)


@pytest.fixture
def own(server_command):
    return own_kind(server_command)


def serves(node):
    """Waits until the API answers clients of `node`."""
    def answers():
        with Asker(node.port) as client:
            return "error" not in (client.ask("$JS.API.INFO") or {"error": "no responders"})
    wait_for(answers, lambda: f"an answer of JetStream at {node.name}: {node.log()[-2000:]}")


def leader(node):
    """The server with the streams, once `node` has heard of it."""
    return wait_for(lambda: node.json("/jsz")["meta_cluster"].get("leader"), node.log)


def test_clients_of_all_members(own, other):
    """Streams, acks, pull and push consumers from a server that has none of them."""
    with Configured(own, "A", top=STORE) as one, Configured(other, "B", routes=[one.route_port]) as two:
        mesh([one, two])
        serves(two)
        with Asker(two.port) as client:
            client.make_stream()
            for number in range(1, 101):
                assert client.ask("S.x", b"%d" % number) == {"stream": "S", "seq": number}
            assert client.ask("$JS.API.CONSUMER.CREATE.S.c", {
                "stream_name": "S", "config": {"durable_name": "c", "ack_policy": "explicit"}})["name"] == "c"
            client.send(b"SUB pulled 2\r\nPUB $JS.API.CONSUMER.MSG.NEXT.S.c pulled 2\r\n50\r\n")
            takes(client, b"2", "c", 50)
            assert client.ask("$JS.API.CONSUMER.INFO.S.c")["num_ack_pending"] == 50
            client.send(b"SUB pushed 3\r\n")
            client.ping()
            answer = client.ask("$JS.API.CONSUMER.CREATE.S.p", {
                "stream_name": "S", "config": {"name": "p", "deliver_subject": "pushed", "ack_policy": "explicit"}})
            assert answer["name"] == "p", answer
            for reply in takes(client, b"3", "p", 100):
                client.send(b"PUB %b 4\r\n+ACK\r\n" % reply)
            wait_for(lambda: client.ask("$JS.API.CONSUMER.INFO.S.p")["ack_floor"]["stream_seq"] == 100, "the acks")


def takes(client, sid, consumer, count):
    """Messages from the first on, as clients of the server with the streams get them. Returns the subjects for acks."""
    replies = []
    for number in range(1, count + 1):
        verb, subject, its_sid, reply, size = client.line().split(b" ")
        payload = client.line()
        expected = rb"\$JS\.ACK\.S\.%b\.1\.%d\.%d\.\d+\.%d" % (consumer.encode(), number, number, 100 - number)
        expect_delivery((verb, subject, its_sid, payload) == (b"MSG", b"S.x", sid, b"%d" % number) and
                        int(size) == len(payload) and re.fullmatch(expected, reply), f"{number}: {subject} {reply}")
        replies.append(reply)
    return replies


def test_the_other_has_the_streams(own):
    """Who comes without streams stands aside; who waits for them does so after a restart, too."""
    with Configured(own, "A", top=STORE) as one, Configured(own, "B", routes=[one.route_port], top=STORE) as two:
        mesh([one, two])
        serves(two)
        with Asker(two.port) as client:
            client.make_stream()
        names = {leader(node) for node in (one, two)}
        assert len(names) == 1, names
        host, guest = (one, two) if names == {"A"} else (two, one)
        wait_for(lambda: guest.json("/healthz") == {"status": "ok", "jetstream_server": host.name}, guest.log)
        assert [health(node, f"account=$G&stream={name}") for node in (host, guest) for name in "ST"] == [200, 404, 404, 404]
        wait_for(lambda: "JetStream runs on server %s of this cluster" % host.name in guest.log(), guest.log)
        wait_for(lambda: os.path.exists(os.path.join(guest.dir, "js/martlet/elsewhere.a")) or
                 os.path.exists(os.path.join(guest.dir, "js/martlet/elsewhere.b")), "the name on disk")
        host.end()
        guest.end()
        guest.start()
        wait_for(lambda: "JetStream waits for server %s" % host.name in guest.log(since_start=True), guest.log)
        with Asker(guest.port) as client:
            assert client.ask("$JS.API.STREAM.CREATE.S", {"name": "S"}) is None
        host.start()
        mesh([one, two])
        serves(guest)
        with Asker(guest.port) as client:
            assert client.ask("$JS.API.STREAM.NAMES")["streams"] == ["S"]


class Nameless(Configured):
    def text(self):
        return super().text().replace(f"server_name: {self.name}\n", "")


@contextlib.contextmanager
def holder_and_guests(own, make, tops, storage="file"):
    """Three servers with one list of routes. The first has stream S, and the others know that."""
    ports = [free_port() for _ in tops]
    with contextlib.ExitStack() as stack:
        nodes = [stack.enter_context(make(own, name, routes=ports, route_port=port, top=top))
                 for name, port, top in zip("ABC", ports, tops, strict=True)]
        wait_for(lambda: all(health(node) == 200 for node in nodes), nodes[0].log)
        accepted(nodes[0], "$JS.API.STREAM.CREATE.S", {"name": "S", "subjects": ["S.>"], "storage": storage})
        nodes.sort(key=lambda node: (not node.json("/jsz").get("streams"), not node.top))
        for guest in nodes[1:]:
            wait_for(lambda guest=guest: not guest.top or len(list(store_of(guest).glob("incarnations.*"))) == 2,
                     "the holder on disk")
        yield nodes


@pytest.mark.parametrize("holder_returns", [True, False])
@pytest.mark.parametrize("make, last_top", [(Nameless, STORE), (Configured, ""), (Nameless, "")],
                         ids=["nameless", "two stores", "both"])
def test_an_empty_store_does_not_replace_the_holder(own, replicates, make, last_top, holder_returns):
    with holder_and_guests(own, make, [STORE, STORE, last_top]) as (holder, emptied, last):
        accepted(emptied, "S.x", b"kept")
        holder.end()
        emptied.end()
        shutil.rmtree(store_of(emptied))
        emptied.start()
        advice = "confirm STORE_DIR --without-missing' on" if last_top else "If it is gone for good, restart"
        wait_for(lambda: advice in emptied.log(since_start=True), emptied.log)
        assert health(emptied) == 503
        if holder_returns:
            holder.start()
            assert accepted(emptied, "S.x", b"next")["seq"] == 2
            wait_for(lambda: all(health(node) == 200 for node in (holder, emptied, last)), emptied.log)
            return
        last.end()
        for file in store_of(last).glob("elsewhere.*"):
            file.unlink()
        last.start()
        assert declare(emptied)["state"]["messages"] == 0


def test_a_nameless_holder_that_returns_without_streams_is_recognized(own, replicates):
    with holder_and_guests(own, Nameless, [STORE] * 3, storage="memory") as (holder, guest, _):
        holder.end()
        holder.start()
        assert declare(guest)["state"]["messages"] == 0


def test_neither_of_two_vanishes(own):
    """Both have streams: core messages cross, the log says what to do, and each serves only its own clients."""
    with Configured(own, "A", top=STORE) as one, Configured(own, "B", top=STORE) as two:
        for node in (one, two):
            serves(node)
            with Asker(node.port) as client:
                client.make_stream()
        two.reload(routes=[one.route_port])
        check_split(one, two, "have streams, and no replicated cluster is founded")


def check_split(one, two, text):
    """Both have a stream S. What a client of `one` does to it leaves that of `two` alone."""
    wait_for(lambda: text in one.log(), one.log)
    assert [health(one, query) for query in ("", "js-enabled-only=1", "js-server-only=1")] == [503, 200, 200]
    with one.client() as publisher, two.client() as subscriber, Asker(one.port) as client:
        subscribe(subscriber, "plain", 1)
        arrives(publisher, subscriber, "plain")
        assert client.ask("$JS.API.STREAM.DELETE.S")["success"]
        arrives(publisher, subscriber, "plain")
    with Asker(two.port) as client:
        assert client.ask("$JS.API.STREAM.INFO.S")["config"]["name"] == "S"


def with_own_leader(node):
    """Two nats-servers 2.10 can start with a system route on which one never hears the other's votes."""
    try:
        wait_for(lambda: node.json("/jsz")["meta_cluster"].get("leader"), node.log, seconds=15)
    except TooLate:
        node.end()
        node.start()
    return node


def test_nats_servers_keep_their_streams(own, other):
    """Members with JetStream are found before this server begins to serve, and its clients use theirs."""
    if other.name == "martlet":
        pytest.skip("see test_the_other_has_the_streams")
    ports = [free_port(), free_port()]
    with Configured(other, "B", route_port=ports[0], routes=[ports[1]], top=STORE) as two, \
            with_own_leader(Configured(other, "C", route_port=ports[1], routes=[ports[0]], top=STORE)) as three, \
            Configured(own, "A", routes=ports, top=STORE) as one:
        mesh([one, two, three])
        wait_for(lambda: "JetStream runs on server " in one.log(), one.log)
        assert leader(one) in ("B", "C")

        def created():
            """At first there is no leader, then no place for it, and some requests get no answer."""
            with Asker(one.port) as client:
                client.send(b'PUB $JS.API.STREAM.CREATE.S answers 31\r\n{"name":"S","subjects":["S.>"]}\r\n')
                try:
                    return b'"config":' in client.until(b"}\r\n", timeout=2)
                except TimeoutError:
                    return False
        wait_for(created, two.log)
        with Asker(one.port) as client:
            wait_for(lambda: client.ask("S.x", b"1") is not None, "an acknowledgement")
            assert client.ask("$JS.API.CONSUMER.CREATE.S.c", {
                "stream_name": "S", "config": {"durable_name": "c", "ack_policy": "explicit"}})["name"] == "c"
            client.send(b"SUB pulled 2\r\n")

            def pulled():
                """A consumer without a leader yet answers with a status."""
                client.send(b"PUB $JS.API.CONSUMER.MSG.NEXT.S.c pulled 1\r\n1\r\n")
                head = client.line()
                client.line() if head.startswith(b"MSG") else client.until(b"\r\n\r\n\r\n")
                return head.startswith(b"MSG S.x 2 $JS.ACK.S.c.1.")
            wait_for(pulled, "a message")


# Replicated clusters ---------------------------------------------------------------------------------------------


def health(node, query=""):
    return node.get("/healthz?" + query).status


def healthy(nodes):
    mesh(nodes)
    for node in nodes:
        wait_for(lambda node=node: health(node) == 200, lambda node=node: node.log()[-3000:])


def store_of(node):
    return pathlib.Path(node.dir, "js/martlet")


def is_member(node):
    return (store_of(node) / "format").read_text() in ("5\n", "6\n", "7\n", "8\n")


def accepted(node, subject, body):
    """Asks until the answer is no error: leaders and interest take a moment."""
    answers = [None]

    def ask():
        with Asker(node.port) as client, contextlib.suppress(TimeoutError):
            client.timeout = 3
            answers.append(client.ask(subject, body))
        return answers[-1] is not None and "error" not in answers[-1]
    wait_for(ask, lambda: f"{subject}: {answers[-1]}")
    return answers[-1]


def declare(node, verb="CREATE", replicas=1):
    return accepted(node, f"$JS.API.STREAM.{verb}.S", {"name": "S", "subjects": ["S.>"], "num_replicas": replicas})


@pytest.fixture
def replicates(own):
    """Skips the test in a build without replication, where a server does not wait for its routes."""
    with Configured(own, "A", routes=[free_port()], top=STORE) as one:
        wait_for(lambda: "JetStream waits for its cluster" in one.log() or health(one) == 200, one.log)
        if health(one) == 200:
            pytest.skip("built without replication")


@pytest.fixture
def start(own, replicates):
    """Starts server A, B or C of a cluster with one list of routes."""
    ports = {name: free_port() for name in "ABC"}
    with contextlib.ExitStack() as stack:
        def one(name, kind=own, top="", lines=""):
            return stack.enter_context(Configured(kind, name, routes=list(ports.values()), route_port=ports[name],
                                                  top=STORE + "\n" + top, lines=lines))
        yield one


def test_a_new_cluster_waits_for_all_its_servers(start):
    one = start("A")
    wait_for(lambda: "JetStream waits for its cluster: no answer from 127.0.0.1:" in one.log(), one.log)
    assert [health(one, query) for query in ("", "js-enabled-only=1", "js-server-only=1")] == [503, 200, 200]
    with Asker(one.port) as client:
        error = wait_for(lambda: client.ask("$JS.API.INFO"), "an answer")["error"]
        assert error["err_code"] == 10008 and "waits for the other servers" in error["description"]
    nodes = [one, start("B"), start("C")]
    healthy(nodes)
    declare(nodes[1])
    assert all(map(is_member, nodes))
    wait_for(lambda: all("the replicated cluster" in node.log() for node in nodes), "all have logged their cluster")
    assert sum("JetStream founds" in node.log() for node in nodes) == 1
    wait_for(lambda: len({leader(node) for node in nodes}) == 1, "one meta leader")
    wait_for(lambda: sorted(node.get("/jsz?leader-only=1").status for node in nodes) == [200, 400, 400], "the leader")
    assert "_meta_" in one.json("/raftz")["$SYS"]


def test_a_new_cluster_goes_on_without_a_server_as_the_log_says(start):
    nodes = [start(name) for name in "AB"]
    for node in nodes:
        wait_for(lambda node=node: "remove them from the routes of each server and reload" in node.log(), node.log)
    for node in nodes:
        node.reload(routes=[one.route_port for one in nodes])
    healthy(nodes)
    declare(nodes[0], replicas=2)
    nodes.append(start("C"))
    healthy(nodes)
    assert all(map(is_member, nodes))


@pytest.mark.parametrize("top, lines", [
    ("max_payload: 70000", ""),
    ("no_sys_acc: true", ""),
    ("", "pool_size: -1, compression: s2_fast"),
    ("", 'permissions { import: ["S.>", "$JS.>", answers], export: ["S.>", "$JS.>", answers] }'),
])
def test_frames_cross_any_route_unseen(start, top, lines):
    nodes = [start(name, top=top, lines=lines) for name in "ABC"]
    healthy(nodes)
    declare(nodes[0], replicas=3)
    accepted(nodes[1], "S.x", b"first")
    with nodes[2].client() as listener, Asker(nodes[1].port) as client:
        subscribe(listener, ">", 1)
        client.send(b"PUB S.x answers 60000\r\n%b\r\n" % (b"x" * 60000) * 100)
        assert [client.answer()["seq"] for _ in range(100)] == list(range(2, 102))
        listener.send(b"PING\r\n")
        assert b"$FRAME" not in listener.until(b"PONG\r\n")


def test_a_wiped_member_joins_again(start):
    nodes = [start(name) for name in "ABC"]
    healthy(nodes)
    nodes[0].end()
    shutil.rmtree(store_of(nodes[0]))
    nodes[0].start()
    healthy(nodes)
    wait_for(lambda: "JetStream joins" in nodes[0].log(since_start=True), nodes[0].log)


def test_a_member_does_not_start_without_its_cluster(start, own):
    nodes = [start(name) for name in "ABC"]
    healthy(nodes)
    nodes[0].end()
    ended = subprocess.run([own.command, "-js", "-sd", store_of(nodes[0]).parent, "-a", "127.0.0.1", "-p", "-1"],
                           capture_output=True, text=True, timeout=30)
    assert ended.returncode == 1 and "the configuration has no cluster block" in ended.stderr


def test_a_request_for_replicas_founds(own, replicates):
    """Two servers keep a single holder until then."""
    with Configured(own, "A", top=STORE) as one, Configured(own, "B", routes=[one.route_port], top=STORE) as two:
        healthy([one, two])
        declare(two)
        accepted(two, "S.x", b"kept")
        assert not is_member(one) and not is_member(two)
        assert declare(two, "UPDATE", replicas=2)["state"]["messages"] == 1
        healthy([one, two])
        assert is_member(one) and is_member(two)


def test_two_clusters_keep_their_routes_and_their_streams(start, own):
    nodes = [start(name) for name in "ABC"]
    ports = [free_port() for _ in range(2)]
    with Configured(own, "D", routes=ports, route_port=ports[0], top=STORE) as one, \
            Configured(own, "E", routes=ports, route_port=ports[1], top=STORE) as two:
        for side in nodes, [one, two]:
            healthy(side)
            declare(side[0], replicas=2)
        two.reload(routes=[*ports, *(node.route_port for node in nodes)])
        one.reload(routes=two.routes)
        for node in (*nodes, one, two):
            wait_for(lambda node=node: "different JetStream clusters" in node.log(), node.log)
        mesh([*nodes, one, two])
        check_split(nodes[0], one, "different JetStream clusters")
