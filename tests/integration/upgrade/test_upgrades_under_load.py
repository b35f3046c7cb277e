"""Upgrades and downgrades between two builds, while nats.go and nats.py check all that they send."""
import pytest

from steady_stage import steady_stage


@pytest.fixture
def stage(request, server_command, built_client, backend):
    other = request.config.option.other_server
    with steady_stage(server_command, other or server_command[0], built_client, backend) as started:
        yield started


def test_alone(stage, full):
    own = stage.own("own")
    stage.start("go", own, own)
    stage.start("python", own, own)
    stage.change_builds([own], 100 if full else 4)


def test_in_a_cluster_with_nats_server(stage, reference_command, full):
    own, reference = stage.cluster(1, reference_command)
    stage.start("go", own, reference)
    stage.start("python", reference, own)
    stage.change_builds([own], 100 if full else 4)


def test_with_replicated_streams_in_a_cluster_with_nats_server(stage, reference_command, full):
    """Here a publisher may have to repeat a message, and a consumer may get one again. It is stored once."""
    *own, reference = stage.cluster(3, reference_command)
    stage.start("go", own[0], reference)
    stage.start("python", own[1], own[2])
    stage.change_builds(own, 100 if full else 1)
