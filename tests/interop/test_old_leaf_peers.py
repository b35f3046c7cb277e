"""Martlet as the hub and as the leaf of nats-server 2.10.27, with the default compression and without any."""
import contextlib

import pytest

from account_user import User, wait_for_path
from harness import wait_for
from leaf_nodes import Nodes
from roaming_client import RoamingClient
from server_process import STRICT, pinned_program


def settings(domain):
    return (f'jetstream {{store_dir: "{{dir}}/store", domain: {domain}}}\n'
            "accounts {APP: {jetstream: enabled, users: [{user: app, password: app}, {user: a, password: p}]}}")


@pytest.fixture(params=["hub", "leaf"])
def programs(request, server_command):
    """Of the hub and the leaf. The parameter is Martlet's role."""
    old = pinned_program("reference-2.10.27", "nats-server")
    if not old:
        (pytest.fail if STRICT else pytest.skip)("nats-server 2.10.27 is not built; run tools/install-interop")
    return (server_command, [old]) if request.param == "hub" else ([old], server_command)


@pytest.fixture(params=["s2_auto", "s2_best", "off"])
def pair(request, programs):
    nodes = Nodes(None)
    try:
        compression = f"compression: {request.param}"
        hub = nodes.hub(command=programs[0], top=settings("hub"), leafnodes=compression)
        leaf = nodes.leaf(hub, command=programs[1], user="a", top=settings("leaf"), more=f"account: APP, {compression}")
        for node in (hub, leaf):
            (link,) = node.wait_for_links().links()
            assert (link["compression"] == "off") == (request.param == "off")
        yield hub, leaf
    finally:
        nodes.stop()


def test_messages_requests_and_mirrors_cross_both_ways(pair):
    for here, there in (pair, reversed(pair)):
        with User(here, "a") as asking, User(there, "a") as answering:
            wait_for_path(asking, f"{there}.probe", answering.subscribe(f"{there}.*", queue="workers"))
            body = bytes(range(256)) * 1000
            asking.subscribe("inbox", 2).publish(f"{there}.job", body, "inbox", {"Key": "value"})
            request = answering.next()
            assert (request.body, request.headers) == (body, "NATS/1.0\r\nKey: value\r\n\r\n")
            answering.publish(request.reply, b"done")
            assert asking.next().body == b"done"

            def has_no_responders(asking=asking, there=there):
                asking.publish(f"{there}.job", reply="inbox")
                return any("503" in message.headers for message in asking.received())

            answering.close()
            wait_for(has_no_responders, "the end of the interest")

        with contextlib.closing(RoamingClient([here])) as writer, contextlib.closing(RoamingClient([there])) as reader:
            name = f"of_{here}"
            writer.add_stream(name, replicas=1)
            written = writer.fill(name, 20)
            reader.add_stream("copy", replicas=1, mirror={"name": name, "external": {"api": f"$JS.{here}.API"}})
            written |= writer.fill(name, 20)
            wait_for(lambda reader=reader: reader.api("STREAM.INFO.copy")["state"]["messages"] == 40, "the mirror")
            assert reader.messages("copy") == written
