"""A flood, then quiet: does the server give its memory back, and does it then let the CPU sleep?"""
import os
import re
import socket
import threading
import time

import pytest

from harness import Client, wait_for
from stall_watch import COARSE_PERIOD_SECONDS, StallWatch

pytestmark = pytest.mark.timing

# Quiet is noticed within 7.5 s (src/shard/quiet.h).
SECONDS_MAX = 15
SUBJECTS = 20_000
MIB = 1 << 20
# The flood touches at least so much; and what is left of it are the nodes of 50,000 subscriptions,
# which wait for the next ones, and the rings between the shards.
GROWTH_MIN = 24 * MIB
STAYS_MAX = 11 * MIB


def publish(port, name):
    """Long subjects that are matched again and again, then much to one that does not read."""
    with Client(port) as client:
        for _ in range(3):
            for first in range(0, SUBJECTS, 500):
                client.send(b"".join(b"PUB flood.of.subjects.with.a.long.name.%s.%d 2\r\nxx\r\n" % (name, i)
                                     for i in range(first, first + 500)))
        client.ping()
        for i in range(200):  # equal ones might be kept once
            client.send(b"PUB slow 65536\r\n" + b"%8d" % i * 8192 + b"\r\n")
        client.ping()


def flood(port):
    """Receive buffers, remembered matches and chunks, each as many as there may be."""
    with Client(port) as listener, Client(port) as slow:
        listener.send(b"SUB flood.> 1\r\n")
        listener.ping()
        slow.send(b"SUB slow 1\r\n" + b"".join(b"SUB many.%d %d\r\n" % (i, i + 2)
                                               for i in range(50_000)))
        slow.ping()
        reader = threading.Thread(target=read_on, args=(listener,), daemon=True)
        reader.start()
        threads = [threading.Thread(target=publish, args=(port, b"%d" % i)) for i in range(4)]
        for thread in threads:
            thread.start()
        for thread in threads:
            thread.join()
        read_on(slow, 0.5)
        listener.sock.shutdown(socket.SHUT_RDWR)  # to close it would not wake the reader
        reader.join()


def read_on(client, timeout=None):
    """Until the connection ends, or nothing comes for so long."""
    client.sock.settimeout(timeout)
    try:
        while client.sock.recv(1 << 20):
            pass
    except OSError:
        pass


def switches(pid):
    """How often the threads of the server went to sleep, all together."""
    total = 0
    for thread in os.listdir(f"/proc/{pid}/task"):
        with open(f"/proc/{pid}/task/{thread}/status") as file:
            total += int(re.search(r"\nvoluntary_ctxt_switches:\s+(\d+)", file.read()).group(1))
    return total


def test_memory_comes_back(server, backend):
    one = server("--io_backend", backend, "--shards", "2")
    with Client(one.port) as stays, StallWatch(COARSE_PERIOD_SECONDS) as watch:
        stays.ping()
        before = one.rss()
        flood(one.port)
        full = one.peak_rss()  # some of it may be back already
        assert full > before + GROWTH_MIN, "nothing to see here"
        wait_for(lambda: one.rss() <= before + STAYS_MAX, lambda: f"{before / MIB:.1f} MiB, {full / MIB:.1f} "
                 f"flooded, {one.rss() / MIB:.1f} quiet", SECONDS_MAX)
        # And now nobody wakes up any more, until there is something to do.
        time.sleep(1)
        asleep = switches(one.pid)
        time.sleep(6)
        assert switches(one.pid) - asleep <= 1, f"the machine stood still for {watch.stalled_ms():.0f} ms"
        # Everything that was given back comes again.
        flood(one.port)
        stays.ping()
