import pytest

from superclusters import Stage


@pytest.fixture
def stage(request):
    """A failed test shows the end of each log."""
    with Stage(request) as one:
        yield one


@pytest.fixture
def own(request):
    """For what Martlet does on purpose, and nats-server does not."""
    if request.config.option.is_reference:
        pytest.skip("nats-server differs")
