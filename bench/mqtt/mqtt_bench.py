#!/usr/bin/env python3
"""Measures MQTT on Martlet, nats-server and Mosquitto, which take turns on new servers.

    ninja -C build martlet-server bench/mqtt-load
    bench/mqtt/mqtt_bench.py [qos0] [qos1] [memory] [reconnect] [--quick]

qos0       CPU time of a delivery, one to one and with fan-out. The server has the last CPU and the load the first.
qos1       Messages a second from 100 publishers to one subscriber, acknowledged on both sides, on one server and three.
           Martlet syncs each before its PUBACK, nats-server writes without a sync, and Mosquitto keeps it in memory.
memory     Growth of resident memory for each connected, persistent session with one QoS 1 filter, on one server.
reconnect  Such sessions lose their connections, are sent a message each, and return at once, each to another of three
           members. Mosquitto has no cluster.

Payloads have 128 bytes, and the stores are in TMPDIR. A cell has the median of the rounds and, for the peers,
Martlet's over theirs. A lost message, or any failure of Martlet, makes the exit status 1.
"""
import argparse
import contextlib
import functools
import json
import os
import pathlib
import re
import shlex
import subprocess
import sys
import time
from collections.abc import Callable, Iterator
from typing import Any, NamedTuple

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[1]))
from driver import Figures, cpu_seconds, figure_names, medians, print_header, print_row, run_rounds

from fleet import Failed, Fleet

# isort: split
from mqtt_brokers import Mosquitto, NatsBroker, find_mosquitto, is_mosquitto, nats_cluster

# isort: split
from harness import wait_for
from server_process import WrongDelivery, reference_server

MARTLET = "Martlet"
# By default Mosquitto drops what exceeds 1,000 queued messages, and leaves Nagle's algorithm on.
MOSQUITTO_SETTINGS = "max_queued_messages 0\nset_tcp_nodelay true\nlog_type error"
# By default nats-server refuses the 501st session.
REFERENCE_LIMITS = "limits { default_max_consumers: -1 }"
SETTLE_SECONDS = 1

Broker = Mosquitto | NatsBroker


class Scenario(NamedTuple):
    name: str
    measure: Callable[[list[Broker]], Figures]
    servers: int = 1
    pinned: bool = False


@contextlib.contextmanager
def start(name: str, command: list[str], scenario: Scenario) -> Iterator[list[Broker]]:
    cpus = [max(os.sched_getaffinity(0))] if scenario.pinned else None
    limits = "" if name == MARTLET else REFERENCE_LIMITS
    with contextlib.ExitStack() as stack:
        if scenario.servers == 3:
            brokers = stack.enter_context(nats_cluster(command, limits))
        elif is_mosquitto(command):
            brokers = [stack.enter_context(Mosquitto(command, MOSQUITTO_SETTINGS, cpus=cpus))]
        else:
            brokers = [stack.enter_context(NatsBroker(command, jetstream=limits, cpus=cpus))]
        # The first sessions create the streams, and bring each member up to date.
        with Fleet(range(-len(brokers), 0), ports_of(brokers)) as first:
            first.subscribe()
        yield brokers
        for broker in brokers:
            broker.kill()  # an orderly end with thousands of consumers takes long


def ports_of(brokers: list[Broker]) -> list[int]:
    return [broker.mqtt_port for broker in brokers]


def traffic(args: argparse.Namespace, qos: int, publishers: int, subscribers: int, in_flight: int,
            brokers: list[Broker]) -> Figures:
    words = [qos, publishers, subscribers, in_flight, round(args.seconds * 1000), *ports_of(brokers)]
    with subprocess.Popen([args.load, *map(str, words)], text=True,
                          stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=subprocess.PIPE) as load:
        assert load.stdout
        if qos == 0:
            os.sched_setaffinity(load.pid, [min(os.sched_getaffinity(0))])
        load.stdout.readline()
        before = cpu_seconds(brokers)
        output, errors = load.communicate("\n")
        cpu = cpu_seconds(brokers) - before
    if not output:
        raise Failed(errors.strip())
    result: dict[str, Any] = json.loads(output)
    if load.returncode:
        raise WrongDelivery(f"{result['lost']:,} messages lost, {result['unacknowledged']:,} not acknowledged")
    return {"server CPU per delivery, µs": cpu * 1e6 / result["delivered"],
            "deliveries per second": result["delivered"] / result["seconds"],
            "duplicates": result["duplicated"], "out of order": result["reordered"]}


def memory(sessions: int, brokers: list[Broker]) -> Figures:
    (broker,) = brokers
    time.sleep(SETTLE_SECONDS)
    before, cpu = broker.rss(), cpu_seconds(brokers)
    with Fleet(range(sessions), ports_of(brokers)) as fleet:
        fleet.subscribe()
        cpu = cpu_seconds(brokers) - cpu
        time.sleep(SETTLE_SECONDS)
        return {"memory per session, KiB": (broker.rss() - before) / 1024 / sessions,
                "server CPU to create one, µs": cpu * 1e6 / sessions}


def reconnect(sessions: int, brokers: list[Broker]) -> Figures:
    before = sum(broker.rss() for broker in brokers)
    with Fleet(range(sessions), ports_of(brokers)) as fleet:
        begin = time.monotonic()
        fleet.subscribe()
        creation = time.monotonic() - begin
        time.sleep(SETTLE_SECONDS)
        growth = sum(broker.rss() for broker in brokers) - before
        fleet.drop_all()
        wait_for(lambda: not any(broker.json("/varz")["connections"] for broker in brokers), "the connections end")
        fleet.publish_to_each()
        time.sleep(SETTLE_SECONDS)
        connected, served = fleet.reconnect()
        return {"until all have CONNACK, s": connected, "until all have their message, s": served,
                "refusals": fleet.refusals, "duplicates": fleet.duplicates, "creating the sessions, s": creation,
                "memory per session on each server, KiB": growth / len(brokers) / 1024 / sessions}


def scenarios(args: argparse.Namespace) -> dict[str, list[Scenario]]:
    load = functools.partial(functools.partial, traffic, args)
    return {
        "qos0": [Scenario("QoS 0, one to one", load(0, 1, 1, 0), pinned=True),
                 Scenario("QoS 0, fan-out to 100", load(0, 1, 100, 0), pinned=True)],
        "qos1": [Scenario(f"QoS 1, {in_flight} in flight each, {where}", load(1, 100, 1, in_flight), servers)
                 for servers, where in ((1, "one server"), (3, "three servers"))
                 for in_flight in ((20,) if args.quick else (1, 20))],
        "memory": [Scenario(f"{args.sessions:,} sessions, one server", functools.partial(memory, args.sessions))],
        "reconnect": [Scenario(f"{args.sessions:,} sessions reconnect, three servers",
                               functools.partial(reconnect, args.sessions), 3)],
    }


def three_digits(value: float) -> str:
    return f"{float(f'{value:.3g}'):,.10g}"


def cell(label: str, own: list[Figures], martlet: list[Figures]) -> str:
    if not any(own):
        return ""
    median, ours = medians(own)[label], medians(martlet).get(label)
    if own is martlet or ours is None or median == 0:
        return three_digits(median)
    return f"{three_digits(median)} ({three_digits(ours / median)})"


def compare(scenario: Scenario, commands: dict[str, list[str]], rounds: int) -> dict[str, Exception]:
    """Prints the rows of a scenario. Returns the failures; a broker that has failed gets no further round."""
    failures: dict[str, Exception] = {}

    def measure(name: str) -> Figures:
        if name in failures or (scenario.servers > 1 and is_mosquitto(commands[name])):
            return {}
        try:
            with start(name, commands[name], scenario) as brokers:
                return scenario.measure(brokers)
        except (Failed, WrongDelivery, AssertionError, OSError) as error:
            failures[name] = error
            return {}

    runs = dict(zip(commands, run_rounds(list(commands), rounds, measure)))
    title = scenario.name
    for label in figure_names(figures for own in runs.values() for figures in own):
        if label in ("duplicates", "out of order"):
            totals = [sum(figures.get(label, 0) for figures in runs[name]) for name in commands]
            cells = [f"{total:,}" for total in totals] if any(totals) else []
        else:
            cells = [cell(label, runs[name], runs.get(MARTLET, [])) for name in commands]
        if cells:
            print_row(title, label, *cells)
            title = ""
    if failures:
        print_row(title, "failed", *(str(failures.get(name, "")) for name in commands))
    return failures


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("parts", nargs="*", help="by default all")
    parser.add_argument("--server", default="build/martlet-server", help="Martlet's command; empty: leave it out")
    parser.add_argument("--nats-server", default=reference_server(), help="by default that of tools/install-interop")
    parser.add_argument("--mosquitto", default=find_mosquitto())
    parser.add_argument("--load", default="build/bench/mqtt-load", help="the load generator")
    parser.add_argument("--only", default="", metavar="REGEX", help="of the names of scenarios")
    parser.add_argument("--rounds", type=int, default=3)
    parser.add_argument("--seconds", type=float, default=2, help="of each run with traffic")
    parser.add_argument("--sessions", type=int, default=10_000)
    parser.add_argument("--quick", action="store_true", help="one round of 0.5 s, and 200 sessions")
    if parser.parse_args().quick:
        parser.set_defaults(rounds=1, seconds=0.5, sessions=200)
    args = parser.parse_args()
    parts = scenarios(args)
    if unknown := set(args.parts) - parts.keys():
        parser.error(f"no such part: {', '.join(sorted(unknown))}")
    given = {MARTLET: args.server, "nats-server": args.nats_server, "Mosquitto": args.mosquitto}
    commands = {name: shlex.split(command) for name, command in given.items() if command}
    print_header("Scenario", "Figure", *commands)
    status = 0
    for part in args.parts or parts:
        for scenario in (one for one in parts[part] if re.search(args.only, one.name)):
            failures = compare(scenario, commands, args.rounds)
            if MARTLET in failures or any(isinstance(error, WrongDelivery) for error in failures.values()):
                status = 1
    return status


if __name__ == "__main__":
    sys.exit(main())
