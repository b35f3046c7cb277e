"""What tests written with pytest share: first of all a fixture that starts servers.

    tools/python -m pytest tests/integration/test_logs.py --server build/martlet-server [-k WORD]

tools/test reads the lines that follow pytest's own report; integration/README.md explains them.
"""
import os
import pathlib
import re
import shlex

import pytest

import clients as libraries
import server_process
import store_variation


def pytest_addoption(parser):
    parser.addoption("--server", default="build/martlet-server", help="server command, may hold arguments")
    parser.addoption("--other-server", help="a second build, to upgrade to and back from; without, a copy of --server")
    parser.addoption("--backends", default="io_uring,epoll",
                     help="those on which the tests that take `backend` run")
    parser.addoption("--nats-server", action="append", default=[],
                     help="members of mixed clusters; without, those that tools/install-interop has built")
    parser.addoption("--is-reference", action="store_true",
                     help="--server is nats-server: skip the bounds for memory that it exceeds under attack")
    parser.addoption("--neighbours-table", help="test_neighbours.py also measures nats-server, and writes both here")
    parser.addoption("--martlet", help="the companion command")
    parser.addoption("--relay", help="the program faulty-relay")
    parser.addoption("--simulator", help="the program of that name")
    parser.addoption("--soak", help="the program soak")
    parser.addoption("--soak-share", type=float, default=1, help="of its load, under a sanitizer")
    parser.addoption("--generate", help="the program that writes manuals and completions")
    parser.addoption("--service", help="the unit file for systemd")
    parser.addoption("--no-build", action="store_true", help="run only with clients that are built already")
    parser.addoption("--nothing-missing", action="store_true", default=server_process.STRICT,
                     help="a client or a server that is not here is a failure (for CI)")
    parser.addoption("--full", action="store_true", help="the sizes and counts of the suite `long`")
    parser.addoption("--seed", type=int, help="of the faults and the io backend, in tests that inject faults")
    parser.addoption("--part", default="1/1", metavar="I/N", help="every Nth test, beginning with the Ith")
    store_variation.add_options(parser.addoption)
    faults = parser.getgroup("test_histories.py")
    faults.addoption("--forgetful-disk", help="the program of that name")
    faults.addoption("--seconds", type=float, help="no round begins after this time")
    faults.addoption("--members", type=int, default=3, choices=(3, 5), help="servers, and replicas of each stream")
    faults.addoption("--faults", help="only these kinds, separated by commas")
    faults.addoption("--jetstream", default="", help="more settings for that block, such as 'sync_interval: always'")


def pytest_configure(config):
    store_variation.choose(config.option.stream_shards, config.option.store_key)


@pytest.hookimpl(trylast=True)  # after -k and -m
def pytest_collection_modifyitems(config, items):
    keep_rotated_backends(items)
    part, parts = map(int, config.getoption("--part").split("/"))
    if not 1 <= part <= parts:
        raise pytest.UsageError("--part I/N needs an I from 1 to N")
    items[:] = items[part - 1::parts]


def keep_rotated_backends(items):
    """Of the cases that differ only in their backend, keeps those on MARTLET_BACKENDS."""
    chosen = os.environ.get("MARTLET_BACKENDS")
    other = {"io_uring": "epoll", "epoll": "io_uring"}.get(chosen)
    twins = {re.sub(rf"(?<=[\[-]){chosen}(?=[\]-])", other, item.nodeid) for item in items
             if other and backend_of(item) == chosen}
    items[:] = [item for item in items if item.nodeid not in twins or backend_of(item) != other]


def backend_of(item):
    return item.callspec.params.get("backend") if hasattr(item, "callspec") else None


def pytest_generate_tests(metafunc):
    if "backend" in metafunc.fixturenames:
        metafunc.parametrize("backend", metafunc.config.getoption("backends").split(","))


@pytest.fixture(scope="session")
def server_command(request):
    """The server's program and its first arguments, as a list."""
    return shlex.split(request.config.getoption("server"))


@pytest.fixture
def martlet(request):
    """The companion's program and its first arguments, as a list."""
    if not request.config.getoption("--martlet"):
        pytest.skip("no martlet command (--martlet)")
    return shlex.split(request.config.getoption("--martlet"))


def installed(request, program, name):
    missing = pytest.fail if request.config.option.nothing_missing else pytest.skip
    return [program or missing(f"the pinned {name} is not built; run tools/install-interop")]


@pytest.fixture(scope="session")
def nats_cli(request):
    """The pinned `nats` command, as a list."""
    return installed(request, server_process.nats_command(), "nats command")


@pytest.fixture(scope="session")
def reference_command(request):
    """The pinned nats-server, as a list."""
    return installed(request, server_process.reference_server(), "nats-server")


@pytest.fixture
def built_client(request):
    """Returns the client of interop/clients.py with this name, ready to run; skips the test if it cannot be built."""
    def build(name):
        cache = pathlib.Path(server_process.interop_cache())
        client = (libraries.CLIENTS | libraries.BUILT_ONLY)[name](name, cache)
        try:
            with libraries.locked(cache):
                client.prepare(not request.config.option.no_build)
        except libraries.Skip as why:
            if request.config.option.nothing_missing:
                raise
            pytest.skip(str(why))
        return client

    return build


@pytest.fixture
def relay(request):
    return request.config.getoption("--relay") or pytest.skip("no faulty-relay (--relay)")


@pytest.fixture
def server(server_command):
    """Starts servers: `server("-m", "-1", config="...", env={...})` is a server_process.Server that accepts.

    Named arguments are those of server_process.Server. All that still run when the test is over are stopped.
    """
    started = []

    def start(*flags, command=server_command, **options):
        started.append(server_process.Server(command, flags, **options))
        return started[-1]

    yield start
    for one in reversed(started):
        one.stop()


@pytest.fixture
def nodes(server_command):
    """Starts hubs, leaves, clusters and relays. A failed test shows the end of each log."""
    from leaf_nodes import Nodes  # not on the path where this file is loaded as a plugin
    started = Nodes(server_command)
    yield started
    for server in started.servers:
        print(f"--- {server}\n{server.log()[-3000:]}")
    started.stop()


@pytest.fixture
def monitored(server, backend):
    """Like `server`, on each backend and with a monitoring port."""
    return lambda *flags, **options: server("-m", "-1", "--io_backend", backend, *flags, **options)


@pytest.fixture(scope="module",
                params=[pytest.param(False, id="patient"), pytest.param(True, id="timed", marks=pytest.mark.timing)])
def timed(request):
    """Whether to judge how long others wait. A test that takes it exists twice; `-m` chooses."""
    return request.param


@pytest.fixture(scope="module")
def shared(server_command):
    """One server with a monitoring port for all tests of a file that do not care what it has served before."""
    with server_process.Server(server_command, ["-m", "-1"]) as one:
        yield one
    assert not one.fault, "the shared server was at fault"


@pytest.fixture
def full(request):
    return request.config.getoption("--full")


@pytest.fixture(params=["martlet-server", "nats-server"])
def any_streams(request, server, server_command):
    """A server with JetStream: ours, and the one that it is compared with."""
    if request.param == "martlet-server":
        return server("-js", "-sd", "{dir}/js")
    return server("-js", "-sd", "{dir}/js", command=request.getfixturevalue("reference_command"))


@pytest.fixture(autouse=True)
def no_faults():
    """A server that crashed, or found itself at fault, fails the test that it served, whatever that saw."""
    known = len(server_process.faults)
    yield
    assert not server_process.faults[known:], "a server was at fault"


wrong_deliveries = []
closing_lines = []


@pytest.hookimpl(hookwrapper=True)
def pytest_runtest_makereport(item, call):
    report = (yield).get_result()
    if not report.failed or not call.excinfo:
        return
    error = call.excinfo.value
    known = [mark.args[0] for mark in item.iter_markers("known_failure") if re.search(mark.kwargs["match"], str(error))]
    # The summary, which may be all that is kept of a CI run, has only the first line.
    if crash := getattr(report.longrepr, "reprcrash", None):
        crash.message = " ".join(crash.message.split())[:400]
    if isinstance(error, server_process.WrongDelivery):
        wrong_deliveries.append(f"{item.name}: {error}")
    elif known:
        report.outcome, report.wasxfail = "skipped", known[0]
        closing_lines.append(f"KNOWN {item.name}: {known[0]}")
    elif isinstance(error, server_process.TIMEOUTS):
        closing_lines.append(server_process.timeout_line(call.duration, f"{item.name}: {error}"))


@pytest.hookimpl(trylast=True)
def pytest_sessionfinish(session):
    """Servers that several cases share end after the last `no_faults`."""
    if server_process.faults:
        session.exitstatus = pytest.ExitCode.TESTS_FAILED


def pytest_unconfigure(config):
    """The kinds of the failures and the closing line, after all that pytest itself says."""
    for text in server_process.faults + wrong_deliveries:
        server_process.tell_fatal(text)
    for line in closing_lines:
        print(line)
    reporter = config.pluginmanager.get_plugin("terminalreporter")
    if reporter and not config.option.collectonly:
        counts = {name: len(reporter.stats.get(name, []))
                  for name in ("passed", "failed", "error", "skipped", "xfailed")}
        failed = counts["failed"] + counts["error"] or len(server_process.faults)
        print("%d passed, %d failed, %d skipped" % (counts["passed"], failed, counts["skipped"] + counts["xfailed"]))
