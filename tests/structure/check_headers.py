#!/usr/bin/env python3
"""Compiles each header alone, behind the precompiled header of src/.

  check_headers.py --build DIR [--clang COMMAND] [--jobs N] HEADER...

Takes the include paths from DIR/compile_commands.json. Exits 1 and prints the compiler's words where a header
needs one of ours that it does not include itself. The compiler is clang, which reads only the parts of a
precompiled header that a file uses. Headers that passed and did not change are not compiled again.
"""
import argparse
import concurrent.futures
import json
import os
import shlex
import subprocess
import sys

HERE = os.path.dirname(os.path.abspath(__file__))
ROOT = os.path.dirname(os.path.dirname(HERE))
COMMON = os.path.join(ROOT, "src", "precompiled", "header", "common.h")
PRECOMPILED = "common.pch"

sys.path.append(os.path.join(ROOT, "tools"))
from known_clean import KnownClean  # noqa: E402  (found by the line above)


def compile_flags(build):
    """With the include paths of all our sources."""
    with open(os.path.join(build, "compile_commands.json"), encoding="utf-8") as text:
        words = (word for entry in json.load(text) for word in shlex.split(entry["command"]))
        return ["-std=c++23", "-Wno-cpp",
                *dict.fromkeys(word for word in words if word.startswith(("-I..", "-isystem")))]


def compile_alone(command, build, known, header):
    """The compiler's complaint, or an empty string."""
    name = os.path.relpath(header, ROOT)
    source = os.path.join("headers", name + ".cpp")
    os.makedirs(os.path.join(build, os.path.dirname(source)), exist_ok=True)
    path = os.path.relpath(header, os.path.join(build, os.path.dirname(source)))
    with open(os.path.join(build, source), "w", encoding="utf-8") as text:
        text.write('#include "%s"\n#include "%s"\n' % (path, path))  # twice: the guard is checked too
    key = known.key(["c++", *command[1:]], source, build, system=False)
    if key and known.has(key):
        return ""
    done = subprocess.run(command + ["-include-pch", PRECOMPILED, "-fsyntax-only", source], cwd=build,
                          capture_output=True, text=True, check=False)
    if key and not done.returncode:
        known.add(key)
    return done.stderr if done.returncode else ""


def main():
    parser = argparse.ArgumentParser(description=__doc__,
                                     formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--build", required=True, help="configured build folder")
    parser.add_argument("--clang", default="clang++")
    parser.add_argument("--jobs", type=int, default=len(os.sched_getaffinity(0)))
    parser.add_argument("headers", nargs="*")
    options = parser.parse_args()
    options.build = os.path.abspath(options.build)
    command = [options.clang, *compile_flags(options.build)]
    subprocess.run(command + ["-fpch-instantiate-templates", "-x", "c++-header", COMMON,
                              "-o", PRECOMPILED], cwd=options.build, check=True)
    with open(COMMON, encoding="utf-8") as common:
        known = KnownClean(subprocess.check_output([options.clang, "--version"], text=True), common.read())
    paths = [os.path.abspath(name) for name in options.headers]
    failed = 0
    with concurrent.futures.ThreadPoolExecutor(options.jobs) as pool:
        complaints = pool.map(lambda path: compile_alone(command, options.build, known, path), paths)
        for path, complaint in zip(paths, complaints):
            if complaint:
                failed += 1
                print("FAIL %s does not compile alone\n%s" % (os.path.relpath(path, ROOT), complaint))
    print("%d passed, %d failed, 0 skipped" % (len(paths) - failed, failed))
    return 1 if failed else 0


if __name__ == "__main__":
    sys.exit(main())
