"""Whole servers from a seed: see docs/internals/simulator.md."""
import re
import subprocess

import pytest

import fresh_seeds
import planted_faults

FRESH_SEEDS = 200


@pytest.fixture
def simulate(request):
    def run(*arguments, **options):
        command = [request.config.getoption("--simulator"), *map(str, arguments)]
        return subprocess.run(command, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, check=False,
                              **options)
    return run


def verdicts(done):
    return [line for line in done.stdout.splitlines() if line.startswith("seed ")]


@pytest.mark.parametrize("seed", range(fresh_seeds.fresh_seed(1), fresh_seeds.fresh_seed(1) + FRESH_SEEDS))
def test_fresh_seed(simulate, seed):
    done = simulate("--seed", seed)
    assert done.returncode == 0, f"{done.stdout}To repeat it: {' '.join(done.args)} --trace"


@pytest.mark.parametrize("faults", ["planned", "all"])
def test_a_seed_repeats_alone_with_a_trace_and_in_another_environment(simulate, faults):
    first = fresh_seeds.fresh_seed(1)
    together = verdicts(simulate("--faults", faults, "--seed", first, "--seeds", 3))
    assert len({line.split()[3] for line in together}) == 3
    for seed, verdict in enumerate(together, first):
        assert verdicts(simulate("--faults", faults, "--seed", seed, "--trace", env={"A": "b" * 999})) == [verdict]


def test_it_notices_disks_that_ignore_syncs(simulate):
    options = ("--faults", "all", "--workload", "stream", "--seed")
    # In most seeds such a disk loses whole stores. In the first of these, a server goes on and only logs an error.
    seed = next(seed for seed in range(100)
                if "no fault explains an error" in simulate("--ignore-syncs", *options, seed).stdout)
    assert simulate(*options, seed).returncode == 0


@pytest.mark.parametrize("seed", range(fresh_seeds.fresh_seed(1), fresh_seeds.fresh_seed(1) + 6))
def test_a_move_loses_no_publish_if_links_are_slow(simulate, seed):
    done = simulate("--workload", "moves", "--seed", seed)
    assert done.returncode == 0, done.stdout


def test_some_faults_begin_at_a_step_of_a_move(simulate):
    # The first eight characters of a line are its time to a tenth of a millisecond.
    aimed = re.compile(r"^(.{8}).*(?:of a move|a move is|a stream arrives).*\n(?:\1.*\n)*?\1\d+ FAULT", re.MULTILINE)
    assert any(aimed.search(simulate("--supercluster", "--faults", "all", "--seed", seed, "--trace").stdout)
               for seed in range(7, 40))


def test_a_run_that_counts_states_fails_if_it_misses_one(simulate):
    done = simulate("--faults", "none", "--states")
    assert done.returncode == 1 and "0 of 1 seeds failed" in done.stdout
    assert " 0 seeds: a journal is replayed" in done.stdout


def test_each_planted_fault_still_fits_its_file():
    sources = planted_faults.planted_sources()
    assert all(f'"{fault.name}"' in sources[fault.path] for fault in planted_faults.FAULTS)


def test_a_wrong_option_is_refused(simulate):
    for words in (["--seed"], ["--seed", "1x"], ["--faults", "some"], ["--workload", "none"], ["--other", "all"],
                  ["--seeds", "0"], ["--workload", "stores", "--faults", "none"], ["--small", "--supercluster"]):
        done = simulate(*words)
        assert done.returncode == 2 and done.stdout.startswith("wrong use of " + words[0])


def test_a_workload_that_cannot_run_does_not_pass(simulate):
    done = simulate("--workload", "rights", "--faults", "all")
    assert done.returncode == 1 and "is skipped" in done.stdout
