"""Feeds the cluster's port of a server what no honest server sends; its neighbours must not notice.

Every case has a cluster of its own: the victim, an honest server with routes to it, and a stream of
numbered messages between clients of the two. During a case no message may get lost, no honest route may
close, the victim must live, and its memory must stay within the case's bound. --is-reference skips what the
reference server itself does not keep ("ours only").
"""
import resource

import pytest

import hostile_route_connections as connections
import hostile_route_floods as floods
import hostile_route_s2 as s2
from hostile_answers import AnswerTable, check_answer, scene  # noqa: F401
from hostile_route_answers import ANYWAY, FIRST, GREETED, REGISTERED
from hostile_route_stage import Stage
from hostile_stage import SANITIZED, Case
from route_peer import Peer

COMPRESSED = "  compression: s2_fast\n"
AUTHORIZED = "  authorization { user: route, password: secret, timeout: 1 }\n"


def nothing(peer):
    peer.read_info()


CASES = [
    Case("the victim's own id", connections.own_id, 8),
    Case("the honest server's id", connections.friends_id, 8),
    Case("20 errors", connections.errors, 16),
    Case(f"{connections.PASSWORDS} wrong passwords", connections.wrong_passwords, 16, config=AUTHORIZED),
    # Only its bound for memory differs from the next case.
    *([] if SANITIZED else [Case("3000 connections without CONNECT", connections.half_open(3000), 80)]),
    Case("5000 connections without CONNECT", connections.half_open(5000), 120),
    Case("out of file descriptors", connections.out_of_descriptors, 16, limits={resource.RLIMIT_NOFILE: 128}),
    Case("connect and RST x 500", connections.resets, 16),
    Case("half close", connections.half_close, 8),
    Case(f"garbage at first x {connections.GARBAGE}", connections.garbage(nothing), 16),
    Case(f"garbage of a greeted one x {connections.GARBAGE}", connections.garbage(Peer.connect), 16),
    Case(f"garbage of a registered one x {connections.GARBAGE}", connections.garbage(Peer.join), 32),
    Case("endless lines", floods.endless_lines, 8),
    Case("many subjects, three times", floods.interest_flood, 400, ours_only=True),
    Case("300000 invalid subjects, answers unread", floods.invalid_interest_flood, 64, ours_only=True),
    Case(f"{floods.UNKNOWN_ACCOUNTS} unknown accounts", floods.unknown_account_flood, 32),
    Case("3000 changes of what is imported", floods.info_bomb, 128, ours_only=True),
    Case(f"gossip of {floods.RUMOURS} silent servers",
         floods.gossip_flood(lambda n: f"127.{n // 250 % 250}.{n % 250}.9", "silent"), 64, ours_only=True),
    Case(f"gossip of {floods.RUMOURS} refusing servers",
         floods.gossip_flood(lambda n: f"127.{n // 250 % 250}.{n % 250}.9", "refused"), 64, ours_only=True),
    Case(f"gossip of {floods.RUMOURS} servers at the victim's address",
         floods.gossip_flood(lambda n: "127.0.0.1", "self"), 64, ours_only=True),
    Case(f"gossip of {floods.RUMOURS} names",
         floods.gossip_flood(lambda n: f"s{n}.invalid", "refused"), 64, ours_only=True),
    Case("S2: streams that are none", s2.no_streams, 32, config=COMPRESSED),
    Case("S2: a bomb of one message", s2.message_bomb, 160, config=COMPRESSED),
    Case("S2: padding", s2.endless_padding, 16, config=COMPRESSED),
]
WAITING_CASES = [
    Case("1000 false sums of members, twice", floods.false_sums, 8),
    Case("one byte a second x 200", connections.slow_loris, 16),
    Case("300 connections past the time to authenticate", connections.authentication_timeout, 16, config=AUTHORIZED),
    Case("1 GB announced, 3 bytes sent x 50", floods.big_message, 16, ours_only=True),
    Case("S2: bombs", s2.bombs, 32, config=COMPRESSED),
]


@pytest.fixture(scope="module")
def stage(request, timed):
    with Stage(request.config, timed).in_background(request, WAITING_CASES) as stage:
        yield stage


class RouteAnswerTable(AnswerTable):
    """A subclass has begin(peer), which goes as far as its rows want it."""

    def ask(self, victim, data, wanted):
        with Peer(victim) as peer:
            self.begin(peer)
            check_answer(peer, data, wanted, ANYWAY)


class TestFirst(RouteAnswerTable):
    ROWS = FIRST
    begin = staticmethod(nothing)


class TestGreeted(RouteAnswerTable):
    ROWS = GREETED
    begin = staticmethod(Peer.connect)


class TestRegistered(RouteAnswerTable):
    ROWS = REGISTERED
    begin = staticmethod(Peer.join)


@pytest.mark.parametrize("case", CASES, ids=str)
def test_attack(stage, case):
    stage.run(case)


@pytest.mark.parametrize("case", WAITING_CASES, ids=str)
def test_attack_in_background(stage, case):
    stage.begun[case].result()
