"""From the earlier release to this build and back in place, under nats.go and nats.py with reconnects turned off.

Without TLS all clients and routes stay connected, so no core message may be lost either.
"""
import pytest

from steady_stage import steady_stage


@pytest.fixture
def stage(builds, built_client, backend):
    builds.require("upgrades in place")
    with steady_stage([builds.other], builds.current, built_client, backend) as started:
        yield started


def test_single_server(stage):
    own = stage.own("own")
    stage.start("go", own, own)
    stage.start("python", own, own)
    stage.change_builds([own], 4)


def test_cluster_with_nats_server(builds, stage, reference_command):
    builds.require("replicated streams")
    *own, reference = stage.cluster(3, reference_command)
    stage.start("go", own[0], reference)
    stage.start("python", own[1], own[2])
    stage.change_builds(own, 2)
