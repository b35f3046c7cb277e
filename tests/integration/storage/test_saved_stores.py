"""Stores written by earlier releases open whole and go on working. save_store.py makes the archives."""
import json
import os
import subprocess

import pytest

from harness import wait_for
from save_store import SAVED, USERS, config_for, next_deliveries
from store_client import StoreClient

RELEASES = ["e3d9b6d"]


def known_fields(actual, expected):
    """`actual` without the fields that later releases have added."""
    if isinstance(actual, dict) and isinstance(expected, dict):
        return {key: known_fields(actual[key], expected[key]) for key in actual.keys() & expected.keys()}
    if isinstance(actual, list) and isinstance(expected, list) and len(actual) == len(expected):
        return [known_fields(*pair) for pair in zip(actual, expected, strict=True)]
    return actual


@pytest.mark.parametrize("ending", ["stopped", "killed", "power-cut"])
@pytest.mark.parametrize("release", RELEASES)
def test_saved_store(server, tmp_path, release, ending):
    archive = SAVED / f"{release}-{'stopped' if ending == 'stopped' else 'killed'}.tar.xz"
    subprocess.run(["tar", "-xmf", archive, "-C", tmp_path], check=True)
    expected = json.loads((tmp_path / "expected.json").read_text())
    if ending == "power-cut":  # only the journal has the last changes
        for path in tmp_path.glob("martlet/**/*.log"):
            os.truncate(path, expected["synced_bytes"].get(str(path.relative_to(tmp_path)), 0))

    for user in USERS:
        one = server("-js", "-sd", tmp_path, config=config_for(user))
        with StoreClient(one.port, user) as client:
            contents, saved = client.contents(), expected["contents"][user]
        assert contents.keys() == saved.keys()
        for name in saved:
            assert known_fields(contents[name], saved[name]) == saved[name], name
        assert next_deliveries(one.port, user, saved) == expected["deliveries"][user]
        one.end()
        assert ("replayed" in one.log()) == (ending != "stopped" and user == USERS[0])
        assert "[ERR]" not in one.log()

    one.start()
    with StoreClient(one.port, "a") as client:
        assert client.put("LIMITS.1", "again", {"Nats-Msg-Id": 1}) == {"stream": "LIMITS", "seq": 2, "duplicate": True}
        assert client.put("COUNTER.n", "", {"Nats-Incr": "+1"})["val"] == "43"
        assert [client.put(name + ".1", "new")["seq"] for name in ("LIMITS", "PURGED", "RING")] == [14, 13, 1012]
        wait_for(lambda: (client.count("MIRROR"), client.count("SOURCES")) == (14, 18), "one more copy in each")
        contents = client.contents()
    one.kill()
    one.start()
    with StoreClient(one.port, "a") as client:
        assert client.contents() == contents
