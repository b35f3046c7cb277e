"""Three servers with three replicas: takeovers, kills, partitions and no quorum."""
import random
import signal

import pytest

from account_user import User
from harness import expect_delivery, free_port, wait_for
from mqtt_stage import PERSISTENT, check_secret_stays, metric
from mqtt_wire import PUBACK, PUBCOMP, PUBREC, PUBREL, mqtt_port
from replicated import ROUTES_PER_PEER, Cluster, Member, accounts, working_routes
from roaming_devices import Traffic
from tcp_relay import Relay

APP = {"user": "app", "password": "app"}
IMPORTING = accounts('jetstream: enabled, exports: [{service: "t.*"}]').replace(
    "OTHER {", 'OTHER { imports: [{service: {account: APP, subject: "t.*"}}],')


@pytest.fixture
def cluster(server_command, backend):
    started = []

    def start(mqtt="", tenants=None, **options):
        top = (tenants or accounts()) + f"mqtt {{ listen: 127.0.0.1:-1\n{mqtt} }}\n"
        command = [*server_command, "--io_backend", backend, "--shards", "2"]
        started.append(Cluster(command, [{}] * 3, top=top, **options))
        return started[-1]

    yield start
    for one in started:
        one.print_logs()
        one.stop()


@pytest.fixture
def traffic():
    started = []

    def start(three, **options):
        def ports():
            return [mqtt_port(member) for member in three.members if "Server is ready" in member.log(since_start=True)]
        started.append(Traffic(ports, **APP, **options))
        return started[-1]

    yield start
    for one in started:
        one.stop()


def test_a_session_moves_between_members(cluster, device):
    three = cluster("ack_wait: 1h")
    first, second, third = three.members
    writer = device(third, "w", **APP)
    writer.publish("state", b"on", 1, retain=True)
    assert [three.app.api("STREAM.INFO.$MQTT_" + name)["config"]["num_replicas"]
            for name in ("sess", "msgs", "rmsgs", "qos2in", "out")] == [3] * 5
    old = device(first, "d", **PERSISTENT[5], **APP)
    old.subscribe("state", 1)
    assert old.message()[1:4] == (b"on", 1, True)
    writer.publish("state", b"off", 1)
    sent = old.message(ack=False)
    for member in (second, third, first):
        new = device(member, "d", **PERSISTENT[5], **APP)
        assert new.session_present and old.closed() == 0x8E
        assert new.message(ack=False) == sent._replace(dup=True)
        old = new
    device(second, "d", **APP)
    assert old.closed() == 0x8E
    wait_for(lambda: three.app.api("STREAM.INFO.$MQTT_msgs")["state"]["consumer_count"] == 0, "no consumer")


def test_clean_sessions_with_qos_0_need_no_quorum(cluster, device):
    three = cluster("js_api_timeout: 300ms")
    survivor = three.members[0]
    before = device(survivor, "before", version=5, **APP)
    wait_for(lambda: three.app.try_api("STREAM.NAMES").get("total") == 5, "the streams")
    for member in three.others(survivor):
        member.kill()
    reader = device(survivor, "r", version=5, **APP)
    assert reader.subscribe_all([("t", 0), ("u", 1)]) == [0, 0x80]
    replaced = device(survivor, "w", version=5, will=("t", b"will"), **APP)
    writer = device(survivor, "w", **APP)
    assert (replaced.closed(), reader.message().payload) == (0x8E, b"will")
    for i in range(3000):
        writer.publish("t", b"%d" % i, retain=True)
    assert reader.payloads(3000) == [b"%d" % i for i in range(3000)]
    assert device(survivor).connect("p", **PERSISTENT[5], **APP) == 0x88
    before.send_publish("v", qos=1)
    assert before.closed() == 0x88


def test_the_wills_of_a_dead_server_are_sent_once(cluster, device):
    three = cluster()
    dying, other, _ = three.members
    watcher = device(other, "watcher", clean=False, **APP)
    watcher.subscribe("wills/+", 2)
    for name in ("stays away", "returns"):
        device(dying, name, will=("wills/" + name, b"", 2), **APP).subscribe("t", 1)
    device(other, "elsewhere", will=("wills/elsewhere", b"", 2), **APP)
    dying.kill()
    device(other, "returns", **APP)
    assert watcher.message().topic == "wills/stays away"
    wait_for(lambda: three.app.api("STREAM.INFO.$MQTT_msgs")["state"]["consumer_count"] == 1, "its consumer is gone")
    device(other, "w", **APP).publish("wills/end", qos=2)
    assert watcher.message().topic == "wills/end"


def test_a_frozen_server_is_taken_for_dead_and_sends_no_will_when_it_wakes(cluster, device):
    three = cluster()
    frozen, other, _ = three.members
    watcher = device(other, "watcher", **APP)
    watcher.subscribe("will")
    own = device(frozen, "d", version=5, will=("will", b"gone"), **APP)
    own.subscribe("t", 1)
    moving = device(frozen, "moving", clean=False, will=("will", b"stale", 1, True), **APP)
    frozen.signal(signal.SIGSTOP)
    moving.close()
    device(other, "moving", clean=False, **APP)
    assert watcher.message().payload == b"gone"
    frozen.signal(signal.SIGCONT)
    assert own.closed() == 0x8E
    device(frozen, "w", **APP).publish("will", b"end", 1)
    assert watcher.message().payload == b"end"


@pytest.mark.parametrize("qos", [1, 2])
def test_a_session_that_leaves_a_frozen_server_gets_its_messages_before_the_ack_wait(cluster, device, qos):
    """The frozen server still subscribes to the consumers, so they deliver before the new connection listens."""
    three = cluster("ack_wait: 1h")
    frozen, other, third = three.members
    old = device(frozen, "d", clean=False, **APP)
    old.subscribe("t", qos)
    for stream in ("sess", "msgs", "out"):
        three.lead_on("$MQTT_" + stream, third)
    writer = device(other, "w", **APP)
    for payload in (b"first", b"second"):
        writer.publish("t", payload, qos)
    first, second = old.message(ack=False), old.message(ack=False)
    if qos == 2:
        old.send_ack(PUBREC, first.id)
        old.expect(PUBREL)
    frozen.signal(signal.SIGSTOP)
    new = device(other, "d", clean=False, **APP)
    if qos == 2:
        new.expect(PUBREL)
    else:
        assert new.message() == first._replace(dup=True)
    assert new.message(ack=False) == second._replace(dup=True)
    frozen.signal(signal.SIGCONT)


@pytest.mark.parametrize("user", ["app", "other"])
def test_no_message_overtakes_those_that_a_frozen_leader_has_swallowed(cluster, device, user):
    """The user `other` publishes through an import."""
    three = cluster("js_api_timeout: 12s", IMPORTING)  # so that the election is over before anything is repeated
    frozen, near, far = three.members
    writers = {qos: device(near, f"w{qos}", user=user, password=user) for qos in (1, 2)}
    holder = device(near, "holder", clean=False, user=user, password=user)
    reader = device(far, "r", **APP)
    reader.subscribe("t/+", 1)
    three.lead_on("$MQTT_qos2in", far)
    three.lead_on("$MQTT_msgs", frozen)
    for n in range(9):
        holder.expect_ack(PUBREC, holder.send_publish("t/held", b"%d" % n, 2))

    def publish(numbers):
        for n in numbers:
            holder.send_ack(PUBREL, n + 1)
            for qos, writer in writers.items():
                writer.send_publish(f"t/{qos}", b"%d" % n, qos)

    def acknowledged(numbers):
        for n in numbers:
            for one, kind in ((holder, PUBCOMP), (writers[1], PUBACK), (writers[2], PUBREC)):
                one.expect_ack(kind, n + 1)

    publish(range(3))
    acknowledged(range(3))
    frozen.signal(signal.SIGSTOP)
    publish(range(3, 6))
    probes = User(near, "app", **{"pass": "app"}).subscribe("stored")
    wait_for(lambda: probes.publish("$MQTT.msgs.probe", reply="stored") or
             any(b'"seq"' in answer.body for answer in probes.received()), "a new leader")
    publish(range(6, 9))
    acknowledged(range(3, 9))
    first_arrivals = {}
    while len(first_arrivals) < 27:
        first_arrivals.setdefault(reader.message()[:2])
    frozen.signal(signal.SIGCONT)
    for topic in ("t/1", "t/2", "t/held"):
        numbers = [int(payload) for own, payload in first_arrivals if own == topic]
        expect_delivery(numbers == list(range(9)), f"{topic}: {numbers}")


def test_the_first_copy_for_an_importer_waits_for_its_leader(cluster, device):
    three = cluster("js_api_timeout: 12s, stream_replicas: 1", IMPORTING)
    device(three.members[0], "creates the streams", clean=False, **APP).disconnect()
    holder = three.leader("$MQTT_msgs")
    near = three.others(holder)[0]
    absent = device(near, "absent", clean=False, **APP)
    absent.subscribe("t/+", 1)
    absent.disconnect()
    watcher = User(near, "app", **{"pass": "app"}).subscribe("t.x")
    writer = device(near, "w", clean=False, user="other", password="other")
    holder.kill()
    wait_for(lambda: working_routes(near) <= ROUTES_PER_PEER, "the routes have closed")
    packet_id = writer.send_publish("t/x", b"first", 1)
    watcher.next()
    three.revive()
    writer.expect_ack(PUBACK, packet_id)
    writer.publish("t/x", b"second", 1)
    assert device(near, "absent", clean=False, **APP).message().payload == b"first"


@pytest.mark.parametrize("event", ["upgrade", "restart", "kill", "loss"])
def test_an_importer_without_a_leader_gets_its_copies_later(cluster, device, event):
    """`event` befalls the publisher's server while the copies wait."""
    three = cluster("js_api_timeout: 2s", IMPORTING)
    three.app.api("STREAM.CREATE.$MQTT_msgs", name="$MQTT_msgs", subjects=["$MQTT.msgs.>"], retention="interest")
    holder = three.leader("$MQTT_msgs")
    near = three.others(holder)[0]
    absent = device(near, "absent", clean=False, **APP)
    absent.subscribe("t/+", 2)
    absent.disconnect()
    writer = device(near, "w", clean=False, user="other", password="other")
    holder.retire()
    count = 1100  # more than are sent at a time
    for first in range(0, count, 100):
        for packet_id in [writer.send_publish("t/x", b"%d" % number, 1) for number in range(first, first + 100)]:
            writer.expect_ack(PUBACK, packet_id)
    near.wait_for_log("wait in $MQTT_qos2in")
    if event == "upgrade":
        assert near.upgrade().returncode == 0
    else:
        near.retire() if event == "restart" else near.kill()
    if event == "loss":
        holder.start()
        near = three.others(holder, near)[0]
    else:
        three.revive()
    if event != "upgrade":
        writer = device(near, "w", clean=False, user="other", password="other")
    writer.publish("t/x", b"%d" % count, 2)
    reader = device(near, "absent", clean=False, **APP)
    assert [int(reader.message().payload) for _ in range(count + 1)] == list(range(count + 1))
    assert metric(near, "store_failures") == 0
    exporter = three.client(near, user="other")
    wait_for(lambda: exporter.api("STREAM.INFO.$MQTT_qos2in")["state"]["messages"] == 0, "the copies are removed")


def with_waiting_copies(cluster, device, tenants, topics):
    """A cluster in which a copy for each topic waits, because the only server with the importer's stream is down."""
    three = cluster("js_api_timeout: 1s", tenants)
    three.app.api("STREAM.CREATE.$MQTT_msgs", name="$MQTT_msgs", subjects=["$MQTT.msgs.>"], retention="interest")
    holder = three.leader("$MQTT_msgs")
    near = three.others(holder)[0]
    absent = device(near, "absent", clean=False, **APP)
    absent.subscribe("+/x", 1)
    absent.publish("earlier/x", b"earlier", 1)
    absent.message()
    absent.disconnect()
    writer = device(near, "w", clean=False, user="other", password="other")
    holder.retire()
    for topic in topics:
        writer.publish(topic, topic.encode(), 1)
    writer.disconnect()
    near.wait_for_log("wait in $MQTT_qos2in")
    return three, holder, near


def config_of(member):
    with open(member.config_path, encoding="utf-8") as file:
        return file.read()


def next_after_earlier(reader):
    """The first message may come again if its ack was on its way to the server that stopped."""
    payload = reader.message().payload
    return reader.message().payload if payload == b"earlier" else payload


def test_waiting_copies_outlast_an_importers_server_without_room(cluster, device):
    three, holder, near = with_waiting_copies(cluster, device, IMPORTING, ["t/x"])
    config = config_of(holder)
    holder.configure(config.replace("max_file: 1GB", "max_file: 1"))
    holder.start()
    holder.wait_for_log("have reached jetstream.max_file")
    holder.reload(config)
    three.wait_until_healthy()
    assert next_after_earlier(device(near, "absent", clean=False, **APP)) == b"t/x"


def test_a_member_that_lacks_an_import_leaves_its_waiting_copies(cluster, device):
    later = '{service: {account: APP, subject: "u.*"}}, '
    tenants = IMPORTING.replace("exports: [", 'exports: [{service: "u.*"}, ')
    tenants = tenants.replace("imports: [", "imports: [" + later)
    three, _, near = with_waiting_copies(cluster, device, tenants, ["u/x", "t/x"])
    configs = {member: config_of(member) for member in three.members}
    for member in three.running():
        member.end()
    for member, config in configs.items():
        member.configure(config.replace(later, ""))
    three.revive()
    reader = device(near, "absent", clean=False, **APP)
    assert next_after_earlier(reader) == b"t/x"
    exporter = three.client(near, user="other")
    wait_for(lambda: exporter.count("$MQTT_qos2in") < 2, "the removal of what was passed on")
    assert exporter.count("$MQTT_qos2in") == 1
    for member, config in configs.items():
        member.reload(config)
    assert reader.message().payload == b"u/x"
    exporter.wait_for_count("$MQTT_qos2in", 0)


def test_a_late_copy_under_a_rule_of_the_routes_stays_on_its_server(cluster, device):
    three = cluster("js_api_timeout: 1s", IMPORTING, route_keys="permissions { export { deny: t.x } }\n")
    three.app.api("STREAM.CREATE.$MQTT_msgs", name="$MQTT_msgs", subjects=["$MQTT.msgs.>"], retention="interest")
    holder = three.leader("$MQTT_msgs")
    near = three.others(holder)[0]
    absent = device(near, "absent", clean=False, **APP)
    absent.subscribe("t/+", 1)
    absent.disconnect()
    writer = device(near, "w", clean=False, user="other", password="other")
    holder.retire()
    writer.publish("t/x", b"confined", 1)
    # Any member would pass on an entry there, as a message of its own side.
    assert three.client(near, user="other").api("STREAM.INFO.$MQTT_qos2in")["state"]["last_seq"] == 0
    three.revive()
    assert device(near, "absent", clean=False, **APP).message().payload == b"confined"


@pytest.mark.parametrize("rule", ["import", "export"])
def test_the_denials_of_routes_cover_stored_copies(cluster, device, rule):
    three = cluster(route_keys=f"permissions {{ {rule} {{ deny: t.secret }} }}\n")
    check_secret_stays(device, *three.members[:2], **APP)


def test_a_newly_denied_import_keeps_the_waiting_messages_of_its_own_side(cluster, device):
    near, far = cluster(route_keys="permissions { import { deny: t.unused } }\n").members[:2]
    reader = device(near, "r", clean=False, **APP)
    reader.subscribe("t/+", 2)
    reader.disconnect()
    for one, name in ((far, "foreign"), (near, "own")):
        writer = device(one, name, **APP)
        for qos in (1, 2):
            assert writer.publish("t/secret", name.encode(), qos) == 0
    with open(near.config_path, encoding="utf-8") as file:
        near.reload(file.read().replace("t.unused", "t.secret"))
    reader = device(near, "r", clean=False, **APP)
    assert [reader.message()[1:3] for _ in range(2)] == [(b"own", 1), (b"own", 2)]


def test_a_will_without_a_quorum_is_stored_when_that_is_back(cluster, device):
    three = cluster("js_api_timeout: 300ms")
    survivor = three.members[0]
    watcher = device(survivor, "watcher", **APP)
    watcher.subscribe("will")
    tries = []

    def connects():  # with that timeout the first streams may not be there in time
        tries.append(device(survivor))
        return tries[-1].connect("d", clean=False, will=("will", b"gone", 1, True), **APP) == 0

    wait_for(connects, "a session")
    own = tries[-1]
    for member in three.others(survivor):
        member.kill()
    own.close()
    assert watcher.message().payload == b"gone"
    survivor.wait_for_log("Unable to store the MQTT session")
    three.revive()
    wait_for(lambda: three.app.api("STREAM.INFO.$MQTT_rmsgs")["state"]["messages"] == 1, "the retained will")
    assert watcher.received() == []


def test_two_members_that_lose_their_route_do_not_give_each_other_up(server_command, backend, device):
    ports, leader = [free_port() for _ in range(3)], 2
    relay = Relay(ports[0])
    top = accounts() + "mqtt { listen: 127.0.0.1:-1 }\n"
    # The first two meet only through the relay; the address that they advertise leads nowhere.
    nowhere = f' advertise: "127.0.0.1:{free_port()}"\n'
    routes = [[ports[leader]], [relay.port, ports[leader]], []]
    members = [Member([*server_command, "--io_backend", backend], f"n{i}", ports[i], routes[i], top=top,
                      route_keys=nowhere, jetstream="" if i == leader else None) for i in range(3)]
    try:
        for member in members:
            member.wait_ready()
        wait_for(lambda: all(working_routes(member) == 2 * ROUTES_PER_PEER for member in members), "all routes")
        watcher = device(members[leader], "watcher", clean=False, **APP)
        watcher.subscribe("will")
        devices = [device(member, member.name, clean=False, will=("will", b"false"), **APP) for member in members[:2]]
        relay.cut()
        # Longer than it takes to give a server up.
        late = ("will", b"late", 0, False, {"will_delay": 12})
        device(members[leader], "late", will=late, **PERSISTENT[5], **APP).close()
        assert watcher.message().payload == b"late"
        for each in devices:
            each.ping()
    finally:
        relay.close()
        for member in members:
            member.stop()


def kill(three, member):
    member.kill()
    yield
    three.revive()


def freeze(three, member):
    member.signal(signal.SIGSTOP)
    yield
    member.signal(signal.SIGCONT)


def cut_routes(three, _):
    for relay in three.relays.values():
        relay.cut()
    for relay in three.relays.values():
        relay.heal()
    yield


@pytest.mark.parametrize("fault", [kill, freeze, cut_routes])
def test_qos_1_loses_nothing_and_qos_2_repeats_nothing(cluster, traffic, full, fault):
    three = cluster("ack_wait: 3s", relayed=fault is cut_routes)
    load, choice = traffic(three), random.Random(1)
    for round_number in range(20 if full else 2):
        load.flows()
        stream = "$MQTT_" + ("msgs", "out", "qos2in", "sess")[round_number % 4]
        steps = fault(three, three.leader(stream) if round_number < 4 else choice.choice(three.members))
        next(steps)
        load.flows()
        next(steps, None)
        three.wait_until_healthy()
    load.finish()


def test_devices_stay_through_upgrades_of_all_members(cluster, traffic, device):
    three = cluster("js_api_timeout: 60s")  # so that a slow host causes no retry
    watcher = device(three.members[0], "watcher", **APP)
    watcher.subscribe("will")
    load = traffic(three, roams=False, will=("will", b"gone"))
    for member in three.members:
        load.flows()
        result = member.upgrade()
        assert result.returncode == 0, result
    load.flows()
    assert watcher.received() == []
    load.finish(in_order=True)
