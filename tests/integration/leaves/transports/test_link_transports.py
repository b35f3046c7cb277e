"""Links over TLS, WebSocket and proxies, and what a leaf node does when these fail."""
import contextlib
import random

import pytest
from link_proxy import FixedAnswer, Proxy

from account_user import User, wait_for_path
from harness import free_port, wait_for
from tls_pki import Cert, authority, bundle, common_name, pair, trusting

CA = authority()
HUB = Cert(CA)
TRUST = trusting(CA)
SOON = 'reconnect: "50ms"'
SLOW = 'first_info_timeout: "30s"'

# Name: scheme, the hub's `tls` for the leaf port, its `websocket`, the remote's keys, and the proxy's scheme.
WAYS = {
    "tls": ("nats-leaf", pair(HUB), "", f"tls {{{TRUST}}}", ""),
    "tls_first": ("tls", f"{pair(HUB)}, handshake_first: true", "", f"tls {{{TRUST}, handshake_first: true}}", ""),
    "ws": ("ws", "", "no_tls: true", "", ""),
    "ws_s2": ("ws", "", "no_tls: true", "compression: s2_best", ""),
    "ws_unmasked": ("ws", "", "no_tls: true", "ws_no_masking: true, compression: off", ""),
    "ws_deflate": ("ws", "", "no_tls: true, compression: true", "ws_compression: true", ""),
    "proxy": ("nats-leaf", "", "", "", "http"),
    "https_proxy_tls": ("nats-leaf", pair(HUB), "", f"tls {{{TRUST}}}", "https"),
    "https_proxy_wss": ("wss", "", f"tls {{{pair(HUB)}}}", f"tls {{{TRUST}}}", "https"),
}


def dial(nodes, url, more="", **parts):
    return nodes.node("leaf", remotes=[f'{{url: "{url}"\n{more}}}'], leafnodes=SOON, **parts)


def through(proxy, scheme="http", login="username: joe, password: pw", more='timeout: "30s"'):
    return f'proxy {{url: "{scheme}://127.0.0.1:{proxy.port}", {login}, {more}}}'


def exchange(hub, leaf):
    """Sizes around each form of a frame's length, in both directions."""
    bodies = [random.Random(size).randbytes(size) for size in (0, 1, 101, 127, 16385, 65537, 300_001)]
    for subject, source, target in (("up", leaf, hub), ("down", hub, leaf)):
        with User(source) as publisher, User(target).subscribe(subject) as subscriber:
            wait_for_path(publisher, subject, subscriber)
            for body in bodies:
                publisher.publish(subject, body)
            assert [subscriber.next().body for _ in bodies] == bodies


@pytest.mark.parametrize("peers", ["own", "reference_hub", "reference_leaf"])
@pytest.mark.parametrize("way", WAYS)
def test_messages_cross(nodes, request, way, peers):
    scheme, tls, websocket, more, proxy_scheme = WAYS[way]
    other = None if peers == "own" else request.getfixturevalue("reference_command")
    web_port = free_port()
    hub = nodes.hub(command=other if peers == "reference_hub" else None, leafnodes=tls and f"tls {{{tls}}}",
                    top=websocket and f"websocket {{listen: 127.0.0.1:{web_port}, {websocket}}}")
    address = f"127.0.0.1:{web_port if websocket else hub.leaf_port}"
    with contextlib.ExitStack() as stack:
        if proxy_scheme:
            proxy = stack.enter_context(Proxy(HUB if proxy_scheme == "https" else None))
            more += "\n" + through(proxy, proxy_scheme, more=f"tls {{{TRUST}}}" if proxy.tls else 'timeout: "30s"')
        leaf = dial(nodes, f"{scheme}://{address}", f"{SLOW}\n{more}",
                    command=other if peers == "reference_leaf" else None)
        exchange(hub, leaf)
        for node in (hub, leaf):
            (link,) = node.links()
            assert link.get("websocket", False) == bool(websocket)
            assert link["compression"].startswith("s2") == (way not in ("ws_unmasked", "ws_deflate"))
        assert not proxy_scheme or set(proxy.targets) == {address}


@pytest.mark.parametrize("peers", ["own", "reference_hub"])
def test_a_compressed_burst_may_exceed_max_payload(nodes, request, own, peers):
    port, limit = free_port(), "max_payload: 20000\n"
    hub = nodes.hub(command=None if peers == "own" else request.getfixturevalue("reference_command"),
                    top=f"{limit}websocket {{listen: 127.0.0.1:{port}, no_tls: true, compression: true}}")
    leaf = dial(nodes, f"ws://127.0.0.1:{port}", f"{SLOW}, ws_compression: true", top=limit)
    for subject, source, target in (("up", leaf, hub), ("down", hub, leaf)):
        with User(source) as publisher, User(target).subscribe(subject) as subscriber:
            wait_for_path(publisher, subject, subscriber)
            publisher.send(f"PUB {subject} 10000\r\n{'x' * 10000}\r\n".encode() * 200)
            assert all(len(subscriber.next().body) == 10000 for _ in range(200))
    assert "connection closed" not in leaf.log()


def test_the_systems_authorities_count_without_a_tls_block(nodes):
    hub = nodes.hub(leafnodes=f"tls {{{pair(HUB)}}}")
    stranger = nodes.leaf(hub, name="stranger", more=SLOW)
    stranger.wait_for_log("TLS leafnode handshake error: tls: failed to verify certificate")
    leaf = nodes.leaf(hub, more=SLOW, env={"SSL_CERT_FILE": bundle(CA)}).wait_for_links()
    assert [link["name"] for link in hub.wait_for_links().links()] == [leaf.name]


@pytest.mark.parametrize(("certificate", "more", "why"), [
    (Cert(CA, names=()), "", "failed to verify certificate"),
    (HUB, f'pinned_certs: ["{CA.pin()}"]', "certificate not pinned"),
], ids=["other_name", "other_pin"])
def test_a_hub_with_another_certificate_is_refused(nodes, own, certificate, more, why):
    hub = nodes.hub(leafnodes=f"tls {{{pair(certificate)}}}")
    leaf = nodes.leaf(hub, more=f"{SLOW}, tls {{{TRUST}\n{more}}}")
    leaf.wait_for_log(why)
    assert not leaf.links()
    assert not hub.links()


def test_a_reload_reads_the_certificates_of_both_sides_again(nodes):
    other = authority()
    presented, trusted = pair(Cert(other)), bundle(CA)
    hub = nodes.hub(leafnodes=f"tls {{{pair(HUB)}}}")
    relay = nodes.relay(hub.leaf_port)
    leaf = nodes.leaf(relay, more=f'{SLOW}, tls {{ca_file: "{trusted}"}}', leafnodes=SOON).wait_for_links()
    hub.change(leafnodes=f"tls {{{presented}}}")
    assert len(hub.links()) == 1
    relay.cut()
    leaf.wait_for_links(0)
    relay.heal()
    leaf.wait_for_log("failed to verify certificate")
    with open(trusted, "wb") as file:
        file.write(b"no certificate")
    leaf.change()
    assert "Failed to reload" in leaf.log()
    with open(trusted, "wb") as file:
        file.write(other.pem)
    leaf.change()
    leaf.wait_for_links()


def test_a_certificate_chooses_the_account(nodes):
    accounts = "accounts {A: {}}"
    hub = nodes.hub(top=accounts, leafnodes=f"tls {{{pair(HUB)}, {TRUST}, verify_and_map: true}}\n"
                                            'authorization {users: [{user: "CN=edge", account: A}]}')
    for name in ("other", "edge"):
        own_pair = pair(Cert(CA, names=(), subject=common_name(name)))
        nodes.leaf(hub, name=name, more=f"{SLOW}, tls {{{own_pair}, {TRUST}}}")
    nodes.servers[1].wait_for_log("Authorization Violation")
    assert [(link["name"], link["account"]) for link in hub.wait_for_links().links()] == [("edge", "A")]


def test_nothing_in_plain_text_follows_an_info_that_requires_tls(nodes, own):
    first = b'INFO {"client_id":7,"info_on_connect":true,"tls_required":true}\r\n'
    with FixedAnswer(first + b'PING\r\nINFO {"client_id":7,"connect_info":true}\r\nLS+ >\r\n') as hub:
        leaf = dial(nodes, f"nats-leaf://u:secret@127.0.0.1:{hub.port}", f"tls {{{TRUST}, timeout: 0.1}}")
        leaf.wait_for_log("Leafnode connection closed")
        assert not leaf.links()
        assert b"secret" not in hub.heard
        assert b"PONG" not in hub.heard


@pytest.mark.parametrize(("scheme", "answer", "why"), [
    ("http", b"HTTP/1.1 407 Proxy Authentication Required\r\n\r\n", "CONNECT failed: 407 Proxy Authentication"),
    ("http", b"SSH-2.0", "failed to read proxy response: malformed HTTP response"),
    ("http", b"HTTP/1.1 200 OK\r\n" + b"a: b\r\n" * 20000, "failed to read proxy response: malformed HTTP response"),
    ("http", b"", "failed to read proxy response: i/o timeout"),
    ("https", b"HTTP/1.1 400 Bad Request\r\n\r\n", "proxy TLS handshake failed: tls: first record"),
], ids=["refusal", "no_http", "endless", "silent", "no_tls"])
def test_a_proxy_that_fails_is_tried_again(nodes, own, scheme, answer, why):
    with FixedAnswer(answer) as proxy:
        timeout = 'timeout: "30s"' if answer else 'timeout: "50ms"'
        leaf = dial(nodes, f"nats-leaf://127.0.0.1:{free_port()}", through(proxy, scheme, more=timeout))
        leaf.wait_for_log(why)
        wait_for(lambda: proxy.accepted > 1, "another attempt")


@pytest.mark.parametrize(("answer", "more", "why"), [
    (b"HTTP/1.1 404 Not Found\r\n\r\n", SLOW, "Error soliciting websocket connection: invalid websocket connection"),
    (b"INFO {}\r\n", SLOW, "Error soliciting websocket connection: malformed HTTP response"),
    (b"", 'first_info_timeout: "50ms"', "Error soliciting websocket connection: i/o timeout"),
    (b"", f"tls {{{TRUST}, timeout: 0.05}}", "TLS leafnode handshake error: i/o timeout"),
], ids=["refusal", "no_http", "silent", "silent_tls"])
def test_a_websocket_hub_that_fails_is_tried_again(nodes, own, answer, more, why):
    with FixedAnswer(answer) as hub:
        dial(nodes, f"ws://127.0.0.1:{hub.port}", more).wait_for_log(why)
        wait_for(lambda: hub.accepted > 1, "another attempt")


def test_a_remote_is_removed_while_its_proxy_is_silent(nodes, own):
    with FixedAnswer(b"") as proxy:
        leaf = dial(nodes, f"nats-leaf://127.0.0.1:{free_port()}", through(proxy))
        wait_for(lambda: proxy.heard.startswith(b"CONNECT "), "the request")
        leaf.change(remotes=[])
        leaf.wait_for_log("Leafnode connection closed")
