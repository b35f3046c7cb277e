"""Settings take effect, are refused, or say that they were adjusted; and the commands that explain them."""
import os
import signal
import subprocess

import pytest

from harness import wait_for
from setting_probes import Peer, admits, handshake, info, make_certificate, try_reload, varz

SYS = "accounts {$SYS {users: [{user: sys}]}}\n"
CLUSTER = "cluster {name: c, listen: 127.0.0.1:-1, %s}"
# The prefix and length of an ML-DSA-44 user key.
POST_QUANTUM_KEY = "UPQ2".ljust(2108, "A")


def run(*command):
    done = subprocess.run(command, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, timeout=60, check=False)
    return done.returncode, done.stdout


@pytest.fixture
def file(tmp_path):
    def write(text, name="server.conf"):
        (tmp_path / name).write_text(text + "\n")
        return tmp_path / name
    return write


@pytest.mark.parametrize("text, error", [
    ("max_payload: 2MB, max_pending: 1MB", "cannot be higher than max_pending"),
    ("no_auth_user: a", "users/nkeys are not defined"),
    ("authorization {proxy_required: true}", "proxy_required needs"),
    *((f'jetstream {{enabled: false, domain: "{name}"}}', "invalid domain name")
      for name in ("ACK", "FC", "SNAPSHOT", "EVENT", "a b", "a.b")),
    ('jetstream {store_dir: "{dir}"}, accounts {$SYS {jetstream: true}}', "on the system account"),
    ('jetstream {max_file: "99999999T"}', "too big"),
    (CLUSTER % "compression: zip", "unsupported compression mode"),
    ("mqtt {port: -1}", "mqtt requires JetStream"),
    ("port: 4294971518", "out of range"),
    ("listen: 4294971518", "out of range"),
    ("max_control_line: -1", "negative"),
    ("ocsp {allowed_clockskew: 301}", "not between 0 and 5m0s"),
    ("allowed_algorithms: [ML-DSA-44]", "post-quantum"),
    ("allowed_algorithms: [rsa]", "unsupported algorithm"),
    ("authorization {users: [{nkey: KEY}]}", "post-quantum"),
    ("proxies {trusted: [{key: KEY}]}", "post-quantum"),
])
def test_check_start_and_reload_refuse_alike(server, server_command, text, error):
    text = text.replace("KEY", POST_QUANTUM_KEY)
    one = server(config="")
    accepted, log = try_reload(one, text)
    assert not accepted and error in log
    code, out = run(*server_command, "-t", "-c", one.config_path)
    assert code == 1 and error in out
    with pytest.raises(RuntimeError, match=error):
        server(config=text)


@pytest.mark.parametrize("text, flags, warning", [
    ("", ["--shards", "100"], "shards 100 is out of range, using 64"),
    ("shards: 64", ["-js"], "shards 64 is out of range, using 63"),
    (CLUSTER % "pool_size: 600", [], "cluster.pool_size 600 is out of range, using 512"),
    ("max_closed_clients: -1", [], "is out of range, using 0"),
    ("", ["--log_size_limit", "100"], "log_size_limit has no effect"),
    ("feature_flags {other: true}", [], '"other" has no effect'),
])
def test_check_names_adjusted_values(server_command, file, text, flags, warning):
    code, out = run(*server_command, "-t", "-c", file("debug: false\n" + text), *flags)
    assert code == 0 and warning in out


def test_adjusted_values_are_logged_at_start_and_reload(server):
    one = server(config=CLUSTER % "pool_size: 600")
    assert "[WRN] cluster.pool_size 600 is out of range" in one.log()
    assert "[WRN] cluster.pool_size 700 is out of range" in try_reload(one, CLUSTER % "pool_size: 700")[1]


@pytest.mark.parametrize("old, new, status", [
    ("debug: false", "debug: true", 0),
    ("server_name: a", "server_name: b", 3),
    ("debug: false", "debgu: true", 1),
    ("port: 1", "port: 2", 0),  # the flag overrides both
    ("jetstream {max_file: 1MB}", "jetstream {max_file: 2MB}", 0),
    ("jetstream {max_file: 2MB}", "jetstream {max_file: 1MB}", 3),
    ("jetstream {}", "jetstream {max_mem: 1MB}", 3),
    ("jetstream {max_mem: 1MB}", "jetstream {}", 3),
])
def test_test_reload(server_command, file, old, new, status):
    assert run(*server_command, "-t", "-p", "3", "-c", file(old), "--test_reload", file(new, "new"))[0] == status


def test_raised_storage_limit_is_logged_and_monitored(server):
    one = server("-m", "-1", "-sd", "{dir}", config="jetstream {max_file: 1MB}")
    assert "Reloaded: JetStream max_file_store = 2.00 MB" in try_reload(one, "jetstream {max_file: 2MB}")[1]
    assert varz("jetstream", "config", "max_storage")(one) == 2 << 20


def test_longer_control_lines_cross_shards_or_are_refused(server):
    one = server("--shards", "2", config="")
    assert "not supported for MaxControlLine" in try_reload(one, "max_control_line: 2MB")[1]
    assert try_reload(one, "max_control_line: 380KB")[0]
    with Peer(one) as subscriber, Peer(one) as publisher:
        subscriber.say("SUB * 1\r\n")
        publisher.publish("s" * (379 << 10), "", "x" * 4000)
        assert subscriber.message()[1] == "x" * 4000


def test_connect_limit_applies_only_to_connect(server):
    one = server(config="max_connect_line: 16KB")
    assert not admits(one, name="n" * 17000)
    with Peer(one, name="n" * 16000) as peer:
        assert peer.admitted
        assert "maximum control line exceeded" in peer.say(f"SUB {'s' * 5000} 1\r\n")


@pytest.mark.parametrize("config", ["", "max_connect_line: 64KB"])
def test_post_quantum_login_is_refused_with_the_reason(server, config):
    with Peer(server("--auth", "t", config=config), nkey=POST_QUANTUM_KEY, sig="A" * 3227) as peer:
        assert not peer.admitted and "post-quantum nkeys are not supported" in peer.greeting


@pytest.mark.parametrize("flags, expected", [([], (True, None)), (["--tlsverify"], (True, True)),
                                             (["--tlsverify=optional"], (True, None)), (["--tls=false"], (None, None))])
def test_certificate_flags_enable_tls(server, tmp_path, flags, expected):
    make_certificate(tmp_path, "a")
    one = server(*flags, "--tlscert", tmp_path / "a.pem", "--tlskey", tmp_path / "a.key")
    assert (info("tls_required")(one), info("tls_verify")(one)) == expected


def test_reload_of_the_same_file_renews_the_route_certificate(server, tmp_path):
    for name in "ab":
        make_certificate(tmp_path, name)
    config = CLUSTER % (f'tls {{cert_file: "{tmp_path}/b.pem", key_file: "{tmp_path}/b.key", '
                        f'ca_file: "{tmp_path}/a.pem", timeout: 30}}')
    one = server(config=config)
    one.pki = tmp_path
    before = handshake("route")(one)
    make_certificate(tmp_path, "b")
    one.reload(config)
    assert handshake("route")(one) not in (before, None)


def test_remote_reloads_report_their_result(server):
    one = server(config=SYS)
    with Peer(one, user="sys") as admin:
        subject = f"$SYS.REQ.SERVER.{admin.info['server_id']}.RELOAD"
        for text, reason in (("nonsense: 1", 'unknown field "nonsense"'), ("server_name: b", "ServerName")):
            one.configure(SYS + text)
            error = admin.request(subject)["error"]
            assert error["code"] == 500 and reason in error["description"]
        one.configure(SYS + "max_payload: 5000")
        admin.send(("SUB done 1\r\n" + f"PUB {subject} done 0\r\n\r\n" * 20).encode())
        assert [admin.message()[1].get("error") for _ in range(20)] == [None] * 20
        assert info("max_payload")(one) == 5000


def test_system_requests_select_by_tags_and_domain(server):
    one = server("-sd", "{dir}", config=SYS + "server_tags: [east, ssd]\njetstream {domain: hub}")
    matching = [{"tags": ["east"]}, {"tags": ["SSD", "east"]}, {"tags": []}, {"domain": "hub"}]
    others = [{"tags": ["west"]}, {"tags": ["east", "ssd", "big"]}, {"domain": "hu"}]
    with Peer(one, user="sys") as admin:
        admin.say("SUB answer.* 1\r\n")
        for options in others + matching:
            admin.publish("$SYS.REQ.SERVER.PING.IDZ", f"answer.{options in matching}", options)
        assert [admin.message()[0][1] for _ in matching] == ["answer.True"] * len(matching)


@pytest.mark.parametrize("number, line", [(signal.SIGHUP, "Reloaded server"), (signal.SIGUSR1, "defined signal 1"),
                                          (signal.SIGUSR2, "Server Exiting"), (signal.SIGTERM, "Server Exiting")])
def test_signal_while_the_file_is_read_is_handled_after_the_start(server, tmp_path, file, number, line):
    path = tmp_path / "pipe"
    os.mkfifo(path)
    one = server("-c", path, wait=False)
    with open(path, "w") as pipe:  # returns when the server has opened it
        file("debug: false").rename(path)
        one.signal(number)
        pipe.write("debug: false\n")
    wait_for(lambda: line in one.log(), one.log)
    assert one.end() == 0


def test_explain_prints_values_as_they_are_written(martlet, file):
    path = file('''SECRET: canary
listen: 127.0.0.1:5000
max_conn: 7
cluster {port: 6222, routes: ["nats://r:canary@127.0.0.1:1"], authorization {user: r, password: $SECRET}}
jetstream {max_file: 2GB, ek: canary2, prev_key: canary, limits {duplicate_window: "1m"}}
accounts {A {jetstream {mem: 1024KB}, users: [{P: canary, user: 'q"x', pass: $P}]}}
mqtt {authorization {token: canary}}''')
    code, out = run(*martlet, "config", "explain", path)
    assert code == 0 and "canary" not in out
    for line in ("port = 5000  # follows", f"max_connections = 7  # {path}:3:", 'ping_interval = "2m"  # default',
                 "max_payload = 1MB ", "cluster.no_advertise = false ", "jetstream.max_file_store = 2GB ",
                 'jetstream.limits.duplicate_window = "1m" ', "accounts.A.jetstream.max_memory = 1MB "):
        assert "\n" + line in out
    assert r'user: "q\"x"' in out


def test_documented_defaults_are_the_real_ones(martlet, file):
    short = ("jetstream {}\ncluster {port: 1}\nwebsocket {port: 2, no_tls: true}\nauthorization {}\n"
             "server_name: a\nmqtt {port: 3}")
    blocks = {}
    for line in run(*martlet, "config", "explain", file(short))[1].splitlines():
        if not line.startswith("#"):
            path, value = line.split(" = ", 1)
            block, _, key = path.rpartition(".")
            blocks[block] = blocks.get(block, "") + f"{key} = {value}\n"
    full = blocks.pop("") + "".join(f"{block} {{\n{lines}}}\n" for block, lines in blocks.items())
    assert run(*martlet, "config", "diff", file(short), file(full, "full")) == (0, "no change\n")


def test_mistakes_get_a_hint(server_command, martlet, file):
    assert "whole number, without quotes" in run(*server_command, "-t", "-c", file('port: "4222"'))[1]
    assert 'did you mean "doctor"?' in run(*martlet, "docter")[1]
    assert 'did you mean "explain"?' in run(*martlet, "config", "explian")[1]
