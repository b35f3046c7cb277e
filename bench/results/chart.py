"""Ratios as an SVG bar chart. The axis is logarithmic, so that a loss looks as large as an equal gain."""
import html
import math

from figures import Figure

WIDTH, LEFT, RIGHT, TOP, ROW = 860, 310, 730, 66, 36
BETTER, WORSE, UNCLEAR, INK, MUTED, GRID = "#2474b5", "#d9661f", "#a5adb5", "#1f2328", "#59636e", "#e1e5e9"


def text(x: float, y: float, content: str, size: int = 13, colour: str = INK, anchor: str = "start") -> str:
    return (f'<text x="{x:.0f}" y="{y:.0f}" font-size="{size}" fill="{colour}" text-anchor="{anchor}">'
            f'{html.escape(content)}</text>')


def box(x1: float, x2: float, y: float, height: float, colour: str) -> str:
    return f'<rect x="{min(x1, x2):.1f}" y="{y}" width="{abs(x2 - x1):.1f}" height="{height}" fill="{colour}"/>'


def svg(title: str, figures: list[Figure]) -> str:
    powers = [0.0, *(math.log2(figure.gain[1]) for figure in figures if figure.gain)]
    first, last = math.floor(min(powers) - 0.2), math.ceil(max(powers) + 0.2)
    bottom = TOP + ROW * len(figures)

    def x(ratio: float) -> float:
        return LEFT + (RIGHT - LEFT) * min(1, max(0, (math.log2(ratio) - first) / (last - first)))

    parts = [box(0, WIDTH, 0, bottom + 34, "#ffffff"), text(16, 28, title, 17),
             text(16, 48, "Right of 1x is better. Logarithmic scale; lines are 95 % confidence intervals. "
                  "A bar without a line has too few rounds for one.", 12, MUTED)]
    for power in range(first, last + 1):
        at = x(2.0 ** power)
        parts += [box(at - 0.5, at + 0.5, TOP, bottom - TOP, GRID if power else INK),
                  text(at, bottom + 18, f"{2 ** power}x" if power >= 0 else f"1/{2 ** -power}", 12, MUTED, "middle")]
    for row, figure in enumerate(figures):
        y = TOP + ROW * row
        parts += [text(16, y + 15, figure.scenario.name), text(16, y + 29, figure.label, 11, MUTED)]
        if figure.gain:
            low, estimate, high = figure.gain
            parts.append(box(x(1), x(estimate), y + 8, 20, {1: BETTER, 0: UNCLEAR, -1: WORSE}[figure.direction]))
            if low < high:
                parts.append(box(x(low), x(high), y + 17, 2, INK))
        parts.append(text(WIDTH - 16, y + 22, figure.outcome, anchor="end"))
    opening = (f'<svg xmlns="http://www.w3.org/2000/svg" width="{WIDTH}" height="{bottom + 34}" '
               f'viewBox="0 0 {WIDTH} {bottom + 34}" font-family="sans-serif">')
    return "\n".join([opening, *parts, "</svg>\n"])
