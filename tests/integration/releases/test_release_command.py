"""`martlet cluster upgrade` as a downgrade to the earlier release, and with members that run it."""
import pytest

from cluster_command import Members
from server_builds import check_runs, version_of
from upgrades import upgrade


@pytest.fixture
def cluster(martlet, builds):
    builds.require("upgrades in place")
    members = Members(martlet)
    yield members
    members.print_logs()
    members.stop()


def test_a_downgrade_in_two_runs_with_tls(cluster, builds, tmp_path):
    first, *others = cluster.start_secure([[builds.current]] * 3, tmp_path)
    cluster.install(builds.other)
    old = version_of(builds.other)
    # A release that takes such requests reports by itself.
    reached, runs = ((old, f"its installed binary, Martlet {old}") if builds.both_have("upgrades by request")
                     else (f"Martlet {old}", f"Martlet {old}"))
    output = cluster.upgrade("--skip", "n2", "--skip", "n3")
    assert f"n1: Upgraded from Martlet {version_of(builds.current)} to {reached}" in output
    output = cluster.upgrade(at=2)
    assert f"n1: already runs {runs}" in output and "2 of 3 members upgraded" in output
    for member in (first, *others):
        check_runs(member, builds.other)


def test_a_member_of_that_release_is_upgraded_on_its_host(cluster, builds):
    if builds.both_have("upgrades by request"):
        pytest.skip(f"{builds.other} takes upgrades from the system account")
    first, *_ = cluster.start([[builds.other], [builds.current], [builds.current]])
    cluster.install(builds.current)
    assert (f"n1: cannot be upgraded: Martlet {version_of(builds.other)} takes no upgrades from the system account"
            in cluster.upgrade(status=1))
    assert not cluster.upgraded()
    upgrade(first)
    assert "2 of 3 members upgraded" in cluster.upgrade()


def test_members_of_that_release_are_upgraded_by_request(cluster, builds, tmp_path):
    builds.require("upgrades by request")
    members = cluster.start_secure([[builds.other]] * 3, tmp_path)
    cluster.install(builds.current)
    assert "3 of 3 members upgraded" in cluster.upgrade()
    for member in members:
        check_runs(member, builds.current)
