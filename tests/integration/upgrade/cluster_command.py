"""`martlet cluster upgrade`, and clusters whose members each have a binary of their own."""
import json
import os
import subprocess

from harness import PATIENCE_SECONDS, free_port
from jwts import Key, account_jwt, credentials, operator_jwt, user_jwt
from leaf_nodes import Node, wait_for_mesh
from replicated import Cluster, accounts
from tls_pki import Cert, authority, bundle, pair, trusting

CORE = "accounts { SYS { users: [{user: sys, password: sys}] } }\nsystem_account: SYS\n"
STREAMS = accounts() + 'jetstream { store_dir: "{dir}/store" }\n'


class Members(Cluster):
    """Starts n1, n2 and so on. `flags` are those with which the command logs in."""

    def __init__(self, martlet):
        super().__init__(None, each=[])
        self.martlet, self.flags, self.commands = martlet, ["--user", "sys", "--password", "sys"], []

    def start(self, commands, top=CORE, routes="", flags=()):
        ports = [free_port() for _ in commands]
        urls = json.dumps([f"nats://127.0.0.1:{port}" for port in ports])
        for number, (command, port) in enumerate(zip(commands, ports, strict=True), 1):
            cluster = f"cluster {{ name: C, listen: 127.0.0.1:{port}, routes: {urls}\n{routes} }}"
            self.members.append(Node(command, f"n{number}", top=top, cluster=cluster, flags=flags,
                                     own_binary=True, wait=False))
        for member in self.members:
            member.wait_ready()
        wait_for_mesh(self.members)
        self.wait_until_healthy()
        return self.members

    def start_secure(self, commands, folder):
        """With an operator, and TLS for clients and routes."""
        root, operator, system, user = authority(), Key("operator"), Key("account"), Key("user")
        tls = f"tls {{ {pair(Cert(root))}, {trusting(root)}, timeout: {PATIENCE_SECONDS} }}"
        (folder / "sys.creds").write_text(credentials(user_jwt(system, user), user))
        self.flags = ["--creds", str(folder / "sys.creds"), "--tlsca", bundle(root)]
        return self.start(commands, routes=tls, top=(
            f"{tls}\nlame_duck_grace_period: 100ms\nlame_duck_duration: 30s\noperator: {operator_jwt(operator)}\n"
            f"system_account: {system.public}\nresolver: MEMORY\n"
            f"resolver_preload: {{{system.public}: {account_jwt(operator, system)}}}"))

    def stop(self):
        for command in self.commands:
            command.kill()
            command.communicate()
        super().stop()

    def install(self, program):
        for member in self.members:
            member.install(program)

    def upgraded(self):
        return [member.name for member in self.running() if member.runs_installed_binary()]

    def begin(self, *words, at=0, flags=None):
        self.commands.append(subprocess.Popen(
            [*self.martlet, "cluster", "upgrade", "-s", f"127.0.0.1:{self.members[at].port}",
             *(self.flags if flags is None else flags), *words],
            env=os.environ | {"NATS_TIMEOUT": f"{PATIENCE_SECONDS}s"},
            stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True))
        return self.commands[-1]

    def finish(self, command, status=0):
        """All that it has printed."""
        output, _ = command.communicate(timeout=4 * PATIENCE_SECONDS)
        self.commands.remove(command)
        assert command.returncode == status, output
        return output

    def upgrade(self, *words, status=0, **options):
        return self.finish(self.begin(*words, **options), status)
