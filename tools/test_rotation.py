"""The part of all tests that one run takes. Together, the rotations and seeds run every program of every build."""
import dataclasses
import itertools
import pathlib
import random
import re
from collections.abc import Collection, Sequence

from test_areas import touched
from test_programs import HEAVY, PARTS, Program

BACKENDS = ("io_uring", "epoll")
SANITIZERS = ("asan", "tsan")
COUNT = len(BACKENDS) * len(SANITIZERS) * PARTS
# The suites of which a run takes one part.
DIVIDED_IN_RELEASE = ("interop", "timing")
DIVIDED_WITH_SANITIZER = ("transcripts",)
ALWAYS = "always"  # the tag of programs that the release build runs in each run of CI, on all their backends
SAMPLES = {"fuzzing": 4, "releases": 1}  # of these suites the seed chooses so many programs
INTEGRATION_PARTS = COUNT // len(BACKENDS)  # in the release build, so that each part gets each backend
SMALL_PARTS = 16  # of the suite integration, for a sanitizer; the seed chooses one


@dataclasses.dataclass(frozen=True)
class Rotation:
    number: int
    both_backends: bool = False
    is_short: bool = False
    seed: int = 0
    changed: Collection[str] = ()  # the files of the submission

    @property
    def backends(self) -> Sequence[str]:
        return BACKENDS if self.both_backends else [BACKENDS[self.number % len(BACKENDS)]]

    @property
    def sanitizer(self) -> str:
        return SANITIZERS[self.number // len(BACKENDS) % len(SANITIZERS)]

    @property
    def part(self) -> int:
        return self.number % PARTS

    def select(self, programs: Sequence[Program], sanitized: bool) -> list[Program]:
        if self.is_short:
            listed = short_tests()
            return on_backends([one for one in programs if short_name(one) in listed], self.backends)
        always = [one for one in programs if ALWAYS in one.tags and not sanitized]
        others = sorted((one for one in programs if one not in always), key=lambda one: (one.suite, one.name))
        chosen = self._share(on_backends(others, Rotation(self.number).backends), sanitized)
        if self.both_backends and not sanitized:
            chosen = self._with_second_backend(chosen, others)
        return always + chosen

    def _share(self, programs: Sequence[Program], sanitized: bool) -> list[Program]:
        divided = DIVIDED_WITH_SANITIZER if sanitized else DIVIDED_IN_RELEASE
        chosen, in_turns = [], []
        for suite, group in itertools.groupby(programs, lambda one: one.suite):
            members = list(group)
            if suite in SAMPLES:
                chosen += random.Random(self.seed).sample(members, min(SAMPLES[suite], len(members)))
            elif suite == "integration" and sanitized:
                chosen += members[self.seed % SMALL_PARTS::SMALL_PARTS]
            elif suite == "integration":
                wanted = touched(members, self.changed) + members[self.number // len(BACKENDS)::INTEGRATION_PARTS]
                chosen += [one for one in members if one in wanted]
            elif suite in divided:
                in_turns += members
            else:
                heavy = [one for one in members if sanitized and HEAVY in one.tags]
                chosen += [one for one in members if one not in heavy]
                in_turns += heavy
        return chosen + in_turns[self.part::PARTS]

    def _with_second_backend(self, chosen: Sequence[Program], programs: Sequence[Program]) -> list[Program]:
        """Of the suite integration only one part gets it, because all would not fit the time of CI."""
        twice = [one for one in chosen if one.suite not in (*SAMPLES, "integration")]
        twice += [one for one in chosen if one.suite == "integration"][self.part::PARTS]
        stems = set(map(stem, twice))
        return (on_backends([one for one in programs if stem(one) in stems], BACKENDS)
                + [one for one in chosen if stem(one) not in stems])


def short_tests() -> set[str]:
    lines = pathlib.Path(__file__).with_name("short_tests.txt").read_text(encoding="utf-8").splitlines()
    return {line for line in lines if line and not line.startswith("#")}


def short_name(program: Program) -> str:
    """As short_tests.txt names it."""
    return f"{program.suite} {re.sub('[-_](io_uring|epoll)$', '', program.name)}"


def stem(program: Program) -> tuple[str, str]:
    """The same for programs that differ only in their backend."""
    return program.suite, program.name.removesuffix(BACKENDS[0]).removesuffix(BACKENDS[1])


def on_backends(programs: Sequence[Program], backends: Sequence[str]) -> list[Program]:
    """Drops NAME-BACKEND where NAME exists for a chosen backend too. pytest does the same for the cases of the rest."""
    names = {one.name for one in programs}
    dropped = {name.removesuffix(chosen) + other for name in names for chosen in backends if name.endswith(chosen)
               for other in BACKENDS if other not in backends}
    return [dataclasses.replace(one, environment={**one.environment, "MARTLET_BACKENDS": ",".join(backends)})
            for one in programs if one.name not in dropped]
