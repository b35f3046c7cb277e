"""Route and gateway ports without a login, where clients need one, across a change of release."""

import pytest

from host_stage import LOGINS, cluster, five_hosts, gateway, refusal
from network_lab import address


@pytest.fixture
def hosts(tmp_path, builds, backend):
    with five_hosts(tmp_path, builds.current, backend) as stage:
        yield stage


@pytest.fixture
def unguarded(builds):
    """The earlier release, if it admits anybody to those ports."""
    if builds.both_have("guarded ports"):
        pytest.skip("the earlier release guards its ports too")
    return builds.other


def test_a_full_list_of_names_is_upgraded_and_goes_back(hosts, unguarded):
    hosts.name(pod1=[1], pod2=[2], pod3=[3])
    for number in (1, 2, 3):
        hosts.start(number, LOGINS + cluster("pod1", "pod2", "pod3"), unguarded)
    for program in (None, unguarded):
        for number in (1, 2, 3):
            hosts.await_mesh(1, 2, 3)
            result = hosts.upgrade(number, program)
            assert result.returncode == 0, result.stderr
        hosts.await_delivery(1, 3)
        assert hosts.admits(4, 1) == (program is not None)


def test_a_seed_is_upgraded_only_with_a_file_that_admits_its_members(hosts, unguarded):
    seed = hosts.start(1, LOGINS + cluster(), unguarded)
    hosts.start(2, LOGINS + cluster(1), unguarded)
    hosts.await_mesh(1, 2)
    result = hosts.upgrade(1)
    assert result.returncode != 0
    assert f"unlisted server at {address(2)}" in result.stderr and "cluster.authorization" in result.stderr
    seed.configure(LOGINS + cluster(more="allow_unlisted: true"))
    assert hosts.upgrade(1).returncode == 0
    hosts.await_delivery(1, 2)
    assert "Router connection closed" not in seed.log()


def test_a_new_login_counts_after_a_reload(hosts, unguarded):
    login = "authorization {user: r, password: secret}"
    seed = hosts.start(1, LOGINS + cluster(), unguarded)
    member = hosts.start(2, LOGINS + cluster(1), unguarded)
    hosts.await_mesh(1, 2)
    seed.configure(LOGINS + cluster(more=login))
    result = hosts.upgrade(1)
    assert result.returncode != 0 and "Reload all servers with a new login" in result.stderr
    hosts.await_delivery(1, 2)
    seed.reload(LOGINS + cluster(more=login))
    member.reload(LOGINS + cluster(f"r:secret@{address(1)}", more=login))
    hosts.await_mesh(1, 2)
    assert hosts.upgrade(1).returncode == 0
    hosts.await_delivery(1, 2)


def test_the_earlier_release_logs_the_cure(hosts, unguarded):
    hosts.start(1, LOGINS + cluster() + gateway("c"))
    hosts.start(2, LOGINS + cluster(1), unguarded)
    hosts.start(3, LOGINS + gateway("d", c=[1]), unguarded)
    for number, block in ((2, "cluster"), (3, "gateway")):
        hosts.await_log(number, refusal(number))
        hosts.await_log(number, f"{block}.allow_unlisted: true to admit anybody")


def test_members_find_each_other_through_a_seed_of_the_earlier_release(hosts, unguarded):
    hosts.start(1, LOGINS + cluster(), unguarded)
    for number in (2, 3):
        hosts.start(number, LOGINS + cluster(1))
    hosts.await_mesh(1, 2, 3, seconds=90)  # the seed announces all again at its third check of the members


def test_the_check_accepts_the_unlisted_members_of_a_listed_cluster(hosts, unguarded):
    hosts.start(1, LOGINS + gateway("east", west=[2]), unguarded)
    for number in (2, 3):
        hosts.start(number, LOGINS + cluster(2, 3, name="west") + gateway("west", east=[1]), unguarded)
    stranger = hosts.start(4, LOGINS + gateway("other", east=[1]), unguarded)
    hosts.await_mesh(2, 3)
    hosts.await_inbound(1, 2, 3, 4)
    result = hosts.upgrade(1)
    assert result.returncode != 0 and f"unlisted server at {address(4)} when" in result.stderr
    stranger.kill()
    hosts.await_inbound(1, 2, 3)
    assert hosts.upgrade(1).returncode == 0
    hosts.await_delivery(3, 1)
