"""Mirrors and sources with `external`. Those that take `one` pass with nats-server too."""
import base64

import pytest

from harness import wait_for
from roaming_client import error_code
from two_accounts import EXTERNAL, JETSTREAM, SingleClient, accounts, consumers_made, flood, wait_for_copy

ORIGIN = {"name": "S", "external": EXTERNAL}


@pytest.fixture
def one(server):
    return server(config=JETSTREAM + accounts())


def clients(server):
    return SingleClient(server), SingleClient(server, "other")


def test_a_mirror_has_the_sequences_and_times_of_its_origin_also_after_a_kill(one):
    app, other = clients(one)
    app.add_stream("S")
    sent = app.fill("S", 5)
    for sequence in (1, 3):
        app.api("STREAM.MSG.DELETE.S", seq=sequence)
        del sent[sequence]
    other.add_stream("S", mirror=ORIGIN)
    wait_for_copy(other, "S", sent)
    assert other.api("STREAM.MSG.GET.S", seq=4)["message"] == app.api("STREAM.MSG.GET.S", seq=4)["message"]
    state = other.info("S")["mirror"]
    assert (state["external"], state["lag"], "error" in state) == (EXTERNAL, 0, False)
    assert state["active"] > 0
    assert app.api("CONSUMER.NAMES.S")["consumers"] == []
    assert app.info("S")["state"]["consumer_count"] == 0
    one.kill()
    one.start()
    wait_for_copy(other, "S", sent | app.fill("S", 2))


def test_sources_filter_rename_and_name_their_origin(one):
    app, other = clients(one)
    app.add_stream("S")
    other.add_stream("S")
    for subject in ("S.a", "S.b", "S.c", "S.a"):
        app.put(subject, subject)
    other.put("S.a", "own")
    transforms = [{"src": "S.a", "dest": "x.a"}, {"src": "S.b", "dest": "x.b"}]
    other.add_stream("T", sources=[{**ORIGIN, "subject_transforms": transforms, "opt_start_seq": 2},
                                   {**ORIGIN, "filter_subject": "S.c"}, {"name": "S"}])
    other.wait_for_count("T", 4)
    found = {}
    for sequence in range(1, 5):
        message = other.api("STREAM.MSG.GET.T", seq=sequence)["message"]
        source = base64.b64decode(message["hdrs"]).decode().split("Nats-Stream-Source: ")[1].split("\r\n")[0]
        found[message["subject"]] = source.split(" ")[:5]
    key, filters = "S:5oDXC6kN", ["S.a\fS.b", "x.a\fx.b"]  # the hash is that of the API prefix
    assert found == {"x.b": [key, "2", *filters, "S.b"], "S.c": [key, "3", "S.c", ">", "S.c"],
                     "x.a": [key, "4", *filters, "S.a"], "S.a": ["S", "1", ">", ">", "S.a"]}


def test_a_source_begins_anew_with_a_recreated_origin(one):
    app, other = clients(one)
    app.add_stream("S")
    before = app.fill("S", 3)
    other.add_stream("T", sources=[ORIGIN])
    wait_for_copy(other, "T", before)
    app.api("STREAM.DELETE.S")
    app.add_stream("S")
    wait_for_copy(other, "T", before | {3 + sequence: body for sequence, body in app.fill("S", 2).items()})


def test_flow_control_lets_much_data_through(one):
    app, other = clients(one)
    app.add_stream("S", storage="memory")
    last = flood(app, "S.a", 1200, 10_000)
    made = consumers_made(app)
    other.add_stream("M", mirror=ORIGIN)
    other.wait_for_count("M", last)
    assert other.info("M")["state"]["bytes"] > 11_000_000
    assert made() == ["S"], "it had to ask anew"


def test_one_stream_has_sources_in_two_accounts_that_export_the_same_subjects(server):
    exports = """jetstream: enabled, exports: [{service: "$JS.API.CONSUMER.>", response_type: stream}
                 {service: "$JS.FC.>"}, {stream: "copies.>"}]"""
    imports = "".join(f"""{{service: {{account: {name}, subject: "$JS.API.CONSUMER.>"}}, to: "{name}.CONSUMER.>"}}
                          {{service: {{account: {name}, subject: "$JS.FC.>"}}}}
                          {{stream: {{account: {name}, subject: "copies.{name}.>"}}}}\n""" for name in "ab")
    one = server(config=JETSTREAM + f"""accounts {{
        a {{ users: [{{user: a, password: a}}], {exports} }}
        b {{ users: [{{user: b, password: b}}], {exports} }}
        other {{ users: [{{user: other, password: other}}], jetstream: enabled, imports: [{imports}] }} }}""")
    for name in "ab":
        client = SingleClient(one, name)
        client.add_stream("S", storage="memory")
        flood(client, "S." + name, 400, 10_000)
    other = SingleClient(one, "other")
    other.add_stream("T", sources=[{"name": "S", "external": {"api": x, "deliver": "copies." + x}} for x in "ab"])
    other.wait_for_count("T", 800)
    assert other.api("STREAM.INFO.T", subjects_filter=">")["state"]["subjects"] == {"S.a": 400, "S.b": 400}
    assert "flow control" not in one.log()


def test_a_work_queue_keeps_its_messages_until_they_are_copied(one):
    app, other = clients(one)
    app.add_stream("S", retention="workqueue")
    sent = app.fill("S", 3)
    other.add_stream("T", sources=[ORIGIN])
    wait_for_copy(other, "T", sent)
    one.end()
    one.start()
    wait_for_copy(other, "T", sent | app.fill("S", 2))
    app.wait_for_count("S", 0)
    other.api("STREAM.DELETE.T")
    wait_for(lambda: app.info("S")["state"]["consumer_count"] == 0, "the consumer is deleted")


def test_a_missing_origin_is_shown_and_awaited(one):
    app, other = clients(one)
    other.add_stream("M", mirror=ORIGIN)
    wait_for(lambda: error_code(other.info("M")["mirror"]) == 10059, lambda: other.info("M"))
    app.add_stream("S")
    wait_for_copy(other, "M", app.fill("S", 1))


def test_invalid_prefixes_are_refused(one):
    other = SingleClient(one, "other")
    for api, deliver, code in (("$JS.API", "", 10021), ("a.*", "", 10052), ("a", "b.>", 10024)):
        origin = {"name": "S", "external": {"api": api, "deliver": deliver}}
        assert error_code(other.try_add_stream("M", mirror=origin)) == code
        assert error_code(other.try_add_stream("M", sources=[origin])) == code


def test_a_missing_import_of_flow_control_is_named_and_a_reload_cures_it(server):
    one = server(config=JETSTREAM + accounts(flow=""))
    app, other = clients(one)
    app.add_stream("S", storage="memory")
    last = flood(app, "S.a", 600, 10_000)
    other.add_stream("M", mirror=ORIGIN, storage="memory")
    wait_for(lambda: "import the service $JS.FC.>" in one.log(), one.log)
    stalled_at = other.count("M")
    wait_for(lambda: other.count("M") > stalled_at, "a new consumer delivers")
    error = other.info("M")["mirror"]["error"]
    assert error["err_code"] == 10228 and "$JS.FC.>" in error["description"]
    one.reload(JETSTREAM + accounts())
    other.wait_for_count("M", last)
    wait_for(lambda: "error" not in other.info("M")["mirror"], lambda: other.info("M"))


def test_a_missing_import_of_the_deliver_prefix_is_shown_until_a_reload_cures_it(server):
    one = server(config=JETSTREAM + accounts().replace('APP, subject: "copies.>"', 'APP, subject: "copies.else"'))
    app, other = clients(one)
    app.add_stream("S")
    sent = app.fill("S", 1)
    other.add_stream("M", mirror=ORIGIN)
    wait_for(lambda: "nothing arrives" in one.log(), one.log)
    assert other.info("M")["mirror"]["error"]["description"] == "nothing arrives on copies.M.*"
    one.reload(JETSTREAM + accounts())
    wait_for_copy(other, "M", sent)
    assert "error" not in other.info("M")["mirror"]
