"""STREAM.MSG.DELETE without `no_erase`."""
import contextlib
import pathlib
import random

import pytest

from store_client import StoreClient


def text(number, length):
    return random.Random(number).randbytes(length // 2).hex()


def holders(one, *wanted):
    found = []
    for path in pathlib.Path(one.dir, "martlet").rglob("*"):
        with contextlib.suppress(FileNotFoundError, IsADirectoryError):
            data = path.read_bytes()
            found += [path.name for part in wanted if part.encode() in data]
    return found


@pytest.mark.parametrize("compression", ["none", "s2"])
@pytest.mark.parametrize("sync", ["always", "2m"])
def test_the_bytes_are_in_no_file(server, compression, sync):
    one = server(config=f'jetstream {{ store_dir: "{{dir}}", sync_interval: "{sync}" }}')
    sizes = [1_000_000] * 4 + [200_000] + [100] * 5 + [1_000_000] * 4 + [100] * 3
    with StoreClient(one.port) as client:
        client.add_stream("S", compression=compression)
        for number, size in enumerate(sizes, 1):
            client.put("S." + text(-number - 100, 16), text(number, size))
        client.api("STREAM.MSG.DELETE.S", seq=6, no_erase=True)
        # In the last block, its last message, in a full block, and all of the first block.
        erased = [16, 17, 8, 1, 2, 3, 4]
        for number in erased:
            body = text(number, sizes[number - 1])
            parts = [text(-number - 100, 16)] + [body[at:at + 16] for at in range(0, 96, 16)]
            assert holders(one, *parts), number
            client.api("STREAM.MSG.DELETE.S", seq=number)
            assert not holders(one, *parts), number
        stored = client.contents()
    one.kill()
    one.start()
    with StoreClient(one.port) as client:
        assert client.contents() == stored
        assert client.count("S") == len(sizes) - len(erased) - 1
        assert client.put("S.next")["seq"] == len(sizes) + 1
