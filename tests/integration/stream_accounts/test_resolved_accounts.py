"""JetStream for accounts from JWTs, on one server. The tests of limits pass with nats-server too."""
import json
import time

import jwts
from harness import wait_for
from jwts import STREAM_LIMITS
from resolved import SingleUser, tiers
from roaming_client import error_code
from two_accounts import JETSTREAM


def test_limits_of_a_tier_are_enforced_and_shown(server, operator):
    limits = {"mem_storage": 0, "disk_storage": 5000, "streams": 2, "consumer": 1}
    account = operator.add(tiers(R1=limits, R3={"disk_storage": 9000}))
    user = SingleUser(server(config=JETSTREAM + operator.config()), account)
    assert error_code(user.try_add_stream("M", storage="memory")) == 10028
    assert error_code(user.try_add_stream("BIG", max_bytes=5001)) == 10047
    user.add_stream("S")
    user.add_stream("T", max_bytes=3000)
    assert error_code(user.try_add_stream("U")) == 10027
    user.add_consumer("S", "c")
    assert error_code(user.try_api("CONSUMER.CREATE.S.d", stream_name="S", config={"durable_name": "d"})) == 10026
    user.put("S.a", b"x" * 3000)
    assert error_code(user.try_put("S.a", b"x" * 3000)) == 10002
    info = user.api("INFO")
    assert 3000 < info["storage"] < 3200
    assert set(info["limits"].values()) == {0}
    shown = {name: [tier[key] for key in ("storage", "reserved_storage", "streams", "consumers")]
             + [tier["limits"]["max_storage"]] for name, tier in info["tiers"].items()}
    assert shown == {"R1": [info["storage"], 3000, 2, 1, 5000], "R3": [0, 0, 0, 0, 9000]}


def test_limits_without_a_tier_refuse_the_stream(server, operator):
    user = SingleUser(server(config=JETSTREAM + operator.config()), operator.add(tiers(R3={})))
    assert error_code(user.try_add_stream("S")) == 10120


def test_updates_grant_and_revoke_jetstream_and_keep_the_files(server, operator):
    one, account, now = server(config=JETSTREAM + operator.config()), operator.add({}), int(time.time())
    user = SingleUser(one, account)
    assert error_code(user.try_api("INFO")) == 10039
    operator.update(one, account, STREAM_LIMITS, iat=now + 1)
    wait_for(lambda: "error" not in user.try_api("INFO"), "JetStream is granted")
    user.add_stream("S")
    sent = user.fill("S", 2)
    operator.update(one, account, {}, iat=now + 2)
    wait_for(lambda: error_code(user.try_api("INFO")) == 10039, "JetStream is revoked")
    operator.update(one, account, tiers(R1={}), iat=now + 3)
    wait_for(lambda: "error" not in user.try_api("STREAM.INFO.S"), "the stream is back")
    assert user.messages("S") == sent
    assert user.api("INFO")["tiers"]["R1"]["storage"] == user.info("S")["state"]["bytes"]


def test_stored_streams_wait_for_a_resolver_that_is_down(server, operator):
    one = server("-m", "-1", config=JETSTREAM + operator.config())
    account = operator.add(STREAM_LIMITS, name="shop")
    user = SingleUser(one, account)
    user.add_stream("S")
    sent = user.fill("S", 2)
    one.kill()
    operator.is_down = True
    one.start()
    wait_for(lambda: f"JetStream cannot look up account '{account.public}'" in one.log(), one.log)
    assert one.json("/jsz")["streams"] == 0
    health, error = one.get("/healthz"), f"JetStream account '{account.public}' could not be resolved"
    assert (health.status, json.loads(health.body)) == (503, {"status": "unavailable", "error": error})
    assert json.loads(one.get(f"/healthz?details=true&account={account.public}").body)["errors"] == [
        {"type": "ACCOUNT", "account": account.public, "error": error}]
    assert one.get("/healthz?js-server-only=true").status == 200
    operator.is_down = False
    wait_for(lambda: one.json("/jsz")["streams"] == 1, "the stream is loaded without a client")
    assert one.get("/healthz").status == 200
    details, = one.json("/jsz?accounts=true")["account_details"]
    assert (details["name"], details["id"]) == ("shop", account.public)
    assert user.messages("S") == sent


def test_streams_of_a_deleted_account_leave_the_server_healthy(server, operator):
    account = operator.add(STREAM_LIMITS)
    one = server("-m", "-1", config=JETSTREAM + f"""operator: {jwts.operator_jwt(operator.key)}
        system_account: {operator.system.public}
        resolver {{ type: full, dir: "{{dir}}/jwts", allow_delete: true }}
        resolver_preload: {json.dumps(operator.tokens)}""")
    SingleUser(one, account).add_stream("S")
    proof = operator.key.issue("generic", operator.key.public, {"accounts": [account.public]})
    SingleUser(one, operator.system).once("$SYS.REQ.CLAIMS.DELETE", proof)
    for _ in range(2):
        wait_for(lambda: "JetStream cannot look up account" in one.log(since_start=True), one.log)
        assert one.get("/healthz").status == 200
        one.kill()
        one.start()


def small_server(max_file):
    return f'jetstream {{ store_dir: "{{dir}}/store", max_file: {max_file} }}\n'


def test_limits_above_those_of_the_server_are_refused(server, operator):
    one, now = server(config=small_server(10_000) + operator.config()), int(time.time())
    part = {"disk_storage": 6000}
    for limits in {**STREAM_LIMITS, "disk_storage": 10_001}, tiers(R1=part, R3=part):
        account = operator.add(limits)
        user = SingleUser(one, account)
        assert error_code(user.try_api("INFO")) == error_code(user.try_add_stream("S")) == 10039
    operator.update(one, account, {**STREAM_LIMITS, "disk_storage": 5000}, iat=now + 1)
    wait_for(lambda: "error" not in user.try_api("INFO"), "JetStream is granted")
    logged = one.log().count(account.public)
    operator.update(one, account, {**STREAM_LIMITS, "disk_storage": 20_000}, iat=now + 2)
    wait_for(lambda: one.log().count(account.public) > logged, one.log)
    assert user.api("INFO")["limits"]["max_storage"] == 5000


def test_stored_streams_stay_within_reach_of_an_account_above_the_server(server, operator):
    one = server(config=small_server(30_000) + operator.config())
    user = SingleUser(one, operator.add({**STREAM_LIMITS, "disk_storage": 20_000}))
    user.add_stream("S")
    sent = user.fill("S", 2)
    one.end()
    one.configure(small_server(10_000) + operator.config())
    one.start()
    wait_for(lambda: "error" not in user.try_api("STREAM.INFO.S"), "the stream is back")
    assert user.messages("S") == sent
    user.change("STREAM.DELETE.S")
    assert error_code(user.try_add_stream("S", max_bytes=10_001)) == 10047
    user.add_stream("S")
