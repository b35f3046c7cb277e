"""MQTT clients over TLS and WebSocket across an upgrade."""
import contextlib

from harness import wait_for
from mqtt_wire import Device, connect_packet, publish_packet
from observed import scrape
from port_stage import ACCEPTED, ACCOUNTS, LOGIN, Ports, check_exchange, tls
from tls_peers import TLS12, context
from upgrades import roll_back, upgrade


def test_an_upgrade_keeps_clients_over_tls_and_websocket(server, backend):
    one = Ports(server, "allow_non_tls: true\n" + ACCOUNTS.replace("max_connections: 3", ""), tls(), tls(),
                flags=["--io_backend", backend, "--shards", "2"])
    ways = {"plain": (False, None), "tls": (False, context()), "wss": (True, context())}
    with contextlib.ExitStack() as stack:
        devices = {name: stack.enter_context(one.device(name, *way, **LOGIN)) for name, way in ways.items()}
        for device in devices.values():
            assert device.subscribe("t") == 0
        before = [one.connection(name, "&auth=1") for name in ways]
        for name, sender in devices.items():
            packet = publish_packet("t", name.encode())
            sender.send(packet[:4])
            assert "clients: 3 stay, 0 reconnect" in upgrade(one.server)
            sender.send(packet[4:])
            assert [device.message()[:2] for device in devices.values()] == [("t", name.encode())] * 3
        for old in before:
            new = one.connection(old["mqtt_client"], "&auth=1")
            for field in ("cid", "type", "mqtt_version", "authorized_user", "account", "tls_version"):
                assert new.get(field) == old.get(field), field
        assert scrape(one.server).sum("martlet_mqtt_connections") == 3
        assert scrape(one.server).sum("martlet_mqtt_received_messages_total") == 3
        assert [one.answer(*way, **LOGIN) for way in ways.values()] == [ACCEPTED] * 3
        one.reload(top=one.parts["top"].replace("password: a}", "password: changed}"))
        for device in devices.values():
            device.closed()


def test_an_upgrade_sends_no_will_for_a_client_that_must_reconnect(server):
    """The state of TLS 1.2 cannot be handed over."""
    one = Ports(server, "allow_non_tls: true", tls())
    with one.device("watcher") as watcher, one.device("old", tls=context(version=TLS12), will=("t", b"will")) as old:
        assert watcher.subscribe("t") == 0
        assert "clients: 1 stay, 1 reconnect" in upgrade(one.server)
        old.closed()
        watcher.publish("t", b"next", qos=1)
        assert watcher.message().payload == b"next"


def test_a_client_can_log_in_across_an_upgrade_and_a_rollback(server, fault):
    one = Ports(server, ACCOUNTS + "\nauthorization {timeout: 600}", tls(), own_binary=True)
    with Device(one.dial(tls=context())) as secure, Device(one.dial(web=True)) as web:
        wait_for(lambda: sum("tls_version" in shown for shown in one.server.json("/connz")["connections"]), "TLS")
        packets = {secure: connect_packet("secure", **LOGIN), web: connect_packet("web", **LOGIN)}
        web.send(packets[web][:5])
        packets[web] = packets[web][5:]
        upgrade(one.server)
        for device, packet in packets.items():
            device.send(packet)
            assert device.connack() == ACCEPTED
        roll_back(one.server, fault)
        check_exchange(web, secure)
        assert one.connection("web")["type"] == "mqtt"
