"""Every way to define an identity meets every port without its proof: at the start, after a reload and an upgrade."""
import dataclasses

import pytest

from harness import Client
from jwts import Key, user_jwt
from login_stage import VIOLATION, Login, Realm, claims_of
from port_probe import PORTS, addresses, admits, tls_context
from tls_pki import Cert, authority, common_name, pair, trusting
from upgrades import upgrade

NAME = "CN=ann"
HASH = "$2a$04$W2zko751KUvVy59mUTWmpOjcCAQIfsR0Ujzhrr0GIP1FII2UpNEK6"  # of "secret"
CA = authority()
OWN, STRANGER = Cert(CA, subject=common_name("ann"), names=()), Cert(CA, names=())
FORGED = Cert(subject=common_name("ann"), names=())
MAPPING = f"{pair(Cert(CA))}, {trusting(CA)}, verify_and_map: true, timeout: 30"
KEY, REALM = Key("user"), Realm()
JWT = user_jwt(REALM.account(), KEY)
OTHER = "user: other, password: unknown"
HOMES = {"client": "client", "websocket": "websocket", "mqtt": "mqtt", "leafnodes": "leaf", "cluster": "route",
         "gateway": "gateway"}

# How an identity is written, and the login that proves it.
FORMS = {
    "password": (f'user: "{NAME}", password: secret', {"user": NAME, "pass": "secret"}),
    "hash": (f'user: "{NAME}", password: "{HASH}"', {"user": NAME, "pass": "secret"}),
    "token": ("token: secret", {"auth_token": "secret"}),
    "nkey": (f"nkey: {KEY.public}", {"nkey": KEY.public, "key": KEY}),
    "certificate": (f'user: "{NAME}"', {}),
}
# All that is known of it in public.
ATTEMPTS = [
    {}, {"connect": False}, {"user": NAME}, {"user": NAME, "pass": NAME}, {"user": NAME, "pass": HASH},
    {"user": NAME, "auth_token": NAME}, {"nkey": KEY.public}, {"jwt": JWT},
    {"user": NAME, "nkey": KEY.public, "jwt": JWT, "key": Key("user")},
]


@dataclasses.dataclass
class Identity:
    proof: dict
    home: str  # a block on whose port the proof works
    logins: dict  # the contents of `authorization`, by block
    users: str = ""  # of an account
    maps: tuple = ()  # the blocks with verify_and_map
    top: str = ""

    def config(self, more=""):
        logins = {"cluster": OTHER, "gateway": OTHER} | self.logins

        def keys(block):
            first = ", handshake_first: true" if block in ("client", "leafnodes") else ""
            tls = f"tls {{{MAPPING}{first}}}" if block in self.maps else "no_tls: true" * (block == "websocket")
            return f"{tls}\nauthorization {{timeout: 30\n{logins.get(block, '')}}}\n"

        accounts = f"accounts {{SYS {{}}, A {{{self.users}}}, B {{{more}}}}}\nsystem_account: SYS\n"
        named = {"cluster": "name: here", "gateway": "name: here", "leafnodes": "compression: off"}
        blocks = "".join(f"{block} {{listen: 127.0.0.1:-1\n{named.get(block, '')}\n{keys(block)}}}\n"
                         for block in HOMES if block != "client")
        return (self.top or accounts) + keys("client") + blocks + (
            'server_name: one\njetstream {store_dir: "{dir}"}\nunix_socket {path: "{dir}/sock"}\n')


def identities():
    for form, (text, proof) in FORMS.items():
        listed = f"users: [{{{text}}}, {{{OTHER}}}]"
        by_certificate = form == "certificate"
        singles = {"token": ("client", "websocket", "mqtt"), "nkey": ("leafnodes",),
                   "certificate": ("leafnodes", "cluster", "gateway")}.get(form, HOMES)
        for block in singles:
            yield f"{form}-of-{block}", Identity(proof, block, {"client": OTHER, block: text},
                                                 maps=(block,) * by_certificate)
        if form == "token":
            continue
        for block in ("client", "websocket", "mqtt", "leafnodes") if by_certificate else ("client",):
            maps = (block,) * by_certificate
            yield f"{form}-in-users-{block}", Identity(proof, block, {"client": listed}, maps=maps)
            yield f"{form}-in-account-{block}", Identity(proof, block, {}, listed, maps)
        if form != "nkey":
            yield f"{form}-in-both-lists", Identity(proof, "leafnodes", {"leafnodes": listed}, listed,
                                                    ("leafnodes",) * by_certificate)
    text = FORMS["certificate"][0]
    yield "certificate-with-types", Identity(
        {}, "leafnodes", {}, f"users: [{{{text}, allowed_connection_types: [LEAFNODE, MQTT_WS]}}]", ("leafnodes",))
    callout = f'auth_callout {{issuer: {Key("account").public}, auth_users: ["{NAME}"]}}'
    yield "certificate-of-callout", Identity({}, "leafnodes", {"client": f"users: [{{{text}}}]\n{callout}"},
                                             maps=("leafnodes",))
    yield "jwt", Identity({"jwt": JWT, "key": KEY}, "client", {}, top=REALM.config())


IDENTITIES = dict(identities())


@pytest.mark.parametrize("name", IDENTITIES)
def test_no_port_admits_without_the_proof(server, name):
    identity = IDENTITIES[name]
    one = server(config=identity.config())
    where = addresses(one)

    def check():
        home = HOMES[identity.home]
        assert admits(home, where[home], identity.maps and tls_context(OWN), **identity.proof), one.log()[-1500:]
        for port, (block, _) in PORTS.items():
            tries = [(None, attempt) for attempt in ATTEMPTS]
            if block in identity.maps:
                tries = [(tls_context(STRANGER), attempt) for attempt in ATTEMPTS]
                tries += [(tls_context(certificate), {"user": NAME}) for certificate in (None, FORGED)]
            if "callout" in name:  # whoever does not name its user waits for the service, which is not there
                tries = [(None, {"user": NAME})] if "leaf" not in port else []
            admitted = [attempt for tls, attempt in tries if admits(port, where[port], tls, **attempt)]
            assert not admitted, port

    check()
    one.reload(identity.config("limits {max_connections: 9}"))
    assert "Failed to reload" not in one.log()
    check()
    upgrade(one)
    check()


GUEST = ("accounts {A {users: [{user: guest, password: pw, permissions {publish {deny: closed}}}]},"
         " B {users: [{user: b, password: pw}]}}\nno_auth_user: guest\n")


def test_a_client_without_connect_is_the_no_auth_user(server):
    one = server("-m", "-1", config=GUEST)
    with Login(one, then=b"SUB * 1\r\n").admitted() as reader, Client(one.port, greet=False) as script:
        for change in (lambda: None, lambda: one.reload(GUEST.replace("user: b", "user: c")), lambda: upgrade(one)):
            change()
            script.send(b"PUB closed 2\r\nno\r\nPUB open 3\r\nyes\r\n")
            assert reader.message()[2] == b"yes"
        assert {client["authorized_user"] for client in one.json("/connz?auth=1")["connections"]} == {"guest"}


def test_subscriptions_from_before_connect_do_not_pass_to_another_user(server):
    one = server("-m", "-1", config=GUEST)
    with Client(one.port, greet=False) as script:
        script.send(b'SUB * 1\r\nCONNECT {"user":"b","pass":"pw"}\r\n')
        script.ping()
        assert one.json("/connz")["connections"][0]["subscriptions"] == 0


def test_a_client_with_the_previous_token_is_told_why_it_is_closed(server):
    one = server(config="authorization {token: old}")
    with Login(one, auth_token="old").admitted() as client:
        one.reload("authorization {token: new}")
        assert client.answer() == VIOLATION


@pytest.mark.parametrize("variable", ["PASS", "password"])
def test_a_variable_may_have_the_name_of_the_password_key(server, variable):
    one = server(config=f"authorization {{\n{variable}: pw\nusers: [{{user: a, pass: ${variable}}}]\n}}")
    Login(one, user="a", **{"pass": "pw"}).admitted()
    assert Login(one, **{"pass": "pw"}).is_refused()
    assert Login(one, user="a").is_refused()


def test_a_callout_hears_of_its_cluster_and_of_a_missing_proxy(server):
    one = server(config="cluster {name: west}\nauthorization {timeout: 30\n"
                 "users: [{user: auth, password: pw}, {user: far, password: pw, proxy_required: true}]\n"
                 f"auth_callout {{issuer: {Key('account').public}, auth_users: [auth]}}}}")
    subscriptions = b"SUB $SYS.REQ.USER.AUTH 1\r\nSUB $SYS.ACCOUNT.CLIENT.AUTH.ERR 2\r\n"
    with Login(one, user="auth", then=subscriptions, **{"pass": "pw"}).admitted() as service:
        assert Login(one, user="far", **{"pass": "pw"}).is_refused()
        assert b"Proxy Required" in service.message()[2]
        with Login(one, user="new"):
            assert claims_of(service.message()[2])["nats"]["server_id"]["cluster"] == "west"


def test_a_system_account_that_is_turned_off_is_reported(server):
    one = server(config="accounts: [S]\nsystem_account: S\nno_system_account: true")
    assert '"system_account" has no effect' in one.log()
