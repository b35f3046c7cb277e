"""A full resolver on one server. The cases that take `either` also run against nats-server."""
import functools
import hashlib
import json
import os
import subprocess

import pytest

import jwts
from harness import wait_for
from realm import UPDATE, Account, Realm, User, admits, has_file
from upgrades import upgrade

DELETE = "$SYS.REQ.CLAIMS.DELETE"
FAILED = "jwt update resulted in error - "


@pytest.fixture(params=["martlet-server", "nats-server"])
def either(request, server):
    if request.param == "martlet-server":
        return server
    return functools.partial(server, command=request.getfixturevalue("reference_command"))


def test_pushes(either):
    realm = Realm()
    account, other = realm.account(), realm.account()
    one = either(config=realm.directory(options="limit: 2, timeout: 100ms"))
    system = User(one, realm.system)
    assert not admits(one, account)
    first = account.jwt
    answer = json.loads(system.request(UPDATE, first))
    assert answer["data"] == {"account": account.name, "code": 200, "message": "jwt updated"}
    assert answer["server"]["id"] == system.info["server_id"]
    client = User(one, account)
    assert system.outcome(f"$SYS.ACCOUNT.{account.name}.CLAIMS.UPDATE", account.revoke()) == (200, "jwt updated")
    assert "User Authentication Revoked" in client.last_words()

    assert system.push(first) == (500, FAILED + "jwt is older than the stored jwt, it must be re-issued")
    assert system.push(Account(jwts.Key("operator")).jwt) == (500, FAILED + "account JWT issuer is not trusted")
    assert system.push("nonsense") == (500, FAILED + "expected 3 chunks")
    assert system.push(other.jwt) == (500, FAILED + "jwt store is full")
    assert system.outcome(f"$SYS.REQ.ACCOUNT.{account.name}.CLAIMS.UPDATE", other.jwt) == (
        500, FAILED + "subject does not match jwt content")
    assert system.push(other.issue({"exports": [{"subject": "a", "type": "stream"}], "limits": {"exports": 0}})) == (
        500, ("jwt validation failed - validation errors: "
              "[the account contains more exports than allowed by the operator]"))
    assert sorted(os.listdir(f"{one.dir}/jwt")) == sorted([f"{account.name}.jwt", f"{realm.system.name}.jwt"])
    one.kill()
    one.start()
    assert has_file(one, account) == account.jwt
    assert not admits(one, account)


def test_list_lookup_and_pack(either):
    realm = Realm()
    account = realm.account()
    system = User(either(config=realm.directory(preload=[account])), realm.system)
    stored = {one.name: one.jwt for one in (realm.system, account)}
    assert json.loads(system.request("$SYS.REQ.CLAIMS.LIST"))["data"] == sorted(stored)
    assert system.request(f"$SYS.REQ.ACCOUNT.{account.name}.CLAIMS.LOOKUP") == account.jwt
    assert system.request(f"$SYS.REQ.ACCOUNT.{realm.account().name}.CLAIMS.LOOKUP") == ""
    assert system.pack() == stored
    digests = [hashlib.sha256(token.encode()).digest() for token in stored.values()]
    assert system.pack(bytes(a ^ b for a, b in zip(*digests, strict=True))) == {}


def test_deletion(either):
    realm = Realm()
    account = realm.account()
    one = either(config=realm.directory(options="allow_delete: true, timeout: 100ms", preload=[account]))
    system, client = User(one, realm.system), User(one, account)
    assert system.outcome(DELETE, realm.deletion(account, signer=jwts.Key("operator")))[1].endswith("not trusted")
    assert system.outcome(DELETE, realm.deletion(realm.system))[1].endswith("not allowed to delete system account")
    proof = realm.deletion(account)
    assert system.outcome(DELETE, proof) == (200, "deleted 1 accounts")
    client.last_words()
    assert (has_file(one, account), has_file(one, account, ".jwt.deleted")) == (None, proof)
    assert system.pack()["-" + account.name] == proof
    one.kill()
    one.start()
    assert not admits(one, account), "the preload has brought it back"
    system = User(one, realm.system)
    assert system.push(account.jwt) == (500, FAILED + "jwt was deleted, it must be re-issued")
    assert system.push(account.issue()) == (200, "jwt updated")
    assert system.outcome(DELETE, proof) == (
        500, "deleted 0 accounts, failed for 1 - jwt was re-issued after the delete")
    assert admits(one, account)


def test_deletion_must_be_allowed(either):
    realm = Realm()
    account = realm.account()
    one = either(config=realm.directory(preload=[account]))
    assert User(one, realm.system).outcome(DELETE, realm.deletion(account)) == (
        500, f"delete accounts request by {realm.key.public} failed - delete must be enabled in server config")
    assert admits(one, account)


def test_the_system_account_can_push_its_own_first_jwt(either):
    realm = Realm()
    one = either(config=realm.config('{type: full, dir: "{dir}/jwt", timeout: 100ms}'))
    assert User(one, realm.system).push(realm.system.jwt) == (200, "jwt updated")
    assert has_file(one, realm.system) == realm.system.jwt


def test_other_accounts_cannot_push(server):
    realm = Realm()
    account = realm.account()
    one = server(config=realm.directory(preload=[account]))
    assert User(one, account).request(UPDATE, realm.account().jwt) is None


def test_a_reload_reads_the_directory(server):
    realm = Realm()
    account = realm.account()
    config = realm.directory(preload=[account])
    one = server(config=config)
    client = User(one, account)
    with open(f"{one.dir}/jwt/{account.name}.jwt", "w", encoding="ascii") as file:
        file.write(account.revoke())
    one.reload(config)
    assert "Revoked" in client.last_words()


def test_a_revocation_counts_although_the_disk_fails(server):
    realm = Realm()
    account, new = realm.account(), realm.account()
    one = server(config=realm.directory(preload=[account]))
    system, client, before = User(one, realm.system), User(one, account), account.jwt
    blocks = [f"{one.dir}/jwt/{blocked.name}.jwt.new" for blocked in (account, new)]
    for path in blocks:
        os.mkdir(path)
    for token in (account.revoke(), new.jwt):
        code, text = system.push(token)
        assert (code, text.rsplit(": ", 1)[1]) == (500, "is a directory")
    assert "Revoked" in client.last_words()
    assert has_file(one, account) == before
    assert not admits(one, new)
    wait_for(lambda: "[ERR] jwt update resulted in error" in one.log(), "the log is silent")
    for path in blocks:
        os.rmdir(path)
    assert system.push(account.jwt) == (200, "jwt updated")
    assert has_file(one, account) == account.jwt


@pytest.mark.parametrize("then", ["kill", "stop", "upgrade"])
def test_a_failed_write_is_retried(server, then):
    realm = Realm()
    revoked, deleted = realm.account(), realm.account()
    one = server(config=realm.directory(options="allow_delete: true", preload=[revoked, deleted]))
    blocks = [f"{one.dir}/jwt/{revoked.name}.jwt.new", f"{one.dir}/jwt/{deleted.name}.jwt.deleted.new"]
    for path in blocks:
        os.mkdir(path)
    system = User(one, realm.system)
    assert [system.push(revoked.revoke())[0], system.outcome(DELETE, realm.deletion(deleted))[0]] == [500, 500]
    wait_for(lambda: "A restart would forget changes" in one.log(), "a failed retry")
    if then == "upgrade":
        upgrade(one)
    for path in blocks:
        os.rmdir(path)
    if then == "stop":
        one.end()
    else:
        wait_for(lambda: "has all changes again" in one.log(), "the retry")
        one.kill()
    one.start()
    assert [admits(one, account) for account in (revoked, deleted)] == [False, False]


def test_the_nats_command_pushes(server, nats_cli, tmp_path):
    def nats(*words):
        homes = {"HOME": tmp_path, "XDG_DATA_HOME": tmp_path, "XDG_CONFIG_HOME": tmp_path}
        done = subprocess.run([*nats_cli, *words], env=homes, cwd=tmp_path, capture_output=True, text=True, check=False)
        assert done.returncode == 0, done.stdout + done.stderr
        return done.stdout

    nats("auth", "operator", "add", "O")
    nats("auth", "user", "add", "admin", "SYSTEM", "--defaults", "--credential", "admin.creds")
    nats("auth", "account", "add", "APP", "--defaults")
    nats("auth", "user", "add", "app", "APP", "--defaults", "--credential", "app.creds")
    store = next(tmp_path.glob("**/O/O.jwt"))
    system = (store.parent / "accounts/SYSTEM/SYSTEM.jwt").read_text()
    one = server(config=f"""
        operator: "{store}"
        resolver {{type: full, dir: "{{dir}}/jwt"}}
        resolver_preload {{{jwts.claims_of(system)["sub"]}: {system}}}""")
    url = f"127.0.0.1:{one.port}"
    assert "Success 1 Failed 0" in nats("-s", url, "--creds", "admin.creds", "auth", "account", "push", "APP")
    nats("-s", url, "--creds", "app.creds", "pub", "greeting", "hello")
