"""Ways to observe a setting from outside. A probe takes a server and returns something comparable."""
import contextlib
import itertools
import json
import os
import pathlib
import re
import ssl
import subprocess

from harness import Client, wait_for

serial = itertools.count()


def port_of(server, listener):
    if listener == "client":
        return server.port
    pattern = rf"Listening for {listener} \w+ on \S*:(\d+)"
    wait_for(lambda: re.search(pattern, server.log()), server.log)
    return int(re.search(pattern, server.log()).group(1))


def try_reload(server, text):
    """Returns whether the reload succeeded, and its log lines."""
    begin = len(server.log())
    server.reload(text)
    lines = server.log()[begin:]
    return "Failed to reload" not in lines, lines


class Peer(Client):
    """A connection to the client, websocket or route listener that has sent its CONNECT."""

    def __init__(self, server, listener="client", **fields):
        super().__init__(port_of(server, listener), greet=False)
        self.framed = listener == "websocket"
        if self.framed:
            self.send(b"GET / HTTP/1.1\r\nHost: a\r\nUpgrade: websocket\r\nConnection: Upgrade\r\n"
                      b"Sec-WebSocket-Key: AAAAAAAAAAAAAAAAAAAAAA==\r\nSec-WebSocket-Version: 13\r\n\r\n")
        self.until(b"INFO ")
        self.info = json.loads(self.line())
        if listener == "route":
            fields |= {"name": f"peer{next(serial)}", "cluster": self.info["cluster"]}
        fields |= {"verbose": False, "headers": True, "no_responders": True}
        self.greeting = self.say(f"CONNECT {json.dumps(fields)}\r\n")
        self.admitted = self.greeting.endswith("PONG\r\n")

    def say(self, commands=""):
        """Returns everything up to the PONG behind the commands, or up to the end of the connection."""
        data = (commands + "PING\r\n").encode()
        if self.framed:
            size = bytes([0x80 + len(data)]) if len(data) < 126 else b"\xfe" + len(data).to_bytes(2, "big")
            data = b"\x82" + size + bytes(4) + data
        try:
            self.send(data)
            return self.until(b"PONG\r\n").decode("latin-1")
        except (EOFError, ConnectionError):
            return self.buffer.decode("latin-1")

    def publish(self, subject, reply, body=None, headers=None):
        text = "" if body is None else json.dumps(body)
        if not headers:
            return self.send(f"PUB {subject} {reply} {len(text)}\r\n{text}\r\n".encode())
        head = "NATS/1.0\r\n" + "".join(f"{name}: {value}\r\n" for name, value in headers.items()) + "\r\n"
        return self.send(f"HPUB {subject} {reply} {len(head)} {len(head + text)}\r\n{head}{text}\r\n".encode())

    def message(self):
        """Returns the words of the next message's control line, and its JSON body."""
        while (words := self.line().decode().split())[0] not in ("MSG", "HMSG"):
            pass
        body = self.take(int(words[-1]) + 2)[int(words[-2]) if words[0] == "HMSG" else 0:-2]
        return words, json.loads(body or "{}")

    def request(self, subject, body=None, headers=None):
        inbox = f"inbox{next(serial)}"
        self.send(f"SUB {inbox} {inbox}\r\n".encode())
        self.publish(subject, inbox, body, headers)
        return self.message()[1]


def admits(server, listener="client", **fields):
    with Peer(server, listener, **fields) as peer:
        return peer.admitted


def app(server):
    return Peer(server, user="a", **{"pass": "pw"})


def logins(server):
    return [admits(server, **fields) for fields in ({}, {"user": "a", "pass": "pw"}, {"auth_token": "t"})]


def stays_with_tls(server):
    """Whether an upgrade would keep a new TLS client."""
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
    context.check_hostname, context.verify_mode = False, ssl.CERT_NONE
    with Client(server.port, greet=False) as client:
        client.read_info()
        client.sock = context.wrap_socket(client.sock)
        client.send(b"CONNECT {}\r\n")
        client.ping()
        return re.search(r"clients: \d+ stay, (\d+) reconnect", server.upgrade("upgrade_check").stdout)[1] == "0"


def two_clients(server):
    with app(server), app(server) as second:
        return second.admitted


def errors(commands):
    def probe(server):
        with app(server) as peer:
            return re.findall("-ERR.*", peer.say(commands))
    return probe


def arrives(server):
    """The subjects under which a message to `a` is delivered."""
    with app(server) as peer:
        return re.findall(r"MSG (\S+)", peer.say("SUB * 1\r\nPUB a 0\r\n\r\n"))


def traced(server):
    """Whether a message with a sampled traceparent causes an event on `t`."""
    with app(server) as peer:
        peer.say("SUB t 1\r\n")
        peer.publish("a", "", headers={"traceparent": f"00-{'1' * 32}-{'1' * 16}-01"})
        return "MSG t " in peer.say() + peer.say()


def account(field):
    return lambda server: server.json("/accountz?acc=A")["account_detail"].get(field)


def info(field, listener="client"):
    def probe(server):
        with Client(port_of(server, listener), greet=False) as peer:
            peer.read_info()
            return "nonce" in peer.info if field == "nonce" else peer.info.get(field)
    return probe


def varz(*path):
    def probe(server):
        value = server.json("/varz")
        for field in path:
            value = value.get(field)
        return value
    return probe


def logs(pattern):
    """Whether a client that publishes and then breaks the protocol causes such a line."""
    def probe(server):
        begin, mark = len(server.log()), f"mark{next(serial)}"
        errors(f"PUB a 7\r\npayload\r\n!{mark} \r\n")(server)
        wait_for(lambda: mark in server.log(), server.log)
        return bool(re.search(pattern, server.log()[begin:], re.MULTILINE))
    return probe


def files(pattern):
    return lambda server: len(list(pathlib.Path(server.dir).glob(pattern)))


def published(server):
    """The settings that the shards were given. For keys whose effect only a clock or a cluster would show."""
    for fd in pathlib.Path(f"/proc/{server.pid}/fd").iterdir():
        with contextlib.suppress(FileNotFoundError):
            if "martlet-state" in os.readlink(fd):
                server.json("/varz")  # answered by the thread that publishes, so that has finished
                lines = fd.read_text().replace(server.dir, "").splitlines()
                return [line for line in lines if line.startswith("config.")]
    raise AssertionError("the server publishes no state")


@contextlib.contextmanager
def stream(peer, **config):
    yield peer.request("$JS.API.STREAM.CREATE.S", {"name": "S", "storage": "memory", **config})
    peer.request("$JS.API.STREAM.DELETE.S")


def add_consumer(peer, name, **config):
    return peer.request(f"$JS.API.CONSUMER.CREATE.S.{name}",
                        {"stream_name": "S", "config": {"durable_name": name, "ack_policy": "explicit", **config}})


def new_stream(**config):
    def probe(server):
        with app(server) as peer, stream(peer, **config) as answer:
            return "config" in answer, answer.get("error")
    return probe


def second_stream(server):
    with app(server) as peer, stream(peer):
        return peer.request("$JS.API.STREAM.CREATE.T", {"name": "T", "storage": "memory"}).get("error")


def new_consumers(**config):
    def probe(server):
        with app(server) as peer, stream(peer):
            return [add_consumer(peer, name, **config).get("error") for name in "CD"]
    return probe


def ack_tokens(server):
    with app(server) as peer, stream(peer):
        peer.request("S")
        add_consumer(peer, "C")
        peer.say("SUB next 1\r\n")
        peer.publish("$JS.API.CONSUMER.MSG.NEXT.S.C", "next")
        return peer.message()[0][3].count(".")


def batches(server):
    with app(server) as peer, stream(peer, allow_atomic=True):
        return [peer.request("S", {}, {"Nats-Batch-Id": batch, "Nats-Batch-Sequence": sequence}).get("error")
                for batch, sequence in (("x", 1), ("y", 1), ("x", 2), ("x", 3))]


def make_certificate(folder, name):
    subprocess.run(["openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes",
                    "-subj", f"/CN={name}", "-keyout", f"{name}.key", "-out", f"{name}.pem"],
                   cwd=folder, check=True, capture_output=True)


def handshake(listener="client", curve=None):
    """The certificate and cipher that a TLS 1.2 peer with certificate `a` of `server.pki` gets, or None."""
    def probe(server):
        context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
        context.check_hostname, context.verify_mode = False, ssl.CERT_NONE
        context.maximum_version = ssl.TLSVersion.TLSv1_2
        context.load_cert_chain(server.pki / "a.pem", server.pki / "a.key")
        if curve:
            context.set_ecdh_curve(curve)
        with Client(port_of(server, listener), greet=False) as peer:
            if listener == "client":
                peer.read_info()
            try:
                peer.sock = context.wrap_socket(peer.sock)
                if listener == "client":
                    peer.ping()
                return peer.sock.getpeercert(binary_form=True), peer.sock.cipher()
            except (ssl.SSLError, ConnectionError, EOFError):
                return None
    return probe
