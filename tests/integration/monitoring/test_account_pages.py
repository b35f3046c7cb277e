"""What the monitor shows of accounts. All but `ours` also pass with nats-server."""
import json
import time

from harness import Client, wait_for
from jwts import Key, account_jwt, operator_jwt, user_jwt

SHARING = """
accounts {
  A { exports: [{stream: "s.*", accounts: [B]},
                {service: "q.*", latency: {subject: slow, sampling: headers}},
                {service: many, response_type: stream}] }
  B { imports: [{stream: {account: A, subject: "s.*"}, to: "in.$1"},
                {service: {account: A, subject: "q.*"}, to: "ask.$1", share: true}]
      mappings { "m.*": [{destination: "x.$1", weight: 50}, {destination: "y.$1", weight: 20},
                         {destination: "z.$1", weight: 100, cluster: west}] } }
}
"""


def detail(server, account):
    return server.json(f"/accountz?acc={account}")["account_detail"]


def by_subject(items):
    """nats-server also lists what every account imports from the system account."""
    return {one.pop("subject"): one for one in items if not one["subject"].startswith("$")}


def test_exports_imports_and_mappings(server):
    one = server("-m", "-1", config=SHARING)
    latency = {"sampling": "headers", "results": "slow"}
    assert by_subject(detail(one, "A")["exports"]) == {
        "s.*": {"type": "stream", "approved_accounts": ["B"]},
        "q.*": {"type": "service", "response_type": "Singleton", "service_latency": latency},
        "many": {"type": "service", "response_type": "Streamed"}}
    importer = detail(one, "B")
    common = {"account": "A", "invalid": False, "tracking": False}
    assert by_subject(importer["imports"]) == {
        "s.*": {**common, "type": "stream", "local_subject": "in.*", "share": False},
        "q.*": {**common, "type": "service", "to": "ask.*", "local_subject": "ask.*", "share": True,
                "latency": latency}}
    assert importer["mappings"] == {"m.*": [
        {"subject": "y.$1", "weight": 20}, {"subject": "m.$1", "weight": 50}, {"subject": "x.$1", "weight": 100},
        {"subject": "z.$1", "weight": 100, "cluster": "west"}]}
    one.reload("accounts { A {}, C {} }")
    assert sorted(one.json("/accountz")["accounts"]) == ["$G", "$SYS", "A", "C"]
    assert "exports" not in detail(one, "A")
    assert one.get("/accountz?acc=B").status == 400


class Operator:
    """A server whose accounts are preloaded."""

    def __init__(self, start, accounts):
        key, self.system = Key("operator"), Key("account")
        self.key, self.jwt = key, operator_jwt(key, {"system_account": self.system.public})
        self.jwts = {one.public: account_jwt(key, one, nats, **claims)
                     for one, nats, claims in [(self.system, None, {}), *accounts]}
        self.server = start("-m", "-1", config=f"""operator: "{self.jwt}"
            resolver: MEMORY
            resolver_preload: {json.dumps(self.jwts)}
            jetstream {{store_dir: "{{dir}}"}}""")

    def log_in(self, account, nats=None):
        user = Key("user")
        jwt = user_jwt(account, user, nats)
        client = Client(self.server.port, greet=False)
        client.read_info()
        fields = {"verbose": False, "jwt": jwt, "sig": user.sign(client.info["nonce"])}
        client.send(f"CONNECT {json.dumps(fields)}\r\nSUB mine 1\r\n".encode())
        client.ping()
        return client, jwt


def test_accounts_and_users_with_jwts(server):
    account, revoked = Key("account"), Key("user")
    nats = {"tags": ["gold"], "revocations": {revoked.public: 1000}, "limits": {"mem_storage": -1, "streams": -1},
            "exports": [{"subject": "a", "type": "stream", "token_req": True, "revocations": {"*": 2000}}]}
    operator = Operator(server, [(account, nats, {"name": "shop"})])
    one, key = operator.server, account.public
    varz = one.json("/varz")
    assert varz["trusted_operators_jwt"] == [operator.jwt] and varz["system_account"] == operator.system.public
    assert varz["trusted_operators_claim"][0]["sub"] == operator.key.public

    client, jwt = operator.log_in(account, {"tags": ["blue"]})
    bearer, _ = operator.log_in(account, {"bearer_token": True})
    with client, bearer:
        shown = detail(one, key)
        assert (shown["jwt"], shown["issuer_key"]) == (operator.jwts[key], operator.key.public)
        assert (shown["name_tag"], shown["tags"], shown["decoded_jwt"]["sub"]) == ("shop", ["gold"], key)
        assert shown["jetstream_enabled"] and shown["client_connections"] == 2 and not shown["expired"]
        assert list(shown["revoked_user"]) == [revoked.public]
        assert shown["exports"][0]["token_req"] and list(shown["exports"][0]["revoked_activations"]) == ["*"]

        first, second = one.json(f"/connz?auth=1&acc={key}")["connections"]
        assert [first[name] for name in ("jwt", "issuer_key", "name_tag", "tags")] == [jwt, key, "shop", ["blue"]]
        assert "jwt" not in second and "jwt" not in one.json("/connz")["connections"][0]
        listed = one.json(f"/subsz?subs=1&acc={key}&test=mine")["subscriptions_list"]
        assert [(item["account"], item["account_tag"]) for item in listed] == [(key, "shop")] * 2
        statz = {item["acc"]: item for item in one.json("/accstatz")["account_statz"]}
        assert (statz[key]["name"], statz[key]["conns"]) == ("shop", 2)
        assert [(item["name"], item["id"]) for item in one.json(f"/jsz?acc={key}")["account_details"]] == [
            ("shop", key)]
    wait_for(lambda: one.json("/connz?state=closed")["total"] == 2, one.log)
    closed = one.json("/connz?state=closed&auth=1")["connections"][0]
    assert (closed["issuer_key"], closed["name_tag"]) == (key, "shop")


def test_ours_tells_why_an_import_has_no_effect(server):
    exporter, importer = Key("account"), Key("account")
    imports = [{"subject": "a", "account": exporter.public, "type": "stream"}]
    operator = Operator(server, [(exporter, {"exports": [{"subject": "a", "type": "stream"}]},
                                  {"exp": int(time.time()) + 2}), (importer, {"imports": imports}, {})])
    one = operator.server
    with operator.log_in(importer)[0]:
        wait_for(lambda: detail(one, importer.public)["imports"][0]["invalid"], one.log)
        shown = detail(one, importer.public)
        assert shown["imports"][0]["error"] == "account has expired" and not shown["complete"]
        assert detail(one, exporter.public)["expired"]


def test_ten_thousand_accounts(server):
    def text(prefix):
        count = 10_000
        tenants = "".join(f'T{i} {{imports: [{{stream: {{account: HUB, subject: "t.{i}"}}, prefix: {prefix}}}]}}\n'
                          for i in range(count))
        exports = "".join(f'{{stream: "t.{i}", accounts: [T{i}]}}\n' for i in range(count))
        return f"accounts {{\nHUB {{exports: [{exports}]}}\n{tenants}}}"

    one = server("-m", "-1", config=text("a"))
    one.reload(text("b"))
    assert len(one.json("/accstatz?unused=1")["account_statz"]) == 10_003
    assert by_subject(detail(one, "T9999")["imports"])["t.9999"]["local_subject"] == "b.t.9999"


def test_sublist_stats_count_the_subscriptions_of_the_account(server):
    one = server("-m", "-1", config="accounts {A {users: [{user: a}]}, B {}}\nno_auth_user: a\n")
    before = {name: detail(one, name)["sublist_stats"] for name in "AB"}
    assert set(before["A"]) == set(one.json("/subsz")) - {"server_id", "now", "total", "offset", "limit"}
    with Client(one.port) as client:
        client.send(b"SUB x 1\r\nSUB y 2\r\n")
        client.ping()
        assert [detail(one, name)["sublist_stats"]["num_subscriptions"] - before[name]["num_subscriptions"]
                for name in "AB"] == [2, 0]
