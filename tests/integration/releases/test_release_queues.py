"""Order per key, dead letters and lost streams beside an earlier release."""
import pathlib
import shutil

import pytest

from harness import expect_delivery, wait_for
from roaming_client import error_code
from tls_deployment import Deployment
from upgrades import upgrade

ORDERED = {"martlet.order_by": "subject"}


@pytest.fixture
def deployment(backend):
    started = Deployment(backend)
    yield started
    started.print_logs()
    started.stop()


def test_a_key_stays_busy_while_its_leader_changes_between_the_releases(deployment, builds):
    deployment.start(builds.other, 3, "shards: 2")
    app, members = deployment.app, deployment.members
    app.add_stream("S")
    app.add_consumer("S", "work", metadata=ORDERED)
    changes = [(member, binary) for binary in (builds.current, builds.other) for member in members]
    for number in range(len(changes) + 1):
        app.request("S.busy", str(number), {"Nats-Msg-Id": number})
    in_work, = app.pull("S", "work", 1)
    for number, (member, binary) in enumerate(changes, 1):
        deployment.wait_until_can_stop(member)
        member.install(binary)
        upgrade(member)
        deployment.wait_until_healthy()
        deployment.peers("S")
        deployment.lead_on("S", member)
        app.request("S.free", "free", {"Nats-Msg-Id": f"free {number}"})
        free, = app.pull("S", "work", 1)
        expect_delivery(free.body == b"free", f"{member} delivers a message of the busy key: {free}")
        app.ack(free, in_work)
        in_work, = app.pull("S", "work", 1)
        expect_delivery(in_work.body == b"%d" % number, f"{member} delivers {in_work} instead of {number}")


def test_a_stream_that_was_declared_again_is_the_same_on_a_member_that_ran_the_other_release(deployment, builds):
    deployment.start(builds.current, 3, "shards: 1")
    app = deployment.app
    app.add_stream("S", 1)
    holder = deployment.leader("S")
    holder.end()
    shutil.rmtree(pathlib.Path(holder.dir, "store"))
    deployment.revive()
    wait_for(lambda: error_code(app.try_api("STREAM.INFO.S")) == 10059, "the stream is lost")
    # Sources copy all messages again whenever this changes.
    created = app.add_stream("S")["created"]
    for binary in (builds.other, builds.current):
        app.fill("S", 1)
        app.update("S", description=str(binary))
        deployment.wait_until_can_stop(holder)
        holder.install(binary)
        upgrade(holder)
        deployment.wait_until_healthy()
    for member in deployment.peers("S"):
        deployment.lead_on("S", member)
        assert app.info("S")["created"] == created
