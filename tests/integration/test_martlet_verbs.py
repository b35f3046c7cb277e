"""The everyday verbs of martlet against our server, the nats command and the reference server.

Both are the pinned ones that tools/install-interop builds; what needs them is skipped without.
"""
import itertools
import json
import os
import re
import shutil
import signal
import subprocess
import tempfile
import time

import pytest

import harness
from harness import PATIENCE_SECONDS, expect_delivery, wait_for

SEED = "SUAAAAICAMCAKBQHBAEQUCYMBUHA6EARCIJRIFIWC4MBSGQ3DQOR4H776Y"
PUBLIC_KEY = "UAB2CB576PHBBPQ5ODORRZ2LYCMWPZGWGCN2KDK7DXOIMZASKUY3RLKK"


def environment():
    """Ours without what would change where the verbs connect to."""
    return {name: value for name, value in os.environ.items() if not name.startswith("NATS_")}


class Running:
    """A verb in the background.

    Ours says that it subscribes once it has; with -i it does so even where it would be silent.
    """

    def __init__(self, command):
        self.out = tempfile.TemporaryFile("w+")
        self.err = tempfile.TemporaryFile("w+")
        self.process = subprocess.Popen(command, stdin=subprocess.DEVNULL, stdout=self.out,
                                        stderr=self.err, env=environment())

    def text(self, file):
        return os.pread(file.fileno(), 1 << 24, 0).decode(errors="replace")

    def wait_for(self, pattern, seconds=PATIENCE_SECONDS):
        """Returns once standard error has it."""
        deadline = time.monotonic() + seconds
        while not re.search(pattern, self.text(self.err)):
            assert time.monotonic() < deadline and self.process.poll() is None, \
                f"no {pattern!r} but {self.text(self.err)!r}"
            time.sleep(0.01)

    def end(self, seconds=PATIENCE_SECONDS):
        """(exit code, stdout, stderr)"""
        try:
            code = self.process.wait(seconds)
        finally:
            self.kill()
        return code, self.text(self.out), self.text(self.err)

    def kill(self):
        if self.process.poll() is None:
            self.process.kill()
            self.process.wait()

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.kill()


def run(command, stdin=""):
    """A verb run to its end: (exit code, stdout, stderr)."""
    done = subprocess.run(command, input=stdin, capture_output=True, text=True, env=environment(),
                          timeout=PATIENCE_SECONDS, check=False)
    return done.returncode, done.stdout, done.stderr


def run_well(command, stdin=""):
    code, out, err = run(command, stdin)
    assert code == 0, f"{command}: exit {code}, {err!r}"
    return out, err


def subscribed(server, count):
    wait_for(lambda: server.json("/subsz")["num_subscriptions"] == count, f"{count} subscriptions")


def plain(text):
    """Without what differs from run to run: times, inboxes."""
    text = re.sub(r"\b\d\d:\d\d:\d\d ", "TIME ", text)
    text = re.sub(r"_INBOX\.[\w.]+", "INBOX", text)
    return re.sub(r"rtt [\d.]+(ns|µs|ms|s)", "rtt DURATION", text)


def backend_flags(backend):
    return ["--io-backend", backend] if backend else []


# --------------------------------------------------------------------------- ours alone

def test_publish_and_subscribe(martlet, shared, backend):
    at = ["-s", f"127.0.0.1:{shared.port}", *backend_flags(backend)]
    with Running([*martlet, "sub", "a", "b.>", "--count", "4", *at]) as sub:
        sub.wait_for("Subscribing on a, b.> \n")
        _, err = run_well([*martlet, *at, "pub", "a", "hello", "-H", "K: v", "--header=L:m"])
        assert plain(err) == 'TIME Published 5 bytes to "a"\n', f"{err!r}"
        run_well([*martlet, "publish", "b.c", "", "--reply", "r.s", *at])
        run_well([*martlet, "pub", "b.{{Count}}", "n {{.Count}}", "--count=2", "-q", *at])
        code, out, err = sub.end()
    assert code == 0, f"exit {code}: {err}"
    assert (out == '[#1] Received on "a"\nK: v\nL: m\n\nhello\n\n\n'
            '[#2] Received on "b.c" with reply "r.s"\nnil body\n\n\n'
            '[#3] Received on "b.1"\nn 1\n\n\n[#4] Received on "b.2"\nn 2\n\n\n')


def test_big_payload(martlet, shared, backend):
    at = ["-s", f"nats://127.0.0.1:{shared.port}", *backend_flags(backend)]
    body = "0123456789" * 100_000
    with Running([*martlet, "sub", "big", "--raw", "-i", "--count", "3", *at]) as sub:
        sub.wait_for("Subscribing")
        run_well([*martlet, "pub", "big", "--force-stdin", "--count", "3", *at], body)
        code, out, err = sub.end()
    assert code == 0 and out == (body + "\n") * 3, f"exit {code}, {len(out)} bytes, {err!r}"
    code, _, err = run([*martlet, "pub", "big", "--force-stdin", *at], body * 2)
    assert code == 1 and "the message is larger than the server takes, 1048576 bytes" in err, \
        f"exit {code}: {err!r}"


def test_many_messages(martlet, shared, backend):
    """Faster than they can be printed; none is lost."""
    at = ["-s", f"127.0.0.1:{shared.port}", *backend_flags(backend)]
    count = 300_000
    with Running([*martlet, "sub", "many", "--raw", "-i", "--count", str(count), *at]) as sub:
        sub.wait_for("Subscribing")
        with harness.Client(shared.port) as client:
            client.send(b"".join(b"PUB many %d\r\n%d\r\n" % (len(str(i)), i)
                                 for i in range(count)))
            client.ping()
        code, out, err = sub.end()
    assert code == 0, f"exit {code}, {err!r}"
    expect_delivery(out == "".join(f"{i}\n" for i in range(count)), f"{len(out)} bytes")
    _, err = run_well([*martlet, "pub", "many", "x", "--count", "10000", *at])
    assert re.fullmatch(r'TIME Published 10000 messages to "many" in \S+\n', plain(err)), err


def test_request_and_reply(martlet, shared, backend):
    at = ["-s", f"127.0.0.1:{shared.port}", *backend_flags(backend)]
    with Running([*martlet, "reply", "q.*", "no {{Count}}: {{Request}}", "--count", "2",
                  *at]) as reply:
        reply.wait_for('Listening on "q.\\*" in group "NATS-RPLY-22"\n')
        out, err = run_well([*martlet, "req", "q.1", "why", *at])
        assert out == "no 0: why\n\n\n"
        assert plain(err) == 'TIME Sending request on "q.1"\nTIME Received with rtt DURATION\n', f"{err!r}"
        out, err = run_well([*martlet, "request", "q.2", "--raw", "again", *at])
        assert (out, err) == ("no 1: again\n\n\n", ""), f"{out!r} {err!r}"
        code, out, err = reply.end()
    assert code == 1 and out == "\nwhy\n\nagain\n", f"exit {code}: {out!r}"
    assert plain(err).endswith('TIME [#1] Received on subject "q.2":\nTIME \nDraining...\n'
                               "TIME Exiting\n"), f"{err!r}"
    out, err = run_well([*martlet, "req", "q.3", "hello", *at])
    assert out == "" and err.endswith("No responders are available\n"), f"{out!r} {err!r}"


def test_replies_of_many(martlet, shared, backend):
    at = ["-s", f"127.0.0.1:{shared.port}", *backend_flags(backend)]
    with Running([*martlet, "reply", "all", "one", "-q", "g1", *at]) as one, \
            Running([*martlet, "reply", "all", "two", "-q", "g2", *at]) as two:
        one.wait_for("Listening")
        two.wait_for("Listening")
        out, _ = run_well([*martlet, "req", "all", "", "--raw", "--replies", "2", *at])
        assert sorted(out.split()) == ["one", "two"], f"{out!r}"
        out, _ = run_well([*martlet, "req", "all", "", "--raw", "--replies", "0", "--timeout",
                           "2s", *at])
        assert sorted(out.split()) == ["one", "two"], f"{out!r}"


def test_commands_and_echo(martlet, shared, backend):
    at = ["-s", f"127.0.0.1:{shared.port}", *backend_flags(backend)]
    with Running([*martlet, "reply", "run.*", "--command",
                  "sh -c 'echo {{1}} $NATS_REQUEST_BODY; echo oops >&2'", *at]) as command, \
            Running([*martlet, "reply", "echo", "--echo", *at]) as echo:
        command.wait_for("Listening")
        echo.wait_for("Listening")
        out, _ = run_well([*martlet, "req", "run.this", "--raw", "body", *at])
        assert out == "this body\noops\n\n"
        out, err = run_well([*martlet, "req", "echo", "-H", "K:v", "back", *at])
        assert out == "back\n\n\n" and "K: v\n" in err and "NATS-Reply-Counter: 0\n" in err, f"{out!r} {err!r}"
        out, _ = run_well([*martlet, "req", "echo", "--raw", "--translate", "tr a-z A-Z", "up",
                           *at])
        assert out == "UP\n\n\n"


def test_standard_input(martlet, shared, backend):
    at = ["-s", f"127.0.0.1:{shared.port}", *backend_flags(backend)]
    with Running([*martlet, "sub", "in", "--raw", "-i", "--count", "3", *at]) as sub:
        sub.wait_for("Subscribing")
        _, err = run_well([*martlet, "pub", "in", "--force-stdin", "--send-on", "newline", *at],
                          "one\ntwo\n")
        assert (plain(err) == 'TIME Reading payload from STDIN\nTIME Published 3 bytes to "in"\n'
                'TIME Published 3 bytes to "in"\n'), f"{err!r}"
        run_well([*martlet, "pub", "in", "--force-stdin", *at], "a\nb\n")
        code, out, _ = sub.end()
    assert code == 0 and out == "one\ntwo\na\nb\n", f"exit {code}: {out!r}"


def test_ways_to_show(martlet, shared, backend):
    at = ["-s", f"127.0.0.1:{shared.port}", *backend_flags(backend)]
    with tempfile.TemporaryDirectory() as folder:
        subs = [Running([*martlet, "sub", "w.>", "--count", "1", *flags, *at])
                for flags in (["--headers-only"], ["--subjects-only"], ["-t"], ["-d"],
                              ["-I", "w.no", "--raw", "-i"], ["--dump", "-", "-i"],
                              ["--dump", folder + "/d", "-i"])]
        for sub in subs:
            sub.wait_for("Subscribing")
        run_well([*martlet, "pub", "w.no", "x", *at])
        run_well([*martlet, "pub", "w.yes", "y", *at])
        outs = [sub.end()[1] for sub in subs]
        with open(folder + "/d/1.json", encoding="utf-8") as file:
            saved = json.load(file)
    assert outs[0] == '[#1] Received on "w.no"\n' == outs[1], f"{outs[:2]}"
    assert re.match(r"\[#1\] @ [A-Z][a-z]{2} [ \d]\d \d\d:\d\d:\d\d\.\d{6} Received", outs[2]), outs[2]
    assert re.match(r"\[#1\] @ [\d.]+(µs|ms|s) Received", outs[3]), outs[3]
    assert outs[4] == "y\n", outs[4]
    assert outs[5].endswith("\0") and json.loads(outs[5][:-1]) == saved, outs[5]
    assert saved == {"Subject": "w.no", "Reply": "", "Header": None, "Data": "eA==", "Sub": None}, saved


def test_round_trips(martlet, shared, backend):
    out, _ = run_well([*martlet, "rtt", "3", "-s", f"127.0.0.1:{shared.port}",
                       *backend_flags(backend)])
    url = f"nats://127.0.0.1:{shared.port}"
    assert re.fullmatch(rf"{url}:\n\n   {url}: [\d.]+(µs|ms)\n\n", out), f"{out!r}"
    out, _ = run_well([*martlet, "rtt", "-j", "-s", url, *backend_flags(backend)])
    assert json.loads(out)[0]["results"][0]["rtt"] > 0, out


def test_ends_by_wait_and_signal(martlet, shared, backend):
    at = ["-s", f"127.0.0.1:{shared.port}", *backend_flags(backend)]
    out, err = run_well([*martlet, "sub", "quiet", "--wait", "200ms", *at])
    assert (out, plain(err)) == ("", "TIME Subscribing on quiet \n"), f"{out!r} {err!r}"
    for words, wanted in ((["sub", "x"], 130), (["reply", "x"], 1),
                          (["pub", "x", "y", "--count", "2", "--sleep", "1m"], 1)):
        before = shared.json("/varz")["in_msgs"]
        with Running([*martlet, *words, *at]) as verb:
            if words[0] == "pub":
                wait_for(lambda: shared.json("/varz")["in_msgs"] > before, "the first message")
            else:
                verb.wait_for("Subscribing|Listening")
            verb.process.send_signal(signal.SIGINT)
            code, _, err = verb.end()
        assert code == wanted, f"{words}: exit {code}, {err!r}"


def test_comes_back(martlet, server, backend):
    """A subscriber outlives its server."""
    with server(port=harness.free_port()) as first:
        port = first.port
        at = ["-s", f"127.0.0.1:{port}", *backend_flags(backend)]
        sub = Running([*martlet, "sub", "back", "--count", "1", *at])
        reply = Running([*martlet, "reply", "ask", "here", *at])
        sub.wait_for("Subscribing")
        reply.wait_for("Listening")
    with sub, reply:
        sub.wait_for(">>> Disconnected due to: .*, will attempt reconnect\n")
        with server("-m", "-1", port=port) as second:
            sub.wait_for(rf">>> Reconnected to nats://127.0.0.1:{port}\n")
            reply.wait_for(">>> Reconnected")
            subscribed(second, 2)  # it follows the line
            run_well([*martlet, "pub", "back", "again", *at])
            code, out, _ = sub.end()
            assert code == 0 and out == '[#1] Received on "back"\nagain\n\n\n', f"{out!r}"
            out, _ = run_well([*martlet, "req", "ask", "", "--raw", *at])
            assert out == "here\n\n\n"


def test_mistakes(martlet, shared):
    at = ["-s", f"127.0.0.1:{shared.port}"]
    for words, wanted in (
            (["pub"], "subject is required; see martlet --help"),
            (["pub", "a", "b", "c", *at], "The following argument was not expected: c"),
            (["pub", "a b", "c", *at], 'invalid subject "a b"'),
            (["pub", "a", "b", "-H", "x", *at], 'invalid header "x"'),
            (["pub", "a", "b", "--atomic"], "--atomic is for JetStream"),
            (["sub", "a", "--stream", "S"], "--stream is for JetStream"),
            (["sub", *at], "no subject given"),
            (["sub", "a", "-s", "127.0.0.1:1"], "connect to 127.0.0.1:1: connection refused"),
            (["sub", "a", "-s", "http://x"], 'the scheme "http" is not supported'),
            (["pub", "a", "b", "--timeout", "soon"], 'invalid duration "soon"'),
            (["pub", "a", "b", "--creds", "/no/such/file", *at], "open /no/such/file: no such file"),
            (["nonsense"], "a verb is missing or unknown")):
        code, out, err = run([*martlet, *words])
        assert code == 1 and out == "" and err.startswith("martlet: error: ") and wanted in err, \
            f"{words}: exit {code}, {out!r} {err!r}"
        assert err.count("\n") == 1, f"{words}: more than a line: {err!r}"


def test_odd_bodies(martlet, shared):
    """What a parser of command lines might take for something else."""
    at = ["-s", f"127.0.0.1:{shared.port}"]
    bodies = ["[1,2]", '{"a":[1]}', "pub", "a,b", "%s", "-", "x=y", "'"]
    with Running([*martlet, "sub", "odd", "--raw", "-i", "--count", str(len(bodies)), *at]) as sub:
        sub.wait_for("Subscribing")
        for body in bodies:
            run_well([*martlet, "pub", "odd", body, *at])
        code, out, _ = sub.end()
    assert code == 0 and out.splitlines() == bodies, f"exit {code}: {out!r}"


def test_version_and_help(martlet):
    out, _ = run_well([*martlet, "--version"])
    assert re.fullmatch(r"martlet \d+\.\d+\.\d+\n", out), f"{out!r}"
    for verb in ("pub", "sub", "req", "reply", "rtt"):
        out, _ = run_well([*martlet, verb, "--help"])
        assert f"  martlet {verb} " in out, f"{verb} has no example"


# --------------------------------------------------------------------------- with the nats command

def same_as_nats(shared, subscriber, publisher):
    """What `pub` and `sub` print, whoever plays which part."""
    at = ["-s", f"127.0.0.1:{shared.port}"]
    with Running([*subscriber, "sub", "a.*", "--count", "3", *at]) as sub:
        sub.wait_for("Subscribing")
        subscribed(shared, 1)  # nats says so before
        said = [run_well([*publisher, "pub", *words, *at])[1] for words in
                (["a.b", "hello", "-H", "K:v"], ["a.c", "", "--reply", "r"],
                 ["a.{{Count}}", "{{ .Count }}-{{Random 3 3}}-end", "--count", "1"])]
        code, out, err = sub.end()
    out = re.sub(r"-\w{3}-", "-RND-", out)
    assert code == 0, f"exit {code}"
    return plain("".join(said)), plain(err), out


def same_requests_as_nats(shared, responder, requester):
    at = ["-s", f"127.0.0.1:{shared.port}"]
    with Running([*responder, "reply", "svc.*", "got {{Request}} {{Count}}", "--count", "2",
                  "-H", "Reply:yes", *at]) as reply:
        reply.wait_for("Listening")
        subscribed(shared, 1)
        first = run_well([*requester, "req", "svc.{{Count}}", "one", "-H", "K:v", *at])
        second = run_well([*requester, "req", "svc.b", "two", "--raw", *at])
        code, out, err = reply.end()
    none = run_well([*requester, "req", "nobody", "x", *at])
    return [(texts[0], plain(texts[1])) for texts in (first, second, none)], code, out, plain(err)


@pytest.mark.parametrize("case", [same_as_nats, same_requests_as_nats])
def test_in_every_role(martlet, nats_cli, shared, case):
    tools = {"martlet": martlet, "nats": nats_cli}
    seen = {}
    for roles in itertools.product(tools, tools):
        subscribed(shared, 0)
        seen[roles] = case(shared, *(tools[name] for name in roles))
    reference = seen["nats", "nats"]
    for roles, result in seen.items():
        assert result == reference, f"{roles}: {result!r} is not {reference!r}"


# --------------------------------------------------------------------------- let in by nats-server

def certificate(folder):
    """Paths of a self-made certificate for 127.0.0.1 and its key."""
    if not shutil.which("openssl"):
        pytest.skip("no openssl command")
    cert, key = os.path.join(folder, "cert.pem"), os.path.join(folder, "key.pem")
    subprocess.run(["openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt",
                    "ec_paramgen_curve:P-256", "-nodes", "-days", "2", "-subj", "/CN=test",
                    "-addext", "subjectAltName=IP:127.0.0.1,DNS:localhost",
                    "-keyout", key, "-out", cert], check=True, capture_output=True)
    return cert, key


@pytest.fixture
def nats_server(request):
    given = request.config.getoption("--nats-server")
    return given[:1] or request.getfixturevalue("reference_command")


@pytest.fixture
def reference(server, nats_server):
    """Starts a nats-server with the given configuration."""
    return lambda config: server(command=nats_server, config=config)


def talks(martlet, flags, port, host="127.0.0.1", scheme="nats"):
    """Publishes to itself under the given flags."""
    at = [*flags] if "-s" in flags else ["-s", f"{scheme}://{host}:{port}", *flags]
    with Running([*martlet, "reply", "svc", "ok", *at]) as reply:
        reply.wait_for("Listening")
        out, _ = run_well([*martlet, "req", "svc", "", "--raw", *at])
    assert out == "ok\n\n\n"


def refused(martlet, flags, port, wanted):
    code, _, err = run([*martlet, "pub", "a", "b", "-s", f"127.0.0.1:{port}", *flags])
    assert code == 1 and wanted in err, f"{flags}: exit {code}, {err!r}"


def test_passwords(martlet, reference, backend):
    io = backend_flags(backend)
    with reference('authorization { user: "u", password: "p@ss" }\n') as one:
        talks(martlet, ["--user", "u", "--password", "p@ss", *io], one.port)
        talks(martlet, ["-s", f"nats://u:p%40ss@127.0.0.1:{one.port}", *io], one.port)
        refused(martlet, ["--user", "u", "--password", "x", *io], one.port,
                "the server says: Authorization Violation")
        refused(martlet, io, one.port, "the server says: Authorization Violation")
    with reference('authorization { token: "tok" }\n') as one:
        talks(martlet, ["--user", "tok", *io], one.port)
        talks(martlet, ["--token", "tok", *io], one.port)
        talks(martlet, ["-s", f"tok@127.0.0.1:{one.port}", *io], one.port)


def test_nkeys(martlet, reference, backend):
    io = backend_flags(backend)
    seed = harness.write_config(SEED + "\n")
    other = harness.write_config("-----BEGIN USER NKEY SEED-----\nSUBAD\n")
    with reference(f"authorization {{ users: [ {{ nkey: {PUBLIC_KEY} }} ] }}\n") as one:
        talks(martlet, ["--nkey", seed, *io], one.port)
        refused(martlet, io, one.port, "Authorization Violation")
        refused(martlet, ["--nkey", other, *io], one.port, "the seed is damaged")


def test_permissions(martlet, reference, backend):
    config = ('authorization { users: [ { user: u, password: p, '
              'permissions: { publish: "ok", subscribe: "ok" } } ] }\n')
    flags = ["--user", "u", "--password", "p", *backend_flags(backend)]
    with reference(config) as one:
        run_well([*martlet, "pub", "ok", "x", "-s", f"127.0.0.1:{one.port}", *flags])
        refused(martlet, flags, one.port,
                'the server says: Permissions Violation for Publish to "a"')


def knows_tls_first(nats_server):
    """handshake_first came with nats-server 2.10.4."""
    text = subprocess.run([*nats_server, "--version"], capture_output=True, text=True,
                          timeout=10).stdout
    found = re.search(r"v(\d+)\.(\d+)\.(\d+)", text)
    return bool(found) and tuple(map(int, found.groups())) >= (2, 10, 4)


def test_tls(martlet, reference, nats_server, backend):
    io = backend_flags(backend)
    with tempfile.TemporaryDirectory() as folder:
        cert, key = certificate(folder)
        files = f'cert_file: "{cert}", key_file: "{key}"'
        with reference(f"tls {{ {files} }}\n") as one:
            talks(martlet, ["--tlsca", cert, *io], one.port)
            talks(martlet, ["--tlsca", cert, *io], one.port, "localhost", "tls")
            refused(martlet, io, one.port, "TLS: the server's certificate is refused: tls: failed to verify "
                                           "certificate: x509: certificate signed by unknown authority")
        with reference(f'tls {{ {files}, ca_file: "{cert}", verify: true }}\n') as one:
            talks(martlet, ["--tlsca", cert, "--tlscert", cert, "--tlskey", key, *io],
                  one.port)
            refused(martlet, ["--tlsca", cert, *io], one.port, "certificate")
        if knows_tls_first(nats_server):
            with reference(f"tls {{ {files}, handshake_first: true }}\n") as one:
                talks(martlet, ["--tlsfirst", "--tlsca", cert, *io], one.port)
    with reference("") as one:
        refused(martlet, ["--tlsfirst", *io], one.port,
                "TLS: the server does not answer in TLS")
