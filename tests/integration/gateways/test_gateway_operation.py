"""What nats-server cannot do: reloads that change the gateways, upgrades in place, and slow regions."""
import contextlib
import itertools

import pytest

from fences import arrivals, expect_answers, expect_path, has_responders, settle, unique, wait_for_no_responders
from harness import countable_memory, expect_delivery, free_port, wait_for
from hostile_stage import THREAD_SANITIZED
from played_gateways import LOGIN, PASSWORD
from stream_traffic import repeated
from superclusters import mixes, tenants, url, wait_for_supercluster
from upgrades import upgrade

pytestmark = pytest.mark.usefixtures("own")
MIB = 1 << 20


@contextlib.contextmanager
def traffic(connect, *ways):
    """Numbered messages, of which some are always on their way, and requests with new inboxes."""
    def messages(publisher, subscriber, subject):
        sent, got = itertools.count(), itertools.count()

        def body(number):
            return b"%08d" % number * (1 + number % 40)

        def send():
            for number in itertools.islice(sent, 20):
                publisher.publish(subject, body(number))

        def step():
            send()
            for number in itertools.islice(got, 20):
                message = subscriber.next()
                expect_delivery(message.body == body(number), f"{message.body[:8]} instead of {number} on {subject}")

        send()
        return step

    def requests(asker, service, subject):
        def step():
            inboxes = expect_answers(asker, subject, service, 3)[1]
            asker.send("".join(f"UNSUB {inbox}\r\n" for inbox in inboxes).encode())
        return step

    with contextlib.ExitStack() as stack:
        for (source, target), (kind, queue) in itertools.product(ways, ((messages, ""), (requests, "q"))):
            subject = unique(f"{source}.{target}")
            here, there = connect(source), connect(target).subscribe(subject, queue=queue)
            settle(here, there)
            stack.enter_context(repeated(kind(here, there, subject)))
        yield


def ids_with(server, name):
    return {link for link in server.link_ids() if link[0] == name}


@pytest.mark.parametrize("mix", mixes("M-M", "M-N"))
def test_a_reload_adds_and_removes_a_gateway(stage, connect, mix):
    (east,), (west,) = stage.supercluster(mix, gateway="reject_unknown_cluster: true").regions
    north = stage.member("north", gateway="reject_unknown_cluster: true")
    links, before = ids_with(east, "west"), east.gateways
    asker, service = connect(east), connect(north).subscribe("north")
    with traffic(connect, (east, west), (west, east)):
        north.change(gateways={"east": [url(east.gateway_port)]})
        east.change(gateways=before | {"north": [url(north.gateway_port)]})
        expect_path(asker, service)
        expect_path(service, asker)
        assert has_responders(asker, "north")
        east.change(gateways=before)
        wait_for_no_responders(asker, "north")
        wait_for(lambda: not ids_with(east, "north"), "the end of both links")
        east.wait_for_log('Rejecting connection from gateway "north"')
    assert east.link_ids() == links


@pytest.mark.parametrize("mix", mixes("M-M", "M-N"))
def test_a_removed_cluster_stays_out_until_it_is_listed_again(stage, connect, mix):
    world = stage.supercluster(mix)
    (east,), (west,) = world.regions
    listed = east.gateways
    east.change(gateways={})
    west.wait_for_log('Connection to gateway "east" rejected')
    wait_for(lambda: not east.link_ids(), "the end of both links")
    east.change(gateways=listed)
    world.wait_for_links()
    expect_path(connect(east), connect(west))
    expect_path(connect(west), connect(east))


def test_a_reload_corrects_an_address_and_the_other_cluster_dials_back(stage, connect):
    west = stage.member("west")
    east = stage.member("east", gateways={"west": [url(free_port())]})
    east.wait_for_log('Error connecting to explicit gateway "west"')
    east.change(gateways={"west": [url(west.gateway_port)]})
    wait_for_supercluster([east], [west])
    expect_path(connect(west), connect(east))


def test_a_refused_reload_keeps_the_links_and_shows_no_password(stage, connect):
    (east,), (west,) = stage.supercluster("M-M", gateway=LOGIN).regions
    links = east.link_ids()
    east.change(region="renamed", gateways={})
    assert "Failed to reload server configuration" in east.log()
    assert PASSWORD not in east.log()
    expect_path(connect(east), connect(west))
    assert east.link_ids() == links


@pytest.mark.parametrize("tls", [False, True], ids=["plain", "tls"])
@pytest.mark.parametrize("mix", mixes("MM-M", "MM-N"))
def test_an_upgrade_keeps_the_links_and_loses_nothing(stage, connect, mix, tls, full):
    world = stage.supercluster(mix, tls=tls, entries=1, each=lambda name: {"own_binary": name.startswith("east")})
    (entry, behind), (west,) = world.regions
    links = [server.link_ids() for server in world.servers]
    pairs = [(connect(source), connect(target).subscribe(f"old.{target}").subscribe(f"old.{target}", 2, "q"), target)
             for source, target in ((west, entry), (west, behind), (entry, west))]
    with traffic(connect, (entry, west), (west, entry), (behind, west), (west, behind)):
        # A race between the shards at the end of the pause shows in about one upgrade of a hundred.
        for server in (entry, behind, entry) * (150 if full else 1):
            upgrade(server)
    for asker, subscriber, target in pairs:
        asker.publish(f"old.{target}")
        assert sorted(message.sid for message in arrivals(asker, subscriber)[0]) == ["1", "2"]
        subscriber.send(b"UNSUB 1\r\nUNSUB 2\r\n")
        wait_for_no_responders(asker, f"old.{target}")
    assert [server.link_ids() for server in world.servers] == links


@pytest.mark.parametrize("tls", [False, True], ids=["plain", "tls"])
def test_an_upgrade_keeps_what_waits_in_a_link(stage, connect, tls):
    world = stage.supercluster("M-M", tls=tls, relays=True, own_binary=True, top=tenants() + "write_deadline: 1h")
    (east,), (west,) = world.regions
    links = east.link_ids(), west.link_ids()
    publisher, subscriber = connect(east), connect(west).subscribe("bulk").subscribe("gone", 2)
    settle(publisher, subscriber)
    world.freeze("east")
    for number in range(300):  # more than the kernel holds
        publisher.publish("bulk", b"%-50000d" % number)
    publisher.flush()
    subscriber.send(b"UNSUB 2\r\n")
    subscriber.subscribe("new", 3)
    upgrade(east)
    # The receiver is upgraded in the middle of a message.
    world.throttle("east", "west", 500_000)
    world.relays["east", "west"][0].heal()
    got = [subscriber.next()]
    upgrade(west)
    world.heal()
    got += arrivals(publisher, subscriber)[0]
    expect_delivery([message.body for message in got] == [b"%-50000d" % number for number in range(300)], "others")
    assert has_responders(publisher, "new")
    wait_for_no_responders(publisher, "gone")
    assert (east.link_ids(), west.link_ids()) == links


def test_after_an_upgrade_a_server_still_dials_accepts_and_gossips(stage, connect):
    east = stage.member("east", own_binary=True)
    west = stage.member("west", gateways={"east": [url(east.gateway_port)]})
    wait_for_supercluster([east], [west])
    upgrade(east)
    north = stage.member("north", gateways={"east": [url(east.gateway_port)]})
    wait_for_supercluster([east], [west], [north])
    west.kill()
    east.wait_for_gateways("north")
    west.start()
    wait_for_supercluster([east], [west], [north])
    expect_path(connect(east), connect(west))


@pytest.mark.parametrize("bytes_per_second", [0, 100_000], ids=["stopped", "throttled"])
@pytest.mark.parametrize(("limit", "count", "size", "growth"), [
    pytest.param("max_pending: 4MB", 1600, MIB // 16, 40 * MIB, id="small"),
    pytest.param("", 1024, MIB // 4, 128 * MIB, id="default")])
def test_a_slow_region_costs_bounded_memory_and_holds_no_publisher(stage, connect, bytes_per_second, limit, count,
                                                                   size, growth, timed):
    world = stage.supercluster("M-M-M", relays=True, top=f"{tenants()}{limit}\nwrite_deadline: 1h",
                               env=countable_memory(), shards=2)
    (east,), (west,), (north,) = world.regions
    publisher, slow = connect(east), connect(west).subscribe("bulk")
    others = [connect(server).subscribe("bulk") for server in (east, east, north)]
    settle(publisher, slow, *others)
    if bytes_per_second:
        world.throttle("east", "west", bytes_per_second)
    else:
        world.freeze("east", "west")
    links, before = ids_with(east, "north"), east.rss()
    east.reset_peak()
    for number in range(count):
        publisher.publish("bulk", b"%-8d" % number + bytes(size - 8))
        for subscriber in others:
            expect_delivery(int(subscriber.next().body[:8]) == number, f"another message than {number}")
    assert east.peak_rss() - before < growth or THREAD_SANITIZED
    east.wait_for_log("Slow Consumer Detected: MaxPending")
    figures = east.json("/varz")
    if timed:  # whether a publisher pauses for a moment depends on the rate that the server has measured
        assert figures.get("stalled_clients", 0) == 0
    assert figures["slow_consumer_stats"]["gateways"] >= 1
    assert ids_with(east, "north") == links
    slow.close()
    world.heal()
    expect_path(publisher, connect(west))
