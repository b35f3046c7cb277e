"""The few MQTT packets that the conformance runner and the benchmarks write and read themselves."""
CONNACK, PUBLISH, PUBACK, PUBREC, PUBREL, PUBCOMP, SUBACK, DISCONNECT = 2, 3, 4, 5, 6, 7, 9, 14


def varint(value):
    return bytes([value]) if value < 128 else bytes([value & 127 | 128]) + varint(value >> 7)


def string(text):
    return len(text.encode()).to_bytes(2) + text.encode()


def packet(first, body=b""):
    return bytes([first]) + varint(len(body)) + body


def connect(client_id, version=4, clean=True):
    name = string("MQIsdp" if version == 3 else "MQTT")
    properties = b"\0" if version == 5 else b""
    return packet(0x10, name + bytes([version, 2 if clean else 0, 0, 0]) + properties + string(client_id))


def subscribe(topic, qos):
    return packet(0x82, b"\0\1" + string(topic) + bytes([qos]))


def publish(topic, payload, qos, packet_id=1):
    return packet(0x30 | qos << 1, string(topic) + (packet_id.to_bytes(2) if qos else b"") + payload)


def split(data):
    """The complete packets of `data`, each as its first byte and its body, and the bytes after them."""
    packets, begin = [], 0
    while True:
        at, length = begin + 1, 0
        while at < len(data) and data[at] & 128:
            at += 1
        for byte in reversed(data[begin + 1:at + 1]):
            length = length << 7 | byte & 127
        if at + length >= len(data):
            return packets, data[begin:]
        packets.append((data[begin], data[at + 1:at + 1 + length]))
        begin = at + 1 + length
