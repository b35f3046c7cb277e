"""Decides whether a failed program runs once more: only if pauses of the machine explain all its failures."""
import re
from collections.abc import Sequence

from test_programs import Outcome
from test_results import closing_counts

SUITES = ("integration", "interop", "releases", "timing")
# A lost message looks like a timeout too. So a pause explains one only if it took half of the wait, which is the end of
# the case.
WAIT_SECONDS = 30
PAUSE_SHARE = 0.5
# tests/server_process.py writes these lines.
TIMEOUT_LINE = re.compile(r"^TIMEOUT (\d+\.\d+) (\d+\.\d+) (.*)$", re.MULTILINE)
FINAL_LINE = re.compile(r"^\s*(FATAL|DISTURBED) ", re.MULTILINE)  # a wrong result, or a retry that was used already


def retry_reason(outcome: Outcome, pauses: Sequence[tuple[float, float]]) -> str:
    """Empty if the failure stands. One that the program does not call a timeout is a wrong result."""
    timeouts = TIMEOUT_LINE.findall(outcome.output)
    counts = closing_counts(outcome.output)
    if outcome.program.suite not in SUITES or outcome.status != 1 or outcome.error or FINAL_LINE.search(outcome.output):
        return ""
    if not counts or counts[1] != len(timeouts):
        return ""
    reasons = []
    for began, ended, text in timeouts:
        begin, end = max(float(began), float(ended) - WAIT_SECONDS), float(ended)
        pause = max((min(until, end) - max(since, begin) for since, until in pauses), default=0)
        if pause <= PAUSE_SHARE * (end - begin):
            return ""
        reasons.append(f"{text} (the machine paused for {1000 * pause:.0f} ms)")
    return "; ".join(reasons)
