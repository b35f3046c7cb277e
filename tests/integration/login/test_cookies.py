"""Which pages may log in to the WebSocket port with the user's cookies. Origins are only texts of headers."""
import pytest

from harness import wait_for
from jwts import Key, user_jwt
from login_stage import Realm
from port_probe import admits, tls_context
from server_process import free_port
from tls_pki import Cert, pair

USERS = "authorization {users: [{user: app, password: pw}]}"
NAMES = "user_cookie: u, pass_cookie: p"
ADVICE = "websocket.allowed_origins"


def start(server, top=USERS, block=NAMES, tls="no_tls: true"):
    port = free_port()
    return server(config=f"{top}\nwebsocket {{listen: 127.0.0.1:{port}, {tls}, {block}}}"), port


@pytest.mark.parametrize(("headers", "counts"), [
    ({}, True),
    ({"Origin": "http://WEB.example"}, True),
    ({"Origin": "https://web.example"}, True),
    ({"Origin": "https://web.example", "Host": "web.example:443", "X-Forwarded-Proto": "https"}, True),
    ({"Origin": "http://[::1]:81", "Host": "[::1]:81"}, True),
    ({"Origin": "http://web.example", "X-Forwarded-Proto": "https"}, False),
    ({"Origin": "https://web.example:8443"}, False),
    ({"Origin": "https://web.example.other.example"}, False),
    ({"Origin": "https://sub.web.example"}, False),
    ({"Sec-WebSocket-Origin": "https://other.example"}, False),
    ({"Origin": "app://web.example"}, False),
    ({"Origin": "null"}, False),
])
def test_cookies_count_for_the_own_origin(server, headers, counts):
    one, port = start(server)
    http = {"Host": "web.example", "Cookie": "u=app; p=pw", **headers}
    assert admits("websocket", port, None, http=http) == counts
    assert admits("websocket", port, None, http=http, user="app", **{"pass": "pw"})
    if not counts:
        wait_for(lambda: "login cookies ignored: the origin" in one.log(), "the reason")


def test_a_page_without_tls_is_not_that_of_a_port_with_tls(server):
    _, port = start(server, tls=f"tls {{{pair(Cert())}}}")
    found = [admits("websocket", port, tls_context(None), http={"Cookie": "u=app; p=pw", "Origin": f"{scheme}://a"})
             for scheme in ("https", "http")]
    assert found == [True, False]


@pytest.mark.parametrize("kind", ["token", "jwt", "mqtt"])
def test_other_pages_must_be_listed(server, kind):
    realm = Realm()
    bearer = user_jwt(realm.account(), Key("user"), {"bearer_token": True})
    top, block, cookie = {
        "token": ("authorization {token: secret}", "token_cookie: t", "t=secret"),
        "jwt": (realm.config(), "jwt_cookie: j", f"j={bearer}"),
        "mqtt": (USERS + '\nserver_name: s\njetstream {store_dir: "{dir}"}\nmqtt {listen: 127.0.0.1:-1}', NAMES,
                 "u=app; p=pw")}[kind]
    for listed in (False, True):
        one, port = start(server, top, block + ', allowed_origins: ["https://app.example"]' * listed)
        assert (ADVICE in one.log()) != listed
        http = {"Cookie": cookie, "Origin": "https://app.example"}
        assert admits("mqtt_ws" if kind == "mqtt" else "websocket", port, None, http=http) == listed


def test_a_leaf_node_never_logs_in_by_cookies(server):
    _, port = start(server, USERS + "\nleafnodes {listen: 127.0.0.1:-1, compression: off}")
    assert admits("leaf_ws", port, None, user="app", **{"pass": "pw"})
    assert not admits("leaf_ws", port, None, http={"Cookie": "u=app; p=pw"})
