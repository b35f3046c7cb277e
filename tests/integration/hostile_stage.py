"""A server under attack: witnesses beside it, how long those may wait, and what memory it may take."""
import collections
import concurrent.futures
import os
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

Bound = collections.namedtuple("Bound", "mib ours_only")


def sized(full, sanitized):
    """The size of an attack. Time and memory are judged at the full size; a sanitizer only has to reach the code."""
    return sanitized if SANITIZED else full


class Witness:
    """Exchanges something with the server, in a thread of its own; remembers the longest wait.

    A subclass has exchange(), which raises if it is not served, and close(). How long it may wait is judged in
    the suite `timing` alone, which sets `judges`.
    """

    judges = False
    wait_seconds_max = WAIT_SECONDS_MAX

    def __init__(self):
        self.watch = StallWatch(COARSE_PERIOD_SECONDS) if self.judges else None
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
            self.watch.expect_within(self.worst, self.wait_seconds_max, "what the witness waited for")


class Stage:
    """Runs cases: servers and witnesses up, the attack, then the promises.

    A subclass has perform(attack, bound, **setting), which starts them and calls attacked().
    """

    WAIT_FOR = "pong"  # what its witnesses wait for

    def __init__(self, args, tally):
        self.args = args
        self.tally = tally
        self.background = concurrent.futures.ThreadPoolExecutor()
        self.begun = {}  # futures of the cases in the background, by name

    def case(self, name, attack, growth_mib, ours_only=False, **setting):
        """`attack(*servers)` may return a remark; `growth_mib` bounds the peak of resident memory."""
        bound = Bound(growth_mib + SHARED_BUFFERS_MIB, ours_only)
        self.tally.run(name, lambda: self.perform(attack, bound, **setting))

    def background_case(self, name, attack, growth_mib, ours_only=False, **setting):
        """A case that mostly waits: it runs beside the following ones, and finish() gives its verdict."""
        if not self.tally.only or self.tally.only.search(name):
            bound = Bound(growth_mib + SHARED_BUFFERS_MIB, ours_only)
            self.begun[name] = self.background.submit(self.perform, attack, bound, **setting)

    def finish(self):
        """Waits for the cases in the background; returns the exit status."""
        for name, future in self.begun.items():
            self.tally.run(name, future.result)
        return self.tally.finish()

    def attacked(self, attack, servers, witnesses, bound):
        """Attacks the first of `servers`, holds it to the promises and tells how it kept them."""
        victim, *honest = servers
        before = victim.rss()
        victim.reset_peak()
        try:
            remark = attack(*servers)
        finally:
            for witness in witnesses:
                witness.stop()
        growth = (victim.peak_rss() - before) / MIB
        expect(victim.alive(), f"the server died: {victim.log()[-1500:]}")
        for server in honest:
            expect(server.alive(), f"the honest server died: {server.log()[-1500:]}")
        for witness in witnesses:
            witness.check()
        worst = max(witness.worst for witness in witnesses)
        note = f"{self.WAIT_FOR} {worst * 1e3:.0f} ms, memory +{growth:.1f} MiB"
        if SANITIZED:
            note += " (a sanitizer's memory is not ours)"
        elif self.args.reference and bound.ours_only:
            note += f" (ours only: {bound.mib})"
        else:
            expect(growth <= bound.mib, f"{note}, allowed {bound.mib}")
        return f"{note}{', ' + remark if remark else ''}"


def add_judge(parser):
    """The flag of the scripts that have witnesses; apply it with judge()."""
    parser.add_argument("--judge-waits", action="store_true",
                        help=f"a witness may wait for {WAIT_SECONDS_MAX:g} s and what the machine stood still")


def judge(args):
    Witness.judges = args.judge_waits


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
