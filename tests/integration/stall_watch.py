"""How long this machine let threads wait that wanted to run: what it adds to every measured time."""
import contextlib
import math
import os
import threading
import time

PERIOD_SECONDS = 0.001
COARSE_PERIOD_SECONDS = 0.01  # enough for bounds of a second, at a tenth of the cost
ORDINARY_PERIODS = 3  # a sleep that takes up to so many is no stall


class StallWatch:
    """A thread on each CPU that sleeps for a moment, again and again, and notes when it woke up late.

    A stall is a time in which at least one of the CPUs gave its thread nothing: a virtual machine that
    stood still as a whole, or one CPU of it that others had. The caller may run on another CPU meanwhile, so
    a stall counts even if it began before the watch or has not ended yet.
    """

    def __init__(self, period=PERIOD_SECONDS):
        self.period = period
        self.noted = []  # (from, until) of each late thread, in no order
        self.awake = dict.fromkeys(os.sched_getaffinity(0), time.monotonic())  # when each thread last ran
        self.running = True
        self.threads = [threading.Thread(target=self._watch, args=(cpu,), daemon=True) for cpu in self.awake]
        for thread in self.threads:
            thread.start()

    def ignore_load(self):
        """Other programs no longer delay the threads, where the system allows real-time priority."""
        with contextlib.suppress(PermissionError):
            for thread in self.threads:
                os.sched_setscheduler(thread.native_id, os.SCHED_FIFO, os.sched_param(1))

    def _watch(self, cpu):
        os.sched_setaffinity(0, {cpu})  # 0 is this thread
        while True:
            time.sleep(self.period)
            now = time.monotonic()
            if self._is_late(self.awake[cpu], now):
                self.noted.append((self.awake[cpu], now))
            self.awake[cpu] = now
            if not self.running:
                break
        self.awake[cpu] = math.inf

    def _is_late(self, awake, now):
        return now - awake > ORDINARY_PERIODS * self.period

    def _delays(self):
        """(from, until) of each thread that was late or still is. One that wakes up just now may appear twice."""
        now = time.monotonic()
        return [(awake, now) for awake in self.awake.values() if self._is_late(awake, now)] + self.noted

    def stalls(self):
        """(from, until) of each, in their order; they do not overlap."""
        merged = []
        for begin, end in sorted(self._delays()):
            if merged and begin <= merged[-1][1]:
                merged[-1][1] = max(merged[-1][1], end)
            else:
                merged.append([begin, end])
        return merged

    def stalled_ms(self, since=0.0, until=math.inf):
        """All of them together, as far as they lie between the two times of time.monotonic()."""
        return 1000 * sum(max(0.0, min(end, until) - max(begin, since))
                          for begin, end in self.stalls())

    def longest_ms(self):
        """The longest that any of the CPUs gave its thread nothing."""
        return max((1000 * (end - begin) for begin, end in self._delays()), default=0.0)

    def expect_within(self, seconds, seconds_max, what):
        """`seconds` were measured while this watched: they may hold all that the machine stood still."""
        stalled = self.stalled_ms() / 1000
        if seconds > seconds_max + stalled:
            raise AssertionError(f"{what} took {seconds:.2f} s, more than {seconds_max} s and the "
                                 f"{stalled:.2f} s that the machine stood still")

    def stop(self):
        self.running = False
        for thread in self.threads:
            thread.join()

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.stop()
