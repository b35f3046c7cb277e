"""Remembers which sources a checker has found clean, so that it need not look at them again.

What is remembered belongs to nobody's clone: a folder of empty files, each named after all that the verdict
depended on. Old ones are removed.
"""
import functools
import hashlib
import os
import subprocess
import time

FOLDER = os.path.join(os.environ.get("XDG_CACHE_HOME") or os.path.expanduser("~/.cache"), "martlet", "clean")
ROOT = os.path.dirname(os.path.dirname(os.path.realpath(__file__)))
KEPT_SECONDS = 30 * 24 * 3600


class KnownClean:
    def __init__(self, *circumstances):
        """`circumstances`: texts that every verdict depends on: the checker's version, its settings."""
        self.common = "\0".join(circumstances).encode()
        os.makedirs(FOLDER, exist_ok=True)
        for entry in os.scandir(FOLDER):
            if time.time() - entry.stat().st_mtime > KEPT_SECONDS:
                os.unlink(entry.path)

    def key(self, compiler, source, folder, system=True):
        """For `source`, compiled by the words `compiler` in `folder`; None if that cannot be told.

        Every file that it includes counts with its content. Without `system` only ours do, which is much faster.
        """
        listing = ["-M"] if system else ["-MM", "-MG", "-nostdinc"]
        done = subprocess.run([*compiler, *listing, source], cwd=folder, capture_output=True, text=True, check=False)
        if done.returncode:
            return None
        whole = hashlib.sha256(self.common)
        whole.update("\0".join(word.replace(ROOT, "") for word in compiler if not word.startswith("-I")).encode())
        for name in done.stdout.replace("\\\n", " ").split()[1:]:
            if system or os.path.exists(os.path.join(folder, name)):
                whole.update(digest(os.path.join(folder, name)))
        return whole.hexdigest()

    @staticmethod
    def has(key):
        """Whether it was remembered; from now on it is younger."""
        try:
            os.utime(os.path.join(FOLDER, key))
            return True
        except FileNotFoundError:
            return False

    @staticmethod
    def add(key):
        with open(os.path.join(FOLDER, key), "w", encoding="utf-8"):
            pass


@functools.lru_cache(maxsize=None)
def digest(path):
    with open(path, "rb") as file:
        return hashlib.sha256(file.read()).digest()
