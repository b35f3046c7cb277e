#!/usr/bin/env python3
"""Tests of tools/test: a small project with programs that fail in each way."""
import contextlib
import io
import os
import subprocess
import sys
import tempfile
import unittest

HERE = os.path.dirname(os.path.abspath(__file__))
sys.path.insert(0, os.path.join(HERE, "..", "..", "tools"))
import test_builds  # noqa: E402  (found by the line above)
import test_results  # noqa: E402
import test_suites  # noqa: E402

# Fails the first $2 times that it runs, with the words $3 and the status $4; $1 is where it counts.
PROGRAM = """#!/bin/sh
runs=$(cat "$1" 2>/dev/null | wc -c)
printf x >>"$1"
[ "$runs" -ge "$2" ] && exit 0
echo "$3"
[ "$4" = crash ] && kill -SEGV $$
exit "$4"
"""
SUITES = test_builds.SUITES + ("interop", "timing")
LATE = "FAIL it was late"
PROGRAMS = {  # name: suite, how often it fails, its words and status
    **{"always-" + suite: (suite, 9, LATE, "1") for suite in SUITES},
    "once": ("integration", 1, LATE, "1"),
    "once-unit": ("unit", 1, LATE, "1"),
    "lost": ("integration", 1, "FATAL message 7 was lost", "1"),
    "crashed": ("integration", 1, "", "crash"),
}


class Runner(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        with tempfile.TemporaryDirectory() as root:
            with open(os.path.join(root, "program.sh"), "w", encoding="utf-8") as file:
                file.write(PROGRAM)
            with open(os.path.join(root, "meson.build"), "w", encoding="utf-8") as file:
                file.write("project('martlet')\n")
                for name, (suite, times, words, status) in PROGRAMS.items():
                    file.write("test('%s', find_program('sh'), suite: '%s', args: [files('program.sh'), '%s', "
                               "'%d', '%s', '%s'])\n"
                               % (name, suite, os.path.join(root, name), times, words, status))
                file.write("add_test_setup('default', exclude_suites: ['timing'], is_default: true)\n")
            build = os.path.join(root, "build")
            subprocess.run(["meson", "setup", build, root], stdout=subprocess.DEVNULL, check=True)
            cls.results, said = [], io.StringIO()
            stage = test_builds.Stage("release", build, {}, SUITES, 4, {})
            with contextlib.redirect_stdout(said):
                cls.by_suite = test_suites.run_meson_tests(stage, SUITES, cls.results, test_results.Cost(""))
                cls.status = test_results.close(cls.results, [])
            cls.said = said.getvalue()
            cls.runs = {name: os.path.getsize(os.path.join(root, name)) for name in PROGRAMS}

    def failed(self, name):
        return any(text.startswith(name + ":") for result in self.results for text in result.failures)

    def test_one_that_always_fails_fails_the_run_in_every_suite(self):
        self.assertEqual(self.status, 1)
        for suite in SUITES:
            self.assertTrue(self.failed("always-" + suite), suite)
            again = suite in ("integration", "transcripts", "interop", "timing")
            self.assertEqual(self.runs["always-" + suite], 3 if again else 1, suite)

    def test_one_that_fails_once_is_listed_and_passes(self):
        self.assertFalse(self.failed("once"))
        self.assertEqual((self.runs["once"], self.by_suite["integration"].passed), (2, 1))
        self.assertRegex(self.said, r"needed another try.*\n  release integration  once: it was late\n\d+ passed")

    def test_a_repetition_after_a_pause_is_listed(self):
        result = test_results.Result("")
        result.add_output("program", "DISTURBED case 3 was late\n5 passed, 0 failed, 0 skipped\n", True)
        self.assertEqual((result.passed, result.disturbed), (5, ["program: case 3 was late"]))

    def test_a_unit_test_a_lost_message_and_a_crash_get_no_second_try(self):
        for name in ("once-unit", "lost", "crashed"):
            self.assertTrue(self.failed(name), name)
            self.assertEqual(self.runs[name], 1, name)


if __name__ == "__main__":
    unittest.main()
