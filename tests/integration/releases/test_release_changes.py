"""Upgrades from the earlier release and downgrades to it, by restarts and in place, under load and with TLS."""
import contextlib
import signal

import pytest

from checked_stream import CheckedStream
from server_builds import check_runs
from tls_deployment import Deployment
from upgrades import upgrade

pytestmark = [pytest.mark.parametrize("first", ["upgrade", "downgrade"]),
              pytest.mark.parametrize("method", ["restart", "in_place"])]


@pytest.fixture
def binaries(builds, first):
    """The one that creates the streams, the other one, and the first again."""
    start, then = (builds.other, builds.current) if first == "upgrade" else (builds.current, builds.other)
    return start, then, start


@pytest.fixture
def deployment(backend):
    started = Deployment(backend)
    yield started
    started.print_logs()
    started.stop()


@contextlib.contextmanager
def load_on(streams):
    with contextlib.ExitStack() as stack:
        for stream in streams:
            stack.enter_context(stream.load())
        wait_for_progress(streams)
        yield


def wait_for_progress(streams):
    for stream in streams:
        stream.wait_for_progress()


def change(deployment, member, binary, method):
    member.install(binary)
    if method == "in_place":
        with contextlib.closing(deployment.client(member)) as plain:
            plain.flush()
            print(member, upgrade(member))
            plain.flush()  # raises if the connection has closed
    else:
        member.signal(signal.SIGUSR2 if member.cluster else signal.SIGTERM)
        assert member.wait() == 0
        member.start()
    check_runs(member, binary)


def test_single_server(deployment, binaries, method):
    deployment.start(binaries[0], 1, "shards: 2")
    server, = deployment.members
    plain, tls = deployment.client, deployment.tls_client
    streams = [CheckedStream("PLAIN", deployment.app, plain(server), tls(server), replicas=1),
               CheckedStream("TLS", deployment.app, tls(server), plain(server), replicas=1)]
    if method == "in_place":
        streams.append(CheckedStream("MEMORY", deployment.app, tls(server), tls(server), replicas=1, storage="memory"))
    for binary in binaries[1:]:
        with load_on(streams):
            change(deployment, server, binary, method)
            wait_for_progress(streams)
        for stream in streams:
            stream.check()
    for stream in streams:
        stream.check_idle_consumer_resumes()


def test_cluster(deployment, binaries, method):
    deployment.start(binaries[0], 3, "shards: 1")
    n1, n2, n3 = members = deployment.members
    plain, tls = deployment.client, deployment.tls_client
    streams = [CheckedStream("PLAIN", deployment.app, plain(n1), tls(n2)),
               CheckedStream("TLS", deployment.app, tls(n3), plain(n1)),
               CheckedStream("MEMORY", deployment.app, plain(n2), tls(n3), storage="memory")]
    created = {}
    for binary in binaries[1:]:
        with load_on(streams):
            for member in members:
                deployment.wait_until_can_stop(member)
                change(deployment, member, binary, method)
                deployment.wait_until_healthy()
                # So each release leads followers of the other one, and the next server has a stream to hand over.
                for stream, leader in zip(streams, members, strict=True):
                    deployment.peers(stream.name)
                    deployment.lead_on(stream.name, leader)
                name = f"CREATED{len(created)}"
                deployment.app.add_stream(name)
                created[name] = deployment.app.fill(name, 2)
                wait_for_progress(streams)
        for stream in streams:
            for member in deployment.peers(stream.name):  # only a leader answers reads
                deployment.lead_on(stream.name, member)
                stream.check()
    for name, bodies in created.items():
        deployment.check_copies(name, bodies)
    for stream in streams:
        stream.check_idle_consumer_resumes()
