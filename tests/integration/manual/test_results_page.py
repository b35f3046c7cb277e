"""bench/results shows a loss as a loss, and replaces only the generated part of a page."""
import importlib
from collections.abc import Callable
from types import ModuleType
from xml.etree import ElementTree

import pytest

from tutorial_shell import ROOT

Importer = Callable[[str], ModuleType]


@pytest.fixture
def results(monkeypatch):
    monkeypatch.syspath_prepend(ROOT / "bench/results")
    return importlib.import_module


@pytest.mark.parametrize(("higher_is_better", "ratio", "verdict"), [
    (True, (3, 4, 5), "4.0x better"), (False, (3, 4, 5), "4.0x worse"),
    (True, (0.4, 0.5, 0.6), "2.0x worse"), (False, (0.4, 0.5, 0.6), "2.0x better"),
    (True, (0.9, 2, 4), "no clear result"), (True, None, "no clear result"),
])
def test_chart_shows_the_direction(results, higher_is_better, ratio, verdict):
    plan = results("plan")
    comparison = plan.Comparison("", "", {}, [plan.Scenario("a < b", "", ("rate",))])
    own = ratio and dict(zip(("low", "estimate", "high"), ratio, strict=True))
    figure = {"id": "rate", "label": "", "unit": "1/s", "higher_is_better": higher_is_better,
              "servers": [{"median": 1234567}, {"median": 0.12345, "verdict_text": "", "own_ratio": own}]}
    picked = results("figures").pick(comparison, {"scenarios": [{"figures": [figure]}]})
    assert picked[0].values == ["1,230,000", "0.123"]
    assert {verdict, "a < b"} <= set(ElementTree.fromstring(results("chart").svg("", picked)).itertext())


@pytest.mark.parametrize(("higher_is_better", "gain"), [(False, (3, 4, 5)), (True, (1 / 5, 1 / 4, 1 / 3))])
def test_martlet_as_the_baseline_is_divided_by_each_other_server(results, higher_is_better, gain):
    plan = results("plan")
    comparison = plan.Comparison("", "", {"Martlet": "", "reference": "", "floor": ""},
                                 [plan.Scenario("row", "", ("id",))], ours_first=True)
    figure = {"id": "id", "label": "figure", "unit": "us", "higher_is_better": higher_is_better, "servers": [
        {"median": 10}, {"median": 40, "own_ratio": {"low": 3, "estimate": 4, "high": 5}}, {"median": 8}]}
    picked = results("figures").pick(comparison, {"scenarios": [{"figures": [figure]}]})
    assert picked[0].gain == gain
    assert results("pages").figure_table(comparison, picked).endswith(
        "| row | figure | 10 µs | 40 µs<br>0.25 (0.20-0.33) | 8 µs<br>no ratio |")


@pytest.mark.parametrize(("higher_is_better", "cells", "shown"), [
    (True, "284/s | 1,309/s | 0.25", ["1,310", "284", "4.0x worse"]),
    (False, "12.5 µs | 1032 µs | 0.25", ["1,030 µs", "12.5 µs", "4.0x better"]),
    (False, "2 s | 1 s | 2.00", ["1 s", "2 s", "2.0x worse"]),
    (True, "1 s | 1 s | 1.00", ["1 s", "1 s", "no clear result"]),
    (False, "0 s | 1 s | 0.00", ["1 s", "0 s", "no clear result"]),
])
def test_row_of_a_report_shows_the_direction(results: Importer, higher_is_better: bool, cells: str,
                                             shown: list[str]) -> None:
    plan = results("plan")
    report = plan.Report("", "", "", highlights=(plan.Highlight("row", "name", "label", higher_is_better),))
    picked = results("figures").pick_highlights(report, f"| a | b | c | d |\n|---|---|---|---|\n| row | {cells} |")
    assert results("pages").headline(picked[0]) == ["name", "label", *shown]
    assert shown[-1] in ElementTree.fromstring(results("chart").svg("", picked)).itertext()


def test_missing_row_of_a_report_is_an_error(results: Importer) -> None:
    plan = results("plan")
    report = plan.Report("Replicas", "", "", highlights=(plan.Highlight("rate", "", "", True),))
    with pytest.raises(ValueError, match="Replicas: no row is named rate"):
        results("figures").pick_highlights(report, "| other | 1 s | 1 s | 1.00 |")


def test_readme_and_chart_show_the_published_replicas(results: Importer) -> None:
    report = next(one for one in results("plan").REPORTS if one.title == "Replicas")
    picked = results("figures").pick_highlights(report, (ROOT / "docs/results.md").read_text())
    chart = "".join(ElementTree.parse(ROOT / "docs/results.svg").getroot().itertext()).replace("\n", "")
    assert picked
    for figure in picked:
        assert " | ".join(results("pages").headline(figure)) in (ROOT / "README.md").read_text()
        assert figure.scenario.name + figure.label + figure.outcome in chart


@pytest.mark.parametrize("name", ["README.md", "docs/results.md"])
def test_text_around_the_figures_stays(results, name):
    pages, text = results("pages"), (ROOT / name).read_text()
    assert pages.with_generated(ROOT / name, ["new"]) == (
        text[:text.index(pages.BEGIN)] + pages.BEGIN + "\nnew\n\n" + text[text.index(pages.END):])
