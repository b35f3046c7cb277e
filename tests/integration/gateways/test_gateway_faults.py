"""Bad input closes its link, with one line in the log that shows no secret, and does nothing else."""
import contextlib
import re

import pytest

from fences import expect_path, settle
from handshake.link_peers import VIOLATION, Hub
from harness import free_port, wait_for
from played_gateways import LOGIN, PASSWORD, Dialler, complaints, connect_line, info_line
from superclusters import Stage, url

GREETING = connect_line() + info_line()
WRONG_PORT = "attempted to connect to gateway port"
PARSER = "(?i)pars"
# What is sent, the error that comes back (None: any or none), and a pattern for the log.
TO_AN_ACCEPTOR = {
    "wrong password": (connect_line(**{"pass": PASSWORD + "x"}) + info_line(), VIOLATION, "authentication error"),
    "wrong user": (connect_line(user="other") + info_line(), VIOLATION, "authentication error"),
    "no login": (connect_line(user="", **{"pass": ""}) + info_line(), VIOLATION, "authentication error"),
    "INFO first": (info_line() + connect_line(), VIOLATION, "authentication error"),
    "message first": (b"RMSG A guarded 1\r\nx\r\n", VIOLATION, "authentication error"),
    "HTTP": (b"GET / HTTP/1.1\r\n\r\n", None, "."),
    "a client": (connect_line(""), WRONG_PORT, WRONG_PORT),
    "CONNECT without JSON": (connect_line()[:-4] + b"\r\n", None, "."),
    "INFO without JSON": (connect_line() + b"INFO {]\r\n", None, "."),
    "RS+": (GREETING + b"RS+ A foo\r\n", None, r"Received RS\+ from gateway on inbound connection"),
    "RS-": (GREETING + b"RS- A foo\r\n", None, "Received RS- from gateway on inbound connection"),
    "A+": (GREETING + b"A+ A\r\n", None, r"Received A\+ from gateway on inbound connection"),
    "A-": (GREETING + b"A- A\r\n", None, "Received A- from gateway on inbound connection"),
    "garbage": (GREETING + b"\x00\xff\x16\x03 nonsense\r\n", None, PARSER),
    "no size": (GREETING + b"RMSG A guarded x\r\nx\r\n", None, "(?i)pars|size"),
    "more header than message": (GREETING + b"HMSG A guarded 12 2\r\nxx\r\n", None, "(?i)pars|size"),
    "payload too long": (GREETING + b"RMSG A guarded 1\r\nxyz\r\n", None, PARSER),
    "endless line": (GREETING + b"RMSG A " + b"x" * 100_000, None, "(?i)control line"),
}
# nats-server takes these without an error, or shows the password.
ONLY_REFUSED_HERE = {
    "message before INFO": (connect_line() + b"RMSG A guarded 1\r\nx\r\n", None, "."),
    "a client's PUB": (GREETING + b"PUB guarded 1\r\nx\r\n", None, "PUB"),
    "a client's SUB": (GREETING + b"SUB guarded 1\r\n", None, "SUB"),
    "misspelt CONNECT": (GREETING + b"CONECT" + connect_line()[7:], None, PARSER),
}


@pytest.fixture(scope="module")
def world(request):
    with Stage(request) as stage:
        yield stage.supercluster("M-M", gateway=LOGIN, hubs=True)


@pytest.fixture
def east(world, connect):
    """Its links to the other region stay, and nothing of the test reaches a subscriber."""
    (east,), (west,) = world.regions
    links, guard = (east.outbound()["west"]["cid"], west.link_ids()), connect(east).subscribe("guarded")
    yield east
    expect_path(connect(west), guard)
    expect_path(connect(east), connect(west))
    assert (east.outbound()["west"]["cid"], west.link_ids()) == links


def expect_one_line(request, server, port, pattern):
    lines = complaints(server, port)
    assert re.search(pattern, lines[0]), lines
    assert len(lines) == 1 or request.config.option.is_reference, lines
    assert PASSWORD[:7] not in server.log()


@pytest.mark.parametrize("case", TO_AN_ACCEPTOR | ONLY_REFUSED_HERE)
def test_an_acceptor_refuses(request, east, case):
    if case in ONLY_REFUSED_HERE:
        request.getfixturevalue("own")
    data, error, pattern = (TO_AN_ACCEPTOR | ONLY_REFUSED_HERE)[case]
    with Dialler(east) as peer:
        peer.send(data)
        ending = peer.ending()
        assert error in (None, ending)
    expect_one_line(request, east, peer.port, pattern)


def test_a_dialler_refuses_and_dials_again(request, stage, connect):
    cases = {
        "other": (info_line("stranger"),
                  'Connection from "east" rejected, wanted to connect to "other", this is "stranger"',
                  'Failing connection to gateway "other", remote gateway name is "stranger"'),
        "client": (info_line(""), 'Attempt to connect to gateway "client" using wrong port', "using wrong port"),
        "http": (b"HTTP/1.1 400 Bad Request\r\n\r\n", None, PARSER),
        "json": (b"INFO {]\r\n", None, "."),
        "garbage": (info_line("garbage") + b"\x00\xff nonsense\r\n", None, PARSER),
        "short": (info_line("short") + b"RS+ A\r\n", None, PARSER),
        "error": (info_line("error") + b"-ERR 'Authorization Violation'\r\n", None, VIOLATION),
    }
    if not request.config.option.is_reference:
        cases |= {"message": (info_line("message") + b"RMSG A guarded 1\r\nx\r\n", None, "."),
                  "optimistic": (info_line("optimistic", gateway_iom=False), None, "."),
                  "early": (b"RS+ A foo\r\n", None, ".")}
    with contextlib.ExitStack() as stack:
        played = {name: stack.enter_context(contextlib.closing(Hub())) for name in cases}
        west = stage.member("west", gateway=f"{LOGIN}, reject_unknown_cluster: true",
                            gateways={"east": [url(port := free_port())]})
        east = stage.member("east", gateway=LOGIN, gateway_port=port, gateways={"west": [url(west.gateway_port)]} | {
            name: [url(one.port, f"gate:{PASSWORD}")] for name, one in played.items()})
        guard = connect(east).subscribe("guarded")
        settle(connect(west), guard)
        link = east.wait_for_gateways("west").outbound()["west"]["cid"]
        for name, (data, error, pattern) in cases.items():
            print(name)
            call = played[name].accept()
            call.send(data)
            assert error in (None, call.ending())
            expect_one_line(request, east, played[name].port, pattern)
        for one in played.values():
            one.accept()
        expect_path(connect(west), guard)
        assert east.outbound()["west"]["cid"] == link


def test_a_gateway_that_dials_another_kind_of_port_says_so(stage):
    route_port = free_port()
    other = stage.hub(command=stage.program(), cluster=f"cluster {{name: other, listen: 127.0.0.1:{route_port}}}")
    ports = {"clients": other.port, "leaves": other.leaf_port, "routes": route_port}
    east = stage.member("east", gateways={name: [url(port, f"gate:{PASSWORD}")] for name, port in ports.items()})
    for name, port in ports.items():
        assert complaints(east, port)[0] == f'Attempt to connect to gateway "{name}" using wrong port'
    assert (east.outbound(), other.links(), other.peers()) == ({}, [], set())
    assert PASSWORD not in east.log() + other.log()


def test_routes_and_leaf_nodes_that_dial_a_gateway_port_are_refused(stage):
    east = stage.member("east")
    leaf = stage.leaf(east.gateway_port, command=stage.program())
    member = stage.node("member", stage.program(),
                        cluster=f"cluster {{name: east, listen: 127.0.0.1:-1, routes: [{url(east.gateway_port)}]}}")
    leaf.wait_for_log("wrong port")
    east.wait_for_log(WRONG_PORT)
    member.wait_for_log(WRONG_PORT if stage.options.is_reference else "leads to the port for gateways of east1")
    assert "Inbound gateway connection from" not in east.log()
    assert leaf.links() == []


def test_a_dialler_that_does_not_log_in_is_closed(stage):
    east = stage.member("east", gateway=LOGIN.replace("timeout: 30", "timeout: 0.2"))
    with Dialler(east) as peer:
        assert peer.ending() == "Authentication Timeout"
    east.wait_for_log("Authentication Timeout")


def test_silent_links_are_closed(stage):
    with contextlib.closing(Hub()) as mute, contextlib.closing(Hub()) as greets:
        east = stage.member("east", gateway=f'{LOGIN}, ping_interval: "100ms", ping_max: 2'.replace("30", "1"),
                            gateways={"mute": [url(mute.port)], "greets": [url(greets.port)]})
        with Dialler(east) as inbound:
            inbound.send(GREETING)
            outbound = greets.accept()
            outbound.send(info_line("greets"))
            for link in (inbound, outbound, mute.accept()):
                assert link.rest()[1], "the link is still open"
        wait_for(lambda: not east.inbound() and not east.outbound(), "the end of the links")
        assert east.log().count("Stale Connection") >= 2
        mute.accept()
        greets.accept()
