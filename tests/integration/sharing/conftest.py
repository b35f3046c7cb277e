import pytest


@pytest.fixture
def start(request, server):
    """Starts a server on which clients that connect in turn are on different shards."""
    flags = [] if request.config.option.is_reference else ["--shards", "3"]
    return lambda config: server(*flags, config=config)


@pytest.fixture
def own(request):
    """For what Martlet does on purpose, and nats-server does not."""
    if request.config.option.is_reference:
        pytest.skip("nats-server differs")
