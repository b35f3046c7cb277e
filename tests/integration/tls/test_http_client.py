"""Each of the server's HTTP requests passes ordinary gateways and proxies."""
import contextlib
import ssl
import threading

import pytest

from account_server import AccountServer
from harness import wait_for
from ocsp_responder import ALLOW, PATIENT, REVOKED, ROOT, Handler, Responder, start
from realm import Realm, admits
from tls_peers import TLS12, context
from tls_pki import LOCALHOST, Cert, authority, bundle, pair, trusting

LENIENT = f"{PATIENT}, {ALLOW}"


def strict_gateway(status, behind):
    """Redirects twice: within itself, and then to `behind`."""
    def gateway(request):
        if request.request_version != "HTTP/1.1":
            request.refuse(426)
        elif request.headers["Host"] != f"127.0.0.1:{request.server.server_port}":
            request.refuse(404)
        elif request.path.startswith("/moved/"):
            request.refuse(status, f"Location: {behind}{request.path.removeprefix('/moved')}\r\n")
        else:
            request.refuse(status, f"Location: /moved{request.path}\r\n", b"<html>moved</html>")
    return Responder(gateway)


def with_tls(gateway=Handler.answer, tls=None):
    responder = Responder(gateway)
    tls = tls or context(Cert(ROOT), side=ssl.PROTOCOL_TLS_SERVER)
    responder.get_request = lambda: (tls.wrap_socket(responder.socket.accept()[0], server_side=True), ("", 0))
    responder.url = responder.url.replace("http", "https")
    return responder


def check_verdicts(one, responder):
    assert one.accepts(context(responder.issue())) and not one.accepts(context(responder.issue(REVOKED)))
    wait_for(lambda: "with CA status [revoked]" in one.log(), one.log)
    assert "exhausted" not in one.log()


@pytest.mark.parametrize("status", [301, 302, 303, 307, 308])
def test_ocsp_behind_a_gateway(server, server_command, status):
    env = {"SSL_CERT_FILE": bundle(ROOT)}
    with with_tls() as responder, strict_gateway(status, responder.url) as gateway:
        responder.url = gateway.url
        server(config=f"tls {{{pair(responder.issue())}, {trusting(ROOT)}}}, ocsp {{mode: always}}", env=env)
        assert len(responder.asked) == 1
        with start(server_command, LENIENT, env=env) as one:
            check_verdicts(one, responder)


def test_the_resolver_behind_a_gateway(server):
    realm = Realm()
    account = realm.account()
    with AccountServer() as web:
        threading.Thread(target=web.serve_forever, args=(0.01,), daemon=True).start()
        web.serve(realm.system, account)
        behind = f"http://127.0.0.1:{web.server_port}"
        with strict_gateway(307, behind) as gateway:
            assert admits(server(config=realm.config(f'URL("{gateway.url}/accounts/")')), account)
        with (with_tls(lambda request: request.refuse(307, f"Location: {behind}{request.path}\r\n")) as gateway,
              pytest.raises(RuntimeError, match="redirect from https to http")):
            server(config=realm.config(f'URL("{gateway.url}/accounts/")', rest=f"resolver_tls {{{trusting(ROOT)}}}"))
        web.shutdown()


def serving(realm):
    """Its answers have no length, and end without a close_notify."""
    return lambda request: request.wfile.write(b"HTTP/1.0 200 OK\r\n\r\n" + realm.system.jwt.encode())


def test_each_setting_of_resolver_tls(server):
    realm, trust = Realm(), trusting(ROOT)
    own, stranger, misnamed = Cert(ROOT), Cert(authority()), Cert(ROOT, names=(LOCALHOST,))

    def check(refusal, keys, certificate=own, verifies=False, **options):
        tls = context(certificate, side=ssl.PROTOCOL_TLS_SERVER, **options)
        if verifies:
            tls.verify_mode = ssl.CERT_REQUIRED
            tls.load_verify_locations(bundle(ROOT))
        outcome = pytest.raises(RuntimeError, match=f"could not fetch.*{refusal}")
        with with_tls(serving(realm), tls) as web, outcome if refusal else contextlib.nullcontext():
            server(config=realm.config(f'URL("{web.url}/")', rest=f"resolver_tls {{{keys}}}"),
                   env={"SSL_CERT_FILE": bundle(stranger.issuer)})

    check(None, trust)
    check(None, "timeout: 5", stranger)
    check("unknown authority", trust, stranger)
    check("failed to verify certificate", trust, misnamed)
    check(None, f"{trust}, insecure: true", stranger)
    check(None, f'{trust}, pinned_certs: ["{own.pin()}"]')
    check("not pinned", f'{trust}, pinned_certs: ["{stranger.pin()}"]')
    check("not pinned", f'insecure: true, pinned_certs: ["{stranger.pin()}"]')
    check(None, f"{trust}, {pair(Cert(ROOT))}", verifies=True)
    check(".", trust, verifies=True)
    check(None, trust, version=TLS12)
    check("protocol version", f'{trust}, min_version: "1.3"', version=TLS12)
    check("handshake failure", f"{trust}, curve_preferences: [CurveP256]", curve="secp384r1")


def test_a_login_stays_with_its_origin(server):
    realm, seen = Realm(), []

    def gateway(request):
        step = request.path.split("/")[1]
        seen.append((request.path, request.headers["Authorization"]))
        location = {"a": "../b/x%2Fy z", "b": f"{first.url}/c/", "c": second.url.removeprefix("http:") + "/d/"}
        return request.refuse(302, f"Location: {location[step]}\r\n") if step in location else serving(realm)(request)

    with Responder(gateway) as first, Responder(gateway) as second:
        server(config=realm.config(f'URL("{first.url.replace("//", "//u:v%40@")}/a/")'))
    login = "Basic dTp2QA=="
    assert seen[:4] == [("/a/", login), ("/b/x%2Fy%20z", login), ("/c/", login), ("/d/", None)]


@pytest.mark.parametrize("location", ["file:///dev/null", "ftp://127.0.0.1:{port}/", ""])
def test_a_redirect_leads_only_to_http(server, location):
    def gateway(request):
        request.refuse(302, f"Location: {location.format(port=request.server.server_port)}\r\n")

    with Responder(gateway) as web, pytest.raises(RuntimeError, match="302 X without a valid location") as refusal:
        server(config=Realm().config(f'URL("{web.url.replace("//", "//u:hidden@")}/")'))
    assert "hidden" not in str(refusal.value)


def test_which_variables_name_a_proxy(server, server_command):
    realm = Realm()
    with Responder() as proxy, Responder() as responder, Responder(serving(realm)) as web:
        unset = dict.fromkeys(["no_proxy", "NO_PROXY"], "")
        resolver = f'URL("http://LOCALHOST:{web.server_port}/")'
        server(config=realm.config(resolver), env=unset | {"http_proxy": proxy.url})
        proxy.responses = responder.responses
        for host, env, asked in [("LOCALHOST", {"all_proxy": proxy.url, "http_proxy": ""}, responder),
                                 ("127.0.0.1", {"http_proxy": proxy.url}, responder),
                                 ("LOCALHOST", {"http_proxy": proxy.url, "no_proxy": "LOCALHOST"}, responder),
                                 ("LOCALHOST", {"http_proxy": proxy.url}, proxy)]:
            responder.url = f"http://{host}:{responder.server_port}"
            certificate = responder.issue()
            with start(server_command, env=unset | env) as one:
                assert one.accepts(context(certificate)) and certificate.x509.serial_number in asked.asked, env


def test_which_answers_are_an_outage(server_command):
    cases = [((503, "Content-Type: application/json\r\n", b"{}"), True), ((302, "Location: /again\r\n"), True),
             ((200, "Content-Type: text/html\r\n", b"<html>"), False), ((200, "", b""), False),
             ((200, "", bytes(200_000)), False), ((429, ""), False)]
    with Responder() as responder, start(server_command, LENIENT) as one:
        for answer, is_outage in cases:
            responder.gateway = lambda request, answer=answer: request.refuse(*answer)
            assert one.accepts(context(responder.issue(REVOKED))) == is_outage, answer[:2]


@pytest.mark.parametrize("scheme", ["http", "https"])
def test_ocsp_through_a_proxy(server_command, scheme):
    tls, seen = context(Cert(ROOT), side=ssl.PROTOCOL_TLS_SERVER), []

    def proxy(request):
        seen.append((request.command, request.path, request.headers["Proxy-Authorization"]))
        if request.command != "CONNECT":
            return request.answer()
        request.refuse(200)
        with tls.wrap_socket(request.connection, server_side=True) as secured:
            return Handler(secured, request.client_address, request.server)

    with Responder(proxy) as responder:
        env = {f"{scheme}_proxy": responder.url.replace("//", "//p:q@"), "no_proxy": "", "SSL_CERT_FILE": bundle(ROOT)}
        host = f"LOCALHOST:{responder.server_port}"  # in lower case it would bypass the proxy
        responder.url = f"{scheme}://{host}"
        with start(server_command, LENIENT, env=env) as one:
            check_verdicts(one, responder)
    if scheme == "https":
        assert seen[0] == ("CONNECT", host, "Basic cDpx") and seen[1][2] is None
    else:
        assert seen[0][1].startswith(f"http://{host}/") and seen[0][2] == "Basic cDpx"
