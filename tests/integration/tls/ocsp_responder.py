"""An OCSP responder on loopback that says what each test tells it to, and a server that asks it."""
import base64
import http.server
import threading
import urllib.parse

from cryptography import x509
from cryptography.hazmat.primitives import hashes
from cryptography.hazmat.primitives.serialization import Encoding
from cryptography.x509 import ocsp
from cryptography.x509.oid import AuthorityInformationAccessOID

from harness import PATIENCE_SECONDS
from tls_peers import TlsServer
from tls_pki import DAY, Cert, authority, from_now, pair, trusting

ROOT = authority()
OWN = f"{pair(Cert(ROOT))}, {trusting(ROOT)}"
GOOD, REVOKED, UNKNOWN = ocsp.OCSPCertStatus.GOOD, ocsp.OCSPCertStatus.REVOKED, ocsp.OCSPCertStatus.UNKNOWN
DOWN, SILENT, TRICKLE = "down", "silent", "trickle"
PATIENT = f"ca_timeout: {PATIENCE_SECONDS}"
ALLOW = "allow_when_ca_unreachable: true"
AT_ONCE = 128  # requests to one responder


class Handler(http.server.BaseHTTPRequestHandler):
    def do_GET(self):
        self.server.gateway(self)

    do_POST = do_CONNECT = do_GET

    def refuse(self, status, headers="", body=b""):
        self.wfile.write(f"HTTP/1.1 {status} X\r\n{headers}Content-Length: {len(body)}\r\n\r\n".encode() + body)

    def parse_request(self):
        parsed = super().parse_request()
        self.body = self.rfile.read(int(self.headers.get("Content-Length", 0)))
        return parsed

    def answer(self):
        request = self.body or base64.b64decode(urllib.parse.unquote(self.path.rsplit("/", 1)[1]))
        serial = ocsp.load_der_ocsp_request(request).serial_number
        self.server.asked.append(serial)
        body = DOWN if self.path.startswith("/down/") else self.server.responses[serial]
        if body == SILENT:
            self.server.ends.wait()
            return
        self.send_response(503 if body == DOWN else 200)
        self.end_headers()
        if body == TRICKLE:
            self.wfile.write(b"\x30\x82\xff\x00")
            while not self.server.ends.wait(0.02):
                self.wfile.write(b"\0")
        elif body != DOWN:
            self.wfile.write(body)

    def log_message(self, *_):
        pass


class Responder(http.server.ThreadingHTTPServer):
    """`gateway` sees each request first. `url` is what new certificates name."""
    request_queue_size = 1024

    def __init__(self, gateway=Handler.answer):
        super().__init__(("127.0.0.1", 0), Handler)
        self.gateway, self.url = gateway, f"http://127.0.0.1:{self.server_port}"
        self.responses, self.asked, self.ends = {}, [], threading.Event()
        threading.Thread(target=self.serve_forever, args=[0.01], daemon=True).start()

    def __exit__(self, *_):
        self.ends.set()
        self.shutdown()
        self.server_close()

    def handle_error(self, *_):
        """A server that gives up closes its connection."""

    def pointer(self, paths=("",)):
        urls = [x509.UniformResourceIdentifier(self.url + path) for path in paths]
        return x509.AuthorityInformationAccess(
            [x509.AccessDescription(AuthorityInformationAccessOID.OCSP, url) for url in urls])

    def issue(self, status=GOOD, issuer=ROOT, paths=("",), **response):
        return self.say(Cert(issuer, self.pointer(paths)), status, **response)

    def say(self, cert, status, valid=(-60, DAY), signer=None, about=None, digest=hashes.SHA1):
        """`status` is one of OCSP, bytes, or a way not to answer."""
        if isinstance(status, ocsp.OCSPCertStatus):
            signer = signer or cert.issuer
            builder = ocsp.OCSPResponseBuilder().responder_id(ocsp.OCSPResponderEncoding.HASH, signer.x509)
            builder = builder.add_response(
                (about or cert).x509, cert.issuer.x509, digest(), status, from_now(valid[0]),
                valid[1] and from_now(valid[1]), from_now(-DAY) if status == REVOKED else None, None)
            if signer is not cert.issuer:
                builder = builder.certificates([signer.x509])
            status = builder.sign(signer.key, hashes.SHA256()).public_bytes(Encoding.DER)
        self.responses[cert.x509.serial_number] = status
        return cert


def checking(keys=PATIENT):
    return f"{OWN}, verify: true, ocsp_peer {{verify: true\n{keys}}}"


def start(command, keys=PATIENT, more="", **options):
    return TlsServer(command, checking(keys), more, clustered=False, **options)
