"""Auth callout, with a service in the test. With nats-server as --server, pass --is-reference."""

import json
import ssl

import pytest

from harness import wait_for
from jwts import Key, user_jwt
from login_stage import ACCOUNT_FULL, Curve, Login, Realm, Request, cluster_of, log_in, log_in_scoped, scope
from server_process import Server
from tls_pki import Cert, authority, bundle, pair, save

ISSUER, STRANGER = Key("account"), Key("account")
LISTEN = b"SUB $SYS.REQ.USER.AUTH 1\r\n"
# Of "secret".
HASH = "$2a$04$abcdefghijklmnopqrstuu2r9OfJnfCsdneAXAGHnS4UpFFP8WIrW"


def config(callout="", users="", limits="", timeout=30):
    return f"""
        accounts {{
          AUTH {{ users: [{{user: service, password: secret}}] }}
          APP {{ users: [{{user: app, password: secret}} {users}], {limits} }}
          LOCAL {{ users: [{{user: local, password: "{HASH}"}}] }}
        }}
        authorization {{
          timeout: {timeout}
          auth_callout {{ issuer: {ISSUER.public}, account: AUTH, auth_users: [service], {callout} }}
        }}
    """


def serve(one):
    return Login(one, user="service", then=LISTEN, **{"pass": "secret"}).admitted()


@pytest.fixture(scope="module")
def one(server_command):
    with Server(server_command, config=config("allowed_accounts: [APP]")) as started:
        yield started
    assert not started.fault


@pytest.fixture
def service(one):
    with serve(one) as client:
        yield client


def test_request_and_grant(one, service):
    client = Login(one, auth_token="t" * 9000, name="laptop", then=b"SUB a 1\r\nPUB a 2\r\nhi\r\n")
    request = Request(service)
    assert "nonce" not in client.info
    assert [request.claims[name] for name in ("aud", "sub", "iss")] == [
        "nats-authorization-request", ISSUER.public, client.info["server_id"]]
    assert request.nats["client_info"] == {"host": "127.0.0.1", "id": client.info["client_id"], "user": "[REDACTED]",
                                           "name": "laptop", "kind": "Client", "type": "nats"}
    assert request.nats["connect_opts"] == {"auth_token": "t" * 9000, "name": "laptop", "protocol": 0}
    serve(one).close()  # other logins do not wait
    request.grant(ISSUER, {"pub": {"deny": ["b"]}}, aud="APP", name="ann")
    request.grant(ISSUER, aud="LOCAL", name="second")
    assert client.message()[2] == b"hi"
    info = client.admitted().user_info()
    assert (info["user"], info["account"]) == ("ann", "APP")
    assert not client.may_publish("b")


def wrapped(request, user):
    return request.response(ISSUER, {"jwt": user})


BAD_RESPONSES = {
    "empty": lambda r: b"",
    "garbage": lambda r: b"eyJ.a.b",
    "bare user": lambda r: r.user(ISSUER, aud="APP").encode(),
    "nothing in it": lambda r: r.response(ISSUER, {}),
    "error beside a user": lambda r: r.response(ISSUER, {"error": "no", "jwt": r.user(ISSUER, aud="APP")}),
    "signer": lambda r: r.response(STRANGER, {"jwt": r.user(ISSUER, aud="APP")}),
    "subject": lambda r: r.response(ISSUER, {"jwt": r.user(ISSUER, aud="APP")}, Key("user").public),
    "audience": lambda r: r.response(ISSUER, {"jwt": r.user(ISSUER, aud="APP")}, aud=Key("server").public),
    "expired": lambda r: r.response(ISSUER, {"jwt": r.user(ISSUER, aud="APP")}, exp=1700000000),
    "user's signer": lambda r: wrapped(r, r.user(STRANGER, aud="APP")),
    "user's subject": lambda r: wrapped(r, r.user(ISSUER, subject=Key("user").public, aud="APP")),
    "user expired": lambda r: wrapped(r, r.user(ISSUER, aud="APP", exp=1700000000)),
    "no account": lambda r: wrapped(r, r.user(ISSUER)),
    "unknown account": lambda r: wrapped(r, r.user(ISSUER, aud="NONE")),
    "issuer_account": lambda r: wrapped(r, r.user(ISSUER, {"issuer_account": ISSUER.public}, aud="APP")),
    "network": lambda r: wrapped(r, r.user(ISSUER, {"src": ["10.0.0.0/8"]}, aud="APP")),
    "proxy": lambda r: wrapped(r, r.user(ISSUER, {"proxy_required": True}, aud="APP")),
}


@pytest.mark.parametrize("case", BAD_RESPONSES)
def test_bad_response(one, service, case):
    client = Login(one, auth_token="t")
    request = Request(service)
    request.send(BAD_RESPONSES[case](request))
    request.grant(ISSUER, aud="APP")
    assert client.is_refused()


def test_replay(one, service):
    first = Login(one, auth_token="t")
    request = Request(service)
    response = wrapped(request, request.user(ISSUER, aud="APP"))
    request.send(response)
    first.admitted()
    second = Login(one, auth_token="t")
    Request(service).send(response)
    assert second.is_refused()


def test_error_is_an_event(one, service):
    assert service.may_subscribe("$SYS.ACCOUNT.CLIENT.AUTH.ERR")
    client = Login(one, user="eve")
    request = Request(service)
    request.send(request.response(ISSUER, {"error": "on leave"}))
    assert client.is_refused()
    event = json.loads(service.message()[2])
    assert (event["reason"], event["client"]["user"]) == ("Auth callout service returned an error: on leave", "eve")
    wait_for(lambda: "on leave" in one.log(), "the reason in the log")


def test_who_is_sent_to_the_service(one, service):
    Login(one, user="local", **{"pass": "secret"}).admitted()
    assert Login(one, user="service", **{"pass": "wrong"}).is_refused()
    for user, password in (("app", "secret"), ("local", "wrong"), ("nobody", "x")):
        client = Login(one, user=user, **{"pass": password})
        request = Request(service)
        assert request.nats["connect_opts"] == {"user": user, "pass": password, "protocol": 0}
        request.send(b"")
        assert client.is_refused()


def test_subjects_of_the_service_are_protected(server):
    one = server(config=config())
    service = serve(one)
    assert not service.may_publish("$SYS.REQ.USER.AUTH")
    neighbour = Login(one, auth_token="t")
    Request(service).grant(ISSUER, aud="AUTH")
    assert not neighbour.admitted().may_subscribe("$SYS.REQ.USER.AUTH")
    assert neighbour.may_subscribe("$SYS.*.USER.*")
    client = Login(one, auth_token="t")
    request = Request(service)
    neighbour.send(b"PING\r\n")
    assert neighbour.answer() == b"PONG"
    assert not neighbour.may_publish(request.reply)
    request.grant(ISSUER, aud="APP")
    client.admitted()


def test_no_service(server):
    alone = server("-D", config=config(timeout=0.5))
    assert Login(alone, auth_token="t").answer() == b"-ERR 'Authorization Violation'"
    wait_for(lambda: "callout response not received in time" in alone.log(), "the reason in the log")


def test_encryption(server):
    curve = Curve()
    sealed = server(config=config(f"xkey: {curve.public}"))
    service = serve(sealed)
    for sender, answer in ((curve, b"PONG"), (None, b"PONG"), (Curve(), b"-ERR 'Authorization Violation'")):
        client = Login(sealed, auth_token="t")
        request = Request(service, curve)
        assert request.nats["server_id"]["xkey"] == request.server_xkey
        response = wrapped(request, request.user(ISSUER, aud="APP"))
        request.send(sender.seal(response, request.server_xkey) if sender else response)
        assert client.answer() == answer


def test_service_gets_only_the_verified_chain(server):
    root, unrelated = authority(), authority()
    middle = authority(root)
    leaf = Cert(middle)
    secure = server(config=config() + f'tls {{ {pair(Cert(root))}, ca_file: "{bundle(root)}", verify: true }}')
    tls = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
    tls.check_hostname, tls.verify_mode = False, ssl.CERT_NONE
    tls.load_cert_chain(bundle(leaf, unrelated, middle), save(leaf.key_pem()))
    service = Login(secure, tls=tls, user="service", then=LISTEN, **{"pass": "secret"}).admitted()
    with Login(secure, tls=tls):
        facts = Request(service).nats["client_tls"]
    assert facts["version"] == "1.3"
    assert facts["verified_chains"] == [[certificate.pem.decode() for certificate in (leaf, middle, root)]]


def test_reload(server):
    changing = server(config=config())
    service, clients = serve(changing), []
    for _ in range(2):
        clients.append(Login(changing, auth_token="t"))
        Request(service).grant(ISSUER, aud="APP")
        clients[-1].admitted()
    changing.reload(config(limits="limits { max_connections: 1, max_subscriptions: 1 }"))
    answers = [client.does() for client in clients]
    assert sorted(answers) == [False, True]
    kept = clients[answers.index(True)]
    assert [kept.may_subscribe("a"), kept.may_subscribe("b")] == [True, False]
    late = Login(changing, auth_token="t")
    Request(service).grant(ISSUER, aud="APP")
    assert late.answer() == ACCOUNT_FULL
    changing.reload(config(users=", {user: new, password: secret}"))
    assert kept.answer() == b""
    assert service.does()


@pytest.mark.parametrize("other", ["server_command", "reference_command"])
def test_service_on_another_member(server, server_command, other, request):
    members = cluster_of(server, config(), [server_command, request.getfixturevalue(other)])
    for here, there in (members, members[::-1]):
        with serve(there) as service:
            page = "/routez?subs=1"
            wait_for(lambda one=here, page=page: "$SYS.REQ.USER.AUTH" in one.get(page).body, "the service's interest")
            clients = [Login(here, auth_token="t") for _ in range(20)]
            for _ in clients:
                Request(service).grant(ISSUER, aud="APP")
            assert [client.answer() for client in clients] == [b"PONG"] * 20


def test_operator_mode(server, pytestconfig):
    realm, curve, worker, scoped = Realm(), Curve(), Key("user"), Key("account")
    app = realm.account({"signing_keys": [scope(scoped, {"pub": {"allow": ["u.{{name()}}", "u.{{name()}}.>"]}})]})
    closed = realm.account()
    authorization = {"auth_users": [worker.public], "allowed_accounts": [app.public], "xkey": curve.public}
    gate = realm.account({"authorization": authorization, "signing_keys": [scope(STRANGER, {})]})
    sentinel = user_jwt(gate, Key("user"), {"bearer_token": True}, name="sentinel")
    realm.more = f"default_sentinel: {sentinel}\nauthorization {{ timeout: 30 }}"
    operated = server(config=realm.config())
    service = log_in(operated, gate, user=worker).admitted()
    assert service.does(LISTEN)

    def through_service(issue, signer=gate):
        client = Login(operated, auth_token="t")
        request = Request(service, curve)
        assert (request.claims["sub"], request.nats["connect_opts"]["jwt"]) == (gate.public, sentinel)
        assert request.nats["client_info"]["name_tag"] == "sentinel"
        request.send(request.response(signer, {"jwt": issue(request)}))
        return client

    assert through_service(lambda r: r.user(closed)).is_refused()
    assert through_service(lambda r: r.user(gate, {"issuer_account": app.public})).is_refused()
    assert through_service(lambda r: r.user(app), signer=STRANGER).is_refused()
    assert not through_service(lambda r: r.user(gate)).admitted().may_subscribe("$SYS.REQ.USER.AUTH")
    client = through_service(
        lambda r: scoped.issue("user", r.nats["user_nkey"], {"issuer_account": app.public}, name="ann")).admitted()
    assert [client.may_publish("u.ann"), client.may_publish("u.bob")] == [True, False]
    dotted = through_service(
        lambda r: scoped.issue("user", r.nats["user_nkey"], {"issuer_account": app.public}, name="ann.lee"))
    assert pytestconfig.option.is_reference or dotted.is_refused()
    # An invalid sentinel never reaches the service, and other accounts do without it.
    assert log_in(operated, gate, exp=1700000000).is_refused()
    log_in_scoped(operated, scoped, app).admitted()
    service.send(b"PING\r\n")
    assert service.answer() == b"PONG"
