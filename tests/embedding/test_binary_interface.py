"""One name of the library stands for one binary interface."""
import pathlib
import re
import shutil
import subprocess
import sys

import pytest

import server_process
from binary_interface import (
    RECORDS,
    ROOT,
    TOOLS,
    describe,
    differences,
    exported_functions,
    output,
    record,
    releases,
    version_of,
)

# The text in a header, its replacement, and the start of a difference that no other mutation can cause.
MUTATIONS = {
    "return type": ("Error Reload();", "bool Reload();", "+ Server::Reload(): MethodReturning<bool"),
    "static function": ("Error Connect(", "static Error Connect(", "+ Server::Connect(int&): Function"),
    "result no longer in registers": ("struct BoundPorts {", "struct BoundPorts { ~BoundPorts() {}", "+ Server::ports"),
    "virtual function": ("~Server();", "virtual ~Server();", "+ Server: "),
    "callback": ("void(LogSeverity severity,", "void(int severity,", "+ Embedding.log: "),
    "field in padding": ("bool given = false;", "bool given = false; bool added;", "+ SubjectRules.added: "),
    "field in tail padding": ("bool listen = true;", "bool listen = true; bool added;", "+ Embedding.added: "),
    "removed field": ("bool log_utc = false;", "", "- Options.log_utc: "),
    "swapped fields": ("int client = 0;\n  int websocket = 0;", "int websocket, client;", "+ BoundPorts.client: "),
    "type of the same size": ("uint32_t mode =", "float mode =", "+ UnixSocketOptions.mode: "),
    "unit": ("nanoseconds busy_poll", "microseconds busy_poll", "+ TuningOptions.busy_poll: "),
    "element type": ("<int> shard_cpus", "<long> shard_cpus", "+ TuningOptions.shard_cpus: "),
    "behind vectors": ("int weight =", "long weight =", "+ MappingOptions::Destination.weight: "),
    "behind an optional": ("int64_t messages_max", "int messages_max", "+ ReplyRules.messages_max: "),
    "behind a map": ("int64_t max_streams", "int max_streams", "+ AccountJetStreamOptions.max_streams: "),
    "enumerator value": ("kUring, kEpoll", "kEpoll, kUring", "+ IoBackend::kEpoll: "),
    "nested enumerator": ("kSingleton, kStream", "kSingleton, kStream = 77", "+ ExportOptions::Response::kStream: "),
    "size of an enum": ("LogSeverity : uint8_t", "LogSeverity : int", "+ LogSeverity: "),
}


def need_commit(commit):
    if not shutil.which("git") or subprocess.run(["git", "-C", ROOT, "cat-file", "-e", commit], check=False).returncode:
        pytest.skip(f"this copy of the source has no commit {commit}")


@pytest.fixture(scope="module")
def library(server_command):
    if missing := [tool for tool in TOOLS if not shutil.which(tool)]:
        give_up = pytest.fail if server_process.STRICT else pytest.skip
        give_up(f"no {', '.join(missing)}: install abigail-tools, binutils and g++")
    return pathlib.Path(server_command[0]).resolve().parent / "src/embed/libmartlet.so"


@pytest.fixture(scope="module")
def current(library):
    return describe(ROOT / "include", exported_functions(library))


@pytest.mark.skipif(sys.maxsize < 2**32, reason="the record is that of 64-bit systems")
def test_interface_is_the_one_recorded_for_its_name(library, current):
    path = ROOT / RECORDS / f"{version_of(library)}.txt"
    advice = 'see "Changing the interface" in docs/embedding.md'
    assert path.exists(), f"{path.name} is not recorded; {advice}"
    changes = differences(path.read_text().splitlines(), current)
    assert not changes, "\n".join([f"the interface has changed under the same name; {advice}", *changes])


def test_records_of_releases_are_as_released():
    for version, commit in releases(ROOT).items():
        if version != "0.1.0":  # had several interfaces, and so no record
            need_commit(commit)
            path = RECORDS / f"{version}.txt"
            assert (ROOT / path).read_text() == output("git", "-C", ROOT, "show", f"{commit}:{path}")


def test_released_version_cannot_be_recorded_again(library, tmp_path):
    (tmp_path / "tools").mkdir()
    (tmp_path / "tools/releases.txt").write_text(f"# COMMIT VERSION\n\n1234567 {version_of(library)}\n")
    with pytest.raises(SystemExit, match="has been released"):
        record(tmp_path, library)


@pytest.fixture(scope="module")
def noticed(library, current, tmp_path_factory):
    """The differences after all mutations at once, because each probe takes seconds."""
    include = shutil.copytree(ROOT / "include", tmp_path_factory.mktemp("mutated") / "include")
    harmless = ("int64_t expires = 0;", "using Seconds = int64_t; /* a comment */ Seconds expires = 0;", None)
    for old, new, _ in [*MUTATIONS.values(), harmless]:
        (header,) = [path for path in include.rglob("*.h") if old in path.read_text()]
        header.write_text(header.read_text().replace(old, new, 1))
    return differences(current, describe(include, [f for f in exported_functions(library) if "::Stop(" not in f]))


@pytest.mark.parametrize("kind", MUTATIONS)
def test_mutation_is_noticed(noticed, kind):
    assert any(line.startswith(MUTATIONS[kind][2]) for line in noticed)


def test_lost_export_is_noticed(noticed):
    assert any(line.startswith("- Server::Stop(") for line in noticed)


def test_alias_and_comment_are_no_change(noticed):
    assert not [line for line in noticed if line[2:].startswith("TrustedOperator")]


@pytest.fixture(scope="module")
def earlier(library, tmp_path_factory):
    """The types of the two releases that share the name libmartlet.so.0.1.0."""
    def types_of(commit):
        need_commit(commit)
        folder = tmp_path_factory.mktemp(commit)
        output("git", "-C", ROOT, "archive", "-o", folder / "include.tar", commit, "include")
        output("tar", "-xf", "include.tar", cwd=folder)
        return describe(folder / "include", ["martlet::Server::state() const"])

    return types_of("e3d9b6d"), types_of("6ab6e6f")


def test_change_between_e3d9b6d_and_6ab6e6f_is_noticed(earlier):
    names = {line[2:].partition(": ")[0] for line in differences(*earlier)}
    assert {"Options", "Options.tls", "TlsOptions.verify_optional", "AccountOptions", "BoundPorts"} <= names


def test_6ab6e6f_only_appended_fields(earlier):
    """That is why program_6ab6e6f.cpp guards the positions and types of both."""
    old, new = (re.findall(r"^([\w:]+)\.(.*) at \d+$", "\n".join(lines), re.MULTILINE) for lines in earlier)
    assert old
    for struct in dict(old):
        before, after = ([field for owner, field in fields if owner == struct] for fields in (old, new))
        assert after[:len(before)] == before
