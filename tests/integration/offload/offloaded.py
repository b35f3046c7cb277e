"""A stream S whose messages move to a bucket."""
import re
import subprocess

from harness import wait_for
from replicated import accounts
from roaming_client import RoamingClient

AFTER = {"martlet.offload_after": "1s"}
BODY_BYTES = 50_000


def block_for(directory):
    return f'offload {{ url: "file://{directory}" }}'


def config_with(jetstream, store="{dir}/store"):
    return f'http: 127.0.0.1:-1\njetstream {{ store_dir: "{store}"\n{jetstream} }}\n' + accounts()


class SingleClient(RoamingClient):
    def __init__(self, server):
        super().__init__([server])

    def info(self, stream):
        return self.api("STREAM.INFO." + stream)


def status(app):
    return app.info("S").get("martlet_offload", {})


def wait_until_offloaded(app):
    wait_for(lambda: status(app)["local_bytes"] < 4 * BODY_BYTES, lambda: f"offloaded: {status(app)}")


def wait_for_error(app, text, field="error"):
    wait_for(lambda: text in status(app).get(field, ""), lambda: f"{text!r} in {status(app)}")


def wait_for_details(own, text):
    wait_for(lambda: any(text in line for line in own.log().splitlines() if "bucket has failed" in line), own.log)


def create_and_fill(app, count=30, replicas=1, **config):
    app.add_stream("S", replicas, metadata=AFTER, allow_direct=True, **config)
    return app.fill("S", count, BODY_BYTES)


def offloaded_stream(app, count=30, replicas=1, **config):
    sent = create_and_fill(app, count, replicas, **config)
    wait_until_offloaded(app)
    return sent


def replay(app, count, name="c"):
    app.add_consumer("S", name)
    return {message.sequence: message.body for message in app.pull("S", name, count)}


def objects(bucket):
    return sorted(bucket.glob("*/data-*"))


def files(bucket):
    return {str(path.relative_to(bucket)): path.read_bytes() for path in bucket.glob("*/*")}


def run(martlet, server, *words):
    return subprocess.run([*martlet, "-s", f"nats://app:app@127.0.0.1:{server.port}", *words],
                          capture_output=True, text=True, timeout=120, check=False)


def offload(martlet, server, action, *words):
    return run(martlet, server, "offload", action, "-c", server.config_path, *words)


def advice(server, app, field="error"):
    return re.search("run 'martlet ([^']+)'", status(app)[field])[1].replace("FILE", server.config_path).split()


def run_advice(martlet, server, app, *more):
    return run(martlet, server, *advice(server, app), *more)


def block_bytes(store):
    try:
        return sum(path.stat().st_size for path in store.glob("martlet/streams/*/*.log"))
    except FileNotFoundError:
        return block_bytes(store)


def restart(server):
    assert server.end() == 0
    server.start()


def recall(martlet, server):
    done = run(martlet, server, "stream", "recall", "S")
    assert done.returncode == 0 and "messages of S are local" in done.stdout, done.stdout + done.stderr
