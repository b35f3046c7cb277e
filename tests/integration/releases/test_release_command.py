"""`martlet cluster upgrade` as a downgrade to the earlier release, and with members that run it."""
import pytest

from cluster_command import Members
from server_builds import check_runs, version_of


@pytest.fixture
def cluster(martlet):
    members = Members(martlet)
    yield members
    members.print_logs()
    members.stop()


def test_a_downgrade_in_two_runs_with_tls(cluster, builds, tmp_path):
    first, *others = cluster.start_secure([[builds.current]] * 3, tmp_path)
    cluster.install(builds.other)
    old = version_of(builds.other)
    output = cluster.upgrade("--skip", "n2", "--skip", "n3")
    assert f"n1: Upgraded from Martlet {version_of(builds.current)} to {old}" in output
    output = cluster.upgrade(at=2)
    assert f"n1: already runs its installed binary, Martlet {old}" in output and "2 of 3 members upgraded" in output
    for member in (first, *others):
        check_runs(member, builds.other)


def test_members_of_that_release_are_upgraded_by_request(cluster, builds, tmp_path):
    members = cluster.start_secure([[builds.other]] * 3, tmp_path)
    cluster.install(builds.current)
    assert "3 of 3 members upgraded" in cluster.upgrade()
    for member in members:
        check_runs(member, builds.current)
