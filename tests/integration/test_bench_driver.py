"""The rounds, ratios and tables of the Python benchmarks, and their client for clusters."""
import itertools
import pathlib
import sys

import pytest

sys.path += [str(pathlib.Path(__file__).parents[2] / folder) for folder in ("bench", "bench/streams")]
import driver

import stream_cluster
from harness import PATIENCE_SECONDS, Client


@pytest.mark.parametrize(("alternate", "turns"), [(True, [[0, 3, 4], [1, 2, 5]]), (False, [[0, 2, 4], [1, 3, 5]])])
@pytest.mark.parametrize("contenders", [["a", "b"], ["a", "a"]])
def test_contenders_take_turns_and_keep_their_columns(contenders, alternate, turns):
    counter = itertools.count()
    runs = driver.run_rounds(contenders, 3, lambda name: {name: next(counter)}, alternate)
    assert runs == [[{name: turn} for turn in own] for name, own in zip(contenders, turns)]


def test_a_median_counts_the_rounds_that_have_the_figure():
    assert driver.medians([{"a": 9, "once": 5}, {}, {"a": 1}, {"a": 2}]) == {"a": 2, "once": 5}


def test_two_programs_get_the_ratio_of_their_medians(capsys):
    driver.print_comparison(["build/one", "two"], [[{"a": 1000, "zero": 1}, {"a": 3000}],
                                                   [{"a": 7000, "zero": 0, "theirs": 2}, {"a": 1000}]])
    assert capsys.readouterr().out.splitlines() == [
        "| Figure | one | two | Ratio |", "|---|---|---|---|",
        "| a | 2,000 | 4,000 | 0.50 |", "| zero | 1 | 0 |  |", "| theirs |  | 2 |  |"]


def test_one_program_gets_no_ratio(capsys):
    driver.print_comparison(["one"], [[{"a": 1}]])
    assert capsys.readouterr().out == "| Figure | one |\n|---|---|\n| a | 1 |\n"


def test_the_client_moves_to_the_next_server(server):
    first, second = server(), server("-js", "-sd", "{dir}/js")
    client = stream_cluster.Client([first, second])
    assert client.ask("nobody", timeout=PATIENCE_SECONDS) is None
    first.kill()
    assert client.insist("$JS.API.INFO")["streams"] == 0


def test_the_client_skips_late_answers_and_refusals(server):
    one = server("-js", "-sd", "{dir}/js")
    client = stream_cluster.Client([one])
    with Client(one.port) as responder:
        responder.send(b"SUB slow 1\r\n")
        responder.ping()
        assert client.ask("slow", timeout=0) is None
        responder.until(b"MSG slow 1 ")
        responder.send(b"PUB %b 2\r\n{}\r\n" % responder.line().split()[0])
        responder.ping()
    for subject in ("nobody", "$JS.API.STREAM.INFO.missing"):
        assert client.ask(subject, timeout=PATIENCE_SECONDS) is None
    assert client.ask("$JS.API.INFO", timeout=PATIENCE_SECONDS)["streams"] == 0
