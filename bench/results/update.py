#!/usr/bin/env python3
"""Measures Martlet beside nats-server, then rewrites docs/results.md, its chart and the figures in the README.

Takes about 40 minutes, and needs root and an idle machine. plan.py says what is measured.
"""
import argparse
import json
import math
import os
import pathlib
import shlex
import shutil
import subprocess
import sys
import tempfile
import time
from typing import Any

import pages
from plan import COMPARISONS, REPORTS, Comparison, Report

ROOT = pathlib.Path(__file__).resolve().parents[2]


def output_of(command: list[str], folder: pathlib.Path, allowed: tuple[int, ...] = (0,)) -> str:
    done = subprocess.run(command, cwd=folder, capture_output=True, text=True, check=False)
    if done.returncode not in allowed:
        raise ChildProcessError(f"{shlex.join(command)} failed:\n{done.stdout[-3000:]}{done.stderr[-3000:]}")
    return done.stdout.strip()


def prepare(folder: pathlib.Path, build: pathlib.Path) -> None:
    """Gives everything a short name in `folder`, so that the published commands are those that ran."""
    reference = output_of([sys.executable, "-c", "import server_process as s; print(s.reference_server() or '')"],
                          ROOT / "tests")
    if not reference:
        raise FileNotFoundError("nats-server is missing: run tools/install-interop")
    for target in (build / "martlet-server", build / "martlet", build / "bench/floor-relay",
                   build / "bench/work-queue-load", build / "bench/mqtt-load", ROOT / "bench", ROOT / "tests",
                   ROOT / "tools"):
        (folder / target.name).symlink_to(target.resolve(strict=True))
    (folder / "nats-server").symlink_to(reference)
    (folder / "always.conf").write_text('jetstream { store_dir: "store-a", sync_interval: always }\n')
    (folder / "unsynced.conf").write_text('jetstream { store_dir: "store-u", sync_interval: "2m" }\n')
    os.environ["PATH"] = f"{folder}:{os.environ['PATH']}"
    (folder / "mix.conf").write_text(output_of(["martlet", "bench", "mix", "--print-config"], folder))
    output_of(shlex.split("openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:prime256v1 -nodes -keyout key.pem "
                          "-out cert.pem -subj /CN=localhost -addext subjectAltName=IP:127.0.0.1"), folder)


def durations(scale: float) -> str:
    return f"--duration {2000 * scale:.0f}ms --warmup {200 * scale:.0f}ms"


def compare(comparison: Comparison, scale: float, folder: pathlib.Path) -> Any:
    rounds = comparison.rounds if scale >= 1 else 2
    command = ["martlet", "bench", "compare", "--rounds", str(rounds), "--tries", "1", "--json", "-"]
    command += shlex.split(comparison.flags)
    for letter, server in zip("abcd", comparison.servers.values(), strict=False):
        command += [f"-{letter}", server]
    for scenario in comparison.scenarios:
        command += ["--run", scenario.run.format(time=durations(scale), count=math.ceil(scenario.count * scale))]
    return json.loads(output_of(command, folder))


def quote(report: Report, scale: float, folder: pathlib.Path) -> tuple[str, str]:
    step = 10_000 if report.count >= 10_000 else 1  # messages, or rounds
    count = math.ceil(report.count * scale / step) * step
    command = report.command.format(count=count)
    if "--neighbours-table" not in command:
        return command, output_of(shlex.split(command), folder)
    table = folder / "table"
    table.write_text("|\n")
    # A figure that makes this test fail is published as well.
    output = output_of(shlex.split(command), folder, allowed=(0, 1))
    if " ms " not in table.read_text():
        raise ChildProcessError(f"{command} measured nothing:\n{output}")
    return command, table.read_text().strip()


def measure(run: dict[str, Any], build: pathlib.Path, data: pathlib.Path) -> None:
    """Adds the parts that `run` lacks, and saves it after each."""
    with tempfile.TemporaryDirectory(prefix="martlet-results-") as name:
        folder = pathlib.Path(name)
        prepare(folder, build)
        run["file_system"] = output_of(["df", "--output=fstype", "."], folder).split()[-1]
        if run["file_system"] == "tmpfs":
            raise ValueError("a sync costs nothing on tmpfs: set TMPDIR to a directory on a disk")
        parts: list[Comparison | Report] = [*COMPARISONS, *REPORTS]
        for part in (part for part in parts if part.title not in run):
            begin = time.monotonic()
            run[part.title] = (compare(part, run["scale"], folder) if isinstance(part, Comparison)
                               else quote(part, run["scale"], folder))
            data.write_text(json.dumps(run))
            print(f"{part.title}: {time.monotonic() - begin:.0f} s", flush=True)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--build", type=pathlib.Path, default=ROOT / "build", help="a release build of this commit")
    parser.add_argument("--scale", type=float, default=1,
                        help="factor for durations and counts; below 1 it is a trial that writes to BUILD/results")
    parser.add_argument("--resume", action="store_true", help="keep the parts that the last run has finished")
    args = parser.parse_args()
    if args.scale < 0.01:
        parser.error("--scale must be at least 0.01")
    data = args.build / "results.json"
    try:
        run = json.loads(data.read_text()) if args.resume else {
            "scale": args.scale, "commit": output_of(["git", "describe", "--always", "--dirty"], ROOT),
            "command": "bench/results/update.py" + ("" if args.scale == 1 else f" --scale {args.scale:g}")}
        measure(run, args.build, data)
        target = ROOT if run["scale"] >= 1 else args.build / "results"
        if target != ROOT:
            (target / "docs").mkdir(parents=True, exist_ok=True)
            for page in ("README.md", "docs/results.md"):
                shutil.copy(ROOT / page, target / page)
        pages.write(target, run)
    except (OSError, ValueError) as error:
        sys.exit(str(error))
    print(f"Updated the pages in {target}; the raw data is in {data}")


if __name__ == "__main__":
    main()
