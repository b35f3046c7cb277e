"""Which certificates are trusted: one table for every port, for both ends of a route and for both servers."""
import collections
import ipaddress
import ssl

import pytest
from cryptography import x509
from cryptography.hazmat.primitives.asymmetric import ec, ed448, ed25519
from cryptography.x509 import DNSName, RFC822Name
from cryptography.x509 import UniformResourceIdentifier as Uri
from cryptography.x509.oid import ExtendedKeyUsageOID as Usage

from tls_peers import TLS12, TLS13, RouteTarget, TlsServer, both_servers, context
from tls_pki import (
    DAY,
    LOCALHOST,
    LOOPBACK,
    Cert,
    authority,
    bundle,
    common_name,
    key_usage,
    openssl,
    pair,
    rsa_key,
    save,
    signed_again,
    trusting,
)

program = both_servers()
Case = collections.namedtuple("Case", "roles sent trusted host", defaults=[(), "localhost"])
BOTH, CLIENT, SERVER, NONE = {"client", "server"}, {"client"}, {"server"}, set()
EXPIRED = (-2 * DAY, -DAY)
UNKNOWN = x509.UnrecognizedExtension(x509.ObjectIdentifier("2.999.1"), b"\x05\x00")
POLICY = x509.CertificatePolicies([x509.PolicyInformation(x509.ObjectIdentifier("2.999.2"), None)])
ROOT = authority()


def leaf(roles, *extensions, host="localhost", **options):
    return Case(roles, [Cert(ROOT, *extensions, **options)], host=host)


def via(roles, issuer, *extensions, **options):
    """The peer sends its issuer."""
    return Case(roles, [Cert(issuer, *extensions, **options), issuer])


def under(roles, issuer, *extensions, **options):
    """The issuer is in ca_file."""
    return Case(roles, [Cert(issuer, *extensions, **options)], [issuer])


def twin(of, issuer, *extensions, **options):
    return authority(issuer, *extensions, subject=of.subject, key=of.key, **options)


def constrained(roles, name, permitted=None, excluded=None, **options):
    issuer = authority(ROOT, critical=[x509.NameConstraints(permitted, excluded)])
    return via(roles, issuer, names=[LOCALHOST, name], **options)


def usage(*usages):
    return x509.ExtendedKeyUsage(usages)


def network(text):
    return [x509.IPAddress(ipaddress.ip_network(text))]


def without_extensions(issuer=None):
    """Of version 1 with OpenSSL 3.0; later releases may write version 3."""
    one = Cert(issuer, names=())
    key = save(one.key_pem())
    request = save(openssl("x509", "-x509toreq", "-in", bundle(one), "-key", key))
    signer = ["-CA", bundle(issuer), "-CAkey", save(issuer.key_pem())] if issuer else ["-key", key]
    one.pem = openssl("x509", "-req", "-in", request, "-set_serial", "1", *signer)
    return one


def path_cases():
    middle, stranger, old, renewed = authority(ROOT), authority(), authority(), authority()
    lower, partial, listed, alone = authority(middle), authority(stranger), Cert(stranger), Cert()
    short, first = authority(ROOT, path_length=0), without_extensions()
    too_low, loop = authority(short), authority(stranger)
    by_serial = x509.AuthorityKeyIdentifier(b"old", [x509.DirectoryName(old.subject)], old.x509.serial_number)
    is_v1 = x509.load_pem_x509_certificate(first.pem).version == x509.Version.v1
    return {
        "plain": leaf(BOTH),
        "intermediate": via(BOTH, middle),
        "missing intermediate": Case(NONE, [Cert(middle)]),
        "shuffled chain": Case(BOTH, [Cert(lower), ROOT, stranger, middle, lower, middle]),
        "unknown root": via(NONE, stranger),
        "only the intermediate is trusted": under(BOTH, partial),
        "sibling of a trusted intermediate": Case(NONE, [Cert(stranger), partial, stranger]),
        "the leaf is trusted": Case(BOTH, [listed], [listed]),
        "self-signed and trusted": Case(BOTH, [alone], [alone]),
        "self-signed with a trusted name": Case(NONE, [Cert(subject=alone.subject)]),
        "issued by a trusted leaf": Case(NONE, [Cert(alone)]),
        "forged root": via(NONE, authority(subject=ROOT.subject)),
        "forged intermediate": Case(NONE, [Cert(authority(subject=middle.subject)), middle]),
        "subject of its issuer": leaf(BOTH, subject=ROOT.subject),
        "renewed root": Case(BOTH, [Cert(old, by_serial)], [twin(old, None, x509.SubjectKeyIdentifier(b"new"))]),
        "roots with one name": Case(BOTH, [Cert(renewed)], [authority(subject=renewed.subject), renewed]),
        "dead end first": Case(BOTH, [Cert(middle), twin(middle, stranger), middle]),
        "expired twin first": Case(BOTH, [Cert(middle), twin(middle, ROOT, valid=EXPIRED), middle]),
        "restricted twin first": Case(BOTH, [Cert(middle), twin(middle, ROOT, usage(Usage.CODE_SIGNING)), middle]),
        "loop": Case(NONE, [Cert(loop), loop, twin(stranger, loop)]),
        "countless paths": Case(NONE, [Cert(stranger)] + [twin(stranger, stranger) for _ in range(20)]),
        "expired": leaf(NONE, valid=EXPIRED),
        "not yet valid": leaf(NONE, valid=(DAY, 2 * DAY)),
        "expired intermediate": via(NONE, authority(ROOT, valid=EXPIRED)),
        "expired root": under(NONE, authority(valid=EXPIRED)),
        "issued by a leaf": via(NONE, Cert(ROOT)),
        "issued by CA:FALSE": via(NONE, Cert(ROOT, x509.BasicConstraints(False, None))),
        "root without basic constraints": under(NONE, Cert(None, key_usage("key_cert_sign"))),
        "root of version 1": under(BOTH if is_v1 else NONE, first),
        "intermediate of version 1": via(NONE, without_extensions(ROOT)),
        "path length met": via(BOTH, short),
        "path length exceeded": Case(NONE, [Cert(too_low), too_low, short]),
    }


def extension_cases():
    explicit = authority(ROOT, POLICY, critical=[x509.PolicyConstraints(0, None)])
    domain, directory = [LOCALHOST, DNSName("a.test")], [x509.DirectoryName(common_name("other"))]
    return {
        "client usage": leaf(CLIENT, usage(Usage.CLIENT_AUTH)),
        "server usage": leaf(SERVER, usage(Usage.SERVER_AUTH)),
        "any usage": leaf(BOTH, usage(Usage.ANY_EXTENDED_KEY_USAGE)),
        "unknown usage": leaf(NONE, usage(UNKNOWN.oid)),
        "issuer for servers": via(SERVER, authority(ROOT, usage(Usage.SERVER_AUTH))),
        "root for clients": under(CLIENT, authority(None, usage(Usage.CLIENT_AUTH))),
        "no digitalSignature": leaf(BOTH, key_usage("data_encipherment"), key=rsa_key()),
        "issuer without keyCertSign": via(NONE, authority(ROOT, key_usage("crl_sign"))),
        "nsCertType": leaf(BOTH, x509.UnrecognizedExtension(x509.ObjectIdentifier("2.16.840.1.113730.1.1"),
                                                            b"\x03\x02\x05\x20")),
        "unknown extension": leaf(BOTH, UNKNOWN),
        "unknown critical extension": leaf(NONE, critical=[UNKNOWN]),
        "issuer with unknown critical extension": via(NONE, authority(ROOT, critical=[UNKNOWN])),
        "required policy": via(BOTH, explicit, POLICY),
        "missing policy": via(NONE, explicit),
        "permitted domain": constrained(BOTH, DNSName("x.A.test"), domain),
        "other domain": constrained(NONE, DNSName("xa.test"), domain),
        "only subdomains": constrained(NONE, DNSName("a.test"), [LOCALHOST, DNSName(".a.test")]),
        "excluded domain": constrained(NONE, DNSName("x.a.test"), None, domain[1:]),
        "excluded domain with a dot": constrained(NONE, DNSName("x.a.test."), None, domain[1:]),
        "wildcard over an excluded name": constrained(NONE, DNSName("*.a.test"), None, [DNSName("x.a.test")]),
        "constrained root": under(NONE, authority(None, x509.NameConstraints(domain[1:], None))),
        "CN is not constrained": via(CLIENT, authority(ROOT, x509.NameConstraints(domain, None)), names=(),
                                     subject=common_name("b.test")),
        "permitted network": constrained(BOTH, LOOPBACK, network("127.0.0.0/8")),
        "other network": constrained(NONE, LOOPBACK, network("127.1.0.0/16")),
        "mail in a subdomain": constrained(BOTH, RFC822Name("x@b.a.test"), [RFC822Name("a.test")]),
        "permitted mailbox": constrained(BOTH, RFC822Name("x@A.test"), [RFC822Name("x@a.test")]),
        "other mailbox": constrained(NONE, RFC822Name("y@a.test"), [RFC822Name("x@a.test")]),
        "URI in a subdomain": constrained(BOTH, Uri("spiffe://b.a.test:1/x"), [Uri("a.test")]),
        "URI with a user": constrained(NONE, Uri("spiffe://a.test:x@b.test/x"), [Uri("a.test")]),
        "critical directory constraint": constrained(NONE, LOOPBACK, None, directory),
        "other directory constraint": via(BOTH, authority(ROOT, x509.NameConstraints(directory, None))),
    }


def algorithm_cases():
    rsa_root = authority(key=rsa_key())
    pss = ["-sigopt", "rsa_padding_mode:pss", "-sigopt", "rsa_pss_saltlen:digest"]
    return {
        "RSA 1024": leaf(BOTH, key=rsa_key(1024)),
        "root with RSA 1024": under(BOTH, authority(key=rsa_key(1024))),
        "P-521": leaf(BOTH, key=ec.generate_private_key(ec.SECP521R1())),
        "Ed25519": via(BOTH, authority(ROOT, key=ed25519.Ed25519PrivateKey.generate()),
                       key=ed25519.Ed25519PrivateKey.generate()),
        "Ed448": leaf(NONE, key=ed448.Ed448PrivateKey.generate()),
        "issuer with Ed448": via(NONE, authority(ROOT, key=ed448.Ed448PrivateKey.generate())),
        "issuer with secp256k1": via(NONE, authority(ROOT, key=ec.generate_private_key(ec.SECP256K1()))),
        "root signed with SHA-1": under(BOTH, signed_again(authority(), "-sha1")),
        "negative serial number": Case(NONE, [signed_again(Cert(ROOT), serial="-5")]),
        "RSA-PSS": Case(BOTH, [signed_again(Cert(rsa_root), *pss)], [rsa_root]),
        **{digest: Case(roles, [signed_again(Cert(rsa_root), "-" + digest)])
           for digest, roles in {"md5": NONE, "sha1": NONE, "sha224": NONE, "sha512": BOTH}.items()},
    }


CASES = {
    **path_cases(), **extension_cases(), **algorithm_cases(),
    "host only in the CN": leaf(CLIENT, names=(), subject=common_name("localhost")),
    "host in capitals": leaf(BOTH, names=[DNSName("LocalHost")]),
    "bare wildcard": leaf(CLIENT, names=[DNSName("*")]),
    "address for a name": leaf(CLIENT, names=[LOOPBACK]),
    "configured name for an address": leaf(BOTH, names=[LOCALHOST], host="127.0.0.1"),
}


@pytest.fixture(scope="module")
def verifying():
    trusted = [one for case in CASES.values() for one in case.trusted]
    return f"{pair(Cert(ROOT))}, {trusting(ROOT, *trusted)}, verify: true"


@pytest.mark.parametrize(("listener", "version"),
                         [("client", TLS12), ("client", TLS13), ("websocket", TLS13), ("route", TLS13)])
def test_certificates_of_clients(program, verifying, listener, version):
    with TlsServer(program, verifying) as server:
        accepted = {name for name, case in CASES.items()
                    if server.accepts(context(*case.sent, version=version), listener)}
    assert not accepted ^ {name for name, case in CASES.items() if "client" in case.roles}


def test_certificates_of_servers(program, verifying):
    targets = {name: RouteTarget(case.host) for name, case in CASES.items()}
    with TlsServer(program, verifying, routes=[one.url for one in targets.values()]):
        accepted = {name for name, case in CASES.items()
                    if targets[name].is_accepted(context(*case.sent, side=ssl.PROTOCOL_TLS_SERVER))}
    assert not accepted ^ {name for name, case in CASES.items() if "server" in case.roles}


def test_a_route_by_address_beside_one_by_name(program, verifying):
    named, target = RouteTarget(), RouteTarget("127.0.0.1")
    tls = context(Cert(ROOT, names=[LOOPBACK]), side=ssl.PROTOCOL_TLS_SERVER)
    with TlsServer(program, verifying, routes=[named.url, target.url]):
        assert target.is_accepted(tls) or target.is_accepted(tls)  # nats-server first tries the name


@pytest.mark.parametrize("has_file", [False, True])
def test_the_system_authorities_count_only_without_a_file(program, has_file):
    keys = f"{pair(Cert(ROOT))}, verify: true" + (f", {trusting(authority())}" if has_file else "")
    with TlsServer(program, keys, env={"SSL_CERT_FILE": bundle(ROOT)}) as server:
        assert server.accepts(context(Cert(ROOT))) != has_file
        assert not server.accepts(context(Cert()))
