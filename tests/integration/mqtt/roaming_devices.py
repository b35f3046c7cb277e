"""A publisher and a subscriber that keep their side of a session, and reconnect to any server as devices do."""
import itertools
import struct
import threading

from harness import expect_delivery, wait_for
from mqtt_stage import PERSISTENT
from mqtt_wire import PUBACK, PUBCOMP, PUBLISH, PUBREC, PUBREL, Device

SILENCE_SECONDS = 3  # then it takes its server for dead


class Roamer(threading.Thread):
    """`ports()` gives those of the servers. Unless it `roams`, the end of a connection is a failure."""

    def __init__(self, ports, client_id, qos, version, roams=True, **options):
        super().__init__(daemon=True)
        self.ports, self.client_id, self.qos, self.roams = ports, client_id, qos, roams
        self.options = {**PERSISTENT[version], **options}
        self.connections, self.stops, self.failure = 0, False, None

    def run(self):
        for turn in itertools.count(len(self.client_id)):
            try:
                ports = self.ports()
                with Device(ports[turn % len(ports)]) as device:
                    if self.roams:
                        device.sock.settimeout(SILENCE_SECONDS)
                    if device.connect(self.client_id, **self.options) != 0:
                        raise EOFError("refused")
                    assert device.session_present or self.connections == 0, "the session is gone"
                    self.connections += 1
                    self.serve(device)
                    return
            except (OSError, EOFError) as error:
                if self.stops or not self.roams:
                    self.failure = None if self.stops else error
                    return
                threading.Event().wait(0.02)
            except AssertionError as error:
                self.failure = error
                return

    def serve(self, device):
        raise NotImplementedError


class Publisher(Roamer):
    """Publishes 0, 1, 2 ... with a few under way, until `ends` is set."""

    def __init__(self, *arguments, **options):
        super().__init__(*arguments, **options)
        self.count, self.ends = 0, False
        self.open = {}  # by packet id: the number, or None after the PUBREC

    def serve(self, device):
        for packet_id, number in self.open.items():
            if number is None:
                device.send_ack(PUBREL, packet_id)
            else:
                device.send_publish(self.client_id, b"%d" % number, self.qos, packet_id, dup=True)
        while self.open or not self.ends:
            while len(self.open) < 8 and not self.ends:
                # Few ids, so that a server which keeps one too long drops a message.
                packet_id = next(one for one in range(1, 10) if one not in self.open)
                self.open[packet_id], self.count = self.count, self.count + 1
                device.send_publish(self.client_id, b"%d" % (self.count - 1), self.qos, packet_id)
            if not self.open:
                return
            kind, body = device.step()
            if kind not in (PUBACK, PUBREC, PUBCOMP):
                raise EOFError("disconnected")
            (packet_id,) = struct.unpack(">H", body[:2])
            assert body[2:] in (b"", b"\x92"), body
            if kind == PUBREC:
                self.open[packet_id] = None
                device.send_ack(PUBREL, packet_id)
            else:
                del self.open[packet_id]


class Subscriber(Roamer):
    """`taken` has the numbers that its application got from `topic`."""

    def __init__(self, topic, *arguments, **options):
        super().__init__(*arguments, **options)
        self.topic, self.taken, self.held, self.is_subscribed = topic, [], set(), False

    def serve(self, device):
        if not self.is_subscribed:
            if device.subscribe(self.topic, self.qos) != self.qos:
                raise EOFError("refused")
            self.is_subscribed = True
        while not self.stops:
            kind, body = device.step()
            if kind == PUBLISH:
                message = device.messages.popleft()
                if message.id not in self.held:
                    self.taken.append(int(message.payload))
                if message.qos == 2:
                    self.held.add(message.id)
                device.send_ack(PUBREC if message.qos == 2 else PUBACK, message.id)
            elif kind == PUBREL:
                (packet_id,) = struct.unpack(">H", body[:2])
                self.held.discard(packet_id)
                device.send_ack(PUBCOMP, packet_id)


class Traffic:
    """A publisher and a subscriber for QoS 1 and 2, and for each version."""

    def __init__(self, ports, **options):
        cases = [(f"q{qos}{'v' * version}", qos, version) for qos in (1, 2) for version in (4, 5)]
        self.subscribers = [Subscriber(name, ports, name + "-r", *case, **options) for name, *case in cases]
        self.publishers = [Publisher(ports, *case, **options) for case in cases]
        for subscriber in self.subscribers:
            subscriber.start()
        self.wait(lambda: all(one.is_subscribed for one in self.subscribers), "subscriptions")
        for publisher in self.publishers:
            publisher.start()

    def wait(self, condition, what):
        def holds():
            for one in (*self.publishers, *self.subscribers):
                assert one.failure is None, f"{one.client_id}: {one.failure!r}"
            return condition()
        pairs = zip(self.publishers, self.subscribers, strict=True)
        wait_for(holds, lambda: f"{what}: {[(own.count, own.open, len(set(one.taken))) for own, one in pairs]}")

    def flows(self):
        """Returns when each subscriber has a message that was published after now."""
        marks = [publisher.count + 20 for publisher in self.publishers]
        self.wait(lambda: all(one.taken and one.taken[-1] >= mark
                              for one, mark in zip(self.subscribers, marks, strict=True)), "progress")

    def finish(self, in_order=False):
        """Checks that nothing is lost or overtaken, and that nothing is repeated with QoS 2 or `in_order`."""
        for publisher in self.publishers:
            publisher.ends = True
        self.wait(lambda: not any(publisher.is_alive() for publisher in self.publishers), "all acks")
        pairs = list(zip(self.publishers, self.subscribers, strict=True))
        self.wait(lambda: all(len(set(one.taken)) == own.count for own, one in pairs), "all messages")
        for publisher, subscriber in pairs:
            taken, published = subscriber.taken, list(range(publisher.count))
            if publisher.qos == 1 and not in_order:
                taken = list(dict.fromkeys(taken))
            wrong = next((at for at, number in enumerate(taken) if at != number), 0)
            expect_delivery(taken == published, f"{publisher.client_id}: {taken[wrong:wrong + 20]} from {wrong} on")

    def stop(self):
        for one in (*self.publishers, *self.subscribers):
            one.stops = one.ends = True
