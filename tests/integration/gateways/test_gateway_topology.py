"""How clusters find each other, which of them serves a queue group, and what a new link is told."""
import pytest

from fences import arrivals, has_responders, settle, shares, wait_for_no_responders
from harness import expect_delivery, free_port, wait_for
from superclusters import mixes, tenants, url, wait_for_supercluster

LOGIN = "authorization {user: gate, password: open, timeout: 30}"


@pytest.mark.parametrize("mix", mixes("MM-MM-MM", "MM-NN-MM", "NN-MM-NN", "MN-NM-MN"))
def test_one_address_is_enough_and_links_outlive_it(stage, connect, mix):
    ports = {"east1": free_port(), "west1": free_port()}
    known = {"east": {}, "west": {"east": [url(ports["east1"])]}, "north": {"west": [url(ports["west1"])]}}
    world = stage.supercluster(
        mix, gateway=LOGIN, each=lambda name: {"gateways": known[name[:-1]], "gateway_port": ports.get(name)})
    east, west, north = world.regions
    subscribers = [connect(members[1]).subscribe("all") for members in world.regions]
    for server in (east[0], west[0]):
        # A link that is up has brought the addresses of the whole cluster when later messages have crossed it.
        for other in world.servers:
            if other.alive():
                settle(connect(other), *subscribers)
        server.kill()
    wait_for_supercluster(east[1:], west[1:], north)
    for server in (east[1], west[1], *north):
        publisher = connect(server)
        settle(publisher, *subscribers)
        publisher.publish("all")
        expect_delivery([len(got) for got in arrivals(publisher, *subscribers)] == [1, 1, 1], f"from {server}")
    assert set(connect(north[0]).info["connect_urls"]) == {f"127.0.0.1:{member.port}" for member in north}


@pytest.mark.parametrize("mix", mixes("MM-M-M", "MM-N-N", "NN-M-M"))
def test_a_group_is_served_in_the_own_cluster_and_else_in_the_nearest(stage, connect, mix):
    world = stage.supercluster(mix, relays=True, gateway='ping_interval: "250ms", ping_max: 1000')
    (here, beside), (west,), (north,) = world.regions
    publisher = connect(here)
    members = [connect(server).subscribe("job", queue="q") for server in (beside, west, north)]
    settle(publisher, *members)
    assert shares(publisher, "job", members) == [20, 0, 0]

    def goes_to(*due):
        """A pause of the machine can spoil a measurement of the round trip, but not all of them."""
        wait_for(lambda: shares(publisher, "job", members) == list(due), f"the shares {due}")

    def leave(member):
        member.send(b"UNSUB 1\r\n")
        settle(publisher, member)

    leave(members[0])
    for near, far, due in (("north", "west", (0, 0, 20)), ("west", "north", (0, 20, 0))):
        world.delay("east", near, 0)
        world.delay("east", far, 0.03)
        goes_to(*due)
    leave(members[1])
    assert shares(publisher, "job", members) == [0, 0, 20]
    settle(publisher, members[1].subscribe("job", queue="q"))
    goes_to(0, 20, 0)

    world.cut("east", "west")
    here.wait_for_gateways("north")
    assert shares(publisher, "job", members[::2]) == [0, 20]
    world.heal()
    settle(publisher, *members)
    goes_to(0, 20, 0)
    settle(publisher, members[0].subscribe("job", queue="q"))
    assert shares(publisher, "job", members) == [20, 0, 0]


def test_a_partition_of_two_regions_leaves_the_third_and_is_not_bridged_by_it(stage, connect):
    world = stage.supercluster("M-M-M", relays=True)
    (east,), (west,), (north,) = world.regions
    asker, far, third = connect(east), connect(west).subscribe("news"), connect(north).subscribe("news")
    settle(asker, far, third)
    world.cut("east", "west")
    attempts = east.log().count('Creating outbound gateway connection to "west"')
    wait_for(lambda: east.log().count('Creating outbound gateway connection to "west"') >= attempts + 3, "attempts")
    assert set(east.outbound()) == {"north"}
    asker.publish("news")
    assert len(arrivals(asker, third)[0]) == 1
    settle(connect(north), far)


def test_a_queue_message_whose_worker_has_left_arrives_once_but_can_be_overtaken(stage, connect):
    world = stage.supercluster("M-M-M", relays=True)
    east, west, north = world.servers
    publisher, leaving = connect(west), connect(north).subscribe("job", 1, "q")
    settle(publisher, leaving)
    world.freeze("west", "north")
    publisher.publish("job", b"first")
    publisher.flush()
    worker = connect(east).subscribe("job", 1, "q")
    leaving.send(b"UNSUB 1\r\n")
    settle(leaving, worker)
    world.freeze("east", "north")
    for relay in world.between("west", "north"):
        relay.heal()
    settle(publisher, leaving, worker)
    publisher.publish("job", b"second")
    assert worker.next().body == b"second"
    world.heal()
    assert worker.next().body == b"first"
    assert not arrivals(leaving, worker)[0]


@pytest.mark.parametrize("mix", mixes("M-MM", "M-NN", "N-MM"))
def test_interest_ends_with_its_server_and_with_its_link(stage, connect, mix):
    world = stage.supercluster(mix, relays=True, entries=1)
    (east,), (entry, behind) = world.regions
    asker = connect(east)
    dies = connect(behind).subscribe("dies").subscribe("dies", 2, "q").subscribe("stays", 3)
    stays = connect(entry).subscribe("stays").subscribe("meanwhile", 2)
    settle(asker, dies, stays)
    behind.kill()
    wait_for_no_responders(asker, "dies")
    assert has_responders(asker, "stays")
    world.cut("east")
    wait_for_no_responders(asker, "stays")
    stays.send(b"UNSUB 2\r\n")
    stays.flush()
    world.heal()
    wait_for(lambda: has_responders(asker, "stays"), "the interest that has stayed")
    arrivals(asker, stays)
    assert not has_responders(asker, "meanwhile")


@pytest.mark.parametrize("mix", mixes("M-M", "M-N", "N-M"))
def test_a_new_link_is_told_of_many_subscriptions_and_accounts(stage, connect, mix):
    top = tenants(A="", **{f"T{number}": "" for number in range(1000)})
    # Martlet sends interest as the link takes it, so it may be more than the limit for output.
    limit = "max_pending: 1MB" if mix[2] == "M" and not stage.options.is_reference else ""
    west = stage.member("west", letter=mix[2], top=top + limit)
    tenants_there = [connect(west, f"t{number}").subscribe("hello") for number in range(1000)]
    subjects = [f"s.{number:0100}" for number in range(20_000)]
    subscriber = connect(west)
    subscriber.send("".join(f"SUB {subject} {'' if sid % 10 else 'q'} {sid}\r\n"
                            for sid, subject in enumerate(subjects)).encode())
    subscriber.flush()
    east = stage.member("east", letter=mix[0], top=top, gateways={"west": [url(west.gateway_port)]})
    wait_for_supercluster([east], [west])
    links, publisher = east.link_ids(), connect(east)
    missing = set(subjects)

    def all_have_arrived():
        while batch := sorted(missing)[:2500]:
            publisher.send("".join(f"PUB {subject} 0\r\n\r\n" for subject in batch).encode())
            got = [message.subject for message in arrivals(publisher, subscriber)[0]]
            expect_delivery(len(set(got)) == len(got), "a message came twice")
            missing.difference_update(got)
            if len(got) < len(batch):
                return False
        return True

    wait_for(all_have_arrived, lambda: f"{len(missing)} subjects")
    for number, tenant in enumerate(tenants_there):
        with connect(east, f"t{number}") as asker:
            wait_for(lambda asker=asker: has_responders(asker, "hello"), f"the interest of account T{number}")
            assert tenant.next().subject == "hello"
    assert east.link_ids() == links


@pytest.mark.parametrize("mix", mixes("M-M", "M-N", "N-M"))
def test_an_account_that_a_reload_adds_crosses(stage, connect, mix):
    world = stage.supercluster(mix)
    (east,), (west,) = world.regions
    west.change(top=tenants(A="", B="", C=""))
    subscriber = connect(west, "c").subscribe("early")
    settle(connect(east), connect(west))
    east.change(top=west.top)
    publisher = connect(east, "c")
    settle(publisher, subscriber)
    publisher.publish("early")
    assert [message.subject for message in arrivals(publisher, subscriber)[0]] == ["early"]
