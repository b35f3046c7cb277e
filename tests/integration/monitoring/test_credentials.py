"""Mistakes in a rotation, which open connections hide until the next restart."""
import signal

import pytest
from cryptography import x509

from harness import free_port, wait_for
from observed import diagnoses
from test_diagnoses import BASE, member, run
from tls_pki import DAY, Cert, authority, pair, trusting

YEAR = (-DAY, 365 * DAY)
CA = authority(valid=YEAR)
SERVER_ONLY = x509.ExtendedKeyUsage([x509.ExtendedKeyUsageOID.SERVER_AUTH])
CLIENT_ONLY = x509.ExtendedKeyUsage([x509.ExtendedKeyUsageOID.CLIENT_AUTH])
GOOD = Cert(CA, valid=YEAR)


def config(port, ports=(), certificate=GOOD, trusted=(CA,), login="password: old", host="127.0.0.1"):
    keys = f"authorization {{ user: r, {login} }}\ntls {{ {pair(certificate)}, {trusting(*trusted)} }}"
    return BASE + member(f"s{port}", port, [f"nats://r:old@{host}:{one}" for one in ports], keys)


@pytest.mark.parametrize(("mistake", "text"), [
    ({"certificate": Cert(CA, SERVER_ONLY)}, "incompatible key usage"),
    ({"certificate": Cert(CA, CLIENT_ONLY)}, "incompatible key usage"),
    ({"certificate": Cert(authority())}, "unknown authority"),
    ({"certificate": Cert(CA, names=[x509.DNSName("other")])}, "127.0.0.1"),
    ({"certificate": Cert(CA, valid=(-2 * DAY, -DAY))}, "has expired"),
    ({"login": "password: new"}, "no URL in cluster.routes has the login"),
])
def test_a_mistake_is_reported_before_a_restart_shows_it(server, martlet, mistake, text):
    ports = [free_port(), free_port()]
    first, second = both = [server(config=config(port, ports)) for port in ports]

    def reload(**settings):
        for one, port in zip(both, ports, strict=True):
            one.reload(config(port, ports, **settings))

    wait_for(lambda: first.json("/routez")["num_routes"] == 4, "the routes")
    assert not diagnoses(first, "route_credentials")
    reload(**mistake)
    warning = diagnoses(first, "route_credentials")[0]
    assert text in warning["text"]
    assert warning["severity"] == "warning"
    status, output = run(martlet, "can-stop", first, "--wait", "30s")
    assert status == 4 and text in output
    second.kill()
    second.start()
    wait_for(lambda: diagnoses(second, "missing_route"), "the warning was right")
    assert second.json("/diagz")["diagnoses"][0]["kind"] in ("certificate", "route_credentials")
    reload()
    wait_for(lambda: not second.json("/diagz")["diagnoses"], "correct files repair it")


@pytest.mark.parametrize("settings", [
    {"login": "password: new, alternate_password: old"},
    {"certificate": Cert(CA, names=[x509.DNSName("localhost")], valid=YEAR), "host": "localhost"},
    {"trusted": (authority(), CA)},
    {"trusted": (authority(subject=CA.subject, key=CA.key), CA)},
    {"trusted": (GOOD,)},
], ids=["alternate", "name", "unused authority", "renewed authority", "trusted itself"])
def test_correct_settings_get_no_warning(server, settings):
    port = free_port()
    one = server(config=config(port, [port], **settings))
    assert not diagnoses(one, "route_credentials") + diagnoses(one, "certificate")


def test_an_authority_that_expires_before_the_certificate(server):
    ending = authority()
    one = server(config=config(free_port(), certificate=Cert(ending, valid=YEAR), trusted=[ending]))
    assert "An authority or further certificate of the cluster port expires" in diagnoses(one, "certificate")[0]["text"]


def test_an_intermediate_that_expires_on_a_port_without_ca_file(server):
    ending = authority(CA)
    assert diagnoses(server(config=BASE + f"tls {{ {pair(Cert(ending, valid=YEAR), ending)} }}"), "certificate")


def test_a_server_that_does_not_trust_itself_misses_no_route_to_itself(server):
    port = free_port()
    one = server(config=config(port, [port], certificate=Cert(valid=YEAR)))
    wait_for(lambda: one.log().count("Router connection closed") > 2, "its second attempt")
    assert not diagnoses(one, "missing_route")


def test_its_own_port_on_another_local_address_is_another_server(server):
    port = free_port()
    one = server(config=config(port, [port]).replace(f"listen: 127.0.0.1:{port}", f"listen: 127.0.0.2:{port}"))
    wait_for(lambda: diagnoses(one, "missing_route"), "the missing route")


def test_a_certificate_for_centuries_has_not_expired(server):
    one = server(config=BASE + f"tls {{ {pair(Cert(valid=(-DAY, 400 * YEAR[1])))} }}")
    assert not diagnoses(one, "certificate")


def test_a_refused_reload_is_reported_until_one_succeeds(server):
    def is_reported():
        assert "SECRET" not in one.get("/diagz").body
        return bool(diagnoses(one, "reload")), "martlet_config_last_reload_successful 0\n" in one.get("/metrics").body

    one = server(config=BASE)
    assert is_reported() == (False, False)
    one.configure(BASE + "SECRET: 1")
    one.signal(signal.SIGHUP)
    wait_for(lambda: is_reported() == (True, True), "the refusal")
    one.reload(BASE)
    assert is_reported() == (False, False)
