"""The simulator finds each planted fault within five minutes."""
import subprocess

import pytest

import planted_faults

SECONDS = 300
FIRST_SEED = 7100000
MISSED = {"successor-repeats-early", "replace-without-release", "purge-not-lasting",
          "urgency-overwritten", "fetch-acks-next", "record-is-ignored", "republished-early",
          "passed-on-request-not-held", "early-read-without-round", "repeated-ack-not-urgent",
          "bounce-whole-run", "second-term-forgets-skip"}
MAY_BE_MISSED = pytest.mark.known_failure("the simulator seldom reaches its state", match="no seed fails")


@pytest.fixture(scope="module")
def simulate():
    copy = planted_faults.ROOT / "build-planted"
    planted_faults.copy_tree(copy)
    build = ". tools/lib.sh; need_rust; configure_release build; ninja -C build tests/simulator/simulator"
    subprocess.run(["bash", "-euo", "pipefail", "-c", build], cwd=copy, check=True)

    def last_verdict(fault, *arguments):
        done = subprocess.run([copy / "build/tests/simulator/simulator", *map(str, arguments)], env={"PLANTED": fault},
                              stdout=subprocess.PIPE, text=True, check=False)
        return done.stdout.splitlines()[-2]
    return last_verdict


@pytest.mark.parametrize("fault", [pytest.param(fault.name, marks=MAY_BE_MISSED if fault.name in MISSED else ())
                                   for fault in planted_faults.FAULTS])
def test_it_is_found(simulate, fault):
    verdict = simulate(fault, "--first-failure", "--seed", FIRST_SEED, "--seeds", 1000000, "--seconds", SECONDS)
    assert "FAILS" in verdict, "no seed fails"
    assert simulate("", "--seed", verdict.split()[1]).endswith("passes"), "the seed fails without the fault too"
