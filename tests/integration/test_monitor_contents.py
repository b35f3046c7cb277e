"""What the monitoring port of a server without routes says."""
import re
import signal
import threading
import time

import harness
from harness import Client, wait_for
from hostile_stage import sized
from monitored import IN_BYTES, IN_MSGS, OUT_BYTES, OUT_MSGS, connect, traffic


def test_varz(monitored):
    server = monitored()
    clients = traffic(server)
    before = server.json("/varz")
    server.get("/")
    server.get("/nothing")
    server.get("/connz?limit=x")
    now = server.json("/varz")
    wanted = {"connections": 2, "total_connections": 3, "in_msgs": IN_MSGS, "in_bytes": IN_BYTES,
              "out_msgs": OUT_MSGS, "out_bytes": OUT_BYTES, "in_client_msgs": IN_MSGS,
              "out_client_bytes": OUT_BYTES, "slow_consumers": 0, "stalled_clients": 0,
              "port": server.port, "subscriptions": 2, "routes": 0}
    for name, value in wanted.items():
        assert now[name] == value, f"{name}: {now[name]} instead of {value}"
    assert now["http_req_stats"]["/varz"] == before["http_req_stats"]["/varz"] + 1, now['http_req_stats']
    assert set(now["http_req_stats"]) == {"/", "/varz"}, now['http_req_stats']
    assert abs(now["mem"] - server.rss()) < 16 << 20, f"mem {now['mem']}, {server.rss()}"
    assert re.fullmatch(r"\d+s", now["uptime"]), now["uptime"]
    for client in clients:
        client.close()


def test_cpu(monitored):
    server = monitored()
    server.get("/varz")
    time.sleep(1.1)
    assert server.json("/varz")["cpu"] < 20, "an idle server at work"
    enough = server.cpu_seconds() + 0.2
    with connect(server) as client:
        while server.cpu_seconds() < enough:
            client.send(b"PUB x 0\r\n\r\n" * 20000)
            client.ping()
    time.sleep(1.1)  # the figure is renewed at most once a second
    busy = server.json("/varz")["cpu"]
    assert 1 < busy < 1000, f"{busy} % after 0.2 s of work"
    print(f"{busy} %")


def test_connz(monitored):
    server = monitored()
    subscriber, publisher = traffic(server)
    answer = server.json("/connz?auth=1&subs=1")
    assert [c["name"] for c in answer["connections"]] == ["sub", "pub"], answer
    sub, pub = answer["connections"]
    wanted = {"kind": "Client", "type": "nats", "ip": "127.0.0.1", "in_msgs": 0,
              "out_msgs": OUT_MSGS, "out_bytes": OUT_BYTES, "subscriptions": 2, "lang": "python",
              "version": "1.0", "authorized_user": "u", "pending_bytes": 0, "name_tag": "$G",
              "port": subscriber.sock.getsockname()[1], "cid": subscriber.info["client_id"]}
    for name, value in wanted.items():
        assert sub[name] == value, f"{name}: {sub[name]} instead of {value}"
    assert sorted(sub["subscriptions_list"]) == ["bar", "foo.*"], sub
    assert pub["in_msgs"] == IN_MSGS - 1 and pub["out_msgs"] == 0, pub
    assert "subscriptions_list" not in pub, pub
    assert re.fullmatch(r"[\d.]+(ns|µs|ms)", sub["rtt"]), sub["rtt"]

    detail = server.json("/connz?subs=detail&cid=%d" % sub["cid"])["connections"][0]
    one = next(s for s in detail["subscriptions_list_detail"] if s["subject"] == "foo.*")
    assert one == {"subject": "foo.*", "sid": "1", "msgs": OUT_MSGS - 3, "max": 100, "cid": sub["cid"]}, one
    closed = server.json("/connz?state=closed")
    assert closed["total"] == 1, closed
    gone = closed["connections"][0]
    assert ((gone["name"], gone["reason"], gone["subscriptions"], gone["in_msgs"])
            == ("gone", "Client Closed", 1, 1)), gone
    assert gone["start"] <= gone["last_activity"] <= gone["stop"], gone
    order = [c["name"] for c in server.json("/connz?state=any&sort=bytes_from")["connections"]]
    assert order == ["pub", "gone", "sub"], order
    subscriber.close()
    publisher.close()


def test_subsz(monitored):
    server = monitored()
    subscriber, publisher = traffic(server)
    plain = server.json("/subsz")
    wanted = {"num_subscriptions": 2, "num_inserts": 3, "num_removes": 1, "total": 0}
    for name, value in wanted.items():
        assert plain[name] == value, f"{name}: {plain[name]} instead of {value}"
    assert plain["num_matches"] > 0, plain
    listed = server.json("/subsz?subs=1&test=foo.x")
    assert listed["total"] == 1, listed
    assert listed["subscriptions_list"] == [
        {"account": "$G", "account_tag": "$G", "subject": "foo.*", "sid": "1",
         "msgs": OUT_MSGS - 3, "max": 100, "cid": subscriber.info["client_id"]}], listed
    queue = server.json("/subscriptionsz?subs=1&test=bar")["subscriptions_list"][0]
    assert queue["qgroup"] == "workers", queue
    subscriber.close()
    publisher.close()


def test_lame_duck(monitored):
    server = monitored()
    assert server.get("/healthz").body == '{"status":"ok"}', "not healthy"
    with connect(server):
        server.signal(signal.SIGUSR2)
        wait_for(lambda: server.get("/healthz").status == 500, "healthy without a listener")
        body = server.get("/healthz").body
        assert body == '{"status":"error","error":"failed to be ready for connections after 1ms: ' 'server"}', body
        assert server.json("/varz")["connections"] == 1, "connections"
    server.kill()  # a lame duck ignores SIGTERM


def test_many(monitored):
    """A walk over many connections, on two shards, while some come and go."""
    count = sized(3000, 700)  # a shard reports 256 at a time
    server = monitored("--shards", "2")
    clients = [Client(server.port, greet=False) for _ in range(count)]
    for client in clients:
        client.send(harness.CONNECT + b"SUB x 1\r\nPING\r\n")
    for client in clients:
        client.until(b"PONG\r\n")
    cids = []
    for offset in range(0, count, 500):
        page = server.json(f"/connz?offset={offset}&limit=500")
        assert page["total"] == count, f"total {page['total']}"
        cids += [c["cid"] for c in page["connections"]]
    assert cids == sorted(set(cids)) and len(cids) == count, f"{len(cids)} of {count}"
    assert server.json("/subsz?subs=1&limit=10000")["total"] == count, "subscriptions"

    stopping = threading.Event()

    def churn():
        while not stopping.wait(0.001):
            Client(server.port, greet=False).close()

    thread = threading.Thread(target=churn)
    thread.start()
    try:
        for _ in range(sized(10, 5)):
            answer = server.json("/connz?limit=100000&subs=1")
            told = [c["cid"] for c in answer["connections"]]
            assert told == sorted(set(told)), "told twice"
            assert set(cids) <= set(told), "one that stays is missing"
    finally:
        stopping.set()
        thread.join()
    begin = time.monotonic()
    server.json("/connz")
    seconds = time.monotonic() - begin
    for client in clients:
        client.close()
    print(f"{seconds * 1000:.0f} ms for a page of {count}")
