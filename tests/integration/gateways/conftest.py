import contextlib

import pytest

from account_user import User
from superclusters import Stage


@pytest.fixture
def stage(request):
    """A failed test shows the end of each log."""
    with Stage(request) as one:
        yield one


@pytest.fixture
def connect():
    """Makes clients, by default in account A, and closes them."""
    with contextlib.ExitStack() as stack:
        yield lambda server, user="a", **options: stack.enter_context(User(server, user, **options))


@pytest.fixture
def own(request):
    """For what Martlet does on purpose, and nats-server does not."""
    if request.config.option.is_reference:
        pytest.skip("nats-server differs")
