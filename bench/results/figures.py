"""Picks the planned figures from the JSON of `martlet bench compare`, and from the tables of reports."""
import fnmatch
from dataclasses import dataclass
from typing import Any

from plan import Comparison, Report, Scenario


@dataclass(frozen=True)
class Figure:
    scenario: Scenario
    primary: bool
    label: str
    values: list[str]  # for each server
    verdicts: list[str]  # for each but the first
    gain: tuple[float, float, float] | None  # of Martlet over the reference: low, estimate, high; above 1 is better

    @property
    def direction(self) -> int:
        """1 if Martlet is better, -1 if it is worse, 0 if the interval allows both."""
        return (self.gain[0] > 1) - (self.gain[2] < 1) if self.gain else 0

    @property
    def outcome(self) -> str:
        if not self.gain or not self.direction:
            return "no clear result"
        return f"{self.gain[1]:.1f}x better" if self.direction > 0 else f"{1 / self.gain[1]:.1f}x worse"


def quantity(value: float, unit: str) -> str:
    if unit == "B" and value >= 1024:
        value, unit = value / 1024, "KiB"
    rounded = float(f"{value:.3g}")
    number = f"{rounded:,.0f}" if rounded >= 1000 else f"{rounded:g}"
    return number + {"1/s": "", "us": " µs"}.get(unit, " " + unit)


def ratio_of(server: dict[str, Any], inverse: bool) -> tuple[float, float, float] | None:
    """Of the server to the first one: low, estimate, high."""
    ratio = server.get("own_ratio")
    if not ratio or not ratio["low"] or not ratio["high"]:
        return None
    low, estimate, high = ratio["low"], ratio["estimate"], ratio["high"]
    return (1 / high, 1 / estimate, 1 / low) if inverse else (low, estimate, high)


def verdict_of(server: dict[str, Any], ours_first: bool) -> str:
    if not ours_first:
        return str(server["verdict_text"]).split(": compare")[0]
    ratio = ratio_of(server, inverse=True)
    return "{1:.2f} ({0:.2f}-{2:.2f})".format(*ratio) if ratio else "no ratio"


def pick(comparison: Comparison, data: dict[str, Any]) -> list[Figure]:
    picked = []
    for scenario, measured in zip(comparison.scenarios, data["scenarios"], strict=True):
        for pattern in scenario.figures:
            figure = next((one for one in measured["figures"] if fnmatch.fnmatch(one["id"], pattern)), None)
            if figure is None:
                raise ValueError(f"{scenario.name}: no figure matches {pattern}")
            servers = figure["servers"]
            picked.append(Figure(
                scenario, pattern == scenario.figures[0], figure["label"].removesuffix(" from the intended send time"),
                [quantity(server["median"], figure["unit"]) for server in servers],
                [verdict_of(server, comparison.ours_first) for server in servers[1:]],
                ratio_of(servers[1], inverse=figure["higher_is_better"] == comparison.ours_first)))
    return picked


def pick_highlights(report: Report, output: str) -> list[Figure]:
    """The reference's value comes first. A report has no intervals, so each gain is a single point."""
    rows = {cells[0]: cells[1:] for cells in (line.strip("| ").split(" | ") for line in output.splitlines())}
    picked = []
    for highlight in report.highlights:
        if highlight.row not in rows:
            raise ValueError(f"{report.title}: no row is named {highlight.row}")
        ours, reference, ratio = rows[highlight.row]
        gain = float(ratio) ** (1 if highlight.higher_is_better else -1) if float(ratio) else None
        picked.append(Figure(Scenario(highlight.scenario, report.command), True, highlight.label,
                             [rounded_cell(reference), rounded_cell(ours)], [], (gain, gain, gain) if gain else None))
    return picked


def rounded_cell(cell: str) -> str:
    number, unit = cell.replace("/s", " 1/s").split(" ", 1)
    return quantity(float(number.replace(",", "")), unit)
