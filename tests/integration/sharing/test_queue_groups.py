"""A queue group is an account and a name: each account's group gets each imported message once."""
import json

import pytest

from account_groups import EXPORTS, SHARING, Groups, imports, layout
from fences import arrivals, numbered, settle
from harness import Client, expect_delivery, free_port
from superclusters import Stage, tenants
from upgrades import install_with_earlier_features, upgrade

pytestmark = pytest.mark.usefixtures("own")
KINDS = ["routes", "gateways", "leaves"]


@pytest.fixture
def stage(request):
    with Stage(request) as one:
        yield one


@pytest.fixture
def groups():
    with Groups() as made:
        yield made


def programs(stage, letters="MMM"):
    return [stage.program(letter) for letter in letters]


def test_on_one_server_and_after_reloads(stage, groups):
    server = stage.node("one", stage.program(shards=3), top=tenants(E=EXPORTS, A=imports(), B=""))
    groups.join(server, "a", "a", "e", "a", "e")
    late = groups.connect(server, "b").subscribe("events.*", queue="workers")
    groups.expect_once(server)
    with groups.steady(server):
        for top in (SHARING, tenants(E=EXPORTS, A=imports(), B=""), SHARING):
            server.change(top=top)
    late.received()
    groups.members["b"].append(late)
    groups.expect_once(server)


def test_among_many_groups(stage, groups):
    near, far = layout(stage, "routes", programs(stage, "MM"))
    for number in range(7):
        for server, user in ((near, "a"), (far, "a"), (far, "b"), (far, "e")):
            groups.join(server, user, label=f"{user}{number}", queue="w" * (number + 1))
    groups.expect_once(near, far)


@pytest.mark.parametrize("kind", KINDS)
def test_more_names_than_a_line_between_servers_can_have(stage, groups, kind):
    names = [f"T{number}" for number in range(40)]
    servers = layout(stage, kind, programs(stage), top=tenants(E=EXPORTS, **dict.fromkeys(names, imports())))
    groups.join(servers[1], *map(str.lower, names), queue="w" * 2000)
    groups.join(servers[1], "e", queue="")
    groups.expect_once(servers[0])


@pytest.mark.parametrize("kind", KINDS)
def test_between_servers(stage, groups, kind):
    first, second, third = servers = layout(stage, kind, programs(stage))
    groups.join(first, "a")
    groups.join(second, "a", "b", "e")
    groups.join(third, "b", "b")
    groups.expect_once(*servers)
    groups.join(first, "e")
    groups.expect_once(*servers)


@pytest.mark.parametrize("kind", KINDS)
def test_a_tenant_that_comes_and_goes_takes_nothing(stage, groups, kind):
    servers = layout(stage, kind, programs(stage))
    groups.join(servers[1], "a", "e")
    with groups.steady(*servers):
        for server in servers * 5:
            visitor = groups.connect(server, "b").subscribe("events.*", queue="workers")
            visitor.next()
            visitor.close()


def test_through_a_chain_of_imports(stage, groups):
    """Each tenant has a leaf node, on which the accounts have the same names."""
    hub = stage.hub(command=stage.program(), top=SHARING)
    groups.join(hub, "a", "b", "e")
    top = tenants(L=EXPORTS, A=imports("L"), B=imports("L"))
    for tenant in "ab":
        leaf = stage.leaf(hub, name=tenant, user=tenant, more="account: L", command=stage.program(), top=top)
        groups.join(leaf.wait_for_links(), "l", label=tenant)
        for user in "ab":
            groups.join(leaf, user, user, label=f"{user} behind {tenant}")
    groups.expect_once(hub)


@pytest.mark.parametrize("kind", KINDS)
def test_after_upgrades_in_place(stage, groups, kind):
    first, second, third = servers = layout(stage, kind, programs(stage), own_binary=True)
    groups.join(first, "a", "e")
    groups.join(second, "a", "b")
    groups.join(third, "b", "e")
    with groups.steady(*servers):
        for server in servers:
            upgrade(server)
    groups.expect_once(*servers)


def test_a_binary_that_was_taken_for_an_earlier_one_tells_them_apart_again(stage, groups):
    near, far = layout(stage, "routes", programs(stage, "MM"), own_binary=True)
    groups.join(near, "a")
    groups.join(far, "a")
    install_with_earlier_features(far)
    with groups.steady(near, far):
        upgrade(far)
    groups.join(far, "b")
    groups.join(near, "e")
    groups.expect_once(near, far)


def test_a_client_cannot_name_the_group_of_another_account(stage, groups):
    server = stage.node("one", top=SHARING)
    for name in ("workers\x01", "workers\x01A\x01", "workers\0"):
        (error,) = groups.connect(server, "e").subscribe("events.*", queue=name).errors
        assert "Permissions Violation for Subscription" in error


def test_a_tenants_leaf_node_cannot_name_the_group_of_another_account(stage, groups):
    hub = stage.hub(command=[*stage.program(), "-V"], top=SHARING)
    stage.leaf(hub, user="e").wait_for_links()
    groups.join(hub, "a")
    hub.wait_for_log("LS+ events.* workers")
    name = hub.log().split("LS+ events.* ")[1].split(" ")[0]
    assert name != "workers"
    thief = groups.enter_context(Client(hub.leaf_port, greet=False))
    thief.read_info()
    thief.send(b'CONNECT {"user":"b","pass":"p","name":"thief","headers":true,"martlet_groups":true}\r\n'
               + f"LS+ events.* {name} 1000\r\nPING\r\n".encode())
    thief.until(b"PONG\r\n")
    groups.expect_once(hub)
    thief.until(b"\r\n59\r\n")  # its own account's copy


def test_a_tenants_leaf_node_cannot_hide_the_groups_of_others_by_a_name(stage, groups):
    near, far = stage.cluster("c", programs(stage, "MM"), top=SHARING, accepts=True)
    thief = groups.enter_context(Client(near.leaf_port, greet=False))
    thief.read_info()
    thief.send(b'CONNECT {"user":"a","pass":"p","name":"thief","headers":true,"martlet_groups":true}\r\n'
               b"LS+ events.* workers\0 1\r\nPING\r\n")
    thief.until(b"PONG\r\n")
    groups.join(far, "e", "b")
    groups.expect_once(near)


def test_permissions_monitoring_and_traces_have_the_chosen_name(stage, groups):
    picky = '{user: picky, password: p, permissions: {subscribe: {deny: "events.0 workers"}}}'
    top = tenants(picky, E=EXPORTS, A=imports(), B=imports().replace("}}", "}, allow_trace: true}"))
    near, far = stage.cluster("c", programs(stage, "MM"), top=top, accepts=True)
    leaf = stage.leaf(near, user="picky", more="ignore_discovered_servers: true").wait_for_links()
    denied = [groups.connect(server, user).subscribe("events.*", queue="workers")
              for server, user in ((near, "picky"), (near, "picky"), (near, "picky"), (leaf, None))]
    groups.join(far, "a", "e")
    publisher = groups.publisher(near)
    settle(publisher, *denied)
    publisher.publish("events.0", b"0")
    groups.expect(publisher, 1)
    settle(publisher, *denied)

    for server in (near, far, leaf):
        for path in ("/routez?subs=detail", "/subsz?subs=1", "/leafz?subs=1", "/connz?subs=detail"):
            assert "\\u0001" not in json.dumps(server.json(path))
    assert {one.get("qgroup") for route in near.json("/routez?subs=detail")["routes"]
            for one in route.get("subscriptions_list_detail", ()) if one["subject"] == "events.*"} == {"workers"}

    publisher.subscribe("traces").publish("events.1", b"0", headers={"Nats-Trace-Dest": "traces"})
    events = [json.loads(publisher.next().body) for _ in (near, far)]
    assert [one["queue"] for event in events for one in event["events"] if "queue" in one] == ["workers"] * 2
    groups.expect(publisher, 1)


@pytest.mark.reference
@pytest.mark.parametrize("letters", ["NMM", "MNM"])
@pytest.mark.parametrize("kind", KINDS)
def test_a_group_with_members_on_nats_server_too_gets_each_message_once(stage, groups, kind, letters):
    servers = layout(stage, kind, programs(stage, letters))
    for server in servers:
        groups.join(server, "a", "a")
    groups.expect_once(*servers)
    for member in groups.members["a"][::2]:
        member.send(b"UNSUB 1\r\n")
    groups.expect_once(*servers)


@pytest.mark.reference
@pytest.mark.parametrize("kind", KINDS)
def test_what_nats_server_sends_for_one_name_reaches_each_account(stage, groups, kind):
    _, second, third = servers = layout(stage, kind, programs(stage, "NMM"))
    groups.join(second, "a", "e")
    groups.join(third, "a", "b")
    groups.expect_once(*servers)


@pytest.mark.reference
def test_nats_server_as_the_leaf_node_of_a_tenant_affects_no_other(stage, groups):
    hub = stage.hub(command=stage.program(), top=SHARING)
    groups.join(stage.leaf(hub, user="a", command=stage.program("N")).wait_for_links(), None, label="a")
    groups.join(hub, "b", "e")
    groups.expect_once(hub)
    groups.join(hub, "a")
    groups.expect_once(hub)


@pytest.mark.parametrize("letter", ["M", pytest.param("N", marks=pytest.mark.reference)])
def test_a_message_that_is_passed_on_reaches_nobody_twice(stage, groups, letter):
    """The member leaves while messages are on their way to it. nats-server could not hide them from the others."""
    port = free_port()
    home = stage.node("home", stage.program(letter), top=SHARING,
                      cluster=f"cluster {{name: c, listen: 127.0.0.1:{port}, no_advertise: true}}")
    relay = stage.relay(port)
    away = stage.node("away", stage.program(), top=SHARING, cluster=(
        f'cluster {{name: c, listen: 127.0.0.1:-1, no_advertise: true, routes: ["nats://127.0.0.1:{relay.port}"]}}'))
    staying, leaving = (groups.connect(server, "e").subscribe("events.*", queue="q") for server in (home, away))
    for server in (home, away):
        groups.join(server, "e", label=f"plain on {server}", queue="")
        groups.join(server, "e", label=f"group on {server}", queue=server.name)
    publisher = groups.publisher(home)
    settle(publisher, leaving)
    settle(leaving, staying)
    relay.freeze()
    leaving.send(b"UNSUB 1\r\n")
    leaving.flush()
    for body in numbered(60):
        publisher.publish("events.0", body)
    publisher.flush()
    relay.heal()
    settle(publisher, leaving)
    bodies = sorted((message.body for message in arrivals(leaving, staying)[0]), key=int)
    groups.expect(publisher, 60)
    expect_delivery(bodies == numbered(60) if letter == "M" else len(set(bodies)) == len(bodies) < 60, f"{bodies}")
