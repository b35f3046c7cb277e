"""/metrics: its values, its bounds, and the page that lists them."""
import concurrent.futures
import contextlib
import os
import pathlib
import socket
import time

import pytest

import metrics_reference
import tls_pki
from harness import Server, free_port, wait_for
from observed import HOSTILE, flood, log_in, scrape, slow_consumer, start_cluster
from replicated import accounts
from roaming_client import RoamingClient
from stuck_queues import add_idle_consumers

PAGE = pathlib.Path(__file__).parents[3] / "docs/metrics.md"
MUTE = '{user: mute, password: mute, permissions: {publish: {deny: "secret"}}}'
CONFIG = 'http: 127.0.0.1:-1\nserver_name: one\njetstream { store_dir: "{dir}/store" }\n' + accounts(users=MUTE)


@pytest.fixture
def server(server_command, backend):
    with Server([*server_command, "--io_backend", backend, "--shards", "2"], config=CONFIG) as started:
        yield started


def test_traffic_drops_and_transit_are_counted(server):
    with log_in(server, subscribe=["a"]) as one, log_in(server, "mute", subscribe=["a"]) as two:
        two.send(b"PUB a 2\r\nhi\r\n" * 50 + b"PUB nobody 0\r\n\r\n" * 3 + b"PUB secret 0\r\n\r\n")
        two.ping()
        one.ping()
        found = wait_for(lambda: (now := scrape(server)).sum("martlet_transit_seconds_count") == 100 and now, "copies")
    assert found.sum("martlet_received_messages_total", kind="client") == found.sum("gnatsd_varz_in_msgs") == 54
    assert found.sum("martlet_sent_bytes_total") == found.sum("gnatsd_connz_out_bytes") == 200
    assert found.sum("martlet_account_sent_messages_total", account="APP") == 100
    assert {one.labels["cause"]: one.value for one in found.all("martlet_dropped_messages_total") if one.value} == {
        "no_subscribers": 3, "not_permitted": 1}
    assert [one.value for one in found.all("martlet_shard_connections", role="clients")] == [1, 1]
    buckets = [one.value for one in found.all("martlet_transit_seconds_bucket")]
    assert buckets == sorted(buckets) and buckets[-1] == 100 and found.sum("martlet_transit_seconds_sum") > 0
    wait_for(lambda: scrape(server).sum("martlet_closed_connections_total") == 2, "both are gone")
    assert scrape(server).sum("martlet_account_sent_messages_total", account="APP") == 100


def test_the_traffic_of_an_account_never_falls_while_clients_come_and_go(server):
    def churn():
        for _ in range(150):
            with log_in(server) as client:
                client.send(b"PUB a 0\r\n\r\n" * 10)
                client.ping()
    totals = []
    with concurrent.futures.ThreadPoolExecutor(2) as pool:
        runs = [pool.submit(churn) for _ in range(2)]
        while not all(run.done() for run in runs):
            found = scrape(server, "?exporter=false")
            totals.append(found.sum("martlet_account_received_messages_total", account="APP"))
    assert totals == sorted(totals) and totals[-1] <= 3000
    wait_for(lambda: scrape(server).sum("martlet_account_received_messages_total", account="APP") == 3000, "all")


def test_consumers_with_the_greatest_lag_are_listed_and_the_rest_counted(server):
    app = RoamingClient([server])
    app.add_stream("S", 1, subjects=["s.*"], max_consumers=2000)
    add_idle_consumers(app, "S", 1100, filter_subject="s.idle")
    app.add_consumer("S", "zlate", filter_subject="s.busy")
    app.add_stream("T", 1)
    for _ in range(7):
        app.put("s.busy")
    found = scrape(server)
    assert len(found.all("martlet_consumer_lag_messages")) == len(found.all("jetstream_consumer_num_pending")) == 1000
    assert found.sum("martlet_unlisted_consumers") == 101 and found.sum("martlet_disk_sync_seconds_count") >= 7
    found = scrape(server, "?streams=1&consumers=1&accounts=1")
    assert [(one.labels, one.value) for one in found.all("martlet_consumer_lag_messages")] == [
        ({"account": "APP", "stream": "S", "consumer": "zlate"}, 7)]
    assert [found.sum("martlet_unlisted_" + kind) for kind in ("streams", "consumers", "accounts")] == [1, 1100, 3]
    assert scrape(server, "?streams=0&consumers=0").sum("martlet_consumer_greatest_lag_messages") == 7
    assert {server.get("/metrics?" + bad).status for bad in ("streams=10001", "consumers=-1", "exporter=x")} == {400}


def test_names_stay_text(server):
    app = RoamingClient([server])
    name = '<b"{a="b"},é'
    app.add_stream(name, 1, subjects=["s"])
    app.add_consumer(name, name, description=HOSTILE + "\nfake 1\n" + "é" * 100)
    (sample,) = scrape(server).all("jetstream_consumer_num_pending", stream_name=name, consumer_name=name)
    assert sample.labels["consumer_desc"].startswith(HOSTILE + "\\nfake 1\\n")


def test_a_reload_adds_and_removes_accounts(server):
    server.reload(CONFIG.replace("OTHER", "NEW"))
    assert {one.labels["account"] for one in scrape(server).all("martlet_account_connections")} == {
        "$G", "APP", "NEW", "SYS"}


def test_scrapers_that_read_nothing_leave_health_checks_alone(server_command):
    cluster = start_cluster(server_command)
    with contextlib.ExitStack() as stack:
        stack.callback(cluster.stop)
        cluster.app.add_stream("S")
        add_idle_consumers(cluster.app, "S", 1000, description="d" * 128)
        member = cluster.leader("S")
        size = len(member.get("/metrics").body)
        statuses = []
        for _ in range(80):
            stuck = stack.enter_context(socket.socket())
            stuck.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, 4096)
            stuck.connect(("127.0.0.1", member.monitor_port))
            stuck.sendall(b"GET /metrics HTTP/1.1\r\nHost: x\r\n\r\n" * 3)
            statuses.append(stuck.recv(12, socket.MSG_WAITALL)[9:])
            assert member.get("/healthz?js-meta-only=true").status == 200
        assert size > 3 << 20 and set(statuses) == {b"200", b"503"}


def test_the_page_lists_every_metric(server_command, tmp_path):
    """With MARTLET_UPDATE_DOCS=1 it writes the page."""
    secure = f'websocket {{ listen: "127.0.0.1:-1", tls {{ {tls_pki.pair(tls_pki.Cert())} }} }}\n'
    port = free_port()
    far = Server(server_command, config=f"gateway {{name: far, listen: 127.0.0.1:{port}}}")
    gateway = f'gateway {{name: C, listen: "127.0.0.1:-1", gateways: [{{name: far, url: "nats://127.0.0.1:{port}"}}]}}\n'
    cluster = start_cluster(server_command, top=accounts() + secure + gateway + 'mqtt { listen: "127.0.0.1:-1" }\n',
                            jetstream=f'offload {{ url: "file://{tmp_path}" }}')
    try:
        cluster.app.add_stream("S", metadata={"martlet.offload_after": "1h"})
        cluster.app.add_consumer("S", "c", metadata={"martlet.order_by": "subject", "martlet.dead_letter": "term"})
        member = cluster.leader("S")
        with slow_consumer(member), log_in(member) as client:
            flood(client, "S.a", 1)
            found = wait_for(lambda: (now := scrape(member)).all("martlet_route_round_trip_seconds")
                             and now.all("martlet_gateway_round_trip_seconds")
                             and now.sum("martlet_slow_clients") == 1 and now, "a round trip and a slow client")
        assert 0 < found.sum("martlet_certificate_expiry_timestamp_seconds", port="websocket") - time.time() < 86400
        assert found.sum("martlet_output_queue_bytes") > 1 << 20
        assert [found.sum("martlet_" + name) for name in ("route_up", "meta_member_up", "healthy")] == [2, 3, 1]
        assert found.sum("martlet_raft_elections_total") >= 1 and len(found.all("martlet_replica_lag_entries")) == 2
    finally:
        cluster.stop()
        far.stop()
    wanted = PAGE.read_text().split(metrics_reference.MARKER)[0] + metrics_reference.reference(found.families)
    if os.environ.get("MARTLET_UPDATE_DOCS"):
        PAGE.write_text(wanted)
    assert PAGE.read_text() == wanted
