"""The accounts of tenancy.py as a configuration file or as JWTs, and connections of their users."""
import collections
import copy
import dataclasses
import json
import pathlib
import sys
import time

sys.path.append(str(pathlib.Path(__file__).resolve().parents[1]))
import jwts
from harness import Client, wait_for
from server_process import free_port
from tenancy import covers, granted

Message = collections.namedtuple("Message", "subject sid reply headers body")


class Connection(Client):
    """`login` makes the members of CONNECT from the server's nonce."""

    def __init__(self, port, login):
        super().__init__(port, greet=False)
        self.read_info()
        self.messages, self.errors, self.pongs, self.requests = [], [], 0, 0
        options = {"verbose": False, "headers": True, "no_responders": True, **login(self.info.get("nonce", ""))}
        self.send(f"CONNECT {json.dumps(options)}\r\n".encode())
        self.flush()

    def fileno(self):
        return self.sock.fileno()

    def subscribe(self, subject, sid, queue=""):
        self.send(f"SUB {subject} {queue} {sid}\r\n".encode())

    def publish(self, subject, body="", reply="", headers=""):
        block = f"NATS/1.0\r\n{headers}\r\n\r\n" if headers else ""
        line = f"HPUB {subject} {reply} {len(block)}" if headers else f"PUB {subject} {reply}"
        self.send(f"{line} {len(block + body)}\r\n{block}{body}\r\n".encode())

    def read(self):
        """Waits for an operation, and takes all that have begun to arrive."""
        while True:
            try:
                line = self.line().decode()
            except EOFError as end:
                raise EOFError(f"closed by the server after {self.errors[-3:]}") from end
            verb, *words = line.split()
            if verb in ("MSG", "HMSG"):
                data = self.take(int(words.pop()) + 2)[:-2].decode()
                split = int(words.pop()) if verb == "HMSG" else 0
                self.messages.append(Message(words[0], words[1], "".join(words[2:]), data[:split], data[split:]))
            elif verb == "PING":
                self.send(b"PONG\r\n")
            elif verb == "PONG":
                self.pongs += 1
            elif verb == "-ERR":
                self.errors.append(line)
            if not self.buffer:
                return

    def flush(self):
        before = self.pongs
        self.send(b"PING\r\n")
        while self.pongs == before:
            self.read()

    def drain(self):
        messages, self.messages = self.messages, []
        return messages

    def ask(self, subject, body="", headers="", answers=1):
        """The answers; fewer if the server says that there are no responders."""
        self.requests += 1
        inbox = f"_INBOX.{self.sock.getsockname()[1]}.{self.requests}"
        self.subscribe(inbox, inbox)
        self.publish(subject, body, inbox, headers)
        while len(found := [one for one in self.messages if one.sid == inbox]) < answers:
            if any(" 503" in one.headers for one in found):
                break
            self.read()
        self.send(f"UNSUB {inbox}\r\n".encode())
        self.messages = [one for one in self.messages if one.sid != inbox]
        return [one for one in found if " 503" not in one.headers]


def cluster_blocks(count):
    """What makes each of so many servers a member, on ports that stay the same."""
    routes = [free_port() for _ in range(count)]
    urls = ", ".join(f'"nats://127.0.0.1:{port}"' for port in routes)
    return [f'server_name: n{number}\ncluster {{ name: C, listen: "127.0.0.1:{port}", routes: [{urls}] }}\n'
            for number, port in enumerate(routes)]


def await_members(admin, count):
    """Until so many servers answer this user of the system account."""
    def all_answer():
        admin.publish("$SYS.REQ.SERVER.PING.IDZ", reply=inbox)
        admin.flush()
        heard.update(one.body for one in admin.drain() if one.body)
        return len(heard) == count

    heard, inbox = set(), f"ids.{admin.sock.getsockname()[1]}"
    admin.subscribe(inbox, "ids")
    wait_for(all_answer, "every member answers the system account")


def permissions(user):
    return {"publish": {"deny": list(user.no_publish)}, "subscribe": {"deny": list(user.no_subscribe)}}


class Static:
    """Accounts in the configuration file. It cannot hold an import that is not granted."""

    def __init__(self, accounts, jetstream=False):
        self.accounts, self.jetstream = accounts, jetstream

    def wire(self, subject):
        return subject

    def config(self):
        blocks = {name: self._block(name, account) for name, account in self.accounts.items()}
        blocks["SYS"] = {"users": [{"user": "SYS.admin", "password": "secret"}]}
        return f"system_account: SYS\naccounts: {json.dumps(blocks, indent=1)}\n"

    def _block(self, name, account):
        return {
            "jetstream": self.jetstream,
            "users": [{"user": f"{name}.{user}", "password": "secret", "permissions": permissions(rights)}
                      for user, rights in account.users.items()],
            "mappings": account.mappings,
            "exports": [{one.kind: one.subject}
                        | ({} if one.accounts is None else {"accounts": list(one.accounts)})
                        | ({"account_token_position": one.position} if one.position else {})
                        for one in account.exports],
            "imports": [{one.kind: {"account": one.account, "subject": one.subject}, "to": one.local}
                        for one in granted(self.accounts, name)],
        }

    def login(self, account, user):
        return lambda _: {"user": f"{account}.{user}", "pass": "secret"}

    def apply(self, members, blocks):
        """Returns when all members have the accounts as they are now."""
        for member, block in zip(members, blocks, strict=True):
            member.reload(block + self.config())
            assert "Failed to reload" not in member.log(), member.log()[-2000:]


class Operator:
    """Accounts as JWTs in a full resolver. An import that is not granted stays in its JWT.

    The first JWTs are preloaded by the configuration, or written to `folder`, which the resolver then uses.
    """

    def __init__(self, accounts, jetstream=False, folder=None):
        self.accounts, self.jetstream = accounts, jetstream
        self.operator = jwts.Key("operator")
        self.keys = {name: jwts.Key("account") for name in [*accounts, "SYS"]}
        self.issued = int(time.time()) - 10_000  # a JWT replaces only an older one
        self.pushed = copy.deepcopy(accounts)
        self.granted = {name: granted(accounts, name) for name in accounts}
        preload = {key.public: self.jwt(name) for name, key in self.keys.items()}
        if folder:
            folder.mkdir()
            for key, token in preload.items():
                (folder / f"{key}.jwt").write_text(token)
        self.text = (f'operator: "{jwts.operator_jwt(self.operator)}"\nsystem_account: {self.keys["SYS"].public}\n'
                     f'resolver {{ type: full, dir: "{folder or "{dir}/jwt"}" }}\n'
                     + ("" if folder else f"resolver_preload: {json.dumps(preload)}\n"))

    def wire(self, subject):
        return ".".join(self.keys[token].public if token in self.accounts else token for token in subject.split("."))

    def config(self):
        return self.text

    def jwt(self, name, account=None):
        self.issued += 1
        claims = {} if name == "SYS" else self._claims(name, account or self.accounts[name])
        return jwts.account_jwt(self.operator, self.keys[name], claims, name=name, iat=self.issued)

    def _claims(self, name, account):
        return {
            "limits": jwts.STREAM_LIMITS if self.jetstream else {},
            "mappings": {self.wire(source): [{"subject": self.wire(target)}]
                         for source, target in account.mappings.items()},
            "exports": [{"type": one.kind, "subject": self.wire(one.subject), "token_req": one.accounts is not None,
                         "account_token_position": one.position, "revocations": self._revocations(one)}
                        for one in account.exports],
            "imports": [{"type": one.kind, "account": self.keys[one.account].public, "subject": self.wire(one.subject),
                         "local_subject": self.wire(one.local)} | self._activation(name, one)
                        for one in account.imports],
        }

    def _revocations(self, export):
        """Those who are not on its list any more may still hold a token."""
        others = [] if export.accounts is None else [name for name in self.accounts if name not in export.accounts]
        return {self.keys[name].public: self.issued for name in others}

    def _activation(self, name, wanted):
        if not any(name in (one.accounts or ()) and one.kind == wanted.kind and covers(one.subject, wanted.subject)
                   for one in self.accounts[wanted.account].exports):
            return {}
        claims = {"subject": self.wire(wanted.subject), "kind": wanted.kind}
        return {"token": self.keys[wanted.account].issue("activation", self.keys[name].public, claims, iat=self.issued)}

    def login(self, account, user):
        key = jwts.Key("user")
        rights = {} if account == "SYS" else permissions(self.accounts[account].users[user])
        claims = {short: {"deny": [self.wire(one) for one in rights[name]["deny"]]}
                  for short, name in (("pub", "publish"), ("sub", "subscribe")) if name in rights}
        token = jwts.user_jwt(self.keys[account], key, claims, name=user)
        return lambda nonce: {"jwt": token, "sig": key.sign(nonce)}

    def apply(self, members, _blocks):
        """Pushes only the accounts that changed, and new imports after the exports that they need."""
        with Connection(members[0].port, self.login("SYS", "admin")) as admin:
            await_members(admin, len(members))
            for with_new_imports in (False, True):
                for name, account in self.accounts.items():
                    known = self.pushed[name]
                    imports = [one for one in account.imports if with_new_imports or one in known.imports]
                    wanted = copy.deepcopy(dataclasses.replace(account, imports=imports, users=known.users))
                    # An export that is back may ask for a token that the importer's JWT lacks.
                    needs_token = with_new_imports and any(
                        one not in self.granted[name] and self._activation(name, one)
                        for one in granted(self.accounts, name))
                    if wanted != known or needs_token:
                        answers = admin.ask("$SYS.REQ.CLAIMS.UPDATE", self.jwt(name, wanted), answers=len(members))
                        codes = [json.loads(one.body).get("data", {}).get("code") for one in answers]
                        assert codes == [200] * len(members), answers
                        self.pushed[name] = wanted
        self.granted = {name: granted(self.accounts, name) for name in self.accounts}
