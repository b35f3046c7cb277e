"""A raw MQTT client that sends and acknowledges only what a test tells it to."""
import collections
import re
import socket
import struct

from harness import PATIENCE_SECONDS

CONNACK, PUBLISH, PUBACK, PUBREC, PUBREL, PUBCOMP, SUBSCRIBE, SUBACK, UNSUBSCRIBE, UNSUBACK = range(2, 12)
PINGRESP, DISCONNECT = 13, 14

# A format of struct, or: s a string, b bytes, v a varint, p a pair of strings.
PROPERTIES = {
    "format": (1, "B"), "expiry": (2, "I"), "content_type": (3, "s"), "response": (8, "s"), "correlation": (9, "b"),
    "subscription_id": (11, "v"), "session_expiry": (17, "I"), "assigned_id": (18, "s"), "keep_alive": (19, "H"),
    "method": (21, "s"), "will_delay": (24, "I"), "request_response": (25, "B"), "response_information": (26, "s"),
    "receive_maximum": (33, "H"), "alias_maximum": (34, "H"), "alias": (35, "H"), "maximum_qos": (36, "B"),
    "user": (38, "p"), "packet_maximum": (39, "I"),
}

Message = collections.namedtuple("Message", "topic payload qos retain dup id properties")
Will = collections.namedtuple("Will", "topic payload qos retain properties", defaults=(0, False, None))


def mqtt_port(server):
    return int(re.search(r"Listening for MQTT clients on \S*:(\d+)", server.log(since_start=True)).group(1))


def field(text):
    data = text.encode() if isinstance(text, str) else text
    return struct.pack(">H", len(data)) + data


def varint(number):
    return bytes([number]) if number < 128 else bytes([number & 127 | 128]) + varint(number >> 7)


def packet(first, body=b""):
    return bytes([first]) + varint(len(body)) + body


def encode_properties(properties):
    """`user` is a list of pairs."""
    block = b""
    for name, value in (properties or {}).items():
        number, kind = PROPERTIES[name]
        if kind == "p":
            block += b"".join(bytes([number]) + field(key) + field(text) for key, text in value)
        else:
            data = field(value) if kind in "sb" else varint(value) if kind == "v" else struct.pack(">" + kind, value)
            block += bytes([number]) + data
    return varint(len(block)) + block


class Fields:
    def __init__(self, data):
        self.rest = data

    def take(self, count):
        assert len(self.rest) >= count, "a packet is cut off"
        taken, self.rest = self.rest[:count], self.rest[count:]
        return taken

    def read(self, kind):
        if kind == "v":
            byte = self.take(1)[0]
            return byte if byte < 128 else byte & 127 | self.read("v") << 7
        if kind == "p":
            return self.read("s"), self.read("s")
        if kind in "sb":
            data = self.take(self.read("H"))
            return data.decode() if kind == "s" else data
        return int.from_bytes(self.take(struct.calcsize(kind)), "big")

    def properties(self):
        block, found = Fields(self.take(self.read("v"))), {}
        while block.rest:
            own = block.read("B")
            name, kind = next((name, kind) for name, (number, kind) in PROPERTIES.items() if number == own)
            assert kind == "p" or name not in found, f"{name} is repeated"
            found[name] = [*found.get(name, []), block.read(kind)] if kind == "p" else block.read(kind)
        return found


def connect_packet(client_id, version=4, clean=True, user=None, password=None, will=None, keep_alive=0, **properties):
    flags = clean << 1 | (user is not None) << 7 | (password is not None) << 6
    payload = field(client_id)
    if will:
        will = Will(*will)
        flags |= 4 | will.qos << 3 | will.retain << 5
        payload += (encode_properties(will.properties) if version == 5 else b"") + field(will.topic)
        payload += field(will.payload)
    payload += b"".join(field(text) for text in (user, password) if text is not None)
    head = field("MQIsdp" if version == 3 else "MQTT") + struct.pack(">BBH", version, flags, keep_alive)
    return packet(0x10, head + (encode_properties(properties) if version == 5 else b"") + payload)


def publish_packet(topic, payload=b"x", qos=0, packet_id=1, retain=False, dup=False, version=4, **properties):
    body = field(topic) + (struct.pack(">H", packet_id) if qos else b"")
    body += encode_properties(properties) if version == 5 else b""
    return packet(0x30 | dup << 3 | qos << 1 | retain, body + payload)


class Device:
    """`target` is a server, a port, or anything with a socket's sendall, recv and close. Every read has a deadline.

    Messages that arrive while it waits for another packet are kept for message().
    """

    def __init__(self, target):
        if not hasattr(target, "recv"):
            port = target if isinstance(target, int) else mqtt_port(target)
            target = socket.create_connection(("127.0.0.1", port), timeout=PATIENCE_SECONDS)
            target.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        self.sock, self.buffer = target, bytearray()
        self.version, self.last_id = 4, 0
        self.session_present, self.properties = False, {}
        self.messages = collections.deque()

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.close()

    def close(self):
        self.sock.close()

    def send(self, data):
        self.sock.sendall(data)

    def take(self, count):
        while len(self.buffer) < count:
            data = self.sock.recv(1 << 18)
            if not data:
                raise EOFError("the server has closed the connection")
            self.buffer += data
        taken = bytes(self.buffer[:count])
        del self.buffer[:count]
        return taken

    def read(self):
        """The first byte and the body of the next packet."""
        first, length, shift = self.take(1)[0], 0, 0
        while True:
            byte = self.take(1)[0]
            length, shift = length | (byte & 127) << shift, shift + 7
            if byte < 128:
                return first, self.take(length)

    def step(self):
        """Reads one packet, and returns its type and body. A PUBLISH goes to `messages`."""
        first, body = self.read()
        if first >> 4 == PUBLISH:
            fields, qos = Fields(body), first >> 1 & 3
            topic, packet_id = fields.read("s"), fields.read("H") if qos else 0
            properties = fields.properties() if self.version == 5 else {}
            self.messages.append(
                Message(topic, fields.rest, qos, bool(first & 1), bool(first & 8), packet_id, properties))
        return first >> 4, body

    def expect(self, kind):
        """The body of the next packet that is no PUBLISH."""
        while (found := self.step())[0] == PUBLISH:
            pass
        assert found[0] == kind, f"packet {found} in place of type {kind}"
        return found[1]

    def send_connect(self, client_id, version=4, **options):
        self.version = version
        self.send(connect_packet(client_id, version, **options))

    def connack(self):
        fields = Fields(self.expect(CONNACK))
        self.session_present, code = bool(fields.read("B")), fields.read("B")
        self.properties = fields.properties() if fields.rest else {}
        return code

    def connect(self, client_id, **options):
        """Returns the code of the CONNACK. The options are those of connect_packet()."""
        self.send_connect(client_id, **options)
        return self.connack()

    def next_id(self):
        self.last_id = self.last_id % 65535 + 1
        return self.last_id

    def _filters(self, first, answer, entries, properties):
        packet_id = self.next_id()
        block = encode_properties(properties) if self.version == 5 else b""
        self.send(packet(first, struct.pack(">H", packet_id) + block + entries))
        fields = Fields(self.expect(answer))
        assert fields.read("H") == packet_id
        if self.version == 5:
            fields.properties()
        return list(fields.rest)

    def subscribe_all(self, filters, **properties):
        """`filters` has pairs of a filter and its byte of options. Returns the codes."""
        return self._filters(0x82, SUBACK, b"".join(field(text) + bytes([bits]) for text, bits in filters), properties)

    def subscribe(self, text, qos=0, no_local=False, as_published=False, retained=0, **properties):
        return self.subscribe_all([(text, qos | no_local << 2 | as_published << 3 | retained << 4)], **properties)[0]

    def unsubscribe(self, text):
        codes = self._filters(0xA2, UNSUBACK, field(text), {})
        return codes[0] if codes else 0

    def send_publish(self, topic, payload=b"x", qos=0, packet_id=None, **options):
        packet_id = packet_id or (self.next_id() if qos else 0)
        self.send(publish_packet(topic, payload, qos, packet_id, version=self.version, **options))
        return packet_id

    def send_ack(self, kind, packet_id, code=None):
        reason = b"" if code is None else bytes([code])
        self.send(packet(kind << 4 | (kind == PUBREL) << 1, struct.pack(">H", packet_id) + reason))

    def expect_ack(self, kind, packet_id):
        """Returns its reason code."""
        body = self.expect(kind)
        assert body[:2] == struct.pack(">H", packet_id), (body, packet_id)
        return body[2] if len(body) > 2 else 0

    def publish(self, topic, payload=b"x", qos=0, **options):
        """With the whole exchange. Returns the reason code."""
        packet_id = self.send_publish(topic, payload, qos, **options)
        code = self.expect_ack(PUBACK if qos == 1 else PUBREC, packet_id) if qos else 0
        if qos < 2 or code:
            return code
        self.send_ack(PUBREL, packet_id)
        return self.expect_ack(PUBCOMP, packet_id)

    def finish(self, message):
        """The whole exchange for a message that it has got."""
        if message.qos:
            self.send_ack(PUBACK if message.qos == 1 else PUBREC, message.id)
        if message.qos == 2:
            self.expect_ack(PUBREL, message.id)
            self.send_ack(PUBCOMP, message.id)

    def message(self, ack=True):
        while not self.messages:
            kind, body = self.step()
            assert kind == PUBLISH, f"packet {kind} {body} in place of a message"
        message = self.messages.popleft()
        if ack:
            self.finish(message)
        return message

    def payloads(self, count, ack=True):
        return [self.message(ack).payload for _ in range(count)]

    def ping(self):
        self.send(packet(0xC0))
        self.expect(PINGRESP)

    def received(self, *publishers):
        """The messages that it has got so far: with QoS 0 on one server, all that these have published."""
        for device in (*publishers, self):
            device.ping()
        return [self.message() for _ in range(len(self.messages))]

    def disconnect(self, code=0, **properties):
        """Returns when the server has closed."""
        self.send(packet(0xE0, bytes([code]) + encode_properties(properties) if self.version == 5 else b""))
        self.closed()
        self.close()

    def closed(self):
        """Reads until the end. Returns the code of the server's DISCONNECT, or None."""
        code = None
        try:
            while True:
                kind, body = self.step()
                code = body[0] if kind == DISCONNECT else code
        except (EOFError, ConnectionError):
            return code
