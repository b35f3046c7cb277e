"""Steering and busy polling, with a veth pair for a network card. Needs root."""
import contextlib
import os
import random
import re

import pytest

from harness import Client, Skip, wait_for
from veth_pair import ADDRESSES, VethPair, on_cpu

STEERS = "connections go where their packets arrive"
needs_polling = pytest.mark.skipif(
    [int(part) for part in re.findall(r"\d+", os.uname().release)[:2]] < [6, 9]
    or not os.path.exists("/proc/sys/net/core/busy_poll"), reason="needs Linux 6.9 with busy polling")


@pytest.fixture
def card():
    with contextlib.ExitStack() as stack:
        def make(**options):
            try:
                return stack.enter_context(VethPair(**options))
            except Skip as why:
                pytest.skip(str(why))
        yield make


@pytest.fixture
def behind(server, server_command):
    """Starts a server behind a pair. Shard 0 is on the second CPU, so that a mix-up of the two numbers shows."""
    def start(pair, *flags, config=""):
        return server("-a", ADDRESSES["server"], "--shard_cpus", f"{pair.cpus[1]},{pair.cpus[0]}", *flags,
                      config='http: "127.0.0.1:-1"\n' + config, command=pair.command("server", server_command))
    return start


def tuning(one):
    return one.json("/varz")["tuning"]


def share_on_their_cpu(pair, one, count):
    """Connects from both CPUs in random order. Returns the share that the shard on the same CPU took."""
    order = [0, 1] * (count // 2)
    random.Random(1).shuffle(order)
    for _ in range(100):  # local clients, so that a few more on one shard are no imbalance
        pair.enter_context(Client(one.port, host=ADDRESSES["server"]))
    hits, before = 0, tuning(one)["shard_connections"]
    for shard in order:
        pair.connect(one.port, pair.cpus[1 - shard])
        after = tuning(one)["shard_connections"]
        hits += after[shard] - before[shard]
        before = after
    assert max(after) <= 1.5 * min(after)
    return hits / count


@pytest.mark.parametrize("busy_poll", ["0", pytest.param("50us", marks=needs_polling)])
def test_connections_go_to_the_shard_of_their_packets(card, behind, backend, busy_poll):
    pair = card()
    one = behind(pair, "--io_backend", backend, "--busy_poll", busy_poll)
    assert STEERS in one.log()
    assert share_on_their_cpu(pair, one, 200) >= 0.95


@pytest.mark.parametrize("queues, flags, reason", [
    (2, ["--steer_connections", "off"], ""),
    (1, [], " (eth0 has 1 queue for 2 shards and no RPS: ethtool -L eth0 combined 2)"),
])
def test_load_decides_without_steering(card, behind, queues, flags, reason):
    pair = card(queues=queues)
    one = behind(pair, *flags)
    assert f"connections are placed by load{reason}\n" in one.log()
    assert tuning(one)["steer_connections"]["got"] == "off"
    assert share_on_their_cpu(pair, one, 60) < 0.8


def test_rps_steers_until_the_load_overrules_it(card, behind):
    pair = card(queues=1)
    pair.set_mask("server", "rx-0/rps_cpus", pair.cpus[0])
    one = behind(pair)
    assert STEERS in one.log()
    clients = [pair.connect(one.port, pair.cpus[1]) for _ in range(100)]
    far, near = tuning(one)["shard_connections"]
    assert 0 < far < near
    assert tuning(one)["connections_elsewhere"] == far
    for client in clients:
        client.close()
    wait_for(lambda: tuning(one)["connections_elsewhere"] == 0, "closed connections are not counted")


def test_packets_that_move_are_counted_and_the_connection_stays(card, behind):
    pair = card()
    one = behind(pair, config='ping_interval: "50ms"\nping_max: 10000')
    client = pair.connect(one.port, pair.cpus[0])
    placed = tuning(one)["shard_connections"]
    own = 1 - placed.index(1)
    for cpu, elsewhere in (1 - own, 1), (own, 0):
        for queue in 0, 1:
            pair.set_mask("server", f"rx-{queue}/rps_cpus", pair.cpus[cpu])
        wait_for(lambda: client.ping() and tuning(one)["connections_elsewhere"] == elsewhere, lambda: tuning(one))
    assert tuning(one)["shard_connections"] == placed


@needs_polling
@pytest.mark.parametrize("profile", ["balanced", "latency"])
def test_the_kernel_polls_for_the_shard(card, behind, backend, profile):
    pair = card()
    one = behind(pair, "--io_backend", backend, "--profile", profile, "--busy_poll", "1ms",
                 "--shard_cpus", pair.cpus[1])
    assert "[INF] Busy polling: 1000us" in one.log()
    client = pair.connect(one.port, pair.cpus[0])
    with on_cpu(pair.cpus[0]):
        wait_for(lambda: all(client.ping() for _ in range(50)) and pair.polled_packets() > 20, "polled packets")
    assert one.end(seconds=30) == 0  # the control shard reaches a shard that polls


@needs_polling
def test_an_interface_that_cannot_be_polled_is_served_and_reported(card, behind, backend):
    pair = card(napi=False)
    one = behind(pair, "--io_backend", backend, "--busy_poll", "50us")
    pair.connect(one.port, pair.cpus[0]).ping()
    wait_for(lambda: "cannot busy-poll a connection (its interface has no NAPI queue)" in one.log(), one.log)
