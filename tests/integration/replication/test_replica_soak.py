"""Three replicas with TLS under a mixed load, for two hours: memory, descriptors and disk use must stay flat.

The servers share a memory limit of 1 GiB, which their page cache fills.

    tools/python -m pytest -s tests/integration/replication/test_replica_soak.py --server build/martlet-server

--seconds changes the duration. Below half an hour, caches that are still filling look like growth.
"""
import concurrent.futures
import contextlib
import itertools
import os
import statistics
import threading
import time

from harness import PATIENCE_SECONDS, expect_delivery
from memory_groups import memory_group_fixture  # noqa: F401
from replicated import Cluster, accounts
from roaming_client import SECOND_NS
from tls_deployment import TLS_BLOCK, TlsClient

SECONDS = 7200
PARTS = 8  # of the run; the last is compared with the highest of the first half, as the Raft log grows and is cut
BATCH = 100
KEYS = 2000
MIB = 1 << 20


def body(number):
    return b"%d " % number + bytes([number % 251]) * (1000 if number % 500 else 100_000)


class Flow:
    """Publishes a batch with ids, and has a worker on another member take it, once and in order."""

    def __init__(self, name, publisher, worker, **config):
        self.name, self.publisher, self.worker = name, publisher, worker
        self.stored = 0
        publisher.add_stream(name, **config)
        publisher.add_consumer(name, "worker")
        self.sid = worker.subscribe("inbox." + name)

    def __call__(self):
        numbers = range(self.stored + 1, self.stored + BATCH + 1)
        acks = [self.publisher.send(f"{self.name}.{one % 100}", body(one), {"Nats-Msg-Id": one}) for one in numbers]
        stored = [self.publisher.answer(one, PATIENCE_SECONDS).json().get("seq") for one in acks]
        expect_delivery(stored == list(numbers), f"{self.name}: {numbers} were stored as {stored}")
        self.stored += BATCH
        self.worker.publish(f"$JS.API.CONSUMER.MSG.NEXT.{self.name}.worker", {"batch": BATCH},
                            reply="inbox." + self.name)
        for number in numbers:
            message = self.worker.take(self.sid, PATIENCE_SECONDS)
            expect_delivery(not message.status and (message.sequence, message.body) == (number, body(number)),
                            f"{self.name}: expected {number}, got {message.status} {message.reply}")
            self.worker.publish(message.reply, "+ACK")
        self.publisher.queues.clear()


class Bucket:
    """Overwrites keys, and reads each back from the leader."""

    def __init__(self, client):
        self.client, self.numbers = client, itertools.count()
        client.add_stream("KV", max_msgs_per_subject=5, allow_rollup_hdrs=True)

    def __call__(self):
        number = next(self.numbers)
        key = f"KV.{number * 7919 % KEYS}"
        sequence = self.client.put(key, body(number)[:200])
        found = self.client.api("STREAM.MSG.GET.KV", last_by_subj=key)["message"]["seq"]
        expect_delivery(found == sequence, f"{key} has revision {found} after {sequence}")
        self.client.queues.clear()


class Visits:
    """A client comes, sends a core message to another member, makes a stream and consumers, and leaves."""

    def __init__(self, members, listener):
        self.members, self.listener, self.numbers = members, listener, itertools.count()
        self.sid = listener.subscribe("greet.*")

    def __call__(self):
        number = next(self.numbers)
        member = self.members[number % len(self.members)]
        with contextlib.closing(TlsClient([member])) as client:
            client.add_consumer("EVENTS", f"v{number}", durable_name=None, inactive_threshold=2 * SECOND_NS)
            client.publish(f"greet.{number}", number)
            expect_delivery(self.listener.take(self.sid, PATIENCE_SECONDS).body == b"%d" % number, "a core message")
            if number % 5 == 0:
                client.add_stream(f"T{number}")
                client.add_consumer(f"T{number}", "c")
                client.fill(f"T{number}", 5)
                client.change(f"STREAM.DELETE.T{number}")
        if number % 5 == 1:
            for page in ("/metrics", "/diagz", "/jsz?consumers=true", "/connz"):
                assert member.get(page).status == 200, page


def repeat(step, period, done):
    try:
        while not done.wait(period):
            step()
    finally:
        done.set()


def disk_bytes(member):
    total = 0
    for folder, _, names in os.walk(member.store):
        for name in names:
            with contextlib.suppress(FileNotFoundError):
                total += os.stat(os.path.join(folder, name)).st_blocks * 512
    return total


def medians_during(seconds, members, done):
    """Of each member's resident memory, descriptors and disk use."""
    samples, end = [], time.monotonic() + seconds
    while not done.wait(min(5, seconds / 5)) and time.monotonic() < end:
        samples.append([(one.rss() / MIB, one.fds(), disk_bytes(one) / MIB) for one in members])
    return [[round(statistics.median(figure)) for figure in zip(*own, strict=True)]
            for own in zip(*samples, strict=True)]


def test_resources_stay_flat(server_command, memory_group, request):
    seconds = request.config.option.seconds or SECONDS
    cluster = Cluster(memory_group.command(server_command), [{}] * 3, route_keys=TLS_BLOCK + "\n",
                      top=f"{accounts()}\n{TLS_BLOCK}\nallow_non_tls: true\n")
    with contextlib.ExitStack() as stack:
        stack.callback(cluster.stop)
        members = itertools.cycle(cluster.members)

        def client():
            return stack.enter_context(contextlib.closing(TlsClient([next(members)])))
        flows = [Flow("EVENTS", client(), client(), max_bytes=128 * MIB),
                 Flow("JOBS", client(), client(), retention="workqueue"),
                 Flow("RECENT", client(), client(), storage="memory", max_age=60 * SECOND_NS)]
        steps = {flows[0]: 0.25, flows[1]: 1, flows[2]: 1, Bucket(client()): 0.03, Visits(cluster.members, client()): 1}
        done, parts = threading.Event(), []
        with concurrent.futures.ThreadPoolExecutor(len(steps)) as pool:
            running = [pool.submit(repeat, step, period, done) for step, period in steps.items()]
            try:
                while len(parts) < PARTS and not done.is_set():
                    parts.append(medians_during(seconds / PARTS, cluster.members, done))
                    print(f"{len(parts)}/{PARTS}: {sum(one.stored for one in flows)} messages; "
                          f"MiB of memory, descriptors and MiB of disk: {parts[-1]}", flush=True)
            finally:
                done.set()
        for one in running:
            one.result()
        cluster.wait_until_healthy()
    for own in zip(*parts, strict=True):
        for figure in zip(*own, strict=True):
            assert figure[-1] <= 1.1 * max(figure[:PARTS // 2]), parts
