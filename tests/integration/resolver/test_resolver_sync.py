"""Resolvers in a cluster. Nobody waits for the interval of a sync, which is a minute."""
import time

import pytest

from harness import wait_for
from realm import UPDATE, Realm, User, admits, await_file, has_file
from server_process import free_port


class Cluster:
    def __init__(self, server):
        self.server, self.realm, self.ports = server, Realm(), []

    def add(self, kind="full", options="", preload=(), rest="", **how):
        routes = ", ".join(f'"nats://127.0.0.1:{port}"' for port in self.ports)
        self.ports.append(free_port())
        rest += f"\ncluster {{name: C, listen: 127.0.0.1:{self.ports[-1]}, routes: [{routes}]}}"
        return self.server(config=self.realm.directory(kind, options, preload, rest), **how)

    def tell_all(self, member, count, subject, body):
        """Waits until `count` members hear the system account, then until they have answered."""
        def all_answer():
            with User(member, self.realm.system) as probe:
                probe.ask("$SYS.REQ.CLAIMS.LIST")
                return probe.rest(0.1)[0].count(b'"server"') == count

        wait_for(all_answer, "the members do not meet")
        system = User(member, self.realm.system)
        system.ask(subject, body)
        return [system.answer() for _ in range(count)]


@pytest.fixture
def cluster(server):
    return Cluster(server)


@pytest.mark.parametrize("kind", ["full", "cache"])
def test_a_member_that_was_down_learns_revocations_and_deletions(cluster, kind):
    realm = cluster.realm
    revoked, deleted, kept = accounts = [realm.account() for _ in range(3)]
    first, second = (cluster.add(options="allow_delete: true", preload=accounts) for _ in range(2))
    third = cluster.add(kind, "allow_delete: true" if kind == "full" else "", accounts)
    clients = [User(member, revoked) for member in (first, second)]
    third.kill()
    cluster.tell_all(first, 2, UPDATE, revoked.revoke())
    cluster.tell_all(first, 2, "$SYS.REQ.CLAIMS.DELETE", realm.deletion(deleted))
    for client in clients:
        assert "Revoked" in client.last_words()
    third.start()
    await_file(third, revoked)
    wait_for(lambda: has_file(third, deleted) is None, "the deletion does not arrive")
    for member in (first, second, third):
        wait_for(lambda member=member: [admits(member, one) for one in (revoked, kept)] == [False, True], "revoked")
        assert has_file(member, deleted) is None
        wait_for(lambda member=member: not admits(member, deleted), "the deleted account is still in use")


@pytest.mark.parametrize(("kind", "seed_was_down"), [("full", True), ("full", False), ("cache", True)])
def test_a_member_that_was_down_admits_no_revoked_user_meanwhile(cluster, kind, seed_was_down):
    """The seed lists no routes, so it has no peer until the other member dials again."""
    account, kept = cluster.realm.account(), cluster.realm.account()
    kinds = [kind, "full"] if seed_was_down else ["full", kind]
    members = [cluster.add(one, preload=[account, kept], rest="authorization {timeout: 0.5}") for one in kinds]
    away, other = members if seed_was_down else reversed(members)
    cluster.tell_all(other, 2, "$SYS.REQ.CLAIMS.LIST", "")
    away.kill()
    cluster.tell_all(other, 1, UPDATE, account.revoke())
    away.start()
    assert not admits(away, account)
    assert admits(away, kept)


def test_a_new_member_admits_no_revoked_user_of_the_system_account(cluster, server):
    realm = cluster.realm
    realm.system.revoke()
    cluster.add()
    rest = f'cluster {{name: C, listen: 127.0.0.1:-1, routes: ["nats://127.0.0.1:{cluster.ports[0]}"]}}'
    assert not admits(server(config=realm.config('{type: full, dir: "{dir}/jwt"}', rest=rest)), realm.system)


def test_a_whole_cluster_starts_again_with_a_member_that_is_behind(cluster):
    account, kept = cluster.realm.account(), cluster.realm.account()
    first, *behind = members = [cluster.add(preload=[account, kept]) for _ in range(3)]
    for member in behind:
        member.kill()
    cluster.tell_all(first, 1, UPDATE, account.revoke())
    first.kill()
    for member in members:
        member.start()
    assert [admits(member, one) for one in (account, kept) for member in reversed(members)] == [False] * 3 + [True] * 3


def test_a_member_whose_peers_are_down_admits_users(cluster):
    account = cluster.realm.account()
    cluster.ports.append(free_port())
    assert admits(cluster.add(preload=[account], rest="authorization {timeout: 0.5}"), account)


def test_a_sync_does_not_undo_a_hard_deletion(cluster):
    realm = cluster.realm
    deleted, marker = sorted((realm.account() for _ in range(2)), key=lambda one: one.name)
    first = cluster.add(options="allow_delete: true, hard_delete: true", preload=[deleted])
    cluster.tell_all(first, 1, "$SYS.REQ.CLAIMS.DELETE", realm.deletion(deleted))
    cluster.add(preload=[deleted, marker])
    await_file(first, marker)
    assert has_file(first, deleted) is None
    assert not admits(first, deleted)


def test_a_hard_deletion_and_a_later_push_reach_a_member_that_was_down(cluster):
    account = cluster.realm.account()
    first, second = (cluster.add(options="allow_delete: true, hard_delete: true", preload=[account]) for _ in range(2))
    token = wait_for(lambda: has_file(first, account), "the preloaded JWT")
    for subject, body, is_admitted in [("$SYS.REQ.CLAIMS.DELETE", cluster.realm.deletion(account), False),
                                       (UPDATE, token, True)]:
        second.kill()
        assert '"code":200' in cluster.tell_all(first, 1, subject, body)[0]
        first.kill()
        first.start()
        second.start()
        wait_for(lambda wanted=is_admitted: (has_file(second, account) is not None) == wanted, "the sync")
        for member in (first, second):
            wait_for(lambda member=member, wanted=is_admitted: admits(member, account) == wanted, "the last request")


def test_a_member_that_was_down_learns_that_an_account_has_expired(cluster):
    account = cluster.realm.account()
    first = cluster.add(preload=[account])
    client = User(first, account)
    account.issue(exp=int(time.time()) - 5)
    cluster.add(preload=[account])
    assert "Account Authentication Expired" in client.last_words()


def test_a_cache_asks_and_keeps_its_limit(cluster):
    realm = cluster.realm
    accounts, unused = [realm.account() for _ in range(3)], realm.account()
    full = cluster.add(preload=[*accounts, unused])
    cache = cluster.add("cache", "limit: 2, ttl: 1s")
    assert any("cache skipped" in answer for answer in cluster.tell_all(full, 2, UPDATE, unused.issue()))
    clients = [User(cache, account) for account in accounts]
    assert [has_file(cache, account) for account in (*accounts[:2], unused)] == [None] * 3
    assert not admits(cache, realm.account())
    wait_for(lambda: has_file(cache, accounts[2]) is None, "the file outlives its time")
    clients[2].ping()
    assert any("updated cache" in answer for answer in cluster.tell_all(full, 2, UPDATE, accounts[0].revoke()))
    assert "Revoked" in clients[0].last_words()


def test_a_new_member_gets_many_accounts(cluster):
    accounts = [cluster.realm.account() for _ in range(400)]
    cluster.add(preload=accounts)
    new = cluster.add()
    for account in accounts:
        await_file(new, account)


def test_sync_with_nats_server_in_both_directions(cluster, reference_command):
    realm = cluster.realm
    ours, theirs, gone_here, gone_there = (realm.account() for _ in range(4))
    options = "allow_delete: true, interval: 200ms"
    martlet = cluster.add(options=options, preload=[ours, gone_here, gone_there])
    cluster.tell_all(martlet, 1, "$SYS.REQ.CLAIMS.DELETE", realm.deletion(gone_here))
    martlet.kill()
    reference = cluster.add(options=options, preload=[theirs, gone_here, gone_there], command=reference_command)
    cluster.tell_all(reference, 1, "$SYS.REQ.CLAIMS.DELETE", realm.deletion(gone_there))
    martlet.start()
    await_file(martlet, theirs)
    await_file(reference, ours)
    for member in (martlet, reference):
        for gone in (gone_here, gone_there):
            wait_for(lambda member=member, gone=gone: has_file(member, gone) is None, "a deletion does not arrive")
    client = User(martlet, theirs)
    cluster.tell_all(reference, 2, UPDATE, theirs.revoke())
    assert "Revoked" in client.last_words()


@pytest.mark.parametrize("cache_is_ours", [True, False])
def test_lookups_between_both_kinds_of_server(cluster, reference_command, server_command, cache_is_ours):
    account = cluster.realm.account()
    full = cluster.add(preload=[account], command=reference_command if cache_is_ours else server_command)
    cache = cluster.add("cache", command=server_command if cache_is_ours else reference_command)
    cluster.tell_all(full, 2, "$SYS.REQ.CLAIMS.LIST", "")
    assert admits(cache, account)
    assert has_file(cache, account) == account.jwt
