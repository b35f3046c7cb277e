"""`martlet cluster upgrade` as a downgrade to the earlier release, and with members that run it."""
import pathlib

import pytest

from cluster_command import Members
from server_builds import check_runs, version_of
from upgrades import upgrade


@pytest.fixture
def cluster(martlet, builds):
    builds.require("upgrades in place")
    if b"reserved for another upgrade of the cluster" in pathlib.Path(builds.other).read_bytes():
        pytest.skip(f"{builds.other} takes upgrades from the system account")
    members = Members(martlet)
    yield members
    members.print_logs()
    members.stop()


def test_a_downgrade_in_two_runs_closes_its_connection_and_the_routes(cluster, builds, tmp_path):
    first, *others = cluster.start_secure([[builds.current]] * 3, tmp_path)
    cluster.install(builds.other)
    old = "Martlet " + version_of(builds.other)
    output = cluster.upgrade("--skip", "n2", "--skip", "n3")
    assert f"n1: Upgraded from Martlet {version_of(builds.current)} to {old}" in output
    output = cluster.upgrade(at=2)
    assert f"n1: already runs {old}" in output and "2 of 3 members upgraded" in output
    for member in (first, *others):
        check_runs(member, builds.other)


def test_a_member_of_that_release_is_upgraded_on_its_host(cluster, builds):
    first, *_ = cluster.start([[builds.other], [builds.current], [builds.current]])
    cluster.install(builds.current)
    assert (f"n1: cannot be upgraded: Martlet {version_of(builds.other)} takes no upgrades from the system account"
            in cluster.upgrade(status=1))
    assert not cluster.upgraded()
    upgrade(first)
    assert "2 of 3 members upgraded" in cluster.upgrade()
