"""This tree built for arm64 in build-arm64, and its programs under qemu-user."""
import json
import pathlib
import shlex

from debian_root import run

ROOT = pathlib.Path(__file__).resolve().parents[3]
BUILD = ROOT / "build-arm64"
SYSROOT = ROOT / "build-sysroot"
# A common processor of servers. The default one has features that take long to emulate.
CPU = "neoverse-n1"
EMULATOR = ["qemu-aarch64", "-cpu", CPU, "-L", str(SYSROOT / "tree")]
# qemu-user has no io_uring, seccomp, exec, subreapers or MADV_REMOVE, so these cases run on the emulated machine.
NEED_A_KERNEL = {BUILD / "tests/unit" / name: cases for name, cases in {
    "base/base_test": "*", "io/io_test": "*", "store/store_test": "FileIo.*:MovedLog.*",
    "companion/compare/compare_test": "ServerProcess.TakesWhatItStartedAlong"}.items()}


def with_tools(*command):
    """With the functions and the settings of tools/lib.sh."""
    return run("bash", "-ec", '. tools/lib.sh; GLIBC_TUNABLES=$COMPILER_TUNABLES "$@"', "-", *command, cwd=ROOT)


def configure():
    if not (SYSROOT / "cross.ini").exists():
        run(ROOT / "tools/packaging/make-sysroot", SYSROOT)
    if not (BUILD / "build.ninja").exists():
        with_tools("meson", "setup", BUILD, "--cross-file", SYSROOT / "cross.ini", "-Dreplication=enabled",
                   "-Dcpp_link_args=-static-libstdc++", "-Dbenchmarks=false")


def build(*programs):
    configure()
    output = with_tools("ninja", "-C", BUILD, *(path.relative_to(BUILD) for path in programs)).stdout
    assert "warning: " not in output, output


def declared_tests(suite):
    configure()
    return [test for test in json.loads(run("meson", "introspect", BUILD, "--tests").stdout)
            if "martlet:" + suite in test["suite"]]


def emulated(name, folder):
    """A script that runs the program."""
    build(BUILD / name)
    script = folder / name
    script.write_text(f'#!/bin/sh\nexec {shlex.join([*EMULATOR, str(BUILD / name)])} "$@"\n')
    script.chmod(0o755)
    return str(script)
