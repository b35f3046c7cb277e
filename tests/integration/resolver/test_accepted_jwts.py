"""JWTs that nats-server accepts, though they look incomplete or untidy."""
import json

import pytest

from realm import Realm, User, admits, has_file


@pytest.mark.parametrize("end", ["\n", "\r\n"])
def test_line_ends_are_ignored_and_not_stored(server, end):
    realm = Realm()
    exporter = realm.account({"exports": [{"type": "stream", "subject": "x", "token_req": True}]})
    shop = realm.account()
    token = exporter.key.issue("activation", shop.name, {"subject": "x", "kind": "stream"})
    shop.issue({"imports": [{"type": "stream", "subject": "x", "account": exporter.name, "token": token + end}]})
    exporter.jwt = json.dumps(exporter.jwt + end)
    one = server("-m", "-1", config=realm.directory(options="allow_delete: true", preload=[exporter]))
    admin = User(one, realm.system)
    assert admin.push(shop.jwt + end)[0] == 200
    assert has_file(one, shop) == shop.jwt
    assert one.json(f"/accountz?acc={shop.name}")["account_detail"]["complete"]

    plain, sign = shop.user_jwt, shop.user.sign
    shop.user_jwt, shop.user.sign = plain + end, lambda nonce: sign(nonce) + end
    with User(one, shop):
        assert one.json(f"/connz?auth=1&acc={shop.name}")["connections"][0]["jwt"] == plain
    for wrong in (plain + " ", end + plain, plain.replace(".", "." + end, 1)):
        shop.user_jwt = wrong
        assert not admits(one, shop)

    deletion = realm.deletion(shop)
    assert admin.outcome("$SYS.REQ.CLAIMS.DELETE", deletion + end)[0] == 200
    assert has_file(one, shop, ".jwt.deleted") == deletion


def test_the_system_account_exports_the_services_about_the_caller(server):
    realm = Realm()
    shop = realm.account()
    names = {"who": f"$SYS.REQ.USER.{shop.name}.INFO", "count": "$SYS.DEBUG.SUBSCRIBERS"}
    shop.issue({"imports": [{"type": "service", "account": realm.system.name, "local_subject": local,
                             "subject": subject} for local, subject in names.items()]})
    client = User(server(config=realm.directory(preload=[shop])), shop)
    assert json.loads(client.request("who"))["data"]["account"] == shop.name
    assert int(client.request("count", "nobody")) == 0


@pytest.mark.parametrize("page", ["CONNZ", "STATZ"])
def test_the_system_account_exports_to_each_account_the_requests_about_it(server, page):
    realm = Realm()
    shop = realm.account()
    names = {"own": shop.name, "other": realm.system.name, "all": "PING", "any.*": "*"}
    shop.issue({"imports": [{"type": "service", "account": realm.system.name, "local_subject": local,
                             "subject": f"$SYS.REQ.ACCOUNT.{name}.{page}"} for local, name in names.items()]})
    one = server(config=realm.directory(preload=[shop]))
    client = User(one, shop)
    assert "data" in json.loads(client.request("own"))
    assert [client.request(subject) for subject in ("other", "all", f"any.{shop.name}")] == [None] * 3

    private = realm.system.issue({"exports": [{"type": "service", "subject": "$SYS.REQ.>", "token_req": True}]})
    assert User(one, realm.system).push(private)[0] == 200
    assert client.request("own") is None
