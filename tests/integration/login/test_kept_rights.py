"""What connected clients keep, and lose, when their account or its operator changes."""
import time

import pytest

from account_user import User, accounts
from harness import wait_for
from jwts import operator_jwt
from login_stage import Realm, log_in
from upgrades import upgrade


def test_an_expired_operator_admits_nobody_until_it_is_renewed(server):
    realm = Realm()
    shop = realm.account()
    one = server(config=realm.config())
    early = log_in(one, shop).admitted()

    def renew(seconds):
        end = int(time.time()) + seconds
        realm.jwt = operator_jwt(realm.operator, {"signing_keys": [realm.signer.public]}, exp=end)
        warnings = one.log().count("has an expiration at")
        one.reload(realm.config())
        return one.log().count("has an expiration at") > warnings

    def refuses(account):
        with log_in(one, account) as client:
            return client.is_refused()

    # On a busy host the JWT may expire before the server has read it.
    wait_for(lambda: renew(3), "an operator that expires soon")
    wait_for(lambda: refuses(shop), "the operator expires")
    assert refuses(realm.system)
    wait_for(lambda: "reload a renewed operator JWT" in one.log(), "the reason")
    realm.more = f"resolver_pinned_accounts: [{shop.public}]"
    one.reload(realm.config())
    upgrade(one)
    assert early.does()
    assert refuses(shop)
    assert renew(3600)
    log_in(one, shop).admitted()


@pytest.mark.parametrize(("change", "answers"), [
    ({"tags": ["team:a"]}, 1), ({"limits": {"subs": 100}}, 1),
    ({"default_permissions": {"resp": {"max": 2}, "sub": {"deny": ["x"]}}}, 1),
    ({"default_permissions": {"pub": {"allow": ["log"]}}}, 0)])
def test_permitted_responses_outlast_a_new_account_jwt_with_the_same_rule(server, change, answers):
    realm, rules = Realm(), {"default_permissions": {"resp": {"max": 2}}}
    shop = realm.account(rules)
    one = server(config=realm.config())
    worker = log_in(one, shop).admitted()
    assert worker.may_subscribe("work")
    assert log_in(one, shop, {"pub": {"allow": [">"]}}).admitted().does(b"PUB work inbox 0\r\n\r\n")
    worker.message()
    assert worker.may_publish("inbox")
    realm.account(rules | change, shop)
    one.reload(realm.config())
    assert sum(worker.may_publish("inbox") for _ in range(2)) == answers


def test_permitted_responses_outlast_a_reload_but_not_a_second_connect(server):
    user = "{user: worker, password: p, permissions: {allow_responses: {max: 9}}}"
    one = server(config=accounts(user, B=""))
    worker, caller = User(one, "worker").subscribe("work"), User(one, "b").subscribe("inbox")
    caller.publish("work", reply="inbox")
    worker.next()
    one.reload(accounts(user, B="", C=""))
    worker.publish("inbox")
    assert caller.subjects(worker) == ["inbox"]
    worker.send(b"CONNECT {}\r\n")
    worker.publish("inbox")
    assert caller.subjects(worker) == []


def test_a_reload_closes_clients_above_a_new_limit_on_subscriptions(server):
    one = server(config=accounts(A=""))
    within, above = User(one, "a").subscribe("x"), User(one, "a").subscribe("x").subscribe("y", 2)
    one.reload(accounts(A="limits: {max_subscriptions: 1}"))
    text, closed = above.rest()
    assert closed
    assert b"maximum subscriptions exceeded" in text
    within.publish("x")
    assert within.subjects() == ["x"]
