"""Each key and flag with a secret, a user, a list or a port: filled, empty, blank and missing."""
import re
import subprocess

import pytest

from harness import PATIENCE_SECONDS
from jwts import Key, operator_jwt
from setting_probes import Peer, admits, try_reload
from tls_pki import Cert, authority, bundle, save

LEAF = Cert(authority())
CERT, KEY, CA = (f'"{path}"' for path in (bundle(LEAF), save(LEAF.key_pem()), bundle(LEAF.issuer)))
PAIR = f"cert_file: {CERT}, key_file: {KEY}"
OPERATOR, ACCOUNT, USER = Key("operator"), Key("account"), Key("user")
OPERATOR_JWT = f'"{operator_jwt(OPERATOR)}"'

# `@` stands for the key with its value.
USER_OF = "authorization {users: [{user: u, password: p\n@}]}"
CLUSTER = "cluster {port: -1\n@}"
GATEWAY = "gateway {name: a, port: -1\n@}"
LEAVES = "leafnodes {port: -1\n@}"
WEBSOCKET = "websocket {port: -1, no_tls: true\n@}"
MQTT = "jetstream {}, mqtt {port: -1\n@}"
REMOTE = 'leafnodes {remotes: [{url: "ws://127.0.0.1:1"\n@}]}'
PROXY = REMOTE.replace("@", 'proxy {url: "http://127.0.0.1:1"\n@}')
OFFLOAD = 'jetstream {offload {url: "s3://bucket/a"\n@}}'
CALLOUT = ("accounts: [A], authorization {users: [{user: u, password: p}], "
           f"auth_callout {{issuer: {ACCOUNT.public}\n@}}}}")


def within(outer, inner):
    return outer.replace("@", inner)


LOGINS = [within(block, "authorization {@}") for block in ("@", CLUSTER, GATEWAY, LEAVES, WEBSOCKET, MQTT)]
LISTS_OF_USERS = ["authorization {users: [{@}]}", "accounts {A {users: [{@}]}}",
                  within(LEAVES, "authorization {users: [{@}]}")]
PERMISSIONS = [within(USER_OF, "permissions {@}"), within(CLUSTER, "permissions {@}"),
               "authorization {users: [{user: u, password: p}], default_permissions {@}}",
               "accounts {A {users: [{user: u, password: p}], default_permissions {@}}}",
               "accounts {A {users: [{user: u, password: p, permissions {@}}]}}"]
TLS_BLOCKS = [within(block, "tls {@}") for block in (
    "@", CLUSTER, GATEWAY, LEAVES, WEBSOCKET, MQTT, REMOTE,
    within(GATEWAY, 'gateways: [{name: b, url: "nats://127.0.0.1:1", @}]'))] + ["resolver_tls {@}"]

# The file, the names of the key, and a good value.
TEXTS = [
    *((within(block, "password: p\n@"), "user username", "u") for block in LOGINS + LISTS_OF_USERS),
    *((within(block, "user: u\n@"), "password pass PASSWORD", "p") for block in LOGINS + LISTS_OF_USERS),
    *((within(block, "authorization {@}"), "token", "t") for block in ("@", WEBSOCKET, MQTT)),
    *((within(block, "authorization {user: u, password: p\n@}"), "alternate_password", "q")
      for block in (CLUSTER, GATEWAY)),
    *((block, "nkey", USER.public) for block in LISTS_OF_USERS[:2]),
    ("jetstream {@}", "key ek encryption_key", "k"),
    ("jetstream {key: k\n@}", "prev_key prev_ek prev_encryption_key", "old"),
    (OFFLOAD, "credentials_file ca_file", CA),
    (within(OFFLOAD, 'server_side_encryption: "aws:kms"\n@'), "kms_key_id", "k"),
    (REMOTE, "credentials creds", CA),
    (within(PROXY, "password: p\n@"), "username", "u"),
    (within(PROXY, "username: u\n@"), "password", "p"),
    *((within(block, PAIR + "\n@"), "ca_file", CA) for block in TLS_BLOCKS),
    *((within(block, f"key_file: {KEY}\n@"), "cert_file", CERT) for block in TLS_BLOCKS),
    *((within(block, f"cert_file: {CERT}\n@"), "key_file", KEY) for block in TLS_BLOCKS),
]
LISTS = [
    *((block, "publish pub import subscribe sub export", "a") for block in PERMISSIONS),
    *((within(block, side + " {deny: b\n@}"), "allow", "a") for block in PERMISSIONS for side in ("pub", "sub")),
    (within(PERMISSIONS[0], "allow_responses: false\n@"), "publish", "a"),
    (within(PERMISSIONS[0], "allow_responses: true\n@"), "subscribe", "a"),
    (USER_OF, "allowed_connection_types connection_types clients", "STANDARD"),
    ("authorization {@}", "users", "{user: u, password: p}"),
    ("accounts {A {@}}", "users", "{user: u, password: p}"),
    (within(LEAVES, "authorization {@}"), "users", "{user: u, password: p}"),
    *((f"accounts {{B {{}}, A {{exports: [{{{kind}: a\n@}}]}}}}", "accounts", "B") for kind in ("stream", "service")),
    (CALLOUT, "auth_users users", "u"),
    (within(CALLOUT, "auth_users: [u]\n@"), "allowed_accounts", "A"),
    ("resolver: MEMORY\n@", "operator operators root", OPERATOR_JWT),
    ("resolver: MEMORY\n@", "trusted trusted_keys", OPERATOR.public),
    (f"operator: {OPERATOR_JWT}, resolver: MEMORY\n@", "resolver_pinned_accounts", ACCOUNT.public),
    (WEBSOCKET, "allowed_origins origin", '"https://a.example"'),
    *((within(block, PAIR + "\n@"), "pinned_certs", f'"{"a" * 64}"') for block in TLS_BLOCKS),
]
# `%` stands for the login.
URLS = [
    (CLUSTER, "routes", '["nats://127.0.0.1:2", "nats://%127.0.0.1:1"]'),
    (CLUSTER, "routes", '["%127.0.0.1:1"]'),
    (within(GATEWAY, "gateways: [{name: b\n@}]"), "url", '"nats://%127.0.0.1:1"'),
    (within(GATEWAY, "gateways: [{name: b\n@}]"), "urls", '["nats://%127.0.0.1:1"]'),
    ("leafnodes {remotes: [{\n@}]}", "url", '"nats-leaf://%127.0.0.1:1"'),
    ("leafnodes {remotes: [{\n@}]}", "urls", '["nats-leaf://%127.0.0.1:1"]'),
    (f"operator: {OPERATOR_JWT}\n@", "resolver", '"URL(http://%127.0.0.1:1/)"'),
]
# An empty value is no valid one here, and their readers say so in their own words.
INVALID = [
    *((block, "port listen") for block in ("@", "cluster {@}", "gateway {name: a\n@}", "leafnodes {@}",
                                           "websocket {no_tls: true\n@}", "mqtt {@}")),
    ("@", "http http_port https https_port authorization accounts allowed_algorithms tls"),
    (within(LEAVES, "authorization {@}"), "nkey"),
    (REMOTE, "nkey seed"),
    (within(CALLOUT, "auth_users: [u]\n@"), "issuer xkey"),
    ("accounts {A {@}}", "nkey"),
    ("proxies {trusted: [{@}]}", "key"),
    ("unix_socket {path: a\n@}", "mode"),
    (USER_OF, "permissions"),
]
# Empty, these admit and allow nothing more, or give no secret and no list.
HARMLESS = [
    'no_auth_user: ""', 'default_sentinel: ""', "proxies {trusted: []}", 'unix_socket: ""', "accounts {}",
    "authorization {}", "authorization {timeout: 5}", "accounts {A {users: []}, B {users: [{user: u, password: p}]}}",
    'UNUSED: ""\nserver_name: $UNUSED',
    within(CLUSTER, "routes: [], accounts: []"), within(GATEWAY, "gateways: []"), within(LEAVES, "remotes: []"),
    within(REMOTE, "deny_imports: [], deny_exports: []"), within(WEBSOCKET, 'no_auth_user: "", token_cookie: ""'),
    *(within(PERMISSIONS[0], rules) for rules in (
        "", "publish {deny: []}, subscribe {}", "publish: [], allow_responses: true",
        "publish_allow_responses {max: 2}, pub {allow: []}")),
]
# Without these the file is incomplete for another reason.
REQUIRED = {"user", "username", "nkey", "cert_file", "key_file", "auth_users"}


def rows(table):
    return [pytest.param(*row, id=re.sub(r"\W+", "-", f"{row[1].split()[0]} in {row[0]}")[:70]) for row in table]


@pytest.fixture
def check(server_command, tmp_path):
    """Returns what -t has against a file, or an empty text."""
    def run(text, *flags, value=""):
        (tmp_path / "a.conf").write_text(text + "\n")
        done = subprocess.run([*server_command, "-t", "-c", tmp_path / "a.conf", *flags], env={"VALUE": value},
                              capture_output=True, text=True, timeout=PATIENCE_SECONDS, check=False)
        assert done.returncode in (0, 1), done.stderr
        return done.stderr if done.returncode else ""
    return run


def expect_named(check, file, key, value, fault="is empty", variable=""):
    line = file[:file.index("@")].count("\n") + 1
    said = check(within(file, f"{key}: {value}"), value=variable)
    assert re.search(rf'a\.conf:{line}:\d+: "{key}" {fault}: \w+', said), (value, said)


@pytest.mark.parametrize("file, keys, good", rows(TEXTS))
def test_a_text(check, file, keys, good):
    first, *others = keys.split()
    assert check(within(file, f"{first}: {good}")) == ""
    for value in ('""', '" \\t"', "$VALUE"):
        expect_named(check, file, first, value)
    expect_named(check, file, first, "$VALUE", variable="  ")
    for key in others:
        expect_named(check, file, key, "''")
    assert check(within(file, f"{first}:")) != "", "a key without a value"
    if first not in REQUIRED and "proxy" not in file:
        assert check(within(file, "")) == ""


@pytest.mark.parametrize("file, keys, good", rows(LISTS))
def test_a_list(check, file, keys, good):
    first = keys.split()[0]
    assert check(within(file, f"{first}: [{good}]")) == ""
    for key in keys.split():
        expect_named(check, file, key, "[]")
    expect_named(check, file, first, "$VALUE", variable="[ ]")
    for value in ('""', '" "', '[""]', f'[{good}, " "]', "$VALUE", ""):
        assert check(within(file, f"{first}: {value}")) != "", value
    assert (check(within(file, "")) == "") == (first not in REQUIRED)


@pytest.mark.parametrize("file, key, value", rows(URLS))
def test_a_url(check, file, key, value):
    for login in ("", "u:p@", "token@"):
        assert check(within(file, f"{key}: {value.replace('%', login)}")) == ""
    for login in ("u:@", ":p@", ":@", "@", "u:%20@"):
        expect_named(check, file, key, value.replace("%", login), "has a URL with an empty user or password")


@pytest.mark.parametrize("file, keys", rows(INVALID))
def test_what_is_invalid_when_empty(check, file, keys):
    for key in keys.split():
        for value in ('""', '" "'):
            assert "a.conf:" in check(within(file, f"{key}: {value}")), (key, value)


@pytest.mark.parametrize("text", HARMLESS)
def test_what_may_be_empty(check, text):
    assert check(text) == ""


@pytest.mark.parametrize("flag, value", [
    *((flag, value) for flag in ("--user", "--pass", "--auth", "--tlscert", "--tlskey", "--tlscacert", "-c")
      for value in ("", " ")),
    ("--cluster", "nats://u:@127.0.0.1:-1"), ("--cluster_listen", "nats://:@127.0.0.1:-1"),
    ("--routes", "nats://u:p@127.0.0.1:1, nats://u:@127.0.0.1:2")])
def test_a_flag(check, server, flag, value):
    assert re.search(f"flag {flag} (is|has a URL with an) empty", check("port: -1", flag, value))
    with pytest.raises(RuntimeError, match=f"ended with 1: .*flag {flag} "):
        server(f"{flag}={value}")


@pytest.mark.parametrize("flag", ["--user", "--password", "--token", "--creds", "--nkey", "--tlscert", "--tlskey",
                                  "--tlsca"])
def test_a_flag_of_the_command(server, martlet, flag):
    done = subprocess.run([*martlet, "-s", f"127.0.0.1:{server().port}", flag, "", "pub", "a", "b"],
                          capture_output=True, text=True, timeout=PATIENCE_SECONDS, check=False)
    assert done.returncode != 0 and f"{flag}: it is empty" in done.stderr


def test_a_start_a_reload_an_upgrade_and_the_command_refuse_alike(server, martlet):
    empty, said = 'authorization {\ntoken: ""}', r'server\.conf:\d+:\d+: "token" is empty: give the token'
    with pytest.raises(RuntimeError, match=said):
        server(config=empty)
    one = server(config="authorization {token: t}")
    is_reloaded, log = try_reload(one, empty)
    assert not is_reloaded and re.search(said, log)
    checked = subprocess.run([*martlet, "config", "check", one.config_path], capture_output=True, text=True,
                             timeout=PATIENCE_SECONDS, check=False)
    for done in (one.upgrade(), checked):
        assert done.returncode == 1 and re.search(said, done.stdout + done.stderr)
    assert admits(one, auth_token="t") and not admits(one)


def test_an_empty_list_beside_allow_responses_allows_only_those(server):
    one = server(config=within(PERMISSIONS[0], "publish: [], allow_responses: true"))
    with Peer(one, user="u", **{"pass": "p"}) as peer:
        assert "Permissions Violation for Publish" in peer.say("PUB a 0\r\n\r\n")


def test_a_user_without_a_password_logs_in_by_its_name(server):
    one = server(config="authorization {users: [{user: u}]}")
    assert admits(one, user="u") and not admits(one) and not admits(one, user="other")
