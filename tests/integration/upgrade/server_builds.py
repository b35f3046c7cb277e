"""The two binaries that a test changes between."""
import pathlib
import re
import subprocess

import pytest

from harness import Client

# A feature that the other build may lack is recognized by a text that came with it.
FEATURE_TEXTS = {
    "origins of cookies": b"websocket login cookies ignored",
    "guarded ports": b"allow_unlisted",
}


class Builds:
    """`current` and `other` are paths."""

    def __init__(self, current, other):
        self.current, self.other = current, other

    def both_have(self, feature):
        text = FEATURE_TEXTS[feature]
        # Otherwise a reworded text would skip the tests against all later releases.
        assert text in pathlib.Path(self.current).read_bytes(), f"FEATURE_TEXTS is out of date for {feature}"
        return text in pathlib.Path(self.other).read_bytes()

    def require(self, *features):
        for feature in features:
            if not self.both_have(feature):
                pytest.skip(f"{self.other} has no {feature}")


def version_of(binary):
    return re.search(r"martlet-server: v(\S+)", subprocess.check_output([binary, "--version"], text=True))[1]


def check_runs(server, binary):
    """The server's process executes these bytes, and tells clients their version."""
    is_same = pathlib.Path(f"/proc/{server.pid}/exe").read_bytes() == pathlib.Path(binary).read_bytes()
    assert is_same, f"{server} does not run {binary}"
    with Client(server.port, greet=False) as client:
        client.read_info()
    assert client.info["impl"] == "martlet/" + version_of(binary)
