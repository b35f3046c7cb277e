"""Gives a target mutations of its corpus for a few seconds. MARTLET_SEED chooses them."""
import argparse
import base64
import os
import pathlib
import subprocess
import sys

HERE = pathlib.Path(__file__).resolve().parent
RUNS = 200_000
INPUT_SECONDS = 120  # for a hang, not for a slow machine
DICTIONARIES = {"client_parser": "client", "client_session": "client", "gateway_session": "route", "mesh": "mesh",
                "route_parser": "route"}


def fuzz(name: str, program: pathlib.Path, seconds: int) -> bool:
    finding = program.with_name(name + ".finding")
    finding.unlink(missing_ok=True)
    corpus = HERE / "corpus" / name
    flags = {
        "seed": int(os.environ.get("MARTLET_SEED", "0")) + 1,  # libFuzzer would take the time for 0
        "seed_inputs": ",".join(sorted(map(str, corpus.iterdir()))),
        "keep_seed": 1,  # also those that reach no code with counters
        "len_control": 0,
        "runs": RUNS,
        "max_total_time": seconds,
        "timeout": INPUT_SECONDS,
        "report_slow_units": INPUT_SECONDS,
        "detect_leaks": 0,  # the sanitizer looks once, at the end
        "exact_artifact_path": finding,
        "verbosity": 0,
        "print_final_stats": 1,
    }
    if name in DICTIONARIES:
        flags["dict"] = HERE / f"{DICTIONARIES[name]}.dict"
    status = subprocess.call([program, *(f"-{flag}={value}" for flag, value in flags.items())])
    if finding.exists():
        # The log may be all that is left of a run.
        print(f"To keep the input:\nbase64 -d >tests/fuzz/corpus/{name}/finding <<END")
        print(base64.encodebytes(finding.read_bytes()).decode() + "END")
    return status == 0


if __name__ == "__main__":
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("name", help="of the target")
    parser.add_argument("program", type=pathlib.Path, help="its NAME_replay")
    parser.add_argument("--seconds", type=int, default=8)
    options = parser.parse_args()
    # libFuzzer's own status for a finding is 77, which would count as a skip.
    sys.exit(0 if fuzz(options.name, options.program.resolve(), options.seconds) else 1)
