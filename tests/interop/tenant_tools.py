"""nsc and `nats auth` with stores of their own, and real clients that log in with what these make."""
import base64
import json
import os
import pathlib
import re
import subprocess

from cryptography.hazmat.primitives.asymmetric import ed25519

import jwts
from deployments import Connection


class Tool:
    """A command that sees nothing of the user's home folder."""

    def __init__(self, words, home):
        self.words, self.home = [str(word) for word in words], home
        self.env = {"PATH": os.environ["PATH"], "NO_COLOR": "1",
                    **dict.fromkeys(("HOME", "XDG_CONFIG_HOME", "XDG_DATA_HOME"), str(home))}

    def __call__(self, line):
        done = subprocess.run(self.words + line.split(), env=self.env, cwd=self.home, stdin=subprocess.DEVNULL,
                              capture_output=True, text=True, timeout=60, check=False)
        assert done.returncode == 0, f"{line}: {done.stdout}{done.stderr}"
        return done.stdout + done.stderr


class Nsc(Tool):
    """The operator O, with a signing key and a system account."""

    def __init__(self, program, home):
        super().__init__([program, "--all-dirs", home / "nsc"], home)
        self("add operator O --sys --generate-signing-key")

    def claims(self, what):
        return json.loads(self(f"describe {what} --json"))

    def seed(self, public):
        return next((self.home / "nsc").rglob(public + ".nk")).read_text().strip()

    def user(self, account, name, flags=""):
        """Returns the path of its credentials."""
        self(f"add user --account {account} --name {name} {flags}")
        return next((self.home / "nsc").rglob(f"{account}/{name}.creds"))

    def config(self, kind="nats-resolver"):
        """As nsc writes it, but for the folder and a quicker sync."""
        text = self(f"generate config --{kind} --sys-account SYS")
        return text.replace("'./jwt'", '"{dir}/jwt"').replace('interval: "2m"', 'interval: "500ms"')

    def push(self, member, flags="--all"):
        return self(f"push {flags} --account-jwt-server-url {url(member)}")


def url(member):
    return f"nats://127.0.0.1:{member.port}"


def connect(member, credentials):
    """A raw connection. If the server refuses it, EOFError tells how."""
    token, seed = re.findall(r"-----BEGIN[^\n]*\n(\S+)", pathlib.Path(credentials).read_text())
    private = ed25519.Ed25519PrivateKey.from_private_bytes(base64.b32decode(seed + "======")[2:34])
    return Connection(member.port, lambda nonce: {"jwt": token, "sig": jwts.base64url(private.sign(nonce.encode()))})


def expect_logins(client, logins, folder):
    """Runs `secure FILE` of a real client; `logins` has the fields of each line by its name."""
    path = folder / "logins"
    path.write_text("".join("\t".join(f"{key}={value}" for key, value in {"name": name, **fields}.items()) + "\n"
                            for name, fields in logins.items()))
    done = subprocess.run([str(word) for word in (*client.secure_argv(), path)], check=False, text=True,
                          stdout=subprocess.PIPE, timeout=300)
    assert done.stdout.splitlines() == [f"ok {name}" for name in logins]
