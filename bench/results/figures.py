"""Picks the planned figures from the JSON of `martlet bench compare`."""
import fnmatch
from dataclasses import dataclass
from typing import Any

from plan import Comparison, Scenario


@dataclass(frozen=True)
class Figure:
    scenario: Scenario
    primary: bool
    label: str
    values: list[str]  # for each server
    verdicts: list[str]  # for each but the first
    gain: tuple[float, float, float] | None  # of the second server: low, estimate, high; above 1 is better


def quantity(value: float, unit: str) -> str:
    if unit == "B" and value >= 1024:
        value, unit = value / 1024, "KiB"
    rounded = float(f"{value:.3g}")
    number = f"{rounded:,.0f}" if rounded >= 1000 else f"{rounded:g}"
    return number + {"1/s": "", "us": " µs"}.get(unit, " " + unit)


def gain_of(figure: dict[str, Any]) -> tuple[float, float, float] | None:
    ratio = figure["servers"][1].get("own_ratio")
    if not ratio or not ratio["low"] or not ratio["high"]:
        return None
    low, estimate, high = ratio["low"], ratio["estimate"], ratio["high"]
    return (low, estimate, high) if figure["higher_is_better"] else (1 / high, 1 / estimate, 1 / low)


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
                [server["verdict_text"].split(": compare")[0] for server in servers[1:]], gain_of(figure)))
    return picked
