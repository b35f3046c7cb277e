"""What a link says about itself in the log and the monitor, and what its peer may say after the handshake."""
import pytest
from link_peers import Leaf, line_of

from account_user import User, accounts
from harness import free_port
from jwts import Key, credentials, user_jwt
from leaf_nodes import remote


def test_a_later_info_with_a_bad_cluster_name_closes_the_link(nodes):
    link = Leaf(nodes.hub()).admitted()
    link.send(line_of("INFO", {}) + line_of("INFO", {"cluster": "a b"}))
    assert link.ending() == "cluster name cannot contain spaces"


def test_a_trail_does_not_keep_a_mapped_message_from_its_group(nodes):
    """Also on nats-server, to which trails are sent without asking."""
    hub = nodes.hub(top="mappings: {old: new}")
    worker, link = User(hub).subscribe("new", queue="q"), Leaf(hub).admitted()
    for trail in (b"0123456789", b"no trail", b"0" * 1000):
        link.send(b"+OK %s\r\nLMSG old 1\r\nx\r\n+OK\r\n" % trail)
        assert worker.next().subject == "new"


@pytest.mark.parametrize("side", ["hub", "leaf"])
def test_both_sides_show_that_one_does_not_support_compression(nodes, side):
    mode = "compression: 'not supported'"
    hub = nodes.hub(leafnodes=mode * (side == "hub"))
    leaf = nodes.leaf(hub, more=mode * (side == "leaf"))
    assert [one.wait_for_links().links()[0]["compression"] for one in (hub, leaf)] == ["not supported"] * 2


def test_the_restrictions_of_remotes_are_logged(nodes, tmp_path):
    account, user = Key("account"), Key("user")
    remotes = []
    for name, rules in (("A", {}), ("B", {"pub": {"deny": ["x"]}}), ("SYS", {"sub": {"allow": ["x"]}})):
        (tmp_path / name).write_text(credentials(user_jwt(account, user, rules), user))
        remotes.append(remote(free_port(), more=f'account: {name}, credentials: "{tmp_path / name}", deny_exports: x'))
    leaf = nodes.node("leaf", top=accounts(A="", B=""), remotes=remotes)
    for name, title in (("B", "Account B"), ("SYS", "System Account")):
        leaf.wait_for_log(f'Remote for {title} uses credentials file "{tmp_path / name}" with restricted permissions')
    leaf.wait_for_log("Remote for System Account uses restricted export permissions")
    assert leaf.log().count(" restricted ") == 3
