"""Each region has its own JetStream, which the others reach by its name. Some cases also run with nats-server."""
import json
import os
import socket
import time
import uuid

import pytest

from account_user import wait_for_path
from harness import wait_for
from mqtt_wire import Device
from region_streams import (
    Visitor,
    is_martlet,
    migrate,
    namesake_buckets,
    only_in,
    origin,
    shared_subjects,
    start,
    status_of,
    with_streams,
)
from superclusters import mixes, trusted_authority
from tls_peers import context, read_line
from tls_pki import Cert
from upgrades import upgrade

replicated = pytest.mark.skipif("MARTLET_WITHOUT_REPLICATION" in os.environ, reason="built without replication")
V2 = "feature_flags {js_ack_fc_v2: true}"
BARRIER_SECONDS = 0.5  # then an answer stops waiting for the other regions
# If its request for a consumer is lost, a mirror or source on nats-server waits 30 s, and 10 s more before the next.
REFERENCE_RETRY_SECONDS = 40
TOPS = {
    "plain": lambda region: with_streams(),
    "long acks": lambda region: with_streams(more=V2),
    "own domains": lambda region: with_streams(f"domain: of-{region}", V2),
    "one domain": lambda region: with_streams("domain: hub", V2),
}


def bucket(client, name="b"):
    client.add_stream("KV_" + name, f"$KV.{name}.>", max_msgs_per_subject=5, allow_direct=True)


# Namesakes ---------------------------------------------------------------------------------------

@pytest.mark.parametrize(("mix", "top"), [*(("M-M-M", top) for top in TOPS),
                                          *(pytest.param("NN-M-M", top, marks=pytest.mark.reference)
                                            for top in ("plain", "long acks"))])
def test_nothing_reaches_a_namesake(stage, mix, top):
    world = start(stage, mix, TOPS[top])
    servers = [members[-1] for members in world.regions]
    homes = {server.region: Visitor(server) for server in servers}
    # With these, every subject has interest in every region.
    spies = [Visitor(server).subscribe(">") for server in servers]
    for server, spy in zip(servers, spies[1:] + spies[:1], strict=True):
        wait_for_path(Visitor(server), "probe", spy)
    for region, home in homes.items():
        home.add_stream("S", region)
        home.add_consumer("S", "c", ack_wait=600 * 10**9)
        bucket(home)
        for number in range(20):
            home.put(region, f"{region} {number}".encode())
        # An ack with the right numbers would find something to acknowledge.
        assert home.pull("S", "c").body == f"{region} 0".encode()

    def state():
        return {region: (home.progress("S", "c"), home.count("KV_b"), home.names()) for region, home in homes.items()}

    for number, (server, region) in enumerate((server, region) for region in homes for server in servers):
        domain = f"of-{region}" if top == "own domains" and number % 2 else region
        if region == server.region and number != 4:  # the second region uses its own name
            domain = "hub" if top == "one domain" else None
        client = Visitor(server, domain)
        before = state()
        first = client.pull("S", "c")
        assert first.body.startswith(region.encode())
        client.insist(first.reply, b"-NAK")
        again = client.pull("S", "c")
        assert again.body == first.body
        following = client.ask(again.reply, b"+NXT")
        assert following.body.startswith(region.encode()) and following.body != first.body
        client.insist(following.reply, b"+ACK")
        # Clients leave the prefix of their own domain in front of a key.
        put = "$KV.b.key" if client.prefix == "$JS.API." else client.prefix + "$KV.b.key"
        client.put(put, server.name.encode())
        assert client.insist(client.prefix + "DIRECT.GET.KV_b.$KV.b.key").body == server.name.encode()
        client.add_stream(f"T{number}", f"t{number}")
        (deliveries, floor, pending), keys, names = before[region]
        due = before | {region: ((deliveries + 3, floor, pending), keys + 1, sorted([*names, f"T{number}"]))}
        wait_for(lambda due=due: state() == due, f"{due}, after {server} has used {region}")


def test_an_ack_leaves_the_pending_message_of_a_namesake(stage):
    east, west, north = start(stage, "M-M-M").servers
    homes = [Visitor(server) for server in (east, west, north)]
    for home, subject in zip(homes, "ewn", strict=True):
        home.add_stream("S", subject)
        home.add_consumer("S", "c", ack_wait=600 * 10**9)
        home.put(subject)
    of_east, of_west, of_north = homes[0].pull("S", "c"), Visitor(east, "west").pull("S", "c"), homes[2].pull("S", "c")
    tokens = of_west.reply.split(".")
    assert (len(tokens), tokens[:4], [int(one) for one in tokens[4:7]]) == (9, ["$JS", "ACK", "S", "c"], [1, 1, 1])
    homes[0].insist(of_east.reply, b"+ACK")
    # These requests follow the ack on the same links.
    assert [Visitor(east, name).progress("S", "c")[2] for name in ("east", "west", "north")] == [0, 1, 1]
    # Its client may have moved to any region meanwhile.
    homes[2].insist(of_west.reply, b"+ACK")
    assert [Visitor(north, name).progress("S", "c")[2] for name in ("east", "west", "north")] == [0, 0, 1]
    homes[2].insist(of_north.reply, b"+ACK")
    homes[1].put("w")
    homes[1].insist(Visitor(east, "west").pull("S", "c").reply, b"+ACK")
    assert homes[1].progress("S", "c") == (2, 2, 0)


def test_an_object_stays_out_of_a_namesake_bucket(stage):
    east, west, north = start(stage, "M-M-M").servers
    for server in east, west:
        Visitor(server).add_stream("OBJ_o", "$O.o.C.>", "$O.o.M.>")
    wait_for(lambda: shared_subjects(east) and shared_subjects(west), "the interest of both buckets")
    client = Visitor(east, "west")
    client.put("$O.o.C.id")
    client.put("$O.o.M.name")
    assert (Visitor(east).count("OBJ_o"), client.count("OBJ_o")) == (2, 0)
    Visitor(east).api("STREAM.DELETE.OBJ_o")
    Visitor(north).put("$O.o.C.id")
    assert client.count("OBJ_o") == 1


@pytest.mark.parametrize("mix", [*mixes("M-M", "M-NN"), pytest.param("MMM-MM", marks=replicated)])
def test_streams_that_share_a_subject_are_diagnosed(stage, mix):
    east, west = (members[0] for members in start(stage, mix).regions)
    here, there = Visitor(east), Visitor(west)
    if mix.startswith("MMM"):
        here.add_stream("REPLICATED", num_replicas=3)
    for client in here, there:
        bucket(client)
        client.add_stream("$MQTT_msgs", "$MQTT.msgs.>")
    here.add_stream("ORDERS", "orders.*.eu", "audit")
    here.add_stream("WATCHED", "watched")
    Visitor(west, user="b").add_stream("OF_B", "orders.>")
    spy = Visitor(west).subscribe("watched")
    wait_for_path(here, "watched", spy)
    wait_for(lambda: namesake_buckets(east), "the buckets, which have a diagnosis of their own")
    assert shared_subjects(east) == []

    there.add_stream("NEW", "orders.new.*")
    (text,) = wait_for(lambda: shared_subjects(east), "a diagnosis")
    assert text.startswith('The stream ORDERS of account A and the stream NEW in cluster west both listen on '
                           'subjects of "orders.*.eu"')
    there.api("STREAM.DELETE.NEW")
    wait_for(lambda: not shared_subjects(east), "its end")
    # This changes no interest.
    there.add_stream("LATE", "watched")
    wait_for(lambda: "stream LATE" in "".join(shared_subjects(east)), "a stream behind a client's interest")


@pytest.mark.parametrize("mix", ["M-M", pytest.param("MMM-M", marks=replicated)])
def test_buckets_of_the_same_name_are_diagnosed(stage, mix):
    east, west = (members[0] for members in start(stage, mix).regions)
    here, there = Visitor(east), Visitor(west)
    for name in "b", "watched", "of_b", "ours":
        bucket(here, name)
    bucket(Visitor(west, user="b"), "of_b")
    bucket(there, "theirs")
    here.add_stream("KV_theirs", mirror=origin("west", "KV_theirs"))
    there.add_stream("KV_ours", mirror=origin("east", "KV_ours"))
    # A client's interest looks like that of a bucket.
    spy = Visitor(west).subscribe("$KV.watched.>", "keys").subscribe("$KV.ours.>", "mirrored").subscribe("last")
    wait_for_path(here, "last", spy)
    assert namesake_buckets(east) == []

    bucket(there)
    (found,) = wait_for(lambda: namesake_buckets(east), "a diagnosis")
    assert (found["severity"], found["account"], found["stream"]) == ("info", "A", "KV_b")
    assert found["text"].startswith("The bucket b of account A has a namesake in cluster west.")
    assert shared_subjects(east) == []
    there.api("STREAM.DELETE.KV_b")
    wait_for(lambda: not namesake_buckets(east), "its end")


def test_placement_and_origins_name_their_cluster(stage):
    east, west = start(stage, "M-M").servers
    client = Visitor(east)
    error = client.try_api("STREAM.CREATE.S", name="S", placement={"cluster": "west"})["error"]
    assert error["err_code"] == 10005 and 'use the domain "west"' in error["description"]
    config = client.add_stream("S", "s", placement={"cluster": "east"})["config"]
    assert client.try_api("STREAM.UPDATE.S", **config | {"placement": {"cluster": "west"}})["error"] == error
    Visitor(east, "west").add_stream("W", "w", placement={"cluster": "west"})
    assert Visitor(west).names() == ["W"]

    client.put("s")
    client.add_stream("OWN", mirror=origin("east", "S"))
    client.wait_for_count("OWN", 1)
    assert client.about("S")["state"]["consumer_count"] == 0, "it is read as a local stream"
    client.add_stream("LOST", mirror={"name": "W"})
    error = client.about("LOST")["mirror"]["error"]
    assert error["err_code"] == 10059 and "in cluster east" in error["description"]
    assert "external.api" in error["description"]


# Clients of another region -----------------------------------------------------------------------

@replicated
@pytest.mark.parametrize("mix", mixes("MM-MMM", "MM-NNN", "NN-MMM"))
def test_consumers_work_from_every_server_and_behind_a_leaf(stage, mix):
    world = start(stage, mix, hubs=True, entries=1)
    east, west = world.regions
    leaf = stage.leaf(east[-1], user="a", command=stage.program()).wait_for_links()
    owner = Visitor(west[-1])
    owner.add_stream("S", "s.*", num_replicas=3)
    owner.add_stream("KV_b", "$KV.b.>", num_replicas=3, allow_direct=True)
    for server in [*east, leaf]:
        name = server.name
        client = Visitor(server, "west", None if server is leaf else "a").ready()
        last = client.fill("s." + name, 40, 100_000)
        client.add_consumer("S", "pull-" + name, filter_subject="s." + name)
        client.insist(client.pull("S", "pull-" + name).reply, b"+ACK")
        assert client.progress("S", "pull-" + name) == (1, last - 39, 0)
        assert status_of(client.ask(client.prefix + "CONSUMER.MSG.NEXT.S.missing", b"1")) == "503"

        # As an ordered consumer or a watcher, with more than the first window of flow control.
        client.subscribe("push." + name)
        client.add_consumer("S", "push-" + name, filter_subject="s." + name, deliver_subject="push." + name,
                            flow_control=True, idle_heartbeat=10**9)
        subjects = []
        while len(subjects) < 40:
            message = client.next()
            # The first delivery can overtake the interest in its acks, which may come by way of another member.
            if message.body and not subjects:
                client.insist(message.reply, b"+ACK")
            elif message.reply:
                client.publish(message.reply, b"")
            if message.body:
                subjects.append(message.subject)
        assert set(subjects) == {"s." + name}
        wait_for(lambda c=client, n=name, last=last: c.progress("S", "push-" + n) == (40, last, 0), "the acks")

        client.put(client.prefix + "$KV.b." + name, name.encode())
        get = f"{client.prefix}DIRECT.GET.KV_b.$KV.b.{name}"
        wait_for(lambda c=client, get=get, n=name: c.insist(get).body == n.encode(), "the value")


@replicated
def test_a_lost_region_stops_no_other(stage):
    east, west = start(stage, "MMM-M").regions
    client = Visitor(east[0])
    client.add_stream("S", "s", num_replicas=3)
    west[0].kill()
    east[0].wait_for_gateways()
    client.add_stream("T", "t", num_replicas=3)
    client.add_consumer("T", "c")
    client.put("t", b"alone")
    assert client.pull("T", "c").body == b"alone"
    wait_for(lambda: status_of(client.ask("$JS.west.API.INFO")) == "503", "no responders")
    wait_for(lambda: all(server.get("/healthz").status == 200 for server in east), "health")


@pytest.mark.parametrize("mix", mixes("MM-M", "MM-NN", "NN-M"))
def test_a_region_without_streams_uses_the_only_jetstream(stage, mix):
    east, west = start(stage, mix, only_in("west"), entries=1).regions
    for server in east:
        name = server.name
        client = Visitor(server, None if is_martlet(server) else "west")
        client.add_stream(name, name)
        client.add_consumer(name, "c")
        client.put(name)
        client.insist(client.pull(name, "c").reply, b"+ACK")
        assert Visitor(west[0]).progress(name, "c") == (1, 1, 0)
        bucket(client, name)
        client.put(f"{'' if is_martlet(server) else client.prefix}$KV.{name}.key", b"value")
        assert client.insist(f"{client.prefix}DIRECT.GET.KV_{name}.$KV.{name}.key").body == b"value"


@pytest.mark.parametrize("mix", mixes("M-M-M", "M-M-NN"))
def test_a_region_without_streams_does_not_guess_between_two(stage, mix):
    east, west, north = (members[0] for members in start(stage, mix, only_in("west", "north")).regions)
    answer = Visitor(east).ask("$JS.API.STREAM.CREATE.S", {"name": "S"})
    if is_martlet(north):
        assert status_of(answer) == "503"
        assert Visitor(east, "north").names() == []
    else:
        # As before the second JetStream came, so that a supercluster can be converted.
        assert "error" not in json.loads(answer.body)
        assert Visitor(north).names() == ["S"]
    assert Visitor(east, "west").names() == []
    Visitor(east, "west").add_stream("W", "w")
    assert Visitor(west).names() == ["W"]


def test_a_member_that_starts_alone_does_not_turn_to_another_jetstream(stage):
    world = stage.supercluster("MM-M", tls=True, each=lambda name: {"top": only_in("east1", "west1")(name)})
    (holder, member), (west,) = world.regions

    def west_remembers():
        tls = context(Cert(trusted_authority()))
        with tls.wrap_socket(socket.create_connection(("127.0.0.1", west.gateway_port), 30)) as sock:
            return b"martlet_jetstreams" in read_line(sock)

    Visitor(member, "east").add_stream("S", "s")
    wait_for(west_remembers, "that the other region knows of this JetStream")
    holder.end()
    stage.replace(member, "M")
    assert Visitor(member, "west").names() == []
    assert status_of(Visitor(member).ask("$JS.API.STREAM.CREATE.S", {"name": "S"})) == "503"
    world.heal()
    assert Visitor(member).names() == ["S"]


def test_a_pull_that_comes_before_its_consumer_is_served(stage):
    east, west = start(stage, "M-MM", only_in("east", "west")).regions
    owner, client = Visitor(west[0]), Visitor(east[0], "west")
    owner.add_stream("S", "s", storage="memory")
    owner.put("s")

    def is_served():
        name = uuid.uuid4().hex
        create = {"stream_name": "S", "config": {"name": name}}
        client.publish(f"{client.prefix}CONSUMER.CREATE.S.{name}", json.dumps(create).encode(), "unheard")
        return status_of(client.ask(f"{client.prefix}CONSUMER.MSG.NEXT.S.{name}", b"1")) != "503"

    wait_for(is_served, "a delivery")  # the creation can take longer than a pull waits


@pytest.mark.parametrize(("mix", "replicas"), [("M-M", 1), pytest.param("M-MMM", 3, marks=replicated)])
def test_a_publish_does_not_overtake_the_subjects_of_its_stream(stage, mix, replicas):
    world = start(stage, mix, only_in("west"), relays=True)
    client = Visitor(world.servers[0], "west")
    # The interest of the west returns on this link. Its answers take the other one.
    for relay in world.relays["east", "west"]:
        relay.delay = 0.05

    def is_stored():
        name = uuid.uuid4().hex
        for operation in ("CREATE", "UPDATE"):
            subject, begin = f"{name}.{operation}", time.monotonic()
            client.api(f"STREAM.{operation}.{name}", name=name, subjects=[subject], num_replicas=replicas,
                       storage="memory")
            may_have_timed_out = time.monotonic() - begin >= BARRIER_SECONDS
            ack = client.ask(subject)
            if status_of(ack) == "503":
                assert may_have_timed_out, f"no responders after {operation}"
                return False
            assert "error" not in json.loads(ack.body)
        return True

    for _ in range(3):
        wait_for(is_stored, "a stream that takes its first publishes")


def test_a_restricted_user_gains_nothing_by_a_domain(stage):
    users = """{user: denied, password: p, permissions {publish {deny: ["$JS.API.STREAM.DELETE.*", "$KV.b.>"]}}},
               {user: local, password: p, permissions {publish: ["$JS.API.>", "$KV.>"]}}"""
    east, west = start(stage, "M-M", lambda region: with_streams(f"domain: of-{region}", users=users)).servers
    for server in east, west:
        bucket(Visitor(server, user="b"))
    for user, domains in ("denied", ("east", "of-east", "west", "of-west")), ("local", ("west", "of-west")):
        client = Visitor(east, user=user)
        for domain in domains:
            client.publish(f"$JS.{domain}.API.$KV.b.key")
            client.publish(f"$JS.{domain}.API.STREAM.DELETE.KV_b", b"")
        client.flush()
        assert len(client.errors) == 2 * len(domains) and all("Permissions" in one for one in client.errors)
    # The server publishes to a reply subject without any check.
    sly = Visitor(east, user="local")
    for operation in "STREAM.DELETE.KV_b", "$KV.b.key":
        config = {"name": "R", "republish": {"src": ">", "dest": "$JS.west.API." + operation}}
        assert "error" in sly.try_api("STREAM.CREATE.R", **config)
    for domain in "east", "west":
        assert Visitor(east, domain, "denied").count("KV_b") == 0
        assert Visitor(east, domain).names() == [], "another account"


# Mirrors and sources -----------------------------------------------------------------------------

@pytest.mark.parametrize("mix", mixes("M-M-M", "NN-M-M"))
def test_namesake_mirrors_have_a_consumer_each(stage, mix):
    owner, *others = (Visitor(members[0]) for members in start(stage, mix).regions)
    owner.add_stream("S", "s", retention="interest")
    for client in others:
        client.add_stream("M", mirror=origin("east", "S"))
        client.add_stream("ALL", sources=[origin("east", "S")])
    wait_for(lambda: len(owner.api("CONSUMER.NAMES.S")["consumers"]) == 4, "four consumers")
    owner.fill("s", 100)
    for client in others:
        client.wait_for_count("M", 100)
        client.wait_for_count("ALL", 100)
    owner.wait_for_count("S", 0)
    others[0].api("STREAM.DELETE.M")
    wait_for(lambda: len(owner.api("CONSUMER.NAMES.S")["consumers"]) == 3, "three consumers")


def test_a_source_behind_a_leaf_keeps_its_consumer(stage):
    east, _ = start(stage, "M-M", hubs=True).servers
    leaf = stage.leaf(east, user="a", more="account: A", top=with_streams("domain: edge"), command=stage.program())
    owner, client = Visitor(leaf), Visitor(east)
    owner.add_stream("Q", "q", retention="workqueue")
    client.add_stream("ALL", sources=[origin("edge", "Q")])
    owner.put("q")
    client.wait_for_count("ALL", 1)
    (name,) = owner.api("CONSUMER.NAMES.Q")["consumers"]
    assert name == "JS_SRC_ZmByYNFb", "as without gateways"


@replicated
@pytest.mark.parametrize("mix", mixes("MMM-MMM", "NNN-MMM", "MMM-NNN"))
def test_mirrors_and_sources_outlast_faults(stage, mix):
    world = start(stage, mix, relays=True, entries=1, own_binary=True)
    east, west = world.regions
    owner, client = Visitor(east[-1]), Visitor(west[-1])
    owner.add_stream("S", "s", num_replicas=3)
    client.add_stream("S", mirror=origin("east", "S"), num_replicas=3)
    client.add_stream("ALL", sources=[origin("east", "S")], num_replicas=3)

    def step_down():
        for side, stream in (owner, "S"), (client, "S"), (client, "ALL"):
            side.try_api("STREAM.LEADER.STEPDOWN." + stream)

    def partition():
        world.cut("east")
        for server in world.servers:
            server.wait_for_gateways()
        owner.fill("s", 10)
        world.heal()

    def upgrade_in_place():
        for server in filter(is_martlet, (east[0], west[0])):
            upgrade(server)

    # The first is more than a window of flow control.
    for count, fault in (150, None), (20, step_down), (20, partition), (20, upgrade_in_place):
        owner.fill("s", count, 30_000)
        if fault:
            fault()
        last = owner.put("s", b"last")["seq"]
        retry = REFERENCE_RETRY_SECONDS if fault is partition and not is_martlet(west[0]) else 0
        for stream in "S", "ALL":
            client.wait_for_count(stream, last, retry)
            assert client.body(stream, last) == b"last"


@pytest.mark.parametrize("mix", mixes("M-M", "NNN-M"))
def test_a_mirror_asks_again_if_its_link_returns_later_than_that_of_the_origin(stage, mix):
    world = start(stage, mix, relays=True, entries=1)
    east, west = world.regions
    owner, client = Visitor(east[-1]), Visitor(west[-1])
    owner.add_stream("S", "s")
    client.add_stream("S", mirror=origin("east", "S"))
    owner.fill("s", 10)
    client.wait_for_count("S", 10)
    world.freeze("east")
    owner.fill("s", 10)
    world.cut("east")
    for server in world.servers:
        server.wait_for_gateways()
    for relay in world.relays["east", "west"]:
        relay.heal()
    for server in east:
        server.wait_for_gateways("west")
    time.sleep(3)  # the length of the fault: the mirror notices the gap, and its requests are lost
    assert client.count("S") < 20
    world.heal()
    client.wait_for_count("S", 20)


@replicated
@pytest.mark.parametrize("mix", mixes("MMM-MMM", "NNN-MMM"))
def test_streams_migrate(stage, martlet, mix):
    east, west = (members[-1] for members in start(stage, mix, entries=1).regions)
    old, new = Visitor(east), Visitor(west)
    old.add_stream("S", "s", placement={"cluster": "east"}, num_replicas=3)
    old.add_stream("Q", "q", retention="workqueue")
    old.add_stream("STAYS", "stays")
    bucket(old)
    old.put("$KV.b.key", b"value")
    for stream in "SQ":
        old.fill(stream.lower(), 10)
        old.add_consumer(stream, "c")
        old.insist(old.pull(stream, "c").reply, b"+ACK")

    status, output = migrate(martlet, east, west, "--skip", "STAYS")
    assert status == 0 and "again with --promote --delete-source" in output, output
    status, output = migrate(martlet, east, west, "--skip", "STAYS", "--promote")
    assert status == 1 and "nothing was promoted: gateways join" in output, output
    assert "mirror" in new.about("S")["config"]
    status, output = migrate(martlet, west, west, "--promote", "--delete-source")
    assert status == 1 and "in no other cluster" in output, output

    old.put("s")
    status, output = migrate(martlet, east, west, "--skip", "STAYS", "--promote", "--delete-source")
    assert status == 0 and "deleted on the source: 3 streams" in output, output
    assert (old.names(), new.names()) == (["STAYS"], ["KV_b", "Q", "S"])
    assert old.put("s")["seq"] == 12
    visitor = Visitor(east, "west")
    assert [int(visitor.pull(stream, "c").reply.split(".")[-4]) for stream in "SQ"] == [2, 2]
    assert visitor.insist("$JS.west.API.DIRECT.GET.KV_b.$KV.b.key").body == b"value"


def test_a_source_that_was_used_after_the_promotion_is_not_deleted(stage, martlet):
    east, west = start(stage, "M-M").servers
    old = Visitor(east)
    bucket(old)
    old.add_stream("S", "s")
    status, output = migrate(martlet, east, west, "--promote", "--allow-open-link")
    assert status == 0 and "next: delete the streams on the source" in output, output
    wait_for(lambda: shared_subjects(west), "a diagnosis")
    old.put("$KV.b.key")
    status, output = migrate(martlet, east, west, "--promote", "--delete-source")
    assert status == 3 and old.names() == ["KV_b", "S"], output
    status, output = migrate(martlet, east, west, "--promote", "--delete-source", "--stream", "S")
    assert status == 0 and old.names() == ["KV_b"], output


# MQTT --------------------------------------------------------------------------------------------

def test_each_region_has_its_mqtt_sessions_and_messages_cross(stage):
    servers = start(stage, "M-M", lambda region: with_streams(more="mqtt {listen: 127.0.0.1:-1}")).servers
    login = {"user": "a", "password": "p"}
    with Device(servers[0]) as one, Device(servers[1]) as other:
        for device in one, other:
            assert device.connect("same id", clean=False, **login) == 0
            device.subscribe("t", 1)
        for server in servers:
            wait_for(lambda s=server: all(subject in s.get("/gatewayz?subs=1&acc_name=A").body
                                          for subject in ("$MQTT.msgs.", "$MQTT.rmsgs.")), "interest")
        for number, writer in enumerate((one, other, other, one)):
            writer.publish("t", b"%d" % number, 1, retain=True)
            assert [device.message()[1:3] for device in (one, other)] == [(b"%d" % number, 1)] * 2
        other.disconnect()
        one.publish("t", b"kept", 1, retain=True)
        assert one.message().payload == b"kept"
    with Device(servers[1]) as back, Device(servers[1]) as late:
        assert back.connect("same id", clean=False, **login) == 0 and back.session_present
        assert back.message().payload == b"kept"
        wait_for(lambda: Visitor(servers[1]).about("$MQTT_rmsgs")["state"]["last_seq"] == 5, "the retained message")
        assert late.connect("late", **login) == 0
        late.subscribe("t")
        assert late.message()[1:4] == (b"kept", 0, True)
    assert [shared_subjects(server) for server in servers] == [[], []]


@pytest.mark.parametrize("clean", [False, True])
def test_a_region_without_streams_shares_the_mqtt_sessions(stage, clean):
    east, west = start(stage, "M-M", lambda region: only_in("west")(region) + "mqtt {listen: 127.0.0.1:-1}").servers
    login = {"user": "a", "password": "p", "clean": clean}
    with Device(west) as first, Device(east) as second, Device(west) as third:
        for before, device, server in (None, first, west), (first, second, east), (second, third, west):
            assert device.connect("same id", **login) == 0
            assert device.session_present == (bool(before) and not clean)
            if before:
                before.closed()
            device.subscribe("t", 1)
            device.publish("t", b"own", 1)
            assert device.message().payload == b"own"
            device.ping()
            other = east if server is west else west
            wait_for(lambda o=other: "$MQTT.JSA.*.CONNECT" in o.get("/gatewayz?subs=1&acc_name=A").body, "interest")
