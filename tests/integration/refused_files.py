"""Configuration files that no server may start with, and how it has to refuse them."""
import os
import resource
import subprocess
import time

from harness import PATIENCE_SECONDS, expect

SANITIZED = any(name.endswith("SAN_OPTIONS") for name in os.environ)
HOSTILE_BYTES_MAX = 400 << 20  # of memory, for an error of any file, however large


def hostile_files(directory):
    """Paths of what no server may start with, most of it written into `directory`."""
    def file(name, data):
        path = os.path.join(directory, name)
        with open(path, "wb") as out:
            out.write(data)
        return path

    fifo = os.path.join(directory, "fifo.conf")
    os.mkfifo(fifo)
    file("other.conf", b"include twice.conf\n")
    growing = b"x0: [ 1, 1 ]\n" + b"".join(
        b"x%d: [ $x%d, $x%d ]\n" % (i, i - 1, i - 1) for i in range(1, 100))
    keys = b"".join(b"k%03d: 1\n" % i for i in range(1000))
    return [
        file("loop.conf", b"include loop.conf\n"),
        file("twice.conf", b"include other.conf\n"),
        file("self.conf", b"a: $a\n"),
        file("environment.conf", b"a: $LOOP_A\n"),
        file("deep.conf", b"a: " + b"[" * 1_000_000),
        file("deep_map.conf", b"a {" * 1_000_000),
        file("growing.conf", growing),
        file("large.conf", b"a: \"" + b"x" * 100_000_000 + b"\"\n"),
        file("large_map.conf", b"".join(keys.replace(b"k", b"k%d" % i) for i in range(6000))),
        file("nul.conf", b"port: 1\n\0\n"),
        file("binary.conf", bytes(range(256)) * 100),
        directory,
        fifo,
        "/dev/zero",
        os.path.join(directory, "nope.conf"),
    ]


def refuse(server_command, path):
    """The file is refused with a message, in little memory; the seconds that it took."""
    def limit_memory():
        if not SANITIZED:
            resource.setrlimit(resource.RLIMIT_AS, (HOSTILE_BYTES_MAX, HOSTILE_BYTES_MAX))

    env = {**os.environ, "LOOP_A": "$LOOP_B", "LOOP_B": "$LOOP_A"}
    begin = time.monotonic()
    done = subprocess.run([*server_command, "-t", "-c", path], capture_output=True, timeout=PATIENCE_SECONDS,
                          preexec_fn=limit_memory, env=env, check=False)
    code, err = done.returncode, done.stderr.decode()
    seconds = time.monotonic() - begin
    expect(code == 1 and err.startswith("nats-server: "), f"{path}: {code} {err[:200]!r}")
    expect(len(err) < 10_000, f"{path}: {len(err)} bytes of message")
    return seconds
