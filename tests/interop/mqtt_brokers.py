"""Martlet, nats-server and Mosquitto as MQTT brokers on loopback, for tests and benchmarks."""
import contextlib
import getpass
import json
import pathlib
import shutil
import socket
import sys

TESTS = pathlib.Path(__file__).resolve().parents[1]
sys.path[:0] = [str(TESTS), str(TESTS / "integration")]
from harness import wait_for
from server_process import Server, free_port


def find_mosquitto():
    return shutil.which("mosquitto") or shutil.which("/usr/sbin/mosquitto")


def is_mosquitto(command):
    return pathlib.Path(command[0]).name == "mosquitto"


class Mosquitto(Server):
    def __init__(self, command, settings="", **options):
        self.mqtt_port = free_port()
        config = f"listener {self.mqtt_port} 127.0.0.1\nallow_anonymous true\nuser {getpass.getuser()}\n{settings}"
        super().__init__(command, port=None, config=config, **options)

    def wait_ready(self):
        def accepts():
            if not self.alive():
                raise RuntimeError(f"Mosquitto ended: {self.log()[-2000:]}")
            with socket.socket() as probe:
                return probe.connect_ex(("127.0.0.1", self.mqtt_port)) == 0

        wait_for(accepts, "Mosquitto accepts connections")


class NatsBroker(Server):
    """Martlet or nats-server, with JetStream. `jetstream` is added to that block of the configuration."""

    def __init__(self, command, settings="", jetstream="", name="one", **options):
        self.mqtt_port = free_port()
        super().__init__(command, ["-m", "-1"], **options, config=(
            f'server_name: {name}\njetstream {{ store_dir: "{{dir}}/js"\n{jetstream} }}\n'
            f"mqtt {{ listen: 127.0.0.1:{self.mqtt_port} }}\n{settings}"))


@contextlib.contextmanager
def nats_cluster(command, jetstream=""):
    """Three members. Each lists all three routes, from which nats-server takes the number of replicas."""
    ports = [free_port() for _ in range(3)]
    routes = json.dumps([f"nats://127.0.0.1:{port}" for port in ports])
    with contextlib.ExitStack() as stack:
        members = [stack.enter_context(NatsBroker(
            command, f"cluster {{ name: C, listen: 127.0.0.1:{port}, routes: {routes} }}", jetstream, f"n{number}"))
            for number, port in enumerate(ports)]
        wait_for(lambda: all(member.get("/healthz").status == 200 for member in members), "the cluster is healthy")
        yield members
