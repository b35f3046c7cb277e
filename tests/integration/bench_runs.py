"""Runs of martlet bench, their results, and a relay that disturbs them."""
import json
import subprocess

from harness import expect


class Relay:
    """A faulty-relay process in front of `port`."""

    def __init__(self, program, port, *flags):
        self.process = subprocess.Popen([program, "--to", f"127.0.0.1:{port}", *map(str, flags)],
                                        stdout=subprocess.PIPE, text=True)
        self.port = int(self.process.stdout.readline())

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.process.kill()
        self.process.wait()
        self.process.stdout.close()


class Bench:
    def __init__(self, martlet):
        self.martlet = martlet

    def run(self, port, *flags, status=0):
        """(the JSON document's first result, standard error) of one bench run."""
        command = [*self.martlet, "bench", *map(str, flags), "-s", f"127.0.0.1:{port}",
                   "--json", "-"]
        done = subprocess.run(command, capture_output=True, text=True, timeout=300)
        expect(done.returncode == status,
               f"status {done.returncode}, not {status}: {done.stderr[-600:]}")
        return json.loads(done.stdout)["results"][0], done.stderr


def percentile(result, latency, wanted):
    """Milliseconds; from the buckets, so that any percentile can be asked for."""
    found = next(series for series in result["latencies"] if series["id"] == latency)
    count = sum(times for _, times in found["buckets"])
    seen = 0
    for value, times in found["buckets"]:
        seen += times
        if seen >= count * wanted / 100:
            return value / 1e6
    return 0
