"""Does the soak see what it must see, and does the server stand a short one?

Memory is judged by hours, not seconds: a short soak has not touched every buffer, so that here it
may grow by as much as all bounded caches hold. What is exact are messages, files and threads.
"""
import re
import subprocess

import pytest

from bench_runs import Relay
from harness import expect_delivery

# Receive buffers (4 MiB), chunks and shared blocks kept for later (10 MiB), tables: with 10 MiB for
# an empty server. A subscription or connection that left 300 bytes behind would show.
TOLERANCE = 200


@pytest.fixture
def soak(request):
    return request.config.getoption("--soak") or pytest.skip("no soak program (--soak)")


def run(soak, *flags, status):
    done = subprocess.run([soak, *map(str, flags)], capture_output=True, text=True, timeout=300)
    wrong = re.search(r"(lost|duplicated|out of order|changed) [1-9]", done.stdout)
    expect_delivery(status or not wrong, done.stdout)
    assert done.returncode == status, f"status {done.returncode}, not {status}: {done.stdout}{done.stderr[-800:]}"
    return done.stdout


def test_short_soak(request, soak, server_command, backend):
    share = request.config.getoption("--soak-share")
    subscriptions, connects = int(60_000 * share), int(6_000 * share)
    command = " ".join([*server_command, "--io_backend", backend])
    text = run(soak, "--server", command, "--minutes", 0.17, "--warmup", 1, "--subs",
               subscriptions, "--connects", connects, "--load", share / 4, "--settle", 6,
               "--tolerance", TOLERANCE, status=0)
    done = re.search(r"(\d+) messages, (\d+) SUB/UNSUB, (\d+) connects", text)
    assert done is not None, text
    assert int(done.group(1)) > 100_000 * share, text
    assert int(done.group(2)) >= subscriptions, text
    assert int(done.group(3)) >= connects, text
    assert "lost 0, duplicated 0, out of order 0, changed 0" in text, text


@pytest.mark.parametrize("kind, counted", [("drop", "lost 1, duplicated 0,"), ("duplicate", "lost 0, duplicated 1,")],
                         ids=["drop", "duplicate"])
def test_fault(soak, server, relay, kind, counted):
    """One message is not what it was, in a relay between the soak and the server."""
    one = server()
    # No visitors: some of them leave messages unread, and the fault could hit one of those.
    with Relay(relay, one.port, "--" + kind, 20000) as between:
        text = run(soak, "--url", f"nats://127.0.0.1:{between.port}", "--pid", one.pid, "--minutes", 0.02,
                   "--warmup", 1, "--subs", 1000, "--connects", 0, "--settle", 1, "--patience", 2,
                   "--tolerance", TOLERANCE, status=1)
    assert counted in text, text


def test_memory_that_stays(soak, server_command):
    """No memory is little enough: a tolerance of less than everything cannot be kept."""
    text = run(soak, "--server", " ".join(server_command), "--minutes", 0.02, "--warmup", 1, "--subs",
               1000, "--connects", 50, "--settle", 1, "--tolerance", -100, status=1)
    assert "NOT BACK" in text, text
