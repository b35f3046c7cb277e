#!/usr/bin/env python3
"""Clients and servers that ask for much with few bytes; others beside them must not notice.

  neighbours.py --server "build/martlet-server"
  neighbours.py --server "build/martlet-server" --beside nats-server --table docs/neighbours.md

Each case has a server of its own, and a witness that sends 1,000 small messages a second. The second command writes
what the witness waited for, and the memory that it took, on both servers.
"""
import re
import shlex
import sys

import harness
import hostile_stage
from hostile_stage import MIB
from neighbour_clients import CASES
from neighbour_strangers import QUESTIONS, ROUTES
from neighbour_witness import Witness

WAIT_SECONDS_MAX = 0.1  # on a quiet machine it is below 0.02


class Stage(hostile_stage.Stage):
    """For each case one server with all its ports, and one witness."""

    WAIT_FOR = "message"

    def __init__(self, args, tally):
        super().__init__(args, tally)
        self.figures = {}  # by case: text of the cells

    def run(self, name, attack, growth_mib, options=None):
        self.name = name
        self.case(name, attack, growth_mib, **(options or {}))

    def perform(self, attack, bound, extra=()):
        port = harness.free_port()
        flags = ["-m", "-1", "--cluster", f"nats://127.0.0.1:{port}", "--cluster_name", "C1", *extra]
        with harness.Server(self.args.server, extra=flags) as server:
            server.route_port = port
            witness = Witness(server.port)
            before = server.rss()
            try:
                return self.attacked(lambda server: long_turns(server, attack(server)), [server], [witness], bound)
            finally:
                self.figures[self.name] = f"{witness.worst * 1e3:.0f} ms | {(server.peak_rss() - before) / MIB:.0f} MiB"


def long_turns(server, remark):
    """What the server itself has noticed, for the line of the case."""
    told = server.json("/varz").get("martlet", {}).get("long_turns")
    if not told:
        return remark
    longest = server.json("/varz")["martlet"]["longest_turn"] / 1e6
    return f"turns up to {longest:.0f} ms: " + ", ".join(f"{count} {labour}" for labour, count in told.items())


def write_table(path, ours, theirs):
    """In the place of the table that is there."""
    rows = ["| Neighbour | Others wait: Martlet | Memory | nats-server | Memory |", "|---|---|---|---|---|"]
    rows += [f"| {name} | {ours[name]} | {theirs.get(name, 'failed | ')} |" for name in ours]
    with open(path, encoding="utf-8") as file:
        text = file.read()
    with open(path, "w", encoding="utf-8") as file:
        file.write(re.sub(r"(?m)(^\|.*\n)+", lambda _: "\n".join(rows) + "\n", text, count=1))


def main():
    def add(parser):
        parser.add_argument("--reference", action="store_true", help="skip the bounds that the reference exceeds")
        parser.add_argument("--beside", help="command of another server, which gets the same")
        parser.add_argument("--table", help="a document whose first table is to tell what was measured")
        hostile_stage.add_judge(parser)

    args = harness.arguments(__doc__.splitlines()[0], add)
    hostile_stage.judge(args)
    Witness.wait_seconds_max = WAIT_SECONDS_MAX
    tally = harness.Tally(args.only)
    stages = [Stage(args, tally)]
    if args.beside:
        other = type(args)(**{**vars(args), "server": shlex.split(args.beside), "reference": True})
        stages.append(Stage(other, harness.Tally(args.only)))
    for case in CASES + ROUTES + QUESTIONS:
        for stage in stages:
            stage.run(*case)
    if args.table:
        write_table(args.table, *(stage.figures for stage in stages))
    return tally.finish()


if __name__ == "__main__":
    sys.exit(main())
