import pytest


@pytest.fixture
def own(request):
    """For what Martlet does on purpose, and nats-server does not."""
    if request.config.option.is_reference:
        pytest.skip("nats-server differs")
