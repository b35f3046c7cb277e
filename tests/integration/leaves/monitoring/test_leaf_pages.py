"""Links on the monitoring port. All but the tests that take `own` also pass with nats-server."""
import contextlib
import socket

from watched_links import PlayedLeaf, tenants, wait_for_subject

from account_user import User
from harness import free_port, wait_for
from leaf_nodes import remote
from observed import HOSTILE, diagnoses, flood, scrape, wait_for_diagnosis


def test_a_link_and_its_traffic_are_on_each_page(nodes):
    hub = nodes.hub(top=tenants("A", "B"))
    link = PlayedLeaf(hub, "edge", interest=["down.*", "jobs work 3"], isolate=True)
    other = PlayedLeaf(hub, "other", user="b", interest=["down.>"])
    with other, socket.create_connection(("127.0.0.1", hub.leaf_port)):  # no link before its CONNECT
        user = User(hub, "a").subscribe("up")
        user.publish("down.1", b"12345")
        link.send(b"LMSG up 2\r\nhi\r\n" * 3)
        assert [user.next().body for _ in range(3)] == [b"hi"] * 3
        link.until(b"12345")
        page = hub.json("/leafz?subs=1&acc=A")
        (shown,) = page["leafs"]
        assert sorted(shown.pop("subscriptions_list")) == ["down.*", "jobs"] and shown.pop("rtt")
        cid = shown.pop("id")
        assert shown == {"name": "edge", "is_spoke": False, "is_isolated": True, "account": "A", "ip": "127.0.0.1",
                         "port": link.sock.getsockname()[1], "in_msgs": 3, "out_msgs": 1, "in_bytes": 6,
                         "out_bytes": 5, "subscriptions": 2, "compression": "not supported"}
        assert [hub.json("/leafz" + query)["leafnodes"] for query in ("", "?acc=B", "?acc=NONE")] == [2, 1, 0]
        assert "subscriptions_list" not in hub.links()[0] and hub.get("/leafz?subs=perhaps").status == 400

        varz = hub.json("/varz")
        assert varz["leaf"] == {"host": "127.0.0.1", "port": hub.leaf_port, "auth_timeout": 2, "tls_timeout": 2}
        counts = ("leafnodes", "connections", "total_connections", "in_msgs", "in_client_msgs", "out_client_msgs")
        assert [varz[name] for name in counts] == [2, 1, 1, 4, 1, 3]

        assert hub.json("/connz")["total"] == 3
        (row,) = hub.json(f"/connz?auth=1&subs=detail&cid={cid}")["connections"]
        assert [row.get(name) for name in ("kind", "type", "name", "account", "authorized_user", "subscriptions")] == [
            "Leafnode", None, "edge", "A", "a", 2]
        assert {one["subject"]: one.get("qgroup") for one in row["subscriptions_list_detail"]} == {
            "down.*": None, "jobs": "work"}

        def statz():
            (one,) = [one for one in hub.json("/accstatz")["account_statz"] if one["acc"] == "A"]
            return ([one["conns"], one["leafnodes"], one["total_conns"], one["received"]["msgs"], one["sent"]["msgs"]],
                    one["received"]["leafs"], one["sent"]["leafs"])

        traffic = ({"msgs": 3, "bytes": 6}, {"msgs": 1, "bytes": 5})
        assert statz() == ([1, 1, 2, 4, 4], *traffic)
        assert "B" in [one["acc"] for one in hub.json("/accstatz")["account_statz"]]
        detail = hub.json("/accountz?acc=B")["account_detail"]
        assert (detail["client_connections"], detail["leafnode_connections"]) == (0, 1)

        link.close()
        (closed,) = wait_for(lambda: hub.json("/connz?state=closed")["connections"], "the closed link")
        assert (closed["cid"], closed["kind"], closed["in_msgs"]) == (cid, "Leafnode", 3)
        wait_for(lambda: statz() == ([1, 0, 1, 4, 4], *traffic), statz)


def test_the_remotes_of_a_leaf_and_its_health(nodes):
    hub, absent = nodes.hub(top=tenants("A")), free_port()
    auto = 'compression {mode: s2_auto, rtt_thresholds: ["30s"]}'  # a busy machine exceeds the default of 10 ms
    remotes = [remote(hub, user="a", more="account: A, deny_exports: [x], " + auto),
               remote(absent, user="b", more="account: B"),
               remote(free_port(), more="account: B, disabled: true")]
    leaf = nodes.node("leaf", top=tenants("A", "B"), remotes=remotes).wait_for_links()
    (link,) = leaf.links()
    assert [link[name] for name in ("name", "is_spoke", "port", "compression")] == [
        "hub", True, hub.leaf_port, "s2_uncompressed"]
    assert leaf.json("/varz")["leaf"]["remotes"][:2] == [
        {"local_account": "A", "urls": [f"127.0.0.1:{hub.leaf_port}"], "deny": {"exports": ["x"]}},
        {"local_account": "B", "urls": [f"127.0.0.1:{absent}"]}]
    error = rf'leafnode remote for account \"B\" (urls=[\"nats-leaf://b:xxxxx@127.0.0.1:{absent}\"]) is not connected'
    path = "/healthz?leaf-remotes-connected=true"
    assert leaf.get("/healthz").status == 200
    wait_for(lambda: leaf.get(path)[::2] == (503, f'{{"status":"unavailable","error":"{error}"}}'),
             lambda: leaf.get(path))
    assert leaf.get(path + "&details=1").body == (
        f'{{"status":"error","errors":[{{"type":"CONNECTION","error":"{error}"}}]}}')
    leaf.change(remotes=remotes[:1])
    assert leaf.get(path).status == 200 and len(leaf.json("/varz")["leaf"]["remotes"]) == 1
    hub.kill()
    wait_for(lambda: leaf.get(path).status == 503, "the loss")


def test_more_links_and_subjects_than_fit_into_a_piece(nodes, own):
    hub = nodes.hub(top=tenants("A"), leafnodes="isolate: true", flags=["--shards", "2"])
    with contextlib.ExitStack() as stack:
        many = [f"many.{number}" for number in range(5000)]
        stack.enter_context(PlayedLeaf(hub, "large", interest=many))
        lines = len(scrape(hub).samples)
        for number in range(600):
            stack.enter_context(PlayedLeaf(hub, f"n{number}", interest=[f"own.{number}"]))
        listed = {one["name"]: sorted(one["subscriptions_list"]) for one in hub.json("/leafz?subs=1")["leafs"]}
        assert listed == {"large": sorted(many), **{f"n{number}": [f"own.{number}"] for number in range(600)}}
        (row,) = hub.json("/connz?subs=1&filter_subject=*.599&offset=1")["connections"]
        assert row["subscriptions_list"] == ["own.599"]
        diagz, metrics = hub.json("/diagz"), scrape(hub)
        assert diagz["leafnodes"] == metrics.sum("martlet_connections", kind="leaf") == 601
        assert [one["name"] for one in diagz["links"]] == ["large"] + [f"n{number}" for number in range(31)]
        assert metrics.sum("martlet_subscriptions", kind="leaf") == 5600 and len(metrics.samples) < lines + 10


def test_a_remote_that_is_down_is_diagnosed_without_its_secret(nodes, own):
    port = free_port()
    leaf = nodes.node("leaf", remotes=[f'{{url: "nats://SECRET@127.0.0.1:{port}"}}'])
    found = wait_for_diagnosis(leaf, "remote_down", "refused")
    assert f"Account $G has had no link to 127.0.0.1:{port} for " in found["text"] and "Start" in found["fix"]
    assert [(one["role"], one["state"]) for one in leaf.json("/diagz")["links"]] == [("remote", "down")]
    assert scrape(leaf).sum("martlet_leaf_remotes", state="down") == 1
    for path in ("/diagz", "/varz", "/metrics", "/healthz?leaf-remotes-connected=1"):
        assert "SECRET" not in leaf.get(path).body
    hub = nodes.hub(leaf_port=port)
    wait_for(lambda: not diagnoses(leaf, "remote_down"), "the link")
    assert [(one["role"], one["name"]) for one in leaf.json("/diagz")["links"]] == [("hub", "hub")]
    with User(hub).subscribe("up") as subscriber:
        wait_for_subject(leaf, "up")
        User(leaf).publish("up", b"123")
        subscriber.next()
    assert [scrape(leaf).sum("martlet_leaf_remotes", state=state) for state in ("up", "down")] == [1, 0]
    assert scrape(leaf).sum("martlet_sent_bytes_total", kind="leaf") == 3
    assert scrape(hub).sum("martlet_received_messages_total", kind="leaf") == 1


def test_a_link_that_reads_nothing_is_diagnosed_and_counted(nodes, own):
    hub = nodes.hub(top="max_pending: 24MB\nwrite_deadline: 10m\n" + tenants("A"))
    with PlayedLeaf(hub, HOSTILE, interest=["prices"], cluster="c") as link, User(hub, "a") as publisher:
        link.sock.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, 65536)
        flood(publisher, "prices", 16)
        assert "That server is slow" in wait_for_diagnosis(hub, "slow_link", "The link to ")["text"]
        assert [scrape(hub).sum(name) for name in ("martlet_slow_links", "martlet_slow_clients")] == [1, 0]
        assert hub.links()[0]["name"] == HOSTILE
        flood(publisher, "prices", 16)
        wait_for_diagnosis(hub, "slow_consumer_closed", "The link to ")
    varz = hub.json("/varz")
    assert (varz["slow_consumers"], varz["slow_consumer_stats"]["leafs"], varz["leafnodes"]) == (1, 1, 0)


def test_a_link_that_answers_no_ping_is_counted_as_stale(nodes):
    hub = nodes.hub(top=tenants("A"), leafnodes='ping_interval: "100ms", ping_max: 1')
    with PlayedLeaf(hub, "mute"):
        wait_for(lambda: hub.json("/varz")["stale_connection_stats"]["leafs"] == 1, "the stale link")
    assert hub.json("/varz")["stale_connections"] == 1
