"""From the earlier release to this build and back in place, under nats.go and nats.py with reconnects turned off.

Without TLS all clients and routes stay connected, so no core message may be lost either.
"""
import pytest

import tls_peers
from login_stage import Login
from steady_stage import steady_stage
from tls_deployment import TLS_BLOCK
from upgrades import upgrade


@pytest.fixture
def stage(builds, built_client, backend):
    with steady_stage([builds.other], builds.current, built_client, backend) as started:
        yield started


def test_single_server(stage):
    own = stage.own("own")
    stage.start("go", own, own)
    stage.start("python", own, own)
    stage.change_builds([own], 4)


def test_cluster_with_nats_server(stage, reference_command):
    *own, reference = stage.cluster(3, reference_command)
    stage.start("go", own[0], reference)
    stage.start("python", own[1], own[2])
    stage.change_builds(own, 2)


def test_single_server_keeps_tls(builds, server, backend):
    one = server("--io_backend", backend, command=[builds.other], own_binary=True,
                 config=f"{TLS_BLOCK}\nallow_non_tls: true\nlame_duck_grace_period: 50ms")
    plain = Login(one).admitted()
    for binary in (builds.current, builds.other):
        with Login(one, tls=tls_peers.context()).admitted() as secure:
            if binary == builds.other:
                assert "clients: 2 stay" in upgrade(one)  # so that it is no longer OpenSSL's
            one.install(binary)
            assert "clients: 2 stay, 0 reconnect" in upgrade(one)
            assert plain.does()
            assert secure.does()
