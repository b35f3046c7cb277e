"""The library as its users get it: installed, found by pkg-config, used by example.cpp, and of one version."""
import os
import pathlib
import re
import shlex
import subprocess

import pytest

from binary_interface import ROOT, soname


def output(*command, **variables):
    return subprocess.run(command, env={**os.environ, **variables}, stdout=subprocess.PIPE, check=True).stdout.decode()


@pytest.fixture(scope="module")
def tree(request, tmp_path_factory):
    root = tmp_path_factory.mktemp("installed")
    build = pathlib.Path(request.config.getoption("server")).resolve().parent
    output("meson", "install", "-C", build, "--no-rebuild", "--tags", "runtime,devel", "--destdir", root)
    return root


def find(tree, name):
    (path,) = tree.rglob(name)
    return path


def test_example_builds_and_publishes(tree, tmp_path):
    # No other package is visible, so a dependency in martlet.pc is an error.
    flags = output("pkg-config", "--cflags", "--libs", "martlet", PKG_CONFIG_PATH="",
                   PKG_CONFIG_LIBDIR=find(tree, "martlet.pc").parent, PKG_CONFIG_SYSROOT_DIR=tree)
    output(*shlex.split(os.environ.get("CXX", "c++")), "-std=c++20", "-Wall", "-Wextra", "-Werror",
           pathlib.Path(__file__).with_name("example.cpp"), "-o", tmp_path / "example", *shlex.split(flags))
    printed = output(tmp_path / "example", LD_LIBRARY_PATH=find(tree, "libmartlet.so").parent)
    assert "MSG greet.you 1 5\r\nhello\r\n" in printed


def test_only_the_public_functions_are_exported(tree):
    lines = output("nm", "--dynamic", "--defined-only", "--demangle", find(tree, "libmartlet.so")).splitlines()
    declared = re.findall(r"^  (?:\w+ )?(~?\w+)\(", find(tree, "server.h").read_text(), re.MULTILINE)
    assert {line.split(" ", 2)[2].split("(")[0] for line in lines} == {"martlet::Server::" + name for name in declared}


def test_library_brings_no_allocator(tree):
    needed = re.findall(r"NEEDED.*\[(.*)\]", output("readelf", "--dynamic", find(tree, "libmartlet.so")))
    assert needed and not [name for name in needed if "mimalloc" in name]


def test_headers_need_only_each_other_and_the_standard_library(tree):
    headers = sorted(find(tree, "server.h").parent.iterdir())
    assert [header.name for header in headers] == ["access_options.h", "options.h", "server.h", "version.h"]
    for header in headers:
        for name in re.findall(r"#include (\S+)", header.read_text()):
            assert re.fullmatch(r"<(\w+|martlet/\w+\.h)>", name), f"{header.name} includes {name}"


@pytest.fixture(scope="module")
def version():
    return re.search(r"\bversion: '(\d+\.\d+\.\d+)'", (ROOT / "meson.build").read_text())[1]


@pytest.fixture(scope="module")
def debian(tmp_path_factory):
    """The folder from which tools/package builds."""
    folder = tmp_path_factory.mktemp("source")
    output(ROOT / "tools/packaging/make-debian", folder)
    return folder / "debian"


def test_versions_agree(tree, debian, version):
    def first(pattern, path):
        return re.search(pattern, path.read_text(), re.MULTILINE)[1]

    found = {"version.h": first(r'kVersion\[\] = "(.*)"', find(tree, "version.h")),
             "SONAME": soname(find(tree, "libmartlet.so")).removeprefix("libmartlet.so."),
             "pkg-config": first(r"^Version: (.*)", find(tree, "martlet.pc")),
             "package version": first(r"^martlet \(([^+)]*)", debian / "changelog"),
             "package name": first(r"^Package: libmartlet(\d.*)", debian / "control"),
             "dependency of libmartlet-dev": first(r"^Depends: libmartlet(\S*)", debian / "control"),
             "CHANGELOG.md": first(r"^## (\S*)", ROOT / "CHANGELOG.md")}
    assert found == dict.fromkeys(found, version)


def test_library_package_leaves_room_for_other_versions(tree, debian, version):
    patterns = (debian / f"libmartlet{version}.install").read_text().split()
    # By name, because this build's prefix is not that of the packages.
    files = [path.name for pattern in patterns for path in tree.rglob(pathlib.Path(pattern).name)]
    assert files == [f"libmartlet.so.{version}"]
    assert not re.search(r"^(Breaks|Conflicts|Replaces):.*libmartlet", (debian / "control").read_text(), re.MULTILINE)
