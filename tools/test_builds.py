"""The stages of tools/test and their builds, one after the other, beside the tests of the one before."""
import atexit
import collections
import contextlib
import glob
import json
import os
import re
import shlex
import shutil
import subprocess
import sys
import tempfile
import threading
import time
from typing import IO

import test_programs
from test_results import Cost, Result

ROOT = os.path.dirname(os.path.dirname(os.path.abspath(__file__)))
SUITES = ("unit", "structure", "transcripts", "fuzz", "fuzzing", "integration")

WARNING = "warning: "  # with colours between it and the place
STEP = re.compile(r"\[(\d+)/(\d+)\] (?:Compiling \S+ object (\S+))?")  # ninja's
PROGRESS_SECONDS = 10
BUILD_ENVIRONMENT = dict(os.environ, GLIBC_TUNABLES=os.environ.get("COMPILER_TUNABLES", ""))  # see lib.sh

Stage = collections.namedtuple("Stage", "name directory options suites environment")

# Without most tests of the command martlet. The address sanitizer still gets those of import, migrate and redrive.
# -O1 and line numbers alone are what reports need, and a third of the compiler's time under -O2 -g.
SANITIZED = {"buildtype": "debugoptimized", "optimization": "1", "cpp_args": "-g1",
             "b_lundef": "false", "mimalloc": "disabled", "benchmarks": "false", "companion": "false"}
# GCC's shared runtimes do not know of each other: one ignores the log_path of the other.
ONE_RUNTIME = "-static-libasan -static-libubsan"
# Undefined behaviour stops the program with SIGILL, and the address sanitizer reports the place. Messages for
# all checks would be 85 MB of data: a third of the compiler's time, and 0.2 s at each start of a server.
TRAPS = SANITIZED["cpp_args"] + " -fsanitize-undefined-trap-on-error"
STAGES = (
    Stage("release", "build", {"buildtype": "release"}, SUITES, {}),
    Stage("asan", "build-asan",
          dict(SANITIZED, b_sanitize="address,undefined", cpp_args=TRAPS, cpp_link_args=ONE_RUNTIME),
          ("unit", "transcripts", "fuzz", "fuzzing", "integration"),
          {"ASAN_OPTIONS": "detect_stack_use_after_return=1:strict_string_checks=1:handle_sigill=1"}),
    Stage("tsan", "build-tsan",
          dict(SANITIZED, b_sanitize="thread", pure_tests="false"),
          ("unit", "transcripts", "integration"),
          {"TSAN_OPTIONS": "second_deadlock_stack=1"}),
)


def run(command, cost, **options):
    """Says what it runs; the exit status."""
    print("$ " + " ".join(command), flush=True)
    return finish(subprocess.Popen(command, cwd=ROOT, **options), cost)


def with_deadline(command: list[str], end: float) -> list[str]:
    """The command, so that it prints its stacks and fails at that time of time.monotonic()."""
    seconds = max(0, round(end - time.monotonic()))
    return [sys.executable, os.path.join(ROOT, "tools", "deadline.py"), str(seconds), *command]


def finish(process, cost):
    """The exit status, once it has ended."""
    _, status, usage = os.wait4(process.pid, 0)
    process.returncode = os.waitstatus_to_exitcode(status)
    cost.add(usage)
    return process.returncode


def capture(command):
    return subprocess.run(command, cwd=ROOT, stdout=subprocess.PIPE, text=True, check=True).stdout


def configure(stage, run_it, strict):
    """Makes the build folder what the stage wants; False when meson refuses."""
    directory = os.path.join(ROOT, stage.directory)
    wanted = dict(stage.options, tests="true")
    if strict:
        wanted["replication"] = "enabled"
    compiler = compiler_of(stage)
    if "clang" in capture(shlex.split(compiler or "c++") + ["--version"]):  # has one runtime anyway, and does not know the flags
        wanted.pop("cpp_link_args", None)
    flags = ["-D%s=%s" % item for item in sorted(wanted.items())]
    if not os.path.exists(os.path.join(directory, "build.ninja")):
        chosen = ["env", "CXX=" + compiler] if compiler else []
        return run_it(chosen + ["meson", "setup", stage.directory] + flags) == 0
    wanted.pop("cpp_link_args", None)  # they belong to the compiler, which a folder keeps
    known = {option["name"]: option_text(option["value"])
             for option in json.loads(capture(["meson", "introspect", stage.directory,
                                               "--buildoptions"]))}
    if any(known.get(name) != value for name, value in wanted.items()):
        return run_it(["meson", "configure", stage.directory] + flags) == 0
    return True


def option_text(value):
    return " ".join(value) if isinstance(value, list) else str(value).lower()


def compiler_of(stage):
    """The command for a new build folder, or None for Meson's choice.

    The sanitizers prefer clang, if their runtimes are installed: it compiles the tests in half of GCC's time.
    """
    clang = "clang++-" + os.environ.get("LLVM_VERSION", "")
    if "CXX" in os.environ or "b_sanitize" not in stage.options or not shutil.which(clang):
        return os.environ.get("CXX")
    resources = capture([clang, "-print-resource-dir"]).strip()
    if not glob.glob(os.path.join(resources, "lib", "*", "libclang_rt.asan*")):
        return None
    return "ccache " + clang if shutil.which("ccache") else clang


class Build:
    """The build of one stage: at once, or in the background while the tests of another run.

    In the background it takes only time that nobody else wants, until somebody waits for it. What it
    says comes out then.
    """

    def __init__(self, stage, options, background):
        self.stage = stage
        self.options = options
        self.result = Result(stage.name + " build")
        self.cost = Cost(stage.name + " build")
        self.log = tempfile.TemporaryFile("w+", errors="replace") if background else None
        self.wanted = threading.Event()
        self.done = threading.Event()
        self.built = False
        self.process = None
        self.compiled = None  # the object of the last step
        self.warned = {}  # the compiler's warnings, and the object of each

    def run(self):
        try:
            with self.cost.clock():
                self._build()
        except Exception as why:  # in the background nobody else would see it
            self.result.fail("%s: %s" % (self.stage.directory, why))
        finally:
            self.done.set()

    def wait(self):
        """True when there are programs to test, even if warnings fail the run."""
        self.wanted.set()
        if self.process and not self.done.is_set():
            set_idle(self.process.pid, False)
        self.done.wait()
        if self.log:
            self.log.seek(0)
            print("".join(line for line in self.log if not STEP.match(line)), end="", flush=True)
            self.log.close()
        return self.built

    def _build(self):
        directory = self.stage.directory
        if not configure(self.stage, self._run, self.options.strict):
            self.result.fail("meson could not configure " + directory)
        elif self._run(["ninja", "-C", directory, "build.ninja"]) or self._run(
                ["ninja", "-C", directory, *self._targets()]):
            self.result.fail("the build in %s failed" % directory)
        else:
            self.built = True
        if self.options.werror and self.warned:
            self.result.fail("%d warnings, the first: %s" % (len(self.warned), next(iter(self.warned))))
        # To be compiled again next time, or nobody would see its warnings then.
        for compiled in filter(None, self.warned.values()):
            with contextlib.suppress(FileNotFoundError):
                os.unlink(os.path.join(ROOT, directory, compiled))

    def _targets(self) -> list[str]:
        # Benchmarks and the like are built only where their warnings count.
        if self.options.werror and self.stage.name == "release":
            return ["all"]
        rotation = self.options.rotation
        if not rotation or not rotation.is_short:
            return ["meson-test-prereq"]
        programs = rotation.select(test_programs.load(os.path.join(ROOT, self.stage.directory)), sanitized=False)
        return sorted({target for one in programs for target in one.targets})

    def _run(self, command):
        """Its exit status. The compiler's warnings are noted: with -Werror no build would share ccache's
        objects with those of tools/run.
        """
        if self.log:
            status = self._run_behind(command)
            self.log.seek(0)
            for line in self.log:
                self._note(line)
            return status
        print("$ " + " ".join(command), flush=True)
        self._start(command, subprocess.PIPE)
        told = time.monotonic()
        with self.process.stdout:
            for line in self.process.stdout:
                step = self._note(line)
                if not step:
                    print(line, end="", flush=True)
                elif time.monotonic() > told + PROGRESS_SECONDS:
                    told = time.monotonic()
                    print("%s: %s of %s steps" % (self.result.label, step[1], step[2]), flush=True)
        return finish(self.process, self.cost)

    def _start(self, command: list[str], output: int | IO[str]) -> None:
        self.process = subprocess.Popen(with_deadline(command, self.options.end), cwd=ROOT, stdout=output, text=True,
                                        errors="replace", stderr=subprocess.STDOUT, env=BUILD_ENVIRONMENT)
        atexit.register(self.process.terminate)

    def _note(self, line):
        """Remembers a warning; the match of a line that says how far ninja is."""
        step = STEP.match(line)
        if step:
            self.compiled = step[3]
        elif WARNING in line:
            self.warned[line.strip()] = self.compiled
        return step

    def _run_behind(self, command):
        print("$ " + " ".join(command), file=self.log, flush=True)
        self._start(command, self.log)
        set_idle(self.process.pid, not self.wanted.is_set())
        return finish(self.process, self.cost)


def set_idle(pid, idle):
    """Whether it runs only where nobody else wants to, it and all that it has started or will start.

    A compiler that stayed idle when its build is waited for would take for ever on a busy machine.
    """
    policy = os.SCHED_IDLE if idle else os.SCHED_OTHER
    with contextlib.suppress(OSError):  # it has ended, or the system does not let us
        os.sched_setscheduler(pid, policy, os.sched_param(0))
        with open(f"/proc/{pid}/task/{pid}/children", encoding="ascii") as children:
            for child in children.read().split():
                set_idle(int(child), idle)


def start_builds(stages, options):
    """Stage name to its build. The first one is done on return, the others follow in the background."""
    builds = [Build(stage, options, background=i > 0 and not options.one_by_one)
              for i, stage in enumerate(stages)]
    if builds and not options.one_by_one:
        builds[0].run()
        threading.Thread(target=lambda: [build.run() for build in builds[1:]], daemon=True).start()
    return {build.stage.name: build for build in builds}
