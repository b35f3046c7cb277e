"""Stores, buckets and clusters pass between x86-64 and arm64."""
import contextlib

import pytest

import offloaded as o
import save_store
import test_saved_stores as saved
from old_blocks import CONFIG, OldBlocks
from replicated import Cluster


@pytest.fixture(params=["to-arm64", "from-arm64"])
def programs(request, server_command, arm64_server):
    """The one that writes, and the one that reads."""
    return [server_command[0], arm64_server][::1 if request.param == "to-arm64" else -1]


def change_to(server, program):
    assert server.end(30) == 0
    server.command = [program]
    server.start()


@pytest.mark.parametrize("name", ["journals", "compressed", "chacha", "aes", "queues"])
def test_a_killed_server_s_store(server, programs, name, tmp_path):
    kind, copy = save_store.KINDS[name], tmp_path / "copy"
    expected = save_store.write_single(programs[0], kind, "killed", tmp_path / "store", copy)
    reader = server(command=programs[1:], config=save_store.config_for("a", copy, kind.jetstream))
    saved.check_contents(reader.port, "a", expected["contents"]["a"])
    saved.check_deliveries(reader.port, "a", expected)
    saved.write_more(reader.port, expected["contents"]["a"])
    assert "[ERR]" not in reader.log()


def test_indexes_of_old_blocks(server, programs):
    one = server(config=CONFIG, command=programs[:1])
    stream = OldBlocks(one)
    for turn, program in enumerate(reversed(programs)):
        stream.await_manifest()
        change_to(one, program)
        stream.check()
        stream.purge("S.1", 1100 * (turn + 1))
        stream.add(1500)
    stream.check()


def test_offloaded_messages(server, programs, tmp_path):
    one = server(config=o.config_with(o.block_for(tmp_path)), command=programs[:1])
    app = o.SingleClient(one)
    sent = o.offloaded_stream(app)
    change_to(one, programs[1])
    assert app.messages("S") == sent


def test_a_cluster_changes_one_server_at_a_time(programs):
    """Names with bytes above 127 would show a hash or an order that depends on the sign of char."""
    with contextlib.ExitStack() as stack:
        cluster = Cluster(programs[:1], [{}] * 3, jetstream="shards: 3", route_keys="compression: s2_fast\n")
        stack.callback(cluster.stop)
        stack.callback(cluster.print_logs)
        sent = {"S": {}, "größe": {}, "注文": {}}
        for name in sent:
            cluster.app.add_stream(name)
        for member in cluster.members:
            if member is cluster.members[1]:
                member.wipe()
            member.kill()
            member.command = programs[1:]
            member.start()
            cluster.wait_until_healthy()
            for name, bodies in sent.items():
                for leader in cluster.peers(name):
                    cluster.lead_on(name, leader)
                    bodies |= cluster.app.fill(name, 10, 5000)
                cluster.check_copies(name, bodies)
