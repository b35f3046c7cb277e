"""docs/examples/production.conf, with the certificates that docs/deploy.md makes.

Three hosts become one: only the host names, the ports and the directories in the file are changed.
"""
import json
import os
import re
import subprocess
import time

import pytest

import server_process
from tutorial_shell import ROOT, STEP

NAMES = ("nats1", "nats2", "nats3")
PASSWORDS = {"app": "12ab34", "admin": "9e99"}  # as from `openssl rand -hex`, so they can look like numbers


def make_certificates(folder):
    [commands] = [step for step, _ in STEP.findall((ROOT / "docs/deploy.md").read_text()) if "openssl req" in step]
    subprocess.run(["sh", "-ec", commands.replace("$name.example.com", "localhost")], cwd=folder, check=True)


def on_this_host(name, route_ports, certificates):
    text = (ROOT / "docs/examples/production.conf").read_text()
    changes = {f"{peer}.example.com:6222": f"localhost:{port}" for peer, port in route_ports.items()}
    changes |= {":6222": f":{route_ports[name]}", ":4222": f":{server_process.free_port()}",
                ":8222": f":{server_process.free_port()}", "0.0.0.0": "127.0.0.1", "/srv/martlet": "{dir}",
                "/etc/martlet/tls/server": f"{certificates}/{name}", "/etc/martlet/tls/ca": f"{certificates}/ca"}
    assert all(original in text for original in changes)
    return re.sub("|".join(map(re.escape, changes)), lambda found: changes[found[0]], text)


def wait_until_healthy(members):
    deadline = time.monotonic() + server_process.PATIENCE_SECONDS
    for member in members:
        while (reply := member.get("/healthz")).status != 200:
            if time.monotonic() > deadline:
                raise server_process.TooLate(f"{reply.body}\n{member.log()[-2000:]}")
            time.sleep(0.05)


def stored_messages(member):
    return member.json("/jsz")["messages"]


@pytest.mark.skipif("MARTLET_WITHOUT_REPLICATION" in os.environ, reason="the server is built without replication")
def test_three_servers_replicate_a_message_over_tls(server, martlet, tmp_path):
    make_certificates(tmp_path)
    route_ports = {name: server_process.free_port() for name in NAMES}
    members = [server(port=None, config=on_this_host(name, route_ports, tmp_path),
                      env={"SERVER_NAME": name, "SERVER_HOST": "localhost",
                           "APP_PASSWORD": PASSWORDS["app"], "ADMIN_PASSWORD": PASSWORDS["admin"]}) for name in NAMES]
    wait_until_healthy(members)

    def run(member, user, *arguments):
        login = ["--user", user, "--password", PASSWORDS[user]] if user else []
        return subprocess.run([*martlet, "-s", f"tls://localhost:{member.port}", "--tlsca", tmp_path / "ca.pem",
                               "--timeout", f"{server_process.PATIENCE_SECONDS:.0f}s", *login, *arguments],
                              capture_output=True, text=True, check=False)

    def request(member, user, subject, body):
        done = run(member, user, "req", "--raw", subject, body)
        assert done.returncode == 0, done.stderr
        answer = json.loads(done.stdout)
        assert "error" not in answer
        return answer

    stream = {"name": "ORDERS", "subjects": ["orders.>"], "num_replicas": 3, "max_bytes": 80 << 30}
    request(members[0], "app", "$JS.API.STREAM.CREATE.ORDERS", json.dumps(stream))
    wait_until_healthy(members)
    assert request(members[0], "app", "orders.new", "hello")["seq"] == 1

    deadline = time.monotonic() + server_process.PATIENCE_SECONDS
    while (counts := [stored_messages(member) for member in members]) != [1, 1, 1]:
        if time.monotonic() > deadline:
            raise server_process.TooLate(f"the servers have {counts} messages")
        time.sleep(0.05)

    for name, member in zip(NAMES, members, strict=True):
        varz = member.json("/varz")
        assert varz["tls_required"] and varz["cluster"]["tls_required"] and varz["cluster"]["tls_verify"]
        assert request(member, "admin", f"$SYS.REQ.SERVER.{varz['server_id']}.VARZ", "")["server"]["name"] == name
        refused = run(member, None, "pub", "orders.new", "anonymous")
        assert refused.returncode != 0 and "authorization violation" in refused.stderr.lower()
