"""Real MQTT clients, with versions 3.1.1 and 5, among themselves and with NATS clients."""
import dataclasses
import itertools
import shutil

import pytest

from harness import Client, wait_for
from mqtt_brokers import NatsBroker
from mqtt_clients import Job, Library, Message, MosquittoCommands, Subscriber, publish
from server_process import free_port

PROGRAMS = ("mosquitto", "paho", "mqtt-js")
both_versions = pytest.mark.parametrize("version", [pytest.param(4, id="3.1.1"), 5])
version_5 = pytest.mark.parametrize("version", [5])
each_program = pytest.mark.parametrize("name", PROGRAMS)


class Devices:
    """Connections of one program, with one version."""

    def __init__(self, program, port, version):
        self.program, self.port, self.version = program, port, version
        self.numbers = itertools.count()
        self.subscribers = []

    def job(self, **fields):
        return Job(**{"port": self.port, "version": self.version, "id": f"device{next(self.numbers)}", **fields})

    def subscribe(self, topic_filter, qos=0, **fields):
        self.subscribers.append(Subscriber(self.program, self.job(filter=topic_filter, qos=qos, **fields)))
        return self.subscribers[-1]

    def publish(self, *messages, **fields):
        publish(self.program, self.job(publish=messages, **fields))


class NatsClient(Client):
    def subscribe(self, subject_and_group):
        self.send(f"SUB {subject_and_group} 1\r\n".encode())
        self.ping()

    def publish(self, subject_and_reply, payload, headers=()):
        block = "NATS/1.0\r\n" + "".join(f"{name}: {value}\r\n" for name, value in headers) + "\r\n"
        self.send(f"HPUB {subject_and_reply} {len(block)} {len(block + payload)}\r\n{block}{payload}\r\n".encode())

    def message(self):
        """Subject, reply subject, headers and payload."""
        while (line := self.line()) == b"PING":
            self.send(b"PONG\r\n")
        verb, subject, _, *rest = line.decode().split()
        data = self.take(int(rest.pop()) + 2)[:-2].decode()
        header_size = int(rest.pop()) if verb == "HMSG" else 0
        headers = [[part.strip() for part in line.split(":", 1)] for line in data[:header_size].splitlines()[1:-1]]
        return subject, "".join(rest), headers, data[header_size:]


@pytest.fixture
def broker(server_command):
    port = free_port()
    with NatsBroker(server_command, f"websocket {{ listen: 127.0.0.1:{port}, no_tls: true }}") as started:
        started.websocket_port = port
        yield started


@pytest.fixture
def nats(broker):
    with NatsClient(broker.port) as client:
        yield client


@pytest.fixture
def program(request, name, built_client):
    if name != "mosquitto":
        return Library(built_client(name).argv())
    if not shutil.which("mosquitto_sub"):
        missing = pytest.fail if request.config.option.nothing_missing else pytest.skip
        missing("mosquitto_sub is not installed; run tools/install-interop")
    return MosquittoCommands()


@pytest.fixture
def devices(program, broker, version):
    started = Devices(program, broker.mqtt_port, version)
    yield started
    for subscriber in started.subscribers:
        subscriber.kill()


def receive(subscriber, count):
    """Sorted by payload, because messages of different QoS may overtake each other."""
    return sorted((subscriber.message() for _ in range(count)), key=lambda message: message.payload)


@both_versions
@each_program
def test_each_qos_reaches_devices_and_nats(devices, nats):
    subscriber = devices.subscribe("plant/+/temperature", 2)
    nats.subscribe("plant.*.temperature")
    messages = [Message("plant/7/temperature", f"reading{qos}", qos) for qos in range(3)]
    devices.publish(*messages)
    assert receive(subscriber, 3) == messages
    copies = sorted((subject, payload) for subject, _, _, payload in (nats.message() for _ in messages))
    assert copies == [("plant.7.temperature", message.payload) for message in messages]
    nats.publish("plant.8.temperature", "from NATS")
    assert subscriber.message() == Message("plant/8/temperature", "from NATS")


@both_versions
@each_program
def test_a_new_subscriber_gets_the_last_retained_message(devices):
    last = Message("lamp/hall", "on", 1, retain=True)
    devices.publish(Message("lamp/hall", "off", 1, retain=True), last)
    assert devices.subscribe("lamp/#", 1).message() == last


@both_versions
@each_program
def test_a_killed_device_leaves_its_will(devices):
    will = Message("status/pump", "offline", 1)
    watcher = devices.subscribe("status/+", 1)
    devices.subscribe("commands/pump", will=will).kill()
    assert watcher.message() == will


@both_versions
@each_program
def test_a_persistent_session_gets_what_it_missed(devices, broker):
    devices.subscribe("commands/#", 2, id="valve", persistent=True).kill()
    wait_for(lambda: broker.json("/varz")["connections"] == 0, "the server notices the end of the connection")
    messages = [Message("commands/valve", f"step{qos}", qos) for qos in (1, 2)]
    devices.publish(*messages)
    # With another filter, only the stored subscription can bring them.
    assert receive(devices.subscribe("other", id="valve", persistent=True), 2) == messages


@both_versions
@pytest.mark.parametrize("name", ["mqtt-js"])
def test_websocket(devices, broker):
    over_websocket = {"port": broker.websocket_port, "websocket": True}
    subscribers = [devices.subscribe("page/#", 2, **over_websocket), devices.subscribe("page/#", 2)]
    messages = [Message("page/click", str(qos) * 20_000, qos) for qos in range(3)]
    devices.publish(*messages, **over_websocket)
    for subscriber in subscribers:
        assert receive(subscriber, 3) == messages


@version_5
@each_program
def test_properties_are_headers(devices, nats):
    pairs = [["unit", "celsius"], ["tag", "roof"], ["tag", "north"]]
    message = Message("weather", "{}", 1, user=pairs, content_type="application/json")
    subscriber = devices.subscribe("weather", 1)
    nats.subscribe("weather")
    devices.publish(message)
    assert subscriber.message() == message
    headers = [pair for pair in nats.message()[2] if not pair[0].startswith("Nmqtt-")]
    assert ["Content-Type", "application/json"] in headers
    assert [pair for pair in headers if pair[0] != "Content-Type"] == pairs
    nats.publish("weather", "{}", headers)
    assert subscriber.message() == dataclasses.replace(message, qos=0)


@version_5
@each_program
def test_a_device_asks_a_nats_service(devices, nats):
    nats.subscribe("service.time")
    answers = devices.subscribe("answers/clock")
    devices.publish(Message("service/time", "now?", 1, response_topic="answers/clock", correlation="request7"))
    _, reply, _, payload = nats.message()
    assert payload == "now?"
    nats.publish(reply, "noon")
    assert answers.message() == Message("answers/clock", "noon", correlation="request7")


@version_5
@each_program
def test_a_nats_client_asks_a_device(devices, nats):
    requests = devices.subscribe("meter/read")
    nats.subscribe("_INBOX.mine.1")
    nats.publish("meter.read _INBOX.mine.1", "total?")
    request = requests.message()
    assert request.payload == "total?"
    devices.publish(Message(request.response_topic, "42", correlation=request.correlation))
    assert nats.message()[3] == "42"


@pytest.mark.parametrize(("version", "qos"), [(4, 0), (5, 1)])
@each_program
def test_a_shared_subscription_gives_each_message_to_one_member(devices, qos):
    members = [devices.subscribe("$share/workers/jobs/+", qos) for _ in range(2)]
    sent = []

    def both_have_worked():
        batch = [Message("jobs/print", f"job{len(sent) + number:04}", qos) for number in range(10)]
        devices.publish(*batch)
        sent.extend(batch)
        wait_for(lambda: sum(member.waiting() for member in members) >= len(sent), "all jobs arrive")
        return all(member.waiting() for member in members)

    wait_for(both_have_worked, "each member gets a job")
    received = [message for member in members for message in receive(member, member.waiting())]
    assert sorted(received, key=lambda message: message.payload) == sent
