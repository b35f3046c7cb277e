"""MQTT sessions on the way back to the earlier release."""
from typing import Any

from mqtt_stage import config
from mqtt_wire import Device
from pipelining import check_upgrade_amid_requests


def restart(server: Any, binary: str) -> None:
    server.kill()
    server.install(binary)
    server.start()


def test_pipelined_requests_are_answered(server: Any, builds: Any, backend: str) -> None:
    one = server("--io_backend", backend, config=config(), own_binary=True)
    one.install(builds.other)
    with Device(one) as own:
        assert own.connect("d", clean=False) == 0
        check_upgrade_amid_requests(one, own)


def test_the_last_filters_before_a_kill_are_kept(server: Any, builds: Any, backend: str) -> None:
    one = server("--io_backend", backend, config=config(), own_binary=True)
    with Device(one) as own:
        assert own.connect("d", clean=False) == 0
        own.subscribe_all([(f"t/{i}", 1) for i in range(120)])
        assert [own.subscribe(f"t/{i}", 1) for i in range(120, 130)] == [1] * 10
        restart(one, builds.other)
    with Device(one) as own:
        assert own.connect("d", clean=False) == 0
        own.publish("t/129", qos=1)
        assert own.message().topic == "t/129"


def test_a_session_beyond_one_message_is_whole(server: Any, builds: Any, backend: str) -> None:
    one = server("--io_backend", backend, config=config(top="max_payload: 16KB"), own_binary=True)
    with Device(one) as own:
        assert own.connect("d", clean=False) == 0
        assert own.subscribe_all([(f"t/{i}", 1) for i in range(60)]) == [1] * 60
    for binary in (builds.other, builds.current):
        restart(one, binary)
        with Device(one) as own:
            assert own.connect("d", clean=False) == 0
            assert own.session_present
            own.publish("t/59", qos=1)
            assert own.message().topic == "t/59"
