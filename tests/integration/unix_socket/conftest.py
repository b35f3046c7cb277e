"""A place for the socket, and servers that listen there."""
import pathlib
import tempfile

import pytest


@pytest.fixture
def path():
    """Alone in its folder, and shorter than one under tmp_path."""
    with tempfile.TemporaryDirectory(prefix="martlet-test-") as folder:
        yield pathlib.Path(folder, "m.sock")


@pytest.fixture
def local(path, monitored):
    """Like `monitored`, with two shards and the socket."""
    return lambda *flags, **options: monitored("--shards", "2", "--unix_socket", path, *flags, **options)
