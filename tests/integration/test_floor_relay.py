"""The floor delivers every message of the scenarios that are reported against it."""
import os
import subprocess

import pytest


def compare(*words):
    relay = os.environ["FLOOR_RELAY"]
    command = [os.environ["MARTLET"], "bench", "compare", "-a", relay, "-b", f"{relay} --spin", "--rounds", "1",
               "--tries", "1", "--run", " ".join(words)]
    return subprocess.run(command, capture_output=True, text=True, timeout=120, check=False)


@pytest.mark.parametrize("scenario", ["latency --rate 10k", "request", "subjects --wildcard", "pubsub --size 1KiB",
                                      "pubsub --size 4KiB", "pubsub --size 16KiB"])
def test_messages_arrive_unchanged(scenario):
    done = compare(scenario, "--duration 100ms --warmup 20ms")
    assert done.returncode == 0, done.stdout + done.stderr


def test_what_it_cannot_serve_is_no_result():
    done = compare("fanout --subs 2 --duration 100ms --warmup 20ms --patience 200ms")
    assert done.returncode == 1
    assert "lost" in done.stdout + done.stderr
