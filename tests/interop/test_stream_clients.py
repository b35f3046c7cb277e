"""Real clients use streams, consumers, key/value buckets and object stores. They print what they see."""
import subprocess

import pytest

SEEN = {
    "published": "1 2 3",        # the sequences of m1, m2 and m3, whose IDs are their bodies
    "duplicate": "2",            # m2 again
    "pulled": "m1 m2 m3",        # and acknowledged
    "floor": "3",
    "ordered": "m1 m2 m3",
    "value": "two 2",            # and its revision, after a put and an update
    "stale": "refused",          # an update of revision 1
    "history": "one two",
    "object": "300000 3 intact",  # bytes and chunks
    "bench": "200 200",          # messages stored and acknowledged
}
UNABLE = {"cli": (), "go": ("bench",), "rust": ("bench",), "java": ("bench",), "c": ("bench", "object")}


@pytest.mark.parametrize("name", UNABLE)
def test_they_see_what_was_stored(name, built_client, server):
    argv = built_client(name).streams_argv()
    url = f"nats://127.0.0.1:{server('-js', '-sd', '{dir}/js').port}"
    output = subprocess.run([*argv, url], check=True, text=True, stdout=subprocess.PIPE, timeout=300).stdout
    assert output.splitlines() == [f"{step} {seen}" for step, seen in SEEN.items() if step not in UNABLE[name]]
