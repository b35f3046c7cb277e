"""The part of all tests that one run takes. Together, the rotations run every program of every build."""
import dataclasses
from collections.abc import Sequence

from test_programs import Program

BACKENDS = ("io_uring", "epoll")
SANITIZERS = ("asan", "tsan")
PARTS = 3
COUNT = len(BACKENDS) * len(SANITIZERS) * PARTS
# The suites of which a run takes one part.
DIVIDED_IF_SHORT = ("integration",)
DIVIDED_IN_RELEASE = ("interop", "timing")
DIVIDED_WITH_SANITIZER = ("integration", "transcripts")
ALWAYS = "always"  # the tag of programs that the release build runs in every rotation, on all their backends


@dataclasses.dataclass(frozen=True)
class Rotation:
    number: int
    both_backends: bool = False
    is_short: bool = False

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
        backends = Rotation(self.number).backends if sanitized else self.backends
        divided = DIVIDED_WITH_SANITIZER if sanitized else DIVIDED_IF_SHORT if self.is_short else DIVIDED_IN_RELEASE
        always = [one for one in programs if ALWAYS in one.tags and not sanitized]
        others = on_backends([one for one in programs if one not in always], backends)
        in_turns = sorted((one for one in others if one.suite in divided), key=lambda one: (one.suite, one.name))
        return always + [one for one in others if one.suite not in divided] + in_turns[self.part::PARTS]


def on_backends(programs: Sequence[Program], backends: Sequence[str]) -> list[Program]:
    """Drops NAME-BACKEND where NAME exists for a chosen backend too. pytest does the same for the cases of the rest."""
    names = {one.name for one in programs}
    dropped = {name.removesuffix(chosen) + other for name in names for chosen in backends if name.endswith(chosen)
               for other in BACKENDS if other not in backends}
    return [dataclasses.replace(one, environment={**one.environment, "MARTLET_BACKENDS": ",".join(backends)})
            for one in programs if one.name not in dropped]
