"""Fresh seeds run most lines of the code that stores and replicates."""
import collections
import json
import os
import pathlib
import subprocess

import fresh_seeds

ROOT = pathlib.Path(__file__).resolve().parents[2]
BUILD = ROOT / "build-coverage"
FOLDERS = ("src/raft/", "src/store/", "src/jetstream/")
SEEDS = 2000
# The simulator replaces these, but the counters must reach the real disk.
REAL_CALLS = ("access", "close", "fopen", "getenv", "getpid", "mkdir", "open", "pthread_mutex_lock",
              "pthread_mutex_unlock")


def build():
    BUILD.mkdir(exist_ok=True)
    library = subprocess.check_output(["g++", "-print-file-name=libgcov.a"], text=True).strip()
    subprocess.run(["objcopy", *(f"--redefine-sym={name}=__real_{name}" for name in REAL_CALLS), library,
                    BUILD / "libgcov.a"], check=True)
    script = f""". tools/lib.sh; need_rust
        configure_release {BUILD.name} -Doptimization=1 -Dcpp_link_args=--coverage \\
          -Dcpp_args='--coverage -fprofile-update=single -fprofile-filter-files={";".join(FOLDERS)}'
        ninja -C {BUILD.name} tests/simulator/simulator"""
    subprocess.run(["bash", "-euo", "pipefail", "-c", script], cwd=ROOT, check=True)


def count_lines():
    """For each file and each of its lines with code, how often that has run."""
    counts = collections.defaultdict(collections.Counter)
    for notes in (BUILD / "src").rglob("*.gcno"):
        report = subprocess.check_output(["gcov", "--json-format", "--stdout", notes], stderr=subprocess.DEVNULL)
        for file in json.loads(report or "{}").get("files", ()):
            path = os.path.normpath(file["file"]).removeprefix("../").removeprefix(f"{ROOT}/")
            for line in file["lines"] if path.startswith(FOLDERS) else ():
                counts[path][line["line_number"]] += line["count"]
    return counts


def test_it_covers_85_percent():
    build()
    for counters in BUILD.rglob("*.gcda"):
        counters.unlink()
    seeds = ["--seed", str(fresh_seeds.fresh_seed(1)), "--seeds", str(SEEDS)]
    subprocess.run([BUILD / "tests/simulator/simulator", *seeds], check=True)
    covered, total = collections.Counter(), collections.Counter()
    for path, lines in count_lines().items():
        covered[os.path.dirname(path)] += len(+lines)
        total[os.path.dirname(path)] += len(lines)
    for folder in sorted(total):
        print(f"{covered[folder] / total[folder]:6.1%} of {total[folder]:5} lines: {folder}")
    assert covered.total() >= 0.85 * total.total() > 0
