"""JetStream through the link between two single servers, of which one may be a nats-server."""
import os
import subprocess
import types

import pytest
from linked_streams import domain, is_answered, origin, visitor

import server_process
from harness import wait_for
from roaming_client import SECOND_NS, error_code
from two_accounts import SingleClient, consumers_made, flood, wait_for_copy

PAIRS = [(None, None), (None, "reference"), ("reference", None), (None, "reference-2.10.27"),
         ("reference-2.10.27", None)]


def command_of(request, release):
    if release is None:
        return None
    return request.getfixturevalue("reference_command") and [
        server_process.pinned_program(release, "nats-server") or pytest.skip(f"{release} is not built")]


def start(nodes, hub_command=None, edge_command=None, user="link", hub_top=None, edge_top=None):
    hub = nodes.hub(command=hub_command, top=hub_top or domain("hub"), leafnodes="no_advertise: true")
    relay = nodes.relay(hub.leaf_port)
    edge = nodes.leaf(relay, name="edge", command=edge_command, top=edge_top or domain("edge"), user=user,
                      more="account: APP", leafnodes="reconnect: 100ms")
    return types.SimpleNamespace(hub=hub, edge=edge, relay=relay, ways=((hub, edge), (edge, hub)))


@pytest.fixture(params=PAIRS, ids=lambda pair: "-above-".join(one or "own" for one in pair))
def pair(request, nodes):
    linked = start(nodes, *(command_of(request, release) for release in request.param))
    linked.has_old = "reference-2.10.27" in request.param
    return linked


def test_clients_use_the_streams_of_the_other_domain(pair):
    for here, there in pair.ways:
        client, name = visitor(here, there.name), there.name.upper()
        client.add_stream(name, allow_direct=True)
        assert name not in (SingleClient(here).api("STREAM.NAMES")["streams"] or [])
        sent = client.fill(name, 3)
        assert client.request(f"{client.prefix}DIRECT.GET.{name}", {"seq": 2}).body == sent[2]

        client.add_consumer(name, "pull")
        pulled = client.pull(name, "pull", 3)
        assert [(one.subject, one.body) for one in pulled] == [(name + ".a", body) for body in sent.values()]
        client.ack(*pulled)
        assert client.consumer(name, "pull")["ack_floor"]["stream_seq"] == 3

        sid = client.subscribe(f"to.{name} workers")
        client.add_consumer(name, "group", deliver_subject="to." + name, deliver_group="workers")
        assert [client.next(sid).body for _ in sent] == list(sent.values())

        last = flood(SingleClient(there), name + ".b", 300, 10_000)
        sid = client.subscribe("all." + name)
        client.add_consumer(name, "push", deliver_subject="all." + name, ack_policy="none", ack_wait=None,
                            flow_control=True, idle_heartbeat=SECOND_NS)
        sequences, flows = [], 0
        while len(sequences) < last:
            message = client.next(sid)
            if not message.status:
                sequences.append(message.sequence)
            elif message.reply:
                client.publish(message.reply)
                flows += 1
        assert sequences == list(range(1, last + 1))
        assert flows > 0


def test_mirrors_and_sources_copy_in_both_directions(pair):
    for here, there in pair.ways:
        near, far, name = SingleClient(here), SingleClient(there), there.name.upper()
        far.add_stream(name, storage="memory")
        far.add_stream(name + "Q", retention="workqueue")
        last, queued = flood(far, name + ".a", 300, 10_000), far.fill(name + "Q", 3)
        visitor(here, there.name)
        made = consumers_made(far)
        near.add_stream("M", mirror=origin(there.name, name))
        near.add_stream("T", sources=[origin(there.name, name + "Q", filter_subject=name + "Q.*")])
        near.wait_for_count("M", last)
        copy = near.api("STREAM.MSG.GET.M", seq=last)["message"]
        assert copy == far.api(f"STREAM.MSG.GET.{name}", seq=last)["message"]
        wait_for_copy(near, "T", queued)
        if not pair.has_old:  # which refuses the first request, and acknowledges nothing
            assert made() == [name, name + "Q"], "it had to ask anew"
    for one in () if pair.has_old else (pair.hub, pair.edge):
        SingleClient(one).wait_for_count(one.name.upper() + "Q", 0)


def test_the_nats_command_uses_buckets_of_the_other_domain(nodes, nats_cli, tmp_path):
    pair = start(nodes)
    visitor(pair.edge, "hub")

    def nats(*words):
        return subprocess.run([*nats_cli, "--no-context", "-s", f"nats://app:app@127.0.0.1:{pair.edge.port}", *words],
                              check=True, stdout=subprocess.PIPE, text=True, timeout=60,
                              env={"HOME": str(tmp_path)}).stdout

    remote = ("--js-domain", "hub")
    nats(*remote, "kv", "add", "B")
    nats(*remote, "kv", "put", "B", "k", "one")
    assert nats(*remote, "kv", "get", "B", "k", "--raw") == "one"
    nats("kv", "add", "COPY", "--mirror", "B", "--mirror-domain", "hub")
    nats("kv", "put", "COPY", "k", "two")
    wait_for(lambda: SingleClient(pair.edge).info("KV_COPY")["state"]["last_seq"] == 2, "the mirror follows")
    assert nats("kv", "get", "COPY", "k", "--raw") == "two"

    (tmp_path / "in").write_bytes(os.urandom(3_000_000))
    nats(*remote, "object", "add", "O")
    nats(*remote, "object", "put", "O", tmp_path / "in", "--name", "file", "--no-progress")
    nats(*remote, "object", "get", "O", "file", "-O", tmp_path / "out", "--no-progress")
    assert (tmp_path / "out").read_bytes() == (tmp_path / "in").read_bytes()


def test_mirrors_resume_after_a_cut_and_after_a_kill_of_either_side(nodes, own):
    pair = start(nodes)
    clients, sent = {one: SingleClient(one) for one in (pair.hub, pair.edge)}, {}
    for here, there in pair.ways:
        clients[there].add_stream(there.name)
        clients[here].add_stream("M", mirror=origin(there.name, there.name))
        sent[there] = clients[there].fill(there.name, 1)
        wait_for_copy(clients[here], "M", sent[there])
    for end, begin in ((pair.relay.cut, pair.relay.heal), (pair.hub.kill, pair.hub.start),
                       (pair.edge.kill, pair.edge.start)):
        end()
        for one, client in clients.items():
            if one.alive():
                sent[one] |= client.fill(one.name, 5)
        begin()
        for here, there in pair.ways:
            sent[there] |= clients[there].fill(there.name, 1)
            wait_for_copy(clients[here], "M", sent[there])
            assert "error" not in clients[here].info("M")["mirror"]
            if begin == pair.relay.heal:
                assert clients[there].api("INFO")["consumers"] == 1, "the one from before the cut is deleted"


def test_many_mirrors_do_not_overflow_their_link(nodes, own):
    pair = start(nodes, hub_top=domain("hub") + "max_pending: 4MB\n")
    hub, edge = SingleClient(pair.hub), SingleClient(pair.edge)
    hub.add_stream("S", storage="memory")
    last = flood(hub, "S.a", 100, 20_000)
    pair.relay.cut()
    for number in range(20):
        edge.add_stream(f"M{number}", storage="memory", mirror=origin("hub", "S"))
    pair.relay.heal()
    for number in range(20):
        edge.wait_for_count(f"M{number}", last)
    assert "Slow Consumer" not in pair.hub.log()


def test_a_link_does_only_what_its_user_may(nodes, own):
    narrow = """{user: narrow, password: p, permissions: {publish: {
        allow: ["$JS.hub.API.>"], deny: ["$JS.API.STREAM.DELETE.>", "$JS.hub.API.STREAM.PURGE.>"]}}}"""
    pair = start(nodes, user="narrow", hub_top=domain("hub", narrow))
    hub, edge = SingleClient(pair.hub), visitor(pair.edge, "hub")
    hub.add_stream("S")
    sent = hub.fill("S", 1)
    assert not is_answered(edge, "S.a")
    assert not is_answered(edge, "$JS.hub.API.STREAM.PURGE.S")
    edge.publish("$JS.hub.API.STREAM.DELETE.S", reply="nowhere")
    # Neither a response nor a delivery is stored.
    edge.publish("$JS.hub.API.INFO", reply="S.b")
    assert "error" in edge.try_api("CONSUMER.CREATE.S.c", stream_name="S",
                                   config={"name": "c", "deliver_subject": "$JS.API.STREAM.PURGE.S"})
    assert edge.messages("S") == sent


def test_equal_domains_stay_apart_also_with_a_shared_system_account(nodes, own):
    hub = nodes.hub(top=domain("same"))
    url = f"nats-leaf://%s:p@127.0.0.1:{hub.leaf_port}"
    edge = nodes.node("edge", top=domain("same"), remotes=[f'{{url: "{url % "link"}", account: APP}}',
                                                           f'{{url: "{url % "syslink"}", account: SYS}}'])
    for one in (hub, edge):
        one.wait_for_log("JetStream not extended: both sides have the domain")
    near, far = visitor(edge, "same"), visitor(hub, "same")
    far.add_stream("FAR")
    near.add_stream("NEAR")
    near.put("FAR.a")
    far.put("NEAR.a")
    assert (near.api("STREAM.NAMES")["streams"], far.api("STREAM.NAMES")["streams"]) == (["NEAR"], ["FAR"])


@pytest.mark.parametrize("name", ["hub", ""])
def test_default_js_domain_lends_a_leaf_the_jetstream_of_its_hub(nodes, name):
    default = f'default_js_domain: {{APP: "{name}"}}\n'
    pair = start(nodes, hub_top=domain("hub") if name else domain('""') + default,
                 edge_top="accounts { APP { users: [{user: app, password: app}] } }\n" + default)
    client = SingleClient(pair.edge)
    client.add_stream("KV_B", subjects=["$KV.B.>"], allow_direct=True)
    assert client.put("$KV.B.k", "v") == 1
    assert client.request("$JS.API.DIRECT.GET.KV_B.$KV.B.k").body == b"v"
    client.add_consumer("KV_B", "c")
    assert client.pull("KV_B", "c", 1)[0].body == b"v"
    assert SingleClient(pair.hub).count("KV_B") == 1
    assert error_code(client.try_api("STREAM.INFO.other")) == 10059


@pytest.mark.parametrize("lender", ["hub", "edge"])
@pytest.mark.parametrize("own, lent", [("own", "lent"), ("same", "same"), ("", ""), ("own", ""), ("", "lent")])
def test_default_js_domain_on_a_server_with_jetstream_for_others(nodes, lender, own, lent):
    default = f'default_js_domain: {{APP: "{lent}"}}\n'
    borrows = domain(f'"{own}"').replace("APP { jetstream: enabled", "OTHER {jetstream: enabled}\nAPP {") + default
    lends = domain(f'"{lent}"') + ("" if lent else default)
    pair = start(nodes, **{f"{side}_top": lends if side == lender else borrows for side in ("hub", "edge")})
    home, away = map(SingleClient, pair.ways[lender == "edge"])
    away.add_stream("KV_B", subjects=["$KV.B.>"], allow_direct=True)
    assert away.put("$KV.B.k", "v") == 1
    assert away.request("$JS.API.DIRECT.GET.KV_B.$KV.B.k").body == b"v"
    away.add_consumer("KV_B", "c")
    assert away.pull("KV_B", "c", 1)[0].body == b"v"
    assert home.count("KV_B") == 1
    assert not [one for queue in away.queues.values() for one in queue if b"not enabled" in one.body]


def test_a_dead_letter_above_max_payload_stays_off_links_and_frees_its_key(nodes):
    pair = start(nodes, **{f"{side}_top": domain(side) + "max_payload: 4000\n" for side in ("hub", "edge")})
    edge = SingleClient(pair.edge)
    visitor(pair.edge, "hub").add_stream("DEAD", subjects=["$DLQ.>"])
    edge.add_stream("S", retention="workqueue")
    edge.add_consumer("S", "c", metadata={"martlet.order_by": "subject", "martlet.dead_letter": "term"})
    for body in "x" * 4000, "next":
        edge.once("S.a", body)
        edge.request(edge.pull("S", "c", 1)[0].reply, "+TERM")
    edge.wait_for_count("S", 1)
    assert SingleClient(pair.hub).messages("DEAD") == {1: b"next"}
