"""Who may connect as a leaf node, and for how long. With nats-server as --server, pass --is-reference."""
import json
import time

import pytest
from link_peers import VIOLATION, Leaf

from account_user import User, accounts
from harness import free_port, wait_for
from jwts import Key, user_jwt
from login_stage import Login, Realm, Request

FULL = "maximum account active connections exceeded"
# Of "secret".
HASH = "$2a$04$abcdefghijklmnopqrstuu2r9OfJnfCsdneAXAGHnS4UpFFP8WIrW"


def leaf_with_jwt(hub, account, nats=None, **claims):
    user = Key("user")
    return Leaf(hub, key=user, jwt=user_jwt(account, user, nats, **claims))


def test_users_of_the_leaf_port_replace_those_of_the_server(nodes):
    hub = nodes.hub(top=accounts(A="", B=""), leafnodes=f"""authorization {{users: [
        {{user: one, password: p, account: B}}, {{user: hashed, password: "{HASH}"}}]}}""")
    assert Leaf(hub, "one").account() == "B"
    assert Leaf(hub, "hashed", "secret").account() == "$G"
    for refused in (Leaf(hub), Leaf(hub, "a"), Leaf(hub, "one", "q"), Leaf(hub, "hashed", HASH)):
        assert refused.ending() == VIOLATION
    assert Login(hub, user="one", **{"pass": "p"}).is_refused()


def test_users_of_the_server(nodes):
    key = Key("user")
    hub = nodes.hub(top="no_auth_user: a\n" + accounts(A="", B="", extra_users=f"""{{nkey: {key.public}}},
        {{user: client, password: p, allowed_connection_types: [STANDARD]}},
        {{user: link, password: p, allowed_connection_types: [LEAFNODE]}}"""))
    assert Leaf(hub).account() == "A"
    assert Leaf(hub, "link").account() == "B"
    assert Leaf(hub, key=key, nkey=key.public).account() == "B"
    assert Leaf(hub, key=Key("user"), nkey=key.public).ending() == VIOLATION
    assert Leaf(hub, "client").ending() == VIOLATION
    assert Login(hub, user="link", **{"pass": "p"}).is_refused()


def test_an_account_without_users(nodes):
    assert Leaf(nodes.hub(top="accounts {A: {}}", leafnodes="authorization {account: A}")).account() == "A"


def test_a_token_stays_secret(nodes, own):
    hub = nodes.hub(top="authorization {token: s3cret}")
    link = Leaf(hub, "s3cret", "", auth_token="s3cret").admitted()
    assert Leaf(hub, "s3cret2", "", auth_token="s3cret2").ending() == VIOLATION
    hub.wait_for_log("authentication error")
    assert "s3cret" not in hub.get("/connz?auth=1").body
    assert "s3cret" not in hub.log(since_start=True)
    assert link.is_alive()


def test_links_and_clients_have_separate_limits(nodes, own):
    hub = nodes.hub(top="max_connections: 1\n" + accounts(A="limits {max_connections: 1, max_leafnodes: 2}"))
    first = Leaf(hub, "a").admitted()
    with User(hub, "a"):
        second = Leaf(hub, "a").admitted()
        assert Leaf(hub, "a").ending() == FULL
        first.close()
        hub.wait_for_links(1)
        Leaf(hub, "a").admitted()
        assert second.is_alive()


def test_a_lower_limit_closes_the_newest_link(nodes, own):
    hub = nodes.hub(top=accounts(A="limits {max_leafnodes: 2}"))
    old, new = Leaf(hub, "a").admitted(), Leaf(hub, "a").admitted()
    hub.change(top=accounts(A="limits {max_leafnodes: 1}"))
    assert new.ending() == FULL
    assert old.is_alive()


def test_the_limit_holds_for_the_cluster(nodes):
    top = accounts(A="limits {max_leafnodes: 1}").replace("SYS: {}", "SYS: {users: [{user: sys, password: p}]}")
    one, other = nodes.cluster("H", (None, None), accepts=True, top=top)
    # An event from before the system account's route is up would be repeated only after 30 s.
    events = "$SYS.ACCOUNT.A.SERVER.CONNS"
    admin = User(other, "sys").subscribe(events)
    wait_for(lambda: events in one.get("/routez?subs=1").body, "the interest in the events")
    first = Leaf(one, "a").admitted()
    while json.loads(admin.next().body)["leafnodes"] != 1:
        pass

    def is_refused():
        with Leaf(other, "a") as second:
            return FULL in second.next_of("INFO", "-ERR")

    wait_for(is_refused, "a refusal by the other member")
    first.close()
    wait_for(lambda: not is_refused(), "room on the other member")


def test_a_surplus_ends_when_the_members_meet(nodes):
    top = accounts(A="limits {max_leafnodes: 1}")
    ports = free_port(), free_port()
    cluster = "cluster {name: H, listen: 127.0.0.1:%d, routes: [%s]}"
    one, other = (nodes.node(f"H{port}", None, leaf_port=free_port(), top=top, cluster=cluster % (port, ""))
                  for port in ports)
    links = [Leaf(hub, "a").admitted() for hub in (one, other)]
    time.sleep(3.1)  # links that have just come are closed by another rule
    other.change(cluster=cluster % (ports[1], f"nats://127.0.0.1:{ports[0]}"))
    events = "$SYS.SERVER.ACCOUNT.A.CONNS"
    wait_for(lambda: all(events in hub.get("/routez?subs=1").body for hub in (one, other)), "the interest")
    for hub in one, other:
        User(hub, "a").close()  # or the hub would repeat its count only after 30 s
    wait_for(lambda: len(one.links()) + len(other.links()) < 2, "the end of one link")
    kept, closed = links if one.links() else reversed(links)
    assert closed.ending() == FULL
    assert kept.is_alive()


def test_a_reload_closes_only_links_whose_user_has_changed(nodes, own):
    def top(**changed):
        users = {"same": "password: p", "narrowed": "password: p", "locked": "password: p", **changed}
        lines = ", ".join(f"{{user: {name}, {rest}}}" for name, rest in users.items())
        mover = "{user: moved, password: p}"
        in_a, in_b = ("", mover) if changed else (mover, "")
        return f"accounts {{A: {{users: [{lines}, {in_a}]}}, B: {{users: [{in_b}]}}}}"

    hub = nodes.hub(top=top())
    same, narrowed, locked, moved = (Leaf(hub, name).admitted() for name in ("same", "narrowed", "locked", "moved"))
    hub.change(top=top(narrowed="password: p, permissions: {publish: up}", locked="password: q"))
    assert [link.ending() for link in (narrowed, locked, moved)] == ["", VIOLATION, ""]
    assert same.is_alive()
    assert Leaf(hub, "narrowed").admitted().answer["export"] == {"allow": ["up"]}
    assert Leaf(hub, "moved").account() == "B"


def test_jwts(nodes):
    realm = Realm()
    account, closed = realm.account({"limits": {"leaf": -1}}), realm.account({"limits": {"leaf": 0}})
    hub = nodes.hub(top=realm.config())
    link = leaf_with_jwt(hub, account, {"allowed_connection_types": ["LEAFNODE"], "pub": {"deny": ["no"]}})
    assert link.account() == account.public
    assert link.answer["export"] == {"deny": ["no"]}
    assert leaf_with_jwt(hub, account, {"allowed_connection_types": ["STANDARD", "LEAFNODE_WS"]}).ending() == VIOLATION
    assert leaf_with_jwt(hub, closed).ending() == FULL
    assert Leaf(hub, key=Key("user"), jwt=user_jwt(account, Key("user"))).ending() == VIOLATION
    assert Leaf(hub).ending() == VIOLATION


def test_a_user_of_the_leaf_port_in_operator_mode(nodes):
    realm = Realm()
    account = realm.account({"limits": {"leaf": -1}})
    hub = nodes.hub(top=realm.config(), leafnodes=f"authorization {{user: u, password: p, account: {account.public}}}")
    assert Leaf(hub, "u").account() == account.public
    assert leaf_with_jwt(hub, account).ending() == VIOLATION


def test_revocation_and_expiry(nodes, own):
    realm, user = Realm(), Key("user")
    account = realm.account({"limits": {"leaf": -1}})
    hub = nodes.hub(top=realm.config())
    expiring = leaf_with_jwt(hub, account, exp=int(time.time()) + 3).admitted()
    revoked = Leaf(hub, key=user, jwt=user_jwt(account, user)).admitted()
    other = leaf_with_jwt(hub, account).admitted()
    realm.account({"limits": {"leaf": -1}, "revocations": {user.public: int(time.time()) + 10}}, account)
    hub.change(top=realm.config())
    assert revoked.ending() == "User Authentication Revoked"
    assert expiring.ending() == "User Authentication Expired"
    assert other.is_alive()


@pytest.mark.parametrize("grants", [True, False])
def test_a_callout_decides(nodes, grants):
    issuer = Key("account")
    hub = nodes.hub(top=accounts(A="", B="", C="") + f"""authorization {{
        auth_callout {{issuer: {issuer.public}, account: A, auth_users: [a], allowed_accounts: [B]}}}}""",
                    leafnodes="authorization {timeout: 30}")
    with Login(hub, user="a", then=b"SUB $SYS.REQ.USER.AUTH 1\r\n", **{"pass": "p"}).admitted() as service:
        link = Leaf(hub, "c")
        request = Request(service)
        assert request.nats["client_info"]["kind"] == "Leafnode"
        assert request.nats["connect_opts"]["user"] == "c"
        if grants:
            request.grant(issuer, {"sub": {"allow": ["down"]}}, aud="B")
            assert link.account() == "B"
            assert link.answer["import"] == {"allow": ["down"]}
        else:
            request.send(request.response(issuer, {"error": "no"}))
            assert link.ending() == VIOLATION
