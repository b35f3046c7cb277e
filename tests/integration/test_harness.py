"""What the scripts stand on must see what goes wrong."""
import pytest

import harness


@pytest.fixture
def faults(monkeypatch):
    """The list of what servers were at fault for, without the reports that end a run."""
    told = []
    monkeypatch.setattr(harness, "faults", told)
    return told


def test_a_fault_within_a_case_fails_that_case(faults):
    tally = harness.Tally()
    tally.run("case", lambda: faults.append("crash"))
    assert (tally.finish(), tally.failed) == (1, 1)


def test_cases_are_counted(faults):
    tally = harness.Tally()
    tally.run("bad", harness.expect, False, "on purpose")
    tally.run("good", lambda: None)
    assert (tally.passed, tally.finish(), tally.failed) == (1, 1, 1)


def test_a_fault_between_cases_fails_the_run(faults):
    tally = harness.Tally()
    tally.run("before", lambda: None)
    faults.append("crash")
    tally.run("after", lambda: None)
    assert (tally.passed, tally.finish(), tally.failed) == (2, 1, 1)


def test_a_fault_within_a_skipped_case_fails_the_run(faults):
    def case():
        faults.append("crash")
        raise harness.Skip("cannot run here")

    tally = harness.Tally()
    tally.run("case", case)
    assert tally.finish() == 1
