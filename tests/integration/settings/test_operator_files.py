"""What -t and a reload say about operator mode and about imports. All but `ours` also pass with nats-server."""
import subprocess
import time

import pytest

from jwts import Key, account_jwt, operator_jwt, user_jwt
from setting_probes import published, try_reload

OPERATOR, OTHER, SIGNER = Key("operator"), Key("operator"), Key("operator")
SYSTEM, ACCOUNT, USER = Key("account"), Key("account"), Key("user")
BEARER = user_jwt(ACCOUNT, USER, {"bearer_token": True})
CALLOUT = f"authorization {{auth_callout {{issuer: {ACCOUNT.public}, auth_users: [a]}}}}"
PRELOAD = f"resolver_preload {{{SYSTEM.public}: {account_jwt(OPERATOR, SYSTEM)}}}\n"
FULL = 'resolver {type: full, dir: "{dir}/jwt"}\n'


def operator(nats=None, key=OPERATOR, resolver="resolver: MEMORY\n", **claims):
    return f'operator: "{operator_jwt(key, nats, **claims)}"\n{resolver}'


def with_system(nats=None, **more):
    return operator({"system_account": SYSTEM.public, **(nats or {})}, **more)


def shared(exports, imports):
    return f"accounts {{A {{exports: [{exports}]}}, B {{imports: [{imports}]}}, C {{}}}}"


def check(command, folder, text):
    path = folder / "server.conf"
    path.write_text(text.replace("{dir}", str(folder)) + "\n")
    done = subprocess.run([*command, "-t", "-c", path], capture_output=True, text=True, timeout=30, check=False)
    return done.returncode, done.stdout + done.stderr


STREAM = "{stream: {account: A, subject: %s}, %s}"
FAULTS = {
    "operators do not allow Accounts": operator() + "accounts {A {}}",
    "do not allow Accounts to be configured directly": operator() + "mappings {a: b}",
    "operators do not allow users": operator() + "authorization {users: [{user: a}]}",
    "operators do not allow authorization callouts": operator() + CALLOUT,
    "no_auth_user not compatible with Trusted Operator": operator() + "no_auth_user: a",
    "conflicting options for 'TrustedKeys'": operator() + f"trusted: {OTHER.public}",
    'system_account "S" is not a valid account ID': operator() + "system_account: S",
    "in config and operator JWT must be identical": with_system() + f"system_account: {ACCOUNT.public}",
    "the system account needs to be specified": operator(resolver=FULL),
    "is not valid: claim is expired": operator(exp=1000),
    "is not valid: claim is not yet valid": operator(nbf=4 * 10**9),
    "is not an operator public key": operator({"signing_keys": [ACCOUNT.public]}),
    "produced no usable signing keys": operator({"strict_signing_key_usage": True}),
    "expected minor version 99 > server minor version 15": operator({"assert_server_version": "2.99.0"}),
    "version must be of the form": operator({"assert_server_version": "2"}),
    'pinned account key "x" is not a valid account ID': operator() + "resolver_pinned_accounts: x",
    "default sentinel requires operators": f"default_sentinel: {BEARER}",
    "default sentinel JWT not valid": operator() + "default_sentinel: x",
    "default sentinel must be a bearer token": operator() + f"default_sentinel: {user_jwt(ACCOUNT, USER)}",
    "not operator claim": f'operator: "{account_jwt(OPERATOR, ACCOUNT)}"',
    "invalid account JWT": operator() + f"resolver_preload {{{ACCOUNT.public}: {BEARER}}}",
    "stream import already exists": shared("{stream: a}", STREAM % ("a", "to: b") + "," + STREAM % ("a", "to: c")),
    "stream import not authorized": shared("{stream: a, accounts: [C]}", STREAM % ("a", "to: b")),
    'service import subject from "b" to "a.*": invalid mapping destination: not using all': shared(
        '{service: "a.*"}', '{service: {account: A, subject: "a.*"}, to: b}'),
    "function is not available in this context": shared('{stream: "{{account-hash-import()}}"}', ""),
}
OUR_FAULTS = {
    # nats-server finds these only when it starts.
    "operators require an account resolver": operator(resolver=""),
    "does not match preload key": operator() + PRELOAD.replace(SYSTEM.public, ACCOUNT.public, 1),
    "preloads only available for writeable": operator(resolver='resolver: URL(http://127.0.0.1:1/)\n') + PRELOAD,
    # It starts with these, and nobody gets the protection that they ask for.
    "an account resolver requires operator": FULL,
    "resolver_pinned_accounts requires operator": f"resolver_pinned_accounts: {ACCOUNT.public}",
    "operators do not allow users": f"trusted: {OPERATOR.public}\nauthorization {{users: [{{user: a}}]}}",
}


@pytest.mark.parametrize("words", FAULTS)
def test_fault(server_command, tmp_path, words):
    status, output = check(server_command, tmp_path, FAULTS[words])
    assert status == 1 and words in output, output


@pytest.mark.parametrize("words", OUR_FAULTS)
def test_fault_of_ours(server_command, tmp_path, words):
    status, output = check(server_command, tmp_path, OUR_FAULTS[words])
    assert status == 1 and words in output, output


@pytest.mark.parametrize("text", [
    with_system({"assert_server_version": "2.9.99"}, resolver=FULL) + PRELOAD + f"default_sentinel: {BEARER}",
    operator({"strict_signing_key_usage": True, "signing_keys": [SIGNER.public]}),
    shared("{stream: a, accounts: [C]}, {stream: a, accounts: [B]}", STREAM % ("a", "prefix: p")),
    shared('{stream: "a.{{account-hash()}}"}', STREAM % ('"a.{{account-hash-import()}}"', "to: b")),
], ids=["full", "strict", "exported twice", "hashes"])
def test_valid(server_command, tmp_path, text):
    status, output = check(server_command, tmp_path, text)
    assert status == 0, output


def test_a_callout_without_its_user_and_account_is_logged(server):
    log = server(config=CALLOUT.replace("issuer", "account: X, issuer")).log()
    assert 'Authorization callout account "X" not valid' in log and 'Authorization callout user "a" not valid' in log


def test_a_reload_only_renews_operators(server):
    rest = PRELOAD + FULL
    first = with_system(resolver=rest)
    running = server(config=first)
    delegated = SIGNER.issue("operator", OPERATOR.public, {"system_account": SYSTEM.public})
    for words, text in {
        "TrustedOperators: operator count changed": "",
        "TrustedOperators: operator subject change from": with_system(key=OTHER, resolver=FULL),
        "TrustedOperators: system_account changed": operator(resolver=rest) + f"system_account: {SYSTEM.public}",
        "must be self-signed": f'operator: "{delegated}"\n{rest}',
        "claim is expired": with_system(resolver=rest, exp=1000),
        "for changing account resolver type": first + "resolver: MEMORY",
        "for changing directory account resolver configuration": first.replace("full,", "full, allow_delete: true,"),
    }.items():
        accepted, log = try_reload(running, text)
        assert not accepted and (words in log or not text), log
    accepted, log = try_reload(running, with_system({"signing_keys": [SIGNER.public]}, resolver=rest))
    assert accepted and "Reloaded: trusted operators" in log, log


def test_an_operator_that_has_expired_does_not_prevent_a_reload(server):
    text = operator(exp=(end := int(time.time()) + 2))
    running = server("-m", "-1", config=text)
    time.sleep(max(0, end + 1.05 - time.time()))
    reply = running.get("/healthz?operators-valid=true")
    assert reply.status == 503 and f'trusted operator \\"{OPERATOR.public}\\" JWT expired at' in reply.body
    assert running.get("/healthz").status == 200
    assert try_reload(running, text + "max_payload: 1000")[0]
    assert try_reload(running, operator())[0]
    assert running.get("/healthz?operators-valid=true").status == 200


def test_ours_shows_no_secret(server, martlet):
    running = server("-m", "-1", "-D", config=operator())
    accepted, log = try_reload(running, operator() + f"default_sentinel: {BEARER}")
    assert accepted and "Reloaded: default_sentinel" in log
    running.configure(operator(resolver='resolver: "URL(http://a:hidden@127.0.0.1:1/)"\n')
                      + f"default_sentinel: {BEARER}")
    explained = subprocess.check_output([*martlet, "config", "explain", running.config_path], text=True)
    differences = subprocess.run([*martlet, "config", "diff", "--running", str(running.pid)], text=True,
                                 capture_output=True, check=False).stdout
    assert "resolver = " in explained and "restart  resolver" in differences
    shown = "\n".join([log, explained, differences, *published(running)])
    assert BEARER not in shown and "hidden" not in shown
