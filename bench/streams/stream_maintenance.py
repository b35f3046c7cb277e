#!/usr/bin/env python3
"""What upgrades, starts, changes of leader and housekeeping cost a large stream, beside nats-server.

    bench/streams/stream_maintenance.py [--server PROGRAM]... [--no-reference] [--only CASE]... [--size N] [--tls]

Each measurement has fresh servers with stores in TMPDIR, and the programs take turns. A cell is the median of the
rounds. A pause is the longest wait of a publisher that sends one acknowledged message at a time, and repeats it after
0.25 s without an answer. CPU times include one second after the event, with that publisher's messages.
"""
import argparse
import contextlib
import os
import subprocess
import sys
from collections.abc import Callable, Iterator
from typing import NamedTuple

import maintenance_cases as cases
from maintenance_data import BATCH
from stream_cluster import TESTS, cluster

# isort: split
from driver import Figures, print_header, print_medians, run_rounds

from server_process import Server, reference_server


class Case(NamedTuple):
    measure: Callable[[list[Server], int], cases.Figures]
    size: int
    replicas: int = 1
    upgrades: bool = False


CASES = {
    "upgrade": Case(cases.upgrade, 50_000_000, upgrades=True),
    "upgrade-ids": Case(cases.upgrade_ids, 2_000_000, upgrades=True),
    "keys-start": Case(cases.keys_start, 5_000_000),
    "step-down": Case(cases.step_down, 500_000, replicas=3),
    "rolling": Case(cases.rolling, 10_000, replicas=3),
    "overwrites": Case(cases.overwrites, 150_000, replicas=3),
    "housekeeping": Case(cases.housekeeping, 5_000_000),
    "ttl-start": Case(cases.ttl_start, 2_000_000),
    "ttl-step-down": Case(cases.ttl_step_down, 2_000_000, replicas=3),
}


def tls_block() -> str:
    sys.path.append(os.path.join(TESTS, "integration", "tls"))
    from tls_pki import Cert, authority, pair, trusting  # needs Python's cryptography
    issuer = authority()
    return f"tls {{{pair(Cert(issuer))}, {trusting(issuer)}}}"


def can_upgrade(program: str) -> bool:
    return "upgrade" in subprocess.run([program, "--help"], capture_output=True, text=True, check=False).stdout


@contextlib.contextmanager
def deploy(program: str, replicas: int, route_keys: str) -> Iterator[list[Server]]:
    if replicas == 1:
        with Server([program], ["-js", "-sd", "{dir}/js"]) as server:
            yield [server]
    else:
        with cluster([program], top='http: "127.0.0.1:-1"', route_keys=route_keys) as servers:
            yield servers


def compare(case: Case, programs: list[str], rounds: int, route_keys: str) -> list[list[Figures]]:
    def measure(program: str) -> Figures:
        if case.upgrades and not can_upgrade(program):
            return {}
        with deploy(program, case.replicas, route_keys) as servers:
            return dict(case.measure(servers, case.size))
    return run_rounds(programs, rounds, measure)


def main() -> None:
    listing = [f"  {name:14} R{case.replicas}, N = {case.size:<11,}{case.measure.__doc__}"
               for name, case in CASES.items()]
    parser = argparse.ArgumentParser(description=__doc__, epilog="\n".join(["cases:", *listing]),
                                     formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--server", action="append", help="default: build/martlet-server")
    parser.add_argument("--no-reference", action="store_true")
    parser.add_argument("--only", action="append", choices=CASES, metavar="CASE")
    parser.add_argument("--size", type=int, metavar="N", help=f"a multiple of {BATCH}")
    parser.add_argument("--rounds", type=int, default=3)
    parser.add_argument("--tls", action="store_true", help="between the servers of a cluster")
    args = parser.parse_args()
    if args.size is not None and (args.size < BATCH or args.size % BATCH):
        parser.error(f"--size must be a positive multiple of {BATCH}")
    if not args.no_reference and not reference_server():
        sys.exit("nats-server is not built; run tools/install-interop")
    own = args.server or ["build/martlet-server"]
    programs = own if args.no_reference else [*own, reference_server()]
    route_keys = tls_block() if args.tls else ""
    print_header("Case", "N", "", *(program if program in own else "nats-server" for program in programs))
    for name in args.only or CASES:
        case = CASES[name]._replace(size=args.size or CASES[name].size)
        print_medians(compare(case, programs, args.rounds, route_keys), name, f"{case.size:,}")


if __name__ == "__main__":
    main()
