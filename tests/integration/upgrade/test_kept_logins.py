"""Logins, permissions and imports across an upgrade."""
import contextlib
import json
import threading
import time

import pytest

import realm as resolved
from account_server import AccountServer
from account_user import User, accounts
from harness import Client, wait_for
from jwts import Key, user_jwt
from login_stage import ACCOUNT_FULL, VIOLATION, Login, Realm, Request, log_in, log_in_scoped, scope
from pauses import paused
from upgrades import refusal, upgrade

# Both of "secret". The second takes long enough to be in progress.
HASH = "$2a$04$abcdefghijklmnopqrstuu2r9OfJnfCsdneAXAGHnS4UpFFP8WIrW"
SLOW_HASH = "$2a$12$abcdefghijklmnopqrstuuT1Iwu6o8Wx7BoOyIMHfgVJq6JO/IJhW"
KEY, OTHER_KEY, ISSUER = Key("user"), Key("user"), Key("account")


@pytest.fixture
def start(server):
    return lambda config, **options: server("-m", "-1", "--shards", "3", config=config, **options)


@pytest.fixture(params=["reload", "upgrade", "upgrade and reload"])
def change(request):
    """The ways in which another configuration reaches a client."""
    def apply(server, text):
        if request.param == "upgrade":
            server.configure(text)
        if request.param != "reload":
            upgrade(server)
        if request.param != "upgrade":
            server.reload(text)
    return apply


@contextlib.contextmanager
def serving():
    with AccountServer() as web:
        threading.Thread(target=web.serve_forever, args=(0.01,), daemon=True).start()
        try:
            yield web
        finally:
            web.gate.set()
            web.shutdown()


def named(server, user, password="secret", **more):
    return Login(server, user=user, **{"pass": password}, **more)


def greeted(server):
    client = Client(server.port, greet=False)
    client.read_info()
    return client


def connect(client, **members):
    client.send(b"CONNECT " + json.dumps({"verbose": False, **members}).encode() + b"\r\nPING\r\n")
    return client.line()


def is_closed(client):
    return client.rest()[1]


def users_of(server):
    keys = ("cid", "authorized_user", "account", "jwt", "issuer_key", "name_tag", "tags", "proxy")
    return [[one.get(key) for key in keys] for one in server.json("/connz?auth=1")["connections"]]


RULES = 'permissions: {publish: {deny: "no"}, subscribe: {deny: secret.x}}'
LISTED = {
    "password": (f"users: [{{user: u, password: secret, {RULES}}}]", {"user": "u", "pass": "secret"}),
    "bcrypt": (f'users: [{{user: u, password: "{HASH}", {RULES}}}]', {"user": "u", "pass": "secret"}),
    "nkey": (f"users: [{{nkey: {KEY.public}, {RULES}}}]", {"key": KEY, "nkey": KEY.public}),
    "no_auth_user": (f"users: [{{user: u, password: secret, {RULES}}}]}}\nno_auth_user: u\nmappings {{", {}),
    "single user": ("user: u, password: secret", {"user": "u", "pass": "secret"}),
    "token": ("token: secret", {"auth_token": "secret"}),
    "hashed token": (f'token: "{HASH}"', {"auth_token": "secret"}),
}


@pytest.mark.parametrize("kind", LISTED)
def test_a_listed_user_stays_with_its_permissions(start, kind):
    block, members = LISTED[kind]
    server = start(f"authorization {{{block}}}")
    client = Login(server, then=b"SUB secret.* 1\r\n", **members).admitted()
    before = users_of(server)
    upgrade(server)
    assert users_of(server) == before
    client.publish("secret.x", b"x")
    client.publish("secret.y", b"y")
    is_limited = RULES in block
    assert client.message()[2] == (b"y" if is_limited else b"x")
    if is_limited:
        assert not client.may_publish("no") and not client.may_subscribe("secret.x")
    assert named(server, "u", "wrong").is_refused()


def test_a_client_that_has_not_logged_in_keeps_its_nonce_and_has_no_rights(start):
    server = start(f"authorization {{timeout: 30, users: [{{nkey: {KEY.public}}}]}}")
    good, forger, stranger, hasty = (greeted(server) for _ in range(4))
    hasty.send(b"CONN")
    upgrade(server)
    assert connect(good, nkey=KEY.public, sig=KEY.sign(good.info["nonce"])) == b"PONG"
    assert connect(forger, nkey=KEY.public, sig=KEY.sign(good.info["nonce"])) == VIOLATION
    stranger.send(b"SUB > 1\r\n")
    hasty.send(b"ECT {}\r\nSUB > 1\r\n")
    assert stranger.line() == hasty.line() == VIOLATION


def test_the_time_to_log_in_runs_out(start):
    server = start("authorization {timeout: 1, token: secret}")
    client = greeted(server)
    upgrade(server)
    assert client.rest() == (b"-ERR 'Authentication Timeout'\r\n", True)


def test_a_comparison_in_progress_is_finished(start):
    server = start(f'authorization {{timeout: 60, users: [{{user: u, password: "{SLOW_HASH}"}}]}}')
    right, wrong = (named(server, "u", word, then=b"SUB a 1\r\nPUB a 2\r\nhi\r\n") for word in ("secret", "wrong"))
    upgrade(server)
    assert right.message()[2] == b"hi"
    assert wrong.is_refused()


def test_a_changed_file_applies_as_in_a_reload(start, change):
    def config(a, b):
        kept = "{user: kept, password: secret}"
        return f"accounts {{A: {{users: [{kept}, {a}]}}, B: {{users: [{b}]}}}}"
    moved = "{user: moved, password: secret}"
    server = start(config(f'{moved}, {{user: gone, password: secret}}, {{user: narrowed, password: secret}}, '
                          f'{{user: rotated, password: secret}}, {{user: hashed, password: "{HASH}"}}', ""))
    clients = {name: named(server, name, then=b"SUB a 1\r\nSUB * 2\r\n").admitted()
               for name in ("kept", "moved", "gone", "narrowed", "rotated", "hashed")}
    change(server, config("{user: narrowed, password: secret, permissions: {publish: b, subscribe: {deny: a}}}, "
                          f'{{user: rotated, password: new}}, {{user: hashed, password: "{HASH[:-2]}aa"}}', moved))
    for name in ("moved", "gone", "rotated", "hashed"):
        assert is_closed(clients[name]), name
    narrowed = clients["narrowed"]
    narrowed.does()  # it is told of the subscription that it has lost
    assert not narrowed.may_publish("a")
    clients["kept"].publish("a", b"a")
    clients["kept"].publish("b", b"b")
    assert narrowed.message()[2] == b"b"


def test_clients_of_an_open_server_are_closed_when_the_file_asks_for_a_login(start, change):
    server = start("")
    connected, silent = Login(server).admitted(), greeted(server)
    change(server, "authorization {token: secret}")
    assert connected.is_refused()
    assert silent.line() == VIOLATION


def test_a_broken_file_stops_the_upgrade_and_lets_nobody_in(start):
    server = start("authorization {token: secret}")
    client = Login(server, auth_token="secret").admitted()
    server.configure("authorization {")
    assert "Parse error" in refusal(server)
    assert client.does() and Login(server).is_refused()


def test_a_proven_key_counts_only_while_it_is_listed(start, change):
    def config(*keys):
        return f"authorization {{users: [{', '.join(f'{{nkey: {key.public}}}' for key in keys)}]}}"
    third = Key("user")
    server = start(config(KEY, OTHER_KEY))
    replaced, kept, turning = (Login(server, key, nkey=key.public).admitted() for key in (KEY, OTHER_KEY, OTHER_KEY))
    change(server, config(third, OTHER_KEY))
    assert is_closed(replaced) and kept.does()
    assert not turning.does(b'CONNECT {"nkey":"%s"}\r\n' % third.public.encode())


def test_a_proven_proxy_counts_only_while_it_is_trusted(start, change):
    def config(*keys):
        return (f"proxies {{trusted: [{', '.join(f'{{key: {key.public}}}' for key in keys)}]}}\n"
                "authorization {users: [{user: u, password: p, proxy_required: true}]}")
    server = start(config(KEY, OTHER_KEY))
    replaced, kept, turning = clients = [greeted(server) for _ in range(3)]
    for client, key in zip(clients, (KEY, OTHER_KEY, OTHER_KEY), strict=True):
        assert connect(client, user="u", proxy_sig=key.sign(client.info["nonce"]), **{"pass": "p"}) == b"PONG"
    change(server, config(Key("user"), OTHER_KEY))
    assert is_closed(replaced)
    kept.ping()
    assert connect(turning, proxy_sig=KEY.sign(turning.info["nonce"])) == VIOLATION


def test_the_latest_clients_lose_their_seats(start, change):
    def config(limit):
        return f"accounts {{A: {{users: [{{user: u, password: secret}}], limits: {{max_connections: {limit}}}}}}}"
    server = start(config(7))
    first_to_come = greeted(server)
    clients = [named(server, "u").admitted() for _ in range(6)]
    assert connect(first_to_come, user="u", **{"pass": "secret"}) == b"PONG"
    change(server, config(4))
    for client in (first_to_come, *clients[4:]):
        assert client.rest()[0].endswith(ACCOUNT_FULL + b"\r\n")
    assert all(client.does() for client in clients[:4])
    assert named(server, "u").answer() == ACCOUNT_FULL


def test_permits_to_reply_stay_and_are_used_up(start):
    server = start("authorization {users: [{user: asker, password: p}, "
                   "{user: service, password: p, permissions: {allow_responses: {max: 2}}}]}")
    asker, service = User(server, "asker").subscribe("reply"), User(server, "service").subscribe("ask")
    asker.publish("ask", reply="reply")
    assert service.next().reply == "reply"
    service.publish("reply", b"1")
    service.flush()
    upgrade(server)
    for subject, body in (("reply", b"2"), ("reply", b"3"), ("other", b"4")):
        service.publish(subject, body)
    assert [message.body for message in asker.received(service)] == [b"1", b"2"]
    assert len(service.errors) == 2


@pytest.mark.parametrize("kind", ["memory", "full", "url"])
def test_jwt_users_stay_and_can_be_revoked(start, kind):
    realm = resolved.Realm()
    account, other = realm.account(), realm.account()
    account.user_jwt = user_jwt(account.key, account.user, {"pub": {"deny": ["no"]}}, iat=account.clock, name="ann")
    with serving() as web:
        web.serve(account, other)

        def config():
            if kind == "memory":
                return realm.config("MEMORY", [realm.system, account, other])
            return realm.directory() if kind == "full" else web.config(realm)
        server = start(config())
        operator = resolved.User(server, realm.system)
        if kind == "full":
            assert operator.push(account.jwt)[0] == operator.push(other.jwt)[0] == 200
        client, bystander = resolved.User(server, account), resolved.User(server, other)
        before = users_of(server)
        web.tokens = {"": ""}  # what is known needs no look-up
        upgrade(server)
        assert users_of(server) == before
        assert resolved.admits(server, account)
        client.send(b"PUB no 0\r\n\r\n")
        client.until(b"Permissions Violation")
        account.revoke()
        if kind == "memory":
            server.configure(config())
            upgrade(server)
        else:
            operator.ask(f"$SYS.REQ.ACCOUNT.{account.name}.CLAIMS.UPDATE", account.jwt)
        assert "Revoked" in client.last_words()
        assert not resolved.admits(server, account)
        bystander.ping()


def test_a_look_up_in_progress_is_made_again(start):
    realm = resolved.Realm()
    account = realm.account()
    with serving() as web:
        web.serve(account)
        server = start(web.config(realm, rest="authorization {timeout: 30}"), own_binary=True)
        web.gate.clear()
        client = Login(server, account.user, jwt=account.user_jwt)
        wait_for(lambda: account.name in web.asked, "the look-up")
        with paused(server):
            web.gate.set()
        client.admitted()


def test_users_and_accounts_expire_and_limits_hold(start):
    realm = Realm()
    lasting = realm.account({"limits": {"conn": 2}})
    server = start(realm.config())
    soon = int(time.time()) + 3
    ending = realm.account(exp=soon)
    server.reload(realm.config())
    limited = log_in(server, lasting, {"subs": 1, "payload": 4}).admitted()
    user, member = log_in(server, lasting, exp=soon).admitted(), log_in(server, ending).admitted()
    assert limited.may_subscribe("a")
    upgrade(server)
    assert not limited.may_subscribe("b")
    assert b"User Authentication Expired" in user.answer()
    assert b"Account Authentication Expired" in member.answer()
    assert is_closed(user)
    second = log_in(server, lasting).admitted()
    assert log_in(server, lasting).answer() == ACCOUNT_FULL
    limited.publish("c", b"12345")
    assert b"Maximum Payload Violation" in limited.answer()
    assert second.does()


CALLOUT = f"""
accounts {{AUTH {{users: [{{user: service, password: secret}}]}}, APP {{}}}}
authorization {{timeout: 30, auth_callout {{issuer: {ISSUER.public}, account: AUTH, auth_users: [service]}}}}
"""


def test_clients_of_a_callout_stay_and_those_that_wait_are_asked_about_again(start):
    server = start(CALLOUT)
    service = named(server, "service", then=b"SUB $SYS.REQ.USER.AUTH 1\r\n").admitted()
    admitted = Login(server, auth_token="first", then=b"SUB a 1\r\n")
    Request(service).grant(ISSUER, {"pub": {"deny": ["no"]}}, aud="APP", name="ann")
    admitted.admitted()
    waiting = [Login(server, auth_token=f"t{number}", then=b"PUB a 2\r\nhi\r\n") for number in range(4)]
    earlier = [Request(service) for _ in waiting]
    upgrade(server)
    again = {request.nats["connect_opts"]["auth_token"]: request for request in (Request(service) for _ in waiting)}
    for request in earlier:
        request.grant(ISSUER, aud="APP")
    again.pop("t0").send(b"no")
    for request in again.values():
        request.grant(ISSUER, aud="APP")
    assert waiting[0].is_refused()
    for client in waiting[1:]:
        client.admitted()
        assert admitted.message()[2] == b"hi"
    assert not admitted.may_publish("no")
    assert admitted.user_info()["user"] == "ann"


def test_imports_go_on_and_requests_in_flight_are_answered(start):
    server = start(accounts(
        A="exports: [{stream: news}, {service: one}, {service: many, response_type: stream}]",
        B="imports: [{stream: {account: A, subject: news}, prefix: a}, {service: {account: A, subject: one}},"
          "{service: {account: A, subject: many}}]"))
    service = User(server, "a").subscribe("one").subscribe("many", 2)
    askers = [User(server, "b").subscribe(f"reply.{number}.*").subscribe("a.news", 2) for number in range(3)]
    for number, asker in enumerate(askers):
        for subject in ("one", "many"):
            asker.publish(subject, reply=f"reply.{number}.{subject}")
    requests = service.received(*askers)
    upgrade(server)
    upgrade(server)
    for request in requests * 2:
        service.publish(request.reply)
    service.publish("news")
    for number, asker in enumerate(askers):
        subjects = [asker.next().subject for _ in range(4)] + asker.subjects(service)
        assert sorted(subjects) == ["a.news", *[f"reply.{number}.many"] * 2, f"reply.{number}.one"]


def test_a_pull_through_an_import_goes_on_waiting(start):
    server = start('jetstream {store_dir: "{dir}/js"}\n' + accounts(
        A='jetstream: enabled, exports: [{service: "$JS.API.>", response_type: stream}]',
        B='imports: [{service: {account: A, subject: "$JS.API.>"}, to: "JS.a.>"}]'))
    owner, puller = User(server, "a"), User(server, "b").subscribe("inbox")

    def ask(subject, **body):
        puller.publish(f"JS.a.{subject}", json.dumps(body).encode(), reply="inbox")
        return json.loads(puller.next().body)
    ask("STREAM.CREATE.S", name="S", subjects=["s"])
    ask("CONSUMER.CREATE.S.C", stream_name="S", config={"durable_name": "C", "ack_policy": "none"})
    puller.publish("JS.a.CONSUMER.MSG.NEXT.S.C", b'{"batch":2}', reply="inbox")
    wait_for(lambda: ask("CONSUMER.INFO.S.C")["num_waiting"] == 1, "the pull")
    for body in (b"1", b"2"):
        upgrade(server)
        owner.publish("s", body)
        assert puller.next().body == body


def test_what_a_reload_has_changed_stays(start):
    def config(*names):
        return accounts(**dict.fromkeys(names, ""))
    server = start(config("A", "B"))
    first = User(server, "b").subscribe("x")
    server.reload(config("C", "B"))
    second = User(server, "c").subscribe("x")
    upgrade(server)
    server.reload(config("A", "B", "C"))
    for user in "abc":
        publisher = User(server, user)
        publisher.publish("x", user.encode())
        publisher.flush()
    assert [[message.body for message in client.received()] for client in (first, second)] == [[b"b"], [b"c"]]


def test_a_scoped_user_keeps_its_grant_until_its_key_goes(start):
    realm, signer = Realm(), Key("account")
    template = {"pub": {"allow": ["u.{{name()}}"]}, "resp": {"max": 1, "ttl": 60 * 10**9}}
    account = realm.account({"signing_keys": [scope(signer, template)]})
    server = start(realm.config())
    client = log_in_scoped(server, signer, account, name="ann").admitted()
    bearer = Login(server, jwt=user_jwt(account, Key("user"), {"bearer_token": True})).admitted()
    assert client.may_subscribe("ask") and bearer.does(b"PUB ask reply 0\r\n\r\n")
    client.message()
    upgrade(server)
    assert [client.may_publish(subject) for subject in ("u.ann", "u.bob", "reply", "reply")] == [True, False] * 2
    realm.account(key=account)
    server.configure(realm.config())
    upgrade(server)
    assert is_closed(client) and bearer.does()


def test_a_callout_of_an_operator_goes_on(start):
    realm, worker = Realm(), Key("user")
    app = realm.account()
    gate = realm.account({"authorization": {"auth_users": [worker.public], "allowed_accounts": [app.public]}})
    realm.more = "authorization {timeout: 30}"
    server = start(realm.config())
    service = log_in(server, gate, user=worker).admitted()
    assert service.does(b"SUB $SYS.REQ.USER.AUTH 1\r\n")

    def grant():
        request = Request(service)
        request.send(request.response(gate, {"jwt": request.user(app, {"pub": {"deny": ["no"]}})}))
    admitted = log_in(server, gate)
    grant()
    admitted.admitted()
    waiting = log_in(server, gate)
    Request(service)
    upgrade(server)
    grant()
    for client in (admitted, waiting.admitted()):
        assert client.user_info()["account"] == app.public and not client.may_publish("no")


def test_events_and_totals_of_an_account_show_no_break(start):
    server = start(accounts(A="").replace("SYS: {}", "SYS: {users: [{user: s, password: p}]}"))
    operator = User(server, "s").subscribe("$SYS.ACCOUNT.A.CONNECT").subscribe("$SYS.ACCOUNT.A.DISCONNECT", 2)
    gone, client = User(server, "a"), User(server, "a", name="kept")
    for one in (gone, client):
        one.publish("x", b"12345")
        one.flush()
    gone.close()
    assert sorted(operator.next().sid for _ in range(3)) == ["1", "1", "2"]

    def totals():
        (account,) = (one for one in server.json("/accstatz")["account_statz"] if one["acc"] == "A")
        return account["conns"], account["received"]["msgs"], account["received"]["bytes"]
    assert totals() == (1, 2, 10)
    upgrade(server)
    assert totals() == (1, 2, 10)
    client.close()
    event = json.loads(operator.next().body)
    assert (event["client"]["name"], event["client"]["user"], event["sent"]["bytes"]) == ("kept", "a", 5)
