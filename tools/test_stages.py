"""Runs the chosen programs of one build, retries what a pause of the machine has failed, and counts the results."""
import dataclasses
import os
import pathlib
import re
import shutil
import subprocess
import sys
from collections.abc import Sequence

from test_builds import ROOT, Stage
from test_programs import SKIPPED, Outcome, Program, Runner
from test_results import Cost, Result
from test_retries import retry_reason

sys.path.append(os.path.join(ROOT, "tests", "integration"))
from stall_watch import COARSE_PERIOD_SECONDS, StallWatch


def run_stage(stage: Stage, programs: Sequence[Program], deadline: float, jobs: int, cost: Cost) -> list[Result]:
    """A result for each suite, and one for the sanitizer."""
    reports = pathlib.Path(ROOT, stage.directory, "sanitizer-reports")
    shutil.rmtree(reports, ignore_errors=True)
    reports.mkdir()
    runner = Runner(reports.with_name("test-logs"), environment(stage, reports), deadline, jobs,
                    without_address_randomization(stage))
    with StallWatch(COARSE_PERIOD_SECONDS) as watch:
        watch.ignore_load()
        outcomes = runner.run_all(programs)
    results = {suite: Result(f"{stage.name} {suite}") for suite in sorted({one.suite for one in programs})}
    for outcome in outcomes:
        program = outcome.program
        cost.processor += outcome.cpu_seconds
        if reason := retry_reason(outcome, watch.noted):
            results[program.suite].retried.append(f"{program.name}: {reason}")
            print(f"\nRetrying {program.name}: {reason}", flush=True)
            [outcome] = dataclasses.replace(runner, logs=runner.logs / "retries").run_all([program])
        count(results[program.suite], outcome)
    return [*results.values(), *([sanitizer_result(stage, reports)] if stage.environment else [])]


def environment(stage: Stage, reports: pathlib.Path) -> dict[str, str]:
    """The sanitizers write reports to files, so that those of a server under test are seen too."""
    # Without cached bytecode, each of a hundred programs would compile the helpers again.
    cache = os.environ.get("PYTHONPYCACHEPREFIX") or str(reports.with_name("pycache"))
    environ = dict(os.environ, PYTHONDONTWRITEBYTECODE="", PYTHONPYCACHEPREFIX=cache)
    for name, value in stage.environment.items():
        environ[name] = f"{value}:log_path={reports / stage.name}"
    suppressions = os.path.join(ROOT, "tests", stage.name + ".supp")
    if os.path.exists(suppressions):
        environ[stage.name.upper() + "_OPTIONS"] += ":suppressions=" + suppressions
    return environ


def without_address_randomization(stage: Stage) -> list[str]:
    """GCC 12's thread sanitizer ends at once where the kernel randomizes many address bits."""
    command = ["setarch", os.uname().machine, "-R"]
    if stage.name != "tsan" or not shutil.which("setarch"):
        return []
    works = subprocess.run([*command, "true"], stderr=subprocess.DEVNULL, check=False)
    return command if works.returncode == 0 else []


def count(result: Result, outcome: Outcome) -> None:
    """Adds what one test program did to its suite."""
    name = outcome.program.name
    result.slowest.append((outcome.seconds, f"{result.label} {name}"))
    if outcome.error:
        result.fail(f"{name}: {outcome.error}")
    elif outcome.gtest_report:
        result.add_gtest(name, outcome.gtest_report, outcome.failure)
    elif result.add_output(name, outcome.output, not outcome.failure):
        pass
    elif outcome.failure:
        result.fail(f"{name}: {outcome.failure}")
    elif outcome.status == SKIPPED:
        result.skip(f"{name}: {outcome.skip_reason}")
    else:
        result.passed += 1


def sanitizer_result(stage: Stage, reports: pathlib.Path) -> Result:
    result = Result(stage.name + " reports")
    for path in sorted(reports.iterdir()):
        content = path.read_text(errors="replace")
        print(f"--- {os.path.relpath(path, ROOT)}\n{content[:6000]}")
        first = re.search(r"^.*(?:ERROR|WARNING|runtime error|SUMMARY).*$", content, re.MULTILINE)
        result.fail(f"{os.path.relpath(path, ROOT)}: {first[0] if first else 'a report'}")
    return result
