"""Servers with an MQTT port, and devices that are closed after the test."""
import pytest

from mqtt_stage import config
from mqtt_wire import Device


@pytest.fixture
def broker(server, backend):
    """Starts a single server with three shards. The arguments are those of mqtt_stage.config() and of Server."""
    def start(mqtt="", top="", **options):
        return server("--io_backend", backend, "--shards", "3", config=config(mqtt, top), **options)
    return start


@pytest.fixture
def device():
    """`device(server, "id", ...)` is a Device whose CONNECT has been accepted; without an id it has sent nothing."""
    made = []

    def connect(target, client_id=None, **options):
        made.append(Device(target))
        if client_id is not None:
            assert made[-1].connect(client_id, **options) == 0
        return made[-1]

    yield connect
    for one in made:
        one.close()
