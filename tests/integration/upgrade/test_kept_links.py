"""What a link to a leaf node or a hub keeps across an upgrade."""
import concurrent.futures
import contextlib
import itertools
import random

import pytest

import realm
import tls_peers
from account_user import User, accounts, wait_for_path
from handshake.link_peers import S2_IDENTIFIER, Hub, Leaf, Stranger, line_of, s2_stored
from harness import expect_delivery, free_port, wait_for
from jwts import credentials
from leaf_nodes import remote
from pauses import paused, stopped
from stream_traffic import Writer, repeated
from streams.linked_streams import domain, origin, visitor
from tls_pki import Cert, authority, common_name, pair, trusting
from transports.link_proxy import Proxy
from two_accounts import SingleClient
from upgrades import roll_back, upgrade

NEVER = "reconnect: 1h"
PATIENT = "write_deadline: 60s\n"
CA = authority()
HUB = Cert(CA)
HUB_TLS, TRUST = f"tls {{{pair(HUB)}, timeout: 30}}", f"tls {{{trusting(CA)}, timeout: 30}}"
# The scheme, the keys of the hub's port and of the remote, and the scheme of a proxy.
WAYS = {
    "plain": ("nats-leaf", "", "compression: off", ""),
    "s2": ("nats-leaf", "", "compression: s2_fast", ""),
    "proxy": ("nats-leaf", "", "compression: off", "http"),
    "tls": ("tls", HUB_TLS, TRUST, ""),
    "ws": ("ws", "no_tls: true", "compression: off", ""),
    "ws_s2": ("ws", "no_tls: true", "compression: s2_fast, ws_no_masking: true", ""),
    "wss_deflate_proxy": ("wss", HUB_TLS + ", compression: true", TRUST + ", ws_compression: true", "https"),
}
serial = itertools.count()


def own_parts(backend="auto"):
    return {"flags": ("--shards", "3", "--io_backend", backend), "own_binary": True}


@pytest.fixture
def linked(nodes, request):
    """Returns the server that is upgraded, which has this role, and its peer."""
    with contextlib.ExitStack() as stack:
        def link(role, way="plain", peer="martlet-server", backend="auto"):
            scheme, port_keys, keys, proxy_scheme = WAYS[way]
            other = {"command": request.getfixturevalue("reference_command")} if peer == "nats-server" else {}
            parts = {"hub": other, "leaf": other, role: own_parts(backend)}
            port = free_port()
            if scheme.startswith("ws"):
                hub = nodes.hub(top=f"{PATIENT}websocket {{listen: 127.0.0.1:{port}, {port_keys}}}", **parts["hub"])
            else:
                hub = nodes.hub(top=PATIENT, leaf_port=port, leafnodes=port_keys, **parts["hub"])
            if proxy_scheme:
                proxy = stack.enter_context(Proxy(HUB if proxy_scheme == "https" else None))
                keys += (f', proxy {{url: "{proxy_scheme}://127.0.0.1:{proxy.port}", username: joe, password: pw, '
                         f'timeout: "30s", {TRUST if proxy.tls else ""}}}')
            entry = f'{{url: "{scheme}://127.0.0.1:{port}", first_info_timeout: "30s", {keys}}}'
            leaf = nodes.node("leaf", remotes=[entry], top=PATIENT, **parts["leaf"])
            both = (hub.wait_for_links(), leaf.wait_for_links())
            return both if role == "hub" else both[::-1]
        yield link


def links_of(*servers):
    return [[(one["id"], one["name"], one["account"], one["port"], one["is_spoke"], one["compression"][:2])
             for one in server.links()] for server in servers]


def keeps_links(server, count=1, action="upgrade"):
    assert f"leaf node connections: {count} stay, 0 reconnect" in upgrade(server, action)


@contextlib.contextmanager
def flowing(publisher, subscriber, subject, shown=None):
    """Numbered messages, of which some are always on their way."""
    wait_for_path(publisher, subject, subscriber.subscribe(shown or subject))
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
    with repeated(step):
        yield


@contextlib.contextmanager
def asking(asker, service, subject):
    """Each request has a new subscription for its answer, so interest changes all the time."""
    wait_for_path(asker, subject, service.subscribe(subject, queue="q"))

    def step():
        inbox = b"inbox.%d" % next(serial)
        asker.send(b"SUB %s %s\r\nUNSUB %s 1\r\n" % (inbox, inbox, inbox))
        asker.publish(subject, inbox, reply=inbox.decode())
        request = service.next()
        service.publish(request.reply, request.body)
        expect_delivery(asker.next().body == inbox, f"another answer in {inbox}")

    with repeated(step):
        yield


@contextlib.contextmanager
def traffic(*servers):
    """Messages and requests between each two of them."""
    with contextlib.ExitStack() as stack:
        for source, target in itertools.permutations(servers, 2):
            stack.enter_context(flowing(User(source), User(target), f"flow.{source}.{target}"))
            stack.enter_context(asking(User(source), User(target), f"ask.{source}.{target}"))
        yield


def interest_behind(server, prefix):
    return sorted(subject for link in server.json("/leafz?subs=1")["leafs"]
                  for subject in link.get("subscriptions_list", []) if subject.startswith(prefix))


def told(link):
    """The changes of interest that a played peer has heard since the last call."""
    link.send(b"PING\r\n")
    return sorted(iter(lambda: link.next_of("LS+", "LS-", "PONG"), "PONG"))


@pytest.mark.parametrize(("role", "peer"), [("hub", "nats-server"), ("leaf", "nats-server"), ("hub", "martlet-server")])
@pytest.mark.parametrize("way", WAYS)
def test_traffic_goes_on_through_upgrades_and_a_rollback(linked, fault, way, role, peer):
    own, other = linked(role, way, peer)
    before = links_of(own, other)
    keeps_links(own, action="upgrade_check")
    with traffic(own, other):
        keeps_links(own)
        roll_back(own, fault)
        keeps_links(own)
        if peer == "martlet-server":
            keeps_links(other)
    assert links_of(own, other) == before
    for server in (own, other):
        wait_for(lambda one=server: not interest_behind(one, "inbox."), "the end of all inboxes")
    assert own.json("/varz")["leafnodes"] == 1


@pytest.mark.parametrize(("role", "way"), [("hub", "plain"), ("leaf", "s2"), ("hub", "ws_s2"), ("leaf", "tls")])
def test_a_slow_peer_gets_its_unsent_megabytes(linked, backend, role, way):
    own, other = linked(role, way, backend=backend)
    publisher, reader = User(own), User(other).subscribe("a")
    wait_for_path(publisher, "a", reader)
    bodies = [random.Random(number).randbytes(30_000) for number in range(500)]
    with stopped(other):
        for part in (bodies[:400], bodies[400:]):
            for body in part:
                publisher.publish("a", body)
            publisher.flush()
            keeps_links(own)
    for number, body in enumerate(bodies):
        expect_delivery(reader.next().body == body, f"message {number}")


@pytest.mark.parametrize("compressed", [False, True], ids=["plain", "s2"])
def test_an_operation_may_be_cut_at_any_byte(nodes, backend, compressed):
    def wire(data):
        return S2_IDENTIFIER + s2_stored(data[:20]) + s2_stored(data[20:]) if compressed else data

    def stream(cut):
        return wire(b"LS+ want.%03d\r\nHMSG a.%03d + r q 12 14\r\nNATS/1.0\r\n\r\nhi\r\n" % (cut, cut))

    def connect(name):
        link = Stranger(hub)
        if compressed:
            link.send(line_of("INFO", {"compression": "s2_fast"}))
        link.send(wire(line_of("CONNECT", {"name": name, "headers": True})))
        return link

    hub = nodes.hub(leafnodes="compression: s2_fast, isolate: true", **own_parts(backend))
    reader = User(hub).subscribe("a.*", queue="q")
    links = [connect(f"L{cut}") for cut in range(len(stream(0)))]
    hub.wait_for_links(len(links))
    for cut, link in enumerate(links):
        link.send(stream(cut)[:cut])
    for _ in range(2):
        keeps_links(hub, len(links))
    for cut, link in enumerate(links):
        link.send(stream(cut)[cut:])
    assert sorted((one.subject, one.body) for one in (reader.next() for _ in links)) == [
        (f"a.{cut:03}", b"hi") for cut in range(len(links))]
    assert len(interest_behind(hub, "want.")) == len(links)


def test_a_peer_hears_only_of_the_interest_that_has_changed(nodes):
    hub = nodes.hub(**own_parts())
    staying = [User(hub).subscribe("plain").subscribe("group", 2, "q") for _ in range(4)]
    leaving = User(hub).subscribe("gone").subscribe("group", 2, "q").subscribe("plain", 3)
    link, twin, other = (Leaf(hub, cluster=cluster).admitted() for cluster in "AAB")
    for one, name in ((link, "own"), (twin, "twin"), (other, "other")):
        one.send(f"LS+ {name}\r\nLS+ group q 10\r\n".encode())
        assert one.is_alive()
    told(link)
    for _ in range(2):
        keeps_links(hub, 3)
    with paused(hub):
        for one in (leaving, twin):
            one.close()
        staying[0].send(b"SUB new 3\r\n")
        other.send(b"LS- other\r\n")
    heard = []
    wait_for(lambda: heard.extend(told(link)) or len(heard) >= 4, lambda: heard)
    assert sorted(heard) == ["LS+ group q 14", "LS+ new", "LS- gone", "LS- other"]
    other.close()
    assert link.next_of("LS+", "LS-") == "LS+ group q 4"


def test_a_link_that_has_heard_a_part_of_the_interest_hears_the_rest_once(nodes):
    hub = nodes.hub(top=PATIENT, flags=("--shards", "1"))
    first = Leaf(hub).admitted()  # so that the second is told from the finished table, in order and as it reads
    subjects = [f"many.{number:05}.{'x' * 1000}" for number in range(10_000)]
    client = User(hub)
    client.send("".join(f"SUB {subject} {sid}\r\n" for sid, subject in enumerate(subjects)).encode())
    client.flush()
    first.until(subjects[-1].encode())
    link = Leaf(hub)
    link.until(b"LS+ many.00000")
    for _ in range(2):
        keeps_links(hub, 2)
    client.send(b"UNSUB 0\r\nUNSUB 9998\r\n")
    client.flush()
    heard = [line for line in link.until(subjects[-1].encode() + b"\r\n").decode().splitlines() if "many." in line]
    heard.remove("LS- " + subjects[0])
    assert heard == ["LS+ " + subject for subject in subjects[1:-2] + subjects[-1:]]
    assert not [line for line in told(link) if "many." in line]


@pytest.mark.parametrize("peer", ["martlet-server", "nats-server"])
def test_the_members_of_its_cluster_keep_the_way_to_the_leaf(nodes, request, peer):
    other = request.getfixturevalue("reference_command") if peer == "nats-server" else None
    own, member = nodes.cluster("C", (None, other), accepts=True)
    leaf = nodes.leaf(own, command=other, leafnodes=NEVER).wait_for_links()
    leaving = User(leaf).subscribe("gone")
    wait_for_path(User(member), "gone", leaving)
    with traffic(member, leaf):
        for _ in range(3):
            keeps_links(own)
    leaving.close()
    wait_for(lambda: "gone" not in str(member.json("/routez?subs=1")), "the end of that interest")


def test_imports_and_permissions_stay(nodes):
    top = accounts(
        A="exports: [{stream: news}, {service: ask}]",
        B="imports: [{stream: {account: A, subject: news}, prefix: from}, {service: {account: A, subject: ask}}]",
        extra_users='{user: link, password: p, permissions: {publish: {deny: up}, subscribe: {deny: down}}}')
    hub = nodes.hub(top=top, **own_parts())
    leaf = nodes.leaf(hub, user="link", more="deny_imports: unwanted", leafnodes=NEVER, **own_parts()).wait_for_links()
    above, below = User(hub, "b").subscribe("*"), User(leaf).subscribe("*")
    asker, service = User(leaf).subscribe("the.answer"), User(hub, "a").subscribe("ask")
    with flowing(User(hub, "a"), User(leaf), "news", "from.news"):
        wait_for_path(asker, "ask", service)
        asker.publish("ask", reply="the.answer")
        request = service.next()
        for server in (hub, leaf):
            keeps_links(server)
    service.publish(request.reply, b"late")
    assert asker.next().body == b"late"
    for publisher, reader, subjects in ((User(leaf), above, ("up", "last")),
                                        (User(hub, "b"), below, ("down", "unwanted", "end"))):
        reader.received()
        for subject in subjects:
            publisher.publish(subject)
        assert next(one for one in iter(lambda to=reader: to.next().subject, None) if one in subjects) == subjects[-1]


def test_a_link_is_still_held_to_its_login(nodes):
    def top(deny):
        return accounts(B="", extra_users=f"{{user: link, password: p, permissions: {{publish: {{deny: {deny}}}}}}}")

    hub = nodes.hub(top=top("secret"), **own_parts())
    forbidden, changed, replaced = Leaf(hub, "link").admitted(), Leaf(hub, "link").admitted(), Leaf(hub, "b", name="X")
    replaced.admitted()
    keeps_links(hub, 3)
    forbidden.send(b"LMSG secret 0\r\n\r\n")
    assert "Permissions Violation" in forbidden.ending()
    assert Leaf(hub, "b", name="X").account() == "B"
    assert "Duplicate" in replaced.ending()
    assert changed.is_alive()
    hub.configure(hub.text().replace("secret", "other"))
    upgrade(hub)
    assert changed.ending() == ""


def test_a_link_keeps_the_user_of_its_certificate_and_one_with_tls_1_2_is_closed(nodes):
    def tls(version):
        return tls_peers.context(Cert(CA, subject=common_name("edge")), version=version)

    hub = nodes.hub(top="accounts {A: {}}", **own_parts(), leafnodes=(
        f"tls {{{pair(HUB)}, {trusting(CA)}, verify_and_map: true, timeout: 30}}\n"
        'authorization {users: [{user: "CN=edge", account: A}], timeout: 30}'))
    new, old = (Leaf(hub, tls=tls(version)).admitted() for version in (tls_peers.TLS13, tls_peers.TLS12))
    for action in ("upgrade_check", "upgrade"):
        assert "leaf node connections: 1 stay, 1 reconnect" in upgrade(hub, action)
    assert old.ending() == ""
    keeps_links(hub)
    assert new.is_alive() and hub.links()[0]["account"] == "A"


def test_links_without_a_login_keep_their_account(nodes):
    hub = nodes.hub(top="accounts {A: {}}", leafnodes="authorization {account: A}", **own_parts())
    link = Leaf(hub)
    assert link.account() == "A"
    keeps_links(hub)
    assert link.is_alive() and hub.links()[0]["account"] == "A"


def test_users_with_a_jwt_keep_their_links_and_limits(nodes, tmp_path):
    operator = realm.Realm()
    shop = operator.account({"limits": {"leaf": 1}})
    hub = nodes.hub(top=operator.directory(preload=[shop]), **own_parts())
    remotes = []
    for account in (operator.system, shop):
        (tmp_path / account.name).write_text(credentials(account.user_jwt, account.user))
        remotes.append(remote(hub, more=f'account: {account.name}, credentials: "{tmp_path / account.name}"'))
    leaf = nodes.node("leaf", remotes=remotes, leafnodes=NEVER, top=operator.directory(preload=[shop]), **own_parts())
    before = links_of(hub.wait_for_links(2), leaf.wait_for_links(2))
    for server in (hub, leaf, hub):
        keeps_links(server, 2)
    assert links_of(hub, leaf) == before
    assert "maximum account active connections" in Leaf(hub, key=shop.user, jwt=shop.user_jwt).ending()
    shop.revoke()
    realm.User(hub, operator.system).request("$SYS.REQ.CLAIMS.UPDATE", shop.jwt)
    assert [one["account"] for one in hub.wait_for_links(1).links()] == [operator.system.name]


def test_remotes_are_dialled_only_when_their_links_end(nodes):
    hubs = [Hub() for _ in range(3)]
    entries = [remote(hub.port, more=f"account: {name}") for hub, name in zip(hubs, "ABC", strict=True)]
    leaf = nodes.node("leaf", remotes=entries, top=accounts(A="", B="", C=""), leafnodes='reconnect: "10ms"',
                      **own_parts())
    calls = [hub.accept() for hub in hubs]
    for call in calls:
        call.greet()
        assert call.admit().is_alive()
    leaf.change(remotes=entries[1:])  # which moves the others in the list
    assert calls[0].ending() == ""
    keeps_links(leaf, 2)
    leaf.change(remotes=entries[2:])
    assert calls[1].ending() == "" and calls[2].is_alive()
    hubs[2].listener.setblocking(False)
    with pytest.raises(BlockingIOError):
        hubs[2].accept()
    hubs[2].listener.settimeout(calls[2].timeout)
    calls[2].close()
    assert hubs[2].accept().greet()["remote_account"] == "C"
    for hub in hubs:
        hub.close()


def test_a_response_still_finds_its_way_through_a_gateway(nodes):
    hub = Hub()
    leaf = nodes.leaf(hub.port, **own_parts())
    service, call = User(leaf).subscribe("work"), hub.accept()
    call.greet()
    call.admit().send(b"LS+ _GR_.>\r\n")

    def is_answered():  # the way is kept for only two seconds
        call.send(b"LMSG work _GR_.aaaaaa.bbbbbb.in 0\r\n\r\n")
        request = service.next()
        keeps_links(leaf)
        service.publish(request.reply)
        service.flush()
        call.send(b"PING\r\n")
        return call.next_of("LMSG", "PONG").startswith("LMSG _GR_.aaaaaa.bbbbbb.in ")
    wait_for(is_answered, "the response")
    hub.close()


def test_servers_behind_a_link_are_still_counted(nodes):
    top = "accounts {SYS: {users: [{user: s, password: p}]}}\nsystem_account: SYS"
    hub = nodes.hub(top=top, **own_parts())
    link = Leaf(hub, "s").admitted()
    operator = User(hub, "s").subscribe("answer")

    def active():
        operator.publish(f"$SYS.REQ.SERVER.{operator.info['server_id']}.STATSZ", b"", reply="answer")
        return b'"active_servers":2' in operator.next().body.replace(b" ", b"")
    link.send(b"LMSG $SYS.SERVER.NOTHER.STATSZ 2\r\n{}\r\n")
    wait_for(active, "two servers")
    keeps_links(hub)
    assert active()


@pytest.mark.parametrize("peer", ["martlet-server", "nats-server"])
@pytest.mark.parametrize("role", ["hub", "edge"])
def test_streams_are_used_and_mirrored_across_the_link(nodes, request, role, peer):
    other = {"command": request.getfixturevalue("reference_command")} if peer == "nats-server" else {}
    parts = {"hub": other, "edge": other, role: own_parts()}
    hub = nodes.hub(top=domain("hub"), **parts["hub"])
    edge = nodes.leaf(hub, name="edge", top=domain("edge"), user="link", more="account: APP", leafnodes=NEVER,
                      **parts["edge"])
    writers = []
    for here, there in ((hub, edge), (edge, hub)):
        client = visitor(here, there.name)
        client.add_stream(there.name)
        wait_for(lambda one=here, name=there.name: interest_behind(one, name + "."), "the stream's interest")
        SingleClient(here).add_stream("copy", subjects=None, mirror=origin(there.name, there.name))
        writers.append(Writer(client, there.name))
    with repeated(writers[0].step), repeated(writers[1].step):
        for _ in range(3):
            keeps_links(hub if role == "hub" else edge)
    for writer, here in zip(writers, (hub, edge), strict=True):
        writer.check()
        (acked,) = writer.acked.values()
        wait_for(lambda one=here, want=acked: SingleClient(one).messages("copy") == want, "the whole mirror")


def test_links_that_come_during_upgrades_are_not_lost(nodes):
    hub = nodes.hub(**own_parts())
    with concurrent.futures.ThreadPoolExecutor() as pool:
        upgrades = pool.submit(lambda: [upgrade(hub) for _ in range(4)])
        while not upgrades.done():
            Leaf(hub).admitted().close()
        upgrades.result()
    hub.wait_for_links(0)
