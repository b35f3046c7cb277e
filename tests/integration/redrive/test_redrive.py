"""`martlet stream redrive`. Most copies are published by the test, as anybody with access to `$DLQ.>` could."""
import base64
import contextlib
import signal
import subprocess

import pytest

from harness import PATIENCE_SECONDS, expect_delivery, wait_for
from leaf_nodes import Nodes
from region_streams import Visitor, start
from replicated import Cluster, accounts
from roaming_client import HOUR_NS, RoamingClient
from superclusters import Stage
from tcp_relay import Relay

USERS = """{user: keeper, password: keeper, permissions: {publish: {deny: '$JS.API.STREAM.MSG.DELETE.>'}}}
           {user: clerk, password: clerk, permissions: {publish: {deny: 'S.secret.*'}}}"""


def command(martlet, servers, *words, user="app", flags=("--unverified",)):
    urls = ",".join(f"127.0.0.1:{one.port}" for one in servers)
    return [*martlet, "stream", "redrive", "-s", urls, "--user", user, "--password", user, *flags, *words]


def copy_of(subject, stream="S", **headers):
    """The subject and the headers of a dead letter."""
    return f"$DLQ.{stream}.work.{subject}", {
        **headers, "Nats-Stream": stream, "Nats-Subject": subject, "Nats-Sequence": 1, "Martlet-Consumer": "work",
        "Martlet-Deliveries": 3, "Martlet-Reason": "max_deliver"}


def bury(client, subject, body="", stream="S", **headers):
    own_subject, headers = copy_of(subject, stream, **headers)
    client.put(own_subject, body, headers)


def terminate(client, body):
    """Lets the server make the copy."""
    client.add_consumer("S", "work", metadata={"martlet.dead_letter": "term"})
    client.put("S.a", body)
    client.request(client.pull("S", "work", 1)[0].reply, "+TERM")
    client.wait_for_count("S", 0)


def bury_many(client, count):
    subject, headers = copy_of("S.a")
    acks = [client.send(subject, number, headers) for number in range(count)]
    assert [client.answer(ack, PATIENCE_SECONDS).json()["seq"] for ack in acks] == list(range(1, count + 1))


def bodies(client, stream="S"):
    state = client.api("STREAM.INFO." + stream)["state"]
    return [client.api("STREAM.MSG.GET." + stream, seq=one)["message"].get("data", "")
            for one in range(1, state["last_seq"] + 1)]


def encoded(*texts):
    return [base64.b64encode(str(text).encode()).decode() for text in texts]


def count(client, stream):
    return client.api("STREAM.INFO." + stream)["state"]["messages"]


@pytest.fixture
def single(server):
    return server(config='jetstream { store_dir: "{dir}/js", domain: hub }\n' + accounts(users=USERS))


@pytest.fixture
def app(single):
    with contextlib.closing(RoamingClient([single])) as client:
        client.add_stream("S", 1, allow_rollup_hdrs=True)
        client.add_stream("DEAD", 1, subjects=["$DLQ.>"], allow_direct=True)
        yield client


@pytest.fixture
def redrive(martlet, single):
    """Returns the exit status, the lines of the output, and standard error."""
    def run(*words, **how):
        done = subprocess.run(command(martlet, [single], *words, **how), capture_output=True, text=True,
                              timeout=4 * PATIENCE_SECONDS, check=False)
        return done.returncode, done.stdout.splitlines(), done.stderr
    return run


def test_a_dry_run_says_what_the_run_then_does(app, redrive):
    bury(app, "S.a", "one", Kind="test")
    app.put("$DLQ.note", "no dead letter")
    bury(app, "S.b", "two")
    assert redrive("DEAD", "--dry-run")[:2] == (2, [
        "#1 goes to S on S.a (work, max_deliver)", "#2 stays: not a dead letter",
        "#3 goes to S on S.b (work, max_deliver)", "Would send 2 to S", "Would skip 1 (#2): not a dead letter",
        "Dry run: 2 to send, 1 to skip"])
    assert (count(app, "S"), count(app, "DEAD")) == (0, 3)
    assert redrive("DEAD", "--js-domain", "hub")[:2] == (
        2, ["Sent 2 to S", "Skipped 1 (#2): not a dead letter", "2 sent, 2 deleted, 1 skipped"])
    assert (bodies(app), count(app, "DEAD")) == (encoded("one", "two"), 1)
    lines = base64.b64decode(app.api("STREAM.MSG.GET.S", seq=1)["message"]["hdrs"]).decode().split("\r\n")
    assert [line.split(":")[0] for line in lines] == ["NATS/1.0", "Kind", "Nats-Msg-Id", "", ""]


def test_a_filter_picks_copies_from_a_work_queue(app, redrive):
    app.api("STREAM.DELETE.DEAD")
    app.add_stream("DEAD", 1, subjects=["$DLQ.>"], retention="workqueue")
    app.add_consumer("DEAD", "inspector")
    for number in range(30):
        bury(app, "S.b" if number % 7 else "S.a", number)
    assert redrive("DEAD", "--filter", "$DLQ.*.*.S.a")[0] == 0
    assert (bodies(app), count(app, "DEAD")) == (encoded(0, 7, 14, 21, 28), 25)
    status, _, error = redrive("DEAD", "--filter", "S.b")
    assert status == 1 and "the filter matches none of its subjects" in error


def test_planted_copies_reach_only_streams_that_listen(app, redrive):
    app.put("S.kept", "kept")
    app.add_stream("MIRROR", 1, mirror={"name": "S"})
    app.add_stream("T", 1, subject_transform={"src": "T.>", "dest": "T.new.>"})
    app.add_stream("FULL", 1, retention="workqueue", max_msgs=1)
    app.add_stream("SMALL", 1, max_msg_size=10)
    app.put("FULL.a", "work")
    watched = app.subscribe("service.>")
    bury(app, "$JS.API.STREAM.PURGE.S")
    bury(app, "service.pay")
    bury(app, "service.pay", stream="GONE")
    bury(app, "S.a", stream="MIRROR")
    bury(app, "T.old.a", stream="T")
    bury(app, "FULL.a", stream="FULL")
    bury(app, "SMALL.a", stream="SMALL")
    app.put("$DLQ.S.work.S.mine", "", copy_of("S.theirs")[1])
    app.update("DEAD", allow_rollup_hdrs=True)
    app.put("$DLQ.S.work.S.kept", "new", copy_of("S.kept", **{"Nats-Rollup": "sub"})[1])
    assert redrive("DEAD")[:2] == (2, [
        "Sent 1 to S",
        "Skipped 1 (#6): stream FULL is full",
        "Skipped 1 (#3): stream GONE does not exist",
        "Skipped 1 (#4): stream MIRROR is a mirror; --via-source sends to the stream that it copies",
        "Skipped 1 (#2): stream S does not listen on the subject",
        "Skipped 1 (#7): stream SMALL has a max_msg_size below that of the message with its new id",
        "Skipped 1 (#5): stream T has a transform that cannot be undone for the subject",
        "Skipped 1 (#8): the headers disagree with the $DLQ subject",
        "Skipped 1 (#1): the subject is reserved",
        "1 sent, 1 deleted, 8 skipped"])
    app.publish("service.end")
    assert (app.next(watched).subject, bodies(app)) == ("service.end", encoded("kept", "new"))


@pytest.mark.parametrize("config, published, stored", [
    ({"subjects": ["in.*.*"], "subject_transform": {"src": "in.*.*", "dest": "job.$2.$1"}}, "in.a.b", "job.b.a"),
    ({"sources": [{"name": "OTHER"}, {"name": "S", "filter_subject": "S.a"}], "retention": "workqueue"}, "S.a", "S.a"),
    ({"mirror": {"name": "S"}}, "S.a", "S.a"),
    ({"sources": [{"name": "MIDDLE", "subject_transforms": [{"src": "S.*", "dest": "job.$1"}]}],
      "subject_transform": {"src": ">", "dest": "all.>"}}, "S.a", "all.job.a")])
def test_a_message_returns_the_way_that_it_came(app, redrive, config, published, stored):
    app.add_stream("OTHER", 1)
    app.add_stream("MIDDLE", 1, sources=[{"name": "S"}])
    app.add_stream("Q", 1, **config)
    app.add_consumer("Q", "work", metadata={"martlet.dead_letter": "term"})
    app.put(published, "job")
    app.request(app.pull("Q", "work", 1)[0].reply, "+TERM")
    app.wait_for_count("DEAD", 1)
    status, lines, _ = redrive("DEAD")
    if "subjects" not in config:
        assert (status, count(app, "S")) == (2, 1) and "--via-source" in lines[0]
        assert redrive("DEAD", "--via-source", "--dry-run")[1][0].startswith("#1 goes to S on S.a")
        status, lines, _ = redrive("DEAD", "--via-source")
    assert (status, lines[-1]) == (0, "1 sent, 1 deleted, 0 skipped")
    again, = app.pull("Q", "work", 1)
    assert (again.sequence, again.subject, again.body) == (2, stored, b"job")


def test_a_copy_stays_unless_one_source_leads_to_its_origin(app, redrive):
    app.add_stream("T", 1)
    app.add_stream("BOTH", 1, sources=[{"name": name, "subject_transforms": [{"src": name + ".*", "dest": "job.$1"}]}
                                       for name in "ST"])
    app.add_stream("NARROW", 1, sources=[{"name": "S", "filter_subject": "S.b"}])
    app.add_stream("ORPHAN", 1, sources=[{"name": "GONE"}])
    app.add_stream("REMOTE", 1, sources=[{"name": "S", "external": {"api": "$JS.far.API"}}])
    reasons = {"BOTH": "several of its sources fit", "NARROW": "none of its sources fits",
               "ORPHAN": "stream GONE does not exist", "REMOTE": "has an external source"}
    for name in reasons:
        bury(app, "job.a" if name == "BOTH" else "S.a", stream=name)
    status, lines, _ = redrive("DEAD", "--via-source")
    assert all(reason in line for reason, line in zip(reasons.values(), lines[:-1], strict=True)), lines
    assert (status, count(app, "S"), count(app, "DEAD")) == (2, 0, 4)


def test_nothing_is_sent_if_deletes_are_denied(app, redrive):
    bury(app, "S.a")
    status, _, error = redrive("DEAD", user="keeper")
    assert status == 1 and "may not publish to $JS.API.STREAM.MSG.DELETE.DEAD" in error
    app.update("DEAD", deny_delete=True)
    status, _, error = redrive("DEAD")
    assert status == 1 and "it denies deletes" in error
    assert count(app, "S") == 0


def test_forbidden_subjects_do_not_hold_up_others(app, redrive):
    for subject in ("S.secret.1", "S.secret.2", "S.a"):
        bury(app, subject, subject)
    status, lines, _ = redrive("DEAD", user="clerk")
    assert (status, lines[-1], bodies(app)) == (2, "1 sent, 1 deleted, 2 skipped", encoded("S.a"))
    assert "this user may not publish to S.secret.1" in lines[1]


def test_a_repeated_run_makes_no_duplicate(app, redrive):
    """A run that crashes before its delete leaves this state. The id must also stay the same between releases."""
    bury(app, "S.a", "one")
    stored = app.api("STREAM.MSG.GET.DEAD", seq=1)["message"]
    app.put("S.a", "one", {"Nats-Msg-Id": f"redrive DEAD 1 {stored['time']}"})
    assert redrive("DEAD")[:2] == (
        0, ["Sent 1 to S, which had 1 from an earlier attempt", "1 sent, 1 deleted, 0 skipped"])
    assert (count(app, "S"), count(app, "DEAD")) == (1, 0)


FORGED_INFOS = ['{"dead_letter":true}', '{"acc":"APP","reply":"$JS.DLQ.x.1"}']


def test_only_a_copy_that_a_server_wrote_is_trusted(app, redrive):
    app.api("STREAM.DELETE.S")
    app.add_stream("S", 1, retention="workqueue")
    terminate(app, "real")
    for name in ("Nats-Request-Info", "nats-request-info", " Nats-Request-Info", "Nats-Request-Info "):
        for info in FORGED_INFOS:
            bury(app, "S.a", "forged", **{name: info})
    status, lines, _ = redrive("DEAD", flags=())
    assert (status, lines[-1]) == (2, "1 sent, 1 deleted, 8 skipped") and "--unverified" in lines[1]
    assert app.messages("S") == {2: b"real"}
    assert (redrive("DEAD")[0], count(app, "S")) == (0, 9)


def test_an_import_vouches_for_no_client(martlet, server):
    one = server(config="""jetstream { store_dir: "{dir}/js" }
        accounts {
          APP { jetstream: enabled, users: [{user: app, password: app}], exports: [{service: '$DLQ.>'}]
                imports: [{service: {account: OTHER, subject: help}}] }
          OTHER { users: [{user: other, password: other}], exports: [{service: help}]
                  imports: [{service: {account: APP, subject: '$DLQ.>'}}] } }""")
    app, other = RoamingClient([one]), RoamingClient([one], user="other")
    app.add_stream("S", 1)
    app.add_stream("DEAD", 1, subjects=["$DLQ.>"])
    requests = other.subscribe("help")
    other.flush()
    for info in FORGED_INFOS:
        subject, headers = copy_of("S.a", **{"Nats-Request-Info": info})
        other.put(subject, "as a request", headers)
        app.publish("help", reply=subject)
        other.publish(other.next(requests).reply, "as a response", headers, reply="inbox")
    wait_for(lambda: count(app, "DEAD") == 4, "all forged copies")
    assert subprocess.call(command(martlet, [one], "DEAD", flags=()), timeout=PATIENCE_SECONDS) == 2
    assert count(app, "S") == 0


def test_a_copy_from_another_member_is_trusted_on_each_replica(martlet, server_command):
    with contextlib.ExitStack() as stack:
        cluster = Cluster(server_command, [{}] * 3)
        stack.callback(cluster.stop)
        cluster.app.add_stream("S", retention="workqueue")
        cluster.app.add_stream("DEAD", subjects=["$DLQ.>"])
        cluster.lead_on("DEAD", cluster.followers("S")[0])
        terminate(cluster.app, "one")
        cluster.step_down("DEAD")
        assert subprocess.call(command(martlet, cluster.members, "DEAD", flags=()), timeout=4 * PATIENCE_SECONDS) == 0
        assert cluster.app.messages("S") == {2: b"one"}


def test_a_stream_that_was_created_again_needs_consent(app, redrive):
    app.api("STREAM.DELETE.S")
    app.add_stream("S", 1, retention="workqueue")
    terminate(app, "one")
    app.api("STREAM.DELETE.S")
    app.add_stream("S", 1)
    status, lines, _ = redrive("DEAD")
    assert (status, count(app, "S")) == (2, 0) and "stream S is not the one that the copy came from" in lines[0]
    assert (redrive("DEAD", "--any-origin")[0], bodies(app)) == (0, encoded("one"))


def test_copies_in_another_account_go_to_their_origin_and_not_to_its_namesake(martlet, server):
    one = server(config="""jetstream { store_dir: "{dir}/js" }
        accounts {
          APP { jetstream: enabled, users: [{user: app, password: app}]
                imports: [{service: {account: OTHER, subject: '$DLQ.>'}}] }
          OTHER { jetstream: enabled, users: [{user: other, password: other}], exports: [{service: '$DLQ.>'}] } }""")
    app, other = RoamingClient([one]), RoamingClient([one], user="other")
    other.add_stream("DEAD", 1, subjects=["$DLQ.>"])
    for client in app, other:
        client.add_stream("S", 1, retention="workqueue")
    terminate(app, "one")
    assert subprocess.call(command(martlet, [one], "DEAD", user="other"), timeout=PATIENCE_SECONDS) == 2
    source = f"other:other@127.0.0.1:{one.port}"
    assert subprocess.call(command(martlet, [one], "DEAD", "--from", source, flags=()), timeout=PATIENCE_SECONDS) == 0
    assert (app.messages("S"), count(other, "S"), count(other, "DEAD")) == ({2: b"one"}, 0, 0)


def test_a_namesake_in_another_cluster_deletes_no_copy_that_the_origin_has_refused(request, martlet):
    """From the second run on, its ack is a duplicate with a sequence that the origin has too."""
    with Stage(request) as stage:
        (east,), (west,) = start(stage, "M-M").regions
        home, away = Visitor(west), Visitor(east)
        home.add_stream("DEAD", "$DLQ.>")
        home.add_stream("S", "S.>", discard="new", discard_new_per_subject=True, max_msgs_per_subject=1)
        home.put("S.a")
        away.add_stream("S", "S.>", storage="memory")
        subject, headers = copy_of("S.a")
        home.insist(subject, b"refused", headers)
        wait_for(lambda: away.publish("S.b", b"") or home.count("S") == 2, "the interest of the origin")
        away.api("STREAM.DELETE.S")
        away.add_stream("S", "S.>", storage="memory")
        for _ in range(5):
            done = subprocess.run([*martlet, "stream", "redrive", "-s", f"nats://a:p@127.0.0.1:{east.port}", "DEAD",
                                   "--unverified", "--js-domain", "west"], capture_output=True, text=True, check=False,
                                  timeout=4 * PATIENCE_SECONDS)
            assert (done.returncode, home.count("DEAD")) == (2, 1), done.stdout + done.stderr


def test_a_large_copy_is_not_asked_for_again_over_a_leaf_link(martlet, server_command):
    def settings(domain):
        most = 4000 if domain == "leaf" else 1 << 20
        return f'max_payload: {most}, jetstream {{store_dir: "{{dir}}/js", domain: {domain}}}\n' + accounts()
    with contextlib.ExitStack() as stack:
        nodes = Nodes(server_command)
        stack.callback(nodes.stop)
        hub = nodes.hub(top=settings("hub"))
        url = f"nats://app:app@127.0.0.1:{hub.leaf_port}"
        leaf = nodes.node("leaf", top=settings("leaf"), remotes=[f'{{account: APP, url: "{url}"}}'])
        app = RoamingClient([hub])
        app.add_stream("S", 1)
        app.add_stream("DEAD", 1, subjects=["$DLQ.>"])
        leaf.wait_for_links()
        bury(app, "S.a", "small")
        bury(app, "S.a", "x" * 900_000)
        words = command(martlet, [leaf], "DEAD", "--js-domain", "hub", "--timeout", "1s")
        done = subprocess.run(words, capture_output=True, text=True, timeout=4 * PATIENCE_SECONDS, check=False)
        assert done.returncode == 1 and "from #2 on" in done.stderr and "--from" in done.stderr
        assert (count(app, "S"), leaf.log().count("Maximum Message Payload Exceeded")) == (1, 1)
        # With --from it is read, but only the hub takes a publish of that size.
        bury(app, "S.a", "x" * 3500)
        assert subprocess.call([*words, "--from", f"app:app@127.0.0.1:{hub.port}"], timeout=4 * PATIENCE_SECONDS) == 2
        assert (count(app, "S"), count(app, "DEAD")) == (2, 1)
        assert subprocess.call(command(martlet, [hub], "DEAD"), timeout=4 * PATIENCE_SECONDS) == 0
        assert (count(app, "S"), count(app, "DEAD")) == (3, 0)


def test_interrupts_and_failures_lose_nothing(martlet, server_command):
    """Each run begins on a slow connection, so that it is still under way when it is hit."""
    total = 400
    with contextlib.ExitStack() as stack:
        cluster = Cluster(server_command, [{}] * 3)
        stack.callback(cluster.stop)
        app = cluster.app
        app.add_stream("S", duplicate_window=HOUR_NS)
        app.add_stream("DEAD", subjects=["$DLQ.>"])
        bury_many(app, total)
        leader = cluster.leader("S")
        relay = stack.enter_context(contextlib.closing(Relay(leader.port)))
        relay.bytes_per_second = 30_000

        def start():
            before = app.count("S")
            words = command(martlet, [relay, *cluster.others(leader)], "DEAD", "--batch", "8", "--timeout", "2s")
            run = stack.enter_context(subprocess.Popen(words))
            stack.callback(run.kill)
            wait_for(lambda: app.count("S") > before, "the first message of the run")
            return run

        run = start()
        run.send_signal(signal.SIGINT)
        assert run.wait(PATIENCE_SECONDS) == 130
        assert app.count("S") + app.count("DEAD") == total
        run = start()
        run.kill()
        run.wait()
        run = start()
        app.try_api("STREAM.LEADER.STEPDOWN.DEAD")
        leader.kill()
        status = run.wait(4 * PATIENCE_SECONDS)
        numbers = [int(body) for body in app.messages("S").values()]
        expect_delivery(sorted(numbers) == list(range(total)), f"S does not have each message once: {numbers}")
        # A failure in the middle of a batch can change its order, and the command must then say so.
        assert (status, app.count("DEAD")) == (0 if numbers == sorted(numbers) else 2, 0)
