"""What git knows about this tree. A tarball has no history, and a shallow clone only a part."""
import os
import pathlib
import subprocess

import test_rotation

ROOT = pathlib.Path(__file__).resolve().parents[1]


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
