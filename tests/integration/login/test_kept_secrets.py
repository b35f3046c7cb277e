"""Neither the log, at any level, nor the monitoring port has anything with which one can log in."""
import base64
import json
import signal
import socket

import pytest

from harness import PATIENCE_SECONDS, Client, free_port, wait_for
from jwts import Key, credentials, user_jwt
from login_stage import Login, Realm, Request

SECRET = "hunter2"
PAGES = ["/varz", "/connz?auth=1&state=all&subs=detail", "/routez", "/gatewayz", "/leafz", "/accountz", "/diagz",
         "/healthz?details=true&leaf-remotes-connected=true", "/metrics"]


@pytest.fixture
def traced(server):
    return lambda config: server("-DV", "-m", "-1", config=config)


def expect_none(secrets, *servers, pages=PAGES):
    """It ends the servers, so that their logs are complete."""
    shown = [one.get(page).body for one in servers for page in pages]
    for one in servers:
        one.end()
        shown.append(one.log())
    lines = "\n".join(shown).splitlines()
    assert [line for line in lines if any(secret in line for secret in secrets)] == []


def send_until_closed(port, data):
    with Client(port, greet=False) as peer:
        peer.send(data)
        peer.rest()


def test_bearer_jwts_of_each_kind_of_connection(traced, tmp_path):
    realm, user = Realm(), Key("user")
    account = realm.account()
    jwt = user_jwt(account, user, {"bearer_token": True})
    leaf_port, web_port = free_port(), free_port()
    hub = traced(realm.config() + f"leafnodes {{listen: 127.0.0.1:{leaf_port}}}\n"
                 f"websocket {{listen: 127.0.0.1:{web_port}, no_tls: true, jwt_cookie: jwt}}")
    (tmp_path / "creds").write_text(credentials(jwt, user))
    leaf = traced(f'leafnodes {{remotes: [{{url: "nats://127.0.0.1:{leaf_port}", credentials: "{tmp_path}/creds"}}]}}')
    wait_for(lambda: hub.json("/leafz")["leafs"], "the link")
    Login(hub, jwt=jwt).admitted().close()
    with Login(hub, JWT=jwt).admitted() as client, Client(web_port, greet=False) as page:
        client.publish("issued", credentials(jwt, user).encode())
        assert client.does()
        lines = b"CONNECT {}\r\nPING\r\n"
        page.send(f"GET /?jwt={jwt} HTTP/1.1\r\nHost: h\r\nUpgrade: websocket\r\nConnection: Upgrade\r\n"
                  f"Sec-WebSocket-Version: 13\r\nSec-WebSocket-Key: {'A' * 22}==\r\nCookie: jwt={jwt}\r\n\r\n".encode())
        page.until(b"\r\n\r\n")
        page.send(bytes([0x82, 0x80 | len(lines), 0, 0, 0, 0]) + lines)
        page.until(b"PONG")
        expect_none([*jwt.split(".")[1:], user.seed], hub, leaf, pages=[*PAGES, f"/accountz?acc={account.public}"])
    assert "PUB issued" in hub.log() and '"jwt":"[REDACTED]"' in hub.log()


def test_each_spelling_of_a_password(traced):
    password = f'a",}}\\{SECRET}'
    one = traced(f"authorization {{user: u, password: {json.dumps(password)}}}")
    value, seed = json.dumps(password), Key("user").seed
    for members in [f'"pass":{value}', f'"PASS" : {value}', f'"p\\u0061ss":{value}', f'"pa\u017fs":{value}',
                    f'"pass":"{SECRET}","Pass":{value},"pass":null', f'"pass":{value},"secret":["{SECRET}"]']:
        with Client(one.port, greet=False) as client:
            client.send(f'CONNECT {{"user":"u",{members}}}\r\nPING\r\n'.encode())
            client.until(b"PONG")
    for line in [f'CONNECT {{"PASS":"{SECRET}', f'CONNCT {{"pass":"{SECRET}"}}', f'CONNECT {{"nkey":"{seed}"}}',
                 f'PUB a CONNECT {{"pass":"{SECRET}"}}', f"GET /?token={SECRET} HTTP/1.1"]:
        login = "" if line.startswith("CONNECT") else f'CONNECT {{"user":"u","pass":{value}}}\r\n'
        send_until_closed(one.port, f"{login}{line}\r\n".encode())
    expect_none([SECRET, seed], one)
    assert one.log().count("<<- [CONNECT") == 11 and one.log().count("parser ERROR") == 2


def test_the_password_of_a_device_also_at_the_wrong_port(traced):
    port = free_port()
    one = traced(f'server_name: s\njetstream {{store_dir: "{{dir}}"}}\n'
                 f"mqtt {{listen: 127.0.0.1:{port}, authorization {{token: {SECRET}}}}}")
    fields = b"\0\4MQTT\4\xc2\0\0\0\1d\0\1u\0\7" + SECRET.encode()
    connect = bytes([0x10, len(fields)]) + fields
    send_until_closed(one.port, connect + b"\r\n")
    with socket.create_connection(("127.0.0.1", port), PATIENCE_SECONDS) as device:
        device.sendall(connect)
        assert device.recv(4, socket.MSG_WAITALL) == b"\x20\2\0\0"
        expect_none([SECRET], one)


def test_the_logins_between_servers(traced):
    routes, gateways, leaf_port = [free_port(), free_port()], [free_port() for _ in range(3)], free_port()
    password = f'a",{SECRET}'
    login, in_url = f"authorization {{user: u, password: {json.dumps(password)}}}", f"u:a%22%2C{SECRET}@127.0.0.1"
    remotes = f'[{{name: A, url: "nats://{in_url}:{gateways[0]}"}}, {{name: B, url: "nats://{in_url}:{gateways[2]}"}}]'

    def gateway(name, port):
        return f"gateway {{name: {name}, listen: 127.0.0.1:{port}, {login}, gateways: {remotes}}}\n"

    members = [traced(gateway("A", gateways[at]) + f"cluster {{name: A, listen: 127.0.0.1:{routes[at]}, {login}, "
                      f'routes: ["nats://{in_url}:{routes[1 - at]}", "nats://{in_url}:{free_port()}"]}}')
               for at in range(2)]
    other = traced(gateway("B", gateways[2]))
    hub = traced(f"authorization {{token: {SECRET}}}\nleafnodes {{listen: 127.0.0.1:{leaf_port}}}")
    leaf = traced(f'leafnodes {{remotes: [{{url: "nats://{SECRET}@127.0.0.1:{leaf_port}"}}, '
                  f'{{url: "nats://{SECRET}@127.0.0.1:{free_port()}"}}]}}')
    wait_for(lambda: members[0].json("/routez")["routes"] and hub.json("/leafz")["leafs"]
             and all(one.json("/gatewayz")["inbound_gateways"] for one in (members[0], other)), "all connections")
    expect_none([SECRET], *members, other, hub, leaf)
    assert all("<<- [CONNECT" in one.log() for one in (members[0], other, hub))


@pytest.mark.parametrize("limit", [0, 900])
def test_the_messages_of_an_auth_callout(traced, limit):
    issuer = Key("account")
    one = traced(f"max_traced_msg_len: {limit}\n"
                 "accounts {AUTH {users: [{user: service, password: s}]}, APP {}}\n"
                 f"authorization {{timeout: 30, auth_callout {{issuer: {issuer.public}, account: AUTH, "
                 "auth_users: [service]}}")
    with Login(one, user="service", then=b"SUB $SYS.REQ.USER.AUTH 1\r\n", **{"pass": "s"}).admitted() as service:
        client = Login(one, user="ann", **{"pass": SECRET * 9})
        Request(service).grant(issuer, aud="APP")
        client.admitted().close()
    encoded = [base64.urlsafe_b64encode((SECRET * 3)[at:at + 12].encode()).decode() for at in range(3)]
    expect_none([SECRET, "eyJ", *encoded], one)
    assert "MSG $SYS.REQ.USER.AUTH" in one.log()


def test_a_reload_that_is_refused(traced):
    def gateway(password):
        return f"gateway {{name: A, listen: 127.0.0.1:-1, authorization {{user: u, password: {password}}}}}\n"

    one, digits, seed = traced(gateway(SECRET)), "9" * 30, Key("user").seed
    wrong = [f"authorization {{token: {digits}}}", f'leafnodes {{remotes: ["nats://{SECRET}@127.0.0.1:1"]}}',
             f'leafnodes {{remotes: [{{url: "nats://u:a/{SECRET}@127.0.0.1:1"}}]}}', f"accounts {{A {{nkey: {seed}}}}}",
             f"websocket {{port: -1, no_tls: true, authorization {{token: {SECRET}}}}}"]
    for count, text in enumerate(wrong, 1):
        one.configure(gateway(SECRET) + text)
        one.signal(signal.SIGHUP)
        wait_for(lambda count=count: one.log().count("Failed to reload") == count, one.log)
    expect_none([SECRET, digits, seed], one)
