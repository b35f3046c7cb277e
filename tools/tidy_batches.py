#!/usr/bin/env python3
"""clang-tidy over files that stand in compile_commands.json, many at a time.

    tidy_batches.py TIDY BUILD_FOLDER deep|shallow FILE...

A file alone takes most of its time for the headers that all of them include. So files of one or more
targets are put into one, which is checked as if it were theirs. Where something is found, or names that only one of
them should know meet, its halves are checked, and in the end each file for itself: what is told in the
end is told of a file as it stands.
"""
import collections
import concurrent.futures
import itertools
import json
import os
import pathlib
import re
import shlex
import shutil
import subprocess
import sys

from known_clean import KnownClean

BATCH = 40  # files; the target that reaches this number is the last of its batch
# Each target in these folders has a namespace of its own, so several fit into a batch.
FAMILIES = ("src/", "tests/unit/")
LOCAL_INCLUDE = re.compile(r'^#include "(.+)"', re.MULTILINE)
# With long paths the analyzer takes most of the time, in tests eight tenths of it: every EXPECT forks
# them. The limit of nodes (75,000 by default) ends the search in the largest functions sooner.
SHALLOW = ["--extra-arg=-Xclang", "--extra-arg=-analyzer-config", "--extra-arg=-Xclang",
           "--extra-arg=mode=shallow,max-nodes=20000"]


class Checker:
    def __init__(self, tidy, folder, deep):
        self.tidy, self.folder, self.deep = tidy, os.path.abspath(folder), deep
        self.batches = os.path.join(self.folder, "batches")
        self.commands = {}
        settings = [pathlib.Path(name).read_text(encoding="utf-8") for name in tracked_settings()]
        version = subprocess.run([tidy, "--version"], stdout=subprocess.PIPE, text=True, check=True).stdout
        self.known = KnownClean(version, str(deep), *settings)
        with open(os.path.join(folder, "compile_commands.json"), encoding="utf-8") as text:
            for entry in json.load(text):
                path = os.path.realpath(os.path.join(entry["directory"], entry["file"]))
                self.commands[path] = flags_of(shlex.split(entry["command"]))

    def copy_settings(self):
        """A batch stands in a folder with the settings that those of its files have."""
        for settings in tracked_settings():
            copy = os.path.join(self.batches, settings)
            os.makedirs(os.path.dirname(copy), exist_ok=True)
            shutil.copy(settings, copy)

    def groups(self, files):
        """Lists of files that can be checked together, the longest first."""
        alike = collections.defaultdict(list)
        for name in sorted(files):
            path = os.path.realpath(name)
            if path not in self.commands:
                sys.exit(f"{name} is not in compile_commands.json, so it would not be checked")
            alike[tuple(self.commands[path])].append(name)
        families = collections.defaultdict(lambda: [[]])
        for target in alike.values():
            shares = len(target) > 1  # a single file is a program, with a main() of its own
            batches = families[next((top for top in FAMILIES if shares and target[0].startswith(top)), target[0])]
            if len(batches[-1]) >= BATCH:
                batches.append([])
            batches[-1] += target
        return sorted((batch for batches in families.values() for batch in batches), key=len, reverse=True)

    def flags(self, files):
        """Those of the first file, and the macros and include paths of the others."""
        first, *others = (self.commands[os.path.realpath(name)] for name in files)
        more = (word for flags in others for word in flags if word.startswith(("-I", "-D")) and word not in first)
        return [*first, *dict.fromkeys(more)]

    def check(self, files):
        """What is wrong with them, as text."""
        path = os.path.realpath(files[0]) if len(files) == 1 else self.batch(files)
        flags = self.flags(files)
        key = self.known.key(["c++", *flags], path, self.folder)
        if key and self.known.has(key):
            return ""
        found = self.run(path, flags)
        if found and len(files) == 1:
            print(found, end="", flush=True)  # at once: the rest may take minutes
        elif found:
            half = len(files) // 2
            found = self.check(files[:half]) + self.check(files[half:])
        if key and not found:
            self.known.add(key)
        return found

    def batch(self, files):
        """The path of one file that holds them all."""
        path = os.path.join(self.batches, f"{files[0]}.{len(files)}.cpp")
        os.makedirs(os.path.dirname(path), exist_ok=True)
        with open(path, "w", encoding="utf-8") as batch:
            for name in files:
                batch.write(moved(name, os.path.dirname(path)) + "\n")
        return path

    def run(self, path, flags):
        """What it says of `path`."""
        command = [self.tidy, "--quiet", "--extra-arg=-Wno-unknown-warning-option"]
        command += [] if self.deep else SHALLOW
        done = subprocess.run([*command, path, "--", *flags],
                              cwd=self.folder, stdout=subprocess.PIPE, stderr=subprocess.STDOUT,
                              text=True, errors="replace", check=False)
        # It counts what it suppressed in foreign headers, too.
        return done.stdout if done.returncode else ""


def moved(name, folder):
    """The text of a source file for a copy in `folder`: it still includes the headers beside the original."""
    def include(found):
        header = os.path.join(os.path.dirname(name), found[1])
        return '#include "%s"' % os.path.relpath(header, folder) if os.path.exists(header) else found[0]
    return LOCAL_INCLUDE.sub(include, pathlib.Path(name).read_text(encoding="utf-8"))


def tracked_settings():
    return subprocess.run(["git", "ls-files", "*/.clang-tidy", ".clang-tidy"], stdout=subprocess.PIPE, text=True,
                          check=True).stdout.split()


def flags_of(command):
    """Without compiler, input, outputs and what is there for the compiler's speed alone."""
    flags, skip = [], False
    for word in command[2 if os.path.basename(command[0]) == "ccache" else 1:]:
        is_gcc_only = word.startswith(("-mmemset-strategy=", "-munroll-only-small-loops"))
        if not (skip or is_gcc_only) and word not in ("-MD", "-MQ", "-MF", "-o", "-c", "-include", "-fno-exceptions"):
            flags.append(word)
        skip = word in ("-MQ", "-MF", "-o", "-c", "-include")
    return flags


def main():
    tidy, folder, depth, *files = sys.argv[1:]
    checker = Checker(tidy, folder, depth == "deep")
    checker.copy_settings()
    # Batches end at each `--`, so that what is known of one set of files does not depend on the others.
    sets = (names for is_end, names in itertools.groupby(files, "--".__eq__) if not is_end)
    groups = sorted((group for names in sets for group in checker.groups(names)), key=len, reverse=True)
    with concurrent.futures.ThreadPoolExecutor(len(os.sched_getaffinity(0))) as pool:
        return 1 if any(list(pool.map(checker.check, groups))) else 0


if __name__ == "__main__":
    sys.exit(main())
