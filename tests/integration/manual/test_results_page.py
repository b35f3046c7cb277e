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


def compared(results, higher_is_better, servers):
    plan = results("plan")
    comparison = plan.Comparison("", "", dict.fromkeys("abc"[:len(servers)]), [plan.Scenario("a < b", "", ("id",))])
    figure = {"id": "id", "label": "figure", "unit": "us", "higher_is_better": higher_is_better, "servers": servers}
    return comparison, results("figures").pick(comparison, {"scenarios": [{"figures": [figure]}]})


@pytest.mark.parametrize(("higher_is_better", "theirs", "interval", "verdict"), [
    (True, 40, (3, 5), "4.0x worse"), (False, 40, (3, 5), "4.0x better"),
    (True, 5, (0.4, 0.6), "2.0x better"), (False, 5, (0.4, 0.6), "2.0x worse"),
    (True, 20, (0.9, 4), "no clear result"), (True, 20, None, "no clear result"),
    (True, 9, (1.1, 2), "no clear result"),
])
def test_chart_shows_the_direction(results, higher_is_better, theirs, interval, verdict):
    own = interval and dict(zip(("low", "high"), interval, strict=True))
    _, picked = compared(results, higher_is_better, [{"median": 10}, {"median": theirs, "own_ratio": own}])
    assert {verdict, "a < b"} <= set(ElementTree.fromstring(results("chart").svg("", picked)).itertext())


def test_a_client_bound_rate_is_marked(results):
    _, (figure,) = compared(results, True, [{"median": 2}, {"median": 1, "verdict_text": "slower; client-bound: ..."}])
    assert figure.label == "figure (client-bound)"


def test_a_ratio_is_the_quotient_of_the_figures_beside_it(results):
    table = results("pages").figure_table(*compared(results, False, [
        {"median": 10}, {"median": 40, "own_ratio": {"low": 3, "estimate": 3.3, "high": 5}}, {"median": 0.12345}]))
    assert table.endswith("| a < b | figure | 10 µs | 40 µs<br>0.25 (0.20-0.33) | 0.123 µs<br>no ratio |")


@pytest.mark.parametrize(("higher_is_better", "cells", "shown"), [
    (True, "284 | 1,309 | 0.25", ["284", "1,310", "4.6x worse"]),
    (False, "1,234,567 | 2,469,000", ["1,230,000", "2,470,000", "2.0x better"]),
    (False, "2 | 1", ["2", "1", "2.0x worse"]),
    (True, "105 | 100", ["105", "100", "no clear result"]),
    (False, "0 | 1", ["0", "1", "no clear result"]),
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


def test_readme_and_chart_show_the_published_reports(results: Importer) -> None:
    sections = dict(text.split("\n", 1) for text in (ROOT / "docs/results.md").read_text().split("\n## "))
    picked = [figure for report in results("plan").REPORTS
              for figure in results("figures").pick_highlights(report, sections[report.title])]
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
