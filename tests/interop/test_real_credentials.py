"""Operator mode and auth callout with the programs that installations use: nsc, `nats auth` and client libraries."""
import base64
import contextlib
import json
import re

import pytest

from deployments import Connection, await_members, cluster_blocks
from harness import wait_for
from roaming import Program
from tenant_tools import Nsc, Tool, connect, expect_logins, url

LIBRARIES = ("go", "python", "js")


@pytest.fixture
def nsc(built_client, tmp_path):
    return Nsc(built_client("nsc").builder.out / "nsc", tmp_path)


@pytest.fixture
def log_in(built_client, tmp_path):
    """With each library."""
    clients = [built_client(name) for name in LIBRARIES]

    def with_each(logins):
        for client in clients:
            expect_logins(client, logins, tmp_path)

    return with_each


def refusal(member, credentials):
    """The server's error, or nothing if it lets the user in."""
    try:
        connect(member, credentials).close()
    except EOFError as error:
        return str(error)
    return ""


def last_words(connection):
    with connection, pytest.raises(EOFError) as end:
        while True:
            connection.read()
    return str(end.value)


def form_cluster(server, nsc, blocks):
    members = [server(config=block + nsc.config()) for block in blocks]
    with connect(members[0], nsc.user("SYS", "watcher")) as admin:
        await_members(admin, len(members))
    return members


def test_clients_log_in_with_credentials_of_nsc(nsc, server, log_in):
    nsc("add account A")
    nsc("edit account A --sk generate")
    (plain_key,) = nsc.claims("account A")["nats"]["signing_keys"]
    nsc("edit signing-key --account A --sk generate --role team --allow-pubsub interop.{{tag(lang)}}.>")
    users = {
        "account_key": nsc.user("A", "first", f"--private-key {nsc.seed(nsc.claims('account A')['sub'])}"),
        "signing_key": nsc.user("A", "second", f"--private-key {nsc.seed(plain_key)} --allow-pubsub interop.>"),
        "scoped": nsc.user("A", "third", "--private-key team --tag lang:go,lang:python,lang:js"),
    }
    refused = {"revoked": nsc.user("A", "fourth"),
               "other_network": nsc.user("A", "fifth", "--source-network 10.0.0.0/8")}
    nsc("revocations add-user --account A --name fourth")
    running = server(config=nsc.config())
    assert "Authorization Violation" in refusal(running, users["account_key"]), "the account is not pushed yet"
    assert "pushed \"A\"" in nsc.push(running)
    log_in({name: {"url": url(running), "creds": path} for name, path in users.items()}
           | {name: {"url": url(running), "creds": path, "refused": 1} for name, path in refused.items()})
    with connect(running, users["scoped"]) as scoped:
        scoped.publish("interop.rust.secure")
        scoped.flush()
        assert scoped.errors == ["-ERR 'Permissions Violation for Publish to \"interop.rust.secure\"'"]


def test_clients_log_in_with_credentials_of_nats_auth(nats_cli, server, log_in, tmp_path):
    nats = Tool(nats_cli, tmp_path)
    nats("auth operator add O")
    nats("auth account add A --defaults")
    for account, name in (("SYSTEM", "admin"), ("A", "stays"), ("A", "leaves")):
        nats(f"auth user add {name} {account} --defaults --credential {name}.creds")
    operator, system = (next(tmp_path.rglob(name + ".jwt")).read_text() for name in ("O", "SYSTEM"))
    key = json.loads(base64.urlsafe_b64decode(system.split(".")[1] + "=="))["sub"]
    running = server(config=f'operator: {operator}\nsystem_account: {key}\n'
                            f'resolver {{ type: full, dir: "{{dir}}/jwt" }}\nresolver_preload {{ {key}: {system} }}')
    push = f"auth account push A --server {url(running)} --creds admin.creds"
    nats(push)
    leaving = connect(running, tmp_path / "leaves.creds")
    nats("auth user rm leaves A --revoke --force")
    nats(push)
    assert "Authentication Revoked" in last_words(leaving)
    log_in({"stays": {"url": url(running), "creds": tmp_path / "stays.creds"},
            "leaves": {"url": url(running), "creds": tmp_path / "leaves.creds", "refused": 1}})


def test_imports_of_nsc_work_with_its_activation_token(nsc, server, tmp_path):
    for name in "AB":
        nsc(f"add account {name}")
    exporter, importer = (nsc.claims(f"account {name}")["sub"] for name in "AB")
    nsc("add export --account A --subject news.>")
    nsc("add export --account A --subject ask.* --service --private")
    nsc(f"generate activation --account A --subject ask.* --target-account {importer} --output-file token")
    nsc(f"add import --account B --src-account {exporter} --remote-subject news.> --local-subject from.a.>")
    nsc("add import --account B --token token --local-subject help.*")
    running = server(config=nsc.config("mem-resolver"))
    with connect(running, nsc.user("A", "a")) as a, connect(running, nsc.user("B", "b")) as b:
        a.subscribe("ask.*", 1)
        a.flush()
        b.subscribe(">", 1)
        b.publish("help.me", reply="answer")
        (request,) = wait_for(lambda: a.flush() or a.drain(), "the request")
        assert request.subject == "ask.me"
        a.publish("private.thing")
        a.publish("news.today")
        a.publish(request.reply)
        wait_for(lambda: b.flush() or len(b.messages) >= 3, "the news and the answer")
        assert sorted(one.subject for one in b.messages) == ["answer", "from.a.today", "help.me"]


def test_a_revocation_reaches_every_member_also_one_that_was_down(nsc, server):
    nsc("add account A")
    leaves, stays = nsc.user("A", "leaves"), nsc.user("A", "stays")
    blocks = cluster_blocks(3)
    *others, absent = members = form_cluster(server, nsc, blocks)
    assert "pushed to a total of 3 nats-server" in nsc.push(others[0], "--account A")
    with contextlib.ExitStack() as stack:
        absent.end()
        leaving, staying = ([stack.enter_context(connect(member, user)) for member in others]
                            for user in (leaves, stays))
        nsc("revocations add-user --account A --name leaves")
        nsc.push(others[0], "--account A")
        for connection in leaving:
            assert "Authentication Revoked" in last_words(connection)

        # It comes back on another route port and without routes, so that the user gets in before it has heard.
        alone = re.sub(r'listen: "[^"]*"', 'listen: "127.0.0.1:-1"', blocks[-1])
        absent.configure(re.sub(r"routes: \[.*\]", "routes: []", alone) + nsc.config())
        absent.start()
        late = stack.enter_context(connect(absent, leaves))
        staying.append(stack.enter_context(connect(absent, stays)))
        absent.reload(alone + nsc.config())
        assert "Authentication Revoked" in last_words(late)
        for member, connection in zip(members, staying, strict=True):
            assert "Authorization Violation" in refusal(member, leaves)
            connection.flush()
            assert connection.errors == []


def test_nsc_compares_pulls_and_prunes(nsc, server):
    for name in "AB":
        nsc(f"add account {name}")
    user = nsc.user("B", "b")
    running = server(config=nsc.config().replace("allow_delete: false", "allow_delete: true"))
    nsc.push(running)
    assert nsc.claims("account B")["sub"] in nsc.push(running, "--diff")
    nsc(f"edit operator --account-jwt-server-url {url(running)}")
    nsc("edit account A --description unpublished")
    nsc("pull --all --overwrite-newer")
    assert "description" not in nsc.claims("account A")["nats"]
    connection = connect(running, user)
    nsc("delete account B --force")
    nsc.push(running, "--all --prune")
    assert "Account Authentication Expired" in last_words(connection)
    assert "Authorization Violation" in refusal(running, user)


@pytest.fixture
def callout(built_client, tmp_path):
    """Starts the service of callout/main.go with these settings."""
    program = built_client("callout").builder.out / "callout"
    with contextlib.ExitStack() as stack:
        def start(**settings):
            (tmp_path / "callout.json").write_text(json.dumps(settings, default=str))
            service = stack.enter_context(Program([program, tmp_path / "callout.json"]))
            service.await_line("ready")
            return service

        yield start


def new_key(nsc, kind):
    """Its seed and its public key."""
    return nsc(f"generate nkey --{kind}").split()[:2]


@pytest.mark.parametrize("encrypted", [False, True], ids=["plain", "encrypted"])
def test_a_callout_service_decides_in_configuration_mode(encrypted, nsc, server, callout, log_in):
    (issuer_seed, issuer), (curve_seed, curve) = new_key(nsc, "account"), new_key(nsc, "curve")
    running = server(config=f"""
        accounts {{ AUTH {{ users: [{{user: service, password: own}}] }}, APP {{}} }}
        authorization {{
          timeout: 30
          auth_callout {{ issuer: {issuer}, account: AUTH, auth_users: [service] {f", xkey: {curve}" * encrypted} }}
        }}""")
    service = callout(URL=url(running), User="service", Password="own", Issuer=issuer_seed, XKey=curve_seed * encrypted,
                      Users={"ann": {"Account": "APP", "Signer": issuer_seed, "Deny": ["closed"]}})
    log_in({"right": {"url": url(running), "user": "ann", "password": "secret"},
            "wrong": {"url": url(running), "user": "ann", "password": "guess", "refused": 1}})
    with Connection(running.port, lambda _: {"user": "ann", "pass": "secret"}) as ann:
        ann.publish("closed")
        assert json.loads(ann.ask("$SYS.REQ.USER.INFO")[0].body)["data"]["account"] == "APP"
        assert ann.errors == ["-ERR 'Permissions Violation for Publish to \"closed\"'"]
    wait_for(lambda: len(service.find("asked ann")) > 2 * len(LIBRARIES), "the service tells of each login")


def test_a_callout_service_decides_in_operator_mode(nsc, server, callout, built_client, tmp_path):
    for name in ("AUTH", "APP"):
        nsc(f"add account {name}")
    auth, app = (nsc.claims(f"account {name}")["sub"] for name in ("AUTH", "APP"))
    own, sentinel = nsc.user("AUTH", "service"), nsc.user("AUTH", "sentinel", "--deny-pubsub >")
    curve_seed, curve = new_key(nsc, "curve")
    nsc(f"edit authcallout --account AUTH --auth-user {nsc.claims('user --account AUTH service')['sub']} "
        f"--allowed-account {app} --curve {curve}")
    running = server(config=nsc.config("mem-resolver") + "\nauthorization { timeout: 30 }")
    callout(URL=url(running), Creds=own, Issuer=nsc.seed(auth), XKey=curve_seed,
            Users={"ann": {"Signer": nsc.seed(app)}})
    ann = {"url": url(running), "creds": sentinel, "user": "ann"}
    expect_logins(built_client("go"), {"right": {**ann, "password": "secret"},
                                       "wrong": {**ann, "password": "guess", "refused": 1}}, tmp_path)
