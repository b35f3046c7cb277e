#!/usr/bin/env python3
"""Replays all golden transcripts that are not in pending.txt, on each backend and shard count.

  check_transcripts.py --server build/martlet-server [--shards 1,2,4] [--backends io_uring,epoll]

replay.py works through one transcript after the other, with a fresh server for each; several of
them run side by side here. A backend that the kernel refuses is skipped and
the reason named. A server that breaks one of its own checks or makes a sanitizer speak fails too,
whatever its clients saw. Ends with `N passed, N failed, N skipped`; exits 1 on a failure.

--pending replays the pending ones instead, to see which could leave the list. --folder jetstream takes
those of that folder, with its own list.
"""
import argparse
import concurrent.futures
import glob
import os
import re
import subprocess
import sys

HERE = os.path.dirname(os.path.abspath(__file__))
sys.path.insert(0, os.path.join(HERE, "..", "..", "tools"))
sys.path.append(os.path.dirname(HERE))
import probe_io_uring  # noqa: E402  (found by the lines above)
from server_process import tell_retried  # noqa: E402

REPLAY = os.path.join(HERE, "replay.py")
FAULT = "(a fault)"
PIECES = 4  # a variation is cut into this many, so that the workers finish together


def read_pending(path):
    """Name to reason."""
    pending = {}
    with open(path, encoding="utf-8") as lines:
        for number, line in enumerate(lines, 1):
            line = line.split("#", 1)[0].strip()
            if not line:
                continue
            name, _, reason = line.partition(" ")
            if not reason.strip():
                sys.exit("%s:%d: %s has no reason" % (path, number, name))
            if name in pending:
                sys.exit("%s:%d: %s is named twice" % (path, number, name))
            pending[name] = reason.strip()
    return pending


def transcripts(folder):
    names = sorted(os.path.relpath(path, HERE) for path in glob.glob(os.path.join(folder, "[0-9]*.txt")))
    if not names:
        sys.exit("no transcripts in " + folder)
    return names


def replay(command, names, timeout):
    """(name, failure text or "") for each of `names`, and one more row for each fault of a server."""
    argv = [sys.executable, REPLAY, "--server-cmd", command, "--timeout", str(timeout)]
    done = subprocess.run(argv + [os.path.join(HERE, name) for name in names], stdout=subprocess.PIPE,
                          stderr=subprocess.STDOUT, text=True, errors="replace", check=False)
    results, current, faults = {}, None, []
    for line in done.stdout.splitlines():
        words = line.split()
        if line.startswith("FATAL "):
            current = None
            faults.append(line[len("FATAL "):])
        elif re.match(r"(ok|FAIL)\s+\S+\.txt", line):
            current = words[1]
            results[current] = "" if words[0] == "ok" else "failed"
        elif line.startswith("      ") and current and results[current]:
            results[current] += "\n" + line
        elif line.startswith("      ") and faults and not current:
            faults[-1] += "\n" + line
    lost = "failed\n      replay.py gave no result: " + done.stdout[-500:]
    return [(name, results.get(os.path.basename(name), lost)) for name in names] + [(FAULT, text) for text in faults]


def run(variations, names, jobs, timeout, again):
    """Replays `names` in every variation; yields (label, name, failure text) as they come.

    `again`: what fails gets a second try, because a machine that stands still changes what comes next. A
    fault of the server itself does not.
    """
    def piece(label, command, part):
        results = replay(command, part, timeout)
        late = {name: text for name, text in results if again and text and name != FAULT}
        if late:
            results = [one for one in results if one[0] not in late] + replay(command, list(late), timeout)
        for name, text in results:
            if name in late and not text:
                tell_retried("%s: %s %s" % (label, name, late[name]))
        return [(label, name, text) for name, text in results]

    with concurrent.futures.ThreadPoolExecutor(jobs) as pool:
        futures = [pool.submit(piece, label, command, names[start::PIECES])
                   for label, command in variations for start in range(PIECES) if names[start::PIECES]]
        for future in concurrent.futures.as_completed(futures):
            yield from future.result()


def main():
    parser = argparse.ArgumentParser(description=__doc__,
                                     formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--server", required=True, help="server command")
    parser.add_argument("--shards", default="1,2,4", help="shard counts; empty: do not say any")
    parser.add_argument("--backends", default="io_uring,epoll", help="empty: do not say any")
    parser.add_argument("--rounds", type=int, default=1, help="replay everything this many times")
    parser.add_argument("--jobs", type=int, default=4, help="replays side by side")
    parser.add_argument("--timeout", type=float, default=30, help="seconds per expectation")
    parser.add_argument("--folder", default="", help="of transcripts, in the one of this program")
    parser.add_argument("--pending", action="store_true", help="replay the pending ones instead")
    options = parser.parse_args()

    folder = os.path.join(HERE, options.folder)
    everything = transcripts(folder)
    pending = {os.path.join(options.folder, name): reason
               for name, reason in read_pending(os.path.join(folder, "pending.txt")).items()}
    unknown = sorted(set(pending) - set(everything))
    if unknown:
        sys.exit("pending.txt names transcripts that do not exist: " + " ".join(unknown))
    names = [name for name in everything if (name in pending) == options.pending]

    failed = skipped = 0
    variations = []
    for backend in options.backends.split(","):
        for shards in options.shards.split(","):
            label = " ".join(filter(None, [backend, shards and "shards=" + shards])) or "default"
            reason = probe_io_uring.refusal() if backend == "io_uring" else ""
            if reason:
                print("SKIP %s (%d transcripts): %s" % (label, len(names), reason))
                skipped += len(names)
                continue
            flags = (["--shards", shards] if shards else []) + \
                (["--io_backend", backend] if backend else [])
            variations.append((label, " ".join([os.path.abspath(options.server)] + flags)))

    passed = dict.fromkeys((label for label, _ in variations), 0)
    for _ in range(options.rounds):
        for label, name, text in run(variations, names, max(1, options.jobs), options.timeout,
                                     again=options.folder == "jetstream"):
            if text:
                failed += 1
                if name == FAULT:
                    print("FATAL " + text)
                print("FAIL %s: %s %s" % (label, name, text), flush=True)
            else:
                passed[label] += 1
                if options.pending:
                    print("passes now: %s (%s)" % (name, label))
    for label, count in passed.items():
        print("%-24s %d of %d passed" % (label, count, len(names) * options.rounds))
    if not options.pending:
        print("PENDING %d of %d transcripts wait for features, see pending.txt"
              % (len(pending), len(everything)))
    print("%d passed, %d failed, %d skipped" % (sum(passed.values()), failed, skipped))
    return 1 if failed else 0


if __name__ == "__main__":
    sys.exit(main())
