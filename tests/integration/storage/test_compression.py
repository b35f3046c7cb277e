"""Streams with `compression: s2`."""
import json
import pathlib
import random

from harness import wait_for
from store_client import StoreClient

CONFIG = 'jetstream { store_dir: "{dir}" }'
MESSAGES = 100_000


def order(number):
    pick = random.Random(number)
    return json.dumps({"order": number, "customer": f"c-{pick.randrange(10_000)}", "currency": "EUR",
                       "status": pick.choice(["new", "paid", "shipped"]), "total": pick.randrange(100_000) / 100})


def fill(client):
    for number in range(1, MESSAGES + 1):
        if number % 1000:
            client.publish("S.orders", order(number), reply="")
        else:
            client.put("S.orders", order(number))


def block_bytes(one):
    try:
        return sum(path.stat().st_size for path in pathlib.Path(one.dir).glob("martlet/streams/*/0*"))
    except FileNotFoundError:  # it was renamed meanwhile
        return block_bytes(one)


def expect_orders(client):
    for number in random.Random(1).sample(range(1, MESSAGES + 1), 200):
        assert client.request("$JS.API.DIRECT.GET.S", json.dumps({"seq": number})).body == order(number)


def test_small_messages_shrink_and_count_as_before(server):
    one = server(config=CONFIG)
    with StoreClient(one.port) as client:
        client.add_stream("S", compression="s2", allow_direct=True)
        fill(client)
        counted = client.api("STREAM.INFO.S")["state"]["bytes"]
        assert counted == sum(30 + len("S.orders") + len(order(number)) for number in range(1, MESSAGES + 1))
        wait_for(lambda: block_bytes(one) < counted / 2, "the compression")
        expect_orders(client)
    assert "has no effect" not in one.log()
    one.kill()
    one.start()
    with StoreClient(one.port) as client:
        assert client.api("STREAM.INFO.S")["state"]["bytes"] == counted
        expect_orders(client)


def test_an_update_switches_it(server):
    one = server(config=CONFIG)
    with StoreClient(one.port) as client:
        config = client.add_stream("S", allow_direct=True)["config"]
        fill(client)
        plain = block_bytes(one)
        assert pathlib.Path(one.dir, "martlet/format").read_text() != "4\n"
        client.api("STREAM.UPDATE.S", **config | {"compression": "s2"})
        wait_for(lambda: block_bytes(one) < plain / 3, "the compression of all blocks")
        assert pathlib.Path(one.dir, "martlet/format").read_text() == "4\n"
        client.api("STREAM.UPDATE.S", **config)
        fill(client)
        assert block_bytes(one) > plain
        expect_orders(client)
