"""What the Python benchmarks share: rounds and their order, medians, ratios, CPU time and Markdown tables."""
import pathlib
import statistics
import time
from collections.abc import Callable, Iterable, Sequence
from typing import Protocol

Figures = dict[str, float]  # of one contender in one round, by name


class Process(Protocol):
    pid: int


def cpu_seconds(processes: Iterable[Process]) -> float:
    """The sum of all their threads, with a resolution of nanoseconds."""
    return sum(time.clock_gettime(~process.pid << 3 | 2) for process in processes)  # clock_getcpuclockid(3)


def orders[T](contenders: Iterable[T], rounds: int, alternate: bool = True) -> list[list[T]]:
    """The order of each round. Every second one is reversed, so that a drift of the machine favours nobody."""
    order = list(contenders)
    return [order[::-1] if alternate and number % 2 else order for number in range(rounds)]


def run_rounds[T](contenders: Sequence[T], rounds: int, measure: Callable[[T], Figures],
                  alternate: bool = True) -> list[list[Figures]]:
    """Returns the rounds of each contender, in the order given. One that skips a round returns no figures."""
    runs: list[list[Figures]] = [[] for _ in contenders]
    for order in orders(enumerate(contenders), rounds, alternate):
        for column, contender in order:
            runs[column].append(measure(contender))
    return runs


def figure_names(runs: Iterable[Figures]) -> list[str]:
    return list(dict.fromkeys(name for figures in runs for name in figures))


def medians(rounds: Sequence[Figures]) -> Figures:
    """Of each figure, over the rounds that have it."""
    return {name: statistics.median(one[name] for one in rounds if name in one) for name in figure_names(rounds)}


def print_row(*cells: object) -> None:
    print("| " + " | ".join(map(str, cells)) + " |", flush=True)


def print_header(*titles: str) -> None:
    print_row(*titles)
    print("|---" * len(titles) + "|", flush=True)


def print_medians(runs: Sequence[Sequence[Figures]], *leading: str, ratio: bool = False) -> None:
    """A row for each figure, after the `leading` cells. `ratio` adds the first median over the second."""
    columns = [medians(rounds) for rounds in runs]
    for name in figure_names(columns):
        cells = [f"{column[name]:,.0f}" if name in column else "" for column in columns]
        if ratio:
            ours, theirs = (column.get(name) for column in columns)
            cells.append(f"{ours / theirs:.2f}" if ours is not None and theirs else "")
        print_row(*leading, name, *cells)


def print_comparison(programs: Sequence[str], runs: Sequence[Sequence[Figures]]) -> None:
    """A table with a column for each program, and with ratios if there are two."""
    ratio = len(programs) == 2
    print_header("Figure", *(pathlib.Path(program).name for program in programs), *(["Ratio"] if ratio else []))
    print_medians(runs, ratio=ratio)
