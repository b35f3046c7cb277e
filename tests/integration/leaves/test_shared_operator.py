"""A hub and a leaf of one operator, with a link between their system accounts."""
import contextlib

import pytest

from harness import wait_for
from jwts import credentials
from leaf_nodes import remote
from login_stage import Login
from realm import Realm, Refused, User, admits, await_file
from upgrades import upgrade


@pytest.fixture
def realm():
    return Realm()


@pytest.fixture
def link(tmp_path):
    def entry(hub, account):
        path = tmp_path / account.name
        path.write_text(credentials(account.user_jwt, account.user))
        return remote(hub, more=f'account: {account.name}, credentials: "{path}"')

    return entry


def await_system_link(realm, hub, leaf):
    with User(hub, realm.system) as there, User(leaf, realm.system) as here:
        for asker, other in ((here, there), (there, here)):
            subject = f"$SYS.REQ.SERVER.{other.info['server_id']}.IDZ"
            wait_for(lambda one=asker, to=subject: one.request(to), "the other server answers")


@pytest.mark.parametrize("upgrades", [False, True])
def test_a_leaf_asks_for_an_account_that_it_lacks(nodes, own, realm, link, upgrades):
    # The hub has no directory, so no sync brings the account. A program answers there.
    hub = nodes.hub(top=realm.config("MEMORY", [realm.system]))
    leaf = nodes.node("leaf", remotes=[link(hub, realm.system)], top=realm.directory(options='timeout: "60s"'))
    if upgrades:
        old = hub.wait_for_links().links()[0]["id"]
        leaf.wait_for_links()
        upgrade(leaf)
        assert [one["id"] for one in hub.links()] == [old]
    known, unknown, source = realm.account(), realm.account(), User(hub, realm.system)
    subjects = [f"$SYS.REQ.ACCOUNT.{one.name}.CLAIMS.LOOKUP" for one in (known, unknown)]
    source.send("".join(f"SUB {one} {one}\r\n" for one in subjects).encode())
    wait_for(lambda: all(one in str(leaf.json("/leafz?subs=1")) for one in subjects), "interest")
    wait_for(lambda: "$SYS._INBOX.resolver." in str(hub.json("/leafz?subs=1")), "interest in the answer")
    for account, answer in ((known, known.jwt), (unknown, "")):
        with Login(leaf, account.user, jwt=account.user_jwt) as client:
            while not (line := source.line().decode()).startswith("MSG"):
                pass
            source.send(f"PUB {line.split()[3]} {len(answer)}\r\n{answer}\r\n".encode())
            assert client.admitted() if answer else client.is_refused()

    hub.process.kill()
    assert not admits(leaf.wait_for_links(0), unknown)
    assert "timed out" not in leaf.log()


@pytest.mark.parametrize("kind", ["full", "cache"])
def test_a_new_link_brings_the_revocations_that_a_leaf_has_missed(nodes, own, realm, link, kind):
    shop = realm.account()
    leaf = nodes.node("leaf", top=realm.directory(kind, 'interval: "1h"' if kind == "full" else "", [shop]))
    client = User(leaf, shop)
    shop.revoke()
    hub = nodes.hub(top=realm.directory(preload=[shop]))
    leaf.change(remotes=[link(hub, realm.system)])
    await_file(leaf, shop)
    assert "Revoked" in client.last_words()


def test_logins_at_a_starting_leaf_wait_for_the_resolver_of_its_hub(nodes, own, realm, link):
    shop = realm.account()
    outdated = realm.directory(preload=[shop])
    shop.revoke()
    hub = nodes.hub(top=realm.directory(preload=[shop]))
    assert not admits(nodes.node("leaf", remotes=[link(hub, realm.system)], top=outdated), shop)


def test_a_link_of_the_system_account_shows_the_hub_to_no_ordinary_user(nodes, own, realm, link, reference_command):
    """A nats-server sends the requests of its users over that link."""
    shop = realm.account()
    config = realm.config("MEMORY", [realm.system, shop])
    hub = nodes.hub(top=config)
    leaf = nodes.node("leaf", reference_command, remotes=[link(hub, realm.system)], top=config)
    await_system_link(realm, hub, leaf)
    _listed, user, admin = User(hub, shop), User(leaf, shop), User(leaf, realm.system)
    assert '"name":"leaf"' in user.request("$SYS.REQ.ACCOUNT.PING.CONNZ")
    # The operator sees both, and asks later, so an answer to the user would have come.
    admin.ask(f"$SYS.REQ.ACCOUNT.{shop.name}.CONNZ")
    assert '"name":"hub"' in admin.answer() + admin.answer()
    user.send(b"PING\r\n")
    assert b"MSG" not in user.until(b"PONG\r\n")


@pytest.mark.parametrize("by_reload", [False, True])
def test_the_limit_on_clients_spans_the_link_and_a_link_counts_once(nodes, own, realm, link, by_reload):
    shop = realm.account({"limits": {"conn": 2, "leaf": 1}})
    config = realm.config("MEMORY", [realm.system, shop])
    hub = nodes.hub(top=config)
    remotes = [link(hub, realm.system), link(hub, shop)]
    leaf = nodes.node("leaf", remotes=[] if by_reload else remotes, top=config)
    leaf.change(remotes=remotes)
    await_system_link(realm, hub.wait_for_links(2), leaf)
    held = {}

    # A probe that got in may cost a new client its place, so that one comes again.
    def is_full():
        for server in (hub, leaf):
            if server.json(f"/accountz?acc={shop.name}")["account_detail"]["client_connections"] == 0:
                with contextlib.suppress(Refused):
                    held[server] = User(server, shop)
                return False
        return not admits(hub, shop) and not admits(leaf, shop)

    wait_for(is_full, "both refuse a third client")
    assert "Leafnode connection closed" not in hub.log()
    leaf.process.kill()
    wait_for(lambda: admits(hub, shop), "the clients of a lost leaf stop counting")
