"""Streams that outgrow the memory of their container."""
import json
import resource

import pytest

from harness import Server, wait_for
from memory_groups import memory_group_fixture, server_in  # noqa: F401
from refused_files import SANITIZED
from store_client import StoreClient


def fill_until_refused(client, size):
    end = b" %d\r\n%b\r\n" % (size, b"x" * size)
    for first in range(0, 5_000_000, 2000):
        client.send(b"".join(b"PUB S.%060d%b" % (key, end) for key in range(first, first + 2000)))
        if error := json.loads(client.request(f"S.probe{first}").body).get("error"):
            return error["description"]
    pytest.fail("all messages were accepted")


@pytest.mark.parametrize("memory_group", [128 << 20], indirect=True)
@pytest.mark.parametrize(("storage", "size"), [("file", 0), ("memory", 200)])
def test_publishers_get_an_error_and_an_operator_can_purge(server_command, memory_group, storage, size):
    with server_in(memory_group, server_command, "--shards", "1", "-js", "-sd", "{dir}") as one:
        with StoreClient(one.port) as client:
            client.add_stream("S", storage=storage, max_msgs_per_subject=1)
            assert "near its memory limit" in fill_until_refused(client, size)
            stored = client.count("S")
        if storage == "file":
            one.kill()
            one.start()
        else:
            done = one.upgrade()
            assert done.returncode == 0, done.stderr
        with StoreClient(one.port) as operator:
            assert operator.api("STREAM.PURGE.S")["purged"] == stored
            wait_for(lambda: "error" not in operator.request("S.again").body, one.log)


@pytest.mark.skipif(SANITIZED, reason="a sanitizer takes more than the limits of this test")
@pytest.mark.parametrize("limits", [{resource.RLIMIT_DATA: 400 << 20}, {resource.RLIMIT_AS: 800 << 20}], ids=["d", "v"])
def test_the_same_under_a_ulimit(server_command, limits):
    with Server(server_command, ["--shards", "1", "-js", "-sd", "{dir}"], limits=limits) as one, \
            StoreClient(one.port) as client:
        client.add_stream("S", storage="memory")
        assert "near its memory limit" in fill_until_refused(client, 1000)
        assert client.api("STREAM.PURGE.S")["purged"] > 50_000
        wait_for(lambda: "error" not in client.request("S.again").body, one.log)
