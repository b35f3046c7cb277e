"""docs/examples/unix-dialer.go, which go/unix-dialer links to, reaches a server through its Unix socket."""
import os
import subprocess

from harness import PATIENCE_SECONDS, wait_for


def test_example(monitored, built_client):
    program = built_client("go").builder.out / "unix-dialer"
    one = monitored("--unix_socket", "{dir}/m.sock", "--user", "ann", "--pass", "secret")
    with subprocess.Popen([program, f"{one.dir}/m.sock"], stdout=subprocess.PIPE, text=True,
                          env={**os.environ, "NATS_USER": "ann", "NATS_PASSWORD": "secret"}) as example:
        assert example.communicate(timeout=2 * PATIENCE_SECONDS)[0] == "hello, socket\n"
    [closed] = wait_for(lambda: one.json("/connz?state=closed&auth=1")["connections"], "the closed connection")
    assert (closed["lang"], closed["peer_pid"], closed["authorized_user"]) == ("go", example.pid, "ann")
