"""No client notices upgrades, downgrades and step-downs in a cluster with TLS, JWT users, R3 streams and a leaf."""
import contextlib
import http.server
import itertools
import json
import pathlib
import shutil
import tempfile
import threading
import urllib.parse

import pytest

from cluster_command import Members
from harness import PATIENCE_SECONDS, expect_delivery, free_port, wait_for
from jwts import STREAM_LIMITS, Key, account_jwt, credentials, operator_jwt, user_jwt
from leaf_nodes import Node, wait_for_mesh
from roaming import Program
from server_builds import Builds, check_runs
from test_browser import Pages
from tls_pki import Cert, authority, bundle, pair, trusting
from upgrades import real_program

PAGE = pathlib.Path(__file__).parent / "browser" / "maintenance.html"
# Changes of the whole cluster to the other build, and step-downs of streams in all.
QUICK, FULL = (2, 20), (30, 1000)
STREAM_SHARDS = 3


class SecureCluster(Members):
    """Three members and a nats-server as `leaf`, under one operator and with TLS on every port but the monitor's."""

    def __init__(self, martlet, folder):
        super().__init__(martlet)
        root, operator, self.app_account, system = authority(), Key("operator"), Key("account"), Key("account")
        self.ca, self.leaf, self.web_port = bundle(root), None, None
        self.app_creds, self.system_creds = folder / "app.creds", folder / "sys.creds"
        for path, account in ((self.app_creds, self.app_account), (self.system_creds, system)):
            user = Key("user")
            path.write_text(credentials(user_jwt(account, user), user))
        self.flags = ["--creds", str(self.system_creds), "--tlsca", self.ca]
        self.tls = f"tls {{ {pair(Cert(root))}, {trusting(root)}, timeout: {PATIENCE_SECONDS} }}"
        app = account_jwt(operator, self.app_account, {"limits": STREAM_LIMITS})
        self.top = (f"{self.tls}\noperator: {operator_jwt(operator)}\nsystem_account: {system.public}\n"
                    f"resolver: MEMORY\nresolver_preload: {{{system.public}: {account_jwt(operator, system)}\n"
                    f"{self.app_account.public}: {app}}}\n")

    def start_members(self, command, backends):
        """They take turns with the backends. `web_port` is that of the last."""
        ports = [free_port() for _ in range(3)]
        routes = json.dumps([f"nats://127.0.0.1:{port}" for port in ports])
        for number, (port, backend) in enumerate(zip(ports, itertools.cycle(backends)), 1):
            self.web_port = free_port()
            self.members.append(Node(
                command, f"n{number}", leaf_port=free_port(), leafnodes=self.tls, flags=("--io_backend", backend),
                cluster=f"cluster {{ name: C, listen: 127.0.0.1:{port}, routes: {routes}\n{self.tls} }}",
                top=(f'{self.top}jetstream {{ store_dir: "{{dir}}/store", domain: hub, shards: {STREAM_SHARDS} }}\n'
                     f'websocket {{ listen: "127.0.0.1:{self.web_port}", compression: true, {self.tls} }}'),
                own_binary=True, wait=False))
        for member in self.members:
            member.wait_ready()
        wait_for_mesh(self.members)
        self.wait_until_healthy()

    def start_leaf(self, command):
        remote = (f'{{url: "tls://127.0.0.1:{self.members[1].leaf_port}", account: {self.app_account.public}, '
                  f'credentials: "{self.app_creds}", {self.tls}}}')
        self.leaf = Node(command, "leaf", top=self.top, remotes=[remote])
        wait_for(lambda: "$JS.hub.API." in str(self.leaf.json("/leafz?subs=1")), "the hub's interest on the leaf")

    def servers(self):
        return [*self.members, self.leaf] if self.leaf else self.members

    def links(self):
        """The ids of all routes and leaf node connections. One that was made again has another."""
        return {server.name: (sorted(route["rid"] for route in server.json("/routez").get("routes") or []),
                              [link["id"] for link in server.links()]) for server in self.servers()}

    def stop(self):
        if self.leaf:
            self.leaf.stop()
        super().stop()


class MaintenancePages(Pages):
    def translate_path(self, path):
        return super().translate_path(path) if path.startswith("/modules/") else str(PAGE)


@contextlib.contextmanager
def browser_page(browser, modules, **query):
    """Yields the growing list of the lines that the page has posted."""
    with http.server.ThreadingHTTPServer(("127.0.0.1", 0), MaintenancePages) as pages, \
            tempfile.TemporaryDirectory(ignore_cleanup_errors=True) as profile:
        pages.modules, pages.results = modules, []
        threading.Thread(target=pages.serve_forever, daemon=True).start()
        with Program([browser, "--headless=new", "--no-sandbox", "--disable-gpu", "--no-first-run",
                      "--disable-dev-shm-usage", "--disable-background-networking", "--ignore-certificate-errors",
                      f"--user-data-dir={profile}",
                      f"http://127.0.0.1:{pages.server_port}/?{urllib.parse.urlencode(query)}"]) as program:
            try:
                yield pages.results
            finally:
                program.process.terminate()  # so that it ends its children
                program.process.wait(PATIENCE_SECONDS)
                pages.shutdown()


@pytest.fixture
def builds(request, server_command, tmp_path):
    """Without --other-server the second is a copy with one more byte, so that the two can be told apart."""
    current, other = real_program(server_command), request.config.option.other_server
    if not other:
        other = shutil.copy(current, tmp_path / "other-server")
        with open(other, "ab") as file:
            file.write(b"\0")
    return Builds(current, str(other))


@pytest.fixture
def cluster(request, martlet, server_command, reference_command, tmp_path):
    one = SecureCluster(martlet, tmp_path)
    try:
        one.start_members(server_command, request.config.option.backends.split(","))
        one.start_leaf(reference_command)
        yield one
    finally:
        for server in one.servers():
            shutil.copy(server.log_path, tmp_path / f"{server}.log")
        print(f"the servers' logs are in {tmp_path}")
        one.print_logs()
        one.stop()


def command(program, line, answer):
    """Returns the rest of the line that begins with `answer`. The program has deadlines of its own."""
    program.process.stdin.write(line + "\n")
    program.process.stdin.flush()
    return program.await_line(answer, 20 * PATIENCE_SECONDS).removeprefix(answer)


def sent_by_subject(flows):
    """A flow is named by its subject and its receiver."""
    return {name.split()[0]: flow["sent"] for name, flow in flows.items()}


def print_totals(flows):
    received = sum(flow["received"] for flow in flows.values())
    slowest = max(flows, key=lambda name: flows[name]["gap_ms"])
    print(f"{sum(sent_by_subject(flows).values())} messages sent, {received} deliveries and answers checked in "
          f"{len(flows)} flows; longest gap: {flows[slowest]['gap_ms']} ms ({slowest})")


def check_counts(flows, stored):
    wrong = {name: flow for name, flow in flows.items() if not 0 < flow["sent"] == flow["received"]}
    expect_delivery(not wrong, f"sent and received differ: {wrong}")
    published = {subject: count for subject, count in sent_by_subject(flows).items()
                 if not subject.startswith(("kv.", "core."))}
    expect_delivery(stored == published, f"the streams have {stored}, not {published}")


def test_no_client_notices(builds, built_client, cluster, full):
    browser = shutil.which("chromium") or shutil.which("google-chrome") or pytest.skip("no Chromium here")
    go, modules = built_client("go").builder.out / "maintenance", built_client("js").builder.work / "node_modules"
    upgrades, step_downs = FULL if full else QUICK
    sites = [f"{server}=tls://127.0.0.1:{server.port}" for server in cluster.servers()]
    with contextlib.ExitStack() as stack:
        program = stack.enter_context(Program([go, cluster.ca, cluster.app_creds, cluster.system_creds, *sites]))
        program.await_line("ready", 4 * PATIENCE_SECONDS)
        page = stack.enter_context(browser_page(browser, modules, server=f"wss://127.0.0.1:{cluster.web_port}",
                                                creds=cluster.app_creds.read_text()))
        wait_for(lambda: page, "the page's first line", 4 * PATIENCE_SECONDS)
        assert page == ["ready"]
        links, done = cluster.links(), 0
        try:
            for number, build in zip(range(1, upgrades + 1), itertools.cycle((builds.other, builds.current))):
                cluster.install(build)
                assert "3 of 3 members upgraded" in cluster.upgrade(at=number % 3)
                for member in cluster.members:
                    check_runs(member, build)
                due = step_downs * number // upgrades
                command(program, f"step-down {due - done}", f"done {due}.")
                done = due
                assert cluster.links() == links
                print(f"{number} upgrades and downgrades, {done} step-downs")
            report = json.loads(command(program, "finish", "report "))
        finally:
            faults = sorted(line for line in (*program.lines, *page) if line.startswith("fault "))
            print(*faults, sep="\n")
    browser_report = next(line for line in page if line.startswith("report "))
    flows = report["flows"] | {"ASYNC.browser pull": json.loads(browser_report.removeprefix("report "))}
    print_totals(flows)
    expect_delivery(not faults, f"{len(faults)} faults, first: {faults[:10]}")
    check_counts(flows, report["stored"])
