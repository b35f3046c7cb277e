"""An operator whose accounts come from a URL resolver, so that servers know only those that they have asked for."""
import http.server
import json
import threading

import jwts
from harness import Client
from roaming_client import RoamingClient
from two_accounts import SingleClient


def tiers(**by_name):
    return {"tiered_limits": {name: {**jwts.STREAM_LIMITS, **limits} for name, limits in by_name.items()}}


class Operator:
    def __init__(self):
        self.key, self.system, self.tokens, self.is_down = jwts.Key("operator"), jwts.Key("account"), {}, False
        self.issue(self.system, {})
        operator = self

        class Resolver(http.server.BaseHTTPRequestHandler):
            def do_GET(self):
                key = self.path.rsplit("/", 1)[1]
                token = operator.tokens.get(key) if key else ""
                is_withheld = operator.is_down and key not in ("", operator.system.public)
                self.send_response(500 if is_withheld else 404 if token is None else 200)
                self.end_headers()
                self.wfile.write(b"" if is_withheld else (token or "").encode())

            def log_message(self, *_):
                pass

        self.resolver = http.server.ThreadingHTTPServer(("127.0.0.1", 0), Resolver)
        threading.Thread(target=self.resolver.serve_forever, args=(0.02,), daemon=True).start()

    def close(self):
        self.resolver.shutdown()
        self.resolver.server_close()

    def config(self):
        return (f"operator: {jwts.operator_jwt(self.key)}\nsystem_account: {self.system.public}\n"
                f'resolver: "URL(http://127.0.0.1:{self.resolver.server_port}/accounts/)"\n')

    def issue(self, account, limits, **claims):
        self.tokens[account.public] = jwts.account_jwt(self.key, account, {"limits": limits}, **claims)
        return self.tokens[account.public]

    def add(self, limits, **claims):
        account = jwts.Key("account")
        self.issue(account, limits, **claims)
        return account

    def update(self, server, account, limits, **claims):
        SingleUser(server, self.system).once(f"$SYS.REQ.ACCOUNT.{account.public}.CLAIMS.UPDATE",
                                             self.issue(account, limits, **claims))


class User(RoamingClient):
    """`user` is the key of its account."""

    def _connect(self):
        member = next((one for one in self.members if one.process.poll() is None), self.members[0])
        self.connection = Client(member.port, greet=False)
        self.connection.read_info()
        token = jwts.user_jwt(self.user, jwts.Key("user"), {"bearer_token": True})
        options = {"verbose": False, "headers": True, "no_responders": True, "jwt": token}
        lines = [f"CONNECT {json.dumps(options)}"] + [f"SUB {subject} {sid}" for sid, subject in self.subjects.items()]
        self.connection.send("".join(line + "\r\n" for line in lines).encode())


class SingleUser(User, SingleClient):
    pass
