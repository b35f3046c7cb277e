"""Decides whether a failed program runs once more: only if pauses of the machine explain all its failures."""
import re
from collections.abc import Sequence

from test_programs import Outcome
from test_results import closing_counts

# Shorter pauses explain nothing. Outside the suite `timing`, the tightest limits are the server's own timeouts.
PAUSE_SECONDS = {"integration": 1.0, "interop": 1.0, "releases": 1.0, "timing": 0.05}
# tests/server_process.py writes these lines.
TIMEOUT_LINE = re.compile(r"^TIMEOUT (\d+\.\d+) (\d+\.\d+) (.*)$", re.MULTILINE)
FINAL_LINE = re.compile(r"^\s*(FATAL|DISTURBED) ", re.MULTILINE)  # a wrong result, or a retry that was used already


def retry_reason(outcome: Outcome, pauses: Sequence[tuple[float, float]]) -> str:
    """Empty if the failure stands. One that the program does not call a timeout is a wrong result."""
    shortest = PAUSE_SECONDS.get(outcome.program.suite)
    timeouts = TIMEOUT_LINE.findall(outcome.output)
    counts = closing_counts(outcome.output)
    if not shortest or outcome.status != 1 or outcome.error or FINAL_LINE.search(outcome.output):
        return ""
    if not counts or counts[1] != len(timeouts):
        return ""
    reasons = []
    for begin, end, text in timeouts:
        pause = max((min(until, float(end)) - max(since, float(begin)) for since, until in pauses), default=0)
        if pause < shortest:
            return ""
        reasons.append(f"{text} (the machine paused for {1000 * pause:.0f} ms)")
    return "; ".join(reasons)
