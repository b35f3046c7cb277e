"""Events about links, and requests to the server across them."""
import json
import subprocess

import pytest
from watched_links import PlayedLeaf, answers, inbox, next_event, tenants, wait_for_subject

from account_user import User, request_info
from harness import wait_for
from leaf_nodes import remote

REPORTS = ("$SYS.REQ.ACCOUNT.PING.CONNZ", "$SYS.REQ.ACCOUNT.PING.STATZ", "$SYS.REQ.SERVER.PING.CONNZ",
           "$SYS.REQ.USER.INFO")
NAMED = json.dumps([">", *REPORTS])


@pytest.fixture(params=["martlets", "nats-server as hub", "nats-server as leaf"])
def commands(request):
    """Of the hub and of the leaf."""
    if request.param == "martlets":
        return None, None
    reference = request.getfixturevalue("reference_command")
    return (reference, None) if request.param.endswith("hub") else (None, reference)


def test_events_and_requests_of_the_system_account(nodes):
    hub = nodes.hub(top=tenants("A", "B"))
    admin = User(hub, "sys").subscribe("$SYS.ACCOUNT.A.>", 1).subscribe("$SYS.SERVER.*.CLIENT.AUTH.ERR", 2)

    def who(event):
        return [event["client"].get(name) for name in ("kind", "client_type", "name", "user", "ver")]

    with PlayedLeaf(hub, "wrong", password="no"):
        assert who(next_event(admin, "AUTH.ERR")) == ["Leafnode", None, "wrong", "a", "2.15.4"]
    counts = User(hub, "sys").subscribe("$SYS.ACCOUNT.A.SERVER.CONNS")
    with PlayedLeaf(hub, "edge", interest=["x"]), PlayedLeaf(hub, "other", user="b"):
        connect = next_event(admin, ".CONNECT")
        assert who(connect) == ["Leafnode", None, "edge", "a", "2.15.4"]
        event = next_event(counts, "CONNS", lambda one: one["leafnodes"] == 1)
        assert (event["conns"], event["total_conns"]) == (0, 1)

        def listed(subject, **options):
            leafs = answers(admin, subject, body=json.dumps(options).encode())["hub"]["data"]["leafs"]
            return {one["name"]: one.get("subscriptions_list") for one in leafs}

        own = f"$SYS.REQ.SERVER.{connect['server']['id']}"
        assert listed("$SYS.REQ.SERVER.PING.LEAFZ") == {"edge": None, "other": None}
        assert listed(own + ".LEAFZ", account="A", subscriptions=True) == {"edge": ["x"]}
        assert listed("$SYS.REQ.ACCOUNT.B.LEAFZ", account="A") == {"other": None}
        admin.publish(own + ".KICK", json.dumps({"cid": connect["client"]["id"]}).encode(), "nowhere")
        event = next_event(admin, ".DISCONNECT")
        assert (who(event), event["reason"]) == (who(connect), "Kicked")
        next_event(counts, "CONNS", lambda one: one["total_conns"] == 0)


def test_a_service_sees_the_link_as_its_client(nodes):
    hub = nodes.hub(top=tenants("A", "B", A="imports: [{service: {account: B, subject: help}, share: true}]",
                                B="exports: [{service: help}]"))
    service = User(hub, "b").subscribe("help")
    with PlayedLeaf(hub, "edge") as link:
        link.send(b"LMSG help reply 0\r\n\r\n")
        info = request_info(service.next())
    assert [info.get(name) for name in ("acc", "kind", "client_type", "name")] == ["A", "Leafnode", None, "edge"]


def test_both_ends_answer_a_user_about_the_linked_account(nodes, commands):
    hub = nodes.hub(top=tenants("A", "B", rules=f"publish: {NAMED}, subscribe: {NAMED}"), command=commands[0])
    leaf = nodes.leaf(hub, user="link", more="account: B", top=tenants("B", "A"), command=commands[1])
    strangers = [User(hub, "b", name="stranger"), User(leaf, "a", name="stranger")]
    for node in (hub, leaf):
        wait_for_subject(node, "$SYS.REQ.USER.INFO")
    down, up = User(hub, "a", name="of hub"), User(leaf, "b", name="of leaf")
    for user, users in ((down, {"hub": "a", "leaf": ""}), (up, {"hub": "link", "leaf": "b"})):
        found = answers(user, "$SYS.REQ.USER.INFO", 2)
        # A nats-server's own answer races with the one from its link.
        if commands[user is up] is None:
            assert next(iter(found)) == ("hub" if user is down else "leaf")
        assert {name: one["data"]["user"] for name, one in found.items()} == users
        assert {name: one["data"]["account"] for name, one in found.items()} == {"hub": "A", "leaf": "B"}
        for subject in ("$SYS.REQ.SERVER.PING.CONNZ", "$SYS.REQ.ACCOUNT.PING.CONNZ"):
            found = answers(user, subject, 2)
            assert {name: {row.get("name") for row in one["data"]["connections"] if row["kind"] == "Client"}
                    for name, one in found.items()} == {"hub": {"of hub"}, "leaf": {"of leaf"}}
        found = answers(user, "$SYS.REQ.ACCOUNT.PING.STATZ", 2)
        assert {name: [row["acc"] for row in one["data"]["account_statz"]] for name, one in found.items()} == {
            "hub": ["A"], "leaf": ["B"]}
    assert [one.received() for one in strangers] == [[], []]


def who_answers(user, node, echo, subject):
    """The servers that answer `user` about `subject`. `echo` is a user at `node`, which is beyond the link."""
    reply, last = inbox(user), inbox(user)
    user.publish(subject, b"", reply)
    user.publish("echo", b"", last)
    assert echo.next().reply == last
    # Its server has taken the request, and answers in order.
    with User(node, "sys") as admin:
        answers(admin, "$SYS.REQ.ACCOUNT.A.CONNZ")
    echo.publish(last)
    names = set()
    while (message := user.next()).subject != last:
        names.add(json.loads(message.body)["server"]["name"])
    return names


@pytest.mark.parametrize(("rules", "up", "down"), [
    ("", (), ()),
    ('publish: [">"], subscribe: ["*.REQ.>", "echo", "_INBOX.>"]', (), ()),
    (f'publish: [">", "{REPORTS[0]}"]', REPORTS[:1], ()),
    ('subscribe: {allow: [">", "$SYS.>"], deny: "$SYS.REQ.USER.INFO"}', (), REPORTS[:3]),
])
def test_a_server_answers_over_a_link_only_what_its_permissions_name(nodes, commands, rules, up, down):
    hub = nodes.hub(top=tenants("A", rules=rules), command=commands[0])
    leaf = nodes.leaf(hub, user="link", more="account: A", top=tenants("A"), command=commands[1])
    for near, far, named, command in ((leaf, hub, up, commands[0]), (hub, leaf, down, commands[1])):
        if command is not None:
            continue
        user, echo = User(near, "a"), User(far, "a").subscribe("echo")
        wait_for_subject(near, "echo")
        for subject in REPORTS:
            if subject in named:
                assert far.name in answers(User(near, "a"), subject, 2)
            else:
                assert far.name not in who_answers(user, far, echo, subject)
        echo.close()
    assert "Leafnode connection closed" not in hub.log()


def test_such_a_request_reaches_neither_other_members_nor_other_links(nodes):
    hubs = nodes.cluster("H", [None] * 2, accepts=True, top=tenants("A", rules=f"subscribe: {NAMED}"))
    with PlayedLeaf(hubs[0], "other", user="link", interest=[*REPORTS, "end"]) as other, \
            PlayedLeaf(hubs[0], "edge", interest=["reply"]) as link:
        admin = User(hubs[0], "sys").subscribe("$SYS.REQ.ACCOUNT.A.>")
        link.send("".join(f"LMSG {subject} reply 0\r\n\r\n" for subject in REPORTS).encode() + b"LMSG end 0\r\n\r\n")
        assert b"MSG $SYS" not in other.until(b"LMSG end") + link.received()
        # Members and other clusters hear of a request only in the system account.
        assert [one.subject for one in admin.received() if not one.subject.endswith(".CONNS")] == []


def test_operators_list_clients_over_a_link_of_the_system_account(nodes, commands):
    hub = nodes.hub(top=tenants("A"), command=commands[0])
    leaf = nodes.leaf(hub, user="sys", more="account: SYS", top=tenants("A"), command=commands[1])
    for node in (hub, leaf):
        wait_for_subject(node, "$SYS.REQ.SERVER.PING")
        for subject in ("$SYS.REQ.SERVER.PING.CONNZ", "$SYS.REQ.ACCOUNT.PING.STATZ"):
            assert answers(User(node, "sys"), subject, 2).keys() == {"hub", "leaf"}


def test_a_shared_system_account_shows_no_account_of_the_same_name(nodes, commands, own):
    hub = nodes.hub(top=tenants("A"), command=commands[0])
    leaf = nodes.leaf(hub, user="sys", more="account: SYS", top=tenants("A"), command=commands[1])
    users = {node: User(node, "a") for node in (hub, leaf)}
    for node in users:
        wait_for_subject(node, "$SYS.REQ.SERVER.PING")
    for node, user in users.items():
        reply = inbox(user)
        user.publish("$SYS.REQ.ACCOUNT.PING.CONNZ", b"", reply)
        assert json.loads(user.next().body)["server"]["name"] == node.name
        # The operator sees both, and asks later, so an answer to the user would have come.
        assert len(answers(User(node, "sys"), "$SYS.REQ.ACCOUNT.A.CONNZ", 2)) == 2
        assert user.received() == []


def test_tools_list_the_servers_that_share_the_system_account(nodes, commands, nats_cli):
    hubs = nodes.cluster("H", [commands[0]] * 2, accepts=True, top=tenants("A"))
    leaves = [nodes.node(f"L{number}", commands[1], top=tenants("A"),
                         remotes=[remote(hub, user="sys", more="account: SYS")]) for number, hub in enumerate(hubs, 1)]

    def wait_for_active(node, count):
        admin, subject = User(node, "sys"), f"$SYS.REQ.SERVER.{node.json('/varz')['server_id']}.STATSZ"
        wait_for(lambda: answers(admin, subject)[node.name]["statsz"]["active_servers"] == count, f"{count} servers")

    def nats(node, *words):
        return subprocess.run([*nats_cli, "--no-context", "-s", f"127.0.0.1:{node.port}", "--user", "sys",
                               "--password", "p", "server", *words], capture_output=True, text=True, check=True,
                              timeout=30).stdout

    for node in (hubs[0], leaves[0]):
        wait_for_active(node, 4)
        assert {one["server"]["name"] for one in json.loads(nats(node, "list", "4", "--json"))} == {
            "H1", "H2", "L1", "L2"}
        report = nats(node, "report", "leafnodes")
        assert "L1" in report and "L2" in report
    assert [node.json("/varz")["remotes"] for node in (hubs[0], leaves[0])] == [1, 0]
    leaves[1].end()
    wait_for_active(hubs[0], 3)
