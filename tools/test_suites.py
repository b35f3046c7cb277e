#!/usr/bin/env python3
"""Builds and runs the tests, and closes with one block that counts them all.

  tools/test                the optimized build: unit, structure, transcripts, fuzz, integration
  tools/test NAME...        a stage or a suite; a suite alone runs in the release stage
  tools/test --quick        before a commit: unit, structure, transcripts, clang-tidy over what changed
  tools/test all            every stage, as CI does
  tools/test long           by hand, and takes hours: faults by the hundred, whole upgrades

Stages:  release  optimized build: unit, structure, transcripts, fuzz, integration
         asan     address and undefined behaviour sanitizers: the same without structure and martlet
         tsan     thread sanitizer: what has threads of that
         interop  real clients and tools against the release build, on both backends; and what it
                  says beside what nats-server says
         timing   what judges time: latency, rates, stalls; last, when no other stage runs

A stage is built while the tests of the one before run, at the lowest priority, so that they do not
notice; --one-by-one does without, for measurements.

A program that works with real processes, sockets and clocks and fails is run again, alone, at most twice,
but not after a crash, a sanitizer's report, or a message that was lost, doubled, reordered or wrong. If it
passes then, it counts as passed and is listed under "needed another try".

The last line is `N passed, N failed, N skipped`; the exit status is 1 when something failed or nothing ran.
"""
import argparse
import collections
import glob
import json
import os
import re
import shutil
import subprocess
import sys

from test_builds import ROOT, STAGES, SUITES, capture, run, start_builds
from test_results import Cost, Result, close
from test_retries import TRIES, deserves_another, first_words

PROJECT = "martlet"
STAGE_NAMES = tuple(stage.name for stage in STAGES) + ("interop", "timing", "long")
RELEASE_BUILD = ("release", "interop", "timing", "long")  # stages that need it
QUICK_SUITES = ("unit", "structure", "transcripts")
REQUIRED = ("unit", "structure", "integration", "transcripts", "interop", "timing")  # empty ones fail with --strict
# Most programs wait for sockets and timers most of the time. Each starts several servers, hence the bound.
PROGRAMS_AT_ONCE = min(4 * len(os.sched_getaffinity(0)), 12)


def tests_of(stage, suites):
    """The stage's tests of these suites: (suite, name) to meson's description."""
    found = {}
    for test in json.loads(capture(["meson", "introspect", stage.directory, "--tests"])):
        for suite in test["suite"]:
            project, _, name = suite.partition(":")
            if project == PROJECT and name in suites:
                found[(name, test["name"])] = test
    return found


def report_path(stage, test):
    """Where meson lets a GoogleTest program write its XML."""
    return os.path.join(test.get("workdir") or os.path.join(ROOT, stage.directory),
                        test["name"] + ".xml")


def run_meson_tests(stage, suites, results, cost):
    """Runs the programs of these suites side by side; what is told of each suite goes into `results`."""
    tests = tests_of(stage, suites)
    reports = os.path.join(ROOT, stage.directory, "sanitizer-reports")
    shutil.rmtree(reports, ignore_errors=True)
    os.makedirs(reports)
    present = collections.Counter(suite for suite, _ in tests)
    print("".join("\n%s %s: %d programs" % (stage.name, *item) for item in present.items()), flush=True)
    selection = ["--suite=%s:%s" % (PROJECT, suite) for suite in present]
    records = run_programs(stage, selection, tests, reports, cost) if present else {}
    by_suite = {}
    for suite in suites:
        result = by_suite[suite] = Result("%s %s" % (stage.name, suite))
        results.append(result)
        own = {name: test for (of, name), test in tests.items() if of == suite}
        if not own:
            continue
        for name, test in own.items():
            record = records.get((suite, name))
            if record:
                record = try_again(stage, suite, test, record, result, reports, cost)
                result.seconds = (result.seconds or 0) + record["duration"]
                result.slowest.append((record["duration"], "%s %s" % (stage.name, name)))
            count(result, stage, test, record)
        print("%s %s: %d passed, %d failed, %d skipped, %.0f s"
              % (stage.name, suite, result.passed, result.failed, result.skipped, result.seconds or 0),
              flush=True)
    if stage.environment:
        results.append(sanitizer_result(stage, reports))
    return by_suite


def run_programs(stage, selection, tests, reports, cost):
    """Runs what meson selects of `tests`; its record of each, by suite and name."""
    for test in tests.values():
        if test["protocol"] == "gtest" and os.path.exists(report_path(stage, test)):
            os.remove(report_path(stage, test))  # a crash must not leave an old report behind
    log = os.path.join(ROOT, stage.directory, "meson-logs", "testlog.json")
    if os.path.exists(log):
        os.remove(log)
    command = ["meson", "test", "-C", stage.directory, "--no-rebuild", "--print-errorlogs",
               "--timeout-multiplier", str(stage.slowness), "--num-processes", str(PROGRAMS_AT_ONCE), *selection]
    run(without_address_randomization(stage) + command, cost, env=environment(stage, reports))
    return read_log(log)


def try_again(stage, suite, test, record, result, reports, cost):
    """The record that counts of a program that ran: the first one, unless a later try passed."""
    first = record
    for _ in range(TRIES - 1):
        output = (record.get("stdout") or "") + (record.get("stderr") or "")
        # Meson ends what takes too long by a signal: that is no crash.
        status = 0 if record["result"] == "TIMEOUT" else record["returncode"]
        if record["result"] not in ("FAIL", "ERROR", "TIMEOUT") or os.listdir(reports) or \
                not deserves_another(suite, status, output):
            return record
        print("\nonce more, alone: %s" % test["name"], flush=True)
        # With the suite, for some suites run only when they are named.
        selection = ["--suite", "%s:%s" % (PROJECT, suite), test["name"]]
        again = run_programs(stage, selection, {test["name"]: test}, reports, cost)
        record = again.get((suite, test["name"]), record)
        if record["result"] in ("OK", "SKIP"):
            said = (first.get("stdout") or "") + (first.get("stderr") or "")
            result.retried.append("%s: %s" % (test["name"], first_words(said)))
            return record
    return record


def environment(stage, reports):
    """The sanitizers write reports to files, so that those of a server under test are seen too."""
    # Meson would have glibc fill what is allocated and freed. Servers in unit tests have megabytes of rings, so
    # that it took most of their time; what it finds, the address sanitizer finds too.
    environ = dict(os.environ, MALLOC_PERTURB_="0")
    for name, value in stage.environment.items():
        path = os.path.join(reports, name.split("_")[0].lower())
        environ[name] = "%s:log_path=%s" % (value, path)
    suppressions = os.path.join(ROOT, "tests", stage.name + ".supp")
    if os.path.exists(suppressions):
        environ[stage.name.upper() + "_OPTIONS"] += ":suppressions=" + suppressions
    return environ


def without_address_randomization(stage):
    """GCC 12's thread sanitizer ends at once where the kernel randomizes many address bits."""
    command = ["setarch", os.uname().machine, "-R"]
    if stage.name != "tsan" or not shutil.which("setarch"):
        return []
    works = subprocess.run(command + ["true"], stderr=subprocess.DEVNULL, check=False)
    return command if works.returncode == 0 else []


def read_log(path):
    """(suite, name) to meson's record of its run."""
    if not os.path.exists(path):
        return {}
    with open(path, encoding="utf-8", errors="replace") as lines:
        records = [json.loads(line) for line in lines if line.strip()]
    return {tuple(record["name"].removeprefix(PROJECT + ":").split(" / ", 1)): record for record in records}


def count(result, stage, test, record):
    """Adds what one test program did to its suite."""
    name = test["name"]
    if record is None:
        result.fail(name + ": did not run")
        return
    outcome = record["result"]
    ok = outcome in ("OK", "EXPECTEDFAIL")
    exit_text = "" if ok else "ended as %s, status %s" % (outcome, record["returncode"])
    if test["protocol"] == "gtest" and os.path.exists(report_path(stage, test)):
        result.add_gtest(name, report_path(stage, test), exit_text)
    elif result.add_output(name, record.get("stdout") or "", ok or outcome == "SKIP"):
        pass
    elif ok:
        result.passed += 1
    elif outcome == "SKIP":
        lines = (record.get("stdout") or "").strip().splitlines()
        result.skip("%s: %s" % (name, lines[-1] if lines else "no reason given"))
    else:
        result.fail("%s: %s" % (name, exit_text))


def sanitizer_result(stage, reports):
    result = Result(stage.name + " reports")
    for path in sorted(glob.glob(os.path.join(reports, "*"))):
        with open(path, encoding="utf-8", errors="replace") as text:
            content = text.read()
        print("--- %s\n%s" % (os.path.relpath(path, ROOT), content[:6000]))
        first = re.search(r"^.*(?:ERROR|WARNING|runtime error|SUMMARY).*$", content, re.MULTILINE)
        result.fail("%s: %s" % (os.path.relpath(path, ROOT), first[0] if first else "a report"))
    return result


def tidy_changes(results):
    """clang-tidy over the sources that differ from the last commit."""
    changed = capture(["git", "diff", "--name-only", "--diff-filter=d", "HEAD", "--", "*.cpp"]).split()
    changed += capture(["git", "ls-files", "--others", "--exclude-standard", "*.cpp"]).split()
    if changed:
        results.append(Result("clang-tidy"))
        if run([os.path.join("tools", "tidy"), *changed], Cost("clang-tidy")):
            results[-1].fail("clang-tidy has something to say")
        else:
            results[-1].passed = len(changed)


def arguments():
    parser = argparse.ArgumentParser(prog="tools/test", description=__doc__,
                                     formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("names", nargs="*", metavar="name", help="stages and suites")
    parser.add_argument("--suite", action="append", default=[], help="the same as a name")
    parser.add_argument("--quick", action="store_true", help="unit, structure, transcripts and clang-tidy over what changed")
    parser.add_argument("--werror", action="store_true", help="compiler warnings are errors")
    parser.add_argument("--one-by-one", action="store_true",
                        help="build each stage when its turn comes, not beside tests")
    parser.add_argument("--strict", action="store_true",
                        help="what is not installed for interop, or an empty suite, is a failure")
    options = parser.parse_args()
    names = options.names + options.suite
    unknown = [name for name in names if name not in STAGE_NAMES + SUITES + ("all",)]
    if unknown:
        parser.error("unknown name: %s; there are all %s"
                     % (" ".join(unknown), " ".join(STAGE_NAMES + SUITES)))
    options.suites = [name for name in SUITES if name in names or options.quick and name in QUICK_SUITES]
    chosen = {name for name in STAGE_NAMES if name in names or "all" in names and name != "long"}
    if not chosen or options.suites and not chosen & {stage.name for stage in STAGES}:
        chosen.add("release")
    options.stages = [name for name in STAGE_NAMES if name in chosen]
    return options


def main():
    options = arguments()
    results, costs = [], []
    if options.strict:
        os.environ["MARTLET_STRICT"] = "1"
    release_too = set(options.stages) & set(RELEASE_BUILD)
    builds = start_builds([stage for stage in STAGES if stage.name in options.stages
                           or stage.name == "release" and release_too], options)
    for stage in STAGES:
        build = builds.get(stage.name)
        if not build:
            continue
        if options.one_by_one:
            build.run()
        built = build.wait()
        results.append(build.result)
        costs.append(build.cost)
        suites = [name for name in stage.suites
                  if stage.name in options.stages and (not options.suites or name in options.suites)]
        if stage.name == "release" and "interop" in options.stages:
            suites.append("interop")
        if built and suites:
            costs.append(run_stage(stage, stage.name, suites, options, results))
    if release_too and builds["release"].built:
        for name in ("timing", "long"):
            if name in options.stages:
                costs.append(run_stage(STAGES[0], name, [name], options, results))
    if options.quick:
        tidy_changes(results)
    return close(results, costs)


def run_stage(stage, label, suites, options, results):
    """Runs these suites of the stage's build; what it took."""
    cost = Cost(label + " tests")
    with cost.clock():
        by_suite = run_meson_tests(stage, suites, results, cost)
    for suite, result in by_suite.items():
        ran = result.passed + result.failed + result.skipped
        if options.strict and suite in REQUIRED and not ran:
            result.fail("the suite is empty")
    return cost


if __name__ == "__main__":
    sys.exit(main())
