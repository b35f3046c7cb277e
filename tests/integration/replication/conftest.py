"""Clusters for the tests of replication. The logs of their servers are shown when a test fails."""
import pytest

from replicated import Cluster

ZONES = "aabbc"
# Equal numbers talk in pairs, and all others through their first shards.
STREAM_SHARDS = (3, 3, 1, 2, 2)
FAILED = pytest.StashKey[bool]()


@pytest.hookimpl(hookwrapper=True)
def pytest_runtest_makereport(item):
    if (yield).get_result().failed:
        item.stash[FAILED] = True


@pytest.fixture
def member_command(server_command, backend):
    return [*server_command, "--io_backend", backend]


@pytest.fixture
def new_cluster(request, member_command):
    """Starts clusters for this test alone, with a number of servers or a list of their arguments."""
    started = []

    def start(each=3, **common):
        started.append(Cluster(member_command, [{}] * each if isinstance(each, int) else each, **common))
        return started[-1]

    yield start
    for cluster in started:
        if FAILED in request.node.stash:
            cluster.print_logs()
        cluster.stop()


@pytest.fixture(scope="session")
def idle_clusters():
    clusters = {}
    yield clusters
    for cluster in clusters.values():
        cluster.stop()


def lend(request, idle, command, each):
    """A cluster is used again unless its test has failed."""
    each = [{**own, "jetstream": f"shards: {shards}"} for own, shards in zip(each, STREAM_SHARDS, strict=False)]
    key = (*command, len(each))
    cluster = idle.pop(key, None) or Cluster(command, each)
    yield cluster
    try:
        if FAILED not in request.node.stash:
            cluster.clear()
            idle[key] = cluster
    finally:
        if key not in idle:
            cluster.print_logs()
            cluster.stop()


@pytest.fixture
def three(request, idle_clusters, member_command):
    """Three servers without streams. Each has its name as a tag."""
    yield from lend(request, idle_clusters, member_command, [{"tags": [f"n{i}"]} for i in (1, 2, 3)])


@pytest.fixture
def five(request, idle_clusters, member_command):
    """The same with five servers, which also have a tag such as `zone:a` from ZONES."""
    each = [{"tags": [f"n{i}", "zone:" + zone]} for i, zone in enumerate(ZONES, 1)]
    yield from lend(request, idle_clusters, member_command, each)
