"""The last step of the demo: a cluster with TLS is upgraded in place, and its clients notice nothing."""
import contextlib
import json
import os
import pathlib
import shutil
import ssl
import subprocess
import time
from collections.abc import Callable

from demo_client import Client, DemoError, expect
from demo_server import Server, wait_until

CERTIFICATE = ("req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -days 1 -subj /CN=demo "
               "-addext subjectAltName=IP:127.0.0.1 -keyout key.pem -out cert.pem")
CONFIG = """
tls {{ cert_file: "{folder}/cert.pem", key_file: "{folder}/key.pem" }}
cluster {{
  name: secure, listen: "127.0.0.1:-1", routes: {routes}
  tls {{ cert_file: "{folder}/cert.pem", key_file: "{folder}/key.pem", ca_file: "{folder}/cert.pem" }}
}}
accounts {{
  SHOP {{ users: [{{user: shop}}], jetstream: enabled }}
  SYS {{ users: [{{user: admin, password: secret}}] }}
}}
system_account: SYS
no_auth_user: shop
"""


def install(program: str, path: pathlib.Path) -> None:
    """As a package manager does: a new file takes the name."""
    path.unlink(missing_ok=True)
    shutil.copy(program, path)


def start_cluster(start: Callable[..., Server], binary: pathlib.Path, folder: pathlib.Path) -> list[Server]:
    servers: list[Server] = []
    for name in "ABC":
        routes = [f"nats://127.0.0.1:{seed.ports['cluster']}" for seed in servers[:1]]
        config = folder / f"{name}.conf"
        config.write_text(CONFIG.format(folder=folder, routes=json.dumps(routes)))
        servers.append(start("-c", str(config), "-n", name, "-m", "-1", "-js", "-sd", str(folder / name),
                             binary=str(binary)))
    wait_until(lambda: all(len(server.peers()) == 2 and server.is_healthy() for server in servers), "a healthy cluster")
    return servers


def pass_order(number: int, publisher: Client, consumer: Client) -> None:
    consumer.publish("$JS.API.CONSUMER.MSG.NEXT.ORDERS.billing", "1", reply="_INBOX.orders")
    expect(publisher.request("orders", f"order {number}")["seq"] == number, f"order {number} is stored once")
    message = consumer.receive()
    expect(message.body == f"order {number}", f"order {number} is delivered next, not {message}")
    consumer.publish(message.reply, "+ACK")


def run_beside(work: Callable[[], None], *words: str) -> None:
    """Repeats `work` until the command has ended."""
    with subprocess.Popen(words, stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True) as command, \
            contextlib.ExitStack() as stack:
        stack.callback(command.kill)
        while command.poll() is None:
            work()
        output, errors = command.communicate()
    if command.returncode != 0:
        raise DemoError(output + errors)
    for line in output.splitlines():
        if "pgraded" in line:
            print("   " + line)


def show_upgrade(start: Callable[..., Server], program: str, martlet: str, folder: pathlib.Path) -> None:
    print("\n9. Upgrade. Three servers with TLS get a new binary. Their clients never reconnect and never retry.")
    for needed in filter(None, ("openssl", martlet)):
        if not shutil.which(needed):
            print(f"   skipped: it needs the program {os.path.basename(needed)}")
            return
    folder.mkdir()
    made = subprocess.run(["openssl", *CERTIFICATE.split()], cwd=folder, capture_output=True, text=True, check=False)
    expect(made.returncode == 0, "a certificate: " + made.stderr)
    binary = folder / "martlet-server"
    install(program, binary)
    a, b, c = start_cluster(start, binary, folder)
    tls = ssl.create_default_context(cafile=folder / "cert.pem")
    publisher, consumer = Client(a.port, tls), Client(b.port, tls)
    publisher.request("$JS.API.STREAM.CREATE.ORDERS",
                      json.dumps({"name": "ORDERS", "subjects": ["orders"], "num_replicas": 3}))
    publisher.request("$JS.API.CONSUMER.CREATE.ORDERS.billing", json.dumps(
        {"stream_name": "ORDERS", "config": {"durable_name": "billing", "ack_policy": "explicit"}}))
    consumer.subscribe("_INBOX.orders", 1)

    install(program, binary)
    delays: list[float] = []

    def order() -> None:
        begin = time.monotonic()
        pass_order(len(delays) + 1, publisher, consumer)
        delays.append(time.monotonic() - begin)

    if martlet:
        print("   $ martlet cluster upgrade", flush=True)
        run_beside(order, martlet, "cluster", "upgrade", "-s", f"tls://admin:secret@127.0.0.1:{c.port}",
                   "--tlsca", str(folder / "cert.pem"))
    else:
        for server in (a, b, c):
            print(f"   $ martlet-server -sl upgrade={server.process.pid}", flush=True)
            run_beside(order, str(binary), "-sl", f"upgrade={server.process.pid}")
            wait_until(server.is_healthy, "the upgraded server to catch up")
    orders, longest = len(delays), max(delays, default=0)
    expect(all(os.path.samefile(f"/proc/{server.process.pid}/exe", binary) for server in (a, b, c)),
           "all servers run the new file")
    expect(publisher.request("$JS.API.STREAM.INFO.ORDERS", "")["state"]["messages"] == orders, "no order is twice")
    print(f"   meanwhile {orders} orders went through a stream with three replicas, each once and in order, "
          f"without an error;\n   the slowest took {longest * 1000:.0f} ms from its publisher to its consumer")
