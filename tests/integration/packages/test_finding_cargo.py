"""tools/rust.sh on systems whose cargo is too old. apt and the cargos are scripts."""
import pathlib
import shutil
import subprocess

import pytest

LIBRARY = pathlib.Path(__file__).resolve().parents[3] / "tools/lib.sh"
SYSTEM = """
set -euo pipefail; MARTLET_TOOLCHAIN=distribution; . "$0"
RUST_FOLDERS="$PWD/packaged-*" PATH=$PWD/first:$PATH
add_cargo() { mkdir "$1"
  printf '#!/bin/sh\\n[ $1 = fetch ] || echo cargo %s\\n' "$2" >"$1/cargo"; chmod +x "$1/cargo"; }
protoc() { echo libprotoc 3.21.12; }
as_root() { "$@"; }
apt-cache() { [ $1 = policy ] && echo "  Candidate: ${offers[$2]:-(none)}" || printf '%s\\n' "${!offers[@]}"; }
apt-get() { [ -z "${conflict:-}" ]; }
need_packages() { echo "installs $1"; add_cargo "packaged-$1" "${offers[$1]}"; }
declare -A offers=([cargo]=1.75.0)
"""


@pytest.mark.skipif(not shutil.which("dpkg"), reason="no dpkg")
@pytest.mark.parametrize(("on_path", "state", "expected"), [
    ("1.90.0", "add_cargo packaged-a 1.96.0", "cargo 1.90.0"),
    ("1.75.0", "add_cargo packaged-a 1.80.0; add_cargo packaged-b 1.85.0", "cargo 1.85.0"),
    ("1.75.0", "offers+=([cargo-1.82]=1.82.0 [cargo-1.89]=1.89.0 [cargo-1.89-doc]=1.89.0)",
     "installs cargo-1.89\ncargo 1.89.0"),
    ("1.65.0", "offers[cargo-web]=1.96.0; conflict=yes", "sudo apt install cargo-web"),
    ("1.75.0", "offers[cargo-1.82]=1.82.0", "rustup default stable"),
], ids=["recent", "hidden", "beside", "replaces", "none"])
def test_it_finds_a_newer_one_or_says_how(tmp_path, on_path, state, expected):
    script = f"{SYSTEM}add_cargo first {on_path}; {state}; if find_rust; then cargo --version; else rust_needs; fi"
    output = subprocess.check_output(["bash", "-c", script, LIBRARY], cwd=tmp_path, text=True)
    assert output.strip().endswith(expected) and ("installs" in output) == ("installs" in expected)


@pytest.mark.parametrize(("version", "accepted"), [("1.99.0", False), ("1.100.0", True)])
def test_a_build_from_source_needs_rust_1_100(version, accepted):
    script = f'. "$0"; cargo() {{ echo cargo {version}; }}; is_recent_cargo cargo'
    assert (subprocess.run(["bash", "-c", script, LIBRARY], check=False).returncode == 0) == accepted
