"""What the monitoring port says about gateways."""
import json
import re

import pytest

from account_user import User, wait_for_path
from harness import free_port, wait_for
from observed import diagnoses, flood, scrape, wait_for_diagnosis
from superclusters import tenants, url

LOGIN = 'authorization {user: gate, password: "SECRET", timeout: 30}'


def wanted(server, query, cluster="west"):
    """The accounts of the outbound link, by name."""
    link = server.json("/gatewayz?" + query)["outbound_gateways"][cluster]
    return {one["name"]: one for one in link.get("accounts", ())}


def with_traffic(east, west):
    """Three messages of A go west. Returns the clients."""
    reader, other, writer = User(west, "a"), User(west, "b").subscribe("of.b"), User(east, "a")
    reader.subscribe("plain", 1).subscribe("jobs", 2, "workers")
    wait_for(lambda: [wanted(east, "accs=1").get(name, {}).get("num_subs") for name in "AB"] == [2, 1], "interest")
    for _ in range(3):
        writer.publish("plain", b"12345")
    assert [reader.next().subject for _ in range(3)] == ["plain"] * 3
    return reader, other, writer


def test_gatewayz_has_links_accounts_and_subjects(stage):
    (east,), (west,), _ = stage.supercluster("M-M-M").regions
    _clients = with_traffic(east, west)
    page = east.json("/gatewayz")
    assert (page["name"], page["host"], page["port"]) == ("east", "127.0.0.1", east.gateway_port)
    link = page["outbound_gateways"]["west"]
    assert link.keys() == {"configured", "connection"} and link["configured"]
    assert [link["connection"][name] for name in ("kind", "name", "port")] == [
        "Gateway", west.json("/varz")["server_id"], west.gateway_port]
    assert link["connection"]["out_msgs"] >= 3 and west.inbound()["east"][0]["in_bytes"] >= 15

    one = wanted(east, "acc_name=A&subs=1")
    assert one.keys() == {"A"} and sorted(one["A"]["subscriptions_list"]) == ["jobs", "plain"]
    assert (one["A"]["interest_mode"], one["A"]["num_queue_subs"]) == ("Interest-Only", 1)
    detail = wanted(east, "acc_name=A&subs=detail")["A"]["subscriptions_list_detail"]
    assert {row["subject"]: row.get("qgroup") for row in detail} == {"jobs": "workers", "plain": None}
    assert wanted(east, "acc_name=nobody") == {}
    (told,) = west.json("/gatewayz?acc_name=B&gw_name=east")["inbound_gateways"].items()
    assert (told[0], [row["name"] for row in told[1][0]["accounts"]]) == ("east", ["B"])
    assert east.get("/gatewayz?accs=perhaps").status == 400
    assert "/gatewayz" in east.get("/").body

    for server, way in ((east, "sent"), (west, "received")):
        (account,) = [row for row in server.json("/accstatz")["account_statz"] if row["acc"] == "A"]
        assert account[way]["gateways"] == {"msgs": 3, "bytes": 15} and account[way]["msgs"] == 3
    varz = east.json("/varz")
    assert varz["out_msgs"] >= varz["out_client_msgs"] + 3


def test_the_interest_of_other_clusters_is_on_no_other_page(stage, own):
    (east, _), (west,) = stage.supercluster("MM-M", jetstream=["west"], hubs=True).regions
    reader = User(west, "a")
    reader.send(b"".join(b"SUB far.%d %d\r\n" % (number, number) for number in range(5000)))

    def listed():
        return wanted(east, "acc_name=A&subs=1").get("A", {}).get("subscriptions_list", [])
    wait_for(lambda: sum(one.startswith("far.") for one in listed()) == 5000, "all subjects")
    assert len(set(listed())) == len(listed()) == wanted(east, "accs=1")["A"]["num_subs"]
    for path in ("/subsz?subs=1", "/routez?subs=1", "/leafz?subs=1", "/connz?subs=1"):
        assert "far." not in east.get(path).body
    assert east.json("/accountz?acc=A")["account_detail"]["subscriptions"] == 0
    assert east.json("/varz")["subscriptions"] < 5000 > east.json("/subsz")["num_subscriptions"]
    wait_for(lambda: scrape(east).sum("martlet_subscriptions", kind="gateway") == east.outbound()["west"][
        "subscriptions"] == sum(one["num_subs"] for one in wanted(east, "accs=1").values()), "equal counts")


def shape(value):
    """Without what differs from run to run, or appears only after a PING."""
    if isinstance(value, dict):
        return {name: shape(one) for name, one in value.items() if name != "rtt"}
    if isinstance(value, list):
        return sorted(map(shape, value), key=json.dumps)
    return type(value).__name__ if isinstance(value, int) and not isinstance(value, bool) else (
        "str" if re.match(r"\d|N[A-Z0-9]{55}", str(value)) else value)


@pytest.mark.reference
@pytest.mark.parametrize("tls", [False, True])
def test_the_pages_are_those_of_nats_server(stage, tls):
    found = []
    for mix in ("M-M", "N-N"):
        (east,), (west,) = stage.supercluster(mix, tls=tls, gateway="connect_retries: 3").regions
        _clients = with_traffic(east, west)
        pages = {query: east.json("/gatewayz?" + query) for query in (
            "", "subs=1", "gw_name=west", "gw_name=none", "acc_name=none")}
        for query in ("acc_name=A", "acc_name=A&subs=1", "acc_name=A&subs=detail"):
            pages[query] = wanted(east, query)
            pages["in " + query] = west.json("/gatewayz?" + query)["inbound_gateways"]
        admin = User(east, "sys").subscribe("answer")
        admin.publish(f"$SYS.REQ.SERVER.{admin.info['server_id']}.STATSZ", b"", "answer")
        pages["statsz"] = json.loads(admin.next().body)["statsz"]["gateways"]
        pages["varz"] = {name: east.json("/varz")[name] for name in ("gateway", "cluster")}
        pages["error"] = east.get("/gatewayz?accs=x").body
        found.append(shape(pages))
    assert found[0] == found[1]


def test_metrics_have_each_cluster(stage, own):
    (east,), (west,) = stage.supercluster("M-M").regions
    _clients = with_traffic(east, west)
    found = scrape(east)
    assert [found.sum("martlet_gateway_" + name, gateway="west") for name in ("up", "inbound_connections")] == [1, 1]
    assert found.sum("martlet_gateway_round_trip_seconds") > 0
    assert found.sum("martlet_connections", kind="gateway") == 2
    assert found.sum("martlet_sent_messages_total", kind="gateway") >= 3
    assert found.sum("martlet_account_sent_messages_total", account="A") == 3
    assert found.sum("martlet_info", cluster_name="east") == 1
    assert found.sum("gnatsd_gatewayz_outbound_gateway_conn_out_msgs", gateway_name="east", server_id="east1",
                     remote_gateway_name="west", cid=str(east.outbound()["west"]["cid"])) >= 3
    assert scrape(west).sum("gnatsd_gatewayz_inbound_gateway_conn_in_bytes") >= 15
    assert east.json("/diagz")["diagnoses"] == []
    west.end()
    assert "refused" in wait_for_diagnosis(east, "gateway_down", "refused")["text"]
    assert scrape(east).sum("martlet_gateway_up", gateway="west") == 0


def test_a_wrong_password_leaves_one_direction_and_no_page_shows_it(stage, own):
    port = free_port()
    west = stage.member("west", gateway=LOGIN, gateways={"east": [url(port, "gate:SECRET-wrong")]})
    east = stage.member("east", gateway=LOGIN, gateway_port=port,
                        gateways={"west": [url(west.gateway_port, "gate:SECRET")]})
    assert "password" in wait_for_diagnosis(west, "gateway_one_way", "Authorization Violation")["fix"]
    assert f"127.0.0.1:{port}" in wait_for_diagnosis(east, "gateway_one_way", "no link from there")["fix"]
    assert [(one["name"], one["state"]) for one in east.json("/diagz")["gateways"]] == [("west", "outbound only")]
    assert west.json("/varz")["gateway"]["gateways"] == [{"name": "east", "urls": [f"127.0.0.1:{port}"]}]
    for server in (east, west):
        for path in ("/varz", "/gatewayz?accs=1", "/diagz", "/metrics"):
            assert "SECRET" not in server.get(path).body


def test_a_slow_gateway_is_among_the_slow_readers(stage, own):
    world = stage.supercluster("M-M", relays=True, top=tenants() + "max_pending: 32MB\nwrite_deadline: 10m",
                               gateway="ping_max: 100")
    (east,), (west,) = world.regions
    reader, writer = User(west, "a").subscribe("big"), User(east, "a")
    wait_for_path(writer, "big", reader)
    world.freeze("east")
    flood(writer, "big", 24)
    assert 'The gateway to "west"' in wait_for_diagnosis(east, "slow_gateway")["text"]
    assert scrape(east).sum("martlet_gateway_queue_bytes") > 1 << 20 and not diagnoses(east, "slow_consumer")
    flood(writer, "big", 32)
    wait_for_diagnosis(east, "slow_consumer_closed", 'The gateway to "west"')
    varz = east.json("/varz")
    assert varz["slow_consumers"] == varz["slow_consumer_stats"]["gateways"] == 1


def test_a_silent_gateway_counts_as_stale(stage):
    world = stage.supercluster("M-M", relays=True, gateway='ping_interval: "200ms"')
    world.freeze("east")
    varz = wait_for(lambda: (now := world.servers[0].json("/varz"))["stale_connections"] and now, "a stale link")
    assert varz["stale_connection_stats"]["gateways"] > 0
