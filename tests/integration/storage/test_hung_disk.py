"""A real file system that stops answering: the program behind a FUSE mount is stopped."""
import contextlib
import os
import shutil
import signal
import threading

import pytest

from harness import Client, wait_for
from store_client import StoreClient
from stream_crashes import Forgetful


@pytest.fixture
def disk(tmp_path):
    program = os.environ.get("MARTLET_FORGETFUL_DISK")
    if not (program and os.access("/dev/fuse", os.W_OK) and shutil.which("fusermount3")):
        pytest.skip("needs MARTLET_FORGETFUL_DISK, /dev/fuse and fusermount3")
    (tmp_path / "disk").mkdir()
    mounted = Forgetful(program, str(tmp_path / "disk"))
    yield mounted
    mounted.end()


@contextlib.contextmanager
def hung(disk):
    disk.process.send_signal(signal.SIGSTOP)
    os.waitpid(disk.process.pid, os.WUNTRACED)
    try:
        yield
    finally:
        disk.process.send_signal(signal.SIGCONT)


@pytest.mark.parametrize("shards", [1, 4])
def test_only_the_clients_of_file_streams_wait(disk, server, backend, shards):
    one = server("--io_backend", backend, "-m", "-1",
                 config=f'jetstream {{ store_dir: "{disk.where}", shards: {shards} }}\nshards: 1\n')
    count = 200
    with StoreClient(one.port) as client, Client(one.port) as writer:
        client.add_stream("F")
        client.put("F.a")
        flood = threading.Thread(target=writer.send, args=(b"PUB F.a 100000\r\n%b\r\n" % (b"x" * 100_000) * count,))
        with hung(disk):
            flood.start()
            wait_for(lambda: "JetStream has waited 1s for its disk" in one.log(), one.log)
            assert one.json("/varz")["in_bytes"] < 15_000_000, "the writer is not paused"
            client.add_stream("M", storage="memory")
            client.add_consumer("M", "c")
            for number in range(20):
                client.put("M.a", str(number))
                assert client.pull("M", "c").body == str(number)
            assert [stream["config"]["name"] for stream in client.api("STREAM.LIST")["streams"]] == ["F", "M"]
            assert len(one.json("/jsz?streams=true&consumers=true")["account_details"][0]["stream_detail"]) == 2
            os.kill(one.pid, signal.SIGHUP)
            wait_for(lambda: "Reloaded server configuration" in one.log(), one.log)
        flood.join()
        writer.ping()
        assert client.count("F") == count + 1
        wait_for(lambda: "JetStream's disk answers again" in one.log(), one.log)
