"""A single server with a directory as its bucket."""
import pytest

import offloaded as o


@pytest.fixture
def bucket(tmp_path):
    (tmp_path / "bucket").mkdir()
    return tmp_path / "bucket"


@pytest.fixture
def start(server, backend, bucket, tmp_path):
    def started(more="", store="store", **options):
        own = server("--io_backend", backend, config=o.config_with(o.block_for(bucket) + "\n" + more, tmp_path / store),
                     **options)
        return own, o.SingleClient(own)
    return started
