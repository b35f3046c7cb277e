"""JetStream in clusters: one member has it, and clients reach it from every other one."""
import argparse
import os
import re

import pytest

from cluster import Configured, find_kinds, mesh, own_kind
from harness import expect_delivery, free_port, wait_for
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
            return client.ask("$JS.API.INFO") is not None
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
        assert "JetStream runs on server %s of this cluster" % host.name in guest.log()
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


def test_neither_of_two_vanishes(own):
    """Both have streams: there is no route, a line on each side says what to do, and both serve their clients."""
    with Configured(own, "A", top=STORE) as one, Configured(own, "B", top=STORE) as two:
        for node in (one, two):
            serves(node)
            with Asker(node.port) as client:
                client.make_stream("OF_" + node.name)
        two.reload(routes=[one.route_port])
        for node in (one, two):
            wait_for(lambda node=node: "have streams, and a cluster can only have them on one server" in node.log(),
                     node.log)
        wait_for(lambda: not one.peers() and not two.peers(), "the end of the routes")
        for node in (one, two):
            with Asker(node.port) as client:
                assert client.ask("$JS.API.STREAM.NAMES")["streams"] == ["OF_" + node.name]


def test_nats_servers_keep_their_streams(own, other):
    """Members with JetStream are found before this server begins to serve, and its clients use theirs."""
    if other.name == "martlet":
        pytest.skip("see test_the_other_has_the_streams")
    ports = [free_port(), free_port()]
    with Configured(other, "B", route_port=ports[0], routes=[ports[1]], top=STORE) as two, \
            Configured(other, "C", route_port=ports[1], routes=[ports[0]], top=STORE) as three, \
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
