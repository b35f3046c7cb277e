"""The watch must count a stall of one CPU while its caller goes on running on another."""
import os
import threading
import time

import pytest

from stall_watch import StallWatch


@pytest.fixture
def cpus_return(monkeypatch):
    """The threads of a watch do not get their CPUs before this event is set."""
    event = threading.Event()
    monkeypatch.setattr(os, "sched_setaffinity", lambda *_: event.wait())
    yield event
    event.set()


def test_counts_a_stall_that_has_not_ended(cpus_return):
    with StallWatch() as watch:
        time.sleep(0.05)
        stalled, longest = watch.stalled_ms(), watch.longest_ms()
        cpus_return.set()
    assert stalled >= 50 and longest >= 50


def test_counts_a_stall_that_began_before_it(cpus_return):
    with StallWatch() as watch:
        time.sleep(0.05)
        cpus_return.set()
    assert watch.stalled_ms() >= 50


def test_counts_nothing_after_its_end():
    watch = StallWatch()
    watch.stop()
    end = time.monotonic()
    time.sleep(0.05)
    assert watch.stalled_ms(since=end) == 0
