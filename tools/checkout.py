"""What git knows about this tree. A tarball has no history, and a shallow clone only a part."""
import os
import pathlib
import subprocess

import test_rotation

ROOT = pathlib.Path(__file__).resolve().parents[1]
# The commits on which .ci/run has passed on this machine, one on each line.
PASSED = pathlib.Path(os.environ.get("XDG_CACHE_HOME") or pathlib.Path.home() / ".cache") / "martlet" / "passed"
RECENT_COMMITS = 20


def git(*words: str) -> str | None:
    try:
        return subprocess.check_output(["git", *words], cwd=ROOT, stderr=subprocess.DEVNULL, text=True).strip()
    except (OSError, subprocess.CalledProcessError):
        return None


def changed_since(commit: str, *paths: str) -> list[str] | None:
    """Uncommitted and new files count too. None if that commit is not known."""
    changed = git("diff", "--name-only", "--diff-filter=d", commit, "--", *paths)
    new = git("ls-files", "--others", "--exclude-standard", "--", *paths)
    return None if changed is None or new is None else changed.splitlines() + new.splitlines()


def submission_base() -> str:
    """MARTLET_BASE, or the last earlier commit on which CI has passed here, or one a few commits back."""
    if base := os.environ.get("MARTLET_BASE"):
        return base
    passed = set(PASSED.read_text().split()) if PASSED.exists() else set()
    ancestors = (git("rev-list", "--first-parent", "HEAD~") or "").split()
    return next((one for one in ancestors if one in passed), f"HEAD~{RECENT_COMMITS}")


def submission() -> list[str]:
    """The files that have changed since that commit. Without the history, all sources count."""
    changed = changed_since(submission_base())
    if changed is None:
        return [str(path.relative_to(ROOT)) for top in ("bench", "include", "src", "tests", "tools")
                for path in (ROOT / top).rglob("*") if path.is_file()]
    return changed


def releases() -> list[str]:
    """Their commits, oldest first."""
    lines = (ROOT / "tools" / "releases.txt").read_text().splitlines()
    return [line.split()[0] for line in lines if line.strip() and not line.startswith("#")]


def rotation_number(given: str | None = None) -> int:
    """The given one, that of MARTLET_ROTATION, or the commit's."""
    text = given or os.environ.get("MARTLET_ROTATION")
    if not text:
        return int(git("rev-parse", "HEAD") or "0", 16) % test_rotation.COUNT
    if not text.isdecimal() or int(text) >= test_rotation.COUNT:
        raise SystemExit(f"The rotation must be from 0 to {test_rotation.COUNT - 1}, not {text}")
    return int(text)


def seed() -> int:
    """That of MARTLET_SEED, or the commit's. It is small enough for any generator."""
    text = os.environ.get("MARTLET_SEED")
    if not text:
        return int((git("rev-parse", "HEAD") or "fffffff")[:7], 16)
    if not text.isdecimal():
        raise SystemExit(f"MARTLET_SEED must be a decimal number, not {text}")
    return int(text)


def record_pass() -> None:
    """The next submission begins after this commit, unless the run has seen other files than the commit's."""
    if git("status", "--porcelain") == "":
        PASSED.parent.mkdir(parents=True, exist_ok=True)
        with PASSED.open("a") as record:
            print(git("rev-parse", "HEAD"), file=record)
