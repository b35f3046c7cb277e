#!/usr/bin/env python3
"""Whether each file of src/ and bench/ includes what it uses of the precompiled header.

The build includes src/precompiled/header/common.h before each of them, so the compiler would not notice. What
comes through an included file of ours counts.
"""
import functools
import os
import re
import sys

ROOT = os.path.dirname(os.path.dirname(os.path.dirname(os.path.abspath(__file__))))
COMMON = os.path.join(ROOT, "src", "precompiled", "header", "common.h")
INCLUDE = re.compile(r'^#include [<"]([^">]+)[">]', re.MULTILINE)
NO_CODE = re.compile(r'//.*|"(?:\\.|[^"\\\n])*"')


def std(names):
    return r"std::(?:%s)\b" % names.replace(" ", "|")


# By header of common.h: what tells that a file uses it.
USES = {
    "algorithm": std("all_of any_of binary_search clamp copy copy_n count count_if equal fill fill_n find find_if "
                     "find_if_not for_each generate is_sorted lower_bound max max_element min min_element "
                     "none_of nth_element partition remove remove_if replace reverse rotate search shuffle sort "
                     "stable_sort transform unique upper_bound") + r"(?=[(<])",
    "array": std("array to_array"),
    "atomic": std(r"atomic\w* memory_order\w*"),
    "charconv": std("from_chars to_chars"),
    "chrono": std("chrono"),
    "cmath": std("ceil exp fabs floor isfinite isinf isnan llround log log10 log2 lround pow round sqrt") + r"(?=\()",
    "cstdint": r"\bu?int(?:8|16|32|64|ptr)_t\b",
    "cstring": r"\b(?:memchr|memcmp|memcpy|memmove|memset|strchr|strcmp|strerror|strlen)(?=\()",
    "deque": std("deque"),
    "functional": std("function greater hash invoke less ref"),
    "map": std("map multimap"),
    "memory": std("addressof allocator construct_at make_shared make_unique shared_ptr unique_ptr weak_ptr"),
    "mutex": std("call_once lock_guard mutex once_flag scoped_lock unique_lock"),
    "optional": std("nullopt optional"),
    "set": std("multiset set"),
    "span": std("span"),
    "string": std("string to_string"),
    "string_view": std("string_view"),
    "thread": std("jthread this_thread thread"),
    "utility": std("as_const declval exchange forward make_pair move pair swap") + r"(?=[(<])",
    "variant": std("get_if holds_alternative monostate variant visit"),
    "vector": std("vector"),
    "absl/container/flat_hash_map.h": r"absl::flat_hash_map\b",
    "absl/container/flat_hash_set.h": r"absl::flat_hash_set\b",
    "absl/status/statusor.h": r"absl::StatusOr\b",
    "absl/strings/str_cat.h": r"absl::Str(?:Append|Cat)\b",
    "absl/strings/str_format.h": r"absl::Str(?:Append)?Format\b",
    "absl/strings/str_join.h": r"absl::StrJoin\b",
}


def text_of(path):
    with open(path, encoding="utf-8") as file:
        return file.read()


@functools.cache
def included(path):
    """The foreign headers that it includes, directly or through files of ours."""
    out = set()
    for name in INCLUDE.findall(text_of(path)):
        places = (os.path.dirname(path), os.path.join(ROOT, "src"), os.path.join(ROOT, "include"))
        ours = next((file for place in places if os.path.isfile(file := os.path.join(place, name))), None)
        out |= included(os.path.normpath(ours)) if ours else {name}
    return out


def main():
    unknown = included(COMMON) ^ set(USES)
    wrong = ["%s: not the same here and in common.h" % name for name in sorted(unknown)]
    for top in ("include", "src", "bench"):
        for directory, _, names in os.walk(os.path.join(ROOT, top)):
            for name in names:
                path = os.path.join(directory, name)
                if not name.endswith((".h", ".cpp")) or path == COMMON:
                    continue
                code = NO_CODE.sub("", text_of(path))
                for header, use in USES.items():
                    found = re.search(use, code)
                    if found and header not in included(path):
                        wrong.append("%s uses %s and does not include <%s>"
                                     % (os.path.relpath(path, ROOT), found[0], header))
    print("\n".join(wrong) or "every file includes what it uses")
    return 1 if wrong else 0


if __name__ == "__main__":
    sys.exit(main())
