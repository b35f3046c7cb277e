"""What the standard promises to a persistent session, checked with each packet that its device reads."""
import dataclasses
import select

from mqtt_wire import PUBACK, PUBCOMP, PUBLISH, PUBREC, PUBREL, Device, Message
from server_process import WrongDelivery


@dataclasses.dataclass
class Expected:
    topic: str
    qos: int | None  # None: it must not arrive
    is_owed: bool
    arrivals: int = 0


class Model:
    """The payload of a message is its index in `published`. Filters are topics."""

    def __init__(self) -> None:
        self.filters: dict[str, int] = {}
        self.published: list[Expected] = []
        self.newest: dict[str, int] = {}
        self.held: dict[int, int] = {}  # messages with QoS 2 before their PUBREL, by packet id
        self.unacknowledged: dict[int, int] = {}  # packet ids, by message
        self.to_repeat: set[int] = set()
        self.due: list[tuple[int, int, int | None]] = []  # answers on this connection: type, packet id, message
        self.is_exact = True  # the server knows what it has sent, and the device has read it

    def on_published(self, topic: str, qos: int) -> bytes:
        granted = self.filters.get(topic)
        self.published.append(Expected(topic, None if granted is None else min(qos, granted), bool(granted)))
        return b"%d" % (len(self.published) - 1)

    def on_unsubscribed(self, topic: str) -> None:
        self.filters.pop(topic, None)
        for expected in self.published:
            expected.is_owed &= expected.topic != topic

    def on_connected(self) -> None:
        self.due.clear()
        self.to_repeat = set(self.unacknowledged)

    def on_message(self, message: Message, window: int) -> None:
        def require(condition: object, what: str) -> None:
            if not condition:
                raise WrongDelivery(f"{what}: {message}, {expected}")

        number = int(message.payload)
        expected = self.published[number]
        require((message.topic, message.qos) == (expected.topic, expected.qos), "not as subscribed")
        is_first = expected.arrivals == 0
        expected.arrivals += 1
        expected.is_owed = False
        if message.qos == 0:
            require(is_first, "QoS 0 twice")
            return
        if is_first:
            require(number > self.newest.get(message.topic, -1), "out of order")
            self.newest[message.topic] = number
        if self.is_exact:
            require(message.dup != is_first, "wrong DUP")
            require(not (is_first and self.to_repeat), f"before the unacknowledged {self.to_repeat}")
        if message.qos == 2:
            require(is_first or message.id in self.held, "QoS 2 twice")
            require(self.held.setdefault(message.id, number) == number, "its id is in use")
        require(self.unacknowledged.setdefault(number, message.id) == message.id, "repeated with another id")
        self.to_repeat.discard(number)
        self.due.append((PUBACK if message.qos == 1 else PUBREC, message.id, number))
        require(len(self.due) <= window, "beyond the receive maximum")

    def on_release(self, packet_id: int) -> None:
        if self.held.pop(packet_id, None) in self.unacknowledged:
            raise WrongDelivery(f"PUBREL {packet_id} before its PUBREC")
        self.due.append((PUBCOMP, packet_id, None))

    def missing(self) -> list[int]:
        owed = [number for number, expected in enumerate(self.published) if expected.is_owed]
        return [*owed, *self.unacknowledged, *self.held.values()]


class CheckedDevice(Device):
    """Passes what it reads to the model, and answers only when told to."""

    def __init__(self, target: object, model: Model, window: int) -> None:
        super().__init__(target)
        self.model, self.window = model, window

    def step(self) -> tuple[int, bytes]:
        kind, body = super().step()
        if kind == PUBLISH:
            print("  got", self.messages[0])
            self.model.on_message(self.messages.popleft(), self.window)
        elif kind == PUBREL:
            self.model.on_release(int.from_bytes(body[:2], "big"))
            return PUBLISH, body  # so that expect() reads on
        return kind, body

    def read_arrived(self) -> None:
        while self.buffer or select.select([self.sock], [], [], 0)[0]:
            self.step()

    def answer(self, index: int = 0) -> None:
        kind, packet_id, number = self.model.due.pop(index)
        print("  answers", kind, packet_id, number)
        if number is not None:
            self.model.unacknowledged.pop(number, None)
        self.send_ack(kind, packet_id)

    def answer_all(self) -> None:
        self.read_arrived()
        while self.model.due:
            self.answer()

    def catch_up(self) -> None:
        print("  awaits", self.model.missing())
        self.answer_all()
        while self.model.missing():
            self.step()
            self.answer_all()
