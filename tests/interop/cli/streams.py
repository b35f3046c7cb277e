"""`streams.py NATS URL [DOMAIN]`: has `nats` use JetStream, and prints what it sees for ../test_stream_clients.py."""
import json
import os
import pathlib
import re
import subprocess
import sys
import tempfile
import time


def nats(words, fails=False, harmless=None):
    """What the command prints. The working directory is its home; a failure that says `harmless` is none."""
    env = {name: value for name, value in os.environ.items() if not name.startswith("NATS_")}
    flags = ["--server", sys.argv[2], "--timeout", "30s", *(f"--js-domain={name}" for name in sys.argv[3:])]
    done = subprocess.run([sys.argv[1], *flags, *words.split()], check=False,
                          env=env | {"HOME": os.getcwd(), "XDG_CONFIG_HOME": os.getcwd(), "NO_COLOR": "1"}, timeout=120,
                          stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True)
    if bool(done.returncode) != fails and not (harmless and harmless in done.stdout):
        sys.exit(f"nats {words}: status {done.returncode}: {done.stdout}")
    return done.stdout


def publish(body):
    return re.search(r"Sequence: (\d+)", nats(f"pub --jetstream s.a {body} -H Nats-Msg-Id:{body}"))[1]


def floor(stream):
    return json.loads(nats(f"consumer info {stream} c --json"))["ack_floor"]["stream_seq"]


def use_stream():
    nats("stream add S --subjects s.> --defaults")
    print("published", publish("m1"), publish("m2"), publish("m3"))
    print("duplicate", publish("m2"))
    nats("consumer add S c --pull --defaults")
    print("pulled", *nats("consumer next S c --count 3 --raw").split())
    deadline = time.monotonic() + 30
    while floor("S") < 3 and time.monotonic() < deadline:  # the command does not wait for its acks
        time.sleep(0.01)
    print("floor", floor("S"))
    print("ordered", *nats("sub --stream S --all --count 3 --raw").split()[-3:])


def use_buckets():
    nats("kv add K --history 5")
    nats("kv put K k one")
    nats("kv update K k two 1")
    entry = nats("kv get K k")
    print("value", entry.split()[-1], re.search(r"revision: (\d+)", entry)[1])
    if "wrong last sequence" in nats("kv update K k three 1", fails=True):
        print("stale refused")
    print("history", *re.findall(r"\b(one|two|three)\b", nats("kv history K k")))

    data = b"abc" * 100000
    pathlib.Path("o").write_bytes(data)
    nats("object add O")
    nats("object put O o --no-progress")
    # nats.go cancels its context after the last chunk, and may report that in place of the end of the object.
    for _ in range(10):
        if "context canceled" not in nats("object get O o --output read --no-progress", harmless="context canceled"):
            break
    if pathlib.Path("read").read_bytes() == data:
        print("object", len(data), re.search(r"Chunks: (\d+)", nats("object info O o"))[1], "intact")


def bench():
    common = "--stream B --msgs 200 --batch 50 --no-progress"
    nats(f"bench js pub async b --create --maxbytes 1MB {common}")
    nats("consumer add B c --pull --defaults")
    nats(f"bench js fetch --consumer c --acks explicit --doubleack {common}")
    print("bench", json.loads(nats("stream info B --json"))["state"]["messages"], floor("B"))


with tempfile.TemporaryDirectory() as home:
    os.chdir(home)
    use_stream()
    use_buckets()
    if len(sys.argv) == 3:  # `nats bench --create` ignores --js-domain
        bench()
