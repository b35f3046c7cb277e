"""Planned changes of leader, under clients that never repeat a request."""
import contextlib
import errno
import itertools
import json
import os
import pathlib
import signal
import threading

import pytest

from harness import PATIENCE_SECONDS, Server, expect_delivery, free_port, wait_for
from replicated import accounts
from roaming_client import HOUR_NS, SECOND_NS, RoamingClient

WINDOW = 50  # messages that a publisher has in flight


class Publisher:
    """Without ids. With `equal`, all its messages have the same bytes and the same reply subject."""

    def __init__(self, client, subject, equal=False):
        self.client, self.subject, self.equal = client, subject, equal
        self.inbox = client.inbox + ".acks.all"
        self.answers = client.subscribe(self.inbox if equal else self.inbox + ".*")
        self.sent, self.sequences, self.order = 0, [], []

    def step(self):
        while self.sent - len(self.sequences) < WINDOW:
            self.sent += 1
            body, reply = ("x", self.inbox) if self.equal else (self.sent, f"{self.inbox}.{self.sent}")
            self.client.publish(self.subject, body, reply=reply)
        self.take_answer()

    def take_answer(self):
        answer = self.client.take(self.answers, PATIENCE_SECONDS)
        expect_delivery(not answer.status, f"{self.subject} got {answer.status}")
        self.sequences.append(answer.json()["seq"])
        if not self.equal:
            self.order.append((int(answer.subject.rsplit(".", 1)[1]), self.sequences[-1]))

    def finish(self):
        while len(self.sequences) < self.sent:
            self.take_answer()
        self.client.flush()
        expect_delivery(not self.client.queues[self.answers], f"{self.subject} got too many answers")
        order = sorted(self.order)
        expect_delivery(all(a[0] + 1 == b[0] and a[1] < b[1] for a, b in itertools.pairwise(order)),
                        f"{self.subject} is out of order")


class Reader:
    """As Consume() of the clients, with one inbox."""

    def __init__(self, client, consumer, prefix="$JS.API."):
        self.client, self.subject = client, f"{prefix}CONSUMER.MSG.NEXT.S.{consumer}"
        self.inbox = client.inbox + ".pulled.all"
        self.messages = client.subscribe(self.inbox)
        self.owed = self.received = 0

    def step(self):
        if self.owed <= 200:
            self.client.publish(self.subject, {"batch": 200, "expires": HOUR_NS}, reply=self.inbox)
            self.owed += 200
        message = self.client.take(self.messages, PATIENCE_SECONDS)
        self.owed -= 1
        self.received += 1
        expect_delivery(not message.status and (message.sequence, message.deliveries) == (self.received, 1),
                        f"{message.status or message.reply} instead of message {self.received}")
        self.client.publish(message.reply, "+ACK")


class Getter:
    def __init__(self, client, prefix="$JS.API."):
        self.client, self.subject = client, prefix + "DIRECT.GET.S"

    def step(self):
        for queue in [self.client.send(self.subject, {"seq": 1}) for _ in range(20)]:
            assert self.client.answer(queue, PATIENCE_SECONDS).body == b"first"
        expect_delivery(not any(self.client.queues.values()), "a get was answered twice")
        self.client.queues.clear()


class Requester:
    """Makes a consumer, uses it at once, and deletes it; and the same with a stream."""

    def __init__(self, client, stays_on):
        self.client, self.numbers, self.stays_on = client, itertools.count(), stays_on
        self.pulled = client.subscribe("once")

    def step(self):
        client, name = self.client, f"X{next(self.numbers)}"
        client.change(f"CONSUMER.CREATE.S.{name}", stream_name="S", config={"name": name, "ack_policy": "none"})
        client.publish(f"$JS.API.CONSUMER.MSG.NEXT.S.{name}", 1, reply="once")
        assert client.take(self.pulled, PATIENCE_SECONDS).body == b"first"
        client.change(f"CONSUMER.DELETE.S.{name}")
        assert client.once("$JS.API.DIRECT.GET.S", {"seq": 1}).body == b"first"
        client.change(f"STREAM.CREATE.{name}", name=name, storage="memory", placement={"tags": [self.stays_on.name]})
        client.change(f"STREAM.DELETE.{name}")
        client.flush()
        expect_delivery(not any(client.queues.values()), "a request was answered twice")


@contextlib.contextmanager
def running(*workers):
    """Yields a function that waits until each worker has made some steps."""
    done, failures, steps = threading.Event(), [], dict.fromkeys(workers, 0)

    def run(worker):
        try:
            while not done.is_set():
                worker.step()
                steps[worker] += 1
        except BaseException as why:  # noqa: BLE001  (raised again in the test's thread)
            failures.append(why)

    def progress():
        before = dict(steps)
        wait_for(lambda: failures or all(steps[one] > before[one] for one in workers), "all clients go on")
        if failures:
            raise failures[0]

    threads = [threading.Thread(target=run, args=(one,)) for one in workers]
    for thread in threads:
        thread.start()
    try:
        progress()
        yield progress
        progress()
    finally:
        done.set()
        for thread in threads:
            thread.join(2 * PATIENCE_SECONDS)
    if failures:
        raise failures[0]


@contextlib.contextmanager
def traffic(cluster, publishers, reader, *others):
    with running(*publishers, *others) as go_on, running(reader):
        yield go_on
    for publisher in publishers:
        publisher.finish()
    sequences = sorted(one for publisher in publishers for one in publisher.sequences)
    total = len(sequences) + 1
    expect_delivery(sequences == list(range(2, total + 1)) and cluster.app.count("S") == total,
                    "the stream does not have each message once")


def prepare(cluster, replicas=3, **config):
    cluster.app.add_stream("S", replicas, allow_direct=True, **config)
    cluster.app.put("S.first", "first")
    cluster.app.add_consumer("S", "C")
    cluster.peers("S")


def traffic_on(cluster, members):
    publishers = [Publisher(cluster.client(one), f"S.{one}") for one in members]
    publishers.append(Publisher(cluster.client(members[0]), "S.equal", equal=True))
    return traffic(cluster, publishers, Reader(cluster.client(members[-1]), "C"),
                   Requester(cluster.client(members[0]), members[-1]))


@pytest.mark.parametrize("storage", ["file", "memory"])
def test_step_downs_of_the_stream_and_the_meta_group(three, storage):
    prepare(three, storage=storage)
    with traffic_on(three, three.members) as go_on:
        for _ in range(10):
            before = three.meta_leader()
            assert three.system.change("META.LEADER.STEPDOWN")["success"]
            three.step_down("S")
            wait_for(lambda before=before: three.meta_leader() is not before, "another meta leader")
            go_on()


def test_a_step_down_of_the_meta_leader_is_answered_once(three):
    for _ in range(20):
        before = three.meta_leader()
        assert three.system.change("META.LEADER.STEPDOWN")["success"]
        wait_for(lambda before=before: three.meta_leader() is not before, "another meta leader")
        three.system.flush()
        assert not any(three.system.queues.values())


def test_scaling_and_moves(five):
    prepare(five, 1, placement={"tags": ["n1"]})
    with traffic_on(five, five.members[:3]) as go_on:
        for change in ({"placement": {"tags": ["n4"]}}, {"placement": None}, {"num_replicas": 5}, {"num_replicas": 3}):
            five.app.update("S", **change)
            five.peers("S")
            go_on()
        leader = five.leader("S")
        five.app.change("STREAM.PEER.REMOVE.S", peer=leader.name)
        wait_for(lambda: leader not in five.peers("S"), "the leader has left")


@pytest.mark.parametrize("how", [signal.SIGTERM, signal.SIGUSR2], ids=["shutdown", "lame duck"])
def test_a_leader_that_stops_and_gets_its_share_back(three, how):
    prepare(three)
    first = three.leader("S")
    three.app.members = three.others(first)
    three.app.close()
    with traffic_on(three, three.others(first)):
        first.signal(how)
        first.wait()
        three.revive()
        wait_for(lambda: three.leader("S") is first, "the leader returns")


def test_step_downs_with_a_restricted_user(new_cluster):
    permissions = {"publish": ["S.own", "$JS.API.CONSUMER.MSG.NEXT.S.C", "$JS.ACK.S.C.>"], "subscribe": ["guest.>"]}
    cluster = new_cluster(top=accounts(users=json.dumps({"user": "guest", "password": "guest",
                                                         "permissions": permissions})))
    prepare(cluster)
    guests = [cluster.client(member, user="guest") for member in (*cluster.members, cluster.members[0])]
    for number, guest in enumerate(guests):
        guest.inbox = f"guest.{number}"
        guest.subjects = {}
    with traffic(cluster, [Publisher(one, "S.own") for one in guests[1:]], Reader(guests[0], "C")) as go_on:
        for _ in range(6):
            cluster.step_down("S")
            go_on()
    assert not any(guest.errors for guest in guests)


def test_a_successor_whose_disk_fails(new_cluster):
    library = os.environ.get("MARTLET_FILE_FAULTS") or pytest.skip("no fault library (MARTLET_FILE_FAULTS)")
    faults = {"LD_PRELOAD": library, "FAULT_ROOT": "{dir}/store", "FAULT_ERRNO": str(errno.EIO)}
    cluster = new_cluster([{}, {}, {"env": faults}])
    leader, other, successor = cluster.members
    switch = pathlib.Path(f"{successor.store}.broken")
    prepare(cluster)
    cluster.app.add_stream("T")
    for stream in "ST":
        cluster.lead_on(stream, leader)

    def step_down_to_it(stream):
        cluster.app.try_api("STREAM.LEADER.STEPDOWN." + stream, placement={"preferred": successor.name})
    with traffic(cluster, [Publisher(cluster.client(one), f"S.{one}") for one in cluster.members],
                 Reader(cluster.client(other), "C")) as go_on:
        # It may be elected before it notices, and then fails as any leader does, so these clients retry.
        with cluster.load("T") as acked:
            switch.touch()
            step_down_to_it("T")
            successor.wait_for_log("'APP > S' cannot use its files")
        # Once it knows, no client notices.
        step_down_to_it("S")
        go_on()
        cluster.lead_on("S", other)
        go_on()
        switch.unlink()
        cluster.wait_until_healthy()
        cluster.lead_on("S", successor)
    cluster.check_copies("T", acked)


def test_an_atomic_batch_stays_open(three):
    prepare(three, allow_atomic=True)

    def send(number, **more):
        return three.app.once("S.a", number, {"Nats-Batch-Id": "b", "Nats-Batch-Sequence": number, **more})
    for number in (1, 2):
        assert send(number).body == b""
        three.step_down("S")
    assert send(3, **{"Nats-Batch-Commit": 1}).json() == {"stream": "S", "seq": 4, "batch": "b", "count": 3}


def test_replica_reads_go_on(new_cluster):
    cluster = new_cluster(jetstream="replica_reads: true")
    prepare(cluster)
    with running(*[Getter(cluster.client(one)) for one in cluster.members]) as go_on:
        for _ in range(20):
            cluster.step_down("S")
            go_on()


@pytest.mark.parametrize("cluster_is", ["hub", "leaf"])
def test_step_downs_with_clients_behind_a_link(new_cluster, member_command, cluster_is):
    ports = [free_port() for _ in range(3)]

    def listens(port):
        return f"leafnodes {{ listen: 127.0.0.1:{port} }}\n"

    def dials(port):
        return f'leafnodes {{ reconnect: 1, remotes: [{{url: "nats://app:app@127.0.0.1:{port}", account: APP}}] }}\n'
    is_hub = cluster_is == "hub"
    config = "accounts { APP { users: [{user: app, password: app}] } }\n" + (dials if is_hub else listens)(ports[0])
    with contextlib.ExitStack() as stack:
        def start_other():
            server = Server(member_command, config=config)
            stack.callback(server.stop)
            return server
        other = None if is_hub else start_other()
        cluster = new_cluster([{"top": accounts() + (listens(port) if is_hub else dials(ports[0]))} for port in ports],
                              jetstream="domain: D, replica_reads: true")
        other = other or start_other()
        wait_for(lambda: sum(one.json("/leafz")["leafnodes"] for one in cluster.members) == (1 if is_hub else 3),
                 "all links")
        prepare(cluster)
        clients = [RoamingClient([other]) for _ in range(4)]
        cluster.clients += clients
        clients[0].request("$JS.D.API.DIRECT.GET.S", {"seq": 1})
        publishers = [Publisher(clients[0], "S.far"), Publisher(clients[1], "S.other", equal=True),
                      Publisher(cluster.client(cluster.members[1]), "S.near")]
        with traffic(cluster, publishers, Reader(clients[2], "C", "$JS.D.API."),
                     Getter(clients[3], "$JS.D.API.")) as go_on:
            for _ in range(6):
                cluster.step_down("S")
                go_on()


def test_a_waiting_pull_outlives_a_killed_leader(three):
    prepare(three)
    client = three.client(three.followers("S")[0])
    inbox = client.subscribe("pulled")
    request = {"batch": 2, "expires": HOUR_NS, "idle_heartbeat": SECOND_NS // 5}
    client.publish("$JS.API.CONSUMER.MSG.NEXT.S.C", request, reply="pulled")
    assert client.next(inbox).body == b"first"
    three.kill_leader("S")
    client.flush()
    client.queues[inbox].clear()
    assert client.next(inbox).status == "100 Idle Heartbeat"
    client.put("S.a", "second")
    client.put("S.a", "third")
    assert client.next(inbox, lambda one: one.status != "100 Idle Heartbeat").body == b"second"
    assert client.consumer("S", "C")["num_pending"] == 1


@pytest.mark.parametrize("subscription", ["pulled.last", "pulled.*"])
def test_a_fetch_that_a_killed_leader_never_read_is_ended_once(three, subscription):
    """Also where one subscription has a new reply subject for each request."""
    prepare(three)
    leader, followers = three.leader("S"), three.followers("S")
    client = three.client(followers[0])
    inbox = client.subscribe(subscription)
    pull, request = "$JS.API.CONSUMER.MSG.NEXT.S.C", {"batch": 1, "expires": HOUR_NS}
    wait_for(lambda: sum(pull in route.get("subscriptions_list", [])
                         for route in followers[0].json("/routez?subs=1")["routes"]) == 2, "both others subscribe")
    client.publish(pull, request, reply=subscription.replace("*", "first"))
    assert client.next(inbox).body == b"first"
    leader.signal(signal.SIGSTOP)
    client.publish(pull, {**request, "batch": 7}, reply="pulled.last")
    client.flush()
    leader.kill()
    status = client.next(inbox)
    assert (status.subject, status.status) == ("pulled.last", "408 Request Timeout")
    assert status.headers["Nats-Pending-Messages"] == "7"
    client.put("S.a", "second")
    assert client.consumer("S", "C")["num_pending"] == 1
    assert not client.queues[inbox]
