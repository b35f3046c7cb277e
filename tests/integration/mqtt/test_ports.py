"""MQTT over TLS and WebSocket, its limits, and what the monitor shows. What takes `ports` also runs on nats-server."""
import contextlib
import json
import signal
import socket

import pytest
from cryptography.hazmat.primitives.serialization import Encoding

from harness import wait_for
from mqtt_wire import Device, connect_packet, publish_packet
from observed import log_in, scrape
from port_stage import ACCEPTED, ACCOUNTS, AUTHORITY, LOGIN, NOT_AUTHORIZED, OWN, Ports, check_exchange, tls
from tls_peers import TLS12, both_servers, context
from tls_pki import Cert, common_name, pair
from web_user import BINARY, FINAL, frame

program = both_servers()
ALICE, BOB = (Cert(AUTHORITY, names=(), subject=common_name(name)) for name in ("alice", "bob"))
MAPPED = 'authorization {timeout: 30, users: [{user: "CN=alice"}, {user: a, password: a}]}'


@pytest.fixture
def ports(server, program):
    return lambda *parts, **options: Ports(server, *parts, command=program, **options)


def nats_message(client):
    """The subject, and all that follows the control line."""
    words = client.line().split()
    return words[1].decode(), client.take(int(words[-1]) + 2)[:-2]


# TLS

def test_tls_comes_first_and_is_required(ports):
    one = ports(keys=tls())
    assert f"Listening for MQTT clients on tls://127.0.0.1:{one.mqtt}" in one.server.log()
    assert one.answer() is None
    with one.device("new", tls=context()) as new, one.device("old", tls=context(version=TLS12)) as old:
        check_exchange(new, old, payload=b"x" * 100_000)
        shown = one.connection("old")
        assert shown["tls_version"] == "1.2" and "tls_first" not in shown


def test_allow_non_tls(ports):
    one = ports("allow_non_tls: true", tls())
    with one.device("plain") as plain, one.device("secure", tls=context()) as secure:
        check_exchange(plain, secure)
        check_exchange(secure, plain, "back")
        assert ["tls_version" in one.connection(name) for name in ("plain", "secure")] == [False, True]


def test_the_tls_of_the_client_port_is_not_that_of_mqtt(ports):
    one = ports(tls("verify_and_map: true") + "\n" + MAPPED)
    assert one.answer(**LOGIN) == ACCEPTED
    assert one.answer(user="CN=alice") == NOT_AUTHORIZED


def test_a_handshake_that_does_not_begin_times_out(ports):
    one = ports("authorization {timeout: 600}", tls("timeout: 0.1"))
    with Device(one.dial()) as silent:
        silent.closed()


def test_verify_and_map(ports):
    one = ports(MAPPED, tls("verify_and_map: true"), tls("verify: true"))
    for web in (False, True):
        with one.device(f"alice{web}", web, context(ALICE)):
            assert one.connection(f"alice{web}", "&auth=1")["authorized_user"] == "CN=alice"
        assert one.answer(web, context(BOB), user="CN=alice") == NOT_AUTHORIZED
        assert one.answer(web, context(BOB), **LOGIN) == NOT_AUTHORIZED
        assert one.answer(web, context(), user="CN=alice") is None
    assert one.server.json("/varz")["mqtt"]["tls_map"]


def test_verify_and_map_has_no_way_around_it_without_tls(ports):
    one = ports("allow_non_tls: true\n" + MAPPED, tls("verify_and_map: true"))
    for web in (False, True):
        assert one.answer(web, user="CN=alice") == one.answer(web, **LOGIN) == NOT_AUTHORIZED


def test_each_port_has_its_own_pins(ports):
    def pins(certificate):
        return tls(f'verify: true, pinned_certs: ["{certificate.pin()}"]')

    one = ports(pins(ALICE), pins(ALICE))
    assert one.answer(tls=context(BOB)) is None
    assert one.server.json("/varz")["mqtt"]["tls_pinned_certs"] == [ALICE.pin()]
    with one.device(tls=context(ALICE)) as device:
        one.reload(top=pins(BOB))
        check_exchange(device, device)
    assert one.answer(tls=context(BOB)) is None


def test_a_reload_turns_tls_on_and_renews_its_certificate(ports):
    def presents():
        with one.dial(tls=context()) as sock:
            return sock.getpeercert(binary_form=True)

    one = ports()
    with one.device("plain") as plain:
        one.reload(keys=f"tls {{{pair(OWN)}}}")
        assert presents() == OWN.x509.public_bytes(Encoding.DER) and one.answer() is None
        with one.device("secure", tls=context()) as secure:
            renewed = Cert(AUTHORITY, valid=(-60, 3600))
            one.reload(keys=f"tls {{{pair(renewed)}}}")
            assert presents() == renewed.x509.public_bytes(Encoding.DER)
            assert one.server.json("/varz")["mqtt"]["tls_cert_not_after"] == (
                renewed.x509.not_valid_after.isoformat() + "Z")
            check_exchange(plain, secure)


# WebSocket

@pytest.mark.parametrize("secure", [False, True], ids=["ws", "wss"])
def test_packets_need_not_match_frames(ports, secure):
    one = ports(web=tls() if secure else "no_tls: true")
    with one.device("tcp") as tcp, Device(one.dial(True, secure and context())) as web:
        assert tcp.subscribe("t") == 0
        for byte in connect_packet("web"):
            web.send(bytes([byte]))
        assert web.connack() == ACCEPTED
        payloads = [b"one", b"", b"x" * 70_000]
        packets = b"".join(publish_packet("t", payload) for payload in payloads)
        web.sock.raw.sendall(frame(packets[:20], BINARY) + frame(packets[20:30], FINAL) + frame(packets[30:]))
        assert [tcp.message()[:2] for _ in payloads] == [("t", payload) for payload in payloads]
        check_exchange(tcp, web, payload=payloads[-1])
        assert one.connection("web")["type"] == "mqtt"


def test_the_path_is_not_served_without_the_port(ports):
    one = ports(keys="listen: 0")
    with pytest.raises(ConnectionRefusedError, match="404"):
        one.dial(web=True)


# Limits

def test_mqtt_clients_count_towards_max_connections(ports):
    one = ports("max_connections: 2")
    with one.device("tcp") as tcp, one.device("web", True) as web:
        assert ACCEPTED not in (one.answer(), one.answer(True))
        check_exchange(tcp, web)
    wait_for(lambda: one.answer() == ACCEPTED, "a free place")


def test_mqtt_clients_count_towards_the_limit_of_their_account(ports):
    one = ports(ACCOUNTS)
    with log_in(one.server, "a"), one.device("tcp", **LOGIN) as tcp, one.device("web", True, **LOGIN) as web:
        assert ACCEPTED not in (one.answer(**LOGIN), one.answer(True, **LOGIN))
        check_exchange(tcp, web)
    wait_for(lambda: one.answer(**LOGIN) == ACCEPTED, "a free place")


@pytest.mark.parametrize("top", ["max_connections: 3\n" + ACCOUNTS.replace("max_connections: 3", ""), ACCOUNTS],
                         ids=["server", "account"])
def test_version_5_is_told_of_a_connection_limit(server, top):
    one = Ports(server, top, tls())
    with log_in(one.server, "a"), log_in(one.server, "a"), log_in(one.server, "a"):
        assert one.answer(True, version=5, **LOGIN) == one.answer(tls=context(), version=5, **LOGIN) == 0x97


def test_lame_duck_mode_closes_the_port_before_its_clients(ports):
    def is_closed():
        with contextlib.suppress(ConnectionError), socket.create_connection(("127.0.0.1", one.mqtt)):
            return False
        return True

    one = ports('lame_duck_grace_period: "5m", lame_duck_duration: "10m"')
    with one.device() as device:
        one.server.signal(signal.SIGUSR2)
        wait_for(is_closed, "a closed port")
        device.ping()
    one.server.kill()  # it would wait for the end of the grace period


# Monitoring

def test_varz_and_connz(ports):
    one = ports(ACCOUNTS, 'ack_wait: "3s", max_ack_pending: 7, no_auth_user: a, authorization {timeout: 30}')
    assert one.server.json("/varz")["mqtt"] == {
        "host": "127.0.0.1", "port": one.mqtt, "no_auth_user": "a", "auth_timeout": 30, "tls_timeout": 2,
        "ack_wait": 3 * 10**9, "max_ack_pending": 7}
    with one.device("sensor:1", **LOGIN) as device, one.device("other"), log_in(one.server, "a"):
        check_exchange(device, device, "a/b:c")
        shown = one.connection("sensor:1", "&auth=1&subs=detail")
        assert [shown[name] for name in ("kind", "type", "mqtt_client", "account", "authorized_user")] == [
            "Client", "mqtt", "sensor:1", "A", "a"]
        assert [(sub["subject"], sub["sid"], sub["msgs"]) for sub in shown["subscriptions_list_detail"]] == [
            ("a.b:c", "a.b:c", 1)]
        assert shown["in_msgs"] == 1
        assert one.server.json("/varz")["connections"] == 3
    wait_for(lambda: one.server.json("/connz?state=closed&mqtt_client=sensor:1")["connections"], "the closed client")


@pytest.mark.parametrize("web", [False, True], ids=["tcp", "websocket"])
def test_events_and_the_log_name_the_client(ports, web):
    def event(subject):
        while (message := nats_message(system))[0].rpartition(".")[2] != subject:
            pass
        return json.loads(message[1])["client"]

    one = ports(ACCOUNTS, flags=["-D"])
    with log_in(one.server, "sys", ["$SYS.ACCOUNT.A.*", "$SYS.SERVER.*.CLIENT.AUTH.ERR"]) as system:
        with one.device("sensor", web, **LOGIN):
            connected = event("CONNECT")
        for client in (connected, event("DISCONNECT")):
            assert [client[name] for name in ("client_type", "client_id", "user")] == ["mqtt", "sensor", "a"]
        with Device(one.dial(web)) as stranger:
            assert stranger.connect("stranger", user="a", password="canary") == NOT_AUTHORIZED
        assert event("ERR")["client_id"] == "stranger"
    prefix = f' - {"mid_ws" if web else "mid"}:{connected["id"]} - "sensor" - Client connection closed'
    wait_for(lambda: prefix in one.server.log(), one.server.log)
    assert "canary" not in one.server.log()


def test_the_system_account_can_kick_a_client_but_sends_it_no_info(server):
    def ask(action):
        body = json.dumps({"cid": one.connection("d")["cid"]})
        subject = f"$SYS.REQ.SERVER.{system.info['server_id']}.{action}"
        system.send(f"PUB {subject} answer {len(body)}\r\n{body}\r\n".encode())
        return json.loads(nats_message(system)[1])

    one = Ports(server, ACCOUNTS)
    with log_in(one.server, "sys", ["answer"]) as system, one.device(version=5, **LOGIN) as device:
        assert "error" in ask("LDM")
        one.reload(top=ACCOUNTS + "\nmax_payload: 5000")
        device.ping()
        assert "error" not in ask("KICK") and device.closed() == 0x98


def test_a_service_learns_that_a_request_comes_from_mqtt(ports):
    one = ports(ACCOUNTS)
    with log_in(one.server, "b", ["ask"]) as service, one.device(**LOGIN) as device:
        device.publish("ask", b"")
        info = json.loads(nats_message(service)[1].split(b"Nats-Request-Info: ")[1].splitlines()[0])
        assert [info[name] for name in ("acc", "user", "client_type")] == ["A", "a", "mqtt"]


def test_a_trace_shows_the_mqtt_subscriber(server):
    one = Ports(server, ACCOUNTS)
    head = b"NATS/1.0\r\nNats-Trace-Dest: trace\r\nNats-Trace-Only: true\r\n\r\n"
    with log_in(one.server, "a", ["trace"]) as tracer, one.device(**LOGIN) as device:
        assert device.subscribe("a/+") == 0
        tracer.send(b"HPUB a.b %d %d\r\n%s\r\nPUB a.c 0\r\n\r\n" % (len(head), len(head), head))
        egress = json.loads(nats_message(tracer)[1])["events"][-1]
        assert [egress[name] for name in ("type", "cid", "sub")] == ["eg", one.connection("d")["cid"], "a.*"]
        assert device.message()[:2] == ("a/c", b"")


def test_metrics(server):
    assert "martlet_mqtt" not in scrape(server("-m", "-1")).text
    one = Ports(server, ACCOUNTS, tls(), flags=["--shards", "2"])

    def counts(name):
        return [sample.value for sample in scrape(one.server).all("martlet_mqtt_" + name)]

    assert one.answer(tls=context()) == NOT_AUTHORIZED
    with one.device("web", True, **LOGIN) as web, one.device("tls", tls=context(), **LOGIN) as secure:
        check_exchange(web, secure)
        assert secure.subscribe("stored", 1) == 1
        for _ in range(2):
            web.publish("stored", b"x", qos=1)
            assert secure.message()[:2] == ("stored", b"x")
        assert counts("received_messages_total") == counts("sent_messages_total") == [1, 2, 0]
        assert (one.connection("web")["in_msgs"], one.connection("tls")["out_msgs"]) == (3, 3)
        assert counts("connections") == [2] and counts("refused_connects_total") == [1]
    wait_for(lambda: counts("connections") == [0], "both are gone")
    assert scrape(one.server).all("martlet_certificate_expiry_timestamp_seconds", port="mqtt")
    assert one.server.ports()["mqtt"] == [f"mqtt://127.0.0.1:{one.mqtt}"]
