"""An operator with its accounts, clients that log in, and an auth callout service."""

import base64
import ctypes
import ctypes.util
import json
import os
import time

from harness import Client, free_port, wait_for
from jwts import Key, account_jwt, key_text, operator_jwt, user_jwt

VIOLATION = b"-ERR 'Authorization Violation'"
ACCOUNT_FULL = b"-ERR 'maximum account active connections exceeded'"


class Login(Client):
    """Sends CONNECT, `then` and PING. With `key`, it signs the nonce. `tls` is an SSLContext."""

    def __init__(self, server, key=None, then=b"", tls=None, **members):
        super().__init__(server.port, greet=False)
        self.read_info()
        if tls:
            self.sock = tls.wrap_socket(self.sock)
        if key:
            members["sig"] = key.sign(self.info["nonce"])
        members = {"verbose": False, "headers": True, **members}
        self.send(b"CONNECT " + json.dumps(members).encode() + b"\r\n" + then + b"PING\r\n")

    def answer(self):
        """The next line that is not a PING or an INFO; empty if the server has closed."""
        try:
            while (line := self.line()).startswith((b"PING", b"INFO")):
                pass
        except (EOFError, ConnectionError):
            return b""
        return line

    def admitted(self):
        assert self.answer() == b"PONG"
        return self

    def is_refused(self):
        return self.answer() == VIOLATION and self.answer() == b""

    def does(self, operations=b""):
        """Whether the server takes them without an error."""
        self.send(operations + b"PING\r\n")
        lines = []
        while (line := self.answer()) not in (b"PONG", b""):
            lines.append(line)
        return line == b"PONG" and not any(line.startswith(b"-ERR") for line in lines)

    def may_publish(self, subject):
        return self.does(f"PUB {subject} 0\r\n\r\n".encode())

    def may_subscribe(self, subject):
        return self.does(f"SUB {subject} {os.urandom(4).hex()}\r\n".encode())

    def publish(self, subject, body):
        self.send(f"PUB {subject} {len(body)}\r\n".encode() + body + b"\r\n")

    def message(self):
        """(the words of the control line, headers, body)"""
        words = self.answer().decode().split()
        data = self.take(int(words[-1]) + 2)[:-2]
        split = int(words[-2]) if words[0] == "HMSG" else 0
        return words, data[:split], data[split:]

    def user_info(self):
        self.send(b"SUB who who\r\nPUB $SYS.REQ.USER.INFO who 0\r\n\r\n")
        return json.loads(self.message()[2])["data"]


class Realm:
    """An operator, its system account, and the accounts that it preloads."""

    def __init__(self, operator_claims=None):
        self.operator, self.signer = Key("operator"), Key("operator")
        self.jwt = operator_jwt(self.operator, {"signing_keys": [self.signer.public], **(operator_claims or {})})
        self.accounts, self.issued_at, self.more = {}, int(time.time()) - 1000, ""
        self.system = self.account()

    def account(self, nats=None, key=None, **claims):
        """A new one, or the next JWT of `key`."""
        key = key or Key("account")
        self.issued_at += 1
        self.accounts[key.public] = account_jwt(self.signer, key, nats, iat=self.issued_at, **claims)
        return key

    def config(self):
        preload = "\n".join(f"{key}: {jwt}" for key, jwt in self.accounts.items())
        return (f"operator: {self.jwt}\nsystem_account: {self.system.public}\nresolver: MEMORY\n"
                f"resolver_preload {{\n{preload}\n}}\n{self.more}\n")


def log_in(server, signer, nats=None, user=None, **claims):
    user = user or Key("user")
    return Login(server, user, jwt=user_jwt(signer, user, nats, **claims))


def scope(key, template):
    return {"kind": "user_scope", "key": key.public, "role": "role", "template": template}


def log_in_scoped(server, signer, account, tags=(), **claims):
    user = Key("user")
    nats = {"issuer_account": account.public, "tags": list(tags)}
    return Login(server, user, jwt=signer.issue("user", user.public, nats, **claims))


def cluster_of(server, config, commands):
    """Members with these commands, once each has a route to the others."""
    ports = [free_port() for _ in commands]
    routes = ", ".join(f'"nats://127.0.0.1:{port}"' for port in ports)
    members = []
    for port, command in zip(ports, commands, strict=True):
        block = f"cluster {{ name: C, listen: 127.0.0.1:{port}, routes: [{routes}], pool_size: -1 }}\n"
        members.append(server("-m", "-1", config=config + block, command=command))
        members[-1].cluster_block = block
    for member in members:
        wait_for(lambda one=member: json.loads(one.get("/routez").body)["num_routes"] == len(members) - 1, "routes")
    return members


def claims_of(token):
    return json.loads(base64.urlsafe_b64decode(token.split(b".")[1] + b"=="))


class Curve:
    """An xkey."""

    def __init__(self):
        self.sodium = ctypes.CDLL(ctypes.util.find_library("sodium"))
        public, self.secret = ctypes.create_string_buffer(32), ctypes.create_string_buffer(32)
        assert self.sodium.sodium_init() >= 0
        self.sodium.crypto_box_keypair(public, self.secret)
        self.public = key_text(bytes([23 << 3]) + public.raw)

    def _run(self, function, data, growth, nonce, other):
        out = ctypes.create_string_buffer(len(data) + growth)
        key = base64.b32decode(other)[1:33]
        assert function(out, data, ctypes.c_ulonglong(len(data)), nonce, key, self.secret) == 0
        return out.raw

    def seal(self, message, receiver):
        nonce = os.urandom(24)
        return b"xkv1" + nonce + self._run(self.sodium.crypto_box_easy, message, 16, nonce, receiver)

    def open(self, sealed, sender):
        assert sealed[:4] == b"xkv1"
        return self._run(self.sodium.crypto_box_open_easy, sealed[28:], -16, sealed[4:28], sender)


class Request:
    """The next request that a service's client receives."""

    def __init__(self, service, curve=None):
        self.service = service
        words, headers, body = service.message()
        self.reply = words[3]
        if curve:
            self.server_xkey = headers.decode().split("Nats-Server-Xkey: ")[1].split()[0]
            body = curve.open(body, self.server_xkey)
        self.claims = claims_of(body)
        self.nats = self.claims["nats"]

    def user(self, signer, nats=None, subject=None, **claims):
        limits = {"subs": -1, "payload": -1, **(nats or {})}
        return signer.issue("user", subject or self.nats["user_nkey"], limits, **claims)

    def response(self, signer, nats, subject=None, **claims):
        claims = {"aud": self.nats["server_id"]["id"], **claims}
        return signer.issue("authorization_response", subject or self.nats["user_nkey"], nats, **claims).encode()

    def send(self, body):
        self.service.publish(self.reply, body)

    def grant(self, signer, nats=None, **claims):
        self.send(self.response(signer, {"jwt": self.user(signer, nats, **claims)}))
