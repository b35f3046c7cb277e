"""What people start a server with when they come from nats-server, and what they meet then.

The files are made after those of public charts, images and test harnesses.
"""
import http.client
import signal
import subprocess

import pytest

import harness
from harness import PATIENCE_SECONDS, Client

HELM_CHART = """{
  "http_port": 8222,
  "lame_duck_duration": "30s",
  "lame_duck_grace_period": "10s",
  "pid_file": "%(dir)s/nats.pid",
  "port": 4222,
  "server_name": $SERVER_NAME
}
"""

HELM_CHART_CLUSTER = """{
  "cluster": {
    "name": "nats",
    "no_advertise": true,
    "port": -1,
    "routes": [ "nats://127.0.0.1:1", "nats://127.0.0.1:2" ]
  },
  "http_port": 8222,
  "max_payload": 2MB,
  "port": 4222,
  "server_name": $SERVER_NAME,
  "server_tags": [ $SERVER_NAME ]
}
"""

OPERATOR_CHART = """
# NATS Clients Port
port: 4222

# PID file shared with configuration reloader.
pid_file: "%(dir)s/nats.pid"

###############
# Monitoring  #
###############
http: 8222
server_name: $POD_NAME

###################################
# NATS Full Mesh Clustering Setup #
###################################
cluster {
  port: -1
  name: nats
  routes = [
    nats://127.0.0.1:1
    nats://127.0.0.1:2
  ]
  cluster_advertise: $CLUSTER_ADVERTISE
  connect_retries: 120
}
client_advertise: $POD_NAME.nats.default.svc:4222
include "%(dir)s/limits.conf"

authorization {
  timeout: 2
  # users: [ { user: a, password: b } ]
}
"""

DOCKER_IMAGE = """
# Client port of 4222 on all interfaces
port: 4222

# HTTP monitoring port
monitor_port: 8222

# This is for clustering multiple servers together.
cluster {
  name: "my_cluster"
  port: -1

  # Routes are protected, so need to use them with --routes flag
  # e.g. --routes=nats-route://ruser:T0pS3cr3t@otherdockerhost:6222
  authorization {
    user: ruser
    password: T0pS3cr3t
    timeout: 2
  }

  # Routes are actively solicited and connected to from this server.
  routes = []
}
"""

CLOUD_FOUNDRY = """
net: "127.0.0.1"
port: 4222
prof_port: 0
http: "127.0.0.1:0"
write_deadline: "2s"

debug: false
trace: false
logtime: true

authorization {
  timeout: 15
}

cluster {
  no_advertise: true
  host: "127.0.0.1"
  port: -1
  authorization { user: "nats", password: "secret", timeout: 15 }
  routes = [ nats-route://nats:secret@127.0.0.1:1 ]
}
"""

WINDOWS_EDITOR = "\ufefflisten: 127.0.0.1:4222\r\n# Notepad was here\r\nmax_connections: 100\r\n"

EVERYTHING_OFF = """
listen: 0.0.0.0:4222
jetstream: disabled
accounts {}
no_auth_user: ""
mappings = {}
leafnodes { remotes = [] }
gateway {}
websocket { no_tls: true }
mqtt {}
resolver: MEMORY
ocsp: false
proxy_protocol: false
https_port: 0
"""

INFRASTRUCTURE_AS_CODE = ('{"port":4222,"server_name":"a-1","jetstream":false,"log_file":"",'
                          '"max_pending":67108864,"system_account":"$SYS","accounts":{"$SYS":{}}}')

SUPERCLUSTER = """
jetstream { store_dir: "%(dir)s/js" }
gateway {
  name: "east"
  listen: "127.0.0.1:-1"
  authorization { user: gate, password: secret }
  gateways: [
    {name: "east", url: "nats://gate:secret@127.0.0.1:1"},
    {name: "west", urls: ["nats://gate:secret@127.0.0.1:2"]},
  ]
}
"""

# Name: file, flags, environment.
DEPLOYMENTS = {
    "helm-chart": (HELM_CHART, (), {"SERVER_NAME": "nats-0"}),
    "helm-chart-with-a-number": (HELM_CHART_CLUSTER, (), {"SERVER_NAME": "007"}),
    "operator-chart": (OPERATOR_CHART, (), {"POD_NAME": "nats-0", "CLUSTER_ADVERTISE": "nats-0.nats.default.svc"}),
    "docker-image": (DOCKER_IMAGE, ("--cluster_name", "other"), {}),
    "cloud-foundry": (CLOUD_FOUNDRY, (), {}),
    "supercluster-without-routes": (SUPERCLUSTER, (), {}),
    "windows-editor": (WINDOWS_EDITOR, (), {}),
    "everything-off": (EVERYTHING_OFF, (), {}),
    "infrastructure-as-code": (INFRASTRUCTURE_AS_CODE, (), {}),
    "compose": (None, ("--cluster_name", "NATS", "--cluster", "nats://0.0.0.0:-1", "--http_port", "-1",
                       "--routes=nats://ruser:T0pS3cr3t@127.0.0.1:1"), {}),
    "compose-without-schemes": (None, ("--cluster", "127.0.0.1:-1", "--routes", "127.0.0.1:1,localhost:2"), {}),
    "library-harness": (None, ("-sd", "/data"), {}),
    "library-harness-with-a-file": ("max_payload: 64KB\n", ("-sd=/data", "-js=false", "-DV"), {}),
}


@pytest.mark.parametrize("name", DEPLOYMENTS)
def test_a_deployment_starts(server, name, tmp_path):
    text, flags, env = DEPLOYMENTS[name]
    (tmp_path / "limits.conf").write_text("max_subscriptions: 1000\n")
    text = text and text.replace("%(dir)s", str(tmp_path))
    if text and "http" in text:
        flags = (*flags, "-m", "-1")  # whatever the file says
    one = server(*flags, config=text, env=env)
    with Client(one.port) as client:
        client.send(b"SUB a 1\r\nPUB a 1\r\nx\r\n")
        assert client.until(b"MSG a 1 1\r\nx\r\n")
        if "SERVER_NAME" in env:
            assert client.info["server_name"] == env["SERVER_NAME"]


def refused(server_command, *flags):
    """Exit code, standard output and standard error of a server that does not start."""
    done = subprocess.run([*server_command, *flags], capture_output=True, text=True, timeout=PATIENCE_SECONDS,
                          check=False)
    return done.returncode, done.stdout, done.stderr


def test_all_that_is_missing_is_named_at_once(server_command):
    path = harness.write_config("port: -1\njetstream { tpm {} }\n\nmax_payload: 100\nprof_port: 1\n")
    lines = "".join(f"{path}:{place}: \"{key}\" asks for {feature}: not supported yet\n"
                    for place, key, feature in (("2:13", "tpm", "encryption keys in a TPM"), ("5:1", "prof_port", "a profiling port")))
    assert refused(server_command, "-c", path) == (1, "", "nats-server: " + lines)
    code, out, err = refused(server_command, "-t", "-c", path)
    assert (code, out) == (1, "") and err.endswith(lines)


def test_jetstream_beside_gateways_is_explained(server, server_command, tmp_path):
    line = 'not one for the supercluster: other clusters reach it with the domain "east"'
    one = server(config=SUPERCLUSTER.replace("%(dir)s", str(tmp_path)))
    assert one.log().count(line) == 1 and "secret" not in one.log()
    code, _, err = refused(server_command, "-t", "-c", one.config_path)
    assert code == 0 and line in err


def test_a_mistyped_flag_is_no_success(server_command):
    assert refused(server_command, "--no-advertise") == (
        1, "", "flag provided but not defined: -no-advertise\n    did you mean --no_advertise?\n")


def test_the_log_names_the_configuration(server):
    one = server(config="max_payload: 8388609\n")
    log = one.log()
    assert f"[INF] Using configuration file: {one.config_path} (sha256:" in log
    warning = "[WRN] Maximum payloads over 8.00 MB are generally discouraged and could lead to poor performance"
    assert log.index("Using configuration") < log.index(warning) < log.index("Listening for client")
    one.configure("max_payload: 9MB\n")
    one.signal(signal.SIGHUP)
    harness.wait_for(lambda: "Reloaded server configuration" in one.log(), one.log)
    assert one.log().count(warning) == 2


# The Prometheus exporter of the public chart puts a slash between a URL that ends with one and the path.
def test_the_exporter_finds_its_numbers(server, backend):
    one = server("-m", "-1", "--io_backend", backend)
    connection = http.client.HTTPConnection("127.0.0.1", one.monitor_port, timeout=PATIENCE_SECONDS)
    for path, wanted in (("//varz", "/varz"), ("//connz?limit=1", "/connz?limit=1")):
        connection.request("GET", path)
        answer = connection.getresponse()
        answer.read()
        assert (answer.status, answer.getheader("Location")) == (307, wanted)
        connection.request("GET", wanted)
        answer = connection.getresponse()
        assert answer.status == 200 and b'"server_id"' in answer.read()


def test_clients_hear_of_a_new_max_payload(server, backend):
    one = server("--io_backend", backend, "--shards", "2", config="max_payload: 100\n")
    clients = [Client(one.port) for _ in range(4)]
    old = Client(one.port, greet=False)  # knows no other INFO than the first
    old.read_info()
    old.send(b'CONNECT {"verbose":false}\r\n')
    old.ping()
    one.configure("max_payload: 200\n")
    one.signal(signal.SIGHUP)
    for client in clients:
        client.until(b'"max_payload":200')
        client.line()
        client.send(b"PUB a 150\r\n" + b"x" * 150 + b"\r\n")
        client.ping()
    old.send(b"PING\r\n")
    assert old.line() == b"PONG"
    for client in (*clients, old):
        client.close()


PROBE = b"NATS/1.0\r\nNats-Trace-Dest: t\r\nNats-Trace-Only: true\r\n\r\n"


def hpub(subject, headers, payload):
    return b"HPUB %b %d %d\r\n%b%b\r\n" % (subject, len(headers), len(headers) + len(payload), headers, payload)


def test_a_probe_is_not_delivered(server, backend):
    """Not here, and not behind a route: the messages around it come."""
    cluster = "cluster { name: c, listen: \"127.0.0.1:-1\", routes: [%s] }\n"
    first = server("--io_backend", backend, "--shards", "2", config=cluster % "")
    second = server("--io_backend", backend, config=cluster % first.ports()["cluster"][0])
    subscribers = [Client(one.port) for one in (first, first, second)]
    for client in subscribers:
        client.send(b"SUB a 1\r\nSUB ready 2\r\n")
        client.ping()
    with Client(first.port) as publisher:
        harness.wait_for(lambda: reaches(publisher, subscribers[2]), "no route")
        usual = b"NATS/1.0\r\nA: b\r\n\r\n"
        publisher.send(hpub(b"a", PROBE, b"1") + hpub(b"a", usual, b"2") + hpub(b"a", PROBE, b"3") * 3 +
                       hpub(b"a", usual, b"4"))
        for client in subscribers:
            text = client.until(b"4\r\n")
            assert text.count(b"HMSG a 1") == 2 and b"Nats-Trace" not in text
    for client in subscribers:
        client.close()


def reaches(publisher, subscriber):
    publisher.send(b"PUB ready 0\r\n\r\n")
    publisher.ping()
    try:
        return subscriber.until(b"MSG ready 2 0\r\n\r\n", 0.1)
    except TimeoutError:
        return None
