"""Credentials that are configured anywhere are enforced, or the server refuses the configuration.

Every set of flags meets every file, on each listener, at a start and after a reload, beside nats-server.
"""
import pytest

from server_process import STRICT, reference_server
from setting_probes import Peer, admits, try_reload

SYS = "accounts {$SYS {users: [{user: sys, password: pw}]}}"
USERS = "authorization {users: [{user: file, password: pw}]}"
FLAGS = {
    "none": [],
    "user": ["--user", "flag", "--pass", "pw"],
    "token": ["--auth", "flag"],
    "password": ["--pass", "pw"],
    "both": ["--user", "flag", "--pass", "pw", "--auth", "flag"],
}
FILES = {
    "empty": "",
    "timeout": "authorization {timeout: 30}",
    "user": "authorization {user: file, password: pw}",
    "token": "authorization {token: file}",
    "password": "authorization {password: pw}",
    "users": USERS,
    "guest": USERS + "\nno_auth_user: file",
    "account": "accounts {A {users: [{user: file, password: pw}]}}",
    "sys": SYS,
    "renamed-sys": SYS.replace("$SYS", "S") + "\nsystem_account: S",
    "empty-sys": "accounts {$SYS {}}",
    "closed-sys": SYS + "\nauthorization {}",
}
OPEN_FILES = {"empty", "timeout", "guest", "sys", "renamed-sys", "empty-sys"}
OWN = {
    "none": "",
    "user": "authorization {user: own, password: pw}",
    "token": "authorization {token: own}",
    "password": "authorization {password: pw}",
}
STRANGERS = {
    "anonymous": {},
    "unknown user": {"user": "x", "pass": "pw"},
    "wrong password": {"user": "flag", "pass": "x"},
    "no password": {"user": "file"},
    "wrong token": {"auth_token": "x"},
}
LOGINS = (STRANGERS | {f"{name} user": {"user": name, "pass": "pw"} for name in ("flag", "file", "own", "sys")}
          | {f"{name} token": {"auth_token": name} for name in ("flag", "file", "own")})


@pytest.fixture
def start(server, server_command):
    """Returns None if the server refuses the configuration."""
    def attempt(flags, config, reference=False):
        if reference and not reference_server():
            (pytest.fail if STRICT else pytest.skip)("no nats-server")
        try:
            return server(*flags, config=config, command=[reference_server()] if reference else server_command)
        except RuntimeError as error:
            assert "ended with 1" in str(error)
            return None
    return attempt


def admitted(one, listeners):
    return {listener: {name for name, fields in LOGINS.items() if admits(one, listener, **fields)}
            for listener in listeners}


def check(start, flags, first, config, protected):
    """Returns who gets in, by listener, or None. `protected` says which listeners must refuse strangers."""
    fresh, reloaded = start(flags, config), start(flags, first)
    ours = fresh and admitted(fresh, protected)
    for listener, names in (ours or {}).items():
        assert not names & set(STRANGERS) if protected[listener] else "anonymous" in names, (listener, names)
    if reloaded:
        before = admitted(reloaded, protected)
        early = {listener: Peer(reloaded, listener) for listener in protected}
        assert try_reload(reloaded, config)[0] == bool(fresh)
        assert admitted(reloaded, protected) == (ours or before)
        for listener, peer in early.items():
            with peer:
                if fresh and protected[listener]:
                    assert peer.rest()[1], "an anonymous connection has survived the reload"
    theirs = fresh and start(flags, config, reference=True)
    for listener, names in (admitted(theirs, protected) if theirs else {}).items():
        if protected[listener] and "anonymous" in names:
            continue  # nats-server fails open here
        if FILES["empty-sys"] in config:
            # It adds a hidden user for anonymous clients here, and then refuses every other user name.
            assert ours[listener] >= names, listener
        else:
            assert ours[listener] == names, listener
    return ours


@pytest.mark.parametrize("own", OWN)
@pytest.mark.parametrize("file", FILES)
@pytest.mark.parametrize("flags", FLAGS)
def test_clients(start, flags, file, own):
    websocket = f"websocket {{listen: 127.0.0.1:-1, no_tls: true\n{OWN[own]}}}\n"
    closed = flags != "none" or file not in OPEN_FILES
    # A reload cannot change the websocket block or the system account.
    first = websocket + ("accounts: [S]\nsystem_account: S" if file == "renamed-sys" else "")
    ours = check(start, FLAGS[flags], first, websocket + FILES[file],
                 {"client": closed, "websocket": closed or own != "none"})
    if not ours:
        sources = (flags != "none") + (own != "none")
        conflict = sources and ("user:" in FILES[file] or file == "token")
        assert conflict or {"password", "both"} & {flags, file, own}, "a consistent configuration was refused"
        return
    if flags in ("user", "token"):
        assert f"flag {flags}" in ours["client"]
    if own != "none":
        assert f"own {own}" in ours["websocket"]


@pytest.mark.parametrize("own", OWN)
@pytest.mark.parametrize("userinfo", [None, "", "flag:pw@", ":pw@"])
def test_routes(start, userinfo, own):
    flags = [] if userinfo is None else ["--cluster", f"nats://{userinfo}127.0.0.1:-1"]
    block = "cluster {name: c, listen: 127.0.0.1:-1\n%s}"
    ours = check(start, flags, block % "", block % OWN[own], {"route": bool(userinfo) or own != "none"})
    if own == "user" and userinfo != ":pw@":
        assert ours == {"route": {"flag user" if userinfo else "own user"}}
