"""Passwords over real sockets: who is let in, what others notice of it, and what is told to nobody.

What is answered to whom stands in the transcripts.
"""
import contextlib
import json
import signal

import pytest

from harness import Client, wait_for

# Of "right"; each comparison takes some 4 ms.
HASH = "$2b$06$abcdefghijklmnopqrstuuyu/8Ca5sFFEEiTEbYp918GNtikmYd8W"


def log_in(port, user, password):
    """A client that has sent its CONNECT and a PING."""
    client = Client(port, greet=False)
    client.read_info()
    options = json.dumps({"verbose": False, "user": user, "pass": password})
    client.send(b"CONNECT " + options.encode() + b"\r\nPING\r\n")
    return client


def is_refused(client):
    text, closed = client.rest()
    return closed and text == b"-ERR 'Authorization Violation'\r\n"


def test_secrets_are_shown_nowhere(server):
    one = server("-DV", "-m", "-1", "--user", "canary-user", "--pass=canary-pass",
                 "--routes", "nats://canary-route:canary-secret@127.0.0.1:1", "--cluster", "nats://127.0.0.1:-1")
    with log_in(one.port, "canary-user", "canary-pass") as client:
        client.until(b"PONG\r\n")
        assert client.info["auth_required"] is True
        with log_in(one.port, "canary-user", "canary-wrong") as stranger:
            assert is_refused(stranger)
        assert one.json("/connz?auth=1")["connections"][0]["authorized_user"] == "canary-user"
        shown = one.log() + one.get("/connz?auth=1&state=all").body + one.get("/varz").body
    with open(f"/proc/{one.pid}/cmdline", encoding="utf-8") as file:
        arguments = file.read()
    assert "canary" not in arguments and "127.0.0.1:1" in arguments
    for secret in ("canary-pass", "canary-wrong", "canary-secret"):
        assert secret not in shown


def test_a_storm_of_wrong_passwords_keeps_nobody_out(server, backend):
    config = f'authorization {{ timeout: 60, users: [ {{ user: a, password: "{HASH}" }}, {{ user: b, password: b }} ] }}'
    one = server("--io_backend", backend, config=config)
    with contextlib.ExitStack() as stack:
        wrong = [stack.enter_context(log_in(one.port, "a", f"wrong{number}")) for number in range(40)]
        with log_in(one.port, "b", "b") as other:  # its password is compared on the spot
            other.until(b"PONG\r\n")
        with log_in(one.port, "a", "right") as right:
            right.until(b"PONG\r\n")
        assert all(is_refused(client) for client in wrong)


def test_who_gives_up_is_not_waited_for(server):
    one = server(config=f'authorization {{ timeout: 60, user: a, password: "{HASH}" }}')
    for number in range(20):
        log_in(one.port, "a", f"wrong{number}").reset()
    with log_in(one.port, "a", "right") as right:
        right.until(b"PONG\r\n")
    one.process.terminate()  # whatever is still being compared
    assert one.wait() == 0


@pytest.mark.parametrize("password", ["b", HASH])
def test_a_reload_takes_away_what_was_given(server, password):
    users = '{{ user: {}, password: "{}", permissions {{ subscribe: {} }} }}'
    sent = "b" if password == "b" else "right"
    one = server(config="authorization { timeout: 60, users: [" + users.format("a", password, ">") + ", " +
                 users.format("gone", "p", ">") + "] }")
    with log_in(one.port, "a", sent) as client, log_in(one.port, "gone", "p") as gone:
        client.until(b"PONG\r\n")
        client.send(b"SUB x 1\r\nSUB ok 2\r\nPING\r\n")
        client.until(b"PONG\r\n")
        gone.until(b"PONG\r\n")
        one.configure("authorization { timeout: 60, users: [" + users.format("a", password, "ok") + "] }")
        one.signal(signal.SIGHUP)
        client.until(b"-ERR 'Permissions Violation for Subscription to \"x\" (sid \"1\")'\r\n")
        assert gone.rest() == (b"", True)
        client.send(b"PUB x 0\r\n\r\nPUB ok 0\r\n\r\n")
        assert client.until(b"MSG ok 2 0\r\n\r\n") == b"MSG ok 2 0\r\n\r\n"
    wait_for(lambda: "Reloaded: authorization users" in one.log(), "the end of the reload")
