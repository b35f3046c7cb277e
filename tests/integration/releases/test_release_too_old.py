"""A release before the previous one is refused. The previous one plays it, with another version in its binary."""
import pathlib

import pytest

from harness import wait_for
from server_builds import version_of
from tls_deployment import Deployment
from upgrades import refusal, upgrade

TOO_OLD = "0.3.9"


@pytest.fixture
def too_old(builds, tmp_path):
    path = tmp_path / "too-old"
    previous = version_of(builds.other).encode()
    path.write_bytes(pathlib.Path(builds.other).read_bytes().replace(previous + b"\0", TOO_OLD.encode() + b"\0"))
    path.chmod(0o755)
    assert version_of(path) == TOO_OLD
    return str(path)


def test_no_change_in_place(server, builds, too_old):
    for running, installed, reason in [(too_old, builds.current, f"the server runs Martlet {TOO_OLD}: upgrade it to"),
                                       (builds.current, too_old, f"is Martlet {TOO_OLD}, and this release goes back")]:
        one = server(command=[running], own_binary=True)
        one.install(installed)
        for action in ("upgrade_check", "upgrade"):
            assert reason in refusal(one, action)


def test_members_are_refused_until_their_upgrade(backend, builds, too_old):
    deployment = Deployment(backend)
    try:
        deployment.start(too_old, 3, "shards: 1")
        first, *others = deployment.members
        deployment.app.add_stream("S")
        messages = deployment.app.fill("S", 3)
        first.end()
        first.install(builds.current)
        first.start()
        first.wait_for_log(f"which runs Martlet {TOO_OLD}")
        wait_for(lambda: "JetStream does not work with" in str(first.get("/healthz").body), "the health check says why")
        messages |= deployment.client(others[0]).fill("S", 3)
        for member in others:
            member.install(builds.other)
            upgrade(member)
        deployment.wait_until_healthy()
        deployment.check_copies("S", messages)
    finally:
        deployment.print_logs()
        deployment.stop()
