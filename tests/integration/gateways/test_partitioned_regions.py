"""Three clusters of three, 50 ms apart, under kills and partitions; and a supercluster that becomes Martlet.

`--seed` repeats the faults of a run, and `--full` makes many more.
"""
import contextlib
import itertools
import random

import pytest

from region_traffic import ACCOUNTS, GROUPS, Traffic
from superclusters import mixes

ONE_WAY_SECONDS = 0.025


@pytest.fixture
def dice(request):
    seed = request.config.option.seed or random.randrange(1, 10**6)
    print(f"--seed {seed}")
    return random.Random(f"{seed} {request.node.name}")


def traffic_in(world, dice):
    """A queue group has members on one server, in one region, in two, or on all servers."""
    first, second = dice.sample(world.regions, 2)
    places = [[dice.choice(world.servers)], first, [dice.choice(first), dice.choice(second)], world.servers]
    members = dict(zip(itertools.product(ACCOUNTS, GROUPS), dice.sample(places, 4), strict=True))
    print(members)
    return contextlib.closing(Traffic(world.servers, members))


def faults(world, dice):
    """Endless. Each kind comes once before any is repeated, and returns what it did."""
    def names(count):
        return [members[0].region for members in dice.sample(world.regions, count)]

    def kill_busiest():
        server = max(world.servers, key=lambda one: sum(map(len, one.inbound().values())) if one.alive() else -1)
        server.kill()
        return f"killed {server}"

    def kill_region():
        for server in (members := dice.choice(world.regions)):
            server.kill()
        return f"killed {members}"

    def partition(action, count):
        def fault():
            action(*(regions := names(count)))
            return f"{action.__name__} {regions}"
        return fault

    kinds = [kill_busiest, kill_region]
    kinds += [partition(action, count) for action in (world.cut, world.freeze) for count in (1, 2)]
    while True:
        yield from dice.sample(kinds, len(kinds))


def survive(world, dice, full):
    coming = faults(world, dice)
    with traffic_in(world, dice) as traffic:
        traffic.expect_complete()
        for _ in range(60 if full else 2):
            for fault in itertools.islice(coming, dice.randint(1, 3) if full else 3):
                traffic.send_round()  # in flight when the fault strikes
                print(done := fault())
                if not done.startswith("freeze"):
                    traffic.links_have_closed()
                traffic.run(dice.randint(2, 50) if full else 4)
            world.heal()
            traffic.expect_complete()


@pytest.mark.parametrize("mix", mixes("MMM-MMM-MMM", "MMM-NNN-NNN", "MNM-NMN-MMN", "MMM-OOO-MON"))
def test_messages_arrive_once_in_order_and_in_their_account(stage, dice, full, mix):
    survive(stage.supercluster(mix, delay=ONE_WAY_SECONDS), dice, full)


@pytest.mark.parametrize("mix", mixes("MMM-MMM-MMM", "MMM-MMM-NNN"))
def test_so_they_do_over_tls(stage, dice, full, mix):
    survive(stage.supercluster(mix, delay=ONE_WAY_SECONDS, tls=True), dice, full)


@pytest.mark.reference
def test_a_supercluster_converts_one_server_at_a_time(stage, dice, full):
    world = stage.supercluster("NNN-NNN-NNN" if full else "NN-NN-N")
    with traffic_in(world, dice) as traffic:
        for letter in "MN" if full else "M":
            for server in dice.sample(world.servers, len(world.servers)):
                traffic.expect_complete()
                traffic.send_round()
                print(f"{server} becomes {letter}")
                stage.replace(server, letter)
                traffic.links_have_closed()
                traffic.run(4)
                world.wait_for_links()
        traffic.expect_complete()
