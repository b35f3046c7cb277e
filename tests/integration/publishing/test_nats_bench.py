"""Every subcommand of `nats bench`, with its default flags except for the number of messages."""
import contextlib
import re
import subprocess

import pytest

from harness import wait_for
from strict_client import StrictClient

MESSAGES = 1200  # more than two of the default batches


class Bench:
    def __init__(self, command, server, home):
        self.command = [*command, "--server", f"127.0.0.1:{server.port}", "--timeout", "30s", "bench"]
        self.server = server
        self.env = {"HOME": str(home)}  # no contexts or NATS_URL of the user
        self.api = StrictClient(server.port).api

    @contextlib.contextmanager
    def start(self, words):
        with subprocess.Popen([*self.command, *words.split(), f"--msgs={MESSAGES}"], env=self.env, text=True,
                              stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.STDOUT) as process:
            try:
                yield process
            finally:
                process.kill()

    def run(self, words):
        with self.start(words) as process:
            expect_rate(process)

    def wait_for_subscriber(self):
        wait_for(lambda: self.server.json("/subsz?subs=1&test=s").get("subscriptions_list"), "the subscriber")


def expect_rate(process):
    output = process.communicate(timeout=120)[0]
    assert process.returncode == 0 and re.search(r"stats: [1-9][\d,]* msgs/sec", output), output
    assert not re.search("error|fatal|warning", output, re.IGNORECASE), output


@pytest.fixture
def bench(nats_cli, server, tmp_path):
    return Bench(nats_cli, server("-js", "-sd", "{dir}/js", "-m", "-1"), tmp_path)


def test_pub_and_sub(bench):
    with bench.start("sub s") as subscriber:
        bench.wait_for_subscriber()
        bench.run("pub s")
        expect_rate(subscriber)


def test_service(bench):
    with bench.start("service serve s"):
        bench.wait_for_subscriber()
        bench.run("service request s")


@pytest.mark.parametrize("mode", ["sync", "async", "atomic", "fast"])
def test_stream_publishers(bench, mode):
    bench.run(f"js pub {mode} s --create")
    assert bench.api("STREAM.INFO.benchstream")["state"]["messages"] == MESSAGES


def test_stream_readers(bench):
    bench.run("js pub fast s --create --clients 3")
    for reader in ("js ordered", "js consume", "js fetch", "js get sync", "js get batch",
                   "oldjs ordered s", "oldjs push s", "oldjs pull s"):
        bench.run(reader)
        # The command leaves its consumer at the end of the stream, where the next reader would find nothing.
        for name in bench.api("CONSUMER.NAMES.benchstream")["consumers"]:
            if name == "nats-bench":
                bench.api("CONSUMER.DELETE.benchstream." + name)


def test_key_value(bench):
    bench.run("kv put")
    bench.run("kv get")
    assert bench.api("STREAM.INFO.KV_benchbucket")["state"]["messages"] == MESSAGES
