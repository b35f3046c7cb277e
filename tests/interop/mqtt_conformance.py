#!/usr/bin/env python3
"""Runs the MQTT conformance tests of other projects against a broker, and prints those that do not pass.

    tests/interop/mqtt_conformance.py bytes COPY --server build/martlet-server    a clone of eclipse-mosquitto/mosquitto
    tests/interop/mqtt_conformance.py paho COPY --server mosquitto                of eclipse-paho/paho.mqtt.testing

The byte-level cases expect Mosquitto's own bytes. The properties of a successful CONNACK are settings, and ignored.

    same          all other bytes are those of the case
    equivalent    they differ where the standard leaves a choice: the long form of an acknowledgement, a reason string,
                  0x10 (no subscribers) or 0x92 (unknown id) for 0, or the order of a delivery and an acknowledgement
    other reason  the connection is closed as expected, but the reason code is another, missing or added
    failed        anything else

The exit status is 1 if a test failed.
"""
import argparse
import ast
import collections
import concurrent.futures
import contextlib
import json
import pathlib
import re
import shlex
import socket
import subprocess
import sys

import mqtt_packets as mqtt
from mqtt_brokers import Mosquitto, NatsBroker, is_mosquitto

SAME, EQUIVALENT, OTHER_REASON, FAILED = VERDICTS = ("same", "equivalent", "other reason", "failed")
ANSWER_SECONDS = 2
NUMBER_BYTES = {"i": 1, "H": 2, "k": 2, "m": 2, "s": 2, "L": 4}
PAHO_SECONDS = 60
PAHO_AT_ONCE = 6  # its tests mostly sleep
# Paho's programs take no name of a test, and pass their own options on to unittest.
PAHO_LAUNCHER = """
import functools, runpy, sys, unittest
program, port, test = sys.argv[1:]
sys.argv = [program, "--hostname", "127.0.0.1", "-p", port]
unittest.main = functools.partial(unittest.main, argv=[program, "Test." + test])
runpy.run_path(program, run_name="__main__")
"""
PAHO_PERMISSIONS = """
no_auth_user: paho
authorization { users: [{ user: paho, password: paho, permissions: { subscribe: { deny: test.nosubscribe } } }] }
"""


def start(command, nats_settings=""):
    return Mosquitto(command) if is_mosquitto(command) else NatsBroker(command, nats_settings)


def encode(notation):
    """The bytes of a case: quoted text, decimal numbers after a letter for their width, and hex."""
    def piece(word):
        if word[0] == "'":
            return word[1:-1].encode()
        if word[0] in NUMBER_BYTES:
            return int(word[1:]).to_bytes(NUMBER_BYTES[word[0]])
        return mqtt.varint(int(word[1:])) if word[0] in "rv" else bytes.fromhex(word)

    return b"".join(map(piece, re.findall(r"'[^']*'|\S+", notation)))


def is_refusal(packet):
    first, body = packet
    return first >> 4 == mqtt.DISCONNECT or (first >> 4 == mqtt.CONNACK and any(body[1:2]))


def without_settings(packet):
    first, body = packet
    return (first, body[:2]) if first >> 4 == mqtt.CONNACK and not is_refusal(packet) else packet


def meaning(packet):
    first, body = packet
    if first >> 4 in (mqtt.PUBACK, mqtt.PUBREC, mqtt.PUBREL, mqtt.PUBCOMP):
        return first, body[:2] + body[2:3].strip(b"\x00\x10\x92")
    return first, body[:{mqtt.CONNACK: 2, mqtt.DISCONNECT: 1}.get(first >> 4)]


def show(packets):
    return " ".join(mqtt.packet(*one).hex() for one in packets) or "nothing"


class Mismatch(Exception):
    pass


class Conversation:
    """One connection. `verdict` is the worst so far, and `remark` its cause."""

    def __init__(self, port):
        self.port = port
        self.socket = socket.create_connection(("127.0.0.1", port), ANSWER_SECONDS)
        self.socket.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        self.packets, self.partial, self.closed = [], b"", False
        self.verdict, self.remark = SAME, ""

    def note(self, verdict, remark):
        if VERDICTS.index(verdict) > VERDICTS.index(self.verdict):
            self.verdict, self.remark = verdict, remark

    def read(self, count):
        """Fewer if the broker closes the connection or stays silent."""
        while len(self.packets) < count and not self.closed:
            try:
                data = self.socket.recv(65536)
            except TimeoutError:
                break
            except ConnectionError:
                data = b""
            self.closed = not data
            complete, self.partial = mqtt.split(self.partial + data)
            self.packets += complete
        taken, self.packets = self.packets[:count], self.packets[count:]
        return taken

    def expect(self, data):
        wanted = [without_settings(one) for one in mqtt.split(data)[0]]
        got = [without_settings(one) for one in self.read(len(wanted))]
        remark = f"expected {show(wanted)}, got {show(got)}" + (" and a close" if self.closed else "")
        if got == wanted:
            return
        if sorted(map(meaning, got)) == sorted(map(meaning, wanted)):
            self.note(EQUIVALENT, remark)
        elif all(map(is_refusal, wanted + got)) and (got or self.closed):
            self.note(OTHER_REASON, remark)
        else:
            raise Mismatch(remark)

    def ask(self, question, answer):
        self.socket.sendall(question)
        self.expect(answer)

    def log_in(self, client_id, version):
        self.ask(mqtt.connect(client_id, version), mqtt.packet(0x20, b"\0\0"))

    def expect_close(self):
        rest = self.read(2)
        if not self.closed or not all(map(is_refusal, rest)):
            raise Mismatch(f"expected a close, got {show(rest)}")
        if rest:
            self.note(OTHER_REASON, f"expected only a close, got {show(rest)} before it")

    def publish_from_another_client(self, step):
        other = Conversation(self.port)
        with other.socket:
            other.log_in("another", 4)
            message = mqtt.publish(step["topic"], step["payload"].encode(), step["qos"])
            other.ask(message, {0: b"", 1: b"\x40\2\0\1", 2: b"\x50\2\0\1"}[step["qos"]])
            if step["qos"] == 2:
                other.ask(b"\x62\2\0\1", b"\x70\2\0\1")

    def play(self, case):
        if case["connect"]:
            self.log_in(case["name"], case["ver"])
        awaited = b""
        for step in case["msgs"]:
            if step["type"] == "recv":
                awaited += encode(step["payload"])
                continue
            self.expect(awaited)
            awaited = b""
            if step["type"] == "send":
                self.socket.sendall(encode(step["payload"]))
            elif step["type"] == "external_publish":
                self.publish_from_another_client(step)
            else:
                raise NotImplementedError(f"{case['name']}: a step of the type {step['type']}")
        self.expect(awaited)
        if case["expect_disconnect"]:
            self.expect_close()
        else:
            self.ask(b"\xc0\0", b"\xd0\0")


def cases_of(file):
    for group in json.loads(file.read_text()):
        for test in [] if group.get("disable") else group["tests"]:
            name = " ".join(f"{group['group']}: {test['name']}".split())
            yield {"ver": 4, "connect": True, "expect_disconnect": True, **group, **test, "name": name}


def run_byte_cases(args):
    """Some cases of a file build on each other. A failed one may leave state behind, so the next has a new broker."""
    for file in sorted((args.copy / "test/broker/data").glob("*.json")):
        with contextlib.ExitStack() as brokers:
            broker = brokers.enter_context(start(args.server))
            for case in cases_of(file):
                if not re.search(args.only, case["name"]):
                    continue
                conversation = Conversation(broker.mqtt_port)
                with conversation.socket:
                    try:
                        conversation.play(case)
                    except (Mismatch, ConnectionError) as error:
                        conversation.note(FAILED, str(error))
                version = {3: "3.1", 4: "3.1.1", 5: "5"}[case["ver"]]
                yield version, case["name"], conversation.verdict, conversation.remark
                if conversation.verdict == FAILED:
                    brokers.close()
                    broker = brokers.enter_context(start(args.server))


def run_paho_test(command, program, test):
    with start(command, PAHO_PERMISSIONS) as broker:
        try:
            done = subprocess.run([sys.executable, "-c", PAHO_LAUNCHER, program.name, str(broker.mqtt_port), test],
                                  cwd=program.parent, capture_output=True, text=True, timeout=PAHO_SECONDS, check=False)
        except subprocess.TimeoutExpired:
            return FAILED, f"no end within {PAHO_SECONDS} s"
    # One test prints the exception that it caught, and passes all the same.
    errors = re.findall(rf'line (\d+), in {test}\n(?: .*\n)*(.*)', done.stderr)
    if errors:
        return FAILED, "line {}: {:.200}".format(*errors[0])
    return (FAILED, done.stderr[-300:]) if done.returncode else ("passed", "")


def run_paho_tests(args):
    """Each test has a new broker."""
    with concurrent.futures.ThreadPoolExecutor(PAHO_AT_ONCE) as pool:
        runs = []
        for version, file in {"3.1.1": "client_test.py", "5": "client_test5.py"}.items():
            program = args.copy / "interoperability" / file
            (suite,) = (node for node in ast.parse(program.read_text()).body if getattr(node, "name", "") == "Test")
            for test in (node.name for node in suite.body if "test" in getattr(node, "name", "")):
                if re.search(args.only, name := f"{file}: {test}"):
                    runs.append((version, name, pool.submit(run_paho_test, args.server, program, test)))
        for version, name, run in runs:
            yield version, name, *run.result()


def main():
    suites = {"bytes": run_byte_cases, "paho": run_paho_tests}
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("suite", choices=suites)
    parser.add_argument("copy", type=pathlib.Path, help="the folder of that repository")
    parser.add_argument("--server", type=shlex.split, default="build/martlet-server",
                        help="the command of Martlet, nats-server or mosquitto")
    parser.add_argument("--only", default="", metavar="REGEX", help="of the names of tests")
    parser.add_argument("--verbose", action="store_true", help="also list the equivalent answers")
    args = parser.parse_args()
    counts = collections.defaultdict(collections.Counter)
    for version, name, verdict, remark in suites[args.suite](args):
        counts[version][verdict] += 1
        if verdict in (FAILED, OTHER_REASON) or (args.verbose and remark):
            print(f"{verdict:12}  {name}: {remark}", flush=True)
    for version, count in sorted(counts.items()):
        print(f"MQTT {version}: {count.total()} tests, " + ", ".join(f"{n} {word}" for word, n in count.most_common()))
    if not counts:
        sys.exit(f"no tests found in {args.copy}")
    return int(any(count[FAILED] for count in counts.values()))


if __name__ == "__main__":
    sys.exit(main())
