"""What an unpacked tarball needs from its host."""
import re

from debian_root import run

HOST_LIBRARY = re.compile(r"(ld-linux.*|lib(c|dl|gcc_s|m|pthread|resolv|rt))\.so\.\d")
# Those of RHEL 9 and Amazon Linux 2023.
NEWEST = {"GLIBC": (2, 34), "GCC": (11, 0)}


def check_needs_only_an_old_glibc(tree, machine):
    bundled = {path.name for path in tree.glob("lib/martlet/*")}
    assert "libcurl.so.4" in bundled and not list(filter(HOST_LIBRARY.fullmatch, bundled))
    for path in [tree / "bin/martlet", tree / "bin/martlet-server", *tree.glob("lib/martlet/*")]:
        text = run("readelf", "--wide", "--file-header", "--dynamic", "--version-info", path).stdout
        assert machine in text, path
        needed = set(re.findall(r"\(NEEDED\).*\[(.*)]", text))
        assert all(map(HOST_LIBRARY.fullmatch, needed - bundled)), (path, needed)
        versions = re.findall(r"Name: (GLIBC|GCC|GLIBCXX|CXXABI)_(\S+) +Flags", text)
        assert versions or path.parent.name != "bin"
        for name, version in versions:
            assert name in NEWEST and version[0].isdigit(), (path, name, version)
            assert tuple(map(int, version.split("."))) <= NEWEST[name], (path, name, version)
