"""tools/test: what fails a run, what is retried, deadlines, and the rotations."""
import dataclasses
import os
import pathlib
import re
import shutil
import subprocess
import sys
import time

import pytest

import checkout
import test_areas
import test_builds
import test_programs
import test_results
import test_stages
from harness import wait_for
from server_process import STRICT
from test_programs import Outcome, Program
from test_retries import retry_reason
from test_rotation import ALWAYS, BACKENDS, COUNT, SAMPLES, SANITIZERS, SMALL_PARTS, Rotation, short_name, short_tests
from tidy_selection import select

TESTS = pathlib.Path(__file__).resolve().parents[1]
TIMED_OUT = "TIMEOUT 10.0 40.0 a case\n3 passed, 1 failed, 0 skipped\n"


def shell(name, script, **fields):
    return Program(name, "integration", ["sh", "-c", script], **fields)


@pytest.fixture
def run(tmp_path, capsys, monkeypatch):
    """Runs programs as a stage, on a machine that seems to pause all the time or never: (exit status, output)."""
    def run_programs(*programs, paused=False, seconds=120):
        monkeypatch.setattr(test_stages, "retry_reason",
                            lambda outcome, _: retry_reason(outcome, [(0, 1e12)] if paused else []))
        stage = test_builds.Stage("release", str(tmp_path), {}, (), {})
        results = test_stages.run_stage(stage, programs, time.monotonic() + seconds, 1, test_results.Cost(""))
        return test_results.close(results, []), capsys.readouterr().out
    return run_programs


@pytest.fixture
def cases(tmp_path):
    """A program of pytest cases with the project's conftest.py."""
    def program(source, backends="io_uring,epoll"):
        path = tmp_path / "test_cases.py"
        path.write_text("import pytest\nfrom harness import *\n" + source)
        command = [sys.executable, "-m", "pytest", "-c", str(TESTS / "pytest.ini"), "-p", "conftest", str(path)]
        return Program("cases", "timing", command, {"PYTHONPATH": f"{TESTS}:{TESTS}/interop",
                                                    "MARTLET_BACKENDS": backends})
    return program


def test_a_timeout_during_a_pause_is_retried():
    outcome = Outcome(Program("one", "integration"), 1, TIMED_OUT)
    assert retry_reason(outcome, [(21, 40)]) == "a case (the machine paused for 19000 ms)"


@pytest.mark.parametrize("pauses", [[], [(11, 20), (30, 39)], [(-20, 10.5)], [(41, 90)]])
def test_short_pauses_and_those_at_other_times_explain_nothing(pauses):
    assert not retry_reason(Outcome(Program("one", "integration"), 1, TIMED_OUT), pauses)


@pytest.mark.parametrize("suite, status, output, error", [
    ("unit", 1, TIMED_OUT, ""),
    ("integration", -11, TIMED_OUT, ""),
    ("integration", 1, TIMED_OUT, "did not end"),
    ("integration", 1, "FATAL message 7 was lost\n" + TIMED_OUT, ""),
    ("integration", 1, "DISTURBED retried already\n" + TIMED_OUT, ""),
    ("integration", 1, TIMED_OUT.replace("1 failed", "2 failed"), ""),
    ("integration", 1, TIMED_OUT.splitlines()[0], ""),
    ("integration", 1, "3 passed, 0 failed, 0 skipped\n", ""),
])
def test_no_pause_explains_other_failures(suite, status, output, error):
    assert not retry_reason(Outcome(Program("one", suite), status, output, error), [(0, 100)])


@pytest.mark.parametrize("failure, failures, paused, runs, status", [
    ("wait_for(bool, 'an answer', 0)", 1, True, 2, 0),
    ("wait_for(bool, 'an answer', 0)", 2, True, 2, 1),
    ("wait_for(bool, 'an answer', 0)", 1, False, 1, 1),
    ("assert [1, 3] == [1, 2, 3]", 1, True, 1, 1),
    ("expect_delivery(False, 'lost')", 1, True, 1, 1),
])
def test_there_is_one_retry_and_it_is_listed(run, cases, tmp_path, failure, failures, paused, runs, status):
    ended, output = run(cases(f"""
def test_one():
    time.sleep(0.1)  # long enough to contain a pause
    with open("{tmp_path}/runs", "a") as runs:
        runs.write("x")
        if runs.tell() <= {failures}:
            {failure}
"""), paused=paused)
    assert (ended, (tmp_path / "runs").read_text()) == (status, "x" * runs), output
    assert f"retries: {runs - 1}," in output
    assert ("machine:\n  release timing  cases: test_one: not within" in output) == (runs == 2)


def test_a_known_failure_excuses_only_its_symptom(run, cases):
    status, output = run(cases("""
@pytest.mark.known_failure("the reason", match="no responders")
@pytest.mark.parametrize("error", [OSError("no responders"), OSError("other"), WrongDelivery("no responders")])
def test_one(error):
    raise error
"""))
    assert status == 1 and "known failures:\n  release timing  cases: test_one[error0]: the reason\n" in output
    assert output.endswith("known failures: 1\n0 passed, 2 failed, 1 skipped\n")


def test_a_crash_after_the_last_case_fails_the_run(run, cases):
    status, output = run(cases("""
@pytest.fixture(scope="module")
def one():
    yield
    fatal("the server died")
def test_one(one):
    assert one is None
"""))
    assert status == 1 and "cases: the server died" in output and output.endswith("1 passed, 1 failed, 0 skipped\n")


def test_the_parts_of_a_heavy_program_run_each_case_once(run, cases, tmp_path):
    whole = cases(f"""
@pytest.mark.parametrize("name", "abcde")
def test_one(name):
    open("{tmp_path}/" + name, "x").close()
""")
    parts = test_programs.split(dataclasses.replace(whole, name="cases-epoll", tags=[test_programs.HEAVY]))
    assert [one.name for one in parts] == ["cases-1-epoll", "cases-2-epoll", "cases-3-epoll"]
    assert run(*parts)[1].endswith("5 passed, 0 failed, 0 skipped\n")


def test_a_rotation_drops_only_cases_that_exist_on_its_backend_too(run, cases):
    _, output = run(cases("""
def test_both(backend):
    assert backend == "epoll"
@pytest.mark.parametrize("name", ["io_uring", "epoll"])
def test_about_backends(name):
    assert name
""", "epoll"))
    assert output.endswith("3 passed, 0 failed, 0 skipped\n")


@pytest.mark.parametrize("program", [
    shell("bad", "exit 1"), shell("bad", "kill -SEGV $$"), shell("bad", "echo 1 passed, 0 failed; exit 2"),
    shell("bad", "echo FATAL lost"), shell("bad", "echo FATAL lost; echo 1 passed, 0 failed"),
    shell("bad", "echo 1 passed, 1 failed"), Program("bad", "integration", ["/no/such/program"])])
def test_each_kind_of_failure_fails_the_run(run, program):
    status, output = run(shell("good", "true"), program)
    assert status == 1 and "\nfailed:\n  release integration  bad" in output


@pytest.mark.parametrize("may_skip, counts", [(True, "0 failed, 1 skipped"), (False, "1 failed, 0 skipped")])
def test_a_skipped_program_gives_its_reason_and_fails_a_strict_run(run, may_skip, counts):
    status, output = run(shell("good", "true"), shell("cuts", "echo needs a library; exit 77", may_skip=may_skip))
    assert status == (not may_skip) and output.endswith(counts + "\n")
    assert re.search("integration  cuts: .*needs a library", output)


def test_a_hang_prints_stacks_and_leaves_no_process(run):
    script = "import os\ndef stuck():\n  os.system('setsid sleep 600 & env -i sleep 600')\nstuck()"
    status, output = run(Program("hangs", "integration", [sys.executable, "-c", script], timeout=10), paused=True)
    assert status == 1 and "hangs: did not end within 10 s" in output and "retries: 0" in output
    assert "line 3 in stuck" in output
    if STRICT or shutil.which("eu-stack"):
        assert re.search(r"#[0-2] .*nanosleep|not permitted", output)
    pids = re.findall(r"--- process (\d+): sleep 600", output)
    assert len(pids) == 2
    wait_for(lambda: not any(os.path.exists(f"/proc/{pid}/exe") for pid in pids), "their end")


def test_the_deadline_of_the_run_fails_what_runs_and_what_waits(run):
    status, output = run(shell("first", "sleep 600"), shell("second", "true", is_parallel=False), seconds=3)
    assert status == 1 and re.search("first: .* deadline of the run\n.*second: did not start", output)


@pytest.mark.parametrize("seconds, script, status", [("60", "exit 3", 3), ("1", "sleep 600", 124)])
def test_any_command_can_have_a_deadline(seconds, script, status):
    done = subprocess.run([sys.executable, TESTS.parent / "tools/deadline.py", seconds, "sh", "-c", script],
                          capture_output=True, text=True, check=False)
    assert (done.returncode, "--- process" in done.stdout) == (status, status == 124)


@pytest.fixture(scope="module")
def programs(server_command):
    return test_programs.load(os.path.dirname(os.path.abspath(server_command[0])))


@pytest.mark.parametrize("sanitizer", [None, *SANITIZERS])
@pytest.mark.parametrize("chosen", BACKENDS)
def test_the_rotations_together_run_every_program_on_each_backend(programs, sanitizer, chosen):
    programs = [one for one in programs if one.suite not in SAMPLES]
    rotations = [one for one in (Rotation(n, seed=seed) for n in range(COUNT) for seed in range(SMALL_PARTS))
                 if one.backends == [chosen] and sanitizer in (None, one.sanitizer)]
    ran = {one.name for rotation in rotations for one in rotation.select(programs, bool(sanitizer))}
    assert {one.name if one.name in ran else re.sub("(io_uring|epoll)$", chosen, one.name) for one in programs} == ran
    assert {one.name for one in programs if one.name.endswith(chosen)} <= ran


@pytest.mark.parametrize("suite", SAMPLES)
def test_each_run_has_a_sample_and_the_seeds_reach_every_program(programs, suite):
    programs = [one for one in programs if one.suite == suite]
    runs = [Rotation(seed % COUNT, seed % 5 == 0, seed=seed).select(programs, False) for seed in range(400)]
    assert set(map(len, runs)) == {min(SAMPLES[suite], len(programs))}
    assert {one.name for run in runs for one in run} == {one.name for one in programs}


@pytest.mark.parametrize("number", range(COUNT))
def test_the_second_backend_only_adds_programs(programs, number):
    single, both = ([(one.suite, one.name) for one in Rotation(number, second).select(programs, False)]
                    for second in (False, True))
    assert set(single) < set(both) and len(both) - len(set(both)) == len(single) - len(set(single))
    assert {(one.suite, one.name) for one in programs if one.suite == "transcripts"} <= set(both)


@pytest.mark.parametrize("number", range(COUNT))
def test_every_rotation_checks_that_data_is_safe(programs, number):
    guards = [one for one in programs if re.match("saved-stores|stream-crashes|power-cuts|histories", one.name)]
    assert len(guards) >= 4 and all(ALWAYS in one.tags for one in guards)
    assert all(one in Rotation(number).select(programs, False) for one in guards)


@pytest.mark.parametrize("number", range(len(BACKENDS)))
def test_a_short_run_has_each_listed_program_once_and_needs_no_fuzz_target(programs, number):
    chosen = Rotation(number, is_short=True).select(programs, False)
    targets = {target for one in chosen for target in one.targets}
    assert sorted(map(short_name, chosen)) == sorted(short_tests())
    assert {"martlet-server", "martlet"} <= targets
    assert "tests/fuzz/config_replay" in {target for one in programs for target in one.targets} - targets


@pytest.mark.parametrize("number", range(COUNT))
@pytest.mark.parametrize(("changed", "beginning"), [("src/session/mqtt/sweeper.cpp", "mqtt-"),
                                                    ("tests/integration/test_logs.py", "logs"),
                                                    ("tests/integration/login/host_stage.py", "guarded-ports")])
def test_every_rotation_runs_the_tests_of_what_has_changed(programs, number, changed, beginning):
    programs = [one for one in programs if one.suite == "integration" and "epoll" not in one.name]
    chosen = {one.name for one in Rotation(number, changed=[changed]).select(programs, False)}
    assert {one.name for one in programs if one.name.startswith(beginning)} <= chosen
    assert len(chosen) < 0.6 * len(programs)


def test_each_folder_has_an_area_and_each_area_has_programs(programs):
    areas = test_areas.areas()
    assert all((test_areas.ROOT / folder).is_dir() for folder in areas)
    assert {f"src/{path.name}/" for path in (test_areas.ROOT / "src").iterdir() if path.is_dir()} <= areas.keys()
    assert [name for names in areas.values() for name in names
            if not any(one.name.startswith(name) for one in programs)] == []


def test_a_submission_begins_after_the_last_commit_that_passed(tmp_path, monkeypatch):
    monkeypatch.setattr(checkout, "ROOT", tmp_path / "tree")
    monkeypatch.setattr(checkout, "PASSED", tmp_path / "passed")
    monkeypatch.delenv("MARTLET_BASE", raising=False)
    (checkout.ROOT / "src").mkdir(parents=True)
    checkout.git("init")
    for name in "abc":
        (checkout.ROOT / "src" / name).touch()
        checkout.git("add", ".")
        checkout.git("-c", "user.name=test", "-c", "user.email=test@example.com", "commit", "-m", name)
        if name == "a":
            assert checkout.submission() == ["src/a"]
            checkout.record_pass()
    checkout.record_pass()  # a second run of one commit takes the same files
    assert checkout.submission() == ["src/b", "src/c"]


def test_clang_tidy_sees_all_changes_in_each_rotation_and_the_rest_in_one():
    includes = {"src/a/inner.h": [], "src/a/outer.h": ["a/inner.h"], "src/b/user.cpp": ["a/outer.h"],
                "src/c/new.cpp": [], "src/d/old.cpp": []}
    chosen = [select(includes, ["src/a/inner.h", "src/c/new.cpp", "README.md"], n) for n in range(COUNT)]
    assert all(one[:4] == ["src/a/inner.h", "src/b/user.cpp", "src/c/new.cpp", "--"] for one in chosen)
    assert set().union(*chosen) == {*includes, "--"}
    assert select(includes, [".clang-tidy"], 0) == sorted(includes)
