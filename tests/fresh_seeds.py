"""The seeds of random tests, as in support/fresh_seeds.h."""
import os


def fresh_seed(otherwise: int) -> int:
    return int(os.environ.get("MARTLET_SEED", otherwise))


def seeds(count: int) -> list[int]:
    """Half of them begin at 0, and the rest at MARTLET_SEED."""
    fixed = count // 2
    first = fresh_seed(fixed)
    return [*range(fixed), *range(first, first + count - fixed)]
