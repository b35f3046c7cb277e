"""The `nats` command, nats-surveyor and prometheus-nats-exporter on three servers, beside and among nats-servers."""
import contextlib
import dataclasses
import json
import re
import subprocess
import urllib.request
import zipfile

import pytest

from harness import PATIENCE_SECONDS, free_port, wait_for
from observed import Scrape, log_in, scrape, start_cluster, wait_for_diagnosis, wait_for_only
from replicated import Member, accounts
from roaming_client import RoamingClient

CORE = accounts(app="").replace(", jetstream: enabled", "")


@contextlib.contextmanager
def running(*words, **options):
    process = subprocess.Popen([str(word) for word in words], stdout=options.pop("stdout", subprocess.DEVNULL),
                               stderr=subprocess.STDOUT, **options)
    try:
        yield process
    finally:
        process.kill()
        process.wait()


def scrape_port(port):
    def attempt():
        with contextlib.suppress(OSError):  # it is starting
            opener = urllib.request.build_opener(urllib.request.ProxyHandler({}))
            return opener.open(f"http://127.0.0.1:{port}/metrics").read().decode()
    return Scrape(wait_for(attempt, "the metrics"))


def through_surveyor(programs, member):
    port = free_port()
    with running(programs / "nats-surveyor", "-a", "127.0.0.1", "-p", port, "-s", f"nats://127.0.0.1:{member.port}",
                 "--user", "sys", "--password", "sys", "-c", 3, "--accounts", "--accounts-detailed", "--raftz",
                 "--jsz", "all", "--timeout", "10s"):
        return scrape_port(port)


def through_exporter(programs, member):
    port = free_port()
    pages = ["-varz", "-connz", "-routez", "-subz", "-healthz", "-accstatz", "-accountz", "-leafz", "-gatewayz"]
    for page in [*pages, "-jsz"]:  # /varz names a page from its first request on, and the exporter reads names once
        member.get("/" + page[1:].replace("subz", "subsz"))
    with running(programs / "prometheus-nats-exporter", "-a", "127.0.0.1", "-p", port, *pages, "-jsz", "all",
                 "-use_internal_server_name", f"http://127.0.0.1:{member.monitor_port}"):
        return scrape_port(port)


def names(found):
    return {one.name for one in found.samples if one.name.startswith(("nats_", "gnatsd_", "jetstream_"))}


@contextlib.contextmanager
def with_streams(command, reference=False):
    """Yields a cluster and the member that leads its stream S."""
    cluster = start_cluster(command)
    try:
        app = cluster.app
        if reference:  # nats-server reports itself healthy before its meta leader counts all peers as online
            wait_for(lambda: "error" not in app.try_add_stream("S"), "nats-server places three replicas")
        app.add_stream("S")
        app.add_stream("M", mirror={"name": "S"})
        app.add_stream("O", sources=[{"name": "S"}])
        app.add_consumer("S", "c")
        app.fill("S", 10)
        app.ack(*app.pull("S", "c", 1))
        for stream in "MO":
            app.wait_for_count(stream, 10)
        yield cluster, cluster.leader("S")
    finally:
        cluster.stop()


def test_the_exporters_yield_the_names_that_they_do_for_nats_server(server_command, reference_command, built_client):
    programs = built_client("exporters").builder.out
    with with_streams(reference_command, reference=True) as (cluster, leader):
        wanted = [set().union(*(names(through_exporter(programs, one)) for one in cluster.members)),
                  names(through_surveyor(programs, leader))]
    with with_streams(server_command) as (cluster, leader):
        exported = [through_exporter(programs, one) for one in cluster.members]
        surveyed = through_surveyor(programs, leader)
        own = [scrape(one) for one in cluster.members]
    found = [set().union(*map(names, exported)), names(surveyed)]
    # These depend on when a server last saved its meta state.
    assert [{name for name in one - other if "snapshot_last" not in name} for one, other in zip(wanted, found)] == [
        set(), set()]
    assert all(re.search("_martlet_|_dropped_frames_|snapshot_last", name) for name in found[0] - wanted[0])
    assert found[1] <= wanted[1] and min(map(len, wanted)) > 80
    assert [surveyed.sum("nats_core_jetstream_" + name) for name in ("enabled", "cluster_raft_group_leader")] == [3, 1]
    omitted = re.compile(r"accountz|leafz|_(limit|offset|fanout|duration_ns)$|_martlet_|_dropped_frames_|snapshot_last"
                         r"|subsz_(total|server_id)|routez_server|gnatsd_accstatz_leaf_nodes")
    assert {name for name in found[0] - set().union(*map(names, own)) if not omitted.search(name)} == set()
    theirs, ours = (scrapes[cluster.members.index(leader)] for scrapes in (exported, own))
    for name in ("jetstream_stream_total_messages", "jetstream_stream_last_seq", "jetstream_consumer_num_pending",
                 "jetstream_consumer_ack_floor_stream_seq", "jetstream_account_storage_used", "gnatsd_varz_start"):
        assert sorted(map(str, ours.all(name))) == sorted(
            str(dataclasses.replace(one, labels={key: one.labels[key] for key in ours.all(name)[0].labels}))
            for one in theirs.all(name))


def is_meshed(member):
    """Two servers that dial each other at once need a second to agree on the route of the system account."""
    routes = member.json("/routez")["routes"]
    return len(routes) == 8 and all(one["subscriptions"] for one in routes if "account" in one)


@pytest.fixture(scope="module", params=["alone", "mixed"])
def trio(request, server_command, reference_command):
    """Three servers without JetStream, with a client of APP each. In the mixed cluster n3 is a nats-server."""
    ports = [free_port() for _ in range(3)]
    commands = [server_command] * 2 + [reference_command if request.param == "mixed" else server_command]
    with contextlib.ExitStack() as stack:
        members = [stack.enter_context(Member(command, f"n{number}", port, ports, None, [f"tag{number}"], CORE))
                   for number, (command, port) in enumerate(zip(commands, ports, strict=True), 1)]
        for member in members:
            member.wait_ready()
            member.is_reference = member.command == reference_command
            member.reader = stack.enter_context(log_in(member, subscribe=["news.*"], name=f"reader-{member}"))
        for member in members:
            wait_for(lambda member=member: is_meshed(member), "all routes")
        system = RoamingClient([members[2]], "sys")
        ping = f"$SYS.REQ.SERVER.{members[2].json('/varz')['server_id']}.STATSZ"
        wait_for(lambda: system.request(ping).json()["statsz"]["active_servers"] == 3, "n3 counts the others")
        system.close()
        yield members


@pytest.fixture
def nats(nats_cli, tmp_path):
    def command(member, *words, user="sys"):
        return [*nats_cli, "--no-context", "-s", f"nats://{user}:{user}@127.0.0.1:{member.port}", *map(str, words)]

    def run(member, *words, user="sys"):
        done = subprocess.run(command(member, *words, user=user), cwd=tmp_path, capture_output=True, text=True,
                              check=False, timeout=2 * PATIENCE_SECONDS)
        assert done.returncode == 0, f"{words}: {done.stdout}{done.stderr}"
        return done.stdout
    run.command = command
    return run


def rows(table):
    """By their first cell."""
    cells = [[cell.strip() for cell in line.strip("│ ").split("│")] for line in table.splitlines() if "│" in line]
    return {row[0]: row[1:] for row in cells}


def test_nats_server_commands_report_each_member(trio, nats):
    first = trio[0]
    listed = {one["server"]["name"]: one["statsz"] for one in json.loads(nats(first, "server", "list", 3, "--json"))}
    assert {name: len(one["routes"]) for name, one in listed.items()} == {"n1": 8, "n2": 8, "n3": 8}
    assert "ok: 3 / err: 0" in nats(first, "server", "report", "health", 3)
    assert {"n1", "n2", "n3"} <= rows(nats(first, "server", "report", "routes", 3)).keys()
    connections = json.loads(nats(first, "server", "report", "connections", "--account", "APP", "--json"))
    assert sorted(one["name"] for one in connections) == ["reader-n1", "reader-n2", "reader-n3"]
    report = json.loads(nats(first, "server", "report", "accounts", "APP", "--json"))
    assert (report["connections"], report["subscriptions"]) == (3, 3)
    assert json.loads(nats(first, "server", "request", "variables", "--tags", "tag2", 1))["server"]["name"] == "n2"
    assert re.search(r"Connections: 1\b", nats(first, "server", "info", "n2"))
    assert nats(first, "server", "ping", 3).count("rtt=") == 3
    assert nats(first, "server", "check", "server", "--name", "n2", "--conn-warn", 5, "--conn-critical", 9,
                "--format", "nagios").startswith("OK")


def test_a_user_sees_its_account_on_all_members(trio, nats):
    for member in (trio[0], trio[2]):
        found = nats(member, "account", "report", "connections", user="app")
        assert sorted(re.findall(r"reader-n\d", found)) == ["reader-n1", "reader-n2", "reader-n3"]
        found = nats(member, "account", "report", "statistics", user="app")
        assert sorted(re.findall(r"tag\d", found)) == ["tag1", "tag2", "tag3"]
        assert re.search(r"Account: APP", nats(member, "account", "info", user="app"))
    app = RoamingClient([trio[0]])
    wait_for(lambda: app.once("$SYS.DEBUG.SUBSCRIBERS", "news.a").body == b"3", "three subscribers")
    app.close()


@pytest.mark.parametrize("deliver", [False, True])
def test_nats_trace_follows_a_message_from_any_member(trio, nats, deliver):
    for member in (trio[0], trio[2]):
        text = nats(member, "trace", "news.a", "hello", *(["--deliver"] if deliver else []), user="app")
        assert sorted(re.findall(r'Client "(reader-n\d)"', text)) == ["reader-n1", "reader-n2", "reader-n3"], text
        assert re.search(r"Client: 3\s+Router: 2", text), text
        for one in trio:
            one.reader.send(b"PING\r\n")
            assert one.reader.until(b"PONG\r\n").count(b"hello") == deliver


def test_nats_events_shows_a_client_come_and_go(trio, nats, tmp_path):
    with open(tmp_path / "events", "w") as out, running(*nats.command(trio[2], "events", "--json"), stdout=out):
        def has_both():
            log_in(trio[1], name="visitor").close()
            text = (tmp_path / "events").read_text()
            return "visitor" in text and "client_connect" in text and "client_disconnect" in text
        wait_for(has_both, lambda: (tmp_path / "events").read_text())


def test_nats_audit_gathers_from_each_member(trio, nats, tmp_path):
    nats(trio[0], "audit", "gather", "--output", "audit.zip", "--no-server-profiles", "--no-progress")
    with zipfile.ZipFile(tmp_path / "audit.zip") as archive:
        files = archive.namelist()
    for page in ("variables", "connections", "routes", "health"):
        assert all(any(f"/{member}/" in file and page in file for file in files) for member in trio), files
    report = json.loads(nats(trio[0], "audit", "analyze", "audit.zip", "--json"))
    assert {one["check"]["code"] for one in report["checks"] if one["outcome_string"] == "FAIL"} == set()


def test_the_diagnosis_names_a_nats_server_among_the_members(trio):
    if trio[2].is_reference:
        text = wait_for_diagnosis(trio[0], "mixed_versions")["text"]
        assert re.search(r"Martlet [\d.]+ on n1, n2; nats-server 2\.15\.4 on n3", text)
    else:
        wait_for_only(trio[0])
