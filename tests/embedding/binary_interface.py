#!/usr/bin/env python3
"""Records the binary interface of a built libmartlet in interfaces/, unless its version has been released.

The library has no debug information, so abidw reads the types from a probe that includes the public headers.
Its report has 2 MB, nearly all about the standard library; the record keeps a line for each of our declarations.
"""
import argparse
import pathlib
import re
import subprocess
import tempfile
from xml.etree import ElementTree

ROOT = pathlib.Path(__file__).resolve().parents[2]
RECORDS = pathlib.Path("tests/embedding/interfaces")
# Always GCC, because compilers spell the same type differently.
TOOLS = ("abidw", "g++", "nm", "readelf")
SHORT_NAMES = [(r"\b(std|__cxx11|chrono|martlet)::", ""), (r" (?=>)", ""),
               (r"basic_(string|string_view)<char(, char_traits<char>)?(, allocator<char>)?>", r"\1"),
               (r", (allocator|less|default_delete)<([^<>]|<([^<>]|<[^<>]*>)*>)*>", "")]
PROBE = """
#include <type_traits>
// Only a trivial result can come back in registers, and only a method is passed `this`.
struct Trivial;
struct NonTrivial;
template <class R> using Copy = std::conditional_t<std::is_trivially_copyable_v<R>, Trivial, NonTrivial>;
template <class R, class = Copy<R>> struct MethodReturning {};
template <class R, class = Copy<R>> struct FunctionReturning {};
"""


def output(*command, **options):
    return subprocess.run(command, stdout=subprocess.PIPE, text=True, check=True, **options).stdout


def soname(library):
    return re.search(r"SONAME.*\[(.*)\]", output("readelf", "--dynamic", library))[1]


def version_of(library):
    return soname(library).removeprefix("libmartlet.so.")


def exported_functions(library):
    lines = output("nm", "--dynamic", "--defined-only", "--demangle", library).splitlines()
    return sorted({line.split(" ", 2)[2] for line in lines})


def releases(root):
    """The commit of each released version."""
    lines = [line.partition("#")[0].split() for line in (root / "tools/releases.txt").read_text().splitlines()]
    return {version: commit for commit, version in filter(None, lines)}


def probe_source(include, functions):
    """A symbol does not tell what its function returns, so the probe has a variable of a type that does."""
    lines = [f"#include <{path.relative_to(include)}>" for path in sorted(include.rglob("*.h"))] + [PROBE]
    for number, function in enumerate(functions):
        scope, name, parameters, qualifiers = re.fullmatch(r"([\w:]+)::(~?\w+)(?:\[.*?\])*(\(.*\))(.*)",
                                                           function).groups()
        if name.lstrip("~") != scope.rpartition("::")[2]:
            lines += [f"template <class R, class C> MethodReturning<R> Of{number}(R (C::*){parameters}{qualifiers});",
                      f"template <class R> FunctionReturning<R> Of{number}(R (*){parameters});",
                      f"decltype(Of{number}(&{scope}::{name})) result{number};"]
    return "\n".join(lines)


class Report:
    """The XML that abidw writes."""

    def __init__(self, text):
        self.root = ElementTree.fromstring(text)
        self.types = {node.get("id"): node for node in self.root.iterfind(".//*[@id]")}

    def type_of(self, user):
        node = self.types[user.get("type-id")]
        if node.tag == "typedef-decl":
            return self.type_of(node)
        if node.get("name"):
            return node.get("name")
        if node.tag == "qualified-type-def":
            return " ".join([*filter(node.get, ("const", "volatile")), self.type_of(node)])
        parts = [self.type_of(part) for part in node.iter() if part.get("type-id")]
        return f"{node.tag}({', '.join(parts)}) of {node.get('size-in-bits')} bits"

    def declarations(self, scope, prefix=""):
        for node in sorted([*scope, *scope.iterfind("member-type/*")], key=lambda node: node.get("name", "")):
            name = prefix + node.get("name", "")
            if node.tag == "enum-decl":
                underlying = self.types[node.find("underlying-type").get("type-id")]
                yield f"{name}: enum of {underlying.get('size-in-bits')} bits"
                yield from (f"{name}::{item.get('name')}: {item.get('value')}" for item in node.iter("enumerator"))
            elif node.tag in ("class-decl", "union-decl") and not node.get("is-declaration-only"):
                bases = "".join(f", base {self.type_of(base)}" for base in node.iterfind("base-class"))
                yield f"{name}: {node.get('size-in-bits')} bits{bases}"
                for member in node.iterfind("data-member"):
                    if not member.get("static"):
                        field, offset = member.find("var-decl"), member.get("layout-offset-in-bits", 0)
                        yield f"{name}.{field.get('name')}: {self.type_of(field)} at {offset}"
                yield from self.declarations(node, name + "::")
            elif node.tag == "namespace-decl":
                yield from self.declarations(node, name + "::")


def describe(include, functions):
    """The lines of the record for these exported functions and the headers in the folder `include`."""
    with tempfile.TemporaryDirectory() as folder:
        probe = pathlib.Path(folder, "probe.so")
        output("g++", "-std=c++20", "-g", "-fno-eliminate-unused-debug-types", "-femit-class-debug-always", "-shared",
               "-fPIC", "-I", include, "-o", probe, "-xc++", "-", input=probe_source(include, functions))
        report = Report(output("abidw", "--load-all-types", "--no-show-locs", probe))
    lines = []
    for number, function in enumerate(functions):
        result = report.root.find(f"abi-instr/var-decl[@name='result{number}']")
        lines.append(f"{function}: {'no result' if result is None else report.type_of(result)}")
    for namespace in report.root.iterfind("abi-instr/namespace-decl[@name='martlet']"):
        lines += report.declarations(namespace)
    for pattern, replacement in SHORT_NAMES:
        lines = [re.sub(pattern, replacement, line) for line in lines]
    return list(dict.fromkeys(lines))


def differences(old, new):
    return [f"- {line}" for line in old if line not in new] + [f"+ {line}" for line in new if line not in old]


def record(root, library):
    version = version_of(library)
    if version in releases(root):
        raise SystemExit(f"{version} has been released, so its interface is final. Raise the version and build again.")
    path = root / RECORDS / f"{version}.txt"
    path.write_text("\n".join(describe(root / "include", exported_functions(library))) + "\n")
    return path


if __name__ == "__main__":
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("library", nargs="?", type=pathlib.Path, default=ROOT / "build/src/embed/libmartlet.so")
    built = parser.parse_args().library
    if not built.exists():
        parser.error(f"{built} is not built")
    print(record(ROOT, built))
