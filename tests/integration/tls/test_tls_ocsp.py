"""With which OCSP responders and responses a server starts."""
import contextlib
import http.server
import ssl
import threading

import pytest
from cryptography import x509
from cryptography.hazmat.primitives import hashes
from cryptography.hazmat.primitives.serialization import Encoding
from cryptography.x509 import ocsp
from cryptography.x509.oid import AuthorityInformationAccessOID, ExtendedKeyUsageOID

from harness import Server
from tls_peers import both_servers, context
from tls_pki import DAY, Cert, authority, bundle, from_now, pair, trusting

program = both_servers()
ROOT = authority()


class Handler(http.server.BaseHTTPRequestHandler):
    def do_GET(self):
        self.rfile.read(int(self.headers.get("Content-Length", 0)))
        body = b"\x30\x03\x0a\x01\x03" if self.path.startswith("/busy") else self.server.response  # tryLater
        self.send_response(200 if self.command == self.server.method else 405)
        self.send_header("Content-Type", "application/octet-stream")
        self.send_header("Content-Length", str(len(body)))
        self.end_headers()
        self.wfile.write(body)

    do_POST = do_GET


@contextlib.contextmanager
def responder(method, certificate):
    with http.server.HTTPServer(("127.0.0.1", 0), Handler) as one:
        one.method = method
        if certificate:
            one.socket = context(certificate, side=ssl.PROTOCOL_TLS_SERVER).wrap_socket(one.socket, server_side=True)
        threading.Thread(target=one.serve_forever, args=[0.01], daemon=True).start()
        try:
            yield one
        finally:
            one.shutdown()


def starts(command, valid=(-60, DAY), skew="", signer=ROOT, about=None, method="POST", https=None, paths=("/",),
           ca=True):
    with responder(method, https) as one:
        base = f"{'https' if https else 'http'}://127.0.0.1:{one.server_port}"
        leaf = Cert(ROOT, x509.AuthorityInformationAccess([
            x509.AccessDescription(AuthorityInformationAccessOID.OCSP, x509.UniformResourceIdentifier(base + path))
            for path in paths]))
        builder = ocsp.OCSPResponseBuilder().responder_id(ocsp.OCSPResponderEncoding.HASH, signer.x509).add_response(
            (about or leaf).x509, ROOT.x509, hashes.SHA1(), ocsp.OCSPCertStatus.GOOD, *map(from_now, valid), None, None)
        if signer is not ROOT:
            builder = builder.certificates([signer.x509])
        one.response = builder.sign(signer.key, hashes.SHA256()).public_bytes(Encoding.DER)
        config = (f"tls {{ {pair(leaf)}\n{trusting(ROOT) if ca else ''} }}\n"
                  f"ocsp {{ mode: always\n{skew and 'allowed_clockskew: ' + skew} }}")
        try:
            Server(command, config=config, env={"SSL_CERT_FILE": bundle(ROOT)}).stop()
        except RuntimeError as error:
            if "bad OCSP status update" not in str(error):
                raise
            return False
        return True


CASES = {
    "plain": (True, {}),
    "issuer among the system's": (True, {"ca": False}),
    "GET only": (True, {"method": "GET"}),
    "HTTPS": (True, {"https": Cert(ROOT)}),
    "HTTPS and GET only": (True, {"https": Cert(ROOT), "method": "GET"}),
    "HTTPS, untrusted": (False, {"https": Cert()}),
    "HTTPS, other host": (False, {"https": Cert(ROOT, names=())}),
    "second responder": (True, {"paths": ["/busy", "/"]}),
    "a little early": (True, {"valid": (20, DAY)}),
    "too early": (False, {"valid": (200, DAY)}),
    "early within the skew": (True, {"valid": (200, DAY), "skew": '"4m"'}),
    "early beyond the skew": (False, {"valid": (290, DAY), "skew": "100"}),
    "expired within the skew": (False, {"valid": (-DAY, -5), "skew": "300"}),
    "other certificate": (False, {"about": Cert(ROOT)}),
    "delegate": (True, {"signer": Cert(ROOT, x509.ExtendedKeyUsage([ExtendedKeyUsageOID.OCSP_SIGNING]))}),
    "unauthorized signer": (False, {"signer": Cert(ROOT)}),
}


@pytest.mark.parametrize("name", CASES)
def test_responses(program, name):
    expected, options = CASES[name]
    assert starts(program, **options) == expected
