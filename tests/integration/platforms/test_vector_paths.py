"""The SSE2 and NEON paths give what plain loops give."""
import pathlib
import shutil
import subprocess

import pytest

import server_process

HERE = pathlib.Path(__file__).resolve().parent


@pytest.mark.parametrize("programs", [["c++"], ["aarch64-linux-gnu-g++", "qemu-aarch64"]], ids=["native", "arm64"])
def test_no_difference(programs, tmp_path):
    if not all(map(shutil.which, programs)):
        (pytest.fail if server_process.STRICT else pytest.skip)("needs g++-aarch64-linux-gnu and qemu-user")
    compiler, *emulator = programs
    subprocess.run([compiler, "-std=c++23", "-O3", "-Wall", "-Wconversion", "-Werror", "-static",
                    "-I", HERE.parents[2] / "src", HERE / "vector_paths.cpp", "-o", tmp_path / "compare"], check=True)
    assert subprocess.check_output([*emulator, tmp_path / "compare"]) == b"none\n"
