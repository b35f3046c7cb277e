"""When and where remotes are dialled, which links stay, and the addresses that hubs announce."""
import os
import signal

import pytest

from account_user import User, accounts, wait_for_path
from harness import Client, free_port, wait_for
from jwts import Key, account_jwt, credentials, operator_jwt, user_jwt
from leaf_nodes import remote, wait_for_mesh

QUICK = 'reconnect: "50ms"'


def carries(source, target, subject="a"):
    with User(source) as publisher, User(target) as subscriber:
        wait_for_path(publisher, subject, subscriber.subscribe(subject))


def announced(hub):
    with Client(hub.leaf_port, greet=False) as probe:
        probe.read_info()
        return set(probe.info.get("leafnode_urls", []))


def addresses(*hubs):
    return {f"127.0.0.1:{hub.leaf_port}" for hub in hubs}


def link_ids(node):
    return [link["id"] for link in node.links()]


def test_a_hub_is_found_when_it_starts_and_after_it_was_killed(nodes):
    port = free_port()
    leaf = nodes.leaf(port, leafnodes=QUICK)
    leaf.wait_for_log(f'[ERR] Error trying to connect as leafnode to remote server "127.0.0.1:{port}" (attempt 1): '
                      f"dial tcp 127.0.0.1:{port}: connect: connection refused")
    hub = nodes.hub(leaf_port=port)
    carries(leaf, hub)
    hub.kill()
    leaf.wait_for_log("(attempt 2)")
    hub.start()
    carries(hub, leaf)


def test_the_next_url_follows_one_that_fails(nodes):
    hub = nodes.hub(leaf_port=free_port())
    urls = f'["nats://127.0.0.1:{free_port()}", "nats://127.0.0.1:{hub.port}", "nats://localhost:{hub.leaf_port}"]'
    carries(nodes.node("leaf", remotes=[f"{{urls: {urls}, no_randomize: true}}"], leafnodes=QUICK), hub)


@pytest.mark.parametrize("mixed", [False, True])
def test_a_leaf_moves_to_the_members_that_its_hub_has_announced(nodes, request, mixed):
    other = request.getfixturevalue("reference_command") if mixed else None
    hubs = nodes.cluster("H", commands=(None, other, None), accepts=True)
    wait_for(lambda: all(announced(hub) == addresses(*hubs) for hub in hubs), lambda: str([*map(announced, hubs)]))
    assert not any("leads to the port" in hub.log() for hub in hubs)
    leaf = nodes.leaf(hubs[0], leafnodes=QUICK).wait_for_links()
    stays = nodes.leaf(hubs[0], name="stays", more="ignore_discovered_servers: true", leafnodes=QUICK).wait_for_links()
    hubs[0].kill()
    carries(leaf, hubs[2])
    wait_for(lambda: all(announced(hub) == addresses(*hubs[1:]) for hub in hubs[1:]), "the lost address to go")
    stays.wait_for_log("(attempt 3)")
    assert stays.links() == []


def test_a_member_that_joins_later_is_announced_on_the_link(nodes):
    first, second = nodes.cluster("H", commands=(None, None), accepts=True)
    second.kill()
    wait_for(lambda: announced(first) == addresses(first), "the lost address to go")
    leaf = nodes.leaf(first, leafnodes=QUICK).wait_for_links()
    second.start()
    wait_for(lambda: announced(first) == addresses(first, second), "the new address")
    carries(first, leaf)  # behind the INFO
    first.kill()
    carries(leaf, second)


def test_no_advertise_leaks_no_address(nodes):
    quiet, usual = nodes.cluster("H", commands=(None, None), accepts=True)
    quiet.kill()
    quiet.leafnodes = "no_advertise: true"
    quiet.configure(quiet.text())
    wait_for(lambda: not usual.peers(), "the route to end")
    quiet.start()
    wait_for_mesh([quiet, usual])
    carries(quiet, usual)
    assert announced(usual) == addresses(usual)
    assert addresses(quiet).isdisjoint(announced(quiet))


def test_a_reload_adds_disables_and_removes_remotes_and_leaves_the_others_alone(nodes):
    one, two = nodes.hub("one"), nodes.hub("two")
    leaf = nodes.leaf(one, leafnodes=QUICK).wait_for_links()
    (kept,) = link_ids(leaf)
    for more, links in (("", 1), ("disabled: true", 0), ("", 1)):
        leaf.change(remotes=[remote(two, more=more), remote(one)])
        two.wait_for_links(links)
    leaf.change(remotes=[remote(one)])
    two.wait_for_links(0)
    leaf.wait_for_log(f'LeafNode Remote urls=["nats-leaf://127.0.0.1:{two.leaf_port}"], account="$G" removed')

    leaf.change(remotes=[remote(two), remote(one, more="deny_exports: a")])
    assert 'field "DenyExports": old=[], new=[a]' in leaf.log()
    carries(leaf, one)
    assert link_ids(leaf) == [kept] and two.links() == []


@pytest.mark.parametrize("side", ["hub", "leaf"])
def test_a_reload_switches_compression_off(nodes, side):
    hub = nodes.hub()
    leaf = nodes.leaf(hub, leafnodes=QUICK).wait_for_links()
    if side == "hub":
        hub.change(leafnodes="compression: off")
    else:
        leaf.change(remotes=[remote(hub, more="compression: off")])
    wait_for(lambda: [link["compression"] for link in hub.links()] == ["off"], lambda: str(hub.links()))
    carries(hub, leaf)


def test_a_leaf_that_is_back_before_the_hub_missed_it_replaces_its_link(nodes):
    hub = nodes.hub()
    relay = nodes.relay(hub.leaf_port)
    leaf = nodes.leaf(relay).wait_for_links()
    (old,) = link_ids(hub)
    relay.freeze()
    leaf.change(remotes=[remote(hub)])
    hub.wait_for_log("Replacing connection from same server")
    carries(hub, leaf)
    hub.wait_for_links(1)
    assert link_ids(hub) != [old] and "Loop detected" not in hub.log() + leaf.log()


def test_two_leaves_of_one_name_are_reported(nodes, own):
    hub = nodes.hub()
    for _ in range(2):
        nodes.leaf(hub, name="twin", leafnodes=QUICK)
    hub.wait_for_log('[ERR] Leafnode connections named "twin" in account "$G" have replaced each other 3 times')


def test_of_two_servers_that_are_leaves_of_each_other_one_link_stays(nodes):
    first = nodes.hub("A")
    second = nodes.hub("B", remotes=[remote(first)]).wait_for_links()
    carries(first, second)
    first.change(remotes=[remote(second)])
    first.wait_for_log("Loop detected")
    wait_for(lambda: [link["is_spoke"] for link in first.links()] == [False], lambda: str(first.links()))
    carries(first, second, "b")


@pytest.mark.parametrize("shards", [1, 8])
def test_a_link_that_closes_a_loop_takes_no_other_link_down(nodes, shards):
    flags = ["--shards", str(shards)]
    hub = nodes.hub(flags=flags)
    middle = nodes.hub("middle", remotes=[remote(hub)], flags=flags)
    last = nodes.hub("last", remotes=[remote(middle)], flags=flags)
    others = [nodes.leaf(hub, name=f"other{number}") for number in range(4)]
    for other in others:
        carries(other, last)
        carries(last, other, "b")
    before = sorted(link_ids(hub))
    hub.change(remotes=[remote(last)])
    for end in hub, last:
        end.wait_for_log("Loop detected")
    for other in others:
        carries(other, last, "c")
    wait_for(lambda: sorted(link_ids(hub)) == before, lambda: str(hub.links()))
    assert not [node for node in (middle, *others) if "Loop detected" in node.log(since_start=True)]


def test_a_hub_that_dials_its_own_leaf_cluster_keeps_its_links(nodes):
    hub = nodes.hub()
    members = nodes.cluster("edge", (None, None), accepts=True, remotes=[remote(hub)])
    other = nodes.leaf(hub)
    for member in members:
        carries(other, member)
    before = sorted(link_ids(hub.wait_for_links(3)))
    hub.change(remotes=[remote(members[0])])
    members[0].wait_for_log("Loop detected")
    for member in members:
        carries(other, member, "b")
    wait_for(lambda: sorted(link_ids(hub)) == before, lambda: str(hub.links()))


def test_the_credentials_file_is_read_for_each_attempt(nodes, own, tmp_path):
    operator, account, user = Key("operator"), Key("account"), Key("user")
    hub = nodes.hub(top=f"operator: {operator_jwt(operator)}\nresolver: MEMORY\n"
                        f"resolver_preload: {{{account.public}: {account_jwt(operator, account)}}}")
    path = tmp_path / "leaf.creds"
    leaf = nodes.leaf(hub, more='credentials: "$SECRETS/leaf.creds"', leafnodes=QUICK, top="debug: true",
                      env={"SECRETS": str(tmp_path)})
    leaf.wait_for_log(f'Error reading LeafNode Remote Credentials file "{path}": open {path}: no such file')
    text = credentials(user_jwt(account, user), user)
    path.write_text(text[:-50])
    leaf.wait_for_log(f'Credentials file "{path}" malformed: it has no seed')
    path.write_bytes(("\ufeff" + text.replace("\n", "\r\n")).encode())
    hub.wait_for_links()
    assert hub.links()[0]["account"] == account.public
    assert user.seed[:20] not in leaf.log()


def test_a_credentials_file_that_hangs_delays_no_other_remote_and_no_shutdown(nodes, own, tmp_path):
    os.mkfifo(tmp_path / "pipe")
    hub = nodes.hub()
    leaf = nodes.node("leaf", remotes=[remote(free_port(), more=f'credentials: "{tmp_path}/pipe"'), remote(hub)])
    carries(leaf, hub)
    leaf.signal(signal.SIGTERM)
    wait_for(lambda: not leaf.alive(), "the end")
    assert leaf.status() == 0 and "nothing came through this pipe" not in leaf.log()


def test_hundreds_of_remotes(nodes):
    names = [f"A{number}" for number in range(200)]
    top = accounts(**dict.fromkeys(names, ""))
    hub = nodes.hub(top=top)
    remotes = [remote(hub, user=name.lower(), more=f'account: {name}, first_info_timeout: "30s"') for name in names]
    leaf = nodes.node("leaf", top=top, remotes=remotes, leafnodes=QUICK).wait_for_links(len(names))
    kept = {link["id"] for link in leaf.links() if link["account"] in names[100:]}
    leaf.change(remotes=remotes[100:])
    hub.wait_for_links(100)
    assert {link["account"] for link in hub.links()} == set(names[100:])
    assert set(link_ids(leaf.wait_for_links(100))) == kept


def test_a_leaf_in_lame_duck_mode_dials_no_more(nodes, own):
    hub = nodes.hub()
    leaf = nodes.leaf(hub, leafnodes=QUICK).wait_for_links()
    witness = nodes.leaf(hub, name="witness", leafnodes=QUICK).wait_for_links()
    with User(leaf) as client:
        leaf.signal(signal.SIGUSR2)
        leaf.wait_for_log("Entering lame duck mode")
        hub.kill()
        witness.wait_for_log("(attempt 3)")
        client.flush()
    leaf.kill()
    assert "Error trying to connect" not in leaf.log()
