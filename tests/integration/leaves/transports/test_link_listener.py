"""The leaf port and /leafnode beside the other listeners."""
import signal
import socket

import pytest

from account_user import User
from harness import Client, free_port, wait_for


def websocket(port):
    return f"websocket {{listen: 127.0.0.1:{port}, no_tls: true}}"


def over_websocket(nodes, port, name="web", login=""):
    return nodes.node(name, remotes=[f'{{url: "ws://{login}127.0.0.1:{port}/below/here"}}'])


def test_links_do_not_count_as_connections(nodes):
    port = free_port()
    hub = nodes.hub(top=f"max_connections: 2\n{websocket(port)}")
    nodes.leaf(hub, name="first")
    hub.wait_for_links()
    with User(hub), User(hub):
        nodes.leaf(hub, name="second")
        over_websocket(nodes, port)
        before = sorted(link["id"] for link in hub.wait_for_links(3).links())
        with Client(hub.port, greet=False) as third:
            assert b"maximum connections exceeded" in third.rest()[0]
        hub.change(top=f"max_connections: 1\n{websocket(port)}")
        wait_for(lambda: hub.json("/varz")["connections"] == 1, "one client less")
        assert sorted(link["id"] for link in hub.links()) == before


def test_connection_types_tell_the_two_ways_apart(nodes):
    port = free_port()
    users = ", ".join(f"{{user: {name}, password: p, allowed_connection_types: [{kind}]}}"
                      for name, kind in (("tcp", "LEAFNODE"), ("web", "LEAFNODE_WS"), ("browser", "WEBSOCKET")))
    hub = nodes.hub(top=f"authorization {{users: [{users}]}}\n{websocket(port)}")
    refused = [nodes.leaf(hub, name="a", user="web"), over_websocket(nodes, port, "b", "tcp:p@"),
               over_websocket(nodes, port, "c", "browser:p@")]
    nodes.leaf(hub, name="tcp", user="tcp")
    over_websocket(nodes, port, "web", "web:p@")
    for leaf in refused:
        leaf.wait_for_log("Authorization Violation")
    assert sorted(link["name"] for link in hub.wait_for_links(2).links()) == ["tcp", "web"]


def test_advertise(nodes):
    hub = nodes.hub(leafnodes='advertise: "hub.test"')
    assert f"Advertise address for leafnode is set to hub.test:{hub.leaf_port}" in hub.log()
    with Client(hub.leaf_port, greet=False) as peer:
        assert f'"leafnode_urls":["hub.test:{hub.leaf_port}"]'.encode() in peer.line()


def test_a_port_in_use_prevents_the_start(nodes):
    with socket.create_server(("127.0.0.1", 0)) as taken:
        port = taken.getsockname()[1]
        with pytest.raises(RuntimeError, match=f"Error listening on leafnode port: {port} - .*address already in use"):
            nodes.hub(leaf_port=port)


def test_the_server_stops_with_links_in_every_state(nodes):
    hub = nodes.hub()
    leaf = nodes.leaf(hub).wait_for_links()
    with Client(hub.leaf_port, greet=False) as silent:
        silent.line()
        hub.signal(signal.SIGINT)
        assert silent.rest() == (b"", True)
    assert hub.process.wait(30) == 0
    leaf.wait_for_links(0)
