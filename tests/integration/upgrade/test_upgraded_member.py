"""An upgrade of a server that has routes or links: what its peers, its clients and the system account notice."""
import concurrent.futures
import json
import re
import signal

import tls_pki
from account_user import User, wait_for_path
from harness import free_port, wait_for
from leaf_nodes import wait_for_mesh
from replicated import Cluster
from upgrades import upgrade

ACCOUNTS = """accounts {A: {users: [{user: a, password: p}]}, SYS: {users: [{user: s, password: p}]}}
system_account: SYS
"""
ROUTES_PER_PEER = 4  # the pool, and that of the system account
ROUTE_EVENT = re.compile(r"Route connection created|Router connection closed")


class Listener(User):
    """Keeps each INFO that follows the first."""

    def __init__(self, server, user="a"):
        self.later_infos = None
        super().__init__(server, user, protocol=1)
        self.flush()  # the first PONG is followed by an INFO
        self.later_infos = []

    def line(self, timeout=None):
        line = super().line(timeout)
        if line.startswith(b"INFO ") and self.later_infos is not None:
            self.later_infos.append(json.loads(line[5:]))
        return line


def member(nodes, name, *seeds, command=None, more="name: C", **parts):
    port = free_port()
    routes = json.dumps([f"nats://127.0.0.1:{seed.route_port}" for seed in seeds])
    node = nodes.node(name, command, cluster=f"cluster {{listen: 127.0.0.1:{port}, routes: {routes}\n{more}\n}}",
                      **{"top": ACCOUNTS, **parts})
    node.route_port = port
    return node


def routes_of(server):
    keys = ("rid", "remote_id", "remote_name", "did_solicit", "is_configured", "ip", "port", "account", "compression")
    return sorted([route.get(key) for key in keys] for route in server.json("/routez")["routes"])


def wait_for_pools(*members):
    wait_for(lambda: all(len(routes_of(one)) == ROUTES_PER_PEER * (len(members) - 1) for one in members),
             lambda: f"all routes: {[routes_of(one) for one in members]}")


def urls_of(*members):
    return {f"127.0.0.1:{one.port}" for one in members}


def check_paths(server, *others):
    for other in others:
        for source, target in ((server, other), (other, server)):
            with User(source, "a") as publisher, User(target, "a") as subscriber:
                wait_for_path(publisher, "path", subscriber.subscribe("path"))


def test_peers_and_clients_notice_nothing_and_the_mesh_goes_on(nodes, reference_command, backend):
    seed = member(nodes, "seed", command=reference_command)
    own = member(nodes, "own", seed, flags=("--io_backend", backend))
    wait_for_pools(seed, own)
    third = member(nodes, "third", seed)
    members = (seed, own, third)
    wait_for_pools(*members)
    check_paths(own, seed, third)
    clients = [Listener(one) for one in members]

    def seen():
        return [(routes_of(one), len(ROUTE_EVENT.findall(one.log()))) for one in members]
    before = seen()
    upgrade(own)
    upgrade(own)
    with User(own, "a") as newcomer:
        assert set(newcomer.info["connect_urls"]) == urls_of(*members)
    check_paths(own, seed, third)
    assert seen() == before
    for client in clients:
        client.flush()
        assert client.later_infos == []

    # Only the upgraded server can tell the others of this one, and only it dials the seed.
    fourth = member(nodes, "fourth", own)
    wait_for_pools(*members, fourth)
    third.kill()
    seed.kill()
    seed.start()
    wait_for_pools(seed, own, fourth)
    wait_for(lambda: clients[1].flush()
             or set(clients[1].later_infos[-1]["connect_urls"]) == urls_of(seed, own, fourth),
             "the present servers in an INFO")


def test_a_name_that_came_from_a_peer_stays(nodes):
    named = member(nodes, "named")
    own = member(nodes, "own", named, more="")
    wait_for_pools(named, own)
    check_paths(own, named)
    before = routes_of(own)
    upgrade(own)
    own.change()
    with User(own, "a") as client:
        assert client.info["cluster"] == own.json("/varz")["cluster"]["name"] == "C"
    assert routes_of(own) == before


def test_a_route_that_the_file_has_gained_is_dialled(nodes):
    other, own = member(nodes, "other"), member(nodes, "own")
    own.cluster = own.cluster.replace("[]", f'["nats://127.0.0.1:{other.route_port}"]')
    own.configure(own.text())
    upgrade(own)
    wait_for_pools(other, own)


def test_a_server_whose_peer_is_down_accepts_clients_and_goes_on_dialling(nodes):
    other = member(nodes, "other")
    own = member(nodes, "own", other, more="name: C, accept_after_mesh: 1h")
    other.kill()
    upgrade(own)
    User(own, "a").close()
    other.start()
    wait_for_pools(other, own)


def test_routes_that_cannot_stay_are_made_again_and_clients_keep_all_servers(nodes, reference_command):
    authority = tls_pki.authority()
    more = f"name: C, tls {{{tls_pki.pair(tls_pki.Cert(authority))}, {tls_pki.trusting(authority)}, timeout: 30}}"
    seed = member(nodes, "seed", command=reference_command, more=more)
    own = member(nodes, "own", seed, more=more, top=ACCOUNTS + "upgrade_keeps_tls: false")
    wait_for_pools(seed, own)
    members = (seed, own, member(nodes, "third", seed, more=more), member(nodes, "fourth", own, more=more))
    wait_for_pools(*members)
    client, before = Listener(own), routes_of(own)
    upgrade(own)
    with User(own, "a") as newcomer:
        assert set(newcomer.info["connect_urls"]) == urls_of(*members)
    wait_for_pools(*members)
    check_paths(own, seed, *members[2:])
    assert not {route[0] for route in before} & {route[0] for route in routes_of(own)}
    client.flush()
    assert client.later_infos == []


def test_links_in_both_directions_stay(nodes, reference_command):
    hub = nodes.hub(command=reference_command, top=ACCOUNTS)
    own = nodes.leaf(hub, name="own", user="a", more="account: A", leaf_port=free_port(), top=ACCOUNTS,
                     leafnodes="reconnect: 1h")
    leaf = nodes.leaf(own, command=reference_command, user="a", more="account: A", top=ACCOUNTS)
    own.wait_for_links(2)
    with User(hub, "a") as publisher, User(own, "a").subscribe("kept") as subscriber:
        wait_for_path(publisher, "kept", subscriber)
        assert "leaf node connections: 2 stay, 0 reconnect" in upgrade(own)
        publisher.publish("kept", b"once")
        assert subscriber.next().body == b"once"
    check_paths(own.wait_for_links(2), hub, leaf)


def test_a_leaf_still_knows_the_hubs_that_it_has_discovered(nodes):
    first = member(nodes, "first", leaf_port=free_port(), top="")
    second = member(nodes, "second", first, leaf_port=free_port(), top="")
    wait_for_mesh([first, second])
    own = nodes.leaf(first, name="own", leafnodes="reconnect: 1").wait_for_links()
    wait_for_path(User(first), "before", User(own).subscribe("before"))
    upgrade(own)
    first.kill()
    second.wait_for_links()
    with User(second) as publisher, User(own).subscribe("found") as subscriber:
        wait_for_path(publisher, "found", subscriber)


def test_the_system_account_hears_of_no_end_and_the_numbers_go_on(nodes, reference_command):
    other = member(nodes, "other", command=reference_command)
    own = member(nodes, "own", other)
    wait_for_pools(other, own)
    server_id = own.json("/varz")["server_id"]
    with User(other, "s") as operator:
        for sid, subject in enumerate(("answer", "$SYS.SERVER.*.SHUTDOWN", "$SYS.SERVER.*.LAMEDUCK")):
            operator.subscribe(subject, sid)
        with User(own, "s") as there:
            wait_for_path(there, "answer", operator)

        def ask(page):
            operator.publish(f"$SYS.REQ.SERVER.{server_id}.{page}", b"", reply="answer")
            message = operator.next()
            assert message.subject == "answer"
            return json.loads(message.body)["server"]["seq"]
        numbers = [ask("VARZ") for _ in range(10)]
        upgrade(own)
        assert ask("VARZ") > numbers[-1]
        own.signal(signal.SIGTERM)
        assert operator.next().subject == f"$SYS.SERVER.{server_id}.SHUTDOWN"


def test_requests_to_the_system_account_are_answered_throughout(nodes):
    own = member(nodes, "own")
    server_id = own.json("/varz")["server_id"]
    with User(own, "s").subscribe("answer") as operator, concurrent.futures.ThreadPoolExecutor() as pool:
        upgrades = pool.submit(lambda: [upgrade(own) for _ in range(3)])
        while not upgrades.done():
            for page in ("CONNZ", "SUBSZ", "VARZ"):
                operator.publish(f"$SYS.REQ.SERVER.{server_id}.{page}", b"", reply="answer")
            for _ in range(3):
                assert "data" in json.loads(operator.next().body)
        upgrades.result()


def test_a_single_holder_and_the_server_that_stands_aside_keep_their_roles(server_command):
    cluster = Cluster(server_command, [{}, {}])
    try:
        cluster.app.api("STREAM.CREATE.S", name="S", subjects=["S.>"], storage="memory")
        stored = cluster.app.fill("S", 3)
        holder = next(one for one in cluster.members if "S" in one.streams())
        for one in cluster.members:
            upgrade(one)
            cluster.wait_until_healthy()
            stored |= cluster.client(cluster.others(holder)[0]).fill("S", 3)
            assert cluster.app.messages("S") == stored
            assert [member for member in cluster.members if member.streams()] == [holder]
    finally:
        cluster.print_logs()
        cluster.stop()
