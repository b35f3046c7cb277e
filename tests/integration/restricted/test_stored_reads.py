"""A subscribe `deny` holds for gets, snapshots and dead letters, wherever the user and the stream are."""
import base64
import json

import pytest

from harness import wait_for
from jwts import STREAM_LIMITS
from login_stage import Login, Realm, Request, log_in
from replicated import Cluster
from roaming_client import RoamingClient, encoded, error_code
from superclusters import STORE, Stage, mixes
from test_callout import ISSUER, serve
from upgrades import upgrade

MENU, PAYROLL = b"the menu", b"the payroll"
DENY = 'permissions {subscribe {deny: "S.secret"}}'
LONG_AGO = "2020-01-01T00:00:00Z"


def users(rules=DENY, link=""):
    return (f"users: [{{user: admin, password: admin}}, {{user: app, password: app, {rules}}}, "
            f"{{user: link, password: p, {link}}}]")


def accounts(rules=DENY, link="", more="", others="", streams="jetstream: enabled"):
    return (f"accounts {{\nA {{{users(rules, link)}\n{streams}\n{more}}}\n{others}\n"
            "SYS {users: [{user: sys, password: sys}]}\n}\nsystem_account: SYS\n")


def fill(admin, replicas=1):
    admin.add_stream("S", replicas, allow_direct=True)
    admin.put("S.public", MENU)
    # Its own headers name another subject in the way that an answer does.
    admin.put("S.secret", PAYROLL, headers={"Nats-Stream": "S", "Nats-Subject": "S.public", "Nats-Sequence": "1",
                                            "Nats-Time-Stamp": LONG_AGO})
    admin.put("S.public", MENU)
    return admin


def single_gets(subject, sequence):
    """The end of each request's subject, and its body."""
    bodies = [{"seq": sequence}, {"last_by_subj": subject}, {"next_by_subj": subject},
              {"start_time": LONG_AGO, "next_by_subj": subject}]
    bodies += [body | {"no_hdr": True} for body in bodies]
    gets = [(verb, body) for verb in ("DIRECT.GET.S", "STREAM.MSG.GET.S") for body in bodies]
    gets += [(f"DIRECT.GET.S.{subject}", body) for body in ({}, {"no_hdr": True})]
    return [*gets, ("DIRECT.GET.S", rf' {{"no_hdr":false,"seq":{sequence},"NO_\u0068dr":true}} ')]


def outcome(message):
    """The stored payload, or the code of the error."""
    if message.status:
        assert not message.body
        return int(message.status[:3])
    if not message.body.startswith(b"{"):
        return message.body
    answer = message.json()
    return answer["error"]["code"] if "error" in answer else base64.b64decode(answer["message"]["data"])


def get(client, verb, body, headers=None):
    return outcome(client.request(client.prefix + verb, body, headers))


def batch(client, **request):
    """The outcomes up to the first status."""
    queue = client.send(client.prefix + "DIRECT.GET.S", request)
    found = [outcome(client.next(queue))]
    while isinstance(found[-1], bytes):
        found.append(outcome(client.next(queue)))
    return found


def check_gets(client, secret=403):
    for subject, sequence, expected in (("S.public", 1, MENU), ("S.secret", 2, secret)):
        for verb, body in single_gets(subject, sequence):
            assert get(client, verb, body) == expected, (verb, body)
    end = [403] if secret == 403 else [PAYROLL, MENU, 204]
    for more in ({}, {"no_hdr": True}):
        assert batch(client, seq=1, batch=9, **more) == [MENU, *end]
        assert batch(client, multi_last=["S.>"], **more) == end
        assert batch(client, next_by_subj="S.public", batch=9, **more) == [MENU, MENU, 204]


def snapshot(client):
    """The code of the error, or None."""
    return client.try_api("STREAM.SNAPSHOT.S", deliver_subject="chunks").get("error", {}).get("code")


def check_all(client):
    check_gets(client)
    assert snapshot(client) == 403


@pytest.fixture
def stage(request):
    with Stage(request) as started:
        yield started


@pytest.fixture
def one(server, backend):
    started = server("--io_backend", backend, "--shards", "3", config=STORE + "\n" + accounts())
    fill(RoamingClient([started], "admin"))
    return started


def test_a_denied_subject_is_an_error_in_every_get(one):
    for _ in range(3):  # on each shard
        check_all(RoamingClient([one]))
    admin = RoamingClient([one], "admin")
    check_gets(admin, PAYROLL)
    assert not admin.request("$JS.API.DIRECT.GET.S", {"seq": 1, "no_hdr": True}).headers


def test_a_batch_has_no_end_after_the_error(one):
    app = RoamingClient([one])
    queue = app.send("$JS.API.DIRECT.GET.S", {"seq": 1, "batch": 9})
    assert get(app, "DIRECT.GET.S", {"seq": 1}) == MENU
    assert [outcome(message) for message in app.queues[queue]] == [MENU, 403]


def test_a_snapshot_is_refused_only_while_the_stream_has_a_denied_message(one):
    app = RoamingClient([one])
    app.publish("$JS.API.STREAM.SNAPSHOT.S", {"deliver_subject": "chunks"})
    assert snapshot(app) == 403
    assert "Starting snapshot" not in one.log()
    RoamingClient([one], "admin").change("STREAM.MSG.DELETE.S", seq=2)
    assert snapshot(app) is None


def test_a_reload_and_an_upgrade_apply_to_a_connected_user(one):
    app = RoamingClient([one])
    check_all(app)
    connection = app.connection
    one.reload(STORE + "\n" + accounts('permissions {subscribe {allow: "_INBOX.>"}}'))
    check_gets(app, PAYROLL)
    one.reload(STORE + "\n" + accounts('permissions {subscribe {deny: ["other q", "*.secret"]}}'))
    check_all(app)
    upgrade(one)
    check_all(app)
    assert app.connection is connection


@pytest.mark.parametrize("block", [
    b"NATS/1.0\r\nMartlet-Withhold: other\r\n\r\n", b"NATS/1.0\nMartlet-Withhold: other\n\n", b"NATS/1.0 200\r\n\r\n",
    b"NATS/1.0\r\nMartlet-Withhold: a..b  > > x\nx\r\n\r\n", b"rubbish", b"NATS/1.0\r\nNats-Trace-Dest: trace\r\n\r\n"])
def test_a_user_cannot_replace_the_header_that_limits_it(one, block):
    app = RoamingClient([one])
    app.flush()
    for verb, body in (("DIRECT.GET.S", {"seq": 2}), ("STREAM.SNAPSHOT.S", {"deliver_subject": "chunks"})):
        data, reply = block + encoded(body), f"{app.inbox}.{verb[0]}"
        app.connection.send(f"HPUB $JS.API.{verb} {reply} {len(block)} {len(data)}\r\n".encode() + data + b"\r\n")
        assert outcome(app.next(reply)) == 403


def test_a_request_that_has_no_room_for_that_header_is_refused(one):
    app = RoamingClient([one])
    app.flush()
    assert get(app, "DIRECT.GET.S", '{"seq":2}'.ljust(app.connection.info["max_payload"])) == 408


def raw_get(client, verb, sequence):
    client.send(f'SUB r r\r\nPUB $JS.API.{verb}.S r 9\r\n{{"seq":{sequence}}}\r\n'.encode())
    return client.message()[1:]


def test_a_client_without_headers_gets_no_payload(one):
    app = Login(one, headers=False, user="app", **{"pass": "app"}).admitted()
    assert raw_get(app, "DIRECT.GET", 1) == (b"", MENU)
    assert raw_get(app, "DIRECT.GET", 2) == (b"", b"")
    assert error_code(json.loads(raw_get(app, "STREAM.MSG.GET", 2)[1])) == 10051


def test_the_answer_to_another_user_is_withheld_too(one):
    app, admin = RoamingClient([one]), RoamingClient([one], "admin")
    subscriptions = [app.subscribe("_INBOX.>"), app.subscribe("_INBOX.> group")]
    for verb in ("DIRECT.GET.S", "STREAM.MSG.GET.S"):
        for sequence, own, seen in ((1, MENU, MENU), (2, PAYROLL, 403)):
            assert outcome(admin.once(admin.prefix + verb, {"seq": sequence})) == own
            assert [outcome(app.next(sid)) for sid in subscriptions] == [seen, seen]


def test_the_messages_of_applications_stay_as_they_are(one):
    app, admin = RoamingClient([one]), RoamingClient([one], "admin")
    admin.update("S", republish={"src": "S.>", "dest": "copy.>"})
    stored = admin.request("$JS.API.DIRECT.GET.S", {"seq": 2})
    heard, asked = app.subscribe("copy.>"), admin.subscribe("shop.>")
    admin.publish("copy.own", stored.body, stored.headers)
    assert app.next(heard)[2:] == stored[2:]
    admin.put("S.secret", PAYROLL)
    assert app.next(heard).body == PAYROLL
    app.send("shop.DIRECT.GET.x", '{"no_hdr":true}')
    assert admin.next(asked)[3:] == ({}, b'{"no_hdr":true}')


def test_a_dead_letter_is_denied_with_the_subject_that_it_had(one):
    app, admin = RoamingClient([one]), RoamingClient([one], "admin")
    admin.add_stream("DEAD", 1, subjects=["$DLQ.>"], allow_direct=True)
    admin.add_consumer("S", "C", deliver_subject="work", metadata={"martlet.dead_letter": "term"})
    work = admin.subscribe("work")
    watching = [app.subscribe("$DLQ.>"), app.subscribe("$DLQ.S.C.S.*")]
    for count in (1, 2, 3):
        admin.publish(admin.next(work).reply, "+TERM")
        admin.wait_for_count("DEAD", count)
    app.add_consumer("DEAD", "C", ack_policy="none", deliver_subject="letters")
    for sid in (*watching, app.subscribe("letters")):
        assert [app.next(sid).body, app.next(sid).body] == [MENU, MENU]
    for verb in ("DIRECT.GET.DEAD", "STREAM.MSG.GET.DEAD"):
        assert [get(app, verb, {"seq": sequence}) for sequence in (1, 2)] == [MENU, 403]
    assert app.try_api("STREAM.SNAPSHOT.DEAD", deliver_subject="chunks")["error"]["code"] == 403


def check_login(admin, user):
    config = json.dumps({"name": "S", "subjects": ["S.>"], "allow_direct": True})
    admin.send(b"SUB r r\r\n")
    for subject, body in (("$JS.API.STREAM.CREATE.S", config), ("S.public", "the menu"), ("S.secret", "the payroll")):
        admin.send(f"PUB {subject} r {len(body)}\r\n{body}\r\n".encode())
        assert b"error" not in admin.message()[2]
    assert raw_get(user, "DIRECT.GET", 1)[1] == MENU
    assert raw_get(user, "DIRECT.GET", 2) == (b"NATS/1.0 403 Permissions Violation for Stored Subject\r\n\r\n", b"")


def test_the_deny_of_a_jwt_applies(server):
    realm = Realm()
    shop = realm.account({"limits": STREAM_LIMITS})
    one = server(config=realm.config() + STORE)
    check_login(log_in(one, shop).admitted(), log_in(one, shop, {"sub": {"deny": ["S.secret"]}}).admitted())


def test_the_deny_of_a_callout_applies(server):
    service_account = "AUTH {users: [{user: service, password: secret}]}"
    one = server(config=f"{STORE}\n{accounts(others=service_account)}authorization {{timeout: 30, auth_callout {{"
                        f"issuer: {ISSUER.public}, account: AUTH, auth_users: [service, admin]}}}}")
    service, user = serve(one), Login(one, user="stranger")
    Request(service).grant(ISSUER, {"sub": {"deny": ["S.secret"]}}, aud="A")
    check_login(Login(one, user="admin", **{"pass": "admin"}).admitted(), user.admitted())


EXPORT = 'exports: [{service: "$JS.API.>", response_type: stream}]'
IMPORTS = """imports: [{service: {account: A, subject: "$JS.API.>"}, to: "from.>"},
                       {service: {account: A, subject: "$JS.API.DIRECT.GET.S"}, to: "fetch"}]"""


def importing(rules=""):
    return accounts(more=EXPORT + '\nmappings {read: "$JS.API.DIRECT.GET.S"}', others=(
        f"B {{users: [{{user: guest, password: guest, {DENY}}}, {{user: far, password: p, {rules}}}]\n{IMPORTS}}}"))


def check_renamed(client, subject):
    for sequence, expected in ((1, MENU), (2, 403)):
        assert outcome(client.request(subject, {"seq": sequence, "no_hdr": True})) == expected


def test_imports_mappings_and_a_domain_change_nothing(server):
    one = server(config='jetstream {store_dir: "{dir}/store", domain: hub}\n' + importing())
    fill(RoamingClient([one], "admin"))
    check_all(RoamingClient([one], prefix="$JS.hub.API."))
    check_renamed(RoamingClient([one]), "read")
    guest = RoamingClient([one], "guest", "from.")
    check_all(guest)
    check_renamed(guest, "fetch")


def test_each_member_refuses_whoever_answers(server_command):
    cluster = Cluster(server_command, [{}, {}, {}], top=accounts(), jetstream="replica_reads: true")
    try:
        admin = fill(RoamingClient(cluster.members, "admin"), 3)
        admin.add_stream("M", 1, mirror={"name": "S"}, allow_direct=True)
        admin.wait_for_count("M", 3)
        for member in cluster.members:
            wait_for(lambda one=member: one.streams()["S"]["state"]["messages"] == 3, "each replica")
        for member in cluster.members:
            check_all(RoamingClient([member]))
        assert get(RoamingClient(cluster.members), "DIRECT.GET.M", {"seq": 2}) == 403
    finally:
        cluster.stop()


@pytest.mark.parametrize("mix", mixes("M-M", "NN-M"))
def test_a_user_behind_a_gateway_is_refused(stage, mix):
    *east, west = stage.supercluster(mix, top=accounts(), jetstream=["east"]).servers
    fill(RoamingClient(east, "admin"))
    check = check_all if mix == "M-M" else check_gets
    check(RoamingClient([west]))


HUB = 'jetstream {store_dir: "{dir}/store", domain: hub}\n'
AT_LEAF = f"authorization {{{users()}}}"


def hub_with(stage, letter, top):
    hub = stage.hub(command=stage.program(letter), top=HUB + top)
    fill(RoamingClient([hub], "admin"))
    return hub


@pytest.mark.parametrize("letter", mixes("M", "N"))
def test_a_user_of_a_leaf_node_is_refused(stage, letter):
    hub = hub_with(stage, letter, importing())
    check = check_all if letter == "M" else check_gets
    near = stage.leaf(hub, user="link", top=AT_LEAF).wait_for_links()
    check(RoamingClient([near], prefix="$JS.hub.API."))
    admin = RoamingClient([near], "admin", "$JS.hub.API.")
    check_gets(admin, PAYROLL)
    assert not admin.request("$JS.hub.API.DIRECT.GET.S", {"seq": 1, "no_hdr": True}).headers
    far = stage.leaf(hub, name="far", user="far", top=AT_LEAF).wait_for_links()
    check(RoamingClient([far], prefix="from."))
    if letter == "M":  # only the hub knows what these subjects stand for
        check_renamed(RoamingClient([near]), "read")
        check_renamed(RoamingClient([far]), "fetch")


def test_the_answer_does_not_reach_a_stream_of_the_users_leaf_node(stage):
    hub = hub_with(stage, "M", accounts())
    leaf = stage.leaf(hub, user="link", top=HUB.replace("hub", "leaf") + AT_LEAF).wait_for_links()
    app = RoamingClient([leaf])
    app.add_stream("OWN", 1)
    app.request("$JS.hub.API.INFO")
    for sequence in (2, 1):
        app.publish("$JS.hub.API.DIRECT.GET.S", {"seq": sequence}, reply="OWN.x")
    app.wait_for_count("OWN", 2)
    assert [app.api("STREAM.MSG.GET.OWN", seq=sequence)["message"].get("data") for sequence in (1, 2)] == [
        None, base64.b64encode(MENU).decode()]


@pytest.mark.parametrize("letter", mixes("M", "N"))
def test_the_deny_of_a_links_user_applies_to_all_behind_it(stage, letter):
    hub = hub_with(stage, "M", accounts(link=DENY))
    leaf = stage.leaf(hub, user="link", command=stage.program(letter)).wait_for_links()
    anybody = RoamingClient([leaf], prefix="$JS.hub.API.")
    check_all(anybody)
    upgrade(hub)
    check_all(anybody)


def test_the_deny_of_a_links_user_applies_through_an_import(stage):
    leaf = stage.leaf(hub_with(stage, "M", importing(DENY)), user="far").wait_for_links()
    check_all(RoamingClient([leaf], prefix="from."))
    check_renamed(RoamingClient([leaf]), "fetch")


@pytest.mark.reference
def test_a_hub_withholds_from_a_link_what_a_nats_server_has_answered(stage):
    hub = stage.hub(top=accounts(link=DENY, streams="").replace("{user: admin, password: admin}",
                                                                "{user: store, password: p}"))
    holder = stage.leaf(hub, name="holder", user="store", command=stage.program("N"), top=HUB).wait_for_links()
    fill(RoamingClient([holder]))
    check_gets(RoamingClient([stage.leaf(hub, user="link").wait_for_links()], prefix="$JS.hub.API."))


@pytest.mark.parametrize("letter", mixes("M", "N"))
def test_deny_exports_keeps_stored_messages_from_the_hub_but_not_all_keys(stage, letter):
    hub = stage.hub(command=stage.program(letter), top=HUB + accounts())
    leaf = stage.leaf(hub, user="link", more='deny_exports: ["S.secret", "$KV.>"]',
                      top=HUB.replace("hub", "leaf")).wait_for_links()
    owner = fill(RoamingClient([leaf]))
    owner.add_stream("KV_B", 1, subjects=["$KV.B.>"], allow_direct=True)
    owner.put("$KV.B.key", MENU)
    remote = RoamingClient([hub], "admin", "$JS.leaf.API.")
    check_all(remote)
    assert get(remote, "DIRECT.GET.KV_B.$KV.B.key", {}) == MENU
