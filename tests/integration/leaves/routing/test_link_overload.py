"""Links that are slow, many, or full of interest."""
import json

from account_user import User, wait_for_path
from harness import Client, wait_for

SHARDS = ("--shards", "2")


class RawLeaf(Client):
    def __init__(self, hub, name, **more):
        super().__init__(hub.leaf_port, greet=False)
        self.read_info()
        self.send(b"CONNECT " + json.dumps({"name": name, "cluster": name, **more}).encode() + b"\r\n")
        self.heard = self.lines()

    def lines(self, words=b""):
        """Sends the words, and returns what comes until they are done."""
        self.send(words + b"PING\r\n")
        return list(iter(lambda: self.line().strip(), b"PONG"))


def test_a_link_that_reads_nothing_is_closed_and_others_get_everything(nodes, own):
    hub = nodes.hub(top="max_pending: 2MB", flags=SHARDS)
    with RawLeaf(hub, "stuck") as stuck, User(nodes.leaf(hub)) as subscriber, User(hub) as publisher:
        stuck.lines(b"LS+ bulk\r\n")
        wait_for_path(publisher, "bulk", subscriber.subscribe("bulk"))
        for number in range(400):
            publisher.publish("bulk", b"%-60000d" % number)
            assert int(subscriber.next().body) == number
        hub.wait_for_log("Slow Consumer Detected: MaxPending")
        assert [link["name"] for link in hub.wait_for_links(1).links()] == ["leaf"]


def test_interest_larger_than_the_output_limit_arrives_whole_and_once(nodes, own):
    hub = nodes.hub(top="max_pending: 1MB", flags=SHARDS)
    wanted = [b"s.%0100d" % number for number in range(30000)]
    with User(hub) as client:
        client.send(b"".join(b"SUB %s %d\r\n" % (subject, sid) for sid, subject in enumerate(wanted)))
        client.flush()
        for name in ("first", "second", "third"):
            with RawLeaf(hub, name) as leaf:
                def subjects(leaf=leaf):
                    leaf.heard += leaf.lines()
                    return sorted(line[4:] for line in leaf.heard if line.startswith(b"LS+ s."))

                wait_for(lambda: len(subjects()) >= len(wanted), "all interest")
                assert subjects() == wanted


def test_the_first_link_of_an_account_may_read_its_interest_late(nodes, own):
    hub = nodes.hub(top="max_pending: 1MB, write_deadline: '60s'", flags=("--shards", "1"))
    count = 12000  # more than socket buffers hold
    with User(hub) as client:
        client.send(b"".join(b"SUB s.%01000d %d\r\n" % (sid, sid) for sid in range(count)))
        client.flush()
        # Only now, because the hub closes a link that has not logged in within two seconds.
        with Client(hub.leaf_port, greet=False) as leaf:
            leaf.read_info()
            leaf.send(b'CONNECT {"name":"late"}\r\n')
            for _ in range(100):  # each takes a turn of the shard, and so a piece of its walk through the index
                client.flush()
            heard = 0
            while heard < count:
                heard += leaf.line().startswith(b"LS+ s.")
            assert [link["name"] for link in hub.links()] == ["late"]


def test_each_of_many_links_gets_one_copy_and_hears_of_a_shared_subject_once(nodes):
    hub = nodes.hub()
    leaves = [RawLeaf(hub, f"L{number}") for number in range(200)]
    for leaf in leaves:
        leaf.heard += leaf.lines(b"LS+ all\r\nLS+ *\r\n")
    with User(hub) as publisher:
        publisher.publish("all")
        publisher.flush()
    for leaf in leaves:
        leaf.heard += leaf.lines()
        assert (leaf.heard.count(b"LS+ all"), leaf.heard.count(b"LMSG all 1")) == (1, 1)
    for leaf in leaves:
        leaf.close()


def test_a_link_cannot_multiply_a_message_or_choose_a_reply_that_instructs_the_server(nodes, own):
    hub = nodes.hub(flags=SHARDS)
    with User(hub) as worker, RawLeaf(hub, "L") as leaf:
        worker.subscribe("work", queue="q")
        leaf.lines(b"LMSG work | q q q 1\r\na\r\nLMSG work + $JS.API.STREAM.DELETE.s q 1\r\nb\r\n")
        assert [message.body for message in worker.received()] == [b"a"]


def test_the_limit_on_subscriptions_holds_for_a_link(nodes):
    hub = nodes.hub(top="max_subscriptions: 2")
    with RawLeaf(hub, "L") as leaf:
        assert b"-ERR 'maximum subscriptions exceeded'" in leaf.lines(b"LS+ a\r\nLS+ b\r\nLS+ c\r\n")
        assert hub.links()[0]["subscriptions"] == 2
