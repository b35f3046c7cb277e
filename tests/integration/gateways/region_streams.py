"""A raw JetStream client for superclusters. A region's name is its domain."""
import base64
import itertools
import json
import os
import secrets
import select
import subprocess
import time

from account_user import User
from harness import PATIENCE_SECONDS, wait_for
from superclusters import STORE, tenants

UNAVAILABLE = 10008


def with_streams(jetstream="", more="", users=""):
    """For the top of one server's configuration. `users` are in account B."""
    return (f"{tenants(users, A='jetstream: enabled', B='jetstream: enabled')}\n"
            f"{STORE.removesuffix('}')}\n{jetstream}}}\n{more}")


def origin(region, stream, **more):
    return {"name": stream, "external": {"api": f"$JS.{region}.API"}, **more}


def status_of(message):
    return message.headers[9:12].strip()


class Visitor(User):
    """Uses the JetStream of `domain`, or that of the plain API. Messages that are no answers wait for next()."""

    def __init__(self, server, domain=None, user="a"):
        super().__init__(server, user)
        self.prefix = f"$JS.{domain}.API." if domain else "$JS.API."
        self.inbox, self.numbers = f"_INBOX.{secrets.token_hex(6)}.", itertools.count()
        self.subscribe(self.inbox + "*", "answers")

    def ready(self):
        self.api("INFO")
        return self

    def ask(self, subject, body=b"", headers=None, seconds=None):
        """The first answer; with `seconds` None if there is none by then."""
        reply = self.inbox + str(next(self.numbers))
        self.publish(subject, json.dumps(body).encode() if isinstance(body, dict) else body, reply, headers)
        deadline = seconds and time.monotonic() + seconds
        while True:
            if deadline and not self.buffer and not select.select([self.sock], [], [],
                                                                  max(deadline - time.monotonic(), 0))[0]:
                return None
            # A delivery has the subject of its stream.
            if self.read() in ("MSG", "HMSG") and self.messages[-1].sid == "answers":
                answer = self.messages.pop()
                if answer.subject == reply or not answer.subject.startswith(self.inbox):
                    return answer

    def insist(self, subject, body=b"", headers=None):
        """Repeats the request while interest is on its way or a leader is missing."""
        last = [None]

        def answered():
            answer = last[0] = self.ask(subject, body, headers, seconds=3)
            if answer and status_of(answer) != "503" and b'"err_code":%d' % UNAVAILABLE not in answer.body:
                return answer
            return None

        return wait_for(answered, lambda: f"an answer to {subject}: {last[0]}")

    def try_api(self, operation, **fields):
        return json.loads(self.insist(self.prefix + operation, fields or b"").body)

    def api(self, operation, **fields):
        answer = self.try_api(operation, **fields)
        assert "error" not in answer, (operation, answer)
        return answer

    def add_stream(self, name, *subjects, **config):
        return self.api("STREAM.CREATE." + name, name=name, subjects=list(subjects), **config)

    def add_consumer(self, stream, name, **config):
        return self.api(f"CONSUMER.CREATE.{stream}.{name}", stream_name=stream,
                        config={"durable_name": name, "ack_policy": "explicit", **config})

    def put(self, subject, body=b"x"):
        ack = json.loads(self.insist(subject, body, {"Nats-Msg-Id": secrets.token_hex(8)}).body)
        assert "error" not in ack, (subject, ack)
        return ack

    def fill(self, subject, count, size=1):
        self.put(subject, b"x" * size)
        for _ in range(count - 2):
            self.publish(subject, b"x" * size)
        return self.put(subject, b"x" * size)["seq"]

    def pull(self, stream, consumer):
        return self.insist(f"{self.prefix}CONSUMER.MSG.NEXT.{stream}.{consumer}", {"batch": 1})

    def about(self, stream):
        return self.api("STREAM.INFO." + stream)

    def count(self, stream):
        return self.about(stream)["state"]["messages"]

    def wait_for_count(self, stream, count, more_seconds=0):
        wait_for(lambda: self.count(stream) == count, lambda: f"{count} messages: {self.about(stream)}",
                 PATIENCE_SECONDS + more_seconds)

    def body(self, stream, sequence):
        return base64.b64decode(self.api("STREAM.MSG.GET." + stream, seq=sequence)["message"]["data"])

    def names(self):
        return self.api("STREAM.NAMES")["streams"] or []

    def progress(self, stream, consumer):
        """Deliveries, the ack floor in the stream, and pending acks."""
        info = self.api(f"CONSUMER.INFO.{stream}.{consumer}")
        return info["delivered"]["consumer_seq"], info["ack_floor"]["stream_seq"], info["num_ack_pending"]


def start(stage, mix, top=lambda region: with_streams(), **settings):
    """Returns when each server reaches the JetStream of each region."""
    world = stage.supercluster(mix, each=lambda name: {"top": top(name[:-1])}, **settings)
    for server in world.servers:
        for members in world.regions:
            if "store_dir" in members[0].top and (is_martlet(server) or is_martlet(members[0])):
                with Visitor(server, members[0].region) as client:
                    client.ready()
    return world


def is_martlet(server):
    return "nats-server" not in os.path.basename(server.command[0])


def only_in(*regions):
    return lambda region: with_streams() if region in regions else tenants(A="jetstream: enabled",
                                                                           B="jetstream: enabled")


def sharing(more="", users=""):
    """For start(): one JetStream, in which south has no store."""
    return lambda region: only_in()(region) if region == "south" else with_streams("scope: supercluster", more, users)


def shared_subjects(server):
    return [one["text"] for one in server.json("/diagz")["diagnoses"] if one["kind"] == "shared_subject"]


def namesake_buckets(server):
    return [one for one in server.json("/diagz")["diagnoses"] if one["kind"] == "same_bucket_name"]


def migrate(martlet, source, target, *flags):
    """Returns the exit status and all that the command prints."""
    done = subprocess.run([*martlet, "jetstream", "migrate", "--from", f"a:p@127.0.0.1:{source.port}", "-s",
                           f"a:p@127.0.0.1:{target.port}", "--timeout", "30s", "--quiet", "50ms", *flags],
                          stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, timeout=120, check=False)
    return done.returncode, done.stdout
