"""Random walks of a persistent session, checked by session_model.py. MARTLET_SEED adds a seed to the fixed ones."""
import base64
import contextlib
import json
import os
import random
from collections.abc import Callable
from typing import Any

import pytest

from account_user import accounts
from harness import wait_for
from mqtt_stage import PERSISTENT
from mqtt_wire import SUBACK, UNSUBACK, Device
from pipelining import packets_of
from replicated import Cluster
from replicated import accounts as cluster_accounts
from session_model import CheckedDevice, Model
from store_client import StoreClient

SEEDS = [1, 2, *map(int, os.environ.get("MARTLET_SEED", "").split())]
TOPICS = ["t/a", "t/b", "t/c"]
# Nothing may depend on a redelivery, and a slow host must cause no retry.
SETTINGS = "ack_wait: 1h, js_api_timeout: 60s"
pytestmark = pytest.mark.parametrize("seed", SEEDS)


class Walk:
    """The device roams between `servers`. The writer uses the last one, and puts `prefix` in front of its topics."""

    def __init__(self, seed: int, servers: list[Any], admin: Callable[[], Any], prefix: str = "",
                 login: dict[str, str] | None = None, writer_login: dict[str, str] | None = None) -> None:
        self.dice, self.model = random.Random(seed), Model()
        self.servers, self.admin, self.prefix = servers, admin, prefix
        self.login, self.writer_login = login or {}, writer_login or login or {}
        self.window = self.dice.choice([2, 5, 20]) if seed % 2 else 1024
        self.options = {**PERSISTENT[5], "receive_maximum": self.window} if seed % 2 else PERSISTENT[4]
        self.connect(is_present=False)
        self.connect_writer()

    def connect(self, is_present: bool = True) -> None:
        self.model.on_connected()
        self.own = CheckedDevice(self.dice.choice(self.servers), self.model, self.window)
        assert self.own.connect("walker", **self.options, **self.login) == 0
        assert self.own.session_present == is_present

    def connect_writer(self) -> None:
        self.writer = Device(self.servers[-1])
        assert self.writer.connect("", **self.writer_login) == 0

    def subscribe(self) -> None:
        filters = [(self.dice.choice(TOPICS), self.dice.choice([0, 1, 2, 2])) for _ in range(self.dice.randint(1, 2))]
        print(" ", filters)
        assert self.own.subscribe_all(filters) == [qos for _, qos in filters]
        self.model.filters.update(filters)

    def pipeline(self) -> None:
        """Several packets in one write."""
        filters = [(self.dice.choice(TOPICS), self.dice.choice([0, 1, 2, None])) for _ in range(4)]
        print(" ", filters)
        self.own.send(b"".join(packets_of(filters, self.own.version)))
        for topic, qos in filters:
            if qos is None:
                self.own.expect(UNSUBACK)
                self.model.on_unsubscribed(topic)
            else:
                assert self.own.expect(SUBACK)[-1] == qos
                self.model.filters[topic] = qos

    def unsubscribe(self) -> None:
        topic = self.dice.choice(TOPICS)
        print(" ", topic)
        self.own.unsubscribe(topic)
        self.model.on_unsubscribed(topic)

    def publish(self) -> None:
        for _ in range(self.dice.randint(1, 4)):
            topic, qos = self.dice.choice(TOPICS), self.dice.randint(1, 2)
            payload = self.model.on_published(topic, qos)
            print(" ", topic, qos, payload)
            assert self.writer.publish(self.prefix + topic, payload, qos) == 0

    def answer(self) -> None:
        self.own.ping()
        for place in [self.dice.choice([0, self.dice.random()]) for _ in range(3)]:
            if self.model.due:
                self.own.answer(int(place * len(self.model.due)))

    def catch_up(self) -> None:
        self.own.catch_up()

    def reconnect(self) -> None:
        def is_stored_as_away() -> bool:
            with self.admin() as client:
                stored = client.api("STREAM.MSG.GET.$MQTT_sess", last_by_subj="$MQTT.sess.>")["message"]
            return "disconnected" in json.loads(base64.b64decode(stored["data"]))["martlet"]

        self.own.disconnect()
        wait_for(is_stored_as_away, "the last save")
        self.publish()
        self.connect()

    def take_over(self) -> None:
        with self.own:
            self.connect()

    def break_off(self) -> None:
        self.own.close()
        self.publish()
        self.connect()

    def kill(self) -> None:
        self.servers[0].kill()
        self.servers[0].start()
        self.writer.close()
        self.connect_writer()
        self.break_off()

    def upgrade(self) -> None:
        assert self.servers[0].upgrade().returncode == 0

    def is_clean(self) -> bool:
        self.own.answer_all()
        with self.admin() as client:
            msgs, out = (client.api("STREAM.INFO.$MQTT_" + name)["state"] for name in ("msgs", "out"))
        needed = sum(qos > 0 for qos in self.model.filters.values())
        return (msgs["messages"], out["messages"], msgs["consumer_count"]) == (0, 0, needed)

    def run(self, *faults: Callable[[], object]) -> None:
        """An orderly half, and one in which the server cannot know what has arrived."""
        orderly: list[Callable[[], object]] = [
            *[self.publish] * 5, *[self.subscribe, self.answer] * 3, *[self.reconnect] * 2, self.unsubscribe]
        try:
            for more in ([], [*[self.take_over, self.break_off] * 4, *faults]):
                self.model.is_exact = not more
                steps = [*orderly * 4, *[self.pipeline] * 3, self.catch_up, *more]
                self.dice.shuffle(steps)
                for step in [*steps, self.catch_up]:
                    print(step.__name__)
                    step()
            wait_for(self.is_clean, "that only the consumers of its filters are left")
        finally:
            self.own.close()
            self.writer.close()


def test_with_kills_and_upgrades(broker: Any, seed: int) -> None:
    one = broker(SETTINGS)
    walk = Walk(seed, [one], lambda: StoreClient(one.port))
    walk.run(walk.kill, walk.kill, walk.upgrade, walk.upgrade)


def test_through_a_mapping_and_an_import(broker: Any, seed: int) -> None:
    one = broker(SETTINGS, "no_auth_user: b\n" + accounts(
        A='jetstream: enabled, mappings: {"in.t.*": "out.$1"}, exports: [{stream: "out.*"}]',
        B='jetstream: enabled, imports: [{stream: {account: A, subject: "out.*"}, to: "t.*"}]'))
    Walk(seed, [one], lambda: StoreClient(one.port), "in/", writer_login={"user": "a", "password": "p"}).run()


def test_between_a_leaf_node_and_its_hub(server: Any, backend: str, seed: int) -> None:
    common = f"http: 127.0.0.1:-1\nmqtt {{ listen: 127.0.0.1:-1, js_domain: hub, {SETTINGS} }}\n"
    hub = server("--io_backend", backend, config=common + "server_name: hub\nleafnodes { listen: 127.0.0.1:-1 }\n"
                 'jetstream { store_dir: "{dir}/store", domain: hub }')
    leaf = server("--io_backend", backend, config=common + "server_name: leaf\n"
                  f'leafnodes {{ remotes: [{{url: "nats://127.0.0.1:{hub.leaf_port}"}}] }}')
    wait_for(lambda: leaf.json("/leafz")["leafnodes"] == 1, "the link")
    Walk(seed, [hub, leaf], lambda: StoreClient(hub.port)).run()


def test_with_changes_of_leader(server_command: list[str], backend: str, seed: int) -> None:
    three = Cluster([*server_command, "--io_backend", backend, "--shards", "2"], [{}] * 3,
                    top=cluster_accounts() + "mqtt { listen: 127.0.0.1:-1, ack_wait: 1h }\n")
    try:
        streams = iter(["msgs", "out", "sess", "msgs"])

        def step_down() -> None:
            three.step_down("$MQTT_" + next(streams))

        walk = Walk(seed, three.members, lambda: contextlib.closing(three.client()),
                    login={"user": "app", "password": "app"})
        walk.run(*[step_down] * 4)
    finally:
        three.print_logs()
        three.stop()
