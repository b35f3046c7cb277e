#!/usr/bin/env python3
"""Counts what a message of the production mix costs with 1 to 64 shards that run in lockstep; see README.md."""
import argparse
import collections
import dataclasses
import json
import os
import pathlib
import shutil
import subprocess
import sys
import tempfile

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[1]))
from driver import print_header, print_row

COLUMNS = ("instructions", "index_walks", "records", "copies", "wake_ups", "sends", "shared_writes", "fetches",
           "misses")
# Valgrind would count each byte of `rep movsb` as an instruction.
NO_STRING_INSTRUCTIONS = "glibc.cpu.x86_rep_movsb_threshold=0x7fffffff"


@dataclasses.dataclass(frozen=True)
class Load:
    """The numbers are those of one mix."""
    mix_per_shard: bool
    subjects: int = 100_000
    batch: int = 256
    warm_up: int = 20_480
    messages: int = 5_120


@dataclasses.dataclass
class Counts:
    per_message: dict[str, float]
    resident_bytes: int
    fetches: collections.Counter[str]  # by function
    misses: collections.Counter[str]
    messages: int


def install_tool(lockstep: pathlib.Path, directory: pathlib.Path) -> None:
    """Valgrind wants a tool in one directory with its own preloaded library."""
    tool = next(path for path in lockstep.parent.glob("sharing-*-linux") if path.is_file())
    preload = f"vgpreload_core-{tool.name.removeprefix('sharing-')}.so"
    prefix = pathlib.Path(shutil.which("valgrind") or "/usr/bin/valgrind").resolve().parents[1]
    (directory / tool.name).symlink_to(tool)
    (directory / preload).symlink_to(next(prefix.glob(f"lib*/valgrind/{preload}")))


def count(lockstep: pathlib.Path, shards: int, load: Load) -> Counts:
    """Raises RuntimeError if a message was lost, repeated or out of order."""
    numbers = (shards, shards if load.mix_per_shard else 1, load.subjects, load.batch,
               max(load.warm_up // load.batch, 1), max(load.messages // load.batch, 1))
    with tempfile.TemporaryDirectory() as directory:
        install_tool(lockstep.resolve(), pathlib.Path(directory))
        log = pathlib.Path(directory, "log")
        done = subprocess.run(["valgrind", "-q", "--tool=sharing", f"--log-file={log}", lockstep, *map(str, numbers)],
                              env={**os.environ, "VALGRIND_LIB": directory, "GLIBC_TUNABLES": NO_STRING_INSTRUCTIONS},
                              capture_output=True, text=True, check=False)
        lines = [line.split(" ", 3) for line in log.read_text().splitlines()] if log.exists() else []
    if done.returncode != 0:
        raise RuntimeError(f"{shards} shards: status {done.returncode}\n{done.stderr}{lines[:20]}")
    totals = json.loads(done.stdout)
    counts = Counts({}, totals["resident_bytes"], collections.Counter(), collections.Counter(), totals["messages"])
    for words in lines:
        if words[0] == "site":
            counts.fetches[words[3]] += int(words[1])
            counts.misses[words[3]] += int(words[2])
        elif words[0] == "totals":
            totals.update(instructions=int(words[1]), shared_writes=int(words[2]))
    totals.update(fetches=counts.fetches.total(), misses=counts.misses.total())
    counts.per_message = {name: total / counts.messages for name, total in totals.items()}
    counts.per_message["copies"] = (totals["record_bytes"] + totals["sent_bytes"]) / totals["received_bytes"]
    return counts


def print_functions(counts: Counts, how_many: int) -> None:
    for kind, functions in (("fetches", counts.fetches), ("misses", counts.misses)):
        for name, total in (+functions).most_common(how_many):
            print(f"    {total / counts.messages:6.2f} {kind} in {name.replace('martlet::', '')[:110]}")


def main() -> int:
    defaults = Load(False)
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("lockstep", type=pathlib.Path, help="build/bench/shards/lockstep")
    parser.add_argument("--shards", type=int, nargs="+", default=[1, 2, 8, 32, 64])
    parser.add_argument("--load", nargs="+", choices=["total", "each"], default=["total", "each"],
                        help="one mix in total, or one for each shard")
    parser.add_argument("--subjects", type=int, default=defaults.subjects)
    parser.add_argument("--batch", type=int, default=defaults.batch, help="messages of a mix that arrive in one step")
    parser.add_argument("--warm-up", type=int, default=defaults.warm_up, help="messages of a mix")
    parser.add_argument("--messages", type=int, default=defaults.messages, help="of a mix, after the warm-up")
    parser.add_argument("--functions", type=int, default=0, help="also list so many with the most fetches and misses")
    args = parser.parse_args()
    if shutil.which("valgrind") is None or not args.lockstep.is_file():
        parser.error(f"valgrind and {args.lockstep} are needed")
    print_header("load", "shards", *(name.replace("_", " ") for name in COLUMNS))
    for kind in args.load:
        load = Load(kind == "each", args.subjects, args.batch, args.warm_up, args.messages)
        for shards in args.shards:
            counts = count(args.lockstep, shards, load)
            cells = (f"{counts.per_message[name]:,.{0 if name == 'instructions' else 2}f}" for name in COLUMNS)
            print_row(kind, shards, *cells)
            print_functions(counts, args.functions)
    return 0


if __name__ == "__main__":
    sys.exit(main())
