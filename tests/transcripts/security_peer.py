"""Connections that speak plain text, TLS or WebSocket, and certificates for them: for replay_security.py."""
import atexit
import contextlib
import datetime
import hashlib
import ipaddress
import pathlib
import select
import shutil
import socket
import ssl
import struct
import subprocess
import tempfile
import time
import zlib

from cryptography import x509
from cryptography.hazmat.primitives import hashes
from cryptography.hazmat.primitives.asymmetric import ec
from cryptography.hazmat.primitives.serialization import Encoding, NoEncryption, PrivateFormat, PublicFormat
from cryptography.x509.oid import ExtendedKeyUsageOID, NameOID

from replay import Fail, escape

AUTHORITY = x509.BasicConstraints(ca=True, path_length=None)
CLIENT = x509.ExtendedKeyUsage([ExtendedKeyUsageOID.CLIENT_AUTH])
# Name: issuer, subject, extension.
CERTIFICATES = {
    "ca": ("ca", "/CN=Test CA", AUTHORITY),
    "ca2": ("ca2", "/CN=Other CA", AUTHORITY),
    "namesake": ("namesake", "/CN=Test CA", AUTHORITY),
    "server": ("ca", "/CN=localhost", x509.SubjectAlternativeName(
        [x509.DNSName("localhost"), x509.IPAddress(ipaddress.ip_address("127.0.0.1"))])),
    "other": ("ca", "/CN=other.test", x509.SubjectAlternativeName(
        [x509.DNSName("other.test"), x509.DNSName("*.wild.test")])),
    "alice": ("ca", "/O=Acme/OU=eng/CN=alice", CLIENT),
    "names": ("ca", "/CN=names", x509.SubjectAlternativeName(
        [x509.RFC822Name("a@acme.test"), x509.RFC822Name("b@acme.test"), x509.DNSName("dns.acme.test"),
         x509.UniformResourceIdentifier("spiffe://acme.test/x")])),
    "dc": ("ca", "/DC=com/DC=acme/OU=eng/CN=dc", CLIENT),
    "stranger": ("ca2", "/CN=alice", CLIENT),
    "forged": ("namesake", "/CN=alice", CLIENT),
    "serveronly": ("ca", "/CN=alice", x509.ExtendedKeyUsage([ExtendedKeyUsageOID.SERVER_AUTH])),
    "empty": ("ca", "", CLIENT),
    "expired": ("ca", "/CN=alice", CLIENT),
}
ATTRIBUTES = {"CN": NameOID.COMMON_NAME, "DC": NameOID.DOMAIN_COMPONENT, "O": NameOID.ORGANIZATION_NAME,
              "OU": NameOID.ORGANIZATIONAL_UNIT_NAME}
OPCODES = {"cont": 0, "text": 1, "bin": 2, "close": 8, "ping": 9, "pong": 10}


def openssl(*args):
    return subprocess.run(["openssl", *args], check=True, stdout=subprocess.PIPE, stderr=subprocess.DEVNULL).stdout


def subject_of(name):
    parts = (part.split("=") for part in CERTIFICATES[name][1].split("/")[1:])
    return x509.Name([x509.NameAttribute(ATTRIBUTES[kind], value) for kind, value in parts])


def certificate_of(name, keys):
    issuer, _, extension = CERTIFICATES[name]
    begin = datetime.datetime(2020, 1, 1) if name == "expired" else datetime.datetime.now(datetime.timezone.utc)
    public = keys[name].public_key()
    builder = (x509.CertificateBuilder().subject_name(subject_of(name)).issuer_name(subject_of(issuer))
               .public_key(public).serial_number(x509.random_serial_number())
               .not_valid_before(begin).not_valid_after(begin + datetime.timedelta(days=366))
               .add_extension(extension, critical=extension is AUTHORITY)
               .add_extension(x509.SubjectKeyIdentifier.from_public_key(public), critical=False)
               .add_extension(x509.AuthorityKeyIdentifier.from_issuer_public_key(keys[issuer].public_key()),
                              critical=False))
    if extension is AUTHORITY:  # Python's default context demands it
        builder = builder.add_extension(x509.KeyUsage(
            digital_signature=True, content_commitment=False, key_encipherment=False, data_encipherment=False,
            key_agreement=False, key_cert_sign=True, crl_sign=True, encipher_only=False, decipher_only=False), True)
    return builder.sign(keys[issuer], hashes.SHA256())


def make_certificates():
    """The folder with NAME.pem and NAME.key, and `pin_NAME` for each."""
    folder = tempfile.mkdtemp(prefix="martlet-pki-")
    atexit.register(shutil.rmtree, folder, True)
    values = {"pki": folder}
    keys = {name: ec.generate_private_key(ec.SECP256R1()) for name in CERTIFICATES}
    for name, key in keys.items():
        pathlib.Path(folder, name + ".key").write_bytes(
            key.private_bytes(Encoding.PEM, PrivateFormat.TraditionalOpenSSL, NoEncryption()))
        pathlib.Path(folder, name + ".pem").write_bytes(certificate_of(name, keys).public_bytes(Encoding.PEM))
        der = key.public_key().public_bytes(Encoding.DER, PublicFormat.SubjectPublicKeyInfo)
        values["pin_" + name] = hashlib.sha256(der).hexdigest()
    return values


def frame(opcode, data, flags=0x80, masked=True, form=None, size=None):
    """One WebSocket frame; `form` is how many bytes tell the length, `size` what they claim."""
    count = len(data) if size is None else size
    form = form or (1 if count < 126 else 2 if count < 65536 else 8)
    head = bytes([opcode | flags, (0x80 if masked else 0) | {1: count, 2: 126, 8: 127}[form]])
    head += {1: b"", 2: struct.pack(">H", count & 65535), 8: struct.pack(">Q", count)}[form]
    if not masked:
        return head + data
    key = b"\x11\x22\x33\x44"
    mask = (key * (len(data) // 4 + 1))[:len(data)]
    return head + key + (int.from_bytes(data, "big") ^ int.from_bytes(mask, "big")).to_bytes(len(data), "big")


def deflated(data):
    packer = zlib.compressobj(9, zlib.DEFLATED, -15)
    return (packer.compress(data) + packer.flush(zlib.Z_SYNC_FLUSH))[:-4]


class Peer:
    """One connection. `buf` is what the server has said, out of its frames and records."""

    def __init__(self, port=None, sock=None):
        """With `sock` the server has dialled, and is the client of TLS and WebSocket."""
        self.sock, self.is_dialed = sock, sock is not None
        deadline = time.monotonic() + 3
        while not self.is_dialed:  # some ports open a moment after that for clients
            try:
                self.sock = socket.create_connection(("127.0.0.1", port), 5)
                break
            except ConnectionRefusedError:
                if time.monotonic() > deadline:
                    raise
                time.sleep(0.03)
        self.sock.settimeout(5)
        self.sock.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        self.buf, self.raw, self.eof, self.alert = b"", b"", False, ""
        self.tls = self.framed = False
        self.masked = True
        self.controls, self.shapes, self.part, self.rest = [], [], b"", b""

    def put(self, data):
        """As it is."""
        try:
            self.sock.sendall(data)
        except OSError:
            pass

    def send(self, data):
        self.put(frame(2, data, masked=self.masked) if self.framed else data)

    def begin_frames(self, masked):
        self.framed, self.masked = True, masked
        data, self.buf = self.buf, b""
        self.feed(data)

    def send_hello(self, context, name):
        """Does not wait for the answer; `begin_tls` completes the handshake."""
        timeout = self.sock.gettimeout()
        self.sock = context.wrap_socket(self.sock, server_hostname=name, do_handshake_on_connect=False)
        self.sock.settimeout(0)
        with contextlib.suppress(ssl.SSLWantReadError):
            self.sock.do_handshake()
        self.sock.settimeout(timeout)

    def begin_tls(self, context, name):
        if isinstance(self.sock, ssl.SSLSocket):
            self.sock.do_handshake()
        else:
            self.sock = context.wrap_socket(self.sock, server_side=self.is_dialed, server_hostname=name)
        self.tls = True

    def fill(self, seconds):
        """False: nothing came within that time, or never will."""
        if self.eof:
            return False
        if not (self.tls and self.sock.pending()) and not select.select([self.sock], [], [], max(seconds, 0))[0]:
            return False
        try:
            if self.tls:  # session tickets make the socket readable without data
                self.sock.settimeout(0)
            data = self.sock.recv(1 << 16)
        except (ssl.SSLWantReadError, socket.timeout, BlockingIOError):
            return False
        except OSError as error:
            self.alert, data = str(error), b""
        finally:
            self.sock.settimeout(5)
        if not data:
            self.eof = True
            return False
        self.feed(data)
        return True

    def feed(self, data):
        if not self.framed:
            self.take(data)
            return
        self.raw += data
        while len(self.raw) >= 2:
            count, begin = self.raw[1] & 127, 2
            width = {126: 2, 127: 8}.get(count, 0)
            if width:
                count, begin = int.from_bytes(self.raw[2:2 + width], "big"), 2 + width
            if bool(self.raw[1] & 128) != self.is_dialed:
                raise Fail("unmasked frame from a leaf node" if self.is_dialed else "masked frame from the server")
            begin += 4 * self.is_dialed
            if len(self.raw) < begin + count:
                return
            first, payload = self.raw[0], self.raw[begin:begin + count]
            if self.is_dialed:
                payload = bytes(byte ^ self.raw[begin - 4 + at % 4] for at, byte in enumerate(payload))
            self.raw = self.raw[begin + count:]
            self.take_frame(first, payload)

    def take_frame(self, first, payload):
        opcode = first & 15
        if opcode >= 8:
            self.controls.append((opcode, payload))
            return
        self.shapes.append({"fin": first >> 7, "rsv1": first >> 6 & 1, "op": opcode, "len": len(payload)})
        if first & 64 or self.part:
            self.part += payload
            if not first & 128:
                return
            payload, self.part = zlib.decompressobj(-15).decompress(self.part + b"\0\0\xff\xff"), b""
        self.take(payload)

    def take(self, data):
        """What the frames and records held."""
        self.buf += data

    def take_control(self):
        """The next control frame in words: `close 1002 why`."""
        opcode, payload = self.controls.pop(0)
        word = {number: name for name, number in OPCODES.items()}[opcode]
        if opcode == 8 and payload:
            word, payload = "close %d" % struct.unpack(">H", payload[:2])[0], payload[2:]
        return f"{word} {escape(payload)}".strip()
