"""Route and gateway ports without a login, on servers whose clients need one: who gets in from another host."""

import contextlib
import subprocess

import pytest

from host_stage import GATEWAY_PORT, LOGINS, NO_LOGINS, ROUTE_PORT, cluster, five_hosts, gateway, refusal
from jwts import Key, operator_jwt
from network_lab import address
from tls_pki import Cert, authority, pair, trusting

OPEN = "allow_unlisted: true"
LOGIN = "authorization {user: r, password: secret}"


@pytest.fixture
def hosts(tmp_path, server_command, backend):
    with five_hosts(tmp_path, server_command[0], backend) as stage:
        yield stage


# Routes -------------------------------------------------------------------------------------------

def test_listed_servers_join_and_a_stranger_is_told_the_cure(hosts):
    for number in (1, 2, 3):
        hosts.start(number, LOGINS + cluster(1, 2))
    hosts.await_delivery(1, 2)
    for number in (1, 3):
        hosts.await_log(number, refusal(3))
        hosts.await_log(number, "Give all servers a login in cluster.authorization")
    hosts.await_mesh(1, 2)
    assert hosts.peers(3) == set()


@pytest.mark.parametrize("first_bytes", [
    b"\xf0\x01\x00\x00\x00\x00",  # of a Raft connection
    (b'CONNECT {"name":"X","cluster":"c"}\r\nINFO {"server_id":"X","cluster":"c","route_account":"APP"}\r\n'
     b'INFO {"server_id":"Y","ip":"nats-route://10.77.0.4:6222/"}\r\nRS+ APP >\r\nPING\r\n')], ids=["raft", "gossip"])
def test_a_stranger_reads_only_the_refusal(hosts, first_bytes):
    server = hosts.start(1, LOGINS + cluster(1, 2) + 'jetstream {store_dir: "{dir}/js"}\ndebug: true')
    with hosts.dial(3, 1) as stranger:
        stranger.send(first_bytes)
        answer, closed = stranger.rest()
    assert closed and answer.startswith(b"-ERR '" + refusal(3).encode()) and answer.count(b"\n") == 1
    assert address(4) not in server.log()


def test_what_counts_as_a_login_of_clients(hosts):
    issuer = Key("account").public
    callout = f"authorization {{user: a, password: b, auth_callout {{issuer: {issuer}, auth_users: [a]}}}}\n"
    operator = f"operator: {operator_jwt(Key('operator'))}\nresolver: MEMORY\n"
    guests = "accounts {A {users: [{user: a, password: b}]}, B {users: [{user: guest}]}}\nno_auth_user: guest\n"
    configs = ["authorization {token: t}\n", callout, guests, operator]
    for number, config in enumerate(configs, 1):
        hosts.start(number, config + cluster(name="c") + gateway("c"))
    with contextlib.ExitStack() as stack:
        strangers = [stack.enter_context(hosts.dial(5, number, port))
                     for number in (1, 2, 3, 4) for port in (ROUTE_PORT, GATEWAY_PORT)]
        assert [one.line()[:13] for one in strangers] == [b"-ERR 'Refused"] * 8


def test_the_port_is_open_to_this_host_without_client_logins_with_a_login_and_on_purpose(hosts):
    for number, (clients, more) in enumerate([("", ""), (NO_LOGINS, ""), (LOGINS, LOGIN), (LOGINS, OPEN)], 1):
        hosts.start(number, clients + cluster(more=more) + gateway("c", more))
        assert hosts.admits(5, number) and hosts.admits(5, number, GATEWAY_PORT)
    hosts.start(5, LOGINS + cluster())
    assert hosts.admits(5, 5)


def test_a_user_name_alone_does_not_open_the_port(hosts):
    name = "authorization {user: r}"
    hosts.start(1, LOGINS + cluster(more=name) + gateway("c", name))
    assert not hosts.admits(5, 1) and not hosts.admits(5, 1, GATEWAY_PORT)


def test_tls_opens_the_port_only_with_its_own_authority(hosts):
    issuer = authority()
    own = pair(Cert(issuer))
    for number, keys in ((1, own), (2, f"{own}, {trusting(issuer)}")):
        hosts.start(number, LOGINS + cluster(more=f"tls {{{keys}}}"))
    assert not hosts.admits(5, 1)
    with hosts.dial(5, 2):  # it says nothing before the handshake
        hosts.await_log(2, "Route connection created")


def test_names_are_looked_up_again_and_an_old_address_is_refused(hosts):
    config = LOGINS + cluster("pod1", "pod2", "pod3")
    hosts.name(pod1=[1], pod2=[2], pod3=[3])
    for number in (1, 2, 3):
        hosts.start(number, config)
    hosts.await_mesh(1, 2, 3)
    hosts.servers[3].kill()
    hosts.await_mesh(1, 2)
    hosts.name(pod1=[1], pod2=[2], pod3=[4])
    assert hosts.admits(4, 1)
    assert not hosts.admits(3, 1)
    hosts.start(4, config)
    hosts.await_mesh(1, 2, 4)


def test_one_name_for_all_servers_also_in_a_flood(hosts):
    hosts.name(pods=[1, 2, 3])
    server = hosts.start(1, LOGINS + cluster("pods"))
    with contextlib.ExitStack() as stack:
        strangers = [stack.enter_context(hosts.dial(5, 1)) for _ in range(600)]
        for number in (2, 3):
            hosts.start(number, LOGINS + cluster("pods"))
        hosts.await_mesh(1, 2, 3)
        assert all(one.line().startswith(b"-ERR 'Refused") for one in strangers)
    assert 1 <= server.log().count(refusal(5)) <= 2


def test_ipv6_and_mapped_addresses(hosts):
    first, second, _ = map(hosts.add_ipv6, (1, 2, 4))
    hosts.start(1, LOGINS + cluster(second, f"[::ffff:{address(3)}]"))
    assert hosts.admits(3, 1)
    for number in (2, 4):
        hosts.start(number, LOGINS + cluster(first))
    hosts.await_log(1, "Refused the server at fd77::4,")
    hosts.await_delivery(1, 2)
    assert "at fd77::2," not in hosts.servers[1].log()


def test_a_seed_admits_nobody_until_its_port_has_a_login(hosts):
    seed = hosts.start(1, LOGINS + cluster())
    member = hosts.start(2, LOGINS + cluster(1))
    hosts.await_log(2, refusal(2))
    seed.reload(LOGINS + cluster(more=LOGIN))
    member.reload(LOGINS + cluster(f"r:secret@{address(1)}", more=LOGIN))
    hosts.await_delivery(1, 2)


@pytest.mark.parametrize("of_seed", [cluster(2, 3, 4), cluster(more=OPEN)], ids=["listing", "open"])
def test_members_admit_whom_their_seed_announces(hosts, of_seed):
    hosts.start(1, LOGINS + of_seed)
    for number in (2, 3, 4):
        hosts.start(number, LOGINS + cluster(1))
    hosts.await_mesh(1, 2, 3, 4)
    hosts.servers[3].kill()
    hosts.start(3, LOGINS + cluster(1))
    hosts.await_mesh(1, 2, 3, 4)
    hosts.await_delivery(2, 3)
    hosts.servers[1].kill()
    hosts.await_mesh(2, 3, 4)
    assert hosts.upgrade(2).returncode == 0
    hosts.servers[4].kill()
    hosts.await_mesh(2, 3)
    assert hosts.admits(4, 2) and not hosts.admits(5, 2)


def test_a_member_that_loses_power_may_return_but_its_old_address_may_not(hosts):
    pings = "ping_interval: 1s, ping_max: 2\n"
    hosts.name(pod1=[1], pod2=[2], pod3=[3])
    hosts.start(1, LOGINS + pings + cluster("pod1", "pod2", "pod3"))
    for number in (2, 3):
        hosts.start(number, LOGINS + pings + cluster("pod1"))
    hosts.await_mesh(1, 2, 3)
    hosts.lab.link(3, "down")
    hosts.await_mesh(1, 2)
    hosts.servers[3].kill()
    hosts.lab.link(3, "up")
    assert hosts.admits(3, 2)
    hosts.name(pod1=[1], pod2=[2], pod3=[4])
    assert hosts.admits(4, 2) and not hosts.admits(3, 2)


def test_a_member_that_restarts_while_one_seed_is_down_admits_the_others(hosts):
    for number, listed in ((1, (2, 3, 4)), (2, (1,)), (3, (1, 2)), (4, (1, 2))):
        hosts.start(number, LOGINS + cluster(*listed))
    hosts.await_mesh(1, 2, 3, 4)
    for number in (1, 3):
        hosts.servers[number].kill()
    hosts.await_mesh(2, 4)
    member = hosts.start(3, LOGINS + cluster(1, 2))
    hosts.await_mesh(2, 3, 4)
    assert refusal(4) not in member.log() and not hosts.admits(5, 3)


def test_a_server_that_dials_before_its_announcement_gets_in_later(hosts):
    hosts.start(1, LOGINS + cluster(more=OPEN))
    hosts.start(2, LOGINS + cluster(1))
    hosts.await_mesh(1, 2)
    hosts.lab.deafen(2, [1])
    hosts.start(3, LOGINS + cluster(1, 2))
    hosts.await_log(3, refusal(3))
    hosts.lab.hear_all(2)
    hosts.await_mesh(1, 2, 3)


@pytest.mark.parametrize("before", [NO_LOGINS + cluster(1, 2), LOGINS + cluster(1, 2, 3)], ids=["logins", "route"])
def test_a_reload_of_all_servers_expels_who_is_not_listed(hosts, before):
    for number in (1, 2, 3):
        hosts.start(number, before)
    hosts.await_mesh(1, 2, 3)
    hosts.servers[1].reload(LOGINS + cluster(1, 2))
    assert hosts.admits(3, 1)  # the other server still vouches for it
    hosts.servers[2].reload(LOGINS + cluster(1, 2))
    hosts.await_mesh(1, 2)
    assert not hosts.admits(3, 1) and not hosts.admits(3, 2)
    assert hosts.peers(3) == set()
    hosts.await_delivery(1, 2)


def test_an_upgrade_notices_a_file_that_would_refuse_a_connected_server(hosts):
    seed = hosts.start(1, NO_LOGINS + cluster())
    hosts.start(2, NO_LOGINS + cluster(1))
    hosts.await_mesh(1, 2)
    seed.configure(LOGINS + cluster())
    result = hosts.upgrade(1)
    assert result.returncode != 0 and f"unlisted server at {address(2)}" in result.stderr
    seed.configure(LOGINS + cluster(2))
    assert hosts.upgrade(1).returncode == 0
    hosts.await_delivery(1, 2)


# Gateways -----------------------------------------------------------------------------------------

def test_gateways_admit_the_members_and_clusters_that_a_listed_server_announces(hosts):
    hosts.start(1, LOGINS + gateway("east", west=[2], north=[4]))
    for number in (2, 3):
        hosts.start(number, LOGINS + cluster(2, 3, name="west") + gateway("west", east=[1]))
    hosts.start(4, LOGINS + gateway("north", east=[1]))
    hosts.start(5, LOGINS + gateway("west", east=[1]))
    hosts.await_inbound(4, 1, 2, 3)
    hosts.await_delivery(3, 1)
    hosts.await_delivery(4, 3)
    for number in (1, 5):
        hosts.await_log(number, refusal(5))
        hosts.await_log(number, "Give all servers a login in gateway.authorization")
    with hosts.dial(5, 1, GATEWAY_PORT):  # a stranger that waits is no obstacle
        assert hosts.upgrade(1).returncode == 0
    hosts.await_inbound(1, 2, 3, 4)
    assert hosts.admits(3, 1, GATEWAY_PORT) and not hosts.admits(5, 1, GATEWAY_PORT)


def test_a_reload_that_adds_logins_expels_an_unlisted_cluster(hosts):
    east = hosts.start(1, NO_LOGINS + gateway("east", west=[2]))
    hosts.start(2, NO_LOGINS + gateway("west", "reject_unknown_cluster: true", east=[1]))
    hosts.start(3, NO_LOGINS + gateway("other", east=[1]))
    hosts.await_delivery(1, 3)
    east.reload(LOGINS + gateway("east", west=[2]))
    hosts.await_log(3, refusal(3))
    hosts.await_inbound(1, 2)
    hosts.await_inbound(3)
    hosts.await_delivery(1, 2)


def test_a_reload_that_adds_logins_forgets_an_unlisted_cluster_that_is_away(hosts):
    east = hosts.start(1, NO_LOGINS + gateway("east"))
    other = hosts.start(3, NO_LOGINS + gateway("other", east=[1]))
    hosts.await_delivery(1, 3)
    other.kill()
    hosts.await_inbound(1)
    east.reload(LOGINS + gateway("east"))
    assert not hosts.admits(3, 1, GATEWAY_PORT)


# Others -------------------------------------------------------------------------------------------

def test_a_leaf_port_without_users_asks_for_those_of_clients(hosts):
    hosts.start(1, LOGINS + "leafnodes {port: 7422}")
    for number, login in ((2, ""), (3, "app:pw@")):
        hosts.start(number, LOGINS + f'leafnodes {{remotes: [{{url: "nats://{login}{address(1)}", account: APP}}]}}')
    hosts.await_log(2, "Authorization Violation")
    hosts.await_delivery(1, 3)
    assert [leaf["name"] for leaf in hosts.json(1, "/leafz")["leafs"]] == ["s3"]


@pytest.mark.parametrize(("config", "block"), [
    (LOGINS + cluster(), "cluster"), (LOGINS + cluster(1), "cluster"), (LOGINS + gateway("c", c=[1]), "gateway"),
    (LOGINS + cluster(1, 2) + gateway("c", d=[3]), None), (cluster() + gateway("c"), None),
    (LOGINS + cluster(more=LOGIN), None), (LOGINS + cluster(more=OPEN) + gateway("c", OPEN), None),
    (LOGINS + cluster(more="host: 127.0.0.1"), None)], ids=range(8))
def test_the_check_of_a_file_warns_of_a_seed(server_command, tmp_path, config, block):
    (tmp_path / "conf").write_text(config)
    result = subprocess.run([*server_command, "-t", "-c", tmp_path / "conf"], capture_output=True, text=True,
                            check=True)
    assert (f"a login in {block}.authorization" in result.stderr) if block else "clients need" not in result.stderr


@pytest.mark.reference
def test_nats_server_joins_if_it_is_listed_or_announced_and_else_logs_the_cure(hosts, reference_command):
    hosts.start(1, LOGINS + cluster(2) + gateway("c"))
    hosts.start(2, LOGINS + cluster(1) + gateway("c"), reference_command[0], is_martlet=False)
    hosts.await_mesh(1, 2)
    for number, config in ((3, cluster(2) + gateway("c")), (4, cluster(1)), (5, gateway("d", c=[1]))):
        hosts.start(number, LOGINS + config, reference_command[0], is_martlet=False)
    hosts.await_delivery(1, 3)
    assert hosts.admits(3, 1)
    for number, block in ((4, "cluster"), (5, "gateway")):
        hosts.await_log(number, refusal(number))
        hosts.await_log(number, f"{block}.allow_unlisted: true to admit anybody")
    hosts.await_mesh(1, 2, 3)
