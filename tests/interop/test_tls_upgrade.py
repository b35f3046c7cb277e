"""Real clients keep their TLS connections through upgrades in place, and exchange KeyUpdates afterwards."""
import os
import pathlib
import shutil
import tempfile

import pytest

import tls_peers
from harness import PATIENCE_SECONDS, expect_delivery, free_port, wait_for
from login_stage import Login
from roaming import Program
from tls_pki import bundle, pair, strict_authority, strict_leaf
from tls_secrets import check_all_changed, upgrade_and_ask_for_new_keys
from upgrades import upgrade

ECHO = pathlib.Path(__file__).resolve().parent / "echo"
AUTHORITY = strict_authority()


@pytest.fixture
def profile():
    with tempfile.TemporaryDirectory(ignore_cleanup_errors=True) as folder:
        yield folder


@pytest.mark.parametrize("name", ["go", "python", "node", "chromium"])
def test_it_goes_on(server, built_client, request, profile, name):
    web_port, tls = free_port(), f"tls {{{pair(strict_leaf(AUTHORITY))}, timeout: {PATIENCE_SECONDS}}}"
    one = server("-m", "-1", own_binary=True, config=f"""{tls}
                 websocket {{listen: "127.0.0.1:{web_port}", compression: true, {tls}}}""")
    url, ca, env = f"tls://localhost:{one.port}", bundle(AUTHORITY), dict(os.environ)
    if name == "go":
        argv = [*request.getfixturevalue("nats_cli"), "--no-context", "-s", url, "--tlsca", ca, "reply", "echo.go",
                "--echo"]
    elif name == "python":
        argv = [built_client("python").argv()[0], ECHO / "echo.py", url, ca]
    elif name == "node":
        client = built_client("js")
        env["NODE_PATH"] = str(client.builder.work / "node_modules")
        argv = [client.argv()[0], ECHO / "echo.cjs", url, ca]
    else:
        browser = shutil.which("chromium") or shutil.which("google-chrome") or pytest.skip("no Chromium here")
        argv = [browser, "--headless=new", "--no-sandbox", "--disable-gpu", "--no-first-run", "--disable-dev-shm-usage",
                "--disable-background-networking", "--ignore-certificate-errors", f"--user-data-dir={profile}",
                f"{(ECHO / 'echo.html').as_uri()}#wss://127.0.0.1:{web_port}"]

    def secured():
        return [(peer["cid"], peer["tls_version"]) for peer in one.json("/connz?subs=1")["connections"]
                if f"echo.{name}" in peer.get("subscriptions_list", [])]

    def check():
        for size in (5, 100_000, 5):
            body = os.urandom(size).hex().encode()
            asker.send(f"PUB echo.{name} answers {len(body)}\r\n".encode() + body + b"\r\n")
            expect_delivery(asker.message()[2] == body, f"the answer of {name}")
        assert secured() == before

    asker = Login(one, tls=tls_peers.context(), then=b"SUB answers 1\r\n").admitted()
    with Program(argv, env) as program, asker:
        try:
            before = wait_for(secured, lambda: f"{name}: {program.stderr()}")
            assert before[0][1] == "1.3"
            check()
            upgrade(one)
            check()
            secrets = upgrade_and_ask_for_new_keys(one)
            check()
            check_all_changed(secrets, upgrade_and_ask_for_new_keys(one))
            check()
        finally:
            program.process.terminate()  # so that a browser ends its children
            program.process.wait(PATIENCE_SECONDS)
