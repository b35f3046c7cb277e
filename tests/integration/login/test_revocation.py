"""A planned rotation closes no link, and a secret that a reload removes locks its holder out."""
import re
import socket
import subprocess

import pytest

from harness import Client, free_port, wait_for
from port_stage import AUTHORITY, Ports, check_exchange, tls
from test_secret_rotation import CERTIFICATES, HASHES, PASSWORDS, config, reload, route_ids, secret, wait_for_traffic
from tls_peers import context
from tls_pki import Cert
from upgrades import upgrade


def link_ids(one):
    gateways = one.json("/gatewayz")
    inbound = (gateways.get("inbound_gateways") or {}).values()
    links = [*(gateways.get("outbound_gateways") or {}).values(), *(link for group in inbound for link in group)]
    return route_ids(one) | {link["connection"]["cid"] for link in links}


def with_both(link, kind, step, ports, index):
    other = (HASHES if kind == "hash" else PASSWORDS)[1 - step]
    return config(link, kind, step, ports, index).replace("user: u,", f'user: u, alternate_password: "{other}",')


def start_linked(server, link, text):
    ports = [free_port() for _ in range(3)]
    servers = [server("-D", "-m", "-1", config=text(ports, index)) for index in range(3)]
    wait_for(lambda: all(len(link_ids(one)) == (4 if link == "gateway" else 8) for one in servers), servers[0].log)
    wait_for_traffic(servers)
    return ports, servers


def admits(link, port, password):
    block = "gateway" if link == "gateway" else "cluster"
    with Client(port, greet=False) as peer:
        # The bad INFO ends the connection only after its login has passed.
        peer.send(f'CONNECT {{"user":"u","pass":"{password}","name":"late","{block}":"c"}}\r\nINFO x\r\n'.encode())
        return b"Authorization Violation" not in peer.rest()[0]


@pytest.mark.parametrize("kind, order", [("password", (0, 1, 2)), ("hash", (2, 1, 0))])
@pytest.mark.parametrize("link", ["seed", "gateway"])
def test_an_alternate_password_keeps_every_link(server, link, kind, order):
    ports, servers = start_linked(server, link, lambda ports, index: config(link, kind, 0, ports, index))
    before = [link_ids(one) for one in servers]
    for text, step in (with_both, 0), (with_both, 1), (config, 1):
        upgrade(servers[1])
        for index in order:
            reload(servers[index], text(link, kind, step, ports, index))
            wait_for_traffic(servers)
        # Each connection of a pool carries its own login.
        if step == 1:
            wait_for(lambda: 2 * sum(one.log().count("Login renewed") for one in servers) == sum(map(len, before)),
                     servers[0].log)
    assert not admits(link, ports[0], "old")
    assert [link_ids(one) for one in servers] == before


@pytest.mark.parametrize("kind", ["password", "hash"])
@pytest.mark.parametrize("link", ["seed", "gateway"])
def test_removing_the_alternate_password_closes_its_holders(server, link, kind):
    ports = [free_port() for _ in range(2)]
    first = server("-m", "-1", config=with_both(link, kind, 1, ports, 0))
    late = server(config=with_both(link, kind, 0, ports, 1))
    wait_for_traffic([first, late])
    assert [admits(link, ports[0], word) for word in ("", "wrong", "secret", "old")] == [False, False, True, True]
    reload(first, config(link, kind, 1, ports, 0))
    wait_for(lambda: not route_ids(first) and not first.json("/gatewayz").get("inbound_gateways"), first.log)
    assert [admits(link, ports[0], word) for word in ("old", "", "secret")] == [False, False, True]


@pytest.mark.parametrize("link", ["seed", "gateway"])
def test_no_login_is_renewed_with_a_nats_server(server, reference_command, link):
    ports = [free_port() for _ in range(2)]
    other = server(command=reference_command, config=config(link, "password", 0, ports, 0))
    own = server("-m", "-1", config=with_both(link, "password", 0, ports, 1))
    wait_for(lambda: len(link_ids(own)) == (2 if link == "gateway" else 4), own.log)
    wait_for_traffic([own, other])
    before = link_ids(own)
    reload(own, with_both(link, "password", 1, ports, 1))
    wait_for_traffic([own, other])
    assert link_ids(own) == before


@pytest.mark.parametrize("text", [
    "authorization {user: u, password: a, alternate_password: b}",
    "cluster {listen: 127.0.0.1:-1, authorization {alternate_password: b}}",
    'gateway {name: g, listen: 127.0.0.1:-1, authorization {user: u, password: a, alternate_password: "HASH"}}'])
def test_an_alternate_password_that_would_not_work_is_refused(server, tmp_path, text):
    (tmp_path / "a.conf").write_text(text.replace("HASH", HASHES[0]))
    result = subprocess.run([*server().command, "-t", "-c", tmp_path / "a.conf"], capture_output=True, check=False)
    assert result.returncode != 0 and b"alternate_password " in result.stdout + result.stderr


def test_a_member_with_the_old_password_is_closed_once_it_is_not_listed(server):
    ports = [free_port() for _ in range(2)]
    first = server("-m", "-1", config=config("seed", "password", 0, ports, 0))
    server(config=config("seed", "password", 0, ports, 1))
    wait_for(lambda: len(route_ids(first)) == 4, first.log)
    reload(first, config("mesh", "password", 0, ports, 0))
    wait_for(lambda: any(route["is_configured"] for route in first.json("/routez")["routes"]), first.log)
    reload(first, config("mesh", "password", 1, ports, 0))
    reload(first, config("seed", "password", 1, ports, 0))
    wait_for(lambda: not route_ids(first), lambda: str(first.json("/routez")))


def websocket_hub(port, *steps):
    own = re.sub(r"pinned_certs: \[.*\]", f"pinned_certs: {[CERTIFICATES[step].pin() for step in steps]}",
                 secret("pin", 0)[0])
    return f"leafnodes {{listen: 127.0.0.1:-1}}\nwebsocket {{listen: 127.0.0.1:{port}, handshake_timeout: 30, {own}}}"


def test_the_pins_of_the_websocket_port_apply_to_its_links(server):
    port = free_port()
    remote = f'leafnodes {{reconnect: "50ms", remotes: [{{url: "wss://127.0.0.1:{port}", %s}}]}}'
    hub = server("-m", "-1", config=websocket_hub(port, 0))
    leaf = server(config=remote % secret("pin", 0)[2])
    wait_for_traffic([hub, leaf])
    link = hub.json("/leafz")["leafs"][0]["id"]
    reload(hub, websocket_hub(port, 0, 1))
    upgrade(hub)
    assert hub.json("/leafz")["leafs"][0]["id"] == link
    reload(hub, websocket_hub(port, 1))
    wait_for(lambda: "certificate not pinned" in hub.log() and not hub.json("/leafz")["leafnodes"], hub.log)
    reload(leaf, remote % secret("pin", 1)[2])
    wait_for_traffic([hub, leaf])


@pytest.mark.parametrize("path", ["/", "/leafnode"])
def test_a_pin_that_is_removed_before_the_http_request_admits_nobody(server, path):
    port = free_port()
    hub = server("-m", "-1", config=websocket_hub(port, 0))
    with context(CERTIFICATES[0]).wrap_socket(socket.create_connection(("127.0.0.1", port), 30)) as early:
        reload(hub, websocket_hub(port, 1))
        early.sendall(f"GET {path} HTTP/1.1\r\nHost: h\r\nUpgrade: websocket\r\nConnection: Upgrade\r\n"
                      f"Sec-WebSocket-Key: {'A' * 22}==\r\nSec-WebSocket-Version: 13\r\n\r\n".encode())
        while early.recv(4096):
            pass
    wait_for(lambda: "certificate not pinned" in hub.log(), hub.log)


@pytest.mark.parametrize("web", [False, True])
def test_a_reload_applies_the_pins_for_devices(server, web):
    old, new = (Cert(AUTHORITY) for _ in range(2))

    def pins(*certificates):
        return {"web" if web else "keys": tls(f"verify: true, pinned_certs: {[one.pin() for one in certificates]}")}

    ports = Ports(server, **pins(old))
    with ports.device("old", web=web, tls=context(old)) as first:
        ports.reload(**pins(old, new))
        with ports.device("new", web=web, tls=context(new)) as second:
            check_exchange(first, second)
            ports.reload(**pins(new))
            first.closed()
            check_exchange(second, second, "again")
