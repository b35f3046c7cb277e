"""External origins and accounts from JWTs in clusters."""
import pytest

from harness import wait_for
from jwts import STREAM_LIMITS
from replicated import Cluster
from resolved import User, tiers
from roaming_client import error_code
from two_accounts import EXTERNAL, accounts, wait_for_copy

ORIGIN = {"name": "S", "external": EXTERNAL}


@pytest.fixture
def three(server_command):
    started = []

    def start(top):
        started.append(Cluster(server_command, [{"tags": [f"n{i}"]} for i in (1, 2, 3)], top=top))
        return started[-1]

    yield start
    for cluster in started:
        cluster.print_logs()
        cluster.stop()


def test_copies_are_complete_when_the_leaders_of_both_sides_are_killed(three):
    cluster = three(accounts())
    app, other = cluster.app, cluster.client(user="other")
    app.add_stream("S")
    app.add_stream("Q", retention="workqueue")
    other.add_stream("M", mirror=ORIGIN)
    other.add_stream("T", sources=[{**ORIGIN, "name": "Q"}])
    sent, queued = {}, {}
    for client, stream in ((app, "S"), (other, "T")):
        sent |= app.fill("S", 20)
        queued |= app.fill("Q", 20)
        cluster.revive()
        cluster.named(client.info(stream)["cluster"]["leader"]).kill()
    wait_for_copy(other, "M", sent | app.fill("S", 5))
    wait_for_copy(other, "T", queued | app.fill("Q", 5))
    app.wait_for_count("Q", 0)


def test_members_look_up_the_accounts_that_they_need(three, operator):
    cluster = three(operator.config())
    leader = cluster.meta_leader()
    near, far = cluster.others(leader)
    # Only `near` knows each of these when it is first asked.
    for _ in range(3):
        user = User([near], operator.add(STREAM_LIMITS))
        assert user.change("STREAM.CREATE.S", name="S", placement={"tags": [far.name]})["did_create"]
        assert user.change("STREAM.DELETE.S")["success"]
        user.api("INFO")
        assert not any(user.queues.values()), "a second answer"

    account = operator.add(tiers(R1={"streams": 1}, R3={"disk_storage": 10_000}))
    user = User([near], account)
    user.add_stream("ONE", 1)
    assert error_code(user.try_add_stream("TWO", 2)) == 10120
    assert error_code(user.try_add_stream("BIG", 3, max_bytes=10_001)) == 10047
    user.add_stream("S", 3, max_bytes=10_000)
    assert error_code(user.try_update("S", num_replicas=1)) == 10027
    sent = user.fill("S", 2, 4000)
    size = user.info("S")["state"]["bytes"]
    wait_for(lambda: user.api("INFO")["tiers"]["R3"]["storage"] == 3 * size, lambda: user.api("INFO"))
    assert user.api("INFO")["tiers"]["R3"]["reserved_storage"] == 10_000
    cluster.restart_all()
    assert user.messages("S") == sent


def test_each_tier_limits_its_own_consumers(three, operator):
    cluster = three(operator.config())
    user = User([cluster.meta_leader()], operator.add(tiers(R1={"consumer": 1}, R3={"consumer": 2})))
    user.add_stream("S", 3)
    answers = [user.try_api(f"CONSUMER.CREATE.S.c{number}", stream_name="S",
                            config={"durable_name": f"c{number}", "ack_policy": "explicit", "num_replicas": replicas})
               for number, replicas in enumerate([3, 3, 3, 1, 1])]
    assert [error_code(answer) if "error" in answer else 0 for answer in answers] == [0, 0, 10026, 0, 10026]


def test_an_ephemeral_consumer_needs_the_tier_r1_unless_its_stream_keeps_messages_for_it(three, operator):
    cluster = three(operator.config())
    user = User([cluster.meta_leader()], operator.add(tiers(R3={})))
    user.add_stream("S", 3)
    user.add_stream("I", 3, retention="interest")
    answers = [user.try_api(f"CONSUMER.CREATE.{stream}.c{number}", stream_name=stream,
                            config={"name": f"c{number}", "ack_policy": "explicit", **more})
               for number, (stream, more) in enumerate([("S", {}), ("S", {"durable_name": "c1"}), ("I", {}),
                                                        ("S", {"num_replicas": 3})])]
    assert [error_code(answer) if "error" in answer else 0 for answer in answers] == [10120, 0, 0, 0]


def test_members_are_unhealthy_while_they_keep_replicas_of_an_unresolved_account(three, operator):
    cluster = three(operator.config())
    account = operator.add(STREAM_LIMITS)
    User([cluster.meta_leader()], account).add_stream("S", 3)
    member = cluster.others(cluster.meta_leader())[0]
    wait_for(lambda: member.json("/jsz")["streams"] == 1, "the member has its replica")
    member.kill()
    operator.is_down = True
    member.start()
    wait_for(lambda: "could not be resolved" in member.get("/healthz").body, member.log)
    User([cluster.meta_leader()], operator.system).once("$JS.API.ACCOUNT.PURGE." + account.public, "")
    wait_for(lambda: member.get("/healthz").status == 200, lambda: member.get("/healthz").body)
