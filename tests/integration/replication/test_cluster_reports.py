"""What a cluster tells about itself: info answers, advisories and monitoring."""
import hashlib
import re
import string

from harness import wait_for

ALPHABET = string.digits + string.ascii_uppercase + string.ascii_lowercase


def peer_id(member):
    return "".join(ALPHABET[byte % 62] for byte in hashlib.sha256(member.name.encode()).digest()[:8])


def test_info_answers_describe_the_group(three):
    app = three.app
    created = app.add_stream("S")
    consumer = app.add_consumer("S", "c")
    followers, leader = three.followers("S"), three.leader("S")
    settled = [app.info("S"), app.update("S", description="d"), app.api("STREAM.LIST")["streams"][0],
               app.consumer("S", "c"), app.api("CONSUMER.LIST.S")["consumers"][0]]
    for answer in [created, consumer, *settled]:
        group = answer["cluster"]
        assert (group["name"], group["leader"], group["traffic_account"]) == ("C", leader.name, "SYS")
        assert re.fullmatch(r"[SC]-R3F-\w{8}", group["raft_group"]) and group["leader_since"].endswith("Z")
        assert [(one["name"], one["peer"]) for one in group["replicas"]] == [
            (member.name, peer_id(member)) for member in followers]
    assert all(one["current"] and one["active"] > 0 for one in settled[0]["cluster"]["replicas"])

    followers[0].kill()
    app.fill("S", 20)
    wait_for(lambda: app.info("S")["cluster"]["replicas"][0].get("offline"), "the member is offline")
    dead = app.info("S")["cluster"]["replicas"][0]
    assert not dead["current"] and dead["lag"] >= 20


def test_a_stream_names_its_mirrors_as_alternates(three):
    app = three.app
    for name in ("S", "S2"):
        app.add_stream(name)
    app.add_stream("M", 1, mirror={"name": "S"})
    app.add_stream("SOURCING", 1, sources=[{"name": "S"}])
    wait_for(lambda: "alternates" in app.info("S"), "the leader knows of the mirror")
    assert app.info("S")["alternates"] == [{"name": "S", "cluster": "C"}, {"name": "M", "cluster": "C"}]
    assert "alternates" not in app.info("M") | app.info("S2")
    app.change("STREAM.DELETE.M")
    wait_for(lambda: "alternates" not in app.info("S"), "the mirror is gone")


def test_lists_cover_all_servers_and_name_what_is_offline(three):
    app = three.app
    for count, member in enumerate(three.members, 1):
        app.add_stream(member.name, 1, placement={"tags": [member.name]})
        app.add_consumer(member.name, "c")
        app.fill(member.name, count)
    listed = app.api("STREAM.LIST")["streams"]
    assert [(one["cluster"]["leader"], one["state"]["messages"]) for one in listed] == [("n1", 1), ("n2", 2), ("n3", 3)]
    assert app.api("STREAM.NAMES", subject="n2.a")["streams"] == ["n2"]
    wait_for(lambda: [app.api("INFO")[key] for key in ("streams", "consumers")] == [3, 3], lambda: app.api("INFO"))
    assert not three.client(user="other").api("STREAM.NAMES")["streams"]

    three.named("n3").kill()
    wait_for(lambda: app.try_api("STREAM.LIST").get("missing") == ["n3"], lambda: app.try_api("STREAM.LIST"))
    assert app.api("STREAM.NAMES")["streams"] == ["n1", "n2", "n3"]
    assert app.once("$JS.API.STREAM.INFO.n3").json()["error"]["err_code"] in (10008, 10118)


def test_each_event_has_one_advisory(three):
    app = three.app
    sid = app.subscribe("$JS.EVENT.ADVISORY.*.*.S.>"), app.subscribe("$JS.EVENT.ADVISORY.*.*.S")
    for member in three.members:
        wait_for(lambda member=member: "$JS.EVENT.ADVISORY.*.*.S" in member.get("/routez?subs=1").body
                 or member is three.members[0], "the subscription is known")
    of_consumer, of_stream = sid

    def event(sid):
        message = app.next(sid)
        return message.subject.split(".")[4], message.json()

    app.change("STREAM.CREATE.S", name="S", num_replicas=3)
    assert sorted(event(of_stream)[0] for _ in range(2)) == ["CREATED", "LEADER_ELECTED"]
    app.change("CONSUMER.CREATE.S.c", stream_name="S", config={"durable_name": "c"})
    assert event(of_consumer)[0] == "CREATED"
    target = three.followers("S")[0]
    three.lead_on("S", target)
    for one, kind in ((of_stream, "stream"), (of_consumer, "consumer")):
        name, body = event(one)
        assert (name, body["type"]) == ("LEADER_ELECTED", f"io.nats.jetstream.advisory.v1.{kind}_leader_elected")
        assert (body["stream"], body["leader"]) == ("S", target.name)
        assert [replica["name"] for replica in body["replicas"]] == ["n1", "n2", "n3"]
    app.change("STREAM.UPDATE.S", name="S", num_replicas=3, description="d")
    assert event(of_stream)[0] == "UPDATED"
    app.change("CONSUMER.DELETE.S.c")
    assert event(of_consumer)[0] == "DELETED"
    app.change("STREAM.DELETE.S")
    assert event(of_stream)[0] == "DELETED"


def test_a_new_meta_leader_has_an_advisory(three):
    target = three.others(three.meta_leader())[0]
    system = three.client(target, user="sys")
    sid = system.subscribe("$JS.EVENT.ADVISORY.DOMAIN.LEADER_ELECTED")
    system.change("META.LEADER.STEPDOWN", placement={"preferred": target.name})
    body = system.next(sid).json()
    assert (body["leader"], body["cluster"]) == (peer_id(target), "C")


def test_every_member_reports_its_replica(three):
    app = three.app
    app.add_stream("S")
    app.add_consumer("S", "c")
    app.fill("S", 7)
    app.ack(*app.pull("S", "c", 2))
    three.peers("S")
    leader, meta_leader, info = three.leader("S"), three.meta_leader(), app.info("S")
    for member in three.members:
        wait_for(lambda member=member: member.json("/jsz")["messages"] == 7, lambda member=member: member.json("/jsz"))
        totals = member.json("/jsz")
        assert (totals["streams"], totals["consumers"], totals["bytes"]) == (1, 1, info["state"]["bytes"]), member
        meta = totals["meta_cluster"]
        assert (meta["name"], meta["leader"], meta["peer"], meta["cluster_size"]) == (
            "C", meta_leader.name, peer_id(meta_leader), 3)
        assert member.json("/varz")["jetstream"]["meta"]["leader"] == meta_leader.name
        stream = member.streams()["S"]
        assert (stream["cluster"]["leader"], stream["state"]["last_seq"]) == (leader.name, 7)

        for path, name, its_leader in (("/raftz", "_meta_", meta_leader),
                                       ("/raftz?acc=APP", info["cluster"]["raft_group"], leader)):
            groups, = member.json(path).values()
            group = groups[name]
            assert (group["id"], group["leader"], group["size"], group["quorum_needed"]) == (
                peer_id(member), peer_id(its_leader), 3, 2)
            assert group["state"] == ("LEADER" if member is its_leader else "FOLLOWER")
            assert set(group["peers"]) == {peer_id(other) for other in three.others(member)}


def test_every_member_reports_the_consumers_of_its_replica(three):
    three.app.add_stream("S")
    three.app.add_consumer("S", "c")
    three.app.fill("S", 3)
    three.app.ack(*three.app.pull("S", "c", 2))
    for member in three.members:
        def floors(member=member):
            return {one["name"]: one["ack_floor"]["stream_seq"]
                    for one in member.streams()["S"].get("consumer_detail", [])}
        wait_for(lambda: floors() == {"c": 2}, f"/jsz of {member} has the consumer; {three.leader('S')} leads")


def test_health_probes_know_streams_and_consumers(three):
    three.app.add_stream("S")
    three.app.add_consumer("S", "c")
    three.peers("S")
    three.wait_until_healthy()
    for member in three.members:
        for query in ("js-enabled-only=true", "js-server-only=true", "js-meta-only=true", "account=APP&stream=S",
                      "account=APP&stream=S&consumer=c"):
            wait_for(lambda member=member, query=query: member.get("/healthz?" + query).status == 200,
                     f"{query} on {member}")
        for query in ("account=APP&stream=ABSENT", "account=APP&stream=S&consumer=absent", "account=ABSENT"):
            assert member.get("/healthz?" + query).status == 404, (member, query)
