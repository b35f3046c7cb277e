"""/diagz, `martlet diagnose` and `martlet can-stop`."""
import contextlib
import json
import re
import signal
import subprocess
import threading
import urllib.parse

import pytest

import tls_pki
from harness import Server, Skip, free_port, wait_for
from network_lab import NetworkLab, address
from observed import HOSTILE, diagnoses, flood, log_in, scrape, slow_consumer, start_cluster, wait_for_diagnosis
from replicated import accounts
from roaming_client import RoamingClient

BASE = "http: 127.0.0.1:-1\n" + accounts(app="").replace(", jetstream: enabled", "")


@pytest.fixture
def start(server_command):
    with contextlib.ExitStack() as stack:
        yield lambda config, *flags: stack.enter_context(Server([*server_command, *flags], config=BASE + config))


@pytest.fixture
def cluster(server_command):
    started = start_cluster(server_command)
    yield started
    started.stop()


def run(martlet, verb, server, *flags):
    done = subprocess.run([*martlet, verb, "-m", f"127.0.0.1:{server.monitor_port}", *flags],
                          capture_output=True, text=True, check=False)
    return done.returncode, done.stdout + done.stderr


def member(name, port, routes=(), more="", cluster_name="C"):
    urls = json.dumps([one if isinstance(one, str) else f"nats://127.0.0.1:{one}" for one in routes])
    cluster = f"name: {cluster_name}, listen: 127.0.0.1:{port}, routes: {urls}\n{more}"
    return f"server_name: {name}\ncluster {{ {cluster} }}\n"


def test_a_client_that_reads_nothing(start, backend):
    server = start("", "--io_backend", backend)
    assert server.json("/diagz")["diagnoses"] == []
    with slow_consumer(server, HOSTILE) as slow:
        text = wait_for_diagnosis(server, "slow_consumer")["text"]
        who = f'Client {slow.info["client_id"]} ({json.dumps(HOSTILE)}, 127.0.0.1:{slow.sock.getsockname()[1]}, '
        assert text.startswith(who + 'user "app", account APP) is ')
        assert 8 < float(re.search(r" is ([\d.]+) MiB behind", text)[1]) < 17
        assert re.search(r'mostly on "prices\.\*"\. The backlog began at \S+Z, \d+s ago\. The client is slow', text)
        assert "SECRET" not in server.get("/diagz").body and "<img" not in server.get("/diagz").body
        slow.ping()
        wait_for(lambda: not diagnoses(server, "slow_consumer"), "it has caught up")


def test_a_closed_slow_consumer_is_remembered_and_many_are_counted(start):
    server = start("max_pending: 24MB\nwrite_deadline: 60s\nno_fast_producer_stall: true\n")
    with contextlib.ExitStack() as stack:
        for _ in range(20):
            stack.enter_context(log_in(server, subscribe=["a"]))
        publisher = stack.enter_context(log_in(server))
        flood(publisher, "a", 16)
        wait_for_diagnosis(server, "slow_consumer", "More clients are behind: 4.")
        assert len(diagnoses(server, "slow_consumer")) == 17 and scrape(server).sum("martlet_slow_clients") == 20
        flood(publisher, "a", 24)
        wait_for(lambda: len(diagnoses(server, "slow_consumer_closed")) == 16, "the closed ones")
    text = diagnoses(server, "slow_consumer_closed")[0]["text"]
    assert "as Slow Consumer (Pending Bytes)" in text and 'mostly on "a"' in text and "The client was slow" in text


def test_a_lossy_network_is_told_from_a_slow_client(server_command):
    try:
        lab = NetworkLab(2)
    except Skip as why:
        pytest.skip(str(why))
    with contextlib.ExitStack() as stack:
        stack.callback(lab.close)
        stack.enter_context(lab.inside(1))
        server = stack.enter_context(Server(server_command, ["-a", "0.0.0.0"], config=BASE + "write_deadline: 60s"))
        with lab.inside(2):
            reader = stack.enter_context(log_in(server, subscribe=["a"], host=address(1)))
        lab.deafen(2, [1])
        flood(stack.enter_context(log_in(server)), "a", 8)
        assert "The network is slow" in wait_for_diagnosis(server, "slow_consumer")["text"]
        lab.hear_all(2)
        reader.reset()


def test_a_configured_route_that_is_missing_until_its_server_starts(start):
    ports = free_port(), free_port()
    one = start(member("n1", ports[0], [ports[0], f"nats://route:hunter2@127.0.0.1:{ports[1]}"]))
    found = wait_for_diagnosis(one, "missing_route", f"no route to 127.0.0.1:{ports[1]}")
    assert "refused" in found["text"] and "Start that server" in found["fix"]
    assert len(diagnoses(one, "missing_route")) == 1 and "hunter2" not in one.get("/diagz").body
    two = start(member("n2", ports[1]))
    wait_for(lambda: not one.json("/diagz")["diagnoses"], "the route")
    assert [(peer["name"], peer["state"]) for peer in one.json("/diagz")["peers"]] == [("n2", "connected")]
    two.kill()
    wait_for_diagnosis(one, "missing_route", f"no route to n2 (127.0.0.1:{ports[1]})")
    assert scrape(one).sum("martlet_route_up", peer="n2") == 0


def test_a_reload_that_removes_the_route_ends_the_diagnosis(start):
    port = free_port()
    one = start(member("n1", port, [free_port()]))
    wait_for_diagnosis(one, "missing_route")
    one.reload(BASE + member("n1", port))
    assert one.json("/diagz")["diagnoses"] == []


@pytest.mark.parametrize(("other", "fix"), [
    ({"cluster_name": "D"}, "same cluster.name"),
    ({"more": "authorization { user: a, password: b }"}, "user and password"),
    ({}, "Use the cluster port"),
])
def test_a_refused_route_names_its_fix(start, other, fix):
    port = free_port()
    two = start(member("n2", port, **other))
    one = start(member("n1", free_port(), [port if other else two.port]))
    wait_for(lambda: any(fix in found["fix"] for found in diagnoses(one, "missing_route")),
             lambda: str(one.json("/diagz")["diagnoses"]))


def test_an_advertised_address_that_leads_nowhere(start):
    seed, nowhere = free_port(), free_port()
    start(member("n1", seed))
    two = start(member("n2", free_port(), [seed], f'advertise: "127.0.0.1:{free_port()}"'))
    wait_for(lambda: two.json("/diagz")["peers"], "the first route")
    start(member("n3", free_port(), [seed], f'advertise: "127.0.0.1:{nowhere}"'))
    found = wait_for_diagnosis(two, "unreachable_address", f"Server n3 is announced at 127.0.0.1:{nowhere}")
    assert "cluster_advertise on n3" in found["fix"]


def test_a_certificate_that_ends_soon_until_a_reload_replaces_it(start):
    def tls(days):
        return f"tls {{ {tls_pki.pair(tls_pki.Cert(valid=(-60, days * 86400)))} }}"
    server = start(tls(2))
    assert "The certificate of the client port expires at" in diagnoses(server, "certificate")[0]["text"]
    server.reload(BASE + tls(90))
    assert not diagnoses(server, "certificate")


def test_can_stop_follows_the_other_members(cluster, martlet):
    first, second, third = cluster.members
    cluster.app.add_stream("S")
    cluster.wait_until_healthy()
    assert run(martlet, "can-stop", first, "--wait", "30s") == (0, "n1 can stop now.\n")
    third.kill()
    assert "check the routes" in wait_for_diagnosis(first, "member_offline", "Server n3")["fix"]
    assert [run(martlet, "can-stop", one)[0] for one in (first, second)] == [2, 2]

    def names_only_the_third(one):
        status, text = run(martlet, "can-stop", one)
        assert status == 2
        return "The stream S of account APP needs 2 of its 3 replicas and would have 1: n3 is off" in text
    # If n3 led, the other one counts only after the election. /healthz does not wait for so new a stream.
    for one in (first, second):
        wait_for(lambda one=one: names_only_the_third(one), "the election")
    assert run(martlet, "diagnose", first)[0] == 2 and run(martlet, "can-stop", third)[0] == 1
    reviver = threading.Thread(target=cluster.revive)
    reviver.start()
    assert run(martlet, "can-stop", first, "--wait", "60s")[0] == 0
    assert third.get("/healthz").status == 200
    reviver.join()


def test_a_removed_server_can_stop(cluster, martlet):
    third = cluster.members[2]
    cluster.app.add_stream("S")
    cluster.system.change("SERVER.REMOVE", peer=third.name)
    wait_for_diagnosis(third, "meta_group", "removed this server")
    status, text = run(martlet, "can-stop", third, "--wait", "30s", "--ignore-restart")
    assert status == 0, text


def test_a_removed_server_cannot_stop_while_it_has_the_only_copy_of_a_stream(server_command, martlet):
    cluster = start_cluster(server_command, [{}, {}, {"tags": ["only"]}])
    try:
        third = cluster.members[2]
        cluster.app.add_stream("S", 1, placement={"tags": ["only"]})
        cluster.app.put("S.a")
        cluster.system.change("SERVER.REMOVE", peer=third.name)
        # Only that server can confirm this, after it has heard of its removal.
        cluster.app.update("S", description="fits no other server")
        status, text = run(martlet, "can-stop", third, "--ignore-restart")
        assert status != 0 and "stream S of account APP is only on this server" in text
    finally:
        cluster.stop()


def test_a_replica_that_no_server_could_take_is_reported_until_one_does(cluster):
    first, _, third = cluster.members
    for name, replicas in (("S", 3), ("T", 3), ("TWO", 2)):
        cluster.app.add_stream(name, replicas)
    assert not diagnoses(first, "missing_replicas")
    cluster.system.change("SERVER.REMOVE", peer=third.name)
    found = wait_for_diagnosis(first, "missing_replicas", "More streams lack replicas: 1.")
    assert "The stream S of account APP has only 2 of its 3 replicas." in found["text"]
    cluster.wait_for_holders("S", cluster.others(third))
    third.wipe()
    third.rename("n4")
    third.start()
    wait_for(lambda: not diagnoses(first, "missing_replicas"), "the diagnosis ends")
    assert third in cluster.peers("S")


def test_a_frozen_server_is_found_without_jetstream(start):
    ports = free_port(), free_port()
    one = start(member("n1", ports[0]) + "ping_max: 1\n")
    two = start(member("n2", ports[1], [ports[0]]))
    wait_for(lambda: any("rtt" in peer for peer in one.json("/diagz")["peers"]), "a round trip")
    two.signal(signal.SIGSTOP)
    try:
        assert wait_for_diagnosis(one, "silent_route")["text"].startswith("Server n2 (127.0.0.1:")
        assert scrape(one).sum("martlet_route_up", peer="n2") == 0
    finally:
        two.signal(signal.SIGCONT)
    wait_for(lambda: not one.json("/diagz")["diagnoses"], "it answers again")
    assert "Stale" not in one.log()


def test_streams_that_have_lost_their_servers_are_named_and_their_mirrors_fall_silent(cluster):
    app = cluster.app
    app.add_stream("ONE", 1)
    holder = cluster.leader("ONE")
    app.add_stream("M", mirror={"name": "ONE"})
    cluster.lead_on("M", cluster.others(holder)[0])
    app.put("ONE.a")
    app.wait_for_count("M", 1)

    def silence():
        return app.info("M")["mirror"]["active"] / 10**9
    wait_for(lambda: silence() > 0.5, "a pause")
    wait_for(lambda: 0 < silence() < 0.5, "the idle origin says that it is there")
    holder.kill()
    first, second = cluster.others(holder)
    text = wait_for_diagnosis(first, "stream_unavailable")["text"]
    assert text == f"The stream ONE of account APP is unavailable: its only copy is on {holder}."
    assert scrape(second).sum("martlet_unavailable_streams") == 1
    wait_for(lambda: silence() > 2, "the mirror notices")
    second.kill()
    wait_for_diagnosis(first, "stream_unavailable", "M of account APP is unavailable: it has no majority without")
    cluster.revive()
    wait_for(lambda: not diagnoses(first, "stream_unavailable") and 0 < silence() < 2, "all are back")


def test_a_hand_over_leaves_health_and_the_times_of_consumers_alone(cluster):
    app = cluster.app
    app.add_stream("S")
    app.add_consumer("S", "c")
    app.put("S.a")
    app.ack(*app.pull("S", "c", 1))
    cluster.wait_until_healthy()
    answers, done = set(), threading.Event()

    def poll():
        while not done.is_set():
            answers.update(json.loads(one.get("/healthz").body).get("error") for one in cluster.members)
    poller = threading.Thread(target=poll)
    poller.start()
    try:
        for _ in range(10):
            cluster.step_down("S")
            info = app.consumer("S", "c")
            assert "last_active" in info["delivered"] and "last_active" in info["ack_floor"]
    finally:
        done.set()
        poller.join()
    assert answers == {None}


@pytest.mark.parametrize("wanted", [
    {"type": "ACCOUNT", "account": "NO"}, {"type": "STREAM", "account": "APP", "stream": "NO"},
    {"type": "CONSUMER", "account": "APP", "stream": "S", "consumer": "NO"}])
def test_health_says_what_is_missing_in_the_types_of_the_reference(server_command, wanted):
    with Server(server_command, config='http: 127.0.0.1:-1\njetstream { store_dir: "{dir}" }\n' + accounts()) as server:
        RoamingClient([server]).add_stream("S", 1)
        names = {"stream": "S", "consumer": "c", **wanted}
        reply = server.get("/healthz?details=true&" + urllib.parse.urlencode(names))
    (error,) = json.loads(reply.body)["errors"]
    assert '"NO" not found' in error.pop("error") and (reply.status, error) == (404, wanted)


def test_a_frozen_or_leaving_member_does_not_count(cluster):
    first, second, third = cluster.members
    cluster.app.add_stream("S")
    wait_for(lambda: first.json("/diagz")["can_stop"], "all are current")
    third.signal(signal.SIGSTOP)
    try:
        assert not first.json("/diagz")["can_stop"]
    finally:
        third.signal(signal.SIGCONT)
    wait_for(lambda: first.json("/diagz")["can_stop"], "it is back")
    with log_in(second), log_in(second):
        second.signal(signal.SIGUSR2)
        wait_for(lambda: not first.json("/diagz")["can_stop"], "it is leaving")


def test_streams_without_three_replicas_have_their_own_status(cluster, martlet):
    for number in range(30):
        cluster.app.add_stream(f"R{number}", 1, storage="memory")
    holder = cluster.leader("R0")
    status, text = run(martlet, "can-stop", holder, "--wait", "30s")
    assert status == 3 and "R0 of account APP is only in the memory of this server" in text
    assert run(martlet, "can-stop", holder, "--allow-unreplicated", "--wait", "30s")[0] == 0
    assert len(holder.json("/diagz")["stop_reasons"]) <= 9
    assert len(cluster.members[1].json("/diagz?streams=true")["streams"]) == 30


def test_the_system_account_asks_without_a_monitoring_port(server_command, martlet):
    with Server(server_command, config='server_name: one\njetstream { store_dir: "{dir}" }\n' + accounts()) as server:
        def ask(verb, user):
            done = subprocess.run([*martlet, verb, "-s", f"nats://{user}:{user}@127.0.0.1:{server.port}"],
                                  capture_output=True, text=True, check=False)
            return done.returncode, done.stdout
        assert ask("diagnose", "sys") == (0, "one has found no problems.\n")
        assert [ask("can-stop", "sys")[0], ask("can-stop", "app")[0]] == [0, 1]
        RoamingClient([server]).add_stream("S", 1)
        assert ask("can-stop", "sys")[0] == 3


def test_the_console_is_served_below_the_base_path_and_can_be_switched_off(start):
    server = start("http_base_path: /m\n")
    page = server.get("/m/console")
    assert "default-src 'none'" in page.headers["content-security-policy"]
    for file in re.findall(r'(?:href|src)="(console/[^"]+)"', page.body):
        assert server.get("/m/" + file).status == 200
    assert server.get("/m/console/").headers["location"] == "/m/console"
    assert server.get("/m/console/absent.js").status == 404
    server.reload(BASE + "http_base_path: /m\nconsole: false\n")
    assert [server.get("/m" + path).status for path in ("/console", "/console/main.js", "/diagz")] == [404, 404, 200]
    assert "console" not in server.get("/m").body
