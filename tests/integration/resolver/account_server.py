"""A web server for the URL resolver."""
import http.server
import threading


class AccountServer(http.server.ThreadingHTTPServer):
    """Serves `tokens`. While `gate` is closed, it holds the requests for accounts."""

    request_queue_size = 128

    class Handler(http.server.BaseHTTPRequestHandler):
        protocol_version = "HTTP/1.1"

        def do_GET(self):
            name = self.path.removeprefix("/accounts/")
            self.server.asked.append(name)
            self.server.gate.wait()
            body = self.server.tokens.get(name)
            self.wfile.write(b"HTTP/1.1 103 Early Hints\r\nLink: </a>\r\n\r\n")  # as some proxies do
            self.send_response(404 if body is None else 200)
            self.send_header("Transfer-Encoding", "chunked")
            self.end_headers()
            for piece in filter(None, [(body or "")[:100], (body or "")[100:]]):
                self.wfile.write(f"{len(piece):x}\r\n{piece}\r\n".encode())
            self.wfile.write(b"0\r\n\r\n")

        def log_message(self, *_):
            pass

    def __init__(self):
        super().__init__(("127.0.0.1", 0), self.Handler)
        self.tokens, self.asked, self.gate = {"": ""}, [], threading.Event()
        self.gate.set()

    def handle_error(self, *_):
        """The server under test hangs up on some answers."""

    def serve(self, *accounts):
        self.tokens.update({one.name: one.jwt for one in accounts})

    def config(self, realm, scheme="http", rest=""):
        self.serve(realm.system)
        return realm.config(f'URL("{scheme}://127.0.0.1:{self.server_port}/accounts/")', rest=rest)
