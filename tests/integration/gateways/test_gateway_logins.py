"""Who may open a link: passwords, known names and certificates. A mix names the acceptor, then the diallers."""
import re

import pytest
from cryptography import x509

from fences import expect_path
from harness import free_port, wait_for
from played_gateways import LOGIN, PASSWORD
from superclusters import mixes, tls_block, trusted_authority, url
from tls_pki import LOOPBACK, Cert, authority, common_name, pair, trusting

pytestmark = pytest.mark.parametrize("mix", mixes("M-M", "M-N", "N-M"))
HANDSHAKE = "TLS gateway handshake error"


def tls(certificate, trusted=None, more=""):
    return f"tls {{{pair(certificate)}, {trusting(trusted or trusted_authority())}, timeout: 30\n{more}}}"


@pytest.fixture
def admits(stage, connect, mix):
    """Starts an acceptor, and a cluster that dials it for each of the named arguments.

    Such an argument is the parts of that server and, if it is refused, who logs which pattern.
    """
    def run(acceptor, **diallers):
        home = stage.member("home", letter=mix[0], **acceptor)
        members = {}
        for name, (parts, *_) in diallers.items():
            address = url(home.gateway_port, parts.pop("login", ""))
            members[name] = stage.member(name, letter=mix[2], wait=False, gateways={"home": [address]}, **parts)
        for name, (_, *refusal) in diallers.items():
            members[name].wait_ready()
            if not refusal:
                expect_path(connect(members[name]), connect(home))
                continue
            server, pattern = {"acceptor": home, "dialler": members[name]}[refusal[0]], refusal[1]
            wait_for(lambda server=server, pattern=pattern: re.search(r"\[ERR\] .*" + pattern, server.log()),
                     f"{pattern!r} about {name}")
        admitted = {name for name, (_, *refusal) in diallers.items() if not refusal}
        assert set(re.findall(r'Inbound gateway connection from "(\w+)"', home.log())) == admitted
        assert not any(PASSWORD in server.log() for server in stage.servers)
        return home

    return run


def test_the_login_is_that_of_the_url_or_else_the_own(admits):
    other = "authorization {user: gate, password: other, timeout: 30}"
    refused = "dialler", "Authorization Violation"
    admits({"gateway": LOGIN},
           by_url=[{"login": f"gate:{PASSWORD}", "gateway": other}],
           by_block=[{"gateway": LOGIN}],
           wrong_url=[{"login": f"gate:{PASSWORD}x", "gateway": LOGIN}, *refused],
           wrong_block=[{"gateway": other}, *refused],
           without=[{}, *refused])


def test_an_unknown_cluster_is_rejected(admits):
    home = admits({"gateway": "reject_unknown_cluster: true", "gateways": {"known": [url(free_port())]}},
                  known=[{}], unknown=[{}, "dialler", 'Connection to gateway "home" rejected'])
    home.wait_for_log('Rejecting connection from gateway "unknown"')
    assert 'implicit gateway "unknown"' not in home.log()


def test_a_dialler_needs_a_valid_certificate(admits):
    expired = Cert(trusted_authority(), valid=(-200, -100))
    home = admits({"gateway": tls_block()},
                  trusted=[{"gateway": tls_block()}],
                  forged=[{"gateway": tls(Cert(authority()))}, "acceptor", HANDSHAKE + "(?!.*expired)"],
                  expired=[{"gateway": tls(expired)}, "acceptor", HANDSHAKE + ".*expired"])
    assert home.inbound()["trusted"][0]["tls_version"] == "1.3"


def test_a_dialler_trusts_the_authority_of_its_remote_or_else_of_its_block(admits):
    other = tls(Cert(trusted_authority()), authority())
    admits({"gateway": tls_block()},
           by_remote=[{"gateway": other, "each_remote": tls_block()}],
           by_block=[{"gateway": other}, "dialler", HANDSHAKE])


def test_a_dialler_checks_the_name_in_the_certificate(admits):
    elsewhere = Cert(trusted_authority(), names=[x509.DNSName("elsewhere.test")])
    admits({"gateway": tls(elsewhere)}, careful=[{"gateway": tls_block()}, "dialler", HANDSHAKE])


def test_tls_on_one_side_makes_no_link(admits):
    admits({}, secure=[{"gateway": tls_block()}, "dialler", HANDSHAKE])


def test_a_certificate_stands_for_the_user(admits):
    def named(user):
        return {"gateway": tls(Cert(trusted_authority(), subject=common_name(user)))}

    admits({"gateway": 'authorization {user: "CN=gate", timeout: 30}\n'
                       + tls(Cert(trusted_authority()), more="verify_and_map: true")},
           mapped=[named("gate")], other=[named("other"), "dialler", "Authorization Violation"])


def test_a_certificate_must_name_a_known_host(admits):
    def naming(host):
        return {"gateway": tls(Cert(trusted_authority(), names=[x509.DNSName(host), LOOPBACK]))}

    admits({"gateway": tls(Cert(trusted_authority()), more="verify_cert_and_check_known_urls: true"),
            "gateways": {"known": [f"nats://localhost:{free_port()}"]}},
           known=[naming("localhost")], other=[naming("elsewhere.test"), "dialler", "Authorization Violation"])


def test_only_pinned_certificates_pass(admits):
    pinned, other = Cert(trusted_authority()), Cert(trusted_authority())
    admits({"gateway": tls(Cert(trusted_authority()), more=f'pinned_certs: ["{pinned.pin()}"]')},
           pinned=[{"gateway": tls(pinned)}], other=[{"gateway": tls(other)}, "acceptor", "(?i:pinned)"])
