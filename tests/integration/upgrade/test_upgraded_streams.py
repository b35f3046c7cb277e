"""Streams and consumers of a single server across an upgrade."""
import concurrent.futures
import contextlib
import errno
import json
import os
import random
import re
import resource
import signal
import time

import pytest

from harness import PATIENCE_SECONDS, expect_delivery, wait_for
from pauses import paused
from replicated import accounts
from roaming_client import HOUR_NS, SECOND_NS, Unanswered
from stream_traffic import Writer, repeated
from two_accounts import SingleClient, flood, wait_for_copy
from upgrades import descriptors, real_program, refusal, roll_back, script, upgrade, waiting

STORAGES = ("file", "memory")
STREAMS_LOAD = b"JetStream is loading its streams after an upgrade\n"
RESTRICTED = """{user: limited, password: limited,
  permissions: {publish: ["file.>", "memory.>", "$JS.API.STREAM.INFO.*", "$JS.API.STREAM.MSG.GET.*"],
                subscribe: "_INBOX.>"}}"""


@pytest.fixture
def start(server):
    """Returns a server with a stream of each storage, named after it, and a client."""
    def started(jetstream="", env=None, flags=(), **config):
        own = server("-D", "-m", "-1", *flags, own_binary=True, env=env,
                     config=f'jetstream {{ store_dir: "{{dir}}/store"\n {jetstream} }}\n{accounts(users=RESTRICTED)}')
        client = SingleClient(own)
        for storage in STORAGES:
            client.add_stream(storage, storage=storage, **config)
        return own, client
    return started


@contextlib.contextmanager
def writing(server, *streams, user="app"):
    writer = Writer(SingleClient(server, user), *streams or STORAGES)
    with repeated(writer.step):
        yield
    writer.check()


def wait_for_pull(client, stream, consumer, **request):
    """Returns the sid on which a pull request waits."""
    sid = client.subscribe(f"pulled.{stream}.{consumer}")
    client.publish(f"$JS.API.CONSUMER.MSG.NEXT.{stream}.{consumer}", request, reply=client.subjects[sid])
    assert client.consumer(stream, consumer)["num_waiting"] == 1
    return sid


def without_time(info):
    return {key: value for key, value in info.items() if key != "ts"}


@pytest.mark.parametrize("jetstream, config", [("", {}), ("shards: 3, key: secret", {"compression": "s2"})],
                         ids=["plain", "sharded-encrypted-compressed"])
def test_each_publish_is_stored_and_acknowledged_once(start, backend, jetstream, config):
    server, _ = start(jetstream, flags=("--io_backend", backend), **config)
    with writing(server, user="limited"):
        for _ in range(3):  # each begins while the streams of the one before may still load
            upgrade(server)
    assert "[ERR]" not in server.log()


def mapped_kib(server):
    """Of the blocks that memory streams use where an upgrade has put them."""
    with open(f"/proc/{server.pid}/smaps", encoding="ascii") as file:
        return sum(map(int, re.findall(r"memfd:martlet-streams.*?\nRss: +(\d+)", file.read(), re.DOTALL)))


def test_a_large_memory_stream_stays_mapped_until_its_messages_go(start, fault):
    server, client = start()
    stored = client.fill("memory", 60, size=100_000)

    def change_and_check():
        for sequence in list(stored)[3::7]:
            client.api("STREAM.MSG.DELETE.memory", seq=sequence, no_erase=True)
            del stored[sequence]
        stored.update(client.fill("memory", 12, size=100_000))
        expect_delivery(client.messages("memory") == stored, "the stream has changed")

    for _ in range(2):
        upgrade(server)
        change_and_check()
        assert mapped_kib(server) > 4000
    roll_back(server, fault)
    change_and_check()
    assert mapped_kib(server) > 4000
    client.api("STREAM.PURGE.memory", keep=1)
    wait_for(lambda: mapped_kib(server) <= 1024, "the memory to return")
    assert "[ERR] JetStream" not in server.log()


def test_a_memory_stream_that_is_copied_only_in_part_serves_again(start, tmp_path):
    server, client = start()
    stored = client.fill("memory", 60, size=100_000)
    program = real_program(server.words)
    server.install(waiting(tmp_path, program, "check"))
    before = resource.prlimit(server.pid, resource.RLIMIT_FSIZE)
    with concurrent.futures.ThreadPoolExecutor() as pool:
        refused = pool.submit(refusal, server)
        wait_for((tmp_path / "waits").exists, "the check")
        resource.prlimit(server.pid, resource.RLIMIT_FSIZE, (3_500_000, before[1]))
        (tmp_path / "go").touch()
        assert "cannot keep the streams that are in memory" in refused.result()
    resource.prlimit(server.pid, resource.RLIMIT_FSIZE, before)
    expect_delivery(client.messages("memory") == stored, "the stream has changed")
    upgrade(server)
    expect_delivery(client.messages("memory") == stored, "the stream has changed")


def test_streams_and_consumers_are_as_they_were(start):
    server, client = start(max_msgs_per_subject=2, allow_direct=True, allow_rollup_hdrs=True)
    pending = {}
    for stream in STORAGES:
        client.put(stream + ".key", "replaced", {"Nats-Msg-Id": "removed"})
        client.put(stream + ".other", "kept", {"Nats-Msg-Id": "stored"})
        for value in ("old", "new"):
            client.put(stream + ".key", value)
        client.add_consumer(stream, "durable")
        client.add_consumer(stream, "ephemeral", durable_name=None, mem_storage=True, inactive_threshold=HOUR_NS)
        for consumer in ("durable", "ephemeral"):
            first, second = client.pull(stream, consumer, 2)
            client.ack(second)
            pending[stream, consumer] = first

    def state():
        return ([without_time(client.info(stream)) for stream in STORAGES],
                [without_time(client.consumer(*names)) for names in pending],
                {key: client.api("INFO")[key] for key in ("memory", "storage", "streams", "consumers")},
                {key: server.json("/jsz")[key] for key in ("memory", "storage", "streams", "consumers", "messages")})
    before, open_before = state(), []
    for _ in range(2):
        upgrade(server)
        assert state() == before
        open_before.append(descriptors(server))
    assert open_before[1] <= open_before[0] + 1  # the monitor may not have closed its last connection yet
    for (stream, consumer), message in pending.items():
        client.ack(message)
        assert client.consumer(stream, consumer)["num_ack_pending"] == 0
        assert client.pull(stream, consumer, 1)[0].body == b"new"
    for stream in STORAGES:
        assert client.once(f"$JS.API.DIRECT.GET.{stream}.{stream}.key").body == b"new"
        for sequence, known in enumerate(("removed", "stored"), 1):
            ack = client.try_put(stream + ".key", "again", {"Nats-Msg-Id": known})
            assert (ack["seq"], ack["duplicate"]) == (sequence, True)
        assert client.put(stream + ".key", "next", {"Nats-Expected-Last-Subject-Sequence": 4}) == 5


@pytest.mark.parametrize("stream", STORAGES)
def test_waiting_pulls_pins_and_open_batches_go_on(start, stream):
    server, client = start(allow_atomic=True)
    client.add_consumer(stream, "plain")
    client.add_consumer(stream, "pinned", priority_policy="pinned_client", priority_groups=["g"],
                        priority_timeout=HOUR_NS)
    plain = wait_for_pull(client, stream, "plain", batch=3, expires=HOUR_NS)
    pinned = wait_for_pull(client, stream, "pinned", batch=3, expires=HOUR_NS, group="g")
    client.put(stream + ".a", "before")
    pin = client.next(pinned).headers["Nats-Pin-Id"]
    assert client.next(plain).body == b"before"
    assert client.once(stream + ".a", "first", {"Nats-Batch-Id": "b", "Nats-Batch-Sequence": 1}).body == b""
    upgrade(server)
    ack = client.once(stream + ".a", "last", {"Nats-Batch-Id": "b", "Nats-Batch-Sequence": 2, "Nats-Batch-Commit": 1})
    assert (ack.json()["seq"], ack.json()["count"]) == (3, 2)
    for body in (b"first", b"last"):
        assert client.next(plain).body == body
        message = client.next(pinned)
        assert (message.body, message.headers["Nats-Pin-Id"]) == (body, pin)


@pytest.mark.parametrize("stream", STORAGES)
def test_an_ordered_consumer_goes_on_where_flow_control_has_stopped_it(start, stream):
    server, client = start()
    count = flood(client, stream + ".a", 400, 32768)
    sid = client.subscribe("pushed")
    client.add_consumer(stream, "ordered", durable_name=None, deliver_subject="pushed", ack_policy="none",
                        ack_wait=None, max_deliver=1, mem_storage=True, flow_control=True, idle_heartbeat=HOUR_NS)
    received, upgrades = [], 0
    while len(received) < count:
        message = client.next(sid)
        if not message.status:
            received.append((message.sequence, message.consumer_sequence))
            continue
        if not upgrades:
            upgrade(server)
            upgrades += 1
            assert client.consumer(stream, "ordered")["num_pending"] > 0
        client.publish(message.reply)
    expect_delivery(received == [(one, one) for one in range(1, count + 1)], "a delivery is missing or repeated")
    assert upgrades


def test_consumers_deliver_each_message_once_under_load(start):
    server, client = start()
    for stream in STORAGES:
        client.add_consumer(stream, "C")
    reader, last = SingleClient(server), dict.fromkeys(STORAGES, 0)
    sid = reader.subscribe("pulled")

    def read():
        for stream in STORAGES:
            reader.publish(f"$JS.API.CONSUMER.MSG.NEXT.{stream}.C", {"batch": 1}, reply="pulled")
            message = reader.take(sid, PATIENCE_SECONDS)
            assert not message.status
            last[stream] += 1
            expect_delivery((message.sequence, message.deliveries) == (last[stream], 1), f"{message} is not the next")
            reader.publish(message.reply, "+ACK")
    with writing(server), repeated(read):
        upgrade(server)
        upgrade(server)
    reader.flush()
    for stream in STORAGES:
        assert reader.consumer(stream, "C")["ack_floor"]["stream_seq"] == last[stream]


def test_mirrors_and_sources_copy_each_message_once(start):
    server, client = start("shards: 3")
    copies = {f"{kind}-{storage}-of-{origin}": (kind, storage, origin)
              for kind in ("mirror", "sources") for storage in STORAGES for origin in STORAGES}
    for name, (kind, storage, origin) in copies.items():
        client.add_stream(name, storage=storage, **{kind: {"name": origin} if kind == "mirror" else [{"name": origin}]})
    with writing(server):
        upgrade(server)
        upgrade(server)
    for name, (_, _, origin) in copies.items():
        wait_for_copy(client, name, client.messages(origin))


def test_timers_run_out_only_after_the_held_messages(start):
    server, client = start()
    acked = {}
    for stream in STORAGES:
        client.put(stream + ".a", "acknowledged in the pause")
        client.put(stream + ".a", "never acknowledged")
        client.add_stream("aging-" + stream, storage=stream, max_age=SECOND_NS)
        client.put(f"aging-{stream}.a")
        client.add_consumer(stream, "abandoned", inactive_threshold=SECOND_NS)
        client.add_consumer(stream, "waiting", inactive_threshold=SECOND_NS, deliver_policy="new")
        wait_for_pull(client, stream, "waiting", batch=1, expires=HOUR_NS)
        client.add_consumer(stream, "C", ack_wait=SECOND_NS)
        acked[stream] = client.pull(stream, "C", 2)[0]
    with paused(server):
        for message in acked.values():
            client.publish(message.reply, "+ACK")
        time.sleep(1)  # all timers are due
    for stream in STORAGES:
        again, = client.pull(stream, "C", 1)
        assert (again.sequence, again.deliveries) == (2, 2)
        client.wait_for_count("aging-" + stream, 0)
        wait_for(lambda stream=stream: client.api("CONSUMER.NAMES." + stream)["consumers"] == ["C", "waiting"],
                 "only the abandoned consumer is deleted")


def test_idle_streams_come_back_and_the_monitor_answers_throughout(start, full):
    server, client = start()
    count = 3000 if full else 100
    for number in range(count):
        client.add_stream(f"S{number}", storage=STORAGES[number % 2])
        client.put(f"S{number}.a")
    stored_bytes = server.json("/jsz")["storage"]

    def answer(path):
        """The monitor waits for the streams. Only thousands of them may take longer than it waits."""
        def loaded():
            reply = server.get(path)
            assert reply.status == 200 or (full and (reply.status, reply.body) == (503, STREAMS_LOAD)), reply.body
            return reply.status == 200 and reply.body
        return json.loads(wait_for(loaded, path, 300))

    def look():
        report = answer("/jsz")
        assert (report["streams"], report["messages"]) == (count + 2, count)
    with repeated(look):
        upgrade(server)
    upgrade(server)
    assert answer("/healthz")["status"] == "ok"
    assert server.json("/varz")["jetstream"]["stats"]["storage"] == stored_bytes  # which does not wait
    assert [client.put(f"S{number}.a") for number in range(count)] == [2] * count


def test_streams_survive_a_binary_that_fails_after_the_exec(start, server_command, request):
    server, client = start()
    real = real_program(server_command)
    client.add_stream("idle", storage="memory")
    client.add_consumer("idle", "C", deliver_policy="new")
    client.add_stream("full", storage="memory")
    stored = client.fill("full", 3)
    sid = wait_for_pull(client, "idle", "C", batch=1, expires=HOUR_NS)
    preload = (f"FAULT={int(signal.SIGSEGV)} LD_PRELOAD={request.getfixturevalue('fault')} "
               "ASAN_OPTIONS=$ASAN_OPTIONS:verify_asan_link_order=0")
    server.install(script(f'exec {real} "$@"', f'{preload} exec {real} "$@"'))
    with writing(server):
        assert "the previous binary serves again" in refusal(server)
        server.install(script(*[f'unset LD_PRELOAD; exec {real} "$@"'] * 2))
        upgrade(server)
    assert client.messages("full") == stored
    client.put("idle.a", "later")
    assert client.next(sid).body == b"later"


@pytest.mark.parametrize("error, path, reason", [(errno.ENOSPC, "/streams/", "cannot write to its disk"),
                                                 (errno.EIO, "", "input/output error")], ids=["full", "unreadable"])
def test_a_bad_disk_prevents_the_upgrade(start, tmp_path, error, path, reason):
    library = os.environ.get("MARTLET_FILE_FAULTS") or pytest.skip("no fault library (MARTLET_FILE_FAULTS)")
    faults = {"LD_PRELOAD": library, "FAULT_ROOT": f"{tmp_path}/store", "FAULT_ERRNO": str(error), "FAULT_PATH": path}
    server, client = start(f'store_dir: "{tmp_path}/store"', env=faults)
    stored = {stream: client.fill(stream, 3) for stream in STORAGES}
    switch = tmp_path / "store.broken"
    switch.touch()
    assert reason in refusal(server)
    stored["memory"] |= client.fill("memory", 3)
    switch.unlink()
    wait_for(lambda: server.get("/healthz").status == 200, "the disk is in use again")
    upgrade(server)
    for stream in STORAGES:
        stored[stream] |= client.fill(stream, 3)
        assert client.messages(stream) == stored[stream]


def test_a_backup_gets_time_to_end_and_else_prevents_the_upgrade(start):
    server, client = start()
    client.put("file.a", os.urandom(100_000))
    sid = client.subscribe("chunks")
    client.change("STREAM.SNAPSHOT.file", deliver_subject="chunks", chunk_size=1024, window_size=1024)
    chunk = client.next(sid)
    with concurrent.futures.ThreadPoolExecutor() as pool:
        refused = pool.submit(refusal, server)
        while not concurrent.futures.wait([refused], 0.5).done:  # the pace of a slow client
            client.publish(chunk.reply)
            chunk = client.next(sid)
        assert "a backup or a restore of a stream is in progress" in refused.result()
        done = pool.submit(upgrade, server)
        wait_for(lambda: server.log().count("Upgrade: closing the streams") == 2, "the upgrade")
        while chunk.body:
            if chunk.reply:
                client.publish(chunk.reply)
            chunk = client.next(sid)
        done.result()
    assert chunk.status == "204"


def test_sigterm_while_the_streams_close_stores_what_is_held(start):
    server, client = start()
    client.add_stream("big", storage="memory")  # which takes a while to close
    flood(client, "big.a", 200, 500_000)
    with concurrent.futures.ThreadPoolExecutor() as pool:
        pool.submit(server.upgrade)
        wait_for(lambda: "Upgrade: closing the streams" in server.log(), "the upgrade")
        for _ in range(100):
            client.publish("file.a")
        client.flush()
        server.signal(signal.SIGTERM)
        assert server.wait() == 0
    server.start()
    assert SingleClient(server).count("file") == 100


STEPS = ("Checking ", "Upgrade: closing the streams", "Upgrade: closing the connections", "Upgrade: handing over",
         "Upgraded from", "JetStream serves again")


def test_kill_9_at_any_step_loses_no_acknowledged_message(start, request, full):
    seed = request.config.getoption("--seed") or random.randrange(2**32)
    print("--seed", seed)
    chance = random.Random(seed)
    server, client = start("shards: 2")
    writer = Writer(SingleClient(server), "file")

    def write():
        with contextlib.suppress(Unanswered):
            while True:
                writer.step()
                time.sleep(0.001)
    for number, step in enumerate(STEPS * (20 if full else 1)):
        with concurrent.futures.ThreadPoolExecutor() as pool:
            written = pool.submit(write)
            pool.submit(server.upgrade)
            deadline = time.monotonic() + PATIENCE_SECONDS
            while step not in server.log(since_start=True) and time.monotonic() < deadline:
                time.sleep(0.0002)
            time.sleep(chance.choice((0, 0.002, 0.02)) * chance.random())  # the moment, not a synchronisation
            server.kill()
            written.result()
        assert step in server.log(since_start=True)
        server.start()
        if number % len(STEPS) == len(STEPS) - 1:
            stored = client.messages("file")
            expect_delivery(writer.acked["file"].items() <= stored.items(), "an acknowledged message is lost")
            expect_delivery(len(set(stored.values())) == len(stored), "a message is stored twice")
