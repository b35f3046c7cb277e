"""Certificates for tests, including ones that no careful authority would issue."""
import datetime
import functools
import ipaddress
import itertools
import os
import subprocess
import tempfile

from cryptography import x509
from cryptography.hazmat.primitives import hashes, serialization
from cryptography.hazmat.primitives.asymmetric import ec, rsa
from cryptography.hazmat.primitives.serialization import Encoding, PrivateFormat, PublicFormat
from cryptography.x509.oid import NameOID

DAY = 86400
LOCALHOST = x509.DNSName("localhost")
LOOPBACK = x509.IPAddress(ipaddress.ip_address("127.0.0.1"))
_folder = tempfile.TemporaryDirectory(prefix="martlet-test-")
_numbers = itertools.count(1)


def save(data):
    """The path of a new file with these bytes."""
    path = os.path.join(_folder.name, f"{next(_numbers)}.pem")
    with open(path, "wb") as file:
        file.write(data)
    return path


def from_now(seconds):
    return datetime.datetime.now(datetime.UTC) + datetime.timedelta(seconds=seconds)


@functools.cache
def rsa_key(bits=2048):
    return rsa.generate_private_key(65537, bits)


def common_name(text):
    return x509.Name([x509.NameAttribute(NameOID.COMMON_NAME, text)])


def key_usage(*allowed):
    names = ("digital_signature", "content_commitment", "key_encipherment", "data_encipherment", "key_agreement",
             "key_cert_sign", "crl_sign", "encipher_only", "decipher_only")
    return x509.KeyUsage(**{name: name in allowed for name in names})


class Cert:
    """A certificate with its key; self-signed without an `issuer`. `valid` is in seconds from now."""

    def __init__(self, issuer=None, *extensions, critical=(), names=(LOCALHOST, LOOPBACK), subject=None, key=None,
                 valid=(-DAY, DAY)):
        self.key = key or ec.generate_private_key(ec.SECP256R1())
        self.subject = common_name(f"certificate {next(_numbers)}") if subject is None else subject
        self.issuer = issuer or self
        builder = (x509.CertificateBuilder().subject_name(self.subject).issuer_name(self.issuer.subject)
                   .public_key(self.key.public_key()).serial_number(next(_numbers))
                   .not_valid_before(from_now(valid[0])).not_valid_after(from_now(valid[1])))
        if names:
            builder = builder.add_extension(x509.SubjectAlternativeName(names), False)
        for extension in (*extensions, *critical):
            builder = builder.add_extension(extension, extension in critical)
        needs_digest = isinstance(self.issuer.key, (rsa.RSAPrivateKey, ec.EllipticCurvePrivateKey))
        self.x509 = builder.sign(self.issuer.key, hashes.SHA256() if needs_digest else None)
        self.pem = self.x509.public_bytes(Encoding.PEM)

    def key_pem(self, form=PrivateFormat.PKCS8, password=None):
        encryption = serialization.BestAvailableEncryption(password) if password else serialization.NoEncryption()
        return self.key.private_bytes(Encoding.PEM, form, encryption)

    def pin(self):
        digest = hashes.Hash(hashes.SHA256())
        digest.update(self.key.public_key().public_bytes(Encoding.DER, PublicFormat.SubjectPublicKeyInfo))
        return digest.finalize().hex()


def authority(issuer=None, *extensions, path_length=None, **options):
    return Cert(issuer, x509.BasicConstraints(True, path_length), *extensions, names=(), **options)


def strict_authority():
    """With what Python's default context demands. Its certificates need `strict_leaf`."""
    key = ec.generate_private_key(ec.SECP256R1())
    return Cert(None, x509.SubjectKeyIdentifier.from_public_key(key.public_key()), names=(), key=key,
                critical=(x509.BasicConstraints(True, None), key_usage("key_cert_sign", "crl_sign")))


def strict_leaf(issuer):
    return Cert(issuer, x509.AuthorityKeyIdentifier.from_issuer_public_key(issuer.key.public_key()))


def bundle(*certificates):
    return save(b"".join(one.pem for one in certificates))


def pair(leaf, *chain):
    """The keys of a tls block that present this certificate."""
    return f'cert_file: "{bundle(leaf, *chain)}", key_file: "{save(leaf.key_pem())}"'


def trusting(*certificates):
    return f'ca_file: "{bundle(*certificates)}"'


def openssl(*arguments):
    """The output of the command, for forms that `cryptography` does not write."""
    return subprocess.run(["openssl", *arguments], check=True, capture_output=True).stdout


def signed_again(certificate, *flags, serial="1"):
    issuer = certificate.issuer
    key = save(issuer.key_pem())
    signer = ["-key", key] if issuer is certificate else ["-CA", bundle(issuer), "-CAkey", key]
    # -CA wants a self-signed input.
    own = save(openssl("x509", "-in", bundle(certificate), "-key", save(certificate.key_pem())))
    certificate.pem = openssl("x509", "-in", own, *signer, "-set_serial", serial, *flags)
    return certificate
