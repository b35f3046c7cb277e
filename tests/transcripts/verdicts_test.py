"""When a difference counts, with a witness and a clock that the test controls."""
import itertools
import types
import unittest

from verdicts import FAILED, PASSED, SKIPPED, Case, judge, witnessed


def case(*differences, timed=True):
    left = iter(differences)
    return Case("a case", timed, lambda _: next(left))


def verdict(one, *stalls):
    """The replays last from 0 to 1 s, from 2 to 3 s, and so on."""
    return witnessed(one, types.SimpleNamespace(noted=stalls), itertools.count().__next__)[0]


class Verdicts(unittest.TestCase):
    def test_a_difference_without_a_pause_fails_at_once(self):
        self.assertEqual(verdict(case("late", "")), FAILED)

    def test_short_stalls_and_pauses_at_other_times_excuse_nothing(self):
        self.assertEqual(verdict(case("late", ""), (-1, -0.1), (0.5, 0.52), (1.1, 1.9)), FAILED)

    def test_after_a_pause_the_next_replay_decides(self):
        self.assertEqual(verdict(case("late", ""), (0.2, 0.4)), PASSED)
        self.assertEqual(verdict(case("late", "late"), (0.2, 0.4)), FAILED)

    def test_there_is_no_third_replay(self):
        self.assertEqual(verdict(case("line 1: a", "line 2: a", ""), (0, 9)), FAILED)

    def test_without_a_witness_only_timed_cases_are_excused(self):
        self.assertEqual(judge(case("late"), None, 1)[0], SKIPPED)
        self.assertEqual(judge(case("wrong", timed=False), None, 1)[0], FAILED)


if __name__ == "__main__":
    unittest.main(buffer=True)
