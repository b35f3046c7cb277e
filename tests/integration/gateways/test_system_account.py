"""The system account across gateways: requests, events, limits and resolvers."""
import concurrent.futures
import contextlib
import itertools
import json
import subprocess

import pytest

import realm
from account_user import User
from harness import wait_for
from leaf_nodes import remote
from superclusters import STORE, mixes, tenants

INBOXES = (f"_INBOX.{number}" for number in itertools.count())


def replies(user, subject, count=1, body=b""):
    inbox = next(INBOXES)
    user.subscribe(inbox, inbox).publish(subject, body, inbox)
    found = []
    while len(found) < count:
        if (message := user.next()).subject == inbox:
            found.append(json.loads(message.body or "{}"))
    return found


def ask(user, subject, count=1, **options):
    """The answers by the name of their server."""
    found = replies(user, subject, count, json.dumps(options).encode())
    assert len({one["server"]["name"] for one in found}) == count
    return {one["server"]["name"]: one for one in found}


def id_of(server):
    return server.json("/varz")["server_id"]


def wait_for_active(servers, count):
    """A member counts from its first route on, and that of the system account can come a second later."""
    for server in servers:
        with User(server, "sys") as admin:
            inbox, heard = next(INBOXES), set()
            admin.subscribe(inbox, inbox)

            def all_answer(inbox=inbox, heard=heard):
                admin.publish("$SYS.REQ.SERVER.PING.IDZ", b"", inbox)
                heard.update(message.body for message in admin.received())
                return len(heard) >= count

            wait_for(all_answer, f"{count} servers answer {server}")
            subject = f"$SYS.REQ.SERVER.{id_of(server)}.STATSZ"
            wait_for(lambda subject=subject: replies(admin, subject)[0]["statsz"]["active_servers"] == count,
                     f"{count} active servers on {server}")


@pytest.mark.parametrize("mix", mixes("MM-MM-M", "MN-NM-O"))
def test_requests_reach_all_clusters_and_each_server_counts_all(stage, mix):
    world = stage.supercluster(mix, entries=1)
    wait_for_active(world.servers, 5)
    _clients = [User(server, "a", name=server.name).subscribe("x") for server in world.servers]
    names = {server.name for server in world.servers}
    for server in world.regions[0]:
        admin, user = User(server, "sys"), User(server, "a")
        loads = ask(admin, "$SYS.REQ.SERVER.PING", 5)
        assert {name: one["server"]["cluster"] for name, one in loads.items()} == {name: name[:-1] for name in names}
        assert {one["name"]: one["inbound_connections"] for one in loads["west1"]["statsz"]["gateways"]} == {
            "east": 2, "north": 1}
        pages = ask(admin, "$SYS.REQ.SERVER.PING.GATEWAYZ", 2, cluster="west", name="north", account_name="SYS")
        assert {name: [(cluster, [row["name"] for row in link["accounts"]])
                       for cluster, link in one["data"]["outbound_gateways"].items()]
                for name, one in pages.items()} == {"west1": [("north", ["SYS"])], "west2": [("north", ["SYS"])]}
        assert ask(admin, f"$SYS.REQ.SERVER.{id_of(world.regions[1][1])}.VARZ").keys() == {"west2"}
        assert ask(user, "$SYS.REQ.ACCOUNT.PING.CONNZ", 5).keys() == names
    world.regions[1][1].end()
    wait_for_active(world.regions[0], 4)


def test_a_lone_server_counts_the_subscribers_of_other_clusters(stage, own):
    (east,), (west,) = stage.supercluster("M-M").regions
    wait_for_active([east, west], 2)
    user, _other = User(east, "sys").subscribe("x", "x"), User(west, "sys").subscribe("x")
    wait_for(lambda: replies(user, "$SYS.DEBUG.SUBSCRIBERS", body=b"x") == [2], "both subscribers")


@pytest.mark.parametrize("mix", mixes("M-MM", "M-NN", "N-MM"))
def test_a_connection_limit_spans_the_clusters(stage, mix):
    world = stage.supercluster(mix, entries=1, top=tenants(A="limits {max_conn: 2}"))
    wait_for_active(world.servers, 3)
    ends, held = (world.servers[0], world.servers[2]), {}

    def join(server):
        with contextlib.suppress(ConnectionError, EOFError, AssertionError):
            return User(server, "a")
        return None

    def admits(server):
        if user := join(server):
            user.close()
        return user is not None

    # A probe that got in may cost a new client its place, so that one comes again.
    def is_full():
        for server in ends:
            if server.json("/connz?acc=A")["num_connections"] == 0:
                held[server] = join(server)
                return False
        return not any(admits(server) for server in ends)

    wait_for(is_full, "both refuse a third client")
    held[ends[1]].close()
    wait_for(lambda: admits(ends[0]), "the place is free again")


@pytest.mark.parametrize("mix", mixes("M-M", "M-N", "N-M"))
def test_the_latency_of_a_service_in_another_cluster_names_its_responder(stage, mix):
    east, west = stage.supercluster(mix, top=tenants(
        A="imports: [{service: {account: B, subject: help}}]",
        B="exports: [{service: help, latency: {sampling: 100, subject: took}}]")).servers
    wait_for_active([east, west], 2)
    service, results = User(west, "b", name="far").subscribe("help"), User(east, "b").subscribe("took")
    wait_for(lambda: '"help"' in east.get("/gatewayz?acc_name=B&subs=1").body, "interest")
    caller = User(east, "a").subscribe("answer")
    caller.publish("help", b"", "answer")
    service.publish(service.next().reply)
    assert caller.next().subject == "answer"
    result = json.loads(results.next().body)
    assert (result["status"], result["responder"]["name"]) == (200, "far")


def test_a_leaf_of_another_cluster_is_a_stranger_here_too(stage, own):
    world = stage.supercluster("MM-M", entries=1, hubs=True)
    (_, east), (west,) = world.regions
    leaf = stage.node("leaf", stage.program(), top=tenants(), remotes=[remote(west, user="sys", more="account: SYS")])
    wait_for_active([east, leaf], 4)
    _stranger, user, admin = User(leaf, "a"), User(east, "a"), User(east, "sys")
    found = ask(user, "$SYS.REQ.ACCOUNT.PING.CONNZ", 3)
    # The operator sees all, and asks later, so the leaf's answer to the user would have come.
    assert "leaf" in ask(admin, "$SYS.REQ.ACCOUNT.A.CONNZ", 4)
    assert "leaf" not in found and user.received() == []

    for server, origin in itertools.product(world.regions[0], (leaf, west)):
        with User(origin, "sys").subscribe("upgrade") as outsider:
            outsider.publish(f"$SYS.REQ.SERVER.{id_of(server)}.UPGRADE", b"{}", "upgrade")
            outsider.publish(f"$SYS.REQ.SERVER.{id_of(server)}.IDZ", b"", "upgrade")
            assert json.loads(outsider.next().body).get("name") == server.name
    assert replies(admin, f"$SYS.REQ.SERVER.{id_of(east)}.UPGRADE", body=b"{}")[0]["error"]["code"] == 400


@pytest.mark.reference
@pytest.mark.parametrize("mix", ["M-MM", "M-N", "N-MM"])
def test_a_user_behind_a_leaf_learns_nothing_of_a_namesake_account_in_other_clusters(stage, own, mix):
    world = stage.supercluster(mix, entries=1, hubs=True)
    hub, count = world.servers[0], len(world.servers)
    leaf = stage.node("leaf", stage.program("N"), top=tenants(), remotes=[remote(hub, user="sys", more="account: SYS")])
    users = [User(server, "a") for server in world.servers]
    wait_for_active([hub, leaf], count + 1)
    stranger = User(leaf, "a").subscribe("answers")
    # A parser of headers gives up at a status, and may take a line without a colon for a part of the next name.
    for headers in (None, b"NATS/1.0 200\r\n\r\n", b"NATS/1.0\r\nodd\r\n\r\n"):
        stranger.publish("$SYS.REQ.ACCOUNT.PING.CONNZ", b"", "answers", headers)
    stranger.flush()
    # The operator sees all, and asks later, so the answers to the stranger would have come.
    ask(User(leaf, "sys"), "$SYS.REQ.ACCOUNT.A.CONNZ", count + 1)
    answered = {json.loads(message.body)["server"]["name"] for message in stranger.received()}
    # A hub that is a nats-server tells about itself, and lets its own users hear of the leaf.
    assert answered <= ({"leaf", hub.name} if mix[0] == "N" else {"leaf"})
    due = {server.name for server in world.servers} | ({"leaf"} if mix[0] == "N" else set())
    assert ask(users[0], "$SYS.REQ.ACCOUNT.PING.CONNZ", len(due)).keys() == due


@pytest.mark.parametrize("mix", mixes("MMM-M", "MMM-NNN"))
def test_each_jetstream_keeps_to_itself_and_the_tools_see_all(stage, mix, request):
    # nats-servers ignore a server of another domain, but have counted its URL as a member of their meta group.
    def with_domain(name):
        store = STORE.replace("{store_dir", f"{{domain: of-{name[:-1]}, store_dir")
        return {"top": tenants(A="jetstream: enabled") + store}

    world = stage.supercluster(mix, jetstream=True, each=with_domain)
    wait_for_active(world.servers, len(world.servers))
    for members in world.regions:
        wait_for(lambda members=members: all(one.get("/healthz").status == 200 for one in members), "a meta leader")
        user, name = User(members[0], "a"), members[0].region
        config = json.dumps({"name": name, "num_replicas": len(members)}).encode()
        wait_for(lambda user=user, name=name, config=config: "config" in replies(
            user, f"$JS.API.STREAM.CREATE.{name}", body=config)[0], f"a stream in {name}")
        assert replies(user, "$JS.API.STREAM.NAMES")[0]["streams"] == [name]

    admin = User(world.servers[0], "sys")
    for name, one in ask(admin, "$SYS.REQ.SERVER.PING.JSZ", len(world.servers)).items():
        if name.startswith("east") or "N" in mix:
            assert one["data"]["meta_cluster"]["cluster_size"] == 3
    loads = ask(admin, "$SYS.REQ.SERVER.PING", len(world.servers))
    assert all(one["server"]["jetstream"] and "jetstream" in one["statsz"] for one in loads.values())
    listener = User(world.servers[0], "sys").subscribe(f"$SYS.SERVER.{id_of(world.servers[0])}.STATSZ")
    listener.publish("$SYS.REQ.SERVER.PING", b"")
    event = json.loads(listener.next().body)
    assert not event["server"]["jetstream"] and "domain" not in event["server"] and "jetstream" not in event["statsz"]
    if "N" not in mix:
        return

    for server in (world.servers[0], world.servers[-1]):
        for words in ("list", "list 6 --json", "ping 6", "report gateways", "report jetstream", "report accounts"):
            output = subprocess.run(
                [*request.getfixturevalue("nats_cli"), "--no-context", "-s", f"127.0.0.1:{server.port}", "--user",
                 "sys", "--password", "p", "server", *words.split()],
                capture_output=True, text=True, check=True, timeout=30).stdout
            assert all(name in output for name in (["SYS"] if "accounts" in words else map(str, world.servers)))


def serve(stage, mix, configs, **settings):
    """`configs` has the resolver of each region."""
    return stage.supercluster(mix, each=lambda name: {"top": configs[name[:-1]]}, top="", **settings)


def wait_for_resolvers(operator, servers):
    for server in servers:
        with realm.User(server, operator.system) as admin:
            def load(other):
                return admin.request(f"$SYS.REQ.SERVER.{id_of(other)}.STATSZ")

            wait_for(lambda: all(map(load, servers)), f"all servers answer {server}")
            wait_for(lambda one=server: json.loads(load(one))["statsz"]["active_servers"] == len(servers), "the count")


@pytest.mark.parametrize("mix", mixes("MM-MM-M", "MN-NM-N"))
def test_a_push_reaches_all_clusters_and_a_cache_looks_accounts_up_in_others(stage, mix):
    operator = realm.Realm()
    full = operator.directory(options='interval: "1h"')
    world = serve(stage, mix, {"east": full, "west": full, "north": operator.directory("cache")}, entries=1)
    wait_for_resolvers(operator, world.servers)
    shop, cache = operator.account(), world.servers[-1]
    with realm.User(world.servers[0], operator.system) as admin:
        admin.ask(realm.UPDATE, shop.jwt)
        assert len({json.loads(admin.answer())["server"]["name"] for _ in range(5)}) == 5
        for server in world.servers[:-1]:
            realm.await_file(server, shop)
        client = realm.User(cache, shop)
        assert not realm.admits(cache, operator.account())
        admin.push(shop.revoke())
        assert "Revoked" in client.last_words()


def test_a_full_resolver_waits_for_the_answer_of_another_cluster(stage, own):
    operator = realm.Realm()
    config = operator.directory(options='interval: "1h", timeout: "60s"')
    world = serve(stage, "MM-M", {"east": config, "west": operator.config("MEMORY", [operator.system])})
    east, shop = world.servers[0], operator.account()
    wait_for_resolvers(operator, world.servers)
    subject = f"$SYS.REQ.ACCOUNT.{shop.name}.CLAIMS.LOOKUP"
    source = realm.User(world.servers[-1], operator.system)
    source.send(f"SUB {subject} 1\r\n".encode())
    wait_for(lambda: subject in east.get("/gatewayz?accs=1&subs=1").body, "interest")
    with concurrent.futures.ThreadPoolExecutor() as pool:
        admitted = pool.submit(realm.admits, east, shop)
        while not (line := source.line().decode()).startswith("MSG"):
            pass
        source.send(f"PUB {line.split()[3]} {len(shop.jwt)}\r\n{shop.jwt}\r\n".encode())
        assert admitted.result()


@pytest.mark.parametrize("mix", mixes("MM-MM", "MM-NN", "NN-MM"))
def test_a_cluster_that_has_missed_an_account_gets_it_by_a_sync(stage, mix):
    operator = realm.Realm()
    shop, interval = operator.account(), '"1h"' if mix[0] == "M" else '"200ms"'
    world = serve(stage, mix, {"east": operator.directory(options=f"interval: {interval}"),
                                         "west": operator.directory(preload=[shop])})
    for server in world.regions[0]:
        realm.await_file(server, shop)
