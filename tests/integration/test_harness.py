"""What the scripts stand on must see what goes wrong."""
import pytest

import harness
import store_variation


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


ADDED = 'jetstream { shards: 4, key: "k", '


@pytest.mark.parametrize("words, config, varied", [
    ("martlet-server", None, None),
    ("martlet-server -js", None, "\n" + ADDED + "}"),
    ("martlet-server -js -c own.conf", None, None),
    ("bin/nats-server -js", None, None),
    ("martlet-server", "jetstream: enabled", ADDED + "}"),
    ("martlet-server", "jetstream: false", "jetstream: false"),
    ("martlet-server", 'a: "{" # {\njetstream = {b: 1}', 'a: "{" # {\n' + ADDED + "b: 1}"),
    ("martlet-server", "accounts { A { jetstream {} } }\njetstream {}",
     "accounts { A { jetstream {} } }\n" + ADDED + "}"),
])
def test_a_store_variation_changes_only_martlets_with_jetstream(monkeypatch, words, config, varied):
    monkeypatch.setenv("MARTLET_STREAM_SHARDS", "4")
    monkeypatch.setenv("MARTLET_STORE_KEY", "k")
    assert store_variation.vary(config, words.split()) == varied
