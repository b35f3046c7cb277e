"""Real clients for tests written with pytest, and what else tests/conftest.py has."""
import pathlib
import shlex
import sys

import pytest

import clients as libraries
from roaming import Clients, find_servers  # first: leads to the others
from harness import interop_cache

sys.path.append(str(pathlib.Path(__file__).resolve().parents[1] / "integration" / "tenants"))

CLIENTS = ("cli", "go", "python")


def pytest_generate_tests(metafunc):
    """`client` is the name of each real client; `older` a nats-server that a cluster is upgraded from."""
    if "client" in metafunc.fixturenames:
        metafunc.parametrize("client", CLIENTS)
    if "older" in metafunc.fixturenames:
        options = metafunc.config.option
        _, others = find_servers(options, shlex.split(options.server))
        metafunc.parametrize("older", others if options.full else others[:1], ids=str)


@pytest.fixture(scope="session")
def clients(request):
    return Clients(interop_cache(), CLIENTS, not request.config.option.no_build)


@pytest.fixture
def built_client(request):
    """Returns the client of clients.py with this name, ready to run; skips the test if it cannot be built here."""
    def build(name):
        cache = pathlib.Path(interop_cache())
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
def histories(built_client):
    """The program that records and checks histories."""
    return built_client("histories").builder.out / "histories"
