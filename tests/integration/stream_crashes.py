#!/usr/bin/env python3
"""Ends a server with streams again and again, and checks what it had promised.

    stream_crashes.py --server build/martlet-server [--seconds 3600] [--forget build/tests/integration/forgetful-disk]

Every second or so the server is killed. With --forget its files are in a file system that then forgets what was not
synced, as a machine does that loses its power; that needs /dev/fuse. With --stream-shards there are as many
streams as shards. The rules:

- What was acknowledged is in the stream, once, under the sequence number that was told.
- A number never stands for another message, nor does one vanish that a consumer has seen.
- The messages of one publisher keep their order.
- A message whose acknowledgement was confirmed is not delivered again; any other one is.
"""
import argparse
import collections
import os
import random
import shutil
import subprocess
import sys
import tempfile
import threading
import time

from harness import PATIENCE_SECONDS, Server, expect_delivery, free_port, wait_for
from server_process import WrongDelivery, fatal
from test_jetstream import Asker

import store_variation  # isort: skip  (found by harness)

GONE = (EOFError, ConnectionError, TimeoutError, AssertionError)
PUBLISHERS = 3
ROUND_SECONDS = 30  # then all is read again, and a new stream begins
# What is under way at a crash is what counts: publishers go at full speed for so long before it, and slowly otherwise.
RUSH_SECONDS = 0.3


Message = collections.namedtuple("Message", "sid reply status text")


def next_message(client):
    """The next one for any subscription. `status` is that of a header block, or None."""
    while True:
        words = client.line().split(b" ")
        if words[0] not in (b"MSG", b"HMSG"):
            continue
        header_bytes = int(words[-2]) if words[0] == b"HMSG" else 0
        data = client.take(int(words[-1]) + 2)
        sizes = 2 if header_bytes else 1
        return Message(int(words[2]), words[3] if len(words) == 4 + sizes else None,
                       data[:header_bytes].split(b"\r\n")[0][9:] if header_bytes else None,
                       data[header_bytes:-2].decode())


class Worker(threading.Thread):
    """Does its work on a new connection for as long as the old one ends."""

    def __init__(self, port):
        super().__init__(daemon=True)
        self.port, self.running, self.failure = port, True, None
        self.start()

    def run(self):
        try:
            while self.running:
                try:
                    with Asker(self.port, answers=b"of.%d" % id(self)) as client:
                        while self.running:
                            self.work(client)
                except GONE:
                    time.sleep(0.005)
        except Exception as error:  # told by stop()
            self.failure = error

    def stop(self):
        self.running = False
        self.join(PATIENCE_SECONDS * 2)
        expect_delivery(not self.is_alive(), "a client hangs")
        if self.failure:
            raise self.failure


class Publisher(Worker):
    """Numbered messages, some at a time; notes the sequence numbers of those that are acknowledged."""

    def __init__(self, port, stream, name, rush):
        self.stream, self.rush = stream.encode(), rush
        self.name_of_it, self.sent, self.acknowledged = name, 0, {}
        super().__init__(port)

    def work(self, client):
        self.rush.wait(0.2)
        batch = range(self.sent, self.sent + random.choice((1, 10, 60)))
        self.sent = batch.stop
        texts = [f"{self.name_of_it} {number} " + "x" * random.choice((0, 100, 3000)) for number in batch]
        client.send(b"".join(b"PUB %b.%d %b %d\r\n%b\r\n"
                             % (self.stream, self.name_of_it, client.answers, len(text), text.encode())
                             for text in texts))
        for text in texts:
            answer = client.answer()
            if answer is None or "seq" not in answer:
                return time.sleep(0.01)
            known = self.acknowledged.setdefault(answer["seq"], text)
            expect_delivery(known == text, f"{answer['seq']} was told for two messages")


class Consumer(Worker):
    """Acknowledges most messages, and asks for a confirmation."""

    def __init__(self, port, stream):
        self.stream = stream.encode()
        self.seen, self.asked, self.confirmed = {}, set(), set()
        super().__init__(port)

    def work(self, client):
        client.send(b'SUB worked.%b 2\r\nPUB $JS.API.CONSUMER.MSG.NEXT.%b.c worked.%b 34\r\n'
                    b'{"batch":50,"expires":200000000  }\r\n' % ((self.stream,) * 3))
        unconfirmed = collections.deque()
        left = 50
        while left > 0 or unconfirmed:
            message = next_message(client)
            if message.sid == 1:
                self.confirmed.add(unconfirmed.popleft())
                continue
            if message.status is not None:  # 404 or 408: no more
                left = 0
                continue
            left -= 1
            sequence = int(message.reply.split(b".")[5])
            expect_delivery(sequence not in self.confirmed, f"{sequence} comes again after a confirmation")
            known = self.seen.setdefault(sequence, message.text)
            expect_delivery(known == message.text, f"{sequence} was {known[:20]!r}, now it is {message.text[:20]!r}")
            if random.random() < 0.9:
                client.send(b"PUB %b %b 4\r\n+ACK\r\n" % (message.reply, client.answers))
                unconfirmed.append(sequence)
                self.asked.add(sequence)
        client.send(b"UNSUB 2\r\n")


def read_all(port, stream):
    """All messages of the stream: sequence to text."""
    messages = {}
    with Asker(port) as client:
        state = client.ask(f"$JS.API.STREAM.INFO.{stream}")["state"]
        client.ask(f"$JS.API.CONSUMER.CREATE.{stream}.all",
                   {"stream_name": stream, "config": {"name": "all", "ack_policy": "none"}})
        client.send(b"SUB pulled 2\r\n")
        while len(messages) < state["messages"]:
            client.send(b'PUB $JS.API.CONSUMER.MSG.NEXT.%b.all pulled 29\r\n{"batch":500,"no_wait":true }\r\n'
                        % stream.encode())
            for _ in range(min(500, state["messages"] - len(messages))):
                message = next_message(client)
                expect_delivery(message.status is None, f"{message.status} after {len(messages)} messages")
                messages[int(message.reply.split(b".")[5])] = message.text
    return messages


def check(publishers, consumer, messages):
    for publisher in publishers:
        for sequence, text in publisher.acknowledged.items():
            expect_delivery(messages.get(sequence) == text,
                            f"{sequence} was acknowledged as {text[:20]!r} and is {str(messages.get(sequence))[:20]!r}")
    for sequence, text in consumer.seen.items():
        expect_delivery(messages.get(sequence) == text, f"{sequence} was seen as {text[:20]!r} and is not that any more")
    last = collections.defaultdict(lambda: -1)
    for _, text in sorted(messages.items()):
        name, number = text.split(" ")[:2]
        expect_delivery(last[name] < int(number), f"publisher {name}: {number} comes after {last[name]}")
        last[name] = int(number)


class Stream:
    """A stream with its clients, from its creation to its end."""

    def __init__(self, port, name, publishers, rush):
        self.port, self.name = port, name
        with Asker(port) as client:
            client.make_stream(name)
            assert "name" in client.ask(f"$JS.API.CONSUMER.CREATE.{name}.c", {"stream_name": name, "config": {
                "durable_name": "c", "ack_policy": "explicit", "ack_wait": 10**9, "max_ack_pending": 5000}})
        self.publishers = [Publisher(port, name, number, rush) for number in range(publishers)]
        self.consumer = Consumer(port, name)

    def all_done(self):
        with Asker(self.port) as client:
            info = client.ask(f"$JS.API.CONSUMER.INFO.{self.name}.c")
            return self.consumer.failure or info["num_pending"] + info["num_ack_pending"] == 0

    def check_and_delete(self):
        messages = read_all(self.port, self.name)
        wait_for(self.all_done, "the delivery of all messages", 4 * PATIENCE_SECONDS)
        self.consumer.stop()
        # An acknowledgement may have been stored whose confirmation was lost.
        missing = messages.keys() - self.consumer.asked
        expect_delivery(not missing, f"{len(missing)} messages were never delivered, {sorted(missing)[:5]}")
        check(self.publishers, self.consumer, messages)
        with Asker(self.port) as client:
            assert client.ask(f"$JS.API.STREAM.DELETE.{self.name}")["success"]


def play_round(server, cut_power, seconds, full, reshard):
    """Returns the numbers of crashes and of acknowledged messages."""
    rush = threading.Event()
    shards = store_variation.stream_shards()
    streams = [Stream(server.port, f"S{number}", max(1, PUBLISHERS // shards), rush) for number in range(shards)]
    publishers = [publisher for stream in streams for publisher in stream.publishers]
    crashes, end = 0, time.monotonic() + seconds
    while time.monotonic() < end:
        life = random.uniform(0.1, 1.9)
        calm = 0 if full else max(0, life - RUSH_SECONDS)
        time.sleep(calm)
        rush.set()
        time.sleep(life - calm)
        server.kill()
        rush.clear()
        cut_power()
        if reshard:
            server.configure(f"jetstream {{ shards: {random.randint(1, shards)} }}")
        server.start()
        crashes += 1
    for publisher in publishers:
        publisher.stop()
    for stream in streams:
        stream.check_and_delete()
    return crashes, sum(len(publisher.acknowledged) for publisher in publishers)


class Forgetful:
    """Mounted for as long as it is used."""

    def __init__(self, program, where):
        self.where = where
        self.process = subprocess.Popen([program, where, "-f"])
        wait_for(lambda: os.path.ismount(where), "the forgetful disk")

    def cut_power(self):
        with open(os.path.join(self.where, ".power-cut"), "wb"):
            pass

    def end(self):
        subprocess.run(["fusermount3", "-u", "-z", self.where], check=False)
        self.process.terminate()  # a mount namespace that another test has made meanwhile keeps the mount alive
        self.process.wait(PATIENCE_SECONDS)


def main():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--server", required=True)
    parser.add_argument("--seconds", type=float, default=20)
    parser.add_argument("--forget", metavar="PROGRAM", help="forgetful-disk: power cuts instead of kills")
    parser.add_argument("--full", action="store_true", help="publish at full speed all the time")
    parser.add_argument("--seed", type=int, default=random.randrange(10**6), help="of the moments, as far as they repeat")
    parser.add_argument("--reshard", action="store_true", help="restart with 1 to --stream-shards shards, at random")
    store_variation.add_options(parser.add_argument)
    args = parser.parse_args()
    store_variation.choose(args.stream_shards, args.store_key)
    if args.forget and not (os.access("/dev/fuse", os.W_OK) and shutil.which("fusermount3")):
        print("power cuts need /dev/fuse and fusermount3")
        return 77
    random.seed(args.seed)
    with tempfile.TemporaryDirectory(prefix="martlet-crashes-") as directory:
        disk = Forgetful(args.forget, directory) if args.forget else None
        server = Server(args.server.split(), ["-js", "-sd", os.path.join(directory, "js")], port=free_port())
        try:
            crashes = acknowledged = 0
            end = time.monotonic() + args.seconds
            while time.monotonic() < end:
                done = play_round(server, disk.cut_power if disk else lambda: None,
                                  min(ROUND_SECONDS, end - time.monotonic()), args.full, args.reshard)
                crashes, acknowledged = crashes + done[0], acknowledged + done[1]
                print(f"ok    {crashes} {'power cuts' if disk else 'kills'}, {acknowledged} acknowledged, all there",
                      flush=True)
        except BaseException as error:
            if isinstance(error, WrongDelivery):
                fatal(str(error))
            print(f"seed {args.seed}\n{server.log()[-3000:]}")
            raise
        finally:
            server.stop()
            if disk:
                disk.end()
    print("1 passed, 0 failed, 0 skipped")
    return 0


if __name__ == "__main__":
    sys.exit(main())
