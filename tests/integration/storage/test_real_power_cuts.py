"""Power cuts under load on ext4, XFS and Btrfs lose nothing that was acknowledged, with or without the derived files.

With `--jetstream 'sync_interval: 3s'` the cases with one server lose messages, and fail.
"""
import base64
import collections
import concurrent.futures
import contextlib
import os
import random
import tempfile
import threading
import time
import zlib

import pytest

from fresh_seeds import fresh_seed
from harness import STRICT, expect_delivery, wait_for
from replicated import Cluster, accounts
from roaming_client import NO_LEADER, SECOND_NS, RoamingClient, Unanswered, error_code
from volatile_disk import FILE_SYSTEMS, VolatileDisk, prepare

STREAMS = {"S": {}, "KV_B": {"subjects": ["$KV.B.>"], "max_msgs_per_subject": 1, "allow_rollup_hdrs": True},
           "T": {"allow_msg_ttl": True}}
LARGE, PER_BLOCK = 16_000, 260
CONSUMED, PURGED = "S.0", ("S.1", "S.2", "S.3")
NO_MESSAGE = 10037


def expect_none(wrong, what):
    expect_delivery(not wrong, f"{len(wrong)} {what}: {sorted(wrong)[:10]}")


def answer(client, queue):
    found = client.answer(queue, 5).json()
    if error_code(found) == NO_LEADER:
        raise Unanswered(found)
    assert "error" not in found, found
    return found


class Workload:
    """Makes changes and notes the acknowledged ones. A change without an answer may or may not have happened."""

    def __init__(self, chance):
        self.chance = chance
        self.sent = set()  # a message is its subject and the checksum of its body
        self.kept = {name: {} for name in STREAMS}  # messages by sequence
        self.last = dict.fromkeys(STREAMS, 0)
        self.removed, self.acks_sent, self.acked = set(), set(), set()  # sequences of S
        self.large_left, self.removals = {}, []

    def store(self, client, stream, subjects, headers=None):
        waiting = []
        for subject in subjects:
            self.large_left[stream] -= 1
            body = self.chance.randbytes(LARGE if self.large_left[stream] >= 0 else 100)
            self.sent.add(message := (subject, zlib.crc32(body)))
            waiting.append((client.send(subject, body, headers), message))
        for queue, message in waiting:
            sequence = answer(client, queue)["seq"]
            expect_delivery(sequence > self.last[stream], f"{stream} assigns {sequence} again")
            self.kept[stream][sequence], self.last[stream] = message, sequence

    def publish(self, client):
        count = self.chance.choice([1, 3, 40 if self.large_left["S"] > 0 else 2])  # 40 can bypass the journal
        self.store(client, "S", self.chance.choices([CONSUMED, *PURGED, "S.rare"], [12, 12, 12, 12, 1], k=count))

    def put(self, client):
        self.store(client, "KV_B", [f"$KV.B.{key}" for key in self.chance.sample(range(600), 5)])

    def publish_with_ttl(self, client):
        ttl = self.chance.choice(["1s", "24h", "never"])
        self.store(client, "T", ["T." + ttl] * 5, {"Nats-TTL": ttl})

    def remove(self, client):
        if not self.removals:
            return
        operation, fields, sequences = self.removals.pop()
        if sequences := [one for one in sequences if self.kept["S"].pop(one, None)]:
            answer(client, client.send(f"$JS.API.STREAM.{operation}.S", fields))
            self.removed.update(sequences)

    def consume(self, client):
        client.publish("$JS.API.CONSUMER.MSG.NEXT.S.C", {"batch": 4, "no_wait": True}, reply=client.inbox + ".pull")
        messages = [client.take(CONSUMED) for _ in range(4)][1:]  # the first leaves a gap above the ack floor
        self.acks_sent.update(one.sequence for one in messages)
        for queue, sequence in [(client.send(one.reply, "+ACK"), one.sequence) for one in messages]:
            if not client.answer(queue).status:
                self.acked.add(sequence)

    def fill(self, client, replicas):
        for name, config in STREAMS.items():
            client.add_stream(name, replicas, **config)
        client.add_consumer("S", "C", filter_subject=CONSUMED, ack_wait=SECOND_NS, max_ack_pending=-1)
        for name, step, blocks in (("S", self.publish, 10), ("KV_B", self.put, 2), ("T", self.publish_with_ttl, 2)):
            self.large_left[name] = blocks * PER_BLOCK
            while self.large_left[name] > 0:
                with contextlib.suppress(Unanswered):
                    step(client)

    def plan(self, cut):
        """Removals stay within a few old blocks, so that the manifest has both valid and outdated rows."""
        self.large_left = {"S": 2 * PER_BLOCK, "KV_B": PER_BLOCK, "T": PER_BLOCK // 2}
        old = {at: subject for at, (subject, _) in self.kept["S"].items() if subject != CONSUMED}
        below = (cut + 2) * PER_BLOCK
        begin = below + self.chance.randrange(4 * PER_BLOCK)
        near = [at for at in old if at >= begin][:PER_BLOCK]
        self.removals = [("MSG.DELETE", {"seq": at, "no_erase": self.chance.random() < 0.9}, [at])
                         for at in self.chance.sample(near, min(len(near), 40))]
        # Together these empty most of a block, which is then compacted.
        self.removals += [("PURGE", {"filter": one, "seq": below}, [at for at in old if at < below and old[at] == one])
                          for one in PURGED]
        self.chance.shuffle(self.removals)

    def write_back(self, disks):
        """The kernel may write any file early. Left alone it takes 30 s, and no derived file would survive a cut."""
        with contextlib.suppress(FileNotFoundError):
            files = list(self.chance.choice(disks).path.glob("martlet/streams/*/*"))
            for path in [self.chance.choice(files), *(one for one in files if one.suffix == ".sum")]:
                if self.chance.random() < 0.3:
                    with path.open("rb") as file:
                        os.fsync(file)

    def run_until_cut(self, members, disks):
        is_cut, done = threading.Event(), collections.Counter()

        def repeat(step):
            with contextlib.closing(RoamingClient(members)) as client:
                while not is_cut.wait(0.005):
                    try:
                        step(client)
                        done[step] += 1
                    except Unanswered:
                        pass
                    except AssertionError:
                        if not is_cut.is_set():  # afterwards the server reports its dead disk
                            raise

        steps = [self.publish, self.put, self.publish_with_ttl, self.remove, self.consume]
        with concurrent.futures.ThreadPoolExecutor(len(steps)) as pool:
            workers = [pool.submit(repeat, step) for step in steps]
            try:
                wait_for(lambda: all(done[step] >= 5 for step in steps) or any(one.done() for one in workers),
                         lambda: f"progress: {done}")
                for _ in range(self.chance.choice([0, 1, 3, 10, 40])):  # the last outlasts the timers of the store
                    self.write_back(disks)
                    time.sleep(self.chance.uniform(0, 0.25))
            finally:
                is_cut.set()
                for disk in disks:
                    disk.cut_power()
                for member in members:
                    member.kill()
        for worker in workers:
            worker.result()

    def check(self, view):
        revisions = {key: at for at, (key, _) in view["KV_B"].items()}
        for name, kept in self.kept.items():
            expect_none([at for at, message in kept.items() if view[name].get(at) != message
                         and message[0] != "T.1s" and revisions.get(message[0], 0) <= at], f"lost in {name}")
            expect_none([at for at, message in view[name].items() if message not in self.sent], f"changed in {name}")
        expect_none(view["KV_B"].keys() - revisions.values(), "overwritten values are back")
        expect_none(view["S"].keys() & self.removed, "removed messages are back")
        expect_none(view["unacked"] & self.acked, "confirmed acks are lost")
        consumed = {at for at, (subject, _) in view["S"].items() if subject == CONSUMED}
        expect_none(consumed - self.acks_sent - view["unacked"], "skipped by the consumer")


def read_stream(client, name):
    state = client.api("STREAM.INFO." + name, deleted_details=True, subjects_filter=">")["state"]
    sequences, messages = range(1, state["last_seq"] + 1), {}
    for begin in range(0, len(sequences), 100):
        part = [(f"$JS.API.STREAM.MSG.GET.{name}", {"seq": at}) for at in sequences[begin:begin + 100]]
        for queue, request in [(client.send(*request), request) for request in part]:
            try:
                found = client.answer(queue).json()
            except Unanswered:
                found = client.ask(*request)
            if error_code(found) != NO_MESSAGE:
                assert "message" in found, (request, found)
                message = found["message"]
                messages[message["seq"]] = (message["subject"], zlib.crc32(base64.b64decode(message["data"])))
    assert state.get("subjects", {}) == collections.Counter(subject for subject, _ in messages.values())
    assert state["messages"] == len(messages)
    return {name: messages, name + " state": state}


def read_all(client):
    """All that clients can see, once the short TTLs have passed."""
    wait_for(lambda: not client.api("STREAM.INFO.T", subjects_filter="T.1s")["state"].get("subjects"), "expiry")
    view = {key: value for name in STREAMS for key, value in read_stream(client, name).items()}
    view["searches"] = [client.try_api("STREAM.MSG.GET.S", seq=at, next_by_subj=subject).get("message", {}).get("seq")
                        for at in range(1, view["S state"]["last_seq"], 97) for subject in ("S.1", "S.rare")]
    info, unacked = client.consumer("S", "C"), set()
    count = info["num_pending"] + info["num_ack_pending"]

    def has_all():
        unacked.update(message.sequence for message in client.pull("S", "C", count))
        return len(unacked) >= count
    wait_for(has_all, lambda: f"{count} deliveries, not {len(unacked)}")
    return view | {"unacked": unacked}


class Site:
    """One server or a cluster, with a disk for each server."""

    def __init__(self, server, command, disks, settings):
        self.server, self.command, self.disks = server, command, disks
        self.settings = [f'store_dir: "{disk.path}"\n{settings}' for disk in disks]
        self.members, self.cluster, self.had_manifest = [], None, False

    def start(self):
        if self.cluster:
            self.cluster.revive()
        elif self.members:
            self.members[0].start()
        elif len(self.disks) > 1:
            self.cluster = Cluster(self.command, [{"jetstream": one} for one in self.settings])
            self.members = self.cluster.members
        else:
            self.members = [self.server(command=self.command, config=f"{accounts()}jetstream {{{self.settings[0]}}}")]

    def files(self, pattern):
        return [path for disk in self.disks for path in disk.path.glob("martlet/streams/*/" + pattern)]

    @contextlib.contextmanager
    def running(self, derived_files=True):
        """Yields a client. A run without derived files leaves no trace on the disks."""
        with contextlib.ExitStack() as undo:
            for disk in self.disks:
                undo.enter_context(disk.powered(trial=not derived_files))
            self.had_manifest = any(path.stat().st_size for path in self.files("*.manifest.sum"))
            for path in [] if derived_files else self.files("*.sum"):
                path.unlink()
            undo.callback(lambda: [member.kill() for member in self.members])
            self.start()
            yield undo.enter_context(contextlib.closing(RoamingClient(self.members)))

    def views(self, client):
        """Only a leader answers reads, so each replica leads in turn."""
        for member in self.members:
            for name in STREAMS if self.cluster else ():
                self.cluster.lead_on(name, member)
            yield read_all(client)

    def close(self):
        for member in self.members:
            print("---", *[line for line in member.log().splitlines() if "rid:" not in line][-40:], sep="\n")
        if self.cluster:
            self.cluster.stop()


@pytest.fixture(params=FILE_SYSTEMS)
def site(request, server, server_command, backend, replicas):
    if missing := prepare(request.param):
        (pytest.fail if STRICT else pytest.skip)(f"power cuts on {request.param} need {missing}")
    with tempfile.TemporaryDirectory(prefix="martlet-disks-") as folder:
        disks = [VolatileDisk(request.param, tempfile.mkdtemp(dir=folder)) for _ in range(replicas)]
        command = [*server_command, "--io_backend", backend]
        with contextlib.closing(Site(server, command, disks, request.config.option.jetstream)) as one:
            yield one


@pytest.mark.parametrize("replicas", [1, 3], ids=["alone", "cluster"])
def test_nothing_acknowledged_is_lost(request, site, replicas, full):
    load = Workload(random.Random(f"{fresh_seed(0)} {request.node.name}"))
    with site.running() as client:
        load.fill(client, replicas)
        wait_for(lambda: len(site.files("*.manifest.sum")) >= replicas and site.files("*[0-9].sum"), "derived files")
        for path in site.files("*.sum"):
            with path.open("rb") as file:
                os.fsync(file)
        load.plan(0)
        load.run_until_cut(site.members, site.disks)
    cuts, with_manifest = 10 // replicas if full else 2, 0
    for cut in range(1, cuts + 1):
        views = []
        if site.cluster:  # the first election decides which of the unanswered changes stay
            with site.running() as client:
                views += site.views(client)
        with site.running(derived_files=False) as client:
            rebuilt = read_all(client)
        load.check(rebuilt)
        with site.running() as client:
            with_manifest += site.had_manifest
            for view in [*views, read_all(client)]:
                load.check(view)
                for part, expected in rebuilt.items():
                    assert view[part] == expected, f"the derived files change {part} after cut {cut}"
            print(f"cut {cut}: sequences {load.last}, {len(load.removed)} removals, {len(load.acked)} acks")
            if cut < cuts:
                load.plan(cut)
                load.run_until_cut(site.members, site.disks)
    assert with_manifest and load.removed and load.acked, "the cuts have shown too little"
