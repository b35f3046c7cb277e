"""The connections of the stream shards in a rollback and a downgrade; see also replication/test_raft_connections.py."""
import pytest

from harness import PATIENCE_SECONDS, wait_for
from replicated import Cluster
from tls_pki import Cert, authority, pair, trusting
from upgrades import roll_back, upgrade

AUTHORITY = authority()
TLS = f"tls {{{pair(Cert(AUTHORITY))}, {trusting(AUTHORITY)}, timeout: {PATIENCE_SECONDS}}}\n"


def created(member):
    return member.log().count("Replication connection created")


@pytest.fixture
def cluster(server_command, backend):
    started = Cluster([*server_command, "--io_backend", backend], [{"own_binary": True}, {}, {}], route_keys=TLS,
                      jetstream="shards: 1")
    yield started
    started.print_logs()
    started.stop()


def test_they_stay_in_a_rollback_and_an_upgrade(cluster, fault):
    first = cluster.members[0]
    wait_for(lambda: min(map(created, cluster.members)) >= 2, first.log)
    cluster.app.add_stream("S")
    before = created(first)  # two members that have dialed each other's route at once can have two
    with cluster.load("S") as acked:
        for change in (lambda one: roll_back(one, fault), upgrade):
            change(first)
            cluster.wait_until_healthy()
        assert created(first) == before
    cluster.check_copies("S", acked)
