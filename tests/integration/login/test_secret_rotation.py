"""Each secret between servers changes by reloads, in any order of the servers."""
import contextlib
import itertools
import os
import socket

import pytest

from harness import Client, free_port, wait_for
from jwts import Key, credentials, user_jwt
from login_stage import Login, Realm
from tls_pki import Cert, authority, pair, save, trusting
from upgrades import upgrade

PASSWORDS = ["old", "secret"]
HASHES = ["$2a$04$W2zko751KUvVy59mUTWmpOpUICSwnh3TuRLP8NMzaPV25U3AyJE3m",
          "$2a$04$W2zko751KUvVy59mUTWmpOjcCAQIfsR0Ujzhrr0GIP1FII2UpNEK6"]
CAS = [authority(), authority()]
CERTIFICATES = [Cert(ca) for ca in CAS]
KEYS = [Key("user"), Key("user")]


def secret(kind, step):
    """The keys of the block that listens, the login in a URL, and the keys of a leaf's remote."""
    word, certificate = PASSWORDS[step], CERTIFICATES[step]
    tls = f"timeout: 30, {pair(certificate)}, "
    own_ca, both_cas = tls + trusting(CAS[step]), tls + trusting(*CAS)
    password = (f"authorization {{user: u, password: {word}}}", f"u:{word}@", "")
    return {
        "password": password,
        "first password": password if step else ("", "", ""),
        "hash": (f'authorization {{user: u, password: "{HASHES[step]}"}}', f"u:{word}@", ""),
        "user": (f"authorization {{user: {word}, password: pw}}", f"{word}:pw@", ""),
        "authority": (f"tls {{{own_ca}, verify: true}}", "", f"tls {{{own_ca}}}"),
        "pin": (f'tls {{{both_cas}, verify: true, pinned_certs: ["{certificate.pin()}"]}}', "", f"tls {{{both_cas}}}"),
        "nkey": (f"authorization {{nkey: {KEYS[step].public}}}", "", f"nkey: {KEYS[step].seed}"),
        "token": ("", f"{word}@", ""),
    }[kind]


def config(link, kind, step, ports, index, host="127.0.0.1"):
    own, login, remote = secret(kind, step)
    urls = [f'"nats://{login}{host}:{port}"' for port in ports]
    listen = f"listen: 127.0.0.1:{ports[index]}\n{own}\n"
    if link == "gateway":
        others = ", ".join(f"{{name: g{number}, url: {url}}}" for number, url in enumerate(urls))
        return f"gateway {{name: g{index}, {listen}gateways: [{others}]}}"
    if link != "leaf":
        return f"cluster {{name: c, {listen}routes: [{', '.join(urls if link == 'mesh' else urls[:1])}]}}"
    if index > 0:
        return f'leafnodes {{reconnect: "50ms", remotes: [{{url: {urls[0]}\n{remote}}}]}}'
    return f"leafnodes {{{listen}}}\n" + f"authorization {{token: {PASSWORDS[step]}}}" * (kind == "token")


def reload(one, text):
    one.reload(text)
    assert "Failed to reload" not in one.log()


def wait_for_traffic(servers, log_in=Login):
    """Until a message gets from each server to each other one."""
    subject = os.urandom(4).hex()
    with contextlib.ExitStack() as stack:
        clients = [stack.enter_context(log_in(one)).admitted() for one in servers]
        missing = set(itertools.permutations(range(len(servers)), 2))
        for client in clients:
            client.send(f"SUB {subject}.* 1\r\n".encode())

        def all_arrived():
            for index, client in enumerate(clients):
                client.send(f"PUB {subject}.{index} 0\r\n\r\nPING\r\n".encode())
                heard = client.until(b"PONG\r\n").decode()
                missing.difference_update((other, index) for other in range(len(clients))
                                          if f"{subject}.{other}" in heard)
            return not missing
        wait_for(all_arrived, lambda: f"{missing}: " + "\n".join(one.log()[-1500:] for one in servers))


KINDS = ["password", "first password", "hash", "user", "authority", "pin"]


@pytest.mark.parametrize("order", ["forwards", "backwards"])
@pytest.mark.parametrize("link, kind", [*itertools.product(["mesh", "seed", "gateway", "leaf"], KINDS),
                                        ("leaf", "nkey"), ("leaf", "token")])
def test_the_servers_find_each_other_with_the_new_secret(server, link, kind, order):
    ports = [free_port() for _ in range(3 if link in ("mesh", "seed") else 2)]
    servers = [server(config=config(link, kind, 0, ports, index)) for index in range(len(ports))]
    wait_for_traffic(servers, lambda one: Login(one, auth_token=PASSWORDS[0]))
    turns = list(enumerate(servers))[::1 if order == "forwards" else -1]
    for index, one in turns:
        reload(one, config(link, kind, 1, ports, index))
    wait_for_traffic(servers, lambda one: Login(one, auth_token=PASSWORDS[1]))
    # Links may have stayed. A new process knows only the new secret, so the others must use it too.
    restarted = turns[0][1]
    restarted.kill()
    restarted.start()
    wait_for_traffic(servers, lambda one: Login(one, auth_token=PASSWORDS[1]))


def route_ids(one):
    return {route["rid"] for route in one.json("/routez").get("routes") or []}


def wait_for_listed_routes(servers):
    def is_settled(one):
        routes = one.json("/routez").get("routes") or []
        return len(routes) == 8 and all(route["is_configured"] for route in routes if "account" not in route)
    wait_for(lambda: all(map(is_settled, servers)), servers[0].log)


@pytest.mark.parametrize("host", ["127.0.0.1", "localhost"])
def test_members_that_list_each_other_keep_their_routes(server, host):
    ports = [free_port() for _ in range(3)]
    servers = [server("-m", "-1", config=config("mesh", "password", 0, ports, index, host)) for index in range(3)]
    wait_for_listed_routes(servers)
    upgrade(servers[0])
    before = [route_ids(one) for one in servers]
    for index, one in enumerate(servers):
        reload(one, config("mesh", "password", 1, ports, index, host))
        wait_for_traffic(servers)
    assert [route_ids(one) for one in servers] == before
    with Client(ports[0], greet=False) as late:
        late.send(b'CONNECT {"user":"u","pass":"old","name":"late","cluster":"c"}\r\n')
        assert b"Authorization Violation" in late.rest()[0]


def test_a_route_that_is_being_dialled_gets_the_new_password(server):
    ports = [free_port() for _ in range(2)]
    early = server(config=config("seed", "password", 0, ports, 1))
    reload(early, config("seed", "password", 1, ports, 1))
    wait_for_traffic([early, server(config=config("seed", "password", 1, ports, 0))])


def test_a_hub_keeps_links_until_their_user_is_removed(server):
    def hub_config(*names):
        users = ", ".join(f"{{user: {name}, password: pw}}" for name in names)
        return f"leafnodes {{listen: 127.0.0.1:-1, authorization {{users: [{users}]}}}}"
    hub = server("-m", "-1", config=hub_config("old"))
    leaf = server(config=f'leafnodes {{remotes: [{{url: "nats://old:pw@127.0.0.1:{hub.leaf_port}"}}]}}')
    wait_for_traffic([hub, leaf])
    link = hub.json("/leafz")["leafs"][0]["id"]
    reload(hub, hub_config("old", "new"))
    upgrade(hub)
    assert hub.json("/leafz")["leafs"][0]["id"] == link
    reload(hub, hub_config("new"))
    wait_for(lambda: "Authorization Violation" in leaf.log() and not hub.json("/leafz")["leafnodes"], leaf.log)


@pytest.mark.parametrize("hub_first", [True, False])
@pytest.mark.parametrize("same_path", [True, False])
def test_a_leaf_takes_a_new_credentials_file(server, hub_first, same_path):
    realm = Realm()
    realm.more = "leafnodes {listen: 127.0.0.1:-1}"
    account = realm.account()
    jwts = [user_jwt(account, key) for key in KEYS]
    old, new = (save(credentials(jwt, key).encode()) for jwt, key in zip(jwts, KEYS, strict=True))
    hub = server(config=realm.config())
    remote = f'leafnodes {{reconnect: "50ms", remotes: [{{url: "nats://127.0.0.1:{hub.leaf_port}", creds: "%s"}}]}}'
    leaf = server(config=remote % old)

    def log_in(one):
        return Login(one, KEYS[1], jwt=jwts[1]) if one is hub else Login(one)

    def revoke():
        realm.account({"revocations": {KEYS[0].public: 2**32}}, account)
        reload(hub, realm.config())

    def replace():
        if same_path:
            os.replace(new, old)
        reload(leaf, remote % (old if same_path else new))

    wait_for_traffic([hub, leaf], log_in)
    for step in (revoke, replace) if hub_first else (replace, revoke):
        step()
    wait_for(lambda: "Leafnode connection closed" in hub.log(), hub.log)
    wait_for_traffic([hub, leaf], log_in)


def test_a_leaf_gives_its_proxy_the_new_password(server):
    with socket.create_server(("127.0.0.1", 0)) as proxy:
        proxy.settimeout(30)
        text = ('leafnodes {reconnect: "50ms", remotes: [{url: "ws://127.0.0.1:1", '
                f'proxy {{url: "http://127.0.0.1:{proxy.getsockname()[1]}", username: u, password: %s}}}}]}}')
        reload(server(config=text % "old"), text % "new")

        def has_new_login():
            with proxy.accept()[0] as connection:
                return b"Basic dTpuZXc=" in connection.recv(4096)
        wait_for(has_new_login, "u:new")
