"""Real clients for tests written with pytest, and what else tests/conftest.py has."""
import pathlib
import shlex
import sys

import pytest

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
def histories(built_client):
    """The program that records and checks histories."""
    return built_client("histories").builder.out / "histories"
