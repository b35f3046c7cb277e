"""Many who read nothing beside one who does: what waits for them keeps within `max_pending_total`."""
import os
import re
import signal
import socket
import threading
import time

import pytest

from harness import Client, countable_memory, expect_delivery, wait_for
from hostile_stage import sized
from memory_groups import memory_group_fixture, server_in  # noqa: F401

MIB = 1 << 20
AFTER_NUMBER = b"x" * (MIB - 16) + b"\r\n"  # the rest of a payload
# So far a publisher runs ahead of the subscriber that keeps up: less than an idle reader's share of the
# memory, or a pause of the machine would make this one the furthest behind, which is closed.
AHEAD_MAX = 1


def peak(pid):
    """The most memory that the process has had, in bytes."""
    with open(f"/proc/{pid}/status") as file:
        return int(re.search(r"VmHWM:\s+(\d+) kB", file.read()).group(1)) * 1024


def idle_reader(port, subject):
    """A subscriber that will never read again."""
    client = Client(port)
    client.sock.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, 4096)
    client.send(b"SUB %s 1\r\n" % subject)
    client.ping()
    return client


class Healthy:
    """Reads all that is published to `flood.>`, and says how many messages that were."""

    def __init__(self, port):
        self.client = Client(port)
        self.client.send(b"SUB flood.> 1\r\n")
        self.client.ping()
        self.got, self.wrong = 0, ""
        self.room = threading.Semaphore(AHEAD_MAX)
        self.thread = threading.Thread(target=self.read, daemon=True)
        self.thread.start()

    def read(self):
        buffer = bytearray(MIB + 2)
        with self.client.sock.makefile("rb", buffering=1 << 16) as stream:
            while line := stream.readline():
                if line == b"PING\r\n":
                    self.client.send(b"PONG\r\n")
                    continue
                if line.split()[-1] != b"%d" % MIB or stream.readinto(buffer) != len(buffer) or \
                        int(buffer[:16]) != self.got:
                    self.wrong = f"{line!r} {bytes(buffer[:16])!r} instead of number {self.got}"
                    return
                self.got += 1
                self.room.release()
        self.wrong = "closed by the server"


def flood(port, healthy, subjects, count):
    """Numbered messages of a MiB, to one subject after the other."""
    with Client(port) as publisher:
        for number in range(count):
            wait_for(lambda: healthy.room.acquire(timeout=0.1) or healthy.wrong,
                     lambda: f"the healthy subscriber has {healthy.got} of {number}")
            if healthy.wrong:
                break
            publisher.send(b"PUB %s %d\r\n%016d" % (subjects[number % len(subjects)], MIB, number))
            publisher.send(AFTER_NUMBER)
        else:
            publisher.ping()
    wait_for(lambda: healthy.got == count or healthy.wrong,
             lambda: f"the healthy subscriber has {healthy.got} of {count}")
    expect_delivery(not healthy.wrong, healthy.wrong)


def test_all_together_have_a_bound(server, backend):
    one = server("--io_backend", backend, "--shards", "2", "-m", "-1", env=countable_memory(),
                 config="max_pending: 32MB\nmax_pending_total: 64MB\nwrite_deadline: '1h'\n")
    assert one.json("/varz")["martlet"]["max_pending_total"] == 64 * MIB
    subjects = [b"flood.%d" % i for i in range(20)]
    idle = [idle_reader(one.port, subject) for subject in subjects]
    healthy = Healthy(one.port)
    before = one.rss()
    flood(one.port, healthy, subjects, 400)
    varz = one.json("/varz")
    # Receive buffers and what allocators keep have bounds of their own.
    assert peak(one.pid) < before + 160 * MIB, f"{before / MIB:.0f} MiB, then {peak(one.pid) / MIB:.0f}"
    assert varz["martlet"]["pending_total"] < 72 * MIB, varz["martlet"]
    closed = varz["slow_consumer_stats"]["clients"]
    assert 0 < closed <= len(idle), varz
    wait_for(lambda: one.json("/varz")["connections"] == len(idle) + 1 - closed, lambda: one.json("/varz"))
    wait_for(lambda: one.log().count("Slow Consumer Detected: MaxPendingTotal of 67108864 Exceeded") == closed,
             lambda: f"{closed} closed: {one.log()[-2000:]}")


def is_let_in(port):
    with socket.create_connection(("127.0.0.1", port), timeout=30) as client, client.makefile("rb") as answer:
        assert answer.readline().startswith(b"INFO ")
        client.sendall(b"PING\r\n")
        line = answer.readline()
    assert line in (b"PONG\r\n", b"-ERR 'maximum connections exceeded'\r\n"), line
    return line == b"PONG\r\n"


@pytest.mark.skipif("ASAN_OPTIONS" in os.environ, reason="the address sanitizer gives no memory back")
@pytest.mark.parametrize("memory_group", [256 * MIB], indirect=True)
def test_new_work_is_refused_before_memory_runs_out(server_command, memory_group):
    """A client subscribes to ever more subjects, in 256 MiB of memory. Others keep what they have."""
    one = server_in(memory_group, server_command, "--shards", "1")
    try:
        with Client(one.port) as witness:
            witness.send(b"SUB witness 1\r\n")
            witness.ping()
            with Client(one.port) as greedy:
                for first in range(0, 1 << 22, 1024):
                    greedy.send(b"".join(b"SUB %d.%s %d\r\n" % (sid, b"x" * 200, sid)
                                         for sid in range(first, first + 1024)) + b"PING\r\n")
                    if b"-ERR 'maximum subscriptions exceeded'" in greedy.until(b"PONG\r\n"):
                        break
                else:
                    pytest.fail(f"all subscriptions were accepted: {one.log()[-2000:]}")
                wait_for(lambda: "Short of memory: " in one.log(), lambda: one.log()[-2000:])
                witness.send(b"PUB witness 2\r\nhi\r\n")
                witness.until(b"MSG witness 1 2\r\nhi\r\n")
                wait_for(lambda: not all(is_let_in(one.port) for _ in range(50)), "a wave of clients is refused")
            wait_for(lambda: is_let_in(one.port) and "Memory is available again: " in one.log(),
                     lambda: one.log()[-2000:])
    finally:
        one.stop()


def test_a_small_container_survives(server_command, memory_group):
    """200 clients that read nothing and 2 GiB of messages, in 1 GiB of memory."""
    one = server_in(memory_group, server_command)
    try:
        assert one.json("/varz")["martlet"]["max_pending_total"] == 1 << 28
        subjects = [b"flood.%d" % i for i in range(200)]
        idle = [idle_reader(one.port, b"flood.>") for _ in subjects[::2]]
        idle += [idle_reader(one.port, subject) for subject in subjects[1::2]]
        healthy = Healthy(one.port)
        begin = time.monotonic()
        flood(one.port, healthy, subjects, sized(2000, 400))
        varz = one.json("/varz")
        print(f"{time.monotonic() - begin:.1f} s, peak {peak(one.pid) / MIB:.0f} MiB, "
              f"{varz['slow_consumers']} of {len(idle)} closed, {varz['stalled_clients']} pauses")
    finally:
        one.stop()
