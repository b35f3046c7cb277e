"""The handshake of the side that dials. With nats-server as --server, pass --is-reference."""
import pytest
from link_peers import Call, Hub, line_of

from account_user import User, accounts
from harness import wait_for
from jwts import Key, credentials, user_jwt
from leaf_nodes import remote
from login_stage import Realm, log_in

SOON = 'reconnect: "50ms"'
WAITS = 'first_info_timeout: "30s"'


@pytest.fixture
def hub():
    played = Hub()
    yield played
    played.close()


def test_bad_answers_close_the_link(nodes, hub, own):
    leaf = nodes.leaf(hub.port, more=WAITS, leafnodes=SOON)
    info = line_of("INFO", Call.INFO)
    with User(leaf).subscribe(">") as client:
        for data, why in (
                (b"HTTP/1.1 400 Bad Request\r\n", "parser ERROR"),
                (b"INFO [\r\n", "JSON"),
                (info + b"LMSG a 0\r\n\r\n", "Unexpected LMSG during the handshake"),
                (info + b"HMSG a 12 900000\r\n", "Unexpected HMSG during the handshake"),
                (info + b"LS+ >\r\n", "Unexpected LS+ during the handshake"),
                (info + line_of("INFO", {"connect_info": True, "export": ["a"]}), '"export" has the wrong type'),
                (line_of("INFO", {**Call.INFO, "cluster": "a b"}), "cluster name cannot contain spaces"),
                (line_of("INFO", {**Call.INFO, "compression": "zip"}), 'unsupported compression mode "zip"')):
            call = hub.accept()
            call.send(data)
            assert call.rest()[1]
            leaf.wait_for_log(why)
        assert client.subjects() == []


def test_nothing_in_clear_counts_once_tls_is_due(nodes, hub, own):
    leaf = nodes.node("leaf", remotes=[remote(hub.port, user="name", more=WAITS)])
    call = hub.accept()
    call.send(line_of("INFO", {**Call.INFO, "tls_required": True}) + line_of("INFO", {"connect_info": True}))
    data, closed = call.rest()
    assert closed
    assert b"CONNECT" not in data
    leaf.wait_for_log("Leafnode connection closed: TLS Handshake Failure")


def test_new_permissions_take_a_new_link(nodes, hub, own):
    nodes.leaf(hub.port, more=f"{WAITS}, deny_exports: secret", leafnodes=SOON)
    call = hub.accept()
    call.greet()
    call.admit(export={"allow": ["a"]}).admit(export={"allow": ["a"]})
    call.send(line_of("INFO", Call.INFO))
    assert call.is_alive()
    call.admit(export={"allow": ["b"]})
    assert call.ending() == ""
    assert hub.accept().greet()["name"] == "leaf"


def test_a_dialled_link_has_no_user_to_judge(nodes, hub):
    leaf = nodes.leaf(hub.port, more=f"{WAITS}, account: A", top=accounts(A=""))
    call = hub.accept()
    assert call.greet()["remote_account"] == "A"
    assert call.admit().is_alive()
    leaf.change(top=accounts(A="", B="").replace("user: a", "user: other"))
    with User(leaf, "other").subscribe("after.reload"):
        while call.next_of("LS+") != "LS+ after.reload":
            assert leaf.links()


def test_credentials_and_a_local_account_of_an_operator(nodes, own, tmp_path):
    there, here, user = Realm(), Realm(), Key("user")
    far, near = there.account({"limits": {"leaf": -1}}), here.account({"limits": {"leaf": -1}})
    path = tmp_path / "leaf.creds"
    path.write_text(credentials(user_jwt(far, user), user))
    hub = nodes.hub(top=there.config())
    leaf = nodes.leaf(hub, more=f'credentials: "{path}", account: {near.public}', top=here.config(),
                      leafnodes=SOON).wait_for_links()
    assert [server.wait_for_links().links()[0]["account"] for server in (hub, leaf)] == [far.public, near.public]
    with log_in(hub, far).admitted() as subscriber, log_in(leaf, near).admitted() as publisher:
        assert subscriber.may_subscribe("a")
        wait_for(lambda: "a" in leaf.json("/leafz?subs=1")["leafs"][0].get("subscriptions_list", []), "interest")
        publisher.publish("a", b"hi")
        assert subscriber.message()[2] == b"hi"
    here.account({"limits": {"leaf": -1}}, near, exp=1)
    leaf.change(top=here.config())
    hub.wait_for_links(0)
    here.account({"limits": {"leaf": -1}}, near)
    leaf.change(top=here.config())
    hub.wait_for_links(1)


def test_a_missing_account_is_named(nodes, hub):
    missing = Key("account").public
    leaf = nodes.leaf(hub.port, more=f"account: {missing}", top=Realm().config())
    assert hub.accept().ending() == ""
    leaf.wait_for_log("Unable to lookup account")
    leaf.wait_for_log("Leafnode connection closed: Missing Account")


def test_the_successor_of_a_stream_drops_a_copy_that_the_hub_has_drawn_again(nodes, hub, own):
    leaf = nodes.leaf(hub.port)
    call = hub.accept()
    call.greet()
    call.admit()
    with User(leaf).subscribe("s") as client, User(leaf) as successor:
        def send(body, groups):
            call.send(f"LMSG s | {groups} 1\r\n{body}\r\n".encode())
        send("a", "$JS.TRANSFER.HUB")
        assert client.next().body == b"a"
        successor.subscribe("s", queue="$JS.TRANSFER")
        send("b", "$JS.TRANSFER")
        send("b", "$JS.TRANSFER.HUB")
        send("c", "$JS.TRANSFER.HUB $JS.TRANSFER")
        assert [client.next().body, client.next().body] == [b"b", b"c"]
