"""A server under attack: witnesses beside it, how long those may wait, and what memory it may take."""
import concurrent.futures
import contextlib
import os
import shlex
import threading
import time

from harness import WrongDelivery, expect
from stall_watch import COARSE_PERIOD_SECONDS, StallWatch

MIB = 1 << 20
WAIT_SECONDS_MAX = 1.0
# A sanitizer makes the server many times slower, and its memory is not ours.
THREAD_SANITIZED = "TSAN_OPTIONS" in os.environ
SANITIZED = THREAD_SANITIZED or "ASAN_OPTIONS" in os.environ
# What all connections of a shard receive into: 4 MiB for each of at most 4 shards here, touched once
# by whoever comes first, and not more often.
SHARED_BUFFERS_MIB = 4 * 4


class Case:
    """`attack(*servers)` may return a remark; `growth_mib` bounds the peak of resident memory.

    `ours_only` says that nats-server exceeds that bound. `setting` is for Stage.set_up().
    """

    def __init__(self, name, attack, growth_mib, ours_only=False, **setting):
        self.name, self.attack, self.setting = name, attack, setting
        self.growth_mib, self.ours_only = growth_mib, ours_only

    def __str__(self):
        return one_word(self.name)


def one_word(name):
    """The id of a test: -k cannot match blanks or commas."""
    return name.replace(",", "").replace(" ", "_")


def sized(full, sanitized):
    """The size of an attack. Time and memory are judged at the full size; a sanitizer only has to reach the code."""
    return sanitized if SANITIZED else full


class Witness:
    """Exchanges something with the server, in a thread of its own; remembers the longest wait.

    A subclass has exchange(), which raises if it is not served, and close(). How long it waits is judged only if
    it is `timed`.
    """

    def __init__(self, timed):
        self.watch = StallWatch(COARSE_PERIOD_SECONDS) if timed else None
        self.worst = 0.0
        self.error = None
        self.stopping = threading.Event()
        self.thread = threading.Thread(target=self._run, daemon=True)
        self.thread.start()

    def _run(self):
        try:
            while not self.stopping.wait(0.02):
                self.measure()
        except Exception as why:  # whatever it is belongs into the verdict
            self.error = why

    def measure(self):
        begin = time.monotonic()
        self.exchange()
        self.worst = max(self.worst, time.monotonic() - begin)

    def stop(self):
        self.stopping.set()
        self.thread.join()
        self.close()
        if self.watch:
            self.watch.stop()

    def check(self):
        if isinstance(self.error, WrongDelivery):
            raise self.error
        expect(self.error is None, f"the witness failed: {self.error}")
        if self.watch:
            self.watch.expect_within(self.worst, WAIT_SECONDS_MAX, "what the witness waited for")


class Stage:
    """Runs cases: servers and witnesses up, the attack, then the promises.

    A subclass has the context manager set_up(**setting), which yields the servers, victim first, and the witnesses.
    """

    def __init__(self, config, timed):
        self.command = shlex.split(config.getoption("server"))
        self.is_reference = config.getoption("is_reference")
        self.timed = timed
        self.begun = {}  # futures of the cases in the background

    def run(self, case):
        with self.watched(case.name, case.growth_mib, case.ours_only, **case.setting) as servers:
            if remark := case.attack(*servers):
                print(f"{case.name}: {remark}")

    @contextlib.contextmanager
    def in_background(self, request, cases):
        """Begins those of `cases` whose tests are selected. They mostly wait, so they run beside the other tests."""
        selected = [item.callspec.params for item in request.session.items if hasattr(item, "callspec")]
        with concurrent.futures.ThreadPoolExecutor(len(cases)) as pool:
            self.begun = {case: pool.submit(self.run, case) for case in cases
                          if {"case": case, "timed": self.timed} in selected}
            yield self

    @contextlib.contextmanager
    def watched(self, name, growth_mib, ours_only=False, **setting):
        """Yields the servers for an attack on the first, and afterwards holds that one to the promises."""
        with self.set_up(**setting) as (servers, witnesses):
            victim, *honest = servers
            before = victim.rss()
            victim.reset_peak()
            try:
                yield servers
            finally:
                for witness in witnesses:
                    witness.stop()
                growth = (victim.peak_rss() - before) / MIB
                self.report(name, max(witness.worst for witness in witnesses), growth)
            expect(victim.alive(), f"the server died: {victim.log()[-1500:]}")
            for server in honest:
                expect(server.alive(), f"the honest server died: {server.log()[-1500:]}")
            for witness in witnesses:
                witness.check()
            if not SANITIZED and not (self.is_reference and ours_only):
                allowed = growth_mib + SHARED_BUFFERS_MIB
                expect(growth <= allowed, f"memory +{growth:.1f} MiB, allowed {allowed}")
        for server in servers:  # they may end between two tests, where `no_faults` does not look
            expect(not server.fault, server.fault)

    def report(self, name, wait_seconds, growth_mib):
        print(f"{name}: others waited {wait_seconds * 1e3:.0f} ms, memory +{growth_mib:.1f} MiB")


def pour(client, pieces):
    """Sends until the server refuses; returns the bytes sent."""
    sent = 0
    try:
        for piece in pieces:
            client.send(piece)
            sent += len(piece)
    except OSError:
        pass
    return sent
