"""Who gets in with a user JWT, and with what. With nats-server as --server, pass --is-reference."""

import json
import time

import pytest

from harness import wait_for
from jwts import Key, user_jwt
from login_stage import Login, Realm, log_in, log_in_scoped, scope
from server_process import Server

SIGNER, SCOPED = Key("account"), Key("account")
TEMPLATE = {
    "pub": {"allow": ["u.{{name()}}", "t.{{tag(team)}}.{{ account-name() }}"]},
    "sub": {"allow": ["s.{{tag(team)}}"]},
}
REALM = Realm()
ACCOUNT = REALM.account({"signing_keys": [SIGNER.public, scope(SCOPED, TEMPLATE)]}, name="shop")
GUARDED = REALM.account(
    {"default_permissions": {"pub": {"allow": ["open"]}}, "limits": {"disallow_bearer": True, "subs": 1, "payload": 9}})


@pytest.fixture(scope="module")
def one(server_command):
    with Server(server_command, config=REALM.config()) as started:
        yield started
    assert not started.fault


def clock(seconds_ahead, hours_east=0):
    return time.strftime("%H:%M:%S", time.gmtime(time.time() + seconds_ahead + hours_east * 3600))


def test_user_is_known_by_its_jwt(one):
    user = Key("user")
    nats = {"issuer_account": ACCOUNT.public, "tags": ["a:b"]}
    admin = log_in(one, REALM.system).admitted()
    assert admin.may_subscribe(f"$SYS.ACCOUNT.{ACCOUNT.public}.CONNECT")
    info = log_in(one, SIGNER, nats, user, name="ann", exp=int(time.time()) + 1000).admitted().user_info()
    assert 0 < info.pop("expires") <= 1000e9
    assert info == {"user": user.public, "account": ACCOUNT.public, "account_name": "shop", "user_name": "ann"}
    event = json.loads(admin.message()[2])["client"]
    assert [event[name] for name in ("user", "issuer_key", "name_tag", "tags")] == [
        user.public, SIGNER.public, "shop", ["a:b"]]


@pytest.mark.parametrize(("nats", "claims"), [
    ({}, {"exp": 1700000000}),
    ({}, {"nbf": 4000000000}),
    ({"issuer_account": GUARDED.public}, {}),
    ({"src": ["10.0.0.0/8", "::/0"]}, {}),
    ({"src": ["127.0.0.1"]}, {}),
    ({"allowed_connection_types": ["WEBSOCKET"]}, {}),
    ({"allowed_connection_types": ["UNKNOWN"]}, {}),
    ({"proxy_required": True}, {}),
    ({"pub": {"deny": ["a..b"]}}, {}),
    ({"pub": {"deny": "a"}}, {}),
    ({"times": [{"start": "00:00:00", "end": "23:59:59"}], "times_location": "No/Where"}, {}),
])
def test_refused_claims(one, nats, claims):
    assert log_in(one, ACCOUNT, nats, **claims).is_refused()


def test_refused_proofs(one):
    user = Key("user")
    jwt = user_jwt(ACCOUNT, user)
    other = user_jwt(ACCOUNT, user, {"bearer_token": True})
    assert Login(one).is_refused()
    assert Login(one, jwt=jwt).is_refused()
    assert Login(one, Key("user"), jwt=jwt).is_refused()
    assert Login(one, jwt=other[:other.rindex(".")] + jwt[jwt.rindex("."):]).is_refused()
    assert Login(one, user, jwt=REALM.accounts[ACCOUNT.public]).is_refused()
    assert log_in(one, Key("account")).is_refused()
    first = Login(one, user, jwt=jwt).admitted()
    assert Login(one, jwt=jwt, sig=user.sign(first.info["nonce"])).is_refused()


def test_second_connect_changes_the_user(one):
    client, user = log_in(one, GUARDED).admitted(), Key("user")
    members = {"jwt": user_jwt(ACCOUNT, user), "sig": user.sign(client.info["nonce"])}
    assert client.does(f"CONNECT {json.dumps(members)}\r\n".encode())
    info = client.user_info()
    assert (info["user"], info["account"]) == (user.public, ACCOUNT.public)


def test_networks_types_and_times(one):
    log_in(one, ACCOUNT, {"src": "10.0.0.0/8, 127.0.0.0/9", "allowed_connection_types": ["x", "standard"]}).admitted()
    window = {"times": [{"start": clock(-600, 9), "end": clock(600, 9)}]}
    log_in(one, ACCOUNT, {**window, "times_location": "Asia/Tokyo"}).admitted()
    assert log_in(one, ACCOUNT, {**window, "times_location": "UTC"}).is_refused()


def test_bearer_tokens(one):
    Login(one, jwt=user_jwt(ACCOUNT, Key("user"), {"bearer_token": True})).admitted()
    assert log_in(one, GUARDED, {"bearer_token": True}).is_refused()


def test_long_connect(one):
    client = log_in(one, ACCOUNT, {"pub": {"allow": [f"subject.number.{i}" for i in range(1500)]}}).admitted()
    assert client.may_publish("subject.number.1499")
    assert not client.may_publish("subject.number.1500")


def test_default_permissions_are_for_users_without_any(one):
    assert [log_in(one, GUARDED).admitted().may_publish(subject) for subject in ("open", "x")] == [True, False]
    assert log_in(one, GUARDED, {"sub": {"deny": ["y"]}}).admitted().may_publish("x")


@pytest.mark.parametrize(("account", "limits"), [(ACCOUNT, {"subs": 1, "payload": 9}), (GUARDED, {"subs": 5})])
def test_limits(one, account, limits):
    client = log_in(one, account, {"pub": {"allow": [">"]}, **limits}).admitted()
    assert [client.may_subscribe("a"), client.may_subscribe("b")] == [True, False]
    assert client.does(b"PUB x 9\r\n123456789\r\n")
    client.publish("x", b"0123456789")
    assert client.answer() == b"-ERR 'Maximum Payload Violation'"


def test_a_limit_that_is_left_out_is_zero(one):
    client = log_in(one, ACCOUNT, {"payload": None}).admitted()
    client.publish("x", b"1")
    assert client.answer() == b"-ERR 'Maximum Payload Violation'"


def test_templates(one):
    client = log_in_scoped(one, SCOPED, ACCOUNT, ["team:a", "team:b"], name="ann").admitted()
    assert [client.may_publish(subject) for subject in ("u.ann", "t.a.shop", "t.b.shop", "u.bob", "t.c.shop")] == [
        True, True, True, False, False]
    untagged = log_in_scoped(one, SCOPED, ACCOUNT, name="ann").admitted()
    assert untagged.may_publish("u.ann")
    assert not untagged.may_subscribe("anything")
    assert log_in(one, SCOPED, {"issuer_account": ACCOUNT.public}).is_refused()


@pytest.mark.parametrize(("name", "tags"), [("*", []), ("x.>", []), ("ann", ["team:>"])])
def test_wildcard_in_a_templated_value(one, name, tags, request):
    if request.config.option.is_reference:
        pytest.skip("nats-server pastes the wildcard")
    before = len(one.log())
    assert log_in_scoped(one, SCOPED, ACCOUNT, tags, name=name).is_refused()
    wait_for(lambda: "contains a wildcard" in one.log()[before:], one.log)


def test_a_dot_in_a_templated_value(server, request):
    if request.config.option.is_reference:
        pytest.skip("nats-server pastes the dot")
    realm, nested = Realm(), Key("account")
    account = realm.account(
        {"signing_keys": [scope(SCOPED, TEMPLATE), scope(nested, {"sub": {"allow": ["u.{{name()}}.>"]}})]}, name="shop")
    one = server(config=realm.config())
    assert log_in_scoped(one, SCOPED, account, name="ann@example.com").admitted().may_publish("u.ann@example.com")
    assert log_in_scoped(one, nested, account, name="ann").admitted().may_subscribe("u.ann.>")
    assert log_in_scoped(one, nested, account, name="ann.lee").is_refused()
    wait_for(lambda: "use a value without dots" in one.log(), one.log)


def test_strict_signing_keys(server):
    realm = Realm({"strict_signing_key_usage": True})
    account = realm.account({"signing_keys": [SIGNER.public]})
    strict = server(config=realm.config())
    assert log_in(strict, account).is_refused()
    log_in(strict, SIGNER, {"issuer_account": account.public}).admitted()


def test_default_sentinel(server):
    realm, guest = Realm(), Key("user")
    account = realm.account()
    realm.more = f"default_sentinel: {user_jwt(account, guest, {'bearer_token': True})}"
    open_to_guests = server(config=realm.config())
    assert Login(open_to_guests).admitted().user_info()["user"] == guest.public
    assert log_in(open_to_guests, account, exp=1700000000).is_refused()
