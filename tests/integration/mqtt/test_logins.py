"""Each kind of login of MQTT clients. What takes `ports` also runs on nats-server."""
import time

import pytest

from harness import wait_for
from jwts import Key, user_jwt
from login_stage import Login, Realm, Request, log_in
from mqtt_wire import Device
from port_stage import ACCEPTED, NOT_AUTHORIZED, Ports, check_exchange
from tls_peers import both_servers

program = both_servers()
ISSUER = Key("account")
# Of "secret".
HASH = "$2a$04$abcdefghijklmnopqrstuu2r9OfJnfCsdneAXAGHnS4UpFFP8WIrW"
STORAGE = {"limits": {"mem_storage": -1, "disk_storage": -1, "streams": -1, "consumer": -1}}


@pytest.fixture
def ports(server, program):
    return lambda *parts, **options: Ports(server, *parts, command=program, **options)


def users(*entries):
    return f"authorization {{timeout: 30, users: [{', '.join(entries)}]}}"


def answers(one, **login):
    """Over TCP and over WebSocket."""
    return [one.answer(web, **login) for web in (False, True)]


YES, NO = [ACCEPTED] * 2, [NOT_AUTHORIZED] * 2


@pytest.mark.parametrize("stored", ["secret", HASH], ids=["plain", "bcrypt"])
def test_user_and_password(ports, stored):
    one = ports(users(f'{{user: a, password: "{stored}"}}'))
    assert answers(one, user="a", password="secret") == YES
    for wrong in ({}, {"user": "a"}, {"user": "a", "password": "other"}, {"user": "b", "password": "secret"}):
        assert answers(one, **wrong) == NO, wrong


@pytest.mark.parametrize("stored", ["secret", HASH], ids=["plain", "bcrypt"])
def test_the_password_is_the_token(ports, stored):
    one = ports(f'authorization {{timeout: 30, token: "{stored}"}}')
    assert answers(one, user="anybody", password="secret") == YES
    assert answers(one, user="secret") == answers(one, user="a", password="other") == answers(one) == NO


@pytest.mark.parametrize("own", ["user: device, password: own", "token: own"])
def test_the_login_of_the_block_replaces_the_others(ports, own):
    one = ports("authorization {timeout: 30, user: device, password: top}", f"authorization {{{own}}}",
                "no_tls: true, authorization {user: device, password: web}")
    assert answers(one, user="device", password="own") == YES
    assert answers(one, user="device", password="top") == answers(one, user="device", password="web") == NO
    with Login(one.server, user="device", **{"pass": "own", "auth_token": "own"}) as nats:
        assert nats.is_refused()


def test_the_login_of_the_block_protects_an_open_server(ports):
    one = ports(keys="authorization {timeout: 30, token: own}")
    assert answers(one) == NO and answers(one, user="a", password="own") == YES


@pytest.mark.parametrize("top, keys", [("", "no_auth_user: guest"), ("no_auth_user: guest", ""),
                                       ("no_auth_user: a", "no_auth_user: guest")])
def test_no_auth_user(ports, top, keys):
    one = ports(users("{user: a, password: a}", "{user: guest, password: g, permissions {subscribe: open}}") +
                "\n" + top, keys)
    for web in (False, True):
        with one.device(f"guest{web}", web) as guest:
            assert [guest.subscribe(topic) for topic in ("open", "closed")] == [0, 0x80]
    assert answers(one, user="guest", password="wrong") == NO
    with Login(one.server) as nats:
        assert nats.is_refused() == (top == "")


def test_allowed_connection_types(ports):
    kinds = ("MQTT", "MQTT_WS", "STANDARD", "WEBSOCKET")
    one = ports(users(*(f"{{user: {kind}, password: p, allowed_connection_types: [{kind}]}}" for kind in kinds)))
    assert [answers(one, user=kind, password="p") for kind in kinds] == [
        [ACCEPTED, NOT_AUTHORIZED], [NOT_AUTHORIZED, ACCEPTED], NO, NO]
    with Login(one.server, user="MQTT", **{"pass": "p"}) as nats:
        assert nats.is_refused()


def test_the_password_is_a_bearer_jwt_in_operator_mode(ports):
    realm = Realm()
    account, strict = realm.account(STORAGE), realm.account({"limits": {**STORAGE["limits"], "disallow_bearer": True}})
    one = ports(realm.config() + "authorization {timeout: 30}")

    def login(signer, **nats):
        return {"user": "any", "password": user_jwt(signer, Key("user"), {"bearer_token": True, **nats})}

    assert answers(one, **login(account)) == YES
    assert answers(one, **login(account, allowed_connection_types=["MQTT"])) == [ACCEPTED, NOT_AUTHORIZED]
    for wrong in (login(account, bearer_token=False), login(strict), login(Key("account")), {},
                  {"user": "any", "password": "eyJ.a.b"}):
        assert answers(one, **wrong) == NO, wrong
    bearer = login(account, sub={"deny": ["closed"]})
    with one.device("d", **bearer) as device:
        check_exchange(device, device)
        assert device.subscribe("closed") == 0x80
        assert one.connection("d", "&auth=1")["account"] == account.public
        assert bearer["password"] not in one.server.get("/connz?auth=1").body + one.server.log()


def test_no_event_shows_the_password_in_operator_mode(server):
    realm = Realm()
    bearer = user_jwt(realm.account(STORAGE), Key("user"), {"bearer_token": True})
    one = Ports(server, realm.config())
    with log_in(one.server, realm.system) as system:
        assert system.admitted().may_subscribe("$SYS.SERVER.*.CLIENT.AUTH.ERR")
        assert one.answer(user="any", password="canary") == NOT_AUTHORIZED
        assert b"canary" not in system.message()[2]
        assert system.may_subscribe("$SYS.ACCOUNT.*.CONNECT")
        with one.device(user="any", password=bearer):
            assert bearer.encode() not in system.message()[2]
    assert "canary" not in one.server.get("/connz?state=closed&auth=1").body + one.server.log()


def test_version_5_is_told_that_its_jwt_has_expired_or_was_revoked(server):
    realm, user = Realm(), Key("user")
    account = realm.account(STORAGE)
    one = Ports(server, realm.config())
    with one.device(version=5, password=user_jwt(account, user, {"bearer_token": True})) as revoked:
        realm.account({**STORAGE, "revocations": {user.public: int(time.time()) + 60}}, account)
        one.reload(top=realm.config())
        assert revoked.closed() == 0x87

    def expires():
        """False if the machine was too slow to log in before."""
        jwt = user_jwt(account, Key("user"), {"bearer_token": True}, exp=int(time.time()) + 2)
        with Device(one.mqtt) as device:
            return device.connect("", version=5, password=jwt) == ACCEPTED and [device.closed()]

    assert wait_for(expires, "a login") == [0xA0]


CALLOUT = f"""accounts {{AUTH {{users: [{{user: service, password: secret}}]}}, APP {{jetstream: true}}}}
    authorization {{timeout: 30, auth_callout {{issuer: {ISSUER.public}, account: AUTH, auth_users: [service]}}}}"""


@pytest.mark.parametrize("web", [False, True], ids=["tcp", "websocket"])
def test_auth_callout_gets_the_client_id(ports, web):
    one = ports(CALLOUT)
    with Login(one.server, user="service", then=b"SUB $SYS.REQ.USER.AUTH 1\r\n", **{"pass": "secret"}) as service:
        service.admitted()
        with Device(one.dial(web)) as device:
            device.send_connect("sensor", user="ann", password="pw")
            request = Request(service)
            info, options = request.nats["client_info"], request.nats["connect_opts"]
            assert [info[name] for name in ("kind", "type", "mqtt_id", "user")] == ["Client", "mqtt", "sensor", "ann"]
            assert (options["user"], options["pass"], options.get("jwt")) == ("ann", "pw", None)
            request.grant(ISSUER, {"sub": {"deny": ["closed"]}}, aud="APP", name="ann")
            assert device.connack() == ACCEPTED and device.subscribe("closed") == 0x80
            check_exchange(device, device)
            assert one.connection("sensor", "&auth=1")["account"] == "APP"
        with Device(one.dial(web)) as device:
            jwt = user_jwt(Key("account"), Key("user"))
            device.send_connect("stranger", user="bob", password=jwt)
            request = Request(service)
            assert request.nats["connect_opts"].get("jwt") == jwt
            request.send(request.response(ISSUER, {"error": "unknown"}))
            assert device.connack() == NOT_AUTHORIZED


def test_a_reload_closes_only_the_clients_of_a_removed_user(ports):
    stays, goes = "{user: a, password: p}", "{user: b, password: p}"
    one = ports(users(stays, goes))
    with (one.device("a", user="a", password="p") as kept, one.device("b", user="b", password="p") as removed,
          one.device("w", True, user="b", password="p") as removed_web):
        one.reload(top=users(stays))
        removed.closed()
        removed_web.closed()
        check_exchange(kept, kept)
    assert answers(one, user="b", password="p") == NO


def test_a_reload_keeps_clients_with_a_token_and_closes_anonymous_ones(server):
    one = Ports(server)
    with one.device("anonymous") as anonymous, one.device("known", user="a", password="t") as known:
        one.reload(top="authorization {token: t}")
        anonymous.closed()
        check_exchange(known, known)


def test_version_5_is_told_why_it_may_not_come_or_stay(server):
    one = Ports(server, users("{user: a, password: p}"))
    assert answers(one, version=5, user="a", password="other") == [0x87] * 2
    with one.device(version=5, user="a", password="p") as device:
        one.reload(top=users("{user: a, password: other}"))
        assert device.closed() == 0x87


def test_silence_ends_at_the_timeout_of_the_block(ports):
    one = ports("authorization {timeout: 600, token: t}", "authorization {timeout: 0.1}")
    with Device(one.dial()) as silent, Device(one.dial(web=True)) as silent_web:
        silent.closed()
        silent_web.closed()
