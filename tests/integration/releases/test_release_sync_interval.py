"""An upgrade says so if it gives effect to a setting that weakens the guarantee."""
import pytest

from server_builds import version_of
from tls_deployment import Deployment
from upgrades import upgrade

WARNING = "warning: with sync_interval"


@pytest.mark.parametrize(("size", "setting", "warns"), [
    (3, 'sync_interval: "2m"', True), (3, "", False), (1, 'sync_interval: "2m"', False)])
def test_an_upgrade_warns_of_sync_interval_in_a_cluster(backend, builds, size, setting, warns):
    builds.require("upgrades in place", "replication with this release")
    was_ignored = version_of(builds.other).startswith("0.3.")
    deployment = Deployment(backend)
    try:
        deployment.start(builds.other, size, setting)
        member = deployment.members[0]
        member.install(builds.current)
        assert (WARNING in upgrade(member)) == (warns and was_ignored)
        assert WARNING not in upgrade(member)
    finally:
        deployment.stop()
