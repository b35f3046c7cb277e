"""Of the C++ files given, prints those of the submission, `--`, and the rotation's folders."""
import os
import re
import sys
import zlib
from collections.abc import Collection, Mapping

import checkout
from test_rotation import COUNT

INCLUDE = re.compile(r'^#include ["<](.+\.h)[">]', re.MULTILINE)


def shared_length(one: str, other: str) -> int:
    """Of their common beginning."""
    return next((at for at, pair in enumerate(zip(one, other + "\0", strict=False)) if pair[0] != pair[1]), len(one))


def includer(header: str, includes: Mapping[str, Collection[str]]) -> str:
    """The nearest source file that includes it, since clang-tidy sees a header only so; else the header itself."""
    reached = [header]
    for name in reached:
        users = [user for user, names in includes.items() if user not in reached and any(
            name in (f"{top}/{one}" for top in ("src", "include", os.path.dirname(user)))
            or name.startswith("tests/") and user.startswith("tests/") and name.endswith("/" + one) for one in names)]
        if sources := [user for user in users if user.endswith(".cpp")]:
            return max(sources, key=lambda source: shared_length(source, header))
        reached += users
    return header


def select(includes: Mapping[str, Collection[str]], changed: Collection[str], rotation: int) -> list[str]:
    if any(name.endswith(".clang-tidy") for name in changed):
        return sorted(includes)
    chosen = includes.keys() & changed
    chosen |= {includer(name, includes) for name in chosen if name.endswith(".h")}
    in_turn = {name for name in includes if zlib.crc32(os.path.dirname(name).encode()) % COUNT == rotation}
    return [*sorted(chosen), "--", *sorted(in_turn - chosen)]


if __name__ == "__main__":
    print(*select({name: INCLUDE.findall((checkout.ROOT / name).read_text()) for name in sys.argv[1:]},
                  checkout.submission(), checkout.rotation_number()), sep="\n")
