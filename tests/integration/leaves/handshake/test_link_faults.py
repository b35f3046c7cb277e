"""Bad input and silence on an accepted link, and its compression. With nats-server as --server, pass --is-reference."""
import pytest
from link_peers import S2_IDENTIFIER, VIOLATION, Leaf, Stranger, line_of, s2_stored

from account_user import User, wait_for_path
from harness import wait_for
from leaf_nodes import remote

WANTS_S2 = line_of("INFO", {"compression": "s2_auto"})


def test_a_stranger_may_send_one_info_and_a_connect(nodes):
    hub = nodes.hub()
    for first in (b"PING\r\n", b"LS+ >\r\n", b"LMSG a 1000000\r\n", b"INFO {}\r\nINFO {}\r\n", b"INFO {}\r\nLS+ >\r\n"):
        with Stranger(hub) as stranger:
            stranger.send(first)
            assert stranger.ending() == VIOLATION, first


def test_limits_before_the_login(nodes, own):
    hub = nodes.hub(leafnodes="authorization {timeout: 60}")
    with Stranger(hub) as stranger:
        stranger.send(b"CONNECT " + b"x" * 200_000)
        assert stranger.ending() == "maximum control line exceeded"
    for chunk, why in ((b"\x01\x00\x00\x20", "a chunk has 2097152 bytes"),
                       (b"\x00\x08\x00\x00" + b"crc!" + b"\x80\x80\x80\x01", "a block of 2097152 bytes")):
        with Stranger(hub) as stranger:
            stranger.send(WANTS_S2 + S2_IDENTIFIER + chunk)
            assert stranger.rest()[1]
        hub.wait_for_log(why)
    assert Leaf(hub, cluster="c" * 4097).ending() == "a name is longer than 4096 bytes"
    assert Leaf(hub, cluster="a\r\nPING").ending() == "cluster name cannot contain spaces"
    assert Leaf(hub, deny_pub="secret").ending() == ""
    hub.wait_for_log('the member "deny_pub" has the wrong type')
    Leaf(hub, cluster="c" * 4096).admitted()


def test_operations_that_links_do_not_have(nodes, own):
    hub = nodes.hub()
    bystander = Leaf(hub).admitted()
    with User(hub).subscribe(">") as client:
        for line in (b"PUB a 1\r\nx\r\n", b"SUB > 1\r\n", b"CONNECT {}\r\n", b"INFO {\r\n", b"HELLO\r\n"):
            link = Leaf(hub).admitted()
            link.send(line + b"LMSG late 1\r\nx\r\n")
            link.ending()
        assert client.subjects() == []
    assert bystander.is_alive()


@pytest.mark.parametrize("step", [1, 1000])
def test_compression_begins_in_the_middle_of_a_read(nodes, own, step):
    hub = nodes.hub(leafnodes="compression: s2_uncompressed, authorization {timeout: 60}")
    with User(hub).subscribe("a") as client, Stranger(hub) as link:
        data = WANTS_S2 + S2_IDENTIFIER + s2_stored(b"CONNECT {}\r\nLMSG a 2\r\nh") + s2_stored(b"i\r\n")
        for at in range(0, len(data), step):
            link.send(data[at:at + step])
        assert client.next().body == b"hi"
        # The last words are compressed like all others.
        link.send(s2_stored(b"LMSG a 9999999\r\n"))
        link.until(s2_stored(b"-ERR 'Maximum Payload Violation'\r\n")[8:])


def test_a_silent_link_is_stale(nodes):
    hub = nodes.hub(leafnodes='ping_interval: "100ms", ping_max: 3')
    link = Leaf(hub)
    data, closed = link.rest()
    assert closed
    assert data.count(b"PING\r\n") == 3
    assert data.endswith(b"-ERR 'Stale Connection'\r\n")
    stale = hub.json("/varz")["stale_connection_stats"]
    assert (stale["leafs"], stale["clients"]) == (1, 0)


@pytest.mark.parametrize(("top", "leafnodes", "reason"), [
    ("max_pending: 2MB", "", "Pending Bytes"),
    ("", 'write_deadline: "100ms", write_timeout: close', "Write Deadline")])
def test_a_link_that_reads_nothing_is_closed(nodes, own, top, leafnodes, reason):
    hub = nodes.hub(top=top, leafnodes=leafnodes)
    link = Leaf(hub).admitted()
    link.send(b"LS+ a\r\n")
    assert link.is_alive()
    with User(hub) as client:
        for _ in range(16):
            client.publish("a", b"x" * 1_000_000)
        client.flush()
    hub.wait_for_log(f"Leafnode connection closed: Slow Consumer ({reason})")


def modes(*servers):
    return [[link["compression"] for link in server.links()] for server in servers]


def send_both_ways(*servers):
    for source, target in (servers, servers[::-1]):
        with User(source) as publisher, User(target).subscribe(target.name) as subscriber:
            wait_for_path(publisher, target.name, subscriber)
            bodies = [b"%d" % number * size for number, size in enumerate((1, 100, 70_000, 1_000_000))]
            for body in bodies:
                publisher.publish(target.name, body)
            assert [subscriber.next().body for _ in bodies] == bodies


@pytest.mark.parametrize(("of_hub", "of_leaf", "expected"), [
    ("accept", "s2_better", ("s2_better", "s2_better")),
    ("s2_auto", "accept", (None, "s2_fast")),
    ("accept", "accept", ("off", "off")),
    ("off", "s2_best", ("off", "off")),
    ("s2_fast", "off", ("off", "off"))])
def test_modes_of_compression(nodes, of_hub, of_leaf, expected):
    hub = nodes.hub(leafnodes=f"compression: {of_hub}")
    leaf = nodes.leaf(hub, more=f"compression: {of_leaf}")
    send_both_ways(hub, leaf)
    (at_hub,), (at_leaf,) = modes(hub, leaf)
    assert at_leaf == expected[1]
    assert at_hub == expected[0] if expected[0] else at_hub.startswith("s2_")


def test_a_reload_changes_the_compression(nodes, own):
    def auto(threshold):
        return f'compression: {{mode: s2_auto, rtt_thresholds: ["{threshold}", "1h"]}}'

    hub = nodes.hub(leafnodes=auto("30m"))
    leaf = nodes.leaf(hub, more="compression: s2_fast", leafnodes='reconnect: "50ms"').wait_for_links()
    (before,) = hub.wait_for_links().links()
    assert before["compression"] == "s2_uncompressed"
    hub.change(leafnodes=auto("1ns"))
    leaf.change(remotes=[remote(hub, more="compression: s2_best")])
    wait_for(lambda: modes(hub, leaf) == [["s2_fast"], ["s2_best"]], "new levels")
    send_both_ways(hub, leaf)
    assert hub.links()[0]["id"] == before["id"]
    hub.change(leafnodes="compression: off")
    wait_for(lambda: modes(hub, leaf) == [["off"], ["off"]], "a link without compression")
    hub.change(leafnodes="compression: s2_better")
    wait_for(lambda: modes(hub, leaf) == [["s2_better"], ["s2_best"]], "a link with compression")


def test_links_learn_that_a_member_has_gone(nodes):
    one, other = nodes.cluster("H", (None, None), accepts=True)
    link = Leaf(one).admitted()
    other.process.terminate()
    while (info := link.members_of("INFO"))["leafnode_urls"] != [f"127.0.0.1:{one.leaf_port}"]:
        pass
    assert not {"compression", "connect_info", "nonce", "connect_urls"} & set(info)
