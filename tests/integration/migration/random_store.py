"""Fills the streams of a server from a seed, and reads back what a migration must preserve."""
import itertools
import json
import os
import random
import subprocess

import pytest

from harness import STRICT, reference_servers, wait_for

RELEASES = dict(zip(("2.9", "2.15", "2.10"), reference_servers(), strict=True))
HOUR_NS = 3600 * 10**9
SMALL_BLOCKS = {"max_bytes": 120_000}  # nats-server then uses blocks of 32 kB
KEYS = 6
INBOXES = itertools.count()


def program(release):
    if not os.path.exists(RELEASES[release]):
        (pytest.fail if STRICT else pytest.skip)(f"nats-server {release} is not installed")
    return [RELEASES[release]]


def store_dir(server):
    return os.path.join(server.dir, "js")


def run_import(martlet, *arguments):
    return subprocess.run([*martlet, "jetstream", "import", *arguments], check=False, timeout=120,
                          capture_output=True, text=True)


def api(client, subject, body=b""):
    response = client.ask("$JS.API." + subject, body)
    assert response and "error" not in response, (subject, response)
    return response


def ask_all(client, subject, bodies):
    """Each request has its own inbox, because one that meets a change of leader may be answered twice."""
    inbox = b"inbox%d" % next(INBOXES)
    client.send(b"SUB %b.* inbox\r\n" % inbox)
    for number, body in enumerate(bodies):
        client.send(b"PUB $JS.API.%b %b.%d %d\r\n%b\r\n" % (subject.encode(), inbox, number, len(body), body))
    answers = {}
    while len(answers) < len(bodies):
        head = client.line().split(b" ")
        assert head[0] == b"MSG" and head[1].startswith(inbox + b"."), head
        answers[int(head[1].rpartition(b".")[2])] = json.loads(client.line())
    client.send(b"UNSUB inbox\r\n")
    client.ping()
    return [answers[number] for number in range(len(bodies))]


def read_messages(client, stream):
    """The last sequence, and the messages by sequence."""
    (info,) = ask_all(client, "STREAM.INFO." + stream, [b""])
    assert "state" in info, (stream, info)
    state = info["state"]
    gets = [b'{"seq":%d}' % sequence for sequence in range(max(state["first_seq"], 1), state["last_seq"] + 1)]
    found = [answer.get("message") for answer in ask_all(client, "STREAM.MSG.GET." + stream, gets)]
    return state["last_seq"], {message["seq"]: message for message in found if message}


def pull(client, stream, consumer, count, expires):
    """The ack subjects of up to `count` deliveries, by sequence."""
    replies = {}
    for _ in range(count):
        client.publish(f"$JS.API.CONSUMER.MSG.NEXT.{stream}.{consumer}".encode(),
                       b'{"batch":1,"no_wait":true%b}' % (b',"expires":50000000' if expires else b""))
        reply = client.read()[0]
        if not reply:
            break
        replies[int(reply.split(".")[-4])] = reply
    return replies


def acknowledge(client, reply, body=b"+ACK"):
    client.publish(reply.encode(), body)
    client.read()


class RandomStore:
    """Streams of every kind, with consumers in the middle of their work."""

    def __init__(self, release, seed, replicas=1):
        self.random = random.Random(seed)
        self.replicas = replicas
        self.expires = release == "2.9"  # it leaves some no_wait requests unanswered
        self.erases_compressed = release != "2.10"  # it overwrites the record at its uncompressed offset
        pick = self.random.choice
        self.streams = {
            'LOG"é': {"allow_rollup_hdrs": True},
            "CAPPED": {"max_msgs": pick([15, 60]), "max_msgs_per_subject": pick([-1, 4]), **SMALL_BLOCKS},
            "KV_B": {"max_msgs_per_subject": pick([1, 2, 5]), "discard": "new", "deny_delete": True,
                     "allow_rollup_hdrs": True, **pick([{}, SMALL_BLOCKS])},
            "JOBS": {"retention": "workqueue", **pick([{}, SMALL_BLOCKS])},
            "EVENTS": {"retention": "interest", **pick([{}, SMALL_BLOCKS])},
        }
        if release != "2.9":
            self.streams["ZIP"] = {"compression": "s2", **SMALL_BLOCKS}
        if release == "2.15":
            self.streams["TTL"] = {"allow_msg_ttl": True}
        self.filters = {('LOG"é', 'c"1'): "", ("JOBS", "worker"): "", ("EVENTS", "all"): "",
                        ("EVENTS", "one"): "EVENTS.1"}
        self.last = dict.fromkeys(self.streams, 0)

    def create(self, client):
        for name, options in self.streams.items():
            api(client, "STREAM.CREATE." + name,
                {"name": name, "subjects": [name + ".*"], "num_replicas": self.replicas, **options})
        for (stream, name), subject in self.filters.items():
            api(client, f"CONSUMER.DURABLE.CREATE.{stream}.{name}", {"stream_name": stream, "config": {
                "durable_name": name, "ack_policy": "explicit", "ack_wait": HOUR_NS, "filter_subject": subject,
                "num_replicas": self.replicas}})

    def change(self, client, steps):
        for stream in reversed(self.streams):  # TTLs run out while the others are filled
            for _ in range(steps):
                action, = self.random.choices([self._put, self._delete, self._purge, self._consume], [80, 7, 3, 10])
                action(client, stream)
        if "TTL" in self.streams:
            wait_for(lambda: not api(client, "STREAM.INFO.TTL", {"subjects_filter": "TTL.0"})["state"].get("subjects"),
                     "the expiry of TTL.0")

    def _put(self, client, stream):
        key = min(self.random.randrange(KEYS), self.random.randrange(KEYS))  # some keys change rarely
        headers = self.random.choice([b"", b"Note: text\r\n"])
        if stream == "TTL" and key < 2:
            headers = b"Nats-TTL: 1h\r\n" if key else b"Nats-TTL: 1s\r\n"
        elif self.streams[stream].get("allow_rollup_hdrs") and self.random.random() < 0.06:
            headers = b"Nats-Rollup: %b\r\n" % self.random.choice([b"sub"] * 9 + [b"all"])
        client.publish(f"{stream}.{key}".encode(), self.random.randbytes(self.random.randrange(200)) * 8, headers)
        ack = client.read()[2]
        assert b'"error"' not in ack, ack
        self.last[stream] += 1

    def _delete(self, client, stream):
        """It may have been removed already, and a bucket refuses."""
        sequence = max(self.last[stream] - self.random.choice([0, 1, 3, 10, 40]), 1)
        no_erase = self.random.random() < 0.7 or (stream == "ZIP" and not self.erases_compressed)
        client.ask("$JS.API.STREAM.MSG.DELETE." + stream, {"seq": sequence, "no_erase": no_erase})

    def _purge(self, client, stream):
        subject = f"{stream}.{self.random.randrange(KEYS)}"
        api(client, "STREAM.PURGE." + stream, self.random.choice(
            [{"filter": subject}] * 4 + [{"filter": subject, "keep": 1}, {"keep": 20},
                                         {"seq": max(self.last[stream] - 30, 1)}, b""]))

    def _consume(self, client, stream):
        for consumer in (one for one in self.filters if one[0] == stream):
            replies = pull(client, *consumer, self.random.randrange(1, 9), self.expires)
            for reply in replies.values():
                if self.random.random() < 0.7:
                    acknowledge(client, reply)
            if replies and self.random.random() < 0.5:
                for reply in pull(client, *consumer, 1, self.expires).values():
                    acknowledge(client, reply, b"-NAK")
                    pull(client, *consumer, 1, self.expires)

    def messages(self, client):
        return {stream: read_messages(client, stream) for stream in self.streams}

    def remaining_work(self, client):
        """For each consumer, the sequences that it still delivers, each with its number of deliveries. Uses them up."""
        work = {}
        for stream, name in self.filters:
            # A NAK makes a pending message due, and has no effect on any other.
            info = api(client, f"CONSUMER.INFO.{stream}.{name}")
            for sequence in sorted(read_messages(client, stream)[1]):
                if sequence <= info["delivered"]["stream_seq"]:
                    acknowledge(client, f"$JS.ACK.{stream}.{name}.1.{sequence}.{info['delivered']['consumer_seq']}.0.0",
                                b"-NAK")
            replies = pull(client, stream, name, 10_000, self.expires)
            work[stream, name] = {sequence: int(reply.split(".")[-5]) for sequence, reply in replies.items()}
        return work
