#!/usr/bin/env python3
"""Replays all golden transcripts that are not in pending.txt, on each backend and shard count.

  check_transcripts.py --server build/martlet-server [--shards 1,2,4] [--backends io_uring,epoll]

Several transcripts are replayed side by side. A backend that the kernel refuses is skipped and
the reason named. A server that breaks one of its own checks or makes a sanitizer speak fails too,
whatever its clients saw. Ends with `N passed, N failed, N skipped`; exits 1 on a failure.

--pending replays the pending ones instead, to see which could leave the list. --folder jetstream takes
those of that folder, with its own list. With --routed their clients are on another member of a cluster.
"""
import argparse
import functools
import glob
import os
import sys

import verdicts
from replay import Transcript, serve
from routed_server import RoutedServer, for_other_member
from server_pool import ServerPool

HERE = os.path.dirname(os.path.abspath(__file__))
sys.path.insert(0, os.path.join(HERE, "..", "..", "tools"))
import probe_io_uring  # noqa: E402  (found by the line above)
import store_variation  # noqa: E402  (found by verdicts)

HALVES = {"both": slice(None), "even": slice(0, None, 2), "odd": slice(1, None, 2)}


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


def read_timed():
    """The paths of the transcripts that depend on time."""
    paths = {os.path.join(HERE, name) for name in read_pending(os.path.join(HERE, "timed.txt"))}
    unknown = sorted(path for path in paths if not os.path.exists(path))
    if unknown:
        sys.exit("timed.txt names transcripts that do not exist: " + " ".join(unknown))
    return paths


def main():
    parser = argparse.ArgumentParser(description=__doc__,
                                     formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--server", required=True, help="server command")
    parser.add_argument("--shards", default="1,2,4", help="shard counts; empty: do not say any")
    parser.add_argument("--backends", default="io_uring,epoll", help="empty: do not say any")
    parser.add_argument("--rounds", type=int, default=1, help="replay everything this many times")
    parser.add_argument("--full", action="store_true", help="start a new server for every transcript")
    parser.add_argument("--folder", default="", help="of transcripts, in the one of this program")
    parser.add_argument("--pending", action="store_true", help="replay the pending ones instead")
    parser.add_argument("--routed", action="store_true", help="connect to a member without the streams")
    verdicts.add_arguments(parser)
    store_variation.add_options(parser.add_argument)
    options = parser.parse_args()
    store_variation.choose(options.stream_shards, options.store_key)

    folder = os.path.join(HERE, options.folder)
    everything = transcripts(folder)
    lists = ["pending.txt", "not_routed.txt"] if options.routed else ["pending.txt"]
    pending = {os.path.join(options.folder, name): reason
               for file in lists for name, reason in read_pending(os.path.join(folder, file)).items()}
    unknown = sorted(set(pending) - set(everything))
    if unknown:
        sys.exit("pending.txt names transcripts that do not exist: " + " ".join(unknown))
    timed = {os.path.relpath(path, HERE) for path in read_timed()}
    names = [name for name in everything
             if (name in pending) == options.pending and verdicts.is_chosen(name in timed, options)]

    skipped = 0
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

    with ServerPool(fresh=options.full, start=RoutedServer if options.routed else serve) as servers:
        def play(command, name, patience):
            transcript = Transcript(os.path.join(HERE, name), name in timed)
            return servers.play(command, for_other_member(transcript) if options.routed else transcript, patience)

        cases = [verdicts.Case("%s: %s" % (label, name), name in timed, functools.partial(play, command, name))
                 for label, command in variations for name in names]
        counts = verdicts.judge_all(cases * options.rounds, options, tell_passed=options.pending)
    if not options.pending:
        print("PENDING %d of %d transcripts wait for features, see pending.txt"
              % (len(pending), len(everything)))
    return verdicts.close(counts, skipped)


if __name__ == "__main__":
    sys.exit(main())
