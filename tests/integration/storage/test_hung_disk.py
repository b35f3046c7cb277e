"""A real file system that stops answering: the program behind a FUSE mount is stopped."""
import contextlib
import os
import shutil
import signal
import threading

import pytest

from harness import Client, wait_for
from mqtt_wire import PUBACK, Device
from store_client import StoreClient
from stream_crashes import Forgetful


@pytest.fixture
def disk(request, tmp_path):
    program = os.environ.get("MARTLET_FORGETFUL_DISK")
    if not (program and os.access("/dev/fuse", os.W_OK) and shutil.which("fusermount3")):
        missing = pytest.fail if request.config.option.nothing_missing else pytest.skip
        missing("needs MARTLET_FORGETFUL_DISK, /dev/fuse and fusermount3")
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
            wait_for(lambda: "JetStream waits for its disk" in one.get("/healthz").body, "the health check")
            assert [one.get("/healthz" + query).status for query in ("", "?js-enabled-only=true")] == [503, 200]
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
        wait_for(lambda: one.get("/healthz").status == 200, "the health check")


def test_an_mqtt_puback_waits_for_the_disk_and_outlasts_a_power_cut(disk, server, backend):
    one = server("--io_backend", backend, config=f'jetstream {{ store_dir: "{disk.where}" }}\n'
                                                 "mqtt { listen: 127.0.0.1:-1, js_api_timeout: 60s }")
    with Device(one) as absent, Device(one) as writer, Device(one) as live:
        absent.connect("absent", clean=False)
        absent.subscribe("t", 1)
        absent.disconnect()
        writer.connect("w")
        with hung(disk):
            packet_id = writer.send_publish("t", b"waits", 1)
            wait_for(lambda: "JetStream has waited 1s for its disk" in one.log(), one.log)
            writer.ping()  # the PUBACK would be in front of its answer
            live.connect("live")
            live.subscribe("u")
            writer.publish("u", b"QoS 0 goes on")
            assert live.message().payload == b"QoS 0 goes on"
        writer.expect_ack(PUBACK, packet_id)
        writer.publish("t", b"last", 1, retain=True)
        one.kill()
    disk.cut_power()
    one.start()
    with Device(one) as absent:
        absent.connect("absent", clean=False)
        assert absent.payloads(2) == [b"waits", b"last"]
        absent.subscribe("t")
        assert absent.message()[1:4] == (b"last", 0, True)
