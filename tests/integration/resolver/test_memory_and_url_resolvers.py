"""Accounts from the configuration and from a web server."""
import ssl
import subprocess
import threading
import time

import pytest

import jwts
from account_server import AccountServer
from harness import wait_for
from realm import Account, Realm, User, admits


@pytest.fixture
def web():
    with AccountServer() as one:
        threading.Thread(target=one.serve_forever, args=(0.01,), daemon=True).start()
        yield one
        one.gate.set()
        one.shutdown()


def update_of(account):
    return f"$SYS.REQ.ACCOUNT.{account.name}.CLAIMS.UPDATE"


def test_only_trusted_accounts_of_the_preload_exist(server):
    realm = Realm()
    known, unknown, foreign = realm.account(), realm.account(), Account(jwts.Key("operator"))
    one = server(config=realm.config("MEMORY", [realm.system, known, foreign]))
    assert [admits(one, account) for account in (known, unknown, foreign)] == [True, False, False]
    assert "Trusted Operators" in one.log()
    assert 'Operator: "operator"' in one.log()


def test_a_reload_follows_the_preload_but_undoes_no_revocation(server):
    realm = Realm()
    stays, goes, comes, revoked = (realm.account() for _ in range(4))
    one = server(config=realm.config("MEMORY", [realm.system, stays, goes, revoked]))
    staying, going, system = User(one, stays), User(one, goes), User(one, realm.system)
    assert admits(one, revoked)
    after = realm.config("MEMORY", [realm.system, stays, comes, revoked])
    assert system.outcome(update_of(revoked), revoked.revoke()) == (200, "jwt updated")
    one.reload(after)
    going.last_words()
    staying.ping()
    assert [admits(one, account) for account in (goes, comes, revoked)] == [False, True, False]


@pytest.mark.parametrize("kind", ["memory", "full"])
def test_a_removed_signing_key_takes_its_accounts_along(server, kind):
    realm = Realm()
    lost, signed_again, other = realm.account(), realm.account(), Account(realm.key)

    def config():
        accounts = [lost, signed_again, other]
        return realm.directory(preload=accounts) if kind == "full" else realm.config("MEM", [realm.system, *accounts])

    one = server(config=config())
    clients = [User(one, account) for account in (lost, signed_again, other)]
    signed_again.signer = jwts.Key("operator")
    signed_again.issue()
    realm.trust([signed_again.signer])
    one.reload(config())
    clients[0].last_words()
    clients[1].ping()
    clients[2].ping()
    assert not admits(one, lost)
    realm.trust([signed_again.signer, realm.signing_key])
    one.reload(config())
    assert admits(one, lost)


def test_an_expired_operator_or_a_missing_system_account_stops_the_start(server):
    realm = Realm()
    with pytest.raises(RuntimeError, match="Can't set system account"):
        server(config=realm.config("MEMORY"))
    realm.trust([], exp=int(time.time()) - 5)
    with pytest.raises(RuntimeError, match="expired"):
        server(config=realm.config("MEMORY", [realm.system]))


def test_the_system_account_admits_nobody_until_the_web_server_has_its_jwt(server, web):
    realm = Realm()
    config = web.config(realm)
    del web.tokens[realm.system.name]
    one = server(config=config)
    assert not admits(one, realm.system)
    web.serve(realm.system)
    wait_for(lambda: admits(one, realm.system), "the JWT is not fetched")


def test_a_login_waits_for_the_account_and_its_exporter(server, web):
    realm = Realm()
    exporter = realm.account({"exports": [{"subject": "news", "type": "stream"}]})
    importer = realm.account({"imports": [{"account": exporter.name, "subject": "news", "type": "stream", "to": "in"}]})
    web.serve(exporter, importer)
    one = server(config=web.config(realm))
    reader = User(one, importer)
    assert web.asked[-2:] == [importer.name, exporter.name]
    reader.send(b"SUB in.news 1\r\n")
    reader.ping()
    writer = User(one, exporter)
    writer.send(b"PUB news 2\r\nhi\r\n")
    reader.until(b"MSG in.news 1 2\r\nhi\r\n")
    assert User(one, realm.system).outcome(update_of(importer), importer.revoke()) == (200, "jwt updated")
    assert "Revoked" in reader.last_words()


def test_wrong_answers_let_nobody_in(server, web):
    realm = Realm()
    missing, swapped, huge = (realm.account() for _ in range(3))
    foreign = Account(jwts.Key("operator"))
    web.serve(foreign)
    web.tokens.update({swapped.name: missing.jwt, huge.name: "x" * (3 << 20)})
    one = server(config=web.config(realm))
    for account, why in [(swapped, "account validation failed"), (missing, "404 Not Found"), (huge, "too large"),
                         (foreign, "not trusted")]:
        assert not admits(one, account)
        wait_for(lambda why=why: why in one.log(), f"the log does not say {why}")


def test_a_silent_resolver_holds_up_only_those_who_need_it(server, web):
    realm = Realm()
    known, waiting = realm.account(), realm.account()
    web.serve(known, waiting)
    one = server(config=web.config(realm, rest="authorization {timeout: 30}"))
    assert admits(one, known)
    web.gate.clear()
    results = []
    logins = [threading.Thread(target=lambda: results.append(admits(one, waiting))) for _ in range(10)]
    for login in logins:
        login.start()
    wait_for(lambda: waiting.name in web.asked, "nobody asks")
    assert admits(one, known)
    for login in logins:
        login.join()
    assert results == [False] * 10
    assert web.asked.count(waiting.name) < 10
    wait_for(lambda: "Account fetch failed" in one.log(), "the log is silent")
    web.gate.set()
    assert admits(one, waiting)


def test_the_accounts_of_a_burst_of_logins_are_fetched_side_by_side(server, web):
    realm = Realm()
    accounts = [realm.account() for _ in range(40)]
    one = server(config=web.config(realm, rest="authorization {timeout: 30}"))
    web.gate.clear()
    logins = [threading.Thread(target=admits, args=(one, account)) for account in accounts]
    for login in logins:
        login.start()
    for login in logins:
        login.join()
    wait_for(lambda: all(account.name in web.asked for account in accounts), lambda: f"only {len(web.asked)} requests")


def test_the_path_of_the_url_is_sent_as_it_is(server, web):
    realm = Realm()
    web.tokens |= {"x/../": "", f"x/../{realm.system.name}": realm.system.jwt}
    server(config=web.config(realm).replace("/accounts/", "/accounts/x/../"))
    assert "x/../" in web.asked


def test_https_needs_a_trusted_certificate(server, tmp_path):
    certificate, key = tmp_path / "cert.pem", tmp_path / "key.pem"
    subprocess.run(["openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes",
                    "-subj", "/CN=accounts", "-addext", "subjectAltName=IP:127.0.0.1", "-days", "1",
                    "-keyout", key, "-out", certificate], check=True, capture_output=True)
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    context.load_cert_chain(certificate, key)
    realm = Realm()
    account = realm.account()
    with AccountServer() as web:
        web.socket = context.wrap_socket(web.socket, server_side=True)
        threading.Thread(target=web.serve_forever, args=(0.01,), daemon=True).start()
        web.serve(account)
        try:
            with pytest.raises(RuntimeError, match="could not fetch.*certificate"):
                server(config=web.config(realm, "https"))
            one = server(config=web.config(realm, "https", f'resolver_tls {{ca_file: "{certificate}"}}'))
            assert admits(one, account)
        finally:
            web.shutdown()
