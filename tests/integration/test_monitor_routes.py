"""What the monitoring port says of routes and of the interest that came over them."""
import signal
import threading

import pytest

from harness import free_port, wait_for
from hostile_stage import sized
from monitored import Pair, connect

SERVICES = 6  # subjects that the other server listens to in the system account


@pytest.fixture
def pair(server_command, backend):
    with Pair(server_command, ["--io_backend", backend, "--shards", "2"]) as pair:
        yield pair


def test_cluster(pair):
    a, b = pair.a, pair.b
    assert "[INF]   Cluster:  C\n" in a.log(), "banner"
    answer = a.json("/routez")
    assert (answer["server_name"], answer["num_routes"]) == ("A", 4), answer
    assert [r.get("account") for r in answer["routes"]] == [None, None, None, "$SYS"], answer
    assert len({r["rid"] for r in answer["routes"]}) == 4, answer
    for route in answer["routes"]:
        assert ((route["remote_name"], route["remote_id"], route["ip"], route["did_solicit"],
                 route["is_configured"], route["compression"], route["pending_size"])
                == ("B", b.json("/varz")["server_id"], "127.0.0.1", False, False, "off", 0)), route
    out = answer["routes"][2]
    assert (out["in_msgs"], out["out_msgs"], out["in_bytes"], out["out_bytes"]) == (0, 13, 0, 56), out
    assert out["start"] <= out["last_activity"] <= answer["now"], out
    come = pair.route(b)
    assert (come["did_solicit"], come["is_configured"], come["port"], come["in_bytes"],
            come["subscriptions"]) == (True, True, pair.route_port, 56, 0), come
    listed = pair.route(a, "?subs=1")
    assert sorted(listed["subscriptions_list"]) == ["bar", "foo.*"], listed
    detail = sorted(pair.route(a, "?subs=detail")["subscriptions_list_detail"],
                    key=lambda s: s["subject"])
    assert detail == [{"subject": "bar", "qgroup": "workers", "sid": "R $G bar workers",
                       "msgs": 0, "cid": out["rid"]},
                      {"subject": "foo.*", "sid": "R $G foo.*", "msgs": 0, "cid": out["rid"]}], detail

    varz = a.json("/varz")
    for member in ("long_turns", "longest_turn"):  # the suite `timing` judges them
        varz["martlet"].pop(member)
    wanted = {"routes": 4, "remotes": 1, "subscriptions": 2 + SERVICES, "in_msgs": 13, "in_client_msgs": 13,
              "out_msgs": 13, "out_bytes": 56, "out_client_msgs": 0, "connections": 1,
              "total_connections": 1}
    for name, value in wanted.items():
        assert varz[name] == value, f"{name}: {varz[name]} instead of {value}"
    own = varz["martlet"]
    own.pop("max_pending_total")
    own.pop("pending_total")
    assert own == {"interest_differences": 0, "lost_interest": 0, "lost_routes": 0, "member_differences": 0}, own
    assert varz["cluster"] == {"name": "C", "addr": "127.0.0.1", "cluster_port": pair.route_port,
                               "auth_timeout": 2, "tls_timeout": 2, "pool_size": 3}, varz['cluster']
    assert b.json("/varz")["cluster"]["urls"] == [f"127.0.0.1:{pair.route_port}"], "urls"
    assert varz["connect_urls"] == [f"127.0.0.1:{s.port}" for s in (a, b)], varz
    assert a.json("/subsz")["num_subscriptions"] == 2 + SERVICES, "subsz does not count interest"
    assert a.json("/subsz?subs=1")["total"] == 0, "subsz tells of interest"
    assert len(a.json("/connz")["connections"]) == 1, "connz tells of routes"
    assert a.ports()["cluster"] == [f"nats://127.0.0.1:{pair.route_port}"], "ports file"

    pair.subscriber.close()
    wait_for(lambda: a.json("/varz")["subscriptions"] == SERVICES, "interest stays")
    assert a.json("/subsz")["num_removes"] == 2, "removes"
    b.signal(signal.SIGTERM)
    assert b.wait() == 0, "B does not end"
    wait_for(lambda: a.json("/varz")["routes"] == 0, "routes stay")
    now = a.json("/varz")
    assert (now["remotes"], now["out_msgs"]) == (0, 13), now
    assert a.json("/routez")["routes"] == [], "routes stay"
    assert a.json("/healthz")["status"] == "ok", "health"


def test_much_interest(pair):
    """What another server wants is told in pieces, while it changes."""
    count = sized(20000, 5000)  # a shard reports 2,048 at a time
    subscriber = connect(pair.b)
    subscriber.send(b"".join(b"SUB many.%d %d\r\n" % (i, i) for i in range(count)))
    subscriber.ping()
    wait_for(lambda: pair.route(pair.a)["subscriptions"] == count + 2, "interest")
    stopping = threading.Event()

    def churn():
        with connect(pair.b) as client:
            while not stopping.is_set():
                client.send(b"".join(b"SUB other.%d %d\r\n" % (i, i) for i in range(100)))
                client.send(b"".join(b"UNSUB %d\r\n" % i for i in range(100)))
                client.ping()

    thread = threading.Thread(target=churn)
    thread.start()
    try:
        for _ in range(3):
            listed = pair.route(pair.a, "?subs=1")["subscriptions_list"]
            assert len(listed) == len(set(listed)), "told twice"
            missing = {f"many.{i}" for i in range(count)} - set(listed)
            assert not missing, f"{len(missing)} missing"
    finally:
        stopping.set()
        thread.join()
    subscriber.close()


def test_websocket_addresses_of_the_cluster(server):
    route_port, ports = free_port(), [free_port(), free_port()]
    a, _ = (server(config=f"""http: "127.0.0.1:-1"\nwebsocket {{ listen: "127.0.0.1:{port}", no_tls: true }}
                              cluster {{ name: C, listen: "127.0.0.1:{own}"
                                         routes: ["nats://127.0.0.1:{route_port}"] }}""")
            for port, own in zip(ports, [route_port, -1], strict=True))
    wanted = [f"127.0.0.1:{port}" for port in ports]
    wait_for(lambda: a.json("/varz").get("ws_connect_urls") == wanted, lambda: a.json("/varz"))
