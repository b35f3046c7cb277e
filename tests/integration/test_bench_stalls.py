"""Does martlet bench tell how long messages waited? Something stands still for 100 ms, on purpose."""
import json
import signal
import subprocess
import time

import pytest

from bench_runs import Bench, Relay, percentile
from stall_watch import StallWatch

pytestmark = pytest.mark.timing


@pytest.mark.parametrize("rate, arrival", [(100, []), (1000, []), (10_000, []), (50_000, []),
                                           (1000, ["--poisson"])])
def test_server_stands_still(server, martlet, relay, rate, arrival):
    """100 ms of each second nothing moves: a tenth of the messages wait for up to 100 ms."""
    duration = "3s" if arrival else "2s"  # random arrivals need more samples
    with Relay(relay, server().port, "--stall-ms", 100, "--every-ms", 1000) as between, \
            StallWatch() as watch:
        result, _ = Bench(martlet).run(between.port, "latency", "--rate", rate, *arrival,
                                       "--duration", duration, "--warmup", "200ms")
    p = {at: percentile(result, "intended", at) for at in (50, 95, 99, 99.9, 100)}
    # What the machine may add by itself to any message: a little, and all of its own stalls.
    stalled_ms = watch.stalled_ms()
    slack = 25 + stalled_ms
    seen = ", ".join(f"p{at} {value:.1f}" for at, value in p.items())
    seen += f" ms; the machine's own stalls {stalled_ms:.0f} ms"
    gap = 1000 / rate  # ms between two messages: so much later a stall may find its first one
    assert p[50] < slack, seen
    assert 35 - gap < p[95] < 55 + slack, seen
    assert 80 - gap < p[99] < 100 + slack, seen
    assert 95 - gap < p[100] < 110 + 2 * slack, seen


def test_client_stands_still(server, martlet):
    """Due messages are late, though sent fast."""
    command = [*martlet, "bench", "latency", "--rate", "1000", "--duration", "2s",
               "--warmup", "200ms", "-s", f"127.0.0.1:{server().port}", "--json", "-"]
    process = subprocess.Popen(command, stdout=subprocess.PIPE, stderr=subprocess.DEVNULL,
                               text=True)
    time.sleep(1.2)
    process.send_signal(signal.SIGSTOP)
    time.sleep(0.1)
    process.send_signal(signal.SIGCONT)
    result = json.loads(process.communicate(timeout=60)[0])["results"][0]
    assert percentile(result, "intended", 100) >= 90
    assert percentile(result, "sender_delay", 100) >= 90
