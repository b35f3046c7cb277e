#!/usr/bin/env python3
"""Builds and runs the tests, and closes with one block that counts them all.

  tools/test                five minutes with tests of each part of the product (tools/short_tests.txt)
  tools/test ci             the tests of what has changed, a part of the slow suites, one of releases, one sanitizer
  tools/test all            every stage but long, whole and --strict; run it before a release
  tools/test NAME...        a stage or a suite, whole; a suite alone runs in the release stage
  tools/test --quick        before a commit: unit, structure, transcripts, clang-tidy over what changed

Stages:  release   optimized build; its suites are unit, structure, transcripts, fuzz, fuzzing, integration
         asan      address and undefined behaviour sanitizers: the same without structure and most of martlet
         tsan      thread sanitizer: what has threads of that
         interop   real clients and tools against the release build, and beside nats-server
         releases  builds an earlier commit, then upgrades from it and downgrades to it under load
         timing    what judges time: latency, rates, stalls; last, when no other stage runs
         long      faults by the hundred, whole upgrades; takes hours

Half of the seeds of random tests follow MARTLET_SEED, which is by default taken from the commit's hash.

A program has five minutes; then the stacks of its processes are printed and it fails. A failed program runs once
more only if each failure was a timeout during a measured pause of the machine.

The last line is `N passed, N failed, N skipped`; the exit status is 1 when something failed or nothing ran.
"""
import argparse
import dataclasses
import math
import os
import re
import shlex
import subprocess
import sys
import time
from collections.abc import Sequence

import checkout
import test_programs
import test_rotation
from deadline import exit_on_signals
from test_builds import ROOT, STAGES, SUITES, Stage, run, start_builds, with_deadline
from test_results import Cost, Result, close
from test_rotation import Rotation
from test_stages import run_stage

# Suites of the release build that are stages of their own.
BESIDE_RELEASE = ("interop", "releases")
AT_THE_END = ("timing", "long")
STAGE_NAMES = (*(stage.name for stage in STAGES), *BESIDE_RELEASE, *AT_THE_END)
QUICK_SUITES = ("unit", "structure", "transcripts")
JOBS = min(2 * len(os.sched_getaffinity(0)), test_programs.JOBS_MAX)
MINUTES_PER_STAGE = 45
MINUTES_FOR_LONG = 48 * 60


def arguments() -> argparse.Namespace:
    parser = argparse.ArgumentParser(prog="tools/test", description=__doc__,
                                     formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("names", nargs="*", metavar="name", help="stages and suites")
    parser.add_argument("--suite", action="append", default=[], help="the same as a name")
    parser.add_argument("--only", metavar="PATTERN", default="", help="only the programs whose names match")
    parser.add_argument("--quick", action="store_true", help="see above")
    parser.add_argument("--rotation", metavar="N",
                        help=f"0 to {test_rotation.COUNT - 1}; default: MARTLET_ROTATION, or by the commit's hash")
    parser.add_argument("--against", metavar="COMMIT", help="for releases; default: the last of tools/releases.txt")
    parser.add_argument("--deadline", type=float, metavar="MINUTES",
                        help=f"of the whole run; default: {MINUTES_PER_STAGE} for each stage")
    parser.add_argument("--jobs", type=int, default=JOBS,
                        help="programs side by side, and more while CPUs are idle; default: %(default)s")
    parser.add_argument("--werror", action="store_true", help="compiler warnings are errors")
    parser.add_argument("--one-by-one", action="store_true", help="build each stage in its turn, not beside tests")
    parser.add_argument("--strict", action="store_true",
                        help="a skipped program, a client that is not installed, or an empty suite is a failure")
    options = parser.parse_args()
    names = set(options.names + options.suite)
    known = ("all", "ci", *STAGE_NAMES, *SUITES)
    if unknown := names.difference(known):
        parser.error(f"unknown name: {' '.join(sorted(unknown))}; there are {' '.join(known)}")
    if options.jobs < 1:
        parser.error("--jobs must be 1 or more")
    try:
        re.compile(options.only)
    except re.error as why:
        parser.error(f"--only: {why}")
    options.seed = checkout.seed()
    if options.rotation or "ci" in names or not (names or options.only):
        changed = checkout.submission() if "ci" in names else []
        both_backends = any(name.startswith("src/io/") for name in changed)
        options.rotation = Rotation(checkout.rotation_number(options.rotation), both_backends, is_short=not names,
                                    seed=options.seed, changed=changed)
    if "ci" in names:
        names |= {"release", "interop", "releases", "timing", options.rotation.sanitizer}
    if options.only and not names and not options.quick:
        names |= {"release", "interop", "timing"}
    if "all" in names:
        names |= set(STAGE_NAMES) - {"long"}
        options.strict = True
    options.suites = [name for name in SUITES if name in names or options.quick and name in QUICK_SUITES]
    if names.isdisjoint(STAGE_NAMES) or options.suites and names.isdisjoint(stage.name for stage in STAGES):
        names.add("release")
    options.stages = [name for name in STAGE_NAMES if name in names]
    if options.against and "releases" not in names:
        parser.error("--against needs the stage releases")
    if options.deadline is None:
        options.deadline = MINUTES_FOR_LONG if "long" in names else MINUTES_PER_STAGE * len(options.stages)
    if not 0 < options.deadline < math.inf:
        parser.error("--deadline must be a positive number of minutes")
    options.end = time.monotonic() + 60 * options.deadline
    return options


def describe_run(options: argparse.Namespace) -> str:
    command = shlex.join([f"MARTLET_SEED={options.seed}", "tools/test", *sys.argv[1:]])
    if rotation := options.rotation:
        choice = f"{' and '.join(rotation.backends)}; {', '.join(options.stages)}"
        base = f"MARTLET_BASE={checkout.submission_base()} " if "ci" in options.names else ""
        command = f"{base}MARTLET_ROTATION={rotation.number} {command}  # {choice}"
    return "To repeat: " + command


def build_earlier_release(options: argparse.Namespace) -> Result:
    result = Result("earlier release")
    command = ["tools/build-release", *([options.against] if options.against else [])]
    done = subprocess.run(with_deadline(command, options.end), cwd=ROOT, stdout=subprocess.PIPE, text=True, check=False)
    print(done.stdout, end="", flush=True)
    if done.returncode:
        result.fail(" ".join(command) + " failed")
    else:
        os.environ["MARTLET_OTHER_SERVER"] = done.stdout.strip()
    return result


def run_suites(stage: Stage, suites: Sequence[str], options: argparse.Namespace, cost: Cost) -> list[Result]:
    programs = [one for one in test_programs.load(os.path.join(ROOT, stage.directory)) if one.suite in suites]
    results = []
    for suite in sorted(set(suites) - {one.suite for one in programs}) if options.strict else ():
        results.append(Result(f"{stage.name} {suite}"))
        results[-1].fail("the suite is empty")
    if options.rotation:
        programs = options.rotation.select(programs, sanitized=stage.name != "release")
    programs = [dataclasses.replace(one, environment={"MARTLET_SEED": str(options.seed), **one.environment},
                                    may_skip=not options.strict)
                for one in programs if re.search(options.only, one.name)]
    print(f"\n{cost.label}: {len(programs)} programs", flush=True)
    with cost.clock():
        return results + run_stage(stage, programs, options.end, options.jobs, cost)


def tidy_changes(end: float) -> Result:
    """clang-tidy over the sources that differ from the last commit."""
    changed = checkout.changed_since("HEAD", "*.cpp") or []
    result = Result("clang-tidy")
    if changed and run(with_deadline(["tools/tidy", *changed], end), Cost("clang-tidy")):
        result.fail("clang-tidy has something to say")
    else:
        result.passed = len(changed)
    return result


def main() -> int:
    options = arguments()
    exit_on_signals()
    if options.strict:
        os.environ["MARTLET_STRICT"] = "1"
    print(describe_run(options), flush=True)
    results, costs = [], []
    if "releases" in options.stages:
        results.append(build_earlier_release(options))
        if results[0].failed and options.stages == ["releases"]:
            return int(close(results, []))
    release_too = not set(options.stages).isdisjoint(BESIDE_RELEASE + AT_THE_END)
    builds = start_builds([stage for stage in STAGES if stage.name in options.stages
                           or stage.name == "release" and release_too], options)
    for build in builds.values():
        stage = build.stage
        if options.one_by_one:
            build.run()
        built = build.wait()
        results.append(build.result)
        costs.append(build.cost)
        suites = [name for name in stage.suites
                  if stage.name in options.stages and (not options.suites or name in options.suites)]
        if stage.name == "release":
            suites += [name for name in BESIDE_RELEASE if name in options.stages]
        if built and suites:
            costs.append(Cost(stage.name + " tests"))
            results += run_suites(stage, suites, options, costs[-1])
    for name in AT_THE_END:
        if name in options.stages and builds["release"].built:
            costs.append(Cost(name + " tests"))
            results += run_suites(STAGES[0], [name], options, costs[-1])
    if options.quick:
        results.append(tidy_changes(options.end))
    print("\n" + describe_run(options))
    return int(close(results, costs))


if __name__ == "__main__":
    sys.exit(main())
