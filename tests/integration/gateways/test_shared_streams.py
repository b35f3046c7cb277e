"""`scope: supercluster`: all regions have one set of streams."""
import concurrent.futures
import itertools
import json
import threading

import pytest

from harness import wait_for
from mqtt_wire import Device
from region_streams import UNAVAILABLE, Visitor, origin, sharing, start, with_streams

NOT_FOUND = 10059


def error_of(answer):
    return answer.get("error", {}).get("err_code")


def once(client, operation, **fields):
    return json.loads(client.ask(client.prefix + operation, fields or b"").body)


def diagnoses(server):
    return {one["kind"] for one in server.json("/diagz")["diagnoses"]}


def move(client, stream, region):
    client.api("STREAM.UPDATE." + stream, **client.about(stream)["config"] | {"placement": {"cluster": region}})

    def has_arrived():
        info = client.about(stream)
        return info["cluster"]["name"] == region and "martlet_move" not in info["config"]

    wait_for(has_arrived, lambda: f"the end of the move: {client.about(stream)}")


def test_all_regions_and_leaves_reach_a_stream_and_other_accounts_do_not(stage):
    east, west, north, south = start(stage, "M-M-M-M", sharing(), hubs=True).servers
    leaf = stage.leaf(east, user="a", command=stage.program()).wait_for_links()
    assert Visitor(east).add_stream("S", "s", placement={"cluster": "west"})["cluster"]["name"] == "west"
    Visitor(west).put("s")
    for number, client in enumerate((Visitor(north), Visitor(south), Visitor(leaf, "east"))):
        client.add_consumer("S", f"c{number}")
        ack = client.pull("S", f"c{number}").reply
        assert ack.startswith("$JS.ACK.S.")
        client.insist(ack, b"+ACK")
        assert client.progress("S", f"c{number}") == (1, 1, 0)
    assert [one["state"]["messages"] for one in Visitor(south).api("STREAM.LIST")["streams"]] == [1]
    assert error_of(Visitor(north).try_api("STREAM.CREATE.T", name="T", subjects=["s"])) == 10065
    stranger = Visitor(north, user="b")
    assert stranger.names() == []
    assert error_of(stranger.try_api("STREAM.INFO.S")) == NOT_FOUND


@pytest.mark.parametrize("mix", ["M-M", "MMM-MMM"])
def test_a_deleted_name_is_free_for_another_region(stage, mix):
    regions = start(stage, mix, sharing()).regions
    for members in regions * 2:
        client = Visitor(members[0])
        assert client.add_stream("S", "s", num_replicas=len(members))["cluster"]["name"] == members[0].region
        client.api("STREAM.DELETE.S")


def test_a_minority_keeps_the_names_and_works_until_the_other_region_is_forgotten(stage):
    east, west = start(stage, "M-M", sharing()).servers
    Visitor(east).add_stream("FAR", "far")
    Visitor(west).add_stream("NEAR", "near")
    assert Visitor(west).count("FAR") == 0

    def forget():
        return json.loads(Visitor(west, user="sys").insist("$SYS.REQ.MARTLET.CLUSTER.FORGET", b"east").body)

    assert "is connected" in forget()["error"]["description"]
    east.kill()
    west.kill()
    west.start()
    client = Visitor(west)
    client.add_consumer("NEAR", "c")
    assert error_of(once(client, "STREAM.INFO.FAR")) == UNAVAILABLE
    assert error_of(once(client, "STREAM.CREATE.NEW", name="NEW")) == UNAVAILABLE
    assert client.api("STREAM.LIST")["missing"] == ["FAR"]
    assert west.json("/healthz")["status"] == "ok"
    assert "cluster_unreachable" in diagnoses(west)
    assert forget()["success"]
    assert client.add_stream("FAR", "far")["cluster"]["name"] == "west"


def test_a_silent_owner_is_unavailable(stage):
    world = start(stage, "M-M", sharing(), relays=True)
    client = Visitor(world.servers[0])
    client.add_stream("S", "s", placement={"cluster": "west"})
    world.freeze("west")
    assert error_of(once(client, "STREAM.INFO.S")) == UNAVAILABLE
    assert client.add_stream("T", "t")["cluster"]["name"] == "east"


def test_a_region_without_a_store_avoids_one_without_a_leader(stage):
    east, (west,), _, (south,) = start(stage, "MM-M-M-M", sharing()).regions
    Visitor(east[0]).add_stream("NEAR", "near", num_replicas=2)
    Visitor(west).add_stream("S", "s")
    east[1].kill()
    client = Visitor(south.wait_for_gateways("east", "west", "north"))
    wait_for(lambda: south.outbound().get("east", {}).get("name") == east[0].json("/varz")["server_id"], "the link")
    assert client.add_consumer("S", "c")["cluster"]["name"] == "west"
    assert client.add_stream("T", "t")["cluster"]["name"] == "north"


def test_twins_stay_local_until_one_is_deleted(stage):
    east, west = servers = start(stage, "M-M", sharing()).servers
    for server in servers:
        Visitor(server, server.region).add_stream("KV_b", "$KV.b.>")
    wait_for(lambda: all("twin_stream" in diagnoses(server) for server in servers), "the reports")
    Visitor(east).put("$KV.b.k")
    assert [Visitor(east, server.region).count("KV_b") for server in servers] == [1, 0]
    Visitor(west, "east").api("STREAM.DELETE.KV_b")
    Visitor(east).put("$KV.b.k")
    assert Visitor(west).count("KV_b") == 1


def test_clusters_with_different_scopes_stay_apart(stage):
    servers = start(stage, "M-M", lambda region: sharing()(region) if region == "west" else with_streams()).servers
    for server in servers:
        Visitor(server).add_stream(server.region, server.region)
    for server in servers:
        assert Visitor(server).names() == [server.region]
        assert "jetstream.scope differs" in server.log()


@pytest.mark.parametrize("mix", ["M-M", "MMM-MMM"])
def test_a_work_queue_moves_with_its_consumers_and_takes_an_earlier_ack(stage, mix):
    world = start(stage, mix, sharing(), tls=True)
    east, west = world.regions
    client = Visitor(east[0])
    client.add_stream("Q", "q", retention="workqueue", num_replicas=len(east))
    client.add_consumer("Q", "c", ack_wait=600 * 10**9)
    client.fill("q", 300, size=2000)
    held, done = client.pull("Q", "c"), client.pull("Q", "c")
    client.insist(done.reply, b"+ACK")
    move(client, "Q", "west")
    assert error_of(Visitor(east[0], "east").try_api("STREAM.INFO.Q")) == NOT_FOUND
    for server in east:
        server.kill()
    Visitor(west[-1]).insist(held.reply, b"+ACK")
    for server in west:
        server.kill()
    world.heal()
    client = Visitor(east[0])
    assert client.progress("Q", "c") == (2, 2, 0)
    assert client.put("q")["seq"] == 301
    client.wait_for_count("Q", 299)


@pytest.mark.parametrize("mix", ["M-M", "MMM-MMM"])
def test_the_ids_of_removed_messages_move_to_all_replicas(stage, mix):
    east, _ = start(stage, mix, sharing()).regions
    client = Visitor(east[0])
    client.add_stream("S", "s", max_msgs=1, num_replicas=len(east), duplicate_window=3600 * 10**9)

    def put_all():  # several pages
        return [json.loads(client.insist("s", b"", headers={"Nats-Msg-Id": f"{i:02000}"}).body)["seq"]
                for i in range(100)]

    sequences = put_all()
    move(client, "S", "west")
    if len(east) > 1:
        before = client.about("S")["cluster"]["leader"]
        client.api("STREAM.LEADER.STEPDOWN.S")
        wait_for(lambda: client.about("S")["cluster"].get("leader", before) != before, "another leader")
    assert put_all() == sequences
    assert client.count("S") == 1


@pytest.mark.parametrize("moved", ["Q", "COPY"])
def test_a_work_queue_drains_into_its_source_after_moves(stage, moved):
    client = Visitor(start(stage, "M-M", sharing()).servers[0])
    client.add_stream("Q", "q", retention="workqueue")
    client.add_stream("COPY", sources=[{"name": "Q"}])
    for count, region in enumerate(("east", "west", "east"), 1):
        client.put("q")
        move(client, moved, region)
        client.put("q")
        client.wait_for_count("COPY", 2 * count)
        client.wait_for_count("Q", 0)


@pytest.mark.parametrize("mix", ["M-M", "MMM-MMM"])
def test_a_move_that_cannot_end_is_reported_and_cancelled(stage, mix):
    east, west = start(stage, mix, sharing()).regions
    client = Visitor(east[0])
    client.add_stream("BIG", "big", num_replicas=len(east), max_bytes=900 << 20, placement={"cluster": "west"})
    declared = client.add_stream("S", "s", num_replicas=len(east), max_bytes=900 << 20)["config"]
    config = declared | {"placement": {"cluster": "west"}}
    client.api("STREAM.UPDATE.S", **config)
    wait_for(lambda: any("move_waits" in diagnoses(server) for server in west), "the report")
    assert client.put("s")["seq"] == 1
    assert error_of(client.try_api("STREAM.UPDATE.S", **config | {"max_msgs": 5})) == 10124
    assert "martlet_move" in client.api("STREAM.UPDATE.S", **declared)["config"]
    assert "martlet_move" not in client.api("STREAM.CANCEL_MOVE.S")["config"]
    wait_for(lambda: all("move_waits" not in diagnoses(server) for server in west), "its end")


def test_replicas_go_to_a_region_that_has_the_servers(stage):
    _, (west,) = start(stage, "MMM-M", sharing()).regions
    client = Visitor(west)
    assert error_of(client.try_api("STREAM.INFO.S")) == NOT_FOUND  # so it has heard of east
    info = client.add_stream("S", "s", num_replicas=3)
    assert info["cluster"]["name"] == "east"
    assert error_of(client.try_api("STREAM.UPDATE.S", **info["config"] | {"placement": {"cluster": "west"}})) == 10005


@pytest.mark.parametrize("mix", ["M-M-M", "MMM-MMM-M"])
def test_equal_publishes_without_replies_are_each_stored_once_through_moves(stage, mix):
    regions = start(stage, mix, sharing(), delay=0.01).regions
    admin = Visitor(regions[0][0])
    admin.add_stream("S", "s", num_replicas=len(regions[0]))
    publishers = [Visitor(members[-1]) for members in regions]
    for publisher in publishers:
        publisher.put("s")
    # It draws copies to the target before the stream listens there.
    observer = Visitor(regions[1][0])
    observer.subscribe("s", "observer")
    observer.flush()
    is_done = threading.Event()

    def publish(client):
        for count in itertools.count():
            if is_done.wait(0.001):
                return count
            client.publish("s", b"same")
        return None

    with concurrent.futures.ThreadPoolExecutor() as pool:
        counts = [pool.submit(publish, publisher) for publisher in publishers]
        try:
            for region in ("west", "east", "west"):
                # A build with a sanitizer copies hardly faster than they publish, so each move would take longer.
                admin.api("STREAM.PURGE.S")
                first = admin.about("S")["state"]["first_seq"]
                move(admin, "S", region)
                state = admin.about("S")["state"]
                assert state["messages"] == state["last_seq"] + 1 - first
        finally:
            is_done.set()
    for publisher in publishers:
        publisher.put("s")
    assert first - 1 + admin.count("S") == sum(count.result() for count in counts) + 2 * len(publishers)


# A get that is on its way to a follower of the source can be lost: see docs/internals/edge-cases.md.
@pytest.mark.parametrize(("replica_reads", "replicas"), [("false", 3), ("true", 1)])
def test_each_direct_get_is_answered_through_moves(stage, replica_reads, replicas):
    settings = f"scope: supercluster, replica_reads: {replica_reads}"
    regions = start(stage, "MMM-MMM-M", lambda _: with_streams(settings), delay=0.01).regions
    admin = Visitor(regions[0][0])
    admin.add_stream("S", "s", num_replicas=replicas, allow_direct=True)
    admin.put("s", b"value")
    readers = [Visitor(members[-1]) for members in regions]
    for number, reader in enumerate(readers):
        wait_for(lambda reader=reader: reader.ask("$JS.API.DIRECT.GET.S.s", b"").body == b"value", "the first answer")
        reader.subscribe(f"got.{number}.*", "got")
    is_done = threading.Event()

    def read(number, client):
        count = 0
        while not is_done.wait(0.002):
            client.publish("$JS.API.DIRECT.GET.S.s", b"", f"got.{number}.{count}")
            count += 1
        unanswered = set(range(count))
        while unanswered:
            answer = client.next()
            assert answer.body == b"value"
            unanswered.discard(int(answer.subject.rpartition(".")[2]))

    with concurrent.futures.ThreadPoolExecutor() as pool:
        results = [pool.submit(read, *reader) for reader in enumerate(readers)]
        try:
            for region in ("west", "east"):
                move(admin, "S", region)
        finally:
            is_done.set()
    for result in results:
        result.result()


def test_no_client_can_set_the_mark_of_a_move(stage):
    client = Visitor(start(stage, "M-M", sharing()).servers[0])
    client.subscribe("s", "mark", queue="$JS.MOVE.10123456789")
    client.flush()
    assert "Permissions Violation" in str(client.errors)


def test_a_source_keeps_its_position_and_a_queue_of_a_leaf_drains_after_moves(stage):
    east, west = start(stage, "M-M", sharing(), hubs=True).servers
    leaf = stage.leaf(west, user="a", more="account: A", top=with_streams("domain: edge"), command=stage.program())
    edge = Visitor(leaf.wait_for_links())
    client = Visitor(east)
    edge.add_stream("Q", "q", retention="workqueue")
    Visitor(west).add_stream("W", "w", retention="workqueue")
    Visitor(east, "edge").ready()
    client.add_stream("ALL", sources=[origin("edge", "Q"), origin("west", "W")])
    for count, region in enumerate(("east", "west", "east"), 1):
        move(client, "ALL", region)
        edge.put("q")
        client.put("w")
        edge.wait_for_count("Q", 0)
        client.wait_for_count("W", 0)
        assert client.count("ALL") == 2 * count
    assert "martlet_homes" not in client.about("ALL")["config"]


def test_cycles_and_sizes_are_checked_against_streams_of_other_regions(stage):
    east, west = (Visitor(server) for server in start(stage, "M-M", sharing()).servers)
    east.add_stream("A", "a", sources=[{"name": "B"}], max_msg_size=1000, allow_direct=True)
    assert west.about("A")["cluster"]["name"] == "east"
    assert "cycle" in west.try_api("STREAM.CREATE.B", name="B", sources=[{"name": "A"}])["error"]["description"]
    assert error_of(west.try_api("STREAM.CREATE.M", name="M", mirror={"name": "A"}, max_msg_size=10)) == 10030
    assert west.add_stream("M", mirror={"name": "A"})["config"]["mirror_direct"]


@pytest.mark.parametrize("mix", ["M-M", "MMM-MMM"])
def test_the_limits_of_an_account_count_all_regions(stage, mix):
    def top(region):
        return sharing()(region).replace("jetstream: enabled", "jetstream: {max_streams: 2, max_file: 1MB}")

    regions = start(stage, mix, top).regions
    east, west = (Visitor(members[-1]) for members in regions)
    replicas = len(regions[0])
    east.add_stream("A", "a", num_replicas=replicas)
    west.add_stream("B", "b", num_replicas=replicas)
    east.put("a", b"x" * (900_000 // replicas))
    wait_for(lambda: west.api("INFO")["storage"] > 900_000, "the usage of east")
    assert west.api("INFO")["streams"] == 2
    assert error_of(west.try_api("STREAM.CREATE.C", name="C")) == 10027
    assert error_of(json.loads(west.insist("b", b"x" * 300_000).body)) == 10002
    east.api("STREAM.DELETE.A")
    wait_for(lambda: west.api("INFO")["storage"] == 0, "the end of that usage")
    west.put("b", b"x" * 300_000)


@pytest.mark.parametrize(("mix", "name"), [("M-M-M", "S"), ("M-M-M", "STANDBY"), ("MMM-M-M", "S")])
def test_a_region_that_was_given_up_sets_aside_what_was_replaced(stage, mix, name):
    world = start(stage, mix, sharing(), relays=True)
    east, (west,), (north,) = world.regions
    there, here = Visitor(east[0]), Visitor(west)
    there.add_stream("S", "s", num_replicas=len(east))
    there.add_stream("OTHER", "other")
    assert Visitor(north).count("OTHER") == here.count("OTHER") == 0
    world.cut("east")
    for server in (west, north):
        admin = Visitor(server.wait_for_gateways(*{"west", "north"} - {server.region}), user="sys")
        assert json.loads(admin.insist("$SYS.REQ.MARTLET.CLUSTER.FORGET", b"east").body)
    here.add_stream(name, "s")
    there.put("s", b"meanwhile")
    world.heal()
    wait_for(lambda: any("stream_set_aside" in diagnoses(server) for server in east), "the report")
    wait_for(lambda: any("has set stream 'A > S' aside at sequence 1" in server.log() for server in east), "the log")
    for server in east:
        server.kill()
    world.heal()
    there, kept = Visitor(east[0]), Visitor(east[0], "east")
    assert kept.body("S", 1) == b"meanwhile"
    assert there.put("s") == {"stream": name, "seq": 1}
    assert there.about(name)["cluster"]["name"] == "west"
    assert kept.count("S") == 1
    assert here.put("other")["stream"] == "OTHER"
    kept.api("STREAM.DELETE.S")
    assert there.count(name) == 1


def test_a_region_without_a_meta_leader_uses_the_streams_of_others(stage):
    (east,), west = start(stage, "M-MMM", sharing()).regions
    client = Visitor(west[0])
    client.add_stream("OWN", "own", num_replicas=3)
    Visitor(east).add_stream("S", "s")
    assert client.count("S") == 0
    for server in west[1:]:
        server.kill()
    assert client.add_consumer("S", "c")["cluster"]["name"] == "east"


def test_each_region_shows_tools_one_meta_leader_and_a_purge_reaches_all(stage):
    world = start(stage, "MMM-MMM", sharing())
    for members in world.regions:
        Visitor(members[0]).add_stream(members[0].region, members[0].region, num_replicas=3)
    for members in world.regions:
        admin = Visitor(members[0], user="sys")
        admin.subscribe("pages", "pages")
        admin.publish("$SYS.REQ.SERVER.PING.JSZ", b"{}", "pages")
        pages = [json.loads(admin.next().body) for _ in world.servers]
        assert [page["server"]["cluster"] for page in pages
                if page["data"].get("meta_cluster", {}).get("leader") == page["server"]["name"]] == [members[0].region]
    assert admin.api("ACCOUNT.PURGE.A")["initiated"]
    wait_for(lambda: Visitor(world.servers[0]).names() == [], "the end of both streams")


def test_a_domain_with_the_name_of_a_region_means_all_regions(stage):
    east, west = start(stage, "M-M", lambda _: with_streams("scope: supercluster, domain: east")).servers
    Visitor(west).add_stream("S", "s")
    assert Visitor(east, "east").add_stream("S", "s")["cluster"]["name"] == "west"


def test_a_device_takes_its_session_to_another_region(stage):
    east, west = start(stage, "M-M", sharing("mqtt {listen: 127.0.0.1:-1}")).servers
    login = {"user": "a", "password": "p"}
    with Device(east) as first, Device(west) as second, Device(west) as late:
        assert first.connect("van", clean=False, **login) == 0
        first.subscribe("t", 1)
        first.publish("state", b"kept", 1, retain=True)
        assert second.connect("van", clean=False, **login) == 0 and second.session_present
        first.closed()
        assert late.connect("late", **login) == 0
        late.publish("t", b"next", 1)
        assert second.message().payload == b"next"
        late.subscribe("state")
        assert late.message().payload == b"kept"


def test_in_the_other_scope_an_ack_follows_its_client_and_a_denial_covers_both_forms(stage):
    users = '{user: limited, password: p, permissions {publish {deny: "$JS.ACK.Q.>"}}}'
    servers = start(stage, "M-M", lambda region: with_streams(users=users)).servers
    east, west = clients = [Visitor(server, user="b") for server in servers]
    jobs = []
    for server, client in zip(servers, clients, strict=True):
        client.add_stream("Q", server.region, retention="workqueue")
        client.add_consumer("Q", "c")
        client.put(server.region)
        jobs.append(client.pull("Q", "c"))
    limited = Visitor(servers[1], user="limited")
    limited.publish(jobs[1].reply.replace("ACK.", "ACK.west._."), b"+ACK")
    limited.flush()
    assert "Permissions Violation" in str(limited.errors)
    west.insist(jobs[0].reply, b"+ACK")
    assert (east.count("Q"), west.count("Q")) == (0, 1)
