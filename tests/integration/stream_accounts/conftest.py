"""Fixtures for the tests of JetStream with many accounts."""
import pytest

from resolved import Operator


@pytest.fixture
def operator():
    one = Operator()
    yield one
    one.close()
