"""Requests that a device sends without waiting for answers, and a stream that holds them up."""
import contextlib
from collections.abc import Iterator
from typing import Any

from account_user import User
from mqtt_wire import SUBACK, UNSUBACK, field, packet
from store_client import StoreClient

Requests = list[tuple[str, int | None]]  # a filter and its QoS; None: an UNSUBSCRIBE


def packets_of(requests: Requests, version: int = 4) -> list[bytes]:
    packets = []
    for number, (text, qos) in enumerate(requests, 1):
        body = number.to_bytes(2, "big") + (b"\0" if version == 5 else b"") + field(text)
        packets.append(packet(0xA2, body) if qos is None else packet(0x82, body + bytes([qos])))
    return packets


def expect_answers(device: Any, requests: Requests) -> None:
    """For 3.1.1."""
    for number, (_, qos) in enumerate(requests, 1):
        assert device.expect_ack(UNSUBACK if qos is None else SUBACK, number) == (qos or 0)


@contextlib.contextmanager
def swallowing(server: Any, stream: str) -> Iterator[Any]:
    """What is published for the stream meanwhile gets no answer. Yields the subscriber that has it."""
    swallowed = User(server).subscribe(f"$MQTT.{stream}.>")
    with StoreClient(server.port) as client:
        settings = client.api(f"STREAM.INFO.$MQTT_{stream}")["config"]
        client.api(f"STREAM.UPDATE.$MQTT_{stream}", **settings | {"subjects": ["elsewhere"]})
        yield swallowed
        client.api(f"STREAM.UPDATE.$MQTT_{stream}", **settings)


def check_upgrade_amid_requests(server: Any, device: Any) -> None:
    """Three packets are in work, two are queued, and one has come in part."""
    requests: Requests = [("a", 1), ("b", 2), ("c", 0), ("a", None), ("d", 1), ("e", 1)]
    data = b"".join(packets_of(requests))
    with swallowing(server, "sess") as swallowed:
        device.send(data[:-2])
        swallowed.next()
        assert server.upgrade().returncode == 0
    device.send(data[-2:])
    expect_answers(device, requests)
    for topic in "abcde":
        device.publish(topic, topic.encode(), 1)
    assert sorted(device.payloads(4)) == [b"b", b"c", b"d", b"e"]
    assert device.received() == []
