"""A page in a real browser talks to the server through its WebSocket port."""
import http.server
import pathlib
import shutil
import subprocess
import tempfile
import threading
import urllib.parse

import pytest

from clients import CLIENTS, Skip, locked
from roaming import Program  # noqa: F401  (first: leads to the others)
from account_user import User
from harness import interop_cache, wait_for
from server_process import Server, free_port
from upgrades import upgrade

PAGE = pathlib.Path(__file__).parent / "browser" / "page.html"


class Pages(http.server.SimpleHTTPRequestHandler):
    """The page, the packages of nats.js, and where the page tells what came of it."""

    def translate_path(self, path):
        path = urllib.parse.unquote(urllib.parse.urlsplit(path).path)
        return str(self.server.modules / path.removeprefix("/modules/")) if path.startswith("/modules/") else str(PAGE)

    def do_POST(self):
        self.server.results.append(self.rfile.read(int(self.headers["Content-Length"])).decode())
        self.send_response(204)
        self.end_headers()

    def log_message(self, *_):
        pass


@pytest.mark.parametrize("compression", ["false", "true"])
def test_a_page_publishes_and_subscribes_also_during_upgrades(server_command, request, compression):
    browser = shutil.which("chromium") or shutil.which("google-chrome")
    if not browser:
        pytest.skip("no Chromium here")
    cache = pathlib.Path(interop_cache())
    client = CLIENTS["js"]("js", cache)
    try:
        with locked(cache):
            client.prepare(not request.config.option.no_build)
    except Skip as why:
        pytest.skip(str(why))
    port = free_port()
    one = Server(server_command, config="authorization { users: [ {user: page, password: p} ] }\n"
                 f'websocket {{ listen: "127.0.0.1:{port}", no_tls: true, same_origin: false, compression: {compression} }}')
    pages = http.server.ThreadingHTTPServer(("127.0.0.1", 0), Pages)
    pages.modules, pages.results = client.builder.work / "node_modules", []
    threading.Thread(target=pages.serve_forever, daemon=True).start()
    with tempfile.TemporaryDirectory(ignore_cleanup_errors=True) as profile:
        query = urllib.parse.urlencode({"server": f"ws://127.0.0.1:{port}", "user": "page", "pass": "p"})
        process = subprocess.Popen(
            [browser, "--headless=new", "--no-sandbox", "--disable-gpu", "--no-first-run", "--disable-dev-shm-usage",
             f"--user-data-dir={profile}", f"http://127.0.0.1:{pages.server_port}/?{query}"],
            stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)
        try:
            wait_for(lambda: len(pages.results) > 1, lambda: f"the page says {pages.results}: {one.log()[-1000:]}")
            assert pages.results == ["browser.text:5 browser.large:300000", "echoing"]
            for _ in range(3):
                assert "clients: 1 stay, 0 reconnect" in upgrade(one)
            with User(one, "page") as user:
                user.publish("done")
                user.flush()
            wait_for(lambda: len(pages.results) > 2, "the page's last word")
            assert pages.results[2] == "ok in order"
        finally:
            process.terminate()
            process.wait(30)
            pages.shutdown()
            one.stop()
