"""The real server on a real file system, with the library file_faults.cpp between them."""
import errno
import itertools
import os
import pathlib
import re
import shutil

import pytest

from harness import wait_for
from store_client import StoreClient


@pytest.fixture
def start(server, tmp_path):
    library = os.environ.get("MARTLET_FILE_FAULTS") or pytest.skip("no fault library (MARTLET_FILE_FAULTS)")

    def with_faults(*flags, wait=True, **faults):
        env = {"FAULT_" + name.upper(): str(value) for name, value in {"root": tmp_path, **faults}.items()}
        return server("-js", "-sd", tmp_path / "js", "-m", "-1", "--shards", "1", *flags, wait=wait,
                      env={"LD_PRELOAD": library, **env})

    return with_faults


def calls(one):
    return re.findall(r"^CALL (\w+) (.*)", one.log(), re.MULTILINE)


def fill(one):
    with StoreClient(one.port) as client:
        client.add_stream("I", retention="interest")
        client.add_consumer("I", "c", ack_wait=10**15)
        client.add_stream("S", sources=[{"name": "I"}])
        for i in range(4):
            client.put("I.a", str(i), {"Nats-Msg-Id": i})
        wait_for(lambda: all(c["num_pending"] == 0 for c in client.api("CONSUMER.LIST.I")["consumers"]
                             if c["name"] != "c"), "the copies")
        client.request(client.pull("I", "c").reply, "+ACK")
    return contents(one)


def contents(one):
    with StoreClient(one.port) as client:
        streams = {name: (client.messages(name), client.api("STREAM.INFO." + name)["state"]) for name in "IS"}
        return streams, client.api("CONSUMER.INFO.I.c")["num_pending"]


def test_each_call_of_a_start_fails_in_turn(start, tmp_path):
    one = start()
    expected = fill(one)
    one.kill()
    for name in ("reserve", "start-reserve"):
        (tmp_path / "js/martlet" / name).write_bytes(b"")
    (tmp_path / "js").rename(tmp_path / "saved")
    failed, outcomes = set(), set()
    for number, error in enumerate(itertools.cycle([errno.EIO, errno.EACCES, errno.ENFILE]), 1):
        shutil.copytree(tmp_path / "saved", tmp_path / "js")
        one = start(wait=False, call=number, errno=error)
        reason = os.strerror(error).lower()
        try:
            one.wait_ready()
        except RuntimeError:
            outcomes.add("refused")
            assert one.status() == 1 and "Can't start JetStream" in one.log() and "another server" not in one.log()
        else:
            with StoreClient(one.port) as client:
                listed = client.try_api("STREAM.LIST")
            if "error" not in listed and len(listed["streams"]) < 2:
                outcomes.add("offline")
                assert listed["offline"]
                wait_for(lambda one=one: "could not be recovered" in one.log(), reason)
        one.kill()
        fault = re.search(r"^FAULT (\w+) .*", one.log(), re.MULTILINE)
        if not fault:
            break
        failed.add(fault[1])
        one = start()
        assert contents(one) == expected, fault[0]
        one.kill()
        shutil.rmtree(tmp_path / "js")
    assert failed >= {"open", "create", "stat", "read", "write", "list", "sync", "lock", "remove"}
    assert outcomes == {"refused", "offline"}


@pytest.mark.parametrize("path", ["/streams", "/stream.", "/stream.b", "/consumer-", ".log", "/sources", "/reached"])
def test_the_reason_is_reported_until_the_file_can_be_read(start, tmp_path, path):
    one = start()
    expected = fill(one)
    one.end()
    switch = pathlib.Path(f"{tmp_path}.broken")
    switch.touch()
    one = start(path=path, errno=errno.EACCES)
    health = one.get("/healthz")
    assert health.status == 503 and "permission denied" in health.body and path[1:] in health.body
    wait_for(lambda: re.search(r"\[ERR\] .* could not be recovered: .*permission denied", one.log()), "the log line")
    switch.unlink()
    wait_for(lambda: one.get("/healthz").status == 200, "the streams come online")
    assert contents(one) == expected


def test_new_names_are_synced_before_the_response(start):
    one = start()
    with StoreClient(one.port) as client:
        for step in (lambda: client.add_stream("S"), lambda: client.add_consumer("S", "c"),
                     *[lambda: client.put("S.a", "x")] * 2, *[lambda: client.put("S.a", "x" * 900_000)] * 6):
            step()
            created, unsynced = set(), set()
            for call, path in calls(one):
                is_optional = (path.endswith(("/reserve", "reached", ".sum", "/inventory.new"))
                               or "/martlet/names" in path)
                if call == "create" and path not in created and not is_optional:
                    created.add(path)
                    unsynced.add(os.path.dirname(path))
                elif call == "sync":
                    unsynced.discard(path)
            assert not unsynced
    assert sum(path.endswith(".log") for path in created) == 2


def test_the_reserves_are_made_whole_and_that_of_a_start_is_synced(start, tmp_path):
    start().end()
    reserves = [tmp_path / "js/martlet" / name for name in ("reserve", "start-reserve")]
    for path in reserves:
        path.write_bytes(b"")  # as after a power cut
    one = start("--io_backend", "epoll")  # the library does not see the syncs of a ring
    fill(one)
    assert [path.stat().st_size for path in reserves] == [4 << 20] * 2
    assert any(call == "sync" and path.endswith("/start-reserve") for call, path in calls(one))
