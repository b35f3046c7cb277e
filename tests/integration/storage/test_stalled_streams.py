"""While the thread of a stream shard is stopped, only those wait who have sent it something."""
import contextlib
import ctypes
import os
import pathlib
import threading

import pytest

from cluster import Configured, mesh, own_kind
from harness import Client, wait_for
from store_client import StoreClient

PTRACE_DETACH, PTRACE_SEIZE, PTRACE_INTERRUPT = 17, 0x4206, 0x4207
WAIT_ALL = 0x40000000
STORE = 'jetstream { store_dir: "{dir}/js" }\nshards: 1\n'


@contextlib.contextmanager
def stalled(node):
    (thread,) = [int(path.parent.name) for path in pathlib.Path(f"/proc/{node.pid}/task").glob("*/comm")
                 if path.read_text() == "jetstream\n"]
    ptrace = ctypes.CDLL(None).ptrace
    if ptrace(PTRACE_SEIZE, thread, None, None) != 0:
        pytest.skip("ptrace is not allowed")
    try:
        assert ptrace(PTRACE_INTERRUPT, thread, None, None) == 0
        os.waitpid(thread, WAIT_ALL)
        yield
    finally:
        ptrace(PTRACE_DETACH, thread, None, None)


def flood(count, size):
    return b"PUB S.a %d\r\n%b\r\n" % (size, b"x" * size) * count


def core_traffic(publisher, subscriber):
    """New subscriptions, and more than a ring holds of the notices that JetStream gets of them."""
    subscriber.send(b"".join(b"SUB %b.%d 9\r\nUNSUB 9\r\n" % (b"x" * 200, i) for i in range(5000)))
    subscriber.ping()
    for number in range(20):
        publisher.publish("core", str(number))
        assert subscriber.receive().body == str(number)


@pytest.mark.parametrize("size", [100, 100_000])
def test_core_clients_and_monitoring_go_on(server, backend, size):
    one = server("--io_backend", backend, "-m", "-1", config=STORE)
    count = 10_000_000 // size
    with StoreClient(one.port) as client, StoreClient(one.port) as other, Client(one.port) as writer:
        client.add_stream("S")
        other.send(b"UNSUB 1\r\nSUB core 2\r\n")
        other.ping()
        writing = threading.Thread(target=writer.send, args=(flood(count, size),))
        with stalled(one):
            writing.start()
            wait_for(lambda: one.json("/varz")["in_bytes"] > 300_000, "the flood")
            core_traffic(client, other)
            if size == 100:
                assert one.get("/jsz?streams=true")[0] == 503
            assert one.json("/connz")["num_connections"] == 3
            assert one.json("/varz")["in_bytes"] < 9_000_000, "the writer is not paused"
        writing.join()
        writer.ping()
        assert client.count("S") == count
        assert one.json("/jsz?streams=true")["streams"] == 1


def test_a_route_goes_on_with_bounded_memory(server_command):
    own = own_kind(server_command)
    with Configured(own, "A", top=STORE) as host, Configured(own, "B", routes=[host.route_port]) as guest:
        mesh([host, guest])
        wait_for(lambda: host.json("/jsz")["meta_cluster"].get("leader"), host.log)
        with StoreClient(host.port) as local, StoreClient(guest.port) as remote:
            local.send(b"UNSUB 1\r\nSUB core 2\r\n")  # both clients begin with the same inbox
            local.ping()
            wait_for(lambda: remote.request("$JS.API.INFO").body, "the API")
            remote.add_stream("S")
            wait_for(lambda: remote.request("S.a").body, "the stream's interest")
            wait_for(lambda: "core" in guest.get("/routez?subs=1").body, "the interest")
            with stalled(host):
                remote.send(flood(100, 100_000))
                core_traffic(remote, local)
            wait_for(lambda: remote.count("S") == 101, "the queued messages")
            with stalled(host):
                remote.send(flood(600, 100_000))
                core_traffic(remote, local)
                wait_for(lambda: "JetStream is stalled: dropped" in host.log(), host.log)
            wait_for(lambda: host.json("/jsz")["messages"] > 300, "JetStream to take the queue")
            remote.put("S.a")
            assert 300 < remote.count("S") < 600
