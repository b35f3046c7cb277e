"""Messages with Nats-Trace-Dest, across shards, routes and streams."""
import base64
import collections

import pytest

from harness import Server, wait_for
from observed import log_in, start_cluster
from replicated import accounts
from roaming_client import RoamingClient

USERS = ('{user: mute, password: mute, permissions: {publish: {deny: ["secret", "$JS.>"]}}}, '
         '{user: deaf, password: deaf, permissions: {subscribe: {deny: "a.secret"}}}')


@pytest.fixture(scope="module")
def cluster(server_command):
    started = start_cluster([*server_command, "--shards", "2"], top=accounts(users=USERS))
    yield started
    started.stop()


@pytest.fixture
def server(server_command, backend):
    with Server([*server_command, "--io_backend", backend, "--shards", "3"],
                config='jetstream { store_dir: "{dir}" }\n' + accounts(users=USERS)) as started:
        yield started


def trace(client, subject, events=1, only=True, headers=None):
    """The events by server."""
    queue = f"{client.inbox}.{next(client.numbers)}"
    client.publish(subject, b"body", {"Nats-Trace-Dest": queue, "Nats-Trace-Only": only, **(headers or {})})
    return {event["server"]["name"]: event for event in (client.next(queue).json() for _ in range(events))}


def steps(events, kind):
    return [step for event in events.values() for step in event["events"] if step["type"] == kind]


def received(client):
    client.send(b"PING\r\n")
    return client.until(b"PONG\r\n")


def wait_for_interest(client, subject, routes):
    def has_all():
        queue = f"{client.inbox}.{next(client.numbers)}"
        client.publish(subject, b"", {"Nats-Trace-Dest": queue, "Nats-Trace-Only": "true"})
        origin = client.next(queue, lambda message: message.json()["events"][0]["kind"] == 0)
        return origin.json().get("hops", 0) == routes
    wait_for(has_all, "the interest of the other servers")


@pytest.mark.parametrize("only", [True, False])
def test_the_subscribers_of_all_shards_are_named(server, only):
    plain = [log_in(server, subscribe=["a.*"], name=f"plain{number}") for number in range(3)]
    members = {f"member{number}": log_in(server, subscribe=["a.> work"], name=f"member{number}") for number in range(3)}
    deaf = log_in(server, "deaf", subscribe=["a.*"], name="deaf")
    events = trace(RoamingClient([server]), "a.secret", only=only)
    (event,) = events.values()
    assert event["request"]["header"]["Nats-Trace-Only"] == [str(only)]
    assert [(step["acc"], step["subj"], step["kind"]) for step in steps(events, "in")] == [("APP", "a.secret", 0)]
    egress = {step["name"]: step for step in steps(events, "eg")}
    assert egress.pop("deaf")["error"] == "Not delivered because subscription denies this subject"
    assert [egress.pop(f"plain{number}")["sub"] for number in range(3)] == ["a.*"] * 3
    ((chosen, step),) = egress.items()
    assert (step["queue"], step["cid"]) == ("work", members[chosen].info["client_id"])
    assert [b"body" in received(one) for one in plain] == [not only] * 3 and b"body" not in received(deaf)
    assert [name for name, one in members.items() if b"body" in received(one)] == ([] if only else [chosen])


def test_traced_messages_keep_their_order_and_reach_one_member_each(server):
    plain = [log_in(server, subscribe=["a"]) for _ in range(3)]
    members = [log_in(server, subscribe=["a work"]) for _ in range(3)]
    members[0].send(b"UNSUB 1 5\r\n")
    members[0].ping()
    publisher = log_in(server)
    heads = (b"NATS/1.0\r\nNats-Trace-Dest: t\r\n\r\n", b"NATS/1.0\r\nNats-Other-Head: t\r\n\r\n")
    publisher.send(b"".join(b"HPUB a 32 38\r\n%s<%04d>\r\n" % (heads[number % 3 > 0], number) for number in range(900)))
    publisher.ping()

    def numbers(client):
        return [int(part[:4]) for part in received(client).split(b"<")[1:]]
    assert [numbers(one) for one in plain] == [list(range(900))] * 3
    shares = [numbers(one) for one in members]
    assert sorted(number for share in shares for number in share) == list(range(900))
    assert all(share == sorted(share) for share in shares) and len(shares[0]) == 5


def test_permissions_cover_the_subject_and_the_destination(server):
    listener = log_in(server, subscribe=["a", "secret"])
    mute = RoamingClient([server], "mute")
    assert steps(trace(mute, "secret", only=False), "in")[0]["error"] == 'Permissions Violation for Publish to "secret"'
    RoamingClient([server]).add_stream("S", 1)
    for destination in ("secret", "$JS.API.STREAM.DELETE.S"):
        mute.publish("a", b"body", {"Nats-Trace-Dest": destination})
        mute.flush()
        assert f'Publish to "{destination}"' in mute.errors[-1]
    assert received(listener) == b"PONG\r\n"


@pytest.mark.parametrize("destination", ["t.*", "a b", "$JS.API.STREAM.DELETE.S", "t." * 300 + "t"])
def test_a_bad_destination_gets_no_trace_and_the_message_is_delivered(server, destination):
    app = RoamingClient([server])
    app.add_stream("S", 1)
    everything = app.subscribe(">")
    app.publish("a", b"body", {"Nats-Trace-Dest": destination})
    assert app.next(everything).body == b"body"
    trace(app, "b")
    assert len(app.queues[everything]) <= 1 and app.count("S") == 0


def test_a_stream_says_what_it_would_do(server):
    app = RoamingClient([server])
    app.add_stream("S", 1, subjects=["s.*"], subject_transform={"src": "s.*", "dest": "t.{{wildcard(1)}}"})
    app.add_stream("I", 1, retention="interest")

    def outcome(subject, **options):
        (step,) = steps(trace(app, subject, **options), "js")
        return {key: value for key, value in step.items() if key not in ("type", "ts")}
    assert outcome("s.a") == {"stream": "S", "subject": "t.a"} and app.count("S") == 0
    assert outcome("I.a") == {"stream": "I", "subject": "I.a", "nointerest": True}
    assert outcome("s.a", headers={"Nats-Expected-Last-Sequence": 7})["error"] == "wrong last sequence: 0"
    assert "error" not in outcome("s.a", only=False, headers={"Nats-Msg-Id": "x"})
    assert outcome("s.a", only=False, headers={"Nats-Msg-Id": "x"})["error"] == "msgid is duplicate"
    assert app.count("S") == 1
    assert b"Nats-Trace-Dest: trace disabled" in base64.b64decode(app.api("STREAM.MSG.GET.S", seq=1)["message"]["hdrs"])


@pytest.mark.parametrize("only", [True, False])
def test_each_server_on_the_way_sends_its_event(cluster, only):
    subject = f"across.{only}"
    readers = [log_in(one, subscribe=[subject], name=f"on-{one}") for one in cluster.members[1:]]
    app = cluster.client(cluster.members[0])
    wait_for_interest(app, subject, 2)
    events = trace(app, subject, 3, only)
    hops = {step["name"]: step["hop"] for step in events["n1"]["events"][1:]}
    assert sorted(hops.values()) == ["1", "2"] and events["n1"]["hops"] == 2
    for name in ("n2", "n3"):
        ingress, egress = events[name]["events"]
        assert (ingress["kind"], ingress["name"], egress["name"]) == (1, "n1", "on-" + name)
        assert events[name]["request"]["header"]["Nats-Trace-Hop"] == [hops[name]]
    assert [received(one).count(b"body") for one in readers] == [0 if only else 1] * 2


def test_a_group_across_servers_gets_each_message_once(cluster):
    members = {one.name: log_in(one, subscribe=["jobs work"], name=one.name) for one in cluster.members[1:]}
    app = cluster.client(cluster.members[0])
    wait_for_interest(app, "jobs", 1)
    told = collections.Counter(step["name"] for _ in range(40)
                               for step in steps(trace(app, "jobs", 2, False), "eg") if step["kind"] == 0)
    assert told.total() == 40 and told == collections.Counter({
        name: received(one).count(b"body") for name, one in members.items()})


def test_a_replicated_stream_is_traced_once_from_any_member(cluster):
    cluster.app.add_stream("S")
    cluster.app.add_consumer("S", "c")
    app = cluster.client(cluster.followers("S")[0])
    wait_for_interest(app, "S.a", 1)
    events = trace(app, "S.a", 2, False)
    assert [step["stream"] for step in steps(events, "js")] == ["S"]
    (delivered,) = app.pull("S", "c", 1)
    assert delivered.headers["Nats-Trace-Dest"] == "trace disabled"
