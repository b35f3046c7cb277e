"""What time, a new JWT of the account and a reload do to clients that are connected."""

import json
import time

import pytest

from harness import wait_for
from jwts import Key
from login_stage import ACCOUNT_FULL, Realm, cluster_of, log_in, log_in_scoped, scope


@pytest.fixture
def realm():
    return Realm()


@pytest.fixture
def start(server, realm, request):
    shards = [] if request.config.option.is_reference else ["--shards", "3"]
    return lambda: server("-m", "-1", *shards, config=realm.config())


def close_reasons(one):
    def closed():
        return {client["reason"] for client in json.loads(one.get("/connz?state=closed").body)["connections"]}

    return wait_for(closed, "closed connections")


def test_expiry(realm, start):
    end = int(time.time()) + 3
    lasting, brief = realm.account(), realm.account(exp=end)
    one = start()
    opens, closes = (time.strftime("%H:%M:%S", time.gmtime(moment)) for moment in (end - 99, end))
    window = [{"start": opens, "end": closes}]
    clients = [log_in(one, lasting, exp=end), log_in(one, lasting, {"times": window, "times_location": "UTC"}),
               log_in(one, brief), log_in(one, lasting, exp=2**62)]
    if [client.answer() for client in clients[:3]] != [b"PONG"] * 3 and time.time() >= end:
        pytest.skip("the machine stood still until the JWTs had expired")
    assert [client.answer() for client in clients] == [
        b"-ERR 'User Authentication Expired'", b"-ERR 'User Authentication Expired'",
        b"-ERR 'Account Authentication Expired'", b"PONG"]
    assert time.time() >= end - 1
    assert close_reasons(one) == {"Authentication Expired"}


def test_revocation(realm, start):
    account, user = realm.account(), Key("user")
    one = start()
    old, young = (log_in(one, account, user=user, iat=iat).admitted() for iat in (1000, 1001))
    other = log_in(one, account, iat=500).admitted()
    realm.account({"revocations": {user.public: 1000}}, account)
    one.reload(realm.config())
    assert old.answer() == b"-ERR 'User Authentication Revoked'"
    assert close_reasons(one) == {"Credentials Revoked"}
    assert young.does()
    assert other.does()
    assert log_in(one, account, user=user, iat=1000).is_refused()
    realm.account({"revocations": {"*": 600}}, account)
    one.reload(realm.config())
    assert other.answer() == b"-ERR 'User Authentication Revoked'"
    assert young.does()


def test_signing_keys_and_bearers(realm, start):
    kept, changed, removed = (Key("account") for _ in range(3))
    account = realm.account({"signing_keys": [scope(key, {}) for key in (kept, changed, removed)]})
    one = start()
    clients = [log_in_scoped(one, key, account).admitted() for key in (kept, changed, removed)]
    bearer = log_in(one, account, {"bearer_token": True}).admitted()
    keys = [scope(kept, {}), scope(changed, {"subs": 5})]
    realm.account({"signing_keys": keys, "limits": {"disallow_bearer": True}}, account)
    one.reload(realm.config())
    assert bearer.is_refused()
    assert [client.answer() for client in clients[1:]] == [b"", b""]
    assert clients[0].does()


def test_new_defaults_and_limits(realm, start):
    account = realm.account()
    one = start()
    plain, busy = log_in(one, account).admitted(), log_in(one, account, {"pub": {"deny": ["x"]}}).admitted()
    assert plain.does(b"SUB secret 1\r\n")
    assert busy.does(b"SUB a 1\r\nSUB b 2\r\nSUB c 3\r\n")
    realm.account({"default_permissions": {"sub": {"deny": ["secret"]}}, "limits": {"subs": 2}}, account)
    one.reload(realm.config())
    assert plain.answer().startswith(b"-ERR 'Permissions Violation for Subscription to \"secret\"")
    assert busy.answer() == b"-ERR 'maximum subscriptions exceeded'"
    assert [plain.may_subscribe(subject) for subject in "abc"] == [True, True, False]


def test_lower_connection_limit_closes_the_newest(realm, start):
    account = realm.account()
    one = start()
    clients = [log_in(one, account).admitted() for _ in range(12)]
    realm.account({"limits": {"conn": 7}}, account)
    one.reload(realm.config())
    assert [client.answer() for client in clients[7:]] == [ACCOUNT_FULL] * 5
    assert all(client.does() for client in clients[:7])
    assert log_in(one, account).answer() == ACCOUNT_FULL


def test_pinned_accounts(realm, start):
    pinned, other = realm.account(), realm.account()
    realm.more = f"resolver_pinned_accounts: [{pinned.public}, {other.public}]"
    one = start()
    stays, goes = log_in(one, pinned).admitted(), log_in(one, other).admitted()
    realm.more = f"resolver_pinned_accounts: [{pinned.public}]"
    one.reload(realm.config())
    assert goes.is_refused()
    assert stays.does()
    assert log_in(one, other).is_refused()
    log_in(one, realm.system).admitted()
    assert one.json("/varz")["pinned_account_fails"] == 1


@pytest.mark.parametrize("other", ["server_command", "reference_command"])
def test_connection_limit_holds_for_the_cluster(realm, server, server_command, other, request):
    account = realm.account({"limits": {"conn": 3}})
    here, there = cluster_of(server, realm.config(), [server_command, request.getfixturevalue(other)])
    clients = [log_in(here, account).admitted()]
    admin = log_in(here, realm.system).admitted()
    events = f"$SYS.ACCOUNT.{account.public}.SERVER.CONNS"
    assert admin.may_subscribe(events)
    wait_for(lambda: events in there.get("/routez?subs=1").body, "the interest in the events")
    clients += [log_in(there, account).admitted() for _ in range(2)]
    while json.loads(admin.message()[2])["conns"] != 2:
        pass

    def answer_here():
        with log_in(here, account) as client:
            return client.answer()

    wait_for(lambda: answer_here() == ACCOUNT_FULL, "the other server's clients count")
    if request.config.option.is_reference:
        return  # it goes on counting the clients of a server that was killed
    there.kill()
    wait_for(lambda: answer_here() == b"PONG", "they count no longer")
    assert clients[0].does()


def test_lower_limit_closes_the_surplus_once_in_a_cluster(realm, server, server_command):
    account = realm.account()
    members = cluster_of(server, realm.config(), [server_command] * 2)
    clients = [log_in(member, account).admitted() for member in members for _ in range(3)]
    realm.account({"limits": {"conn": 4}}, account)
    for member in members:
        member.reload(realm.config() + member.cluster_block)
    wait_for(lambda: sum(json.loads(member.get("/connz").body)["total"] for member in members) <= 4, "the surplus")
    assert sum(client.does() for client in clients) == 4
