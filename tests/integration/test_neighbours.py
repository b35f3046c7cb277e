"""Clients and servers that ask for much with few bytes; others beside them must not notice.

Each case has a server of its own, and a witness that sends 1,000 small messages a second.
`--neighbours-table FILE` writes what the witness waited for, and the memory that it took, on this
server and on nats-server.
"""
import contextlib
import re

import pytest

import harness
import hostile_stage
from neighbour_clients import CASES
from neighbour_strangers import QUESTIONS, ROUTES
from neighbour_witness import Witness

pytestmark = pytest.mark.timing


class Stage(hostile_stage.Stage):
    """For each case one server with all its ports, and one witness."""

    def __init__(self, config):
        super().__init__(config, timed=True)
        self.figures = {}  # by case: text of the cells

    @contextlib.contextmanager
    def set_up(self, extra=()):
        port = harness.free_port()
        flags = ["-m", "-1", "--cluster", f"nats://127.0.0.1:{port}", "--cluster_name", "C1", *extra]
        with harness.Server(self.command, extra=flags) as server:
            server.route_port = port
            yield [server], [Witness(server.port)]

    def run(self, case):
        with self.watched(case.name, case.growth_mib, case.ours_only, **case.setting) as (server,):
            remark = case.attack(server)
            print(long_turns(server) or remark or "no long turns")

    def report(self, name, wait_seconds, growth_mib):
        super().report(name, wait_seconds, growth_mib)
        self.figures[name] = f"{wait_seconds * 1e3:.0f} ms | {growth_mib:.0f} MiB"


def long_turns(server):
    """What the server itself has noticed, if anything."""
    own = server.json("/varz").get("martlet", {})
    if not own.get("long_turns"):
        return None
    counts = ", ".join(f"{count} {labour}" for labour, count in own["long_turns"].items())
    return f"turns up to {own['longest_turn'] / 1e6:.0f} ms: {counts}"


def write_table(path, ours, theirs):
    """In the place of the table that is there."""
    rows = ["| Neighbour | Others wait: Martlet | Memory | nats-server | Memory |", "|---|---|---|---|---|"]
    rows += [f"| {name} | {ours[name]} | {theirs.get(name, 'failed | ')} |" for name in ours]
    with open(path, encoding="utf-8") as file:
        text = file.read()
    with open(path, "w", encoding="utf-8") as file:
        file.write(re.sub(r"(?m)(^\|.*\n)+", lambda _: "\n".join(rows) + "\n", text, count=1))


@pytest.fixture(scope="module")
def stage(pytestconfig):
    return Stage(pytestconfig)


@pytest.fixture(scope="module")
def beside(pytestconfig, stage):
    """The stage of nats-server if the table is to be written, else None."""
    path = pytestconfig.getoption("neighbours_table")
    if not path:
        yield None
        return
    theirs = Stage(pytestconfig)
    theirs.command = [harness.reference_server() or pytest.fail("no nats-server: run tools/install-interop")]
    yield theirs
    write_table(path, stage.figures, theirs.figures)


@pytest.mark.parametrize("case", CASES + ROUTES + QUESTIONS, ids=str)
def test_others_do_not_notice(stage, beside, case):
    if beside:
        try:
            beside.run(case)
        except (AssertionError, EOFError, OSError) as why:  # it is measured, not judged
            print(f"nats-server: {why}")
    stage.run(case)
