"""Nkeys and NATS JWTs for tests. Limits that a test leaves out are unlimited, as nsc writes them."""

import base64
import binascii
import json
import os
import time

from cryptography.hazmat.primitives import serialization
from cryptography.hazmat.primitives.asymmetric import ed25519

PREFIXES = {"account": 0, "server": 13 << 3, "operator": 14 << 3, "user": 20 << 3}
USER_LIMITS = {"subs": -1, "data": -1, "payload": -1}
ACCOUNT_LIMITS = {**USER_LIMITS, "imports": -1, "exports": -1, "wildcards": True, "conn": -1, "leaf": -1}
STREAM_LIMITS = {"mem_storage": -1, "disk_storage": -1, "streams": -1, "consumer": -1}


def base64url(data):
    return base64.urlsafe_b64encode(data).decode().rstrip("=")


def key_text(data):
    return base64.b32encode(data + binascii.crc_hqx(data, 0).to_bytes(2, "little")).decode().rstrip("=")


class Key:
    def __init__(self, kind):
        raw, prefix = os.urandom(32), PREFIXES[kind]
        self.private = ed25519.Ed25519PrivateKey.from_private_bytes(raw)
        public = self.private.public_key().public_bytes(serialization.Encoding.Raw, serialization.PublicFormat.Raw)
        self.public = key_text(bytes([prefix]) + public)
        self.seed = key_text(bytes([18 << 3 | prefix >> 5, (prefix & 31) << 3]) + raw)

    def sign(self, text):
        return base64url(self.private.sign(text.encode()))

    def issue(self, kind, subject, nats=None, **claims):
        """`claims` are those at the top: name, iat, exp, aud."""
        body = {"jti": os.urandom(8).hex(), "iat": int(time.time()), "iss": self.public, "sub": subject, **claims}
        body["nats"] = {**(nats or {}), "type": kind, "version": 2}
        text = base64url(b'{"typ":"JWT","alg":"ed25519-nkey"}') + "." + base64url(json.dumps(body).encode())
        return text + "." + self.sign(text)


def operator_jwt(operator, nats=None, **claims):
    return operator.issue("operator", operator.public, nats, **{"name": "operator", **claims})


def account_jwt(signer, account, nats=None, **claims):
    nats = nats or {}
    limits = {**ACCOUNT_LIMITS, **nats.get("limits", {})}
    return signer.issue("account", account.public, {**nats, "limits": limits}, **claims)


def user_jwt(signer, user, nats=None, **claims):
    return signer.issue("user", user.public, {**USER_LIMITS, **(nats or {})}, **claims)


def credentials(jwt, user):
    """The text of a .creds file."""
    return (
        f"-----BEGIN NATS USER JWT-----\n{jwt}\n------END NATS USER JWT------\n\n"
        f"-----BEGIN USER NKEY SEED-----\n{user.seed}\n------END USER NKEY SEED------\n"
    )


def claims_of(jwt):
    """Without a look at the signature."""
    return json.loads(base64.urlsafe_b64decode(jwt.split(".")[1] + "=="))
