import pytest

from leaf_nodes import Nodes


@pytest.fixture
def nodes(server_command):
    """Starts hubs, leaves, clusters and relays. A failed test shows the end of each log."""
    started = Nodes(server_command)
    yield started
    for server in started.servers:
        print(f"--- {server}\n{server.log()[-3000:]}")
    started.stop()


@pytest.fixture
def own(request):
    """For what Martlet does on purpose, and nats-server does not."""
    if request.config.option.is_reference:
        pytest.skip("nats-server differs")
