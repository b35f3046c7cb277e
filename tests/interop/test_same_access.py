"""Random conversations over authentication and permissions: nats-server with the same configuration says the same.

Each of the configurations has its own pair of servers. A conversation is a few clients that log in, subscribe and
publish, one operation at a time; after each of them all clients ask for a PONG. What differs on purpose is in
docs/compatibility.md, and does not occur here.
"""
import json
import random
import re
import shlex

import pytest

from roaming import find_servers  # first: leads to the others
from harness import Client
from server_process import Server

CONVERSATIONS = 25  # for each configuration
SUBJECTS = ("a", "a.b", "a.b.c", "a.c", "b", "b.c", "c.a.b", "_INBOX.x")
FILTERS = (*SUBJECTS, "a.*", "a.>", "*.b", ">", "*", "b.*.c")
USERS = """
    {user: open, password: o},
    {user: both, password: b, permissions {publish {allow: ["a.>", "b"], deny: "a.c"}, subscribe {allow: [a, "a.>"]}}},
    {user: deny, password: d, permissions {publish {deny: ["a.*", "*.x"]}, subscribe {deny: ["a.b", "c.>"]}}},
    {user: queue, password: q, permissions {subscribe {allow: ["a.b q1", "b", "a.> *.x"], deny: "b q2"}}},
    {user: serve, password: s, permissions {subscribe: "b", allow_responses: {max: 2, expires: "1m"}}},
    {user: none, password: n, permissions {publish {deny: ">"}, subscribe {deny: ">"}}}"""
NAMES = {"open": "o", "both": "b", "deny": "d", "queue": "q", "serve": "s", "none": "n"}
CONFIGS = {
    "users": f"authorization {{ users: [{USERS}] }}",
    "no_auth_user": f"no_auth_user: both\nauthorization {{ users: [{USERS}] }}",
    "defaults": "authorization { default_permissions {publish: [a, \"a.b\"], subscribe: \"a.>\"}\n"
                "users: [{user: open, password: o}, {user: none, password: n, permissions {publish: c}}] }",
    "single": "authorization { user: open, password: o }",
    "hashed": "authorization { user: open, password: \"$2a$04$lLPNVbLuEDBDXBfCKEfQ6eXsIcoQYTFXpLPmjmF3TAEQMQDqgDQGS\" }",
    "token": "authorization { token: secret }",
    "accounts": f"accounts {{ A {{ users: [{USERS}] }}, B {{ users: [{{user: far, password: f}}], "
                "default_permissions {publish: \"a.>\"} } }",
    "limits": "accounts { A { limits {max_subscriptions: 2, max_payload: 4}, users: [{user: open, password: o}] } }",
    "open": "",
}


def login(rng):
    """A CONNECT: right, wrong, or without credentials."""
    options = {"verbose": rng.random() < 0.3, "pedantic": False, "headers": True, "no_responders": rng.random() < 0.5,
               "echo": rng.random() < 0.8}
    draw = rng.random()
    if draw < 0.8:
        user = rng.choice([*NAMES, "far"])
        options.update(user=user, **{"pass": {**NAMES, "far": "f"}[user] if draw < 0.7 else "wrong"})
    elif draw < 0.9:
        options["auth_token"] = rng.choice(["secret", "other"])
    return "CONNECT " + json.dumps(options)


def operation(rng, number):
    subject = rng.choice(SUBJECTS)
    draw = rng.random()
    if draw < 0.35:
        queue = rng.choice(["", "", f" q{rng.randint(1, 2)}", " g.x"])
        return f"SUB {rng.choice(FILTERS)}{queue} {number}"
    if draw < 0.45:
        return f"UNSUB {rng.randint(1, number)}"
    reply = rng.choice(["", "", " _INBOX.x", " a.b"])
    return f"PUB {subject}{reply} 2\r\n{number:02}"


class Talk:
    """One client of a conversation."""

    def __init__(self, port):
        self.client, self.open = Client(port, greet=False), True
        self.client.read_info()

    def say(self, text=""):
        """What comes until the PONG, with messages for several subscriptions in one order."""
        if not self.open:
            return []
        try:
            self.client.send(text.encode() + b"\r\nPING\r\n" if text else b"PING\r\n")
            told = self.client.until(b"PONG\r\n")
        except (EOFError, ConnectionError):
            self.open, told = False, self.client.buffer + b"<EOF>"
        told = re.sub(rb"INFO \{.*\} ?\r\n", b"", told).decode()
        # Of several subscriptions to the reply subject, any one hears that nobody is there.
        told = re.sub(r"(HMSG \S+) \d+( \d+ \d+\r\nNATS/1.0 503)", r"\1 ?\2", told)
        return sorted(re.findall(r"H?MSG [^\r]*\r\n(?:NATS/1.0[^\r]*\r\n(?:[^\r]+\r\n)*\r\n)?[^\r]*\r\n|[^\r]+(?:\r\n|$)", told))


def converse(port, seed):
    """All that the clients hear, operation by operation."""
    rng, heard, groups = random.Random(seed), [], set()
    talks = []
    try:
        for _ in range(3):
            talks.append(Talk(port))
            connect = login(rng)
            heard.append((connect, talks[-1].say(connect)))
        for number in range(1, 25):
            who, text = rng.randrange(3), operation(rng, number)
            if text.startswith("SUB") and len(words := text.split()) == 4:
                if words[2] in groups:
                    continue  # which of two members gets a message is not the same each time
                groups.add(words[2])
            heard.append((f"{who}: {text}", talks[who].say(text)))
            heard.append(("others", [talk.say() for talk in talks]))
    finally:
        for talk in talks:
            talk.client.sock.close()
    return heard


@pytest.fixture(scope="module")
def reference(request):
    options = request.config.option
    _, others = find_servers(options, shlex.split(options.server))
    if not others:
        pytest.skip("no nats-server to compare with")
    command = others[0].command
    return shlex.split(command) if isinstance(command, str) else command


@pytest.mark.parametrize("name", CONFIGS)
def test_the_same_is_said(server_command, reference, name):
    # With more shards a "no responders" of a queue group may come behind the PONG.
    ours = Server(server_command, ["--shards", "1"], config=CONFIGS[name])
    theirs = Server(reference, config=CONFIGS[name])
    try:
        for number in range(CONVERSATIONS):
            seed = f"{name}-{number}"
            pairs = zip(converse(ours.port, seed), converse(theirs.port, seed), strict=True)
            for (said, heard), (_, wanted) in pairs:
                assert heard == wanted, f"{seed}: after {said!r}"
    finally:
        ours.stop()
        theirs.stop()
