"""Certificate and key files as tools and editors write them."""
import base64
import subprocess

import pytest
from cryptography.hazmat.primitives.asymmetric import ec, ed448, ed25519
from cryptography.hazmat.primitives.serialization import Encoding, NoEncryption, PrivateFormat, PublicFormat

from harness import PATIENCE_SECONDS
from tls_peers import EXCHANGES, TlsServer, both_servers, context
from tls_pki import Cert, authority, openssl, pair, rsa_key, save, signed_again

program = both_servers()
ROOT = authority()
EC, RSA = Cert(ROOT), Cert(ROOT, key=rsa_key(1024))
TRADITIONAL = PrivateFormat.TraditionalOpenSSL


def block(label, data):
    return b"-----BEGIN %s-----\n%s\n-----END %s-----\n" % (label, base64.b64encode(data), label)


def files(certificate=EC.pem, key=None, ca=ROOT.pem):
    return f'cert_file: "{save(certificate)}", key_file: "{save(key or EC.key_pem())}", ca_file: "{save(ca)}"'


def edited(edit):
    return files(edit(EC.pem), edit(EC.key_pem()), edit(ROOT.pem))


def pkcs8_version_2():
    key = ed25519.Ed25519PrivateKey.generate()
    der = (bytes.fromhex("3051020101300506032b657004220420")
           + key.private_bytes(Encoding.Raw, PrivateFormat.Raw, NoEncryption())
           + b"\x81\x21\x00" + key.public_key().public_bytes(Encoding.Raw, PublicFormat.Raw))
    return files(Cert(ROOT, key=key).pem, block(b"PRIVATE KEY", der))


GOOD = {
    "CRLF": edited(lambda pem: pem.replace(b"\n", b"\r\n")),
    "empty lines and trailing blanks": edited(lambda pem: pem.replace(b"\n", b" \t\n\n")),
    "text before, no final newline": edited(lambda pem: b"Bag Attributes\n  name: x\n" + pem.rstrip()),
    "a truncated block first": edited(lambda pem: pem[:70] + b"\n" + pem),
    "one long line": files(block(b"CERTIFICATE", EC.x509.public_bytes(Encoding.DER))),
    "key and certificate in one file": files(EC.key_pem() + EC.pem, EC.pem + EC.key_pem()),
    "parameters before the key": files(key=openssl("ecparam", "-name", "prime256v1") + EC.key_pem(TRADITIONAL)),
    "SEC 1 labelled as PKCS 8": files(key=EC.key_pem(TRADITIONAL).replace(b"EC PRIVATE", b"PRIVATE")),
    "PKCS 8 labelled as RSA": files(key=EC.key_pem().replace(b" PRIVATE", b" RSA PRIVATE")),
    "PKCS 1 with 1024 bits": files(RSA.pem, RSA.key_pem(TRADITIONAL)),
    "PKCS 8 version 2": pkcs8_version_2(),
    "SHA-1 in the chain": files(EC.pem + signed_again(authority(ROOT), "-sha1").pem),
    "damaged authority": files(ca=block(b"CERTIFICATE", b"junk") + ROOT.pem + ROOT.key_pem() + ROOT.pem),
}
BAD = {
    "DER": (files(EC.x509.public_bytes(Encoding.DER)), "failed to find any PEM data in certificate input"),
    "switched": (files(EC.key_pem(), EC.pem), "PEM inputs may have been switched"),
    "a request": (files(block(b"CERTIFICATE REQUEST", b"x")), "following types: [CERTIFICATE REQUEST]"),
    "damaged": (files(block(b"CERTIFICATE", b"junk")), "x509: malformed certificate"),
    "certificate for key": (files(key=EC.pem), "found a certificate rather than a key"),
    "chain in reverse": (files(ROOT.pem + EC.pem), "private key does not match public key"),
    "other type of key": (files(RSA.pem), "private key type does not match public key type"),
    "encrypted": (files(key=EC.key_pem(password=b"x")), "failed to parse private key"),
    "encrypted with headers": (files(key=EC.key_pem(TRADITIONAL, b"x")), "failed to parse private key"),
    "Ed448": (pair(Cert(ROOT, key=ed448.Ed448PrivateKey.generate())), "certificate/key pair"),
    "secp256k1": (pair(Cert(ROOT, key=ec.generate_private_key(ec.SECP256K1()))), "unsupported"),
    "no authority": (files(ca=block(b"CERTIFICATE", b"junk")), "failed to parse root ca certificate"),
    "verify: maybe": (files() + ", verify: maybe", "expected 'verify' to be a boolean or 'optional'"),
    "optional and mapped": (files() + ", verify: optional, verify_and_map: true", "cannot combine 'verify: optional'"),
}


def check(command, keys):
    return subprocess.run([*command, "-t", "-c", save(f"tls {{ {keys} }}".encode())], capture_output=True, text=True,
                          timeout=PATIENCE_SECONDS, check=False)


@pytest.mark.parametrize("name", GOOD)
def test_files_that_work(program, name):
    with TlsServer(program, GOOD[name] + ", verify: true") as server:
        for listener in EXCHANGES:
            assert server.accepts(context(EC), listener), listener


@pytest.mark.parametrize("name", BAD)
def test_files_that_are_refused(program, name):
    keys, error = BAD[name]
    done = check(program, keys)
    assert done.returncode == 1
    assert error in done.stderr


def test_byte_order_marks(server_command):
    """nats-server skips the block behind one."""
    with TlsServer(server_command, edited(lambda pem: b"\xef\xbb\xbf" + pem) + ", verify: true") as server:
        assert server.accepts(context(EC))


def test_post_quantum_curves_are_not_replaced_by_others(program):
    keys = files() + ", curve_preferences: [X25519MLKEM768]"
    if "only post-quantum curves" not in check(program, keys).stderr:
        with TlsServer(program, keys) as server:
            assert not server.accepts(context(curve="prime256v1"))
