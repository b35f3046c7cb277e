"""`martlet cluster upgrade`, and the request that it sends. releases/ has the cases with an earlier release."""
import json
import re
import signal

import pytest

from account_user import User
from cluster_command import STREAMS, Members
from harness import free_port, wait_for
from leaf_nodes import Node, remote
from stream_traffic import Writer, repeated
from upgrades import real_program, script, waiting

ALL = ["n1", "n2", "n3"]
SHARED = """accounts {
  SYS { users: [{user: sys, password: p},
                {user: viewer, password: p, permissions: {publish: {deny: "$SYS.*.*.*.UPGRADE"}}}]
        exports: [{service: "$SYS.REQ.SERVER.>"}] }
  MONITOR { users: [{user: monitor, password: p}], imports: [{service: {account: SYS, subject: "$SYS.REQ.SERVER.>"}}] }
  APP { users: [{user: app, password: p}] }
}
system_account: SYS
"""


@pytest.fixture
def program(server_command):
    return real_program(server_command)


@pytest.fixture
def cluster(martlet):
    members = Members(martlet)
    yield members
    members.print_logs()
    members.stop()


@pytest.fixture
def three(cluster, server_command, program):
    """Each member has a new binary installed."""
    cluster.start([server_command] * 3)
    cluster.install(program)
    return cluster


@pytest.fixture
def with_streams(cluster, server_command, program):
    """The same with JetStream and the stream R3."""
    cluster.start([server_command] * 3, top=STREAMS)
    if "built without replication" in str(cluster.app.try_add_stream("R3")):
        pytest.skip("no replication")
    cluster.install(program)
    return cluster


def ask(client, server, body):
    client.publish(f"$SYS.REQ.SERVER.{server.json('/varz')['server_id']}.UPGRADE", json.dumps(body).encode(),
                   reply="answer")
    return json.loads(client.next().body or "null")


def read_until(command, text):
    for line in command.stdout:
        if text in line:
            return line
    pytest.fail(f"the command has ended without {text!r}")


def test_checks_all_then_upgrades_each_and_then_has_nothing_to_do(cluster, server_command, program, backend):
    cluster.start([server_command] * 3, flags=("--io_backend", backend))
    cluster.install(program)
    dry = cluster.upgrade("--dry-run")
    assert re.findall(r"(n\d): Martlet \S+ at \S+ can take over", dry) == ALL
    assert dry.endswith("3 of 3 members would be upgraded\n") and not cluster.upgraded()

    output = cluster.upgrade(at=1)
    assert re.findall(r"(n\d): (Martlet|Upgraded)", output) == [
        (name, word) for word in ("Martlet", "Upgraded") for name in ALL]
    assert output.endswith("3 of 3 members upgraded\n") and cluster.upgraded() == ALL

    again = cluster.upgrade()
    assert again.count("already runs its installed binary") == 3 and "0 of 3 members upgraded" in again
    assert "3 of 3 members upgraded" in cluster.upgrade("--force")


def test_a_server_without_a_cluster(cluster, server_command, program):
    cluster.members.append(Node(server_command, "n1", top=STREAMS, own_binary=True))
    cluster.install(program)
    assert "1 of 1 members upgraded" in cluster.upgrade()
    assert cluster.upgraded() == ["n1"]


def test_with_tls_and_credentials(cluster, server_command, program, tmp_path):
    cluster.start_secure([server_command] * 3, tmp_path)
    cluster.install(program)
    assert "3 of 3 members upgraded" in cluster.upgrade()
    assert cluster.upgraded() == ALL


def test_goes_on_when_its_connection_is_closed(three, program, tmp_path):
    first, second, _ = three.members
    second.install(waiting(tmp_path, program, "take"))
    command = three.begin()
    wait_for((tmp_path / "waits").exists, "the exec")
    (own,) = first.json("/connz")["connections"]
    kick = f"$SYS.REQ.SERVER.{first.json('/varz')['server_id']}.KICK"
    assert "error" not in three.client(first, user="sys").request(kick, {"cid": own["cid"]}).json()
    (tmp_path / "go").touch()
    assert "3 of 3 members upgraded" in three.finish(command)


def test_a_failed_check_of_the_last_member_changes_nothing(three, program):
    three.members[2].install(script("echo it has format 9; exit 1", ":"))
    output = three.upgrade(status=1)
    assert re.search("n3: cannot be upgraded: .* cannot take over: it has format 9", output), output
    assert "nothing has been upgraded" in output and not three.upgraded()
    assert 'no member is called "n4"' in three.upgrade("--skip", "n3", "--skip", "n4", status=1)
    assert "2 of 3 members upgraded" in three.upgrade("--skip", "n3")
    assert three.upgraded() == ["n1", "n2"]


def test_stops_at_a_rollback_and_goes_on_from_there(three, program):
    second = three.members[1]
    second.install(script(f'echo exit >>{second.binary}; exec {program} "$@"', "exit 1"))
    output = three.upgrade(status=1)
    assert re.search("error: n2: .* the previous binary serves again: it was overwritten", output), output
    assert "1 of 3 members upgraded" in output and three.upgraded() == ["n1"]
    second.install(program)
    assert "2 of 3 members upgraded" in three.upgrade()
    assert three.upgraded() == ALL


def test_stops_at_a_member_that_ends(three, program):
    second = three.members[1]
    second.install(script(f'exec {program} "$@"', "exit 0"))
    command = three.begin()
    assert second.wait() == 0
    read_until(command, "n2: waiting for it to answer")
    second.install(program)
    second.start()
    assert "error: n2: it has ended and was started again" in three.finish(command, 1)
    assert "n3" not in three.upgraded()


def test_a_member_that_is_down_fails_the_check(three):
    first, second, third = three.members
    third.kill()
    wait_for(lambda: all([peer["state"] for peer in member.json("/diagz")["peers"]] == ["connected", "missing"]
                         for member in (first, second)), "a failed attempt to connect")
    assert "n3: cannot be upgraded: the server of this connection has no route to it" in three.upgrade(status=1)
    assert not three.upgraded()
    three.upgrade("--skip", "n3")
    assert three.upgraded() == ["n1", "n2"]


def test_a_member_that_is_frozen_fails_the_check(three):
    three.members[2].signal(signal.SIGSTOP)
    try:
        assert "n3: cannot be upgraded: no answer within 2s" in three.upgrade("--timeout", "2s", status=1)
    finally:
        three.members[2].signal(signal.SIGCONT)
    assert not three.upgraded()


@pytest.mark.parametrize("at", [0, 1])
def test_a_nats_server_must_be_skipped(cluster, server_command, reference_command, program, at):
    first, _, third = cluster.start([server_command, reference_command, server_command])
    for member in (first, third):
        member.install(program)
    assert "n2: cannot be upgraded: it is no Martlet" in cluster.upgrade(status=1, at=at)
    assert "2 of 3 members upgraded" in cluster.upgrade("--skip", "n2", at=at)
    assert first.runs_installed_binary() and third.runs_installed_binary()


def test_a_second_operator_is_refused_also_by_a_member_that_was_just_upgraded(three, program, tmp_path):
    three.members[1].install(waiting(tmp_path, program, "take"))
    command = three.begin()
    wait_for((tmp_path / "waits").exists, "the exec")
    output = three.upgrade("--skip", "n1", "--skip", "n2", status=1, at=2)
    assert "n1: the server is reserved for another upgrade" in output
    assert three.upgraded() == ["n1"]
    (tmp_path / "go").touch()
    assert "3 of 3 members upgraded" in three.finish(command)


def test_after_an_interrupt_it_can_run_again_at_once(three, program, tmp_path):
    second = three.members[1]
    second.install(waiting(tmp_path, program, "take"))
    command = three.begin()
    wait_for((tmp_path / "waits").exists, "the exec")
    second.install(program)
    command.send_signal(signal.SIGINT)
    assert "interrupted; the upgrade of n2 may go on" in three.finish(command, 1)
    assert three.upgraded() == ["n1"]
    command = three.begin()
    (tmp_path / "go").touch()
    assert "2 of 3 members upgraded" in three.finish(command)
    assert three.upgraded() == ALL


def test_waits_until_a_member_can_stop_and_keeps_streams_with_one_replica(with_streams):
    cluster = with_streams
    first, _, third = cluster.members
    cluster.app.add_stream("R1", 1, storage="memory")
    stored = cluster.app.fill("R3", 3)
    cluster.peers("R3")
    if cluster.leader("R1") is third:
        first, third = third, first
    third.kill()
    cluster.leader("R3")
    output = cluster.upgrade("--skip", third.name, "--wait", "1s", status=1, at=1)
    assert re.search("waited 1s for it to be able to stop: The .* needs 2 of its 3 replicas", output), output
    assert not cluster.upgraded()

    command = cluster.begin("--skip", third.name, at=1)
    read_until(command, "waiting for it to be able to stop")
    writer = Writer(cluster.client(first), "R1")
    writer.acked["R1"] = writer.client.fill("R1", 1)
    with repeated(writer.step):
        third.start()
        cluster.finish(command)
    assert cluster.upgraded() == ALL
    writer.check()
    cluster.check_copies("R3", stored)


def test_stops_at_a_member_that_is_not_healthy_afterwards(with_streams, program):
    first = with_streams.members[0]
    for name in "ABC":
        with_streams.app.add_stream(name, 1)
    assert first in map(with_streams.leader, "ABC")
    damage = f'for file in $(find {first.dir}/store -path "*/streams/*/stream*"); do echo damaged >$file; done'
    take = f'{damage}; install {program} {first.binary}; exec {first.binary} "$@"'
    first.install(script(f'exec {program} "$@"', take))
    command = with_streams.begin()
    read_until(command, "n1: waiting for it to be healthy")
    command.send_signal(signal.SIGINT)
    with_streams.finish(command, 1)
    output = with_streams.upgrade("--wait", "1s", status=1)
    assert re.search("error: n1: waited 1s for it to be healthy: .*damaged", output), output
    assert with_streams.upgraded() == ["n1"]


@pytest.mark.parametrize(("user", "why"), [("app", "is this a user of the system account?"),
                                           ("monitor", "only a user of this cluster's system account"),
                                           ("viewer", "Permissions Violation")])
def test_other_users_are_refused(cluster, server_command, program, user, why):
    cluster.start([server_command] * 2, top=SHARED)
    cluster.install(program)
    assert why in cluster.upgrade(flags=["--user", user, "--password", "p"], status=1)
    assert not cluster.upgraded()


def test_no_import_and_no_link_carries_the_request(cluster, server_command, reference_command):
    target, *others = cluster.start([server_command, server_command, reference_command], top=SHARED)
    hub = Node(server_command, "hub", leaf_port=free_port(), top=SHARED)
    try:
        leaf = Node(server_command, "leaf", top=SHARED, remotes=[remote(hub, user="sys", more="account: SYS")])
        cluster.members.append(leaf)
        leaf.wait_for_links()
        request = {"action": "upgrade", "holder": "h", "id": 1}
        for entry, user, server in [*((one, "monitor", target) for one in (target, *others)),
                                    (hub, "sys", leaf), (leaf, "sys", hub)]:
            with User(entry, user) as client:
                client.subscribe("answer")
                assert wait_for(lambda client=client, server=server: ask(client, server, request),
                                "a responder")["error"]["code"] == 403
            assert "for an upgrade" not in server.log()
    finally:
        hub.stop()


def test_the_request_cannot_name_a_binary_and_can_be_repeated(cluster, server_command, program):
    one = Node(server_command, "n1", top=SHARED, own_binary=True)
    cluster.members.append(one)
    one.install(program)
    request = {"action": "upgrade", "holder": "h", "id": 1}
    with User(one, "sys") as client:
        client.subscribe("answer")
        for name in ("binary", "path"):
            error = ask(client, one, request | {name: program})["error"]
            assert error == {"code": 400, "description": f'unknown field "{name}"'}
        client.publish("$SYS.REQ.SERVER.PING.UPGRADE", json.dumps(request).encode(), reply="answer")
        assert not ask(client, one, {"action": "reserve", "holder": "h"})["data"]["busy"]
        wait_for(lambda: ask(client, one, request)["data"]["state"] == "done", "the upgrade")
        assert ask(client, one, request)["data"]["runs_installed"]
    assert one.log().count("for an upgrade") == 1
