"""An operator with accounts and users, and clients that log in as those."""
import json
import secrets
import time

import jwts
from harness import Client, wait_for

UPDATE = "$SYS.REQ.CLAIMS.UPDATE"


class Refused(Exception):
    """The server has answered a login with an error."""


class Account:
    """Each JWT is one second younger than the one before, and all are in the past."""

    def __init__(self, signer, nats=None):
        self.key, self.user, self.signer = jwts.Key("account"), jwts.Key("user"), signer
        self.name = self.key.public
        self.clock = int(time.time()) - 1000
        self.user_jwt = jwts.user_jwt(self.key, self.user, iat=self.clock)
        self.issue(nats)

    def issue(self, nats=None, **claims):
        self.clock += 1
        self.jwt = jwts.account_jwt(self.signer, self.key, nats, **{"iat": self.clock, **claims})
        return self.jwt

    def revoke(self):
        return self.issue({"revocations": {self.user.public: self.clock}})


class User(Client):
    def __init__(self, server, account):
        super().__init__(server.port, greet=False)
        self.read_info()
        login = {"verbose": False, "headers": True, "no_responders": True, "jwt": account.user_jwt,
                 "sig": account.user.sign(self.info["nonce"])}
        self.send(f"CONNECT {json.dumps(login)}\r\nPING\r\n".encode())
        # No later client may have the same inbox: for two seconds after a request from another cluster, nats-server
        # sends its answers to that subject there, whoever has asked.
        self.inbox, self.requests = f"_INBOX.{secrets.token_hex(8)}", 0
        while (line := self.line()) != b"PONG":
            if line.startswith(b"-ERR"):
                self.close()
                raise Refused(line.decode())

    def ask(self, subject, body=b""):
        body = body.encode() if isinstance(body, str) else body
        self.requests += 1
        inbox = f"{self.inbox}.{self.requests}"
        self.send(f"SUB {inbox} {self.requests}\r\nPUB {subject} {inbox} {len(body)}\r\n".encode() + body + b"\r\n")

    def answer(self):
        """The next answer to the last request. None: nobody listens."""
        while True:
            words = self.line().split()
            assert words[0] != b"-ERR", words
            if words[0] == b"PING":
                self.send(b"PONG\r\n")
            elif words[0].endswith(b"MSG"):
                body = self.take(int(words[-1]) + 2)[:-2].decode()
                if int(words[2]) == self.requests:
                    return None if body.startswith("NATS/1.0 503") else body

    def request(self, subject, body=b""):
        self.ask(subject, body)
        return self.answer()

    def outcome(self, subject, body):
        """The code and the text of the first answer."""
        answer = json.loads(self.request(subject, body))
        result = answer.get("data") or answer["error"]
        return result["code"], result.get("message") or result["description"]

    def push(self, jwt):
        return self.outcome(UPDATE, jwt)

    def pack(self, known_hash=b""):
        self.ask("$SYS.REQ.CLAIMS.PACK", known_hash)
        return dict(line.split("|") for line in iter(self.answer, ""))

    def last_words(self):
        text, closed = self.rest()
        assert closed, "the connection stays open"
        return text.decode()


def admits(server, account):
    try:
        User(server, account).close()
    except Refused:
        return False
    return True


def has_file(server, account, suffix=".jwt"):
    """The text of that file in the resolver's directory, or None."""
    try:
        with open(f"{server.dir}/jwt/{account.name}{suffix}", encoding="ascii") as file:
            return file.read()
    except FileNotFoundError:
        return None


def await_file(server, account):
    wait_for(lambda: has_file(server, account) == account.jwt, "the JWT does not arrive")


class Realm:
    def __init__(self):
        self.key, self.signing_key = jwts.Key("operator"), jwts.Key("operator")
        self.system = Account(self.key)
        self.trust([self.signing_key])

    def trust(self, signing_keys, strict=False, **claims):
        nats = {"system_account": self.system.name, "signing_keys": [key.public for key in signing_keys],
                "strict_signing_key_usage": strict}
        self.jwt = jwts.operator_jwt(self.key, nats, **claims)

    def account(self, nats=None):
        return Account(self.signing_key, nats)

    def config(self, resolver, preload=(), rest=""):
        listed = "\n".join(f"{one.name}: {one.jwt}" for one in preload)
        return f"operator: {self.jwt}\nresolver: {resolver}\nresolver_preload {{\n{listed}\n}}\n{rest}"

    def directory(self, kind="full", options="", preload=(), rest=""):
        return self.config(f'{{type: {kind}, dir: "{{dir}}/jwt", {options}}}', [self.system, *preload], rest)

    def deletion(self, *accounts, signer=None):
        signer = signer or self.key
        issued = max(one.clock for one in accounts)
        return signer.issue("generic", signer.public, {"accounts": [one.name for one in accounts]}, iat=issued)
