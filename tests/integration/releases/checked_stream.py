"""A stream with a publisher and two consumers, all of whose results are known in advance."""
import collections
import contextlib

from harness import expect_delivery, wait_for
from roaming_client import NO_LEADER, SECOND_NS, Unanswered, error_code, persist
from stream_traffic import repeated

# How far the publisher may be ahead of the consumer.
WINDOW = 20
PROGRESS = 10


def body(number):
    """Sometimes larger than a TLS record and the buffers of a connection."""
    return b"%d " % number + bytes([ord("a") + number % 26]) * (number * 37 % 200 if number % 50 else 100_000)


class CheckedStream:
    """Message N has to be stored as sequence N, and consumer `busy` has to get it right after N - 1.

    Requests in flight are lost when a connection closes or a leader changes, so the clients repeat them, as the manual
    tells applications to. `repeats` counts that for publishes and pulls.
    """

    def __init__(self, name, admin, publisher, reader, **config):
        self.name, self.admin, self.publisher, self.reader = name, admin, publisher, reader
        self.stored = self.consumed = 0
        self.repeats = collections.Counter()
        admin.add_stream(name, **config)
        # A delivery that is lost with its connection comes again after a second, and before any later message.
        admin.add_consumer(name, "busy", max_ack_pending=1, ack_wait=SECOND_NS)
        admin.add_consumer(name, "idle")
        for _ in range(4):
            self.publish()
        first, self.pending, third = admin.pull(name, "idle", 3)
        admin.ack(first, third)

    def until_answered(self, kind, attempt):
        def counted():
            try:
                return attempt()
            except Unanswered as why:
                self.repeats[kind] += 1
                raise Unanswered(f"{self}: {kind}: {why}") from why
        return persist(counted)

    def __repr__(self):
        return f"{self.name} ({self.stored} stored, {self.consumed} consumed, repeated {dict(self.repeats)})"

    def publish(self):
        number = self.stored + 1
        if number > self.consumed + WINDOW:
            return

        def attempt():
            queue = self.publisher.send(f"{self.name}.{number % 7}", body(number), {"Nats-Msg-Id": number})
            ack = self.publisher.answer(queue).json()
            if error_code(ack) == NO_LEADER:
                raise Unanswered(ack)
            return ack
        ack = self.until_answered("publish", attempt)
        assert "error" not in ack, ack
        expect_delivery(ack["seq"] == number, f"{self}: message {number} got {ack}")
        self.stored = number

    def consume(self):
        number, reader = self.consumed + 1, self.reader
        if number > self.stored:
            return
        # What comes to a new inbox was sent after the last ack was confirmed, so it must not be a redelivery of that.
        inbox = f"_INBOX.{self.name}.{number}"
        sid = str(next(reader.numbers))
        reader.subjects[sid] = inbox
        self.tell_reader_server(f"SUB {inbox} {sid}")

        def attempt():
            request = {"batch": 1, "expires": SECOND_NS // 2}
            reader.publish(f"$JS.API.CONSUMER.MSG.NEXT.{self.name}.busy", request, reply=inbox)
            message = reader.take(sid)
            if message.status:
                raise Unanswered(message.status)
            return message
        message = self.until_answered("pull", attempt)
        expect_delivery((message.sequence, message.body) == (number, body(number)),
                        f"{self}: expected message {number}, got {message.reply} {message.body[:40]}")
        del reader.subjects[sid]
        self.tell_reader_server(f"UNSUB {sid}")
        reader.ack(message)
        self.consumed = number

    def tell_reader_server(self, line):
        """A new connection subscribes to the reader's `subjects` by itself."""
        try:
            if self.reader.connection:
                self.reader.connection.send(f"{line}\r\n".encode())
        except OSError:
            self.reader.close()

    @contextlib.contextmanager
    def load(self):
        with repeated(self.publish), repeated(self.consume):
            yield
        while self.consumed < self.stored:
            self.consume()
        print(self)

    def wait_for_progress(self):
        stored, consumed = self.stored + PROGRESS, self.consumed + PROGRESS
        wait_for(lambda: self.stored >= stored and self.consumed >= consumed, lambda: f"progress of {self}")

    def check_consumer(self, name, delivered, ack_floor, pending):
        info = self.admin.consumer(self.name, name)
        found = info["delivered"]["stream_seq"], info["ack_floor"]["stream_seq"], info["num_ack_pending"]
        expect_delivery(found == (delivered, ack_floor, pending), f"{self}: consumer {name} has changed: {info}")

    def check(self):
        """What the leader has, while there is no load."""
        found, acked = self.admin.messages(self.name), {number: body(number) for number in range(1, self.stored + 1)}
        wrong = sorted(number for number in found.keys() | acked.keys() if found.get(number) != acked.get(number))
        expect_delivery(not wrong, f"{self} has {len(found)} messages, and differs at {wrong[:10]}")
        self.check_consumer("busy", delivered=self.stored, ack_floor=self.stored, pending=0)
        self.check_consumer("idle", delivered=3, ack_floor=1, pending=1)

    def check_idle_consumer_resumes(self):
        self.admin.ack(self.pending)
        self.check_consumer("idle", delivered=3, ack_floor=3, pending=0)
        message, = self.admin.pull(self.name, "idle", 1)
        expect_delivery((message.body, message.deliveries) == (body(4), 1), f"{self}: consumer idle got {message}")
