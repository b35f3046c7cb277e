"""Real clients log in with everything that they can: passwords, tokens, nkeys, certificates, TLS and WebSocket."""
import os
import subprocess
import sys

import pytest

from clients import CLIENTS
from roaming import Program  # noqa: F401  (first: leads to the others)
from server_process import Server, free_port

sys.path.append(os.path.join(os.path.dirname(__file__), "..", "transcripts"))
from security_peer import make_certificates, openssl  # noqa: E402  (found by the line above)

NKEY = "UAB2CB576PHBBPQ5ODORRZ2LYCMWPZGWGCN2KDK7DXOIMZASKUY3RLKK"
SEED = "SUAAAAICAMCAKBQHBAEQUCYMBUHA6EARCIJRIFIWC4MBSGQ3DQOR4H776Y"
# What a client cannot do, or not in the version that is pinned.
UNABLE = {"cli": ("websocket",), "c": ("first", "websocket", "websocket_tls"), "python": ("websocket", "websocket_tls")}


@pytest.fixture(scope="module")
def pki():
    folder = make_certificates()["pki"]
    openssl("pkcs8", "-topk8", "-nocrypt", "-in", f"{folder}/alice.key", "-out", f"{folder}/alice.key8")
    with open(f"{folder}/seed", "w", encoding="utf-8") as file:
        file.write(SEED)
    return folder


@pytest.fixture(scope="module")
def logins(pki, request):
    """The lines of the file, and servers for them."""
    command = request.config.option.server.split()
    # On a busy machine a new JVM needs more than the default two seconds.
    tls = f'cert_file: "{pki}/server.pem", key_file: "{pki}/server.key", ca_file: "{pki}/ca.pem", timeout: 30'
    users = f"authorization {{ timeout: 30, users: [ {{user: alice, password: secret}}, {{nkey: {NKEY}}} ] }}"
    web = {name: free_port() for name in ("plain", "tls")}
    servers = {
        "tls": Server(command, config=f'{users}\ntls {{ {tls} }}\n'
                                      f'websocket {{ listen: "127.0.0.1:{web["tls"]}", tls {{ {tls} }} }}'),
        "mapped": Server(command, config=f'authorization {{ timeout: 30, users: [ {{user: "CN=alice,OU=eng,O=Acme"}} ] }}\n'
                                         f'tls {{ {tls}, verify_and_map: true }}'),
        "token": Server(command, config=f'authorization {{ timeout: 30, token: s3cr3t }}\n'
                                        f'websocket {{ listen: "127.0.0.1:{web["plain"]}", no_tls: true }}'),
        "first": Server(command, config=f"{users}\ntls {{ {tls}, handshake_first: true }}"),
    }
    url = {name: f"tls://localhost:{server.port}" for name, server in servers.items()}
    ca, user = {"ca": f"{pki}/ca.pem"}, {"user": "alice", "password": "secret"}
    yield {
        "password": {"url": url["tls"], **user, **ca},
        "wrong": {"url": url["tls"], **ca, "user": "alice", "password": "guess", "refused": "1"},
        "nkey": {"url": url["tls"], "seed": SEED, "seed_file": f"{pki}/seed", "nkey": NKEY, **ca},
        "certificate": {"url": url["mapped"], **ca, "cert": f"{pki}/alice.pem", "key": f"{pki}/alice.key",
                        "key8": f"{pki}/alice.key8"},
        "token": {"url": f"nats://localhost:{servers['token'].port}", "token": "s3cr3t"},
        "first": {"url": url["first"], **user, **ca, "first": "1"},
        "websocket": {"url": f"ws://localhost:{web['plain']}", "token": "s3cr3t"},
        "websocket_tls": {"url": f"wss://localhost:{web['tls']}", **user, **ca},
    }
    for server in servers.values():
        server.stop()


@pytest.mark.parametrize("name", CLIENTS)
def test_they_are_let_in(name, logins, pki, built_client, tmp_path):
    client = built_client(name)
    wanted = {login: fields for login, fields in logins.items() if login not in UNABLE.get(name, ())}
    path = tmp_path / "logins"
    path.write_text("".join("\t".join([f"name={login}", *(f"{k}={v}" for k, v in fields.items())]) + "\n"
                            for login, fields in wanted.items()))
    done = subprocess.run([str(word) for word in (*client.secure_argv(), path)], check=False, text=True,
                          stdout=subprocess.PIPE, timeout=300,
                          env={**os.environ, "NODE_EXTRA_CA_CERTS": f"{pki}/ca.pem"})
    told = done.stdout.splitlines()
    assert [line for line in told if line.startswith("FAIL")] == [], done.stdout
    assert {line.split()[1].rstrip(":") for line in told if line.startswith(("ok ", "SKIP "))} == set(wanted), done.stdout
