"""What a replay counts as: passed, failed, or nothing because the machine's speed may have decided it."""
import collections
import concurrent.futures
import contextlib
import os
import sys
import time

HERE = os.path.dirname(os.path.abspath(__file__))
sys.path.append(os.path.dirname(HERE))
sys.path.append(os.path.join(os.path.dirname(HERE), "integration"))
from server_process import faults, tell_disturbed  # noqa: E402  (found by the lines above)
from stall_watch import StallWatch  # noqa: E402

PASSED, FAILED, SKIPPED = "ok", "FAIL", "SKIP"
PAUSE_SECONDS = 0.04  # below the narrowest margin in a transcript
# After a pause an answer may never come. A file that waits for a longer timer has a TIMEOUT line.
TIMED_PATIENCE_SECONDS = 4.0

# `play(patience)` replays it once, and returns the first difference or "".
Case = collections.namedtuple("Case", "title timed play")


def add_arguments(parser):
    parser.add_argument("--jobs", type=int, default=4, help="replays side by side")
    parser.add_argument("--timeout", type=float, default=30, help="seconds for each answer")
    parser.add_argument("--timed", choices=("too", "only", "no", "unjudged"), default="too",
                        help="whether to replay the files of timed.txt; unjudged: only a fault of the server fails")


def is_chosen(timed, options):
    return options.timed != ("no" if timed else "only")


def witnessed(case, watch, clock=time.monotonic):
    """(verdict, text) of a case that depends on time. If `watch` saw a pause during a difference, one more
    replay decides.
    """
    begin = clock()
    difference = case.play(TIMED_PATIENCE_SECONDS)
    end = clock()
    if difference:
        wait_for_all_cpus()
    pause = max((min(until, end) - max(since, begin) for since, until in watch.noted), default=0)
    note = f"{case.title}: the machine paused for {1000 * pause:.0f} ms; "
    if pause >= PAUSE_SECONDS and difference:
        tell_disturbed(note + difference)
        difference = case.play(TIMED_PATIENCE_SECONDS)
    elif pause >= PAUSE_SECONDS:
        print(f"no verdict on time: {note}the answers were right\n", end="", flush=True)
    return FAILED if difference else PASSED, difference


def wait_for_all_cpus():
    """The witness notes a pause when it is over, and that of another CPU may still last."""
    cpus = os.sched_getaffinity(0)
    for cpu in cpus:
        os.sched_setaffinity(0, {cpu})  # 0 is this thread
        time.sleep(0.005)
    os.sched_setaffinity(0, cpus)


def judge(case, watch, patience):
    """(verdict, text); without `watch` time is not judged."""
    if not case.timed:
        difference = case.play(patience)
        return FAILED if difference else PASSED, difference
    if watch:
        return witnessed(case, watch)
    difference = case.play(TIMED_PATIENCE_SECONDS)
    return (SKIPPED, "no verdict outside the suite timing: " + difference) if difference else (PASSED, "")


def judge_all(cases, options, tell_passed=False):
    """Replays the cases side by side and prints what did not pass; returns the number of each verdict."""
    counts = collections.Counter()
    judges_time = options.timed != "unjudged" and any(case.timed for case in cases)
    with StallWatch() if judges_time else contextlib.nullcontext() as watch, \
            concurrent.futures.ThreadPoolExecutor(options.jobs) as pool:
        for case, (verdict, text) in zip(cases, pool.map(lambda one: judge(one, watch, options.timeout), cases)):
            counts[verdict] += 1
            if verdict != PASSED or tell_passed:
                print(f"{verdict} {case.title} {text}\n", end="", flush=True)
    return counts


def close(counts, skipped):
    """Prints the last line and returns the exit status. Call it when all servers have ended: their faults count."""
    for fault in faults:
        print("FAIL " + fault.partition("\n")[0])
    failed = counts[FAILED] + len(faults)
    print(f"{counts[PASSED]} passed, {failed} failed, {counts[SKIPPED] + skipped} skipped")
    return 1 if failed else 0
