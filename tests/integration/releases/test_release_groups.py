"""Queue groups of importing accounts while servers change between the earlier release and this one."""
import pytest

from account_groups import Groups, layout
from fences import settle
from harness import wait_for
from superclusters import Stage
from upgrades import upgrade


def change(servers, program):
    for server in servers:
        server.install(program)
        upgrade(server)


def wait_until_apart(groups, servers):
    """Servers announce their groups anew after the upgrade command has returned."""
    for server in servers:
        publisher = groups.connect(server, "e")

        def all_get_it(publisher=publisher):
            for _ in range(20):
                publisher.publish("events.0", b"0")
            return all(len(got) == 20 for got in groups.collect(publisher, lambda _: True).values())

        wait_for(all_get_it, f"each account to get the messages from {server}")


@pytest.mark.parametrize("order", [1, -1])
@pytest.mark.parametrize("kind", ["routes", "gateways", "leaves"])
def test_in_place_and_back(request, builds, kind, order):
    with Stage(request) as stage, Groups() as groups:
        servers = layout(stage, kind, [[builds.other, *stage.program()[1:]] for _ in range(3)], own_binary=True)
        for server in servers[1:] if order == 1 else servers:
            groups.join(server, "a", "a")
            groups.join(server, "e", queue="own")
        with groups.steady(*servers):
            change(servers[::order], builds.current)

        groups.join(servers[2], "b")
        wait_until_apart(groups, servers)
        groups.expect_once(*servers)
        (left,) = groups.members.pop("b")
        left.send(b"UNSUB 1\r\n")
        for server in servers:
            settle(groups.connect(server, "e"), left)

        with groups.steady(*servers):
            change(servers[::order], builds.other)
        groups.expect_once(*servers)
