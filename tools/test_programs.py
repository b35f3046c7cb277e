"""The test programs that Meson knows, and running them side by side, each with a deadline."""
import concurrent.futures
import dataclasses
import json
import os
import pathlib
import re
import shlex
import subprocess
import threading
import time
from collections.abc import Mapping, Sequence

from deadline import Command

TIMEOUT_SECONDS = 300
LONG_TIMEOUT_FACTOR = 4  # programs of the suite `long` declare a timeout, which is for an idle machine
SKIPPED = 77  # the exit status
SAMPLE_SECONDS = 0.25
IDLE_SHARE = 0.1  # of the CPUs' time; above it another program starts
JOBS_MAX = 16  # each starts several servers
PARTS = 3
HEAVY = "heavy"  # the tag of pytest and GoogleTest programs that run in PARTS parts, to stay far from the timeout
SHOWN_LINES = 150  # of a program that has failed; its log has all


@dataclasses.dataclass(frozen=True)
class Program:
    name: str
    suite: str
    command: Sequence[str] = ()
    environment: Mapping[str, str] = dataclasses.field(default_factory=dict)
    folder: str = "."
    tags: Sequence[str] = ()  # its further suites in meson.build
    timeout: float = TIMEOUT_SECONDS
    priority: int = 0
    is_parallel: bool = True
    is_gtest: bool = False
    may_skip: bool = True
    targets: Sequence[str] = ()  # what ninja has to build for it


@dataclasses.dataclass(frozen=True)
class Outcome:
    program: Program
    status: int = 0
    output: str = ""
    error: str = ""  # why it did not start or was ended
    seconds: float = 0
    cpu_seconds: float = 0
    gtest_report: pathlib.Path | None = None

    @property
    def skip_reason(self) -> str:
        return (self.output.strip() or "no reason given").splitlines()[-1]

    @property
    def failure(self) -> str:
        if self.error or self.status not in (0, SKIPPED):
            return self.error or f"ended with status {self.status}"
        if self.status == SKIPPED and not self.program.may_skip:
            return "may not be skipped: " + self.skip_reason
        return next((line for line in self.output.splitlines() if line.startswith("FATAL ")), "")


def load(build: str) -> list[Program]:
    programs = []
    files = {target["id"]: os.path.relpath(target["filename"][0], build)
             for target in json.loads(subprocess.check_output(["meson", "introspect", build, "--targets"]))}
    for test in json.loads(subprocess.check_output(["meson", "introspect", build, "--tests"])):
        suite, *tags = (name.removeprefix("martlet:") for name in test["suite"])
        programs.append(Program(
            test["name"], suite, test["cmd"], test["env"], test["workdir"] or build, tags,
            test["timeout"] * LONG_TIMEOUT_FACTOR if suite == "long" else TIMEOUT_SECONDS,
            test["priority"], test["is_parallel"], test["protocol"] == "gtest",
            targets=[files[target] for target in test["depends"]]))
    return [part for program in programs for part in split(program)]


def split(program: Program) -> list[Program]:
    if HEAVY not in program.tags:
        return [program]
    parts = []
    for index in range(PARTS):
        name = re.sub(r"(-io_uring|-epoll)?$", rf"-{index + 1}\1", program.name, count=1)
        if program.is_gtest:
            shard = {"GTEST_TOTAL_SHARDS": str(PARTS), "GTEST_SHARD_INDEX": str(index)}
            parts.append(dataclasses.replace(program, name=name, environment={**program.environment, **shard}))
        else:
            command = [*program.command, f"--part={index + 1}/{PARTS}"]
            parts.append(dataclasses.replace(program, name=name, command=command))
    return parts


class IdleMeter:
    def __init__(self) -> None:
        self._idle = self._total = 0
        self._next = 0.0
        self.has_idle_time()

    def has_idle_time(self) -> bool:
        """Whether our CPUs had it since the last sample. False until the next sample is due."""
        if time.monotonic() < self._next:
            return False
        self._next = time.monotonic() + SAMPLE_SECONDS
        names = {f"cpu{number}" for number in os.sched_getaffinity(0)}
        rows = [row for row in map(str.split, pathlib.Path("/proc/stat").read_text().splitlines()) if row[0] in names]
        idle = sum(int(row[4]) for row in rows)
        total = sum(int(ticks) for row in rows for ticks in row[1:9])
        result = idle - self._idle > IDLE_SHARE * (total - self._total)
        self._idle, self._total = idle, total
        return result


@dataclasses.dataclass
class Runner:
    logs: pathlib.Path
    environment: Mapping[str, str]
    deadline: float  # of the whole run, by time.monotonic()
    jobs: int  # so many run side by side, and more while they leave the CPUs idle
    wrapper: Sequence[str] = ()
    _interrupted: threading.Event = dataclasses.field(default_factory=threading.Event)

    def run_all(self, programs: Sequence[Program]) -> list[Outcome]:
        """By priority; those that need the machine for themselves come last."""
        self.logs.mkdir(parents=True, exist_ok=True)
        waiting = sorted(programs, key=lambda program: (not program.is_parallel, -program.priority))
        running: set[concurrent.futures.Future[Outcome]] = set()
        outcomes, meter = [], IdleMeter()
        with concurrent.futures.ThreadPoolExecutor(max(self.jobs, JOBS_MAX)) as pool:
            try:
                while waiting or running:
                    has_room = len(running) < self.jobs or len(running) < JOBS_MAX and meter.has_idle_time()
                    if waiting and (not running or waiting[0].is_parallel and has_room):
                        running.add(pool.submit(self._run, waiting.pop(0)))
                        continue
                    ended, running = concurrent.futures.wait(running, SAMPLE_SECONDS, "FIRST_COMPLETED")
                    for done in ended:
                        outcomes.append(done.result())
                        self._show(outcomes[-1], f"{len(outcomes)}/{len(programs)}")
            except BaseException:
                self._interrupted.set()
                raise
        return outcomes

    def _run(self, program: Program) -> Outcome:
        begin = time.monotonic()
        if begin >= self.deadline or self._interrupted.is_set():
            return Outcome(program, error="did not start before the deadline of the run")
        end = min(begin + program.timeout, self.deadline)
        report = self._log(program).with_suffix(".xml")
        report.unlink(missing_ok=True)  # a crash must not leave an old report behind
        words = [*self.wrapper, *program.command, *([f"--gtest_output=xml:{report}"] if program.is_gtest else [])]
        error = stacks = ""
        with self._log(program).open("w+", errors="replace") as log:
            try:
                command = Command(words, {**self.environment, **program.environment}, program.folder, log)
            except OSError as why:
                return Outcome(program, error=f"did not start: {why}")
            try:
                while not command.wait(0.5) and not self._interrupted.is_set():
                    if time.monotonic() >= end:
                        error = ("did not end before the deadline of the run" if end == self.deadline
                                 else f"did not end within {program.timeout:.0f} s")
                        stacks = command.abort()
                        break
            finally:
                status = command.finish()
            log.write(stacks)
            log.seek(0)
            return Outcome(program, status, log.read(), error, time.monotonic() - begin, command.cpu_seconds,
                           report if report.exists() and not error else None)

    def _log(self, program: Program) -> pathlib.Path:
        return self.logs / f"{program.suite}-{program.name}.log"

    def _show(self, outcome: Outcome, progress: str) -> None:
        program = outcome.program
        word = "FAIL" if outcome.failure else "skip" if outcome.status == SKIPPED else "ok"
        print(f"{progress:>7} {word:4} {program.suite + ' ' + program.name:56} {outcome.seconds:6.1f} s "
              f"{outcome.cpu_seconds:6.1f} s CPU  {outcome.failure}".rstrip(), flush=True)
        if outcome.failure and outcome.output:
            lines = outcome.output.splitlines()[0 if outcome.error else -SHOWN_LINES:]
            variables = [f"{name}={value}" for name, value in program.environment.items()]
            print(f"    $ {shlex.join([*variables, *program.command])}", *("    | " + line[:1000] for line in lines),
                  f"    The whole output is in {os.path.relpath(self._log(program))}", sep="\n", flush=True)
