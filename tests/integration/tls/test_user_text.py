"""Names that clients, certificates and files choose stay text in logs, JSON and protocol lines."""
import json
import socket

from harness import PATIENCE_SECONDS
from test_tls_handshakes import ROOT, VERIFYING, monitor
from tls_peers import TlsServer, context, read_line
from tls_pki import Cert, common_name

WORD = 'q"x\\<y\'%s\x1b\x7f\x85\u2028é'
TEXT = WORD + "\r\nforged\0"


def quoted(text):
    """For a configuration file."""
    return '"' + "".join(f"\\x{byte:02x}" for byte in text.encode()) + '"'


CONFIG = f"""debug: true, trace: true, server_name: {quoted(WORD)}, server_tags: [{quoted(TEXT)}]
authorization {{ users: [{{ user: {quoted(TEXT)}, password: p, permissions {{ publish: ok }} }}] }}
"""


def use_names(server):
    assert not server.accepts(context(Cert(subject=common_name(TEXT))))
    connect = json.dumps({"verbose": False, "pass": "p", **dict.fromkeys(("name", "lang", "version", "user"), TEXT)})
    word = WORD.encode() + b"\xff"
    sock = server.connect(context(Cert(ROOT, subject=common_name(TEXT))),
                          request=b"CONNECT %s\r\nSUB %s %s %s\r\nPING\r\n" % (connect.encode(), word, word, word))
    sock.sendall(b"PUB %s 0\r\n\r\n" % word)
    error = read_line(sock).decode()
    assert error.startswith("-ERR 'Permissions") and error.removesuffix("\r\n").isprintable()
    return sock


def test_json_and_the_log(server_command):
    with TlsServer(server_command, VERIFYING, CONFIG, clustered=False) as server, use_names(server):
        assert monitor(server, "/varz")["server_name"] == WORD
        client = monitor(server, "/connz?auth=1&subs=detail")["connections"][-1]
        assert {client[key] for key in ("name", "lang", "version", "authorized_user")} == {TEXT}
        assert {client["subscriptions_list_detail"][0][key] for key in ("subject", "qgroup")} == {WORD + "\ufffd"}
        server.reload(server.text(VERIFYING))  # waits for the log
        with open(server.log_path, "rb") as log:
            lines = log.read().decode().split("\n")[:-1]
        assert any("forged" in line for line in lines)
        assert [line for line in lines if not (line.startswith(f"[{server.pid}] ") and line.isprintable())] == []


def test_syslog(server_command):
    with socket.socket(type=socket.SOCK_DGRAM) as daemon:
        daemon.bind(("127.0.0.1", 0))
        daemon.settimeout(PATIENCE_SECONDS)

        def check_lines_until(text):
            line = ""
            while text not in line:
                line = daemon.recv(1 << 16).decode().removesuffix("\n")
                assert line.isprintable(), line

        config = CONFIG + f'remote_syslog: "udp://127.0.0.1:{daemon.getsockname()[1]}"'
        with TlsServer(server_command, VERIFYING, config, clustered=False, wait=False) as server:
            check_lines_until("Server is ready")
            with use_names(server):
                check_lines_until("Publish Violation")
