"""`martlet jetstream migrate` from a running nats-server, over a leaf link."""
import base64
import contextlib
import os
import subprocess
import threading

import pytest

from harness import PATIENCE_SECONDS, wait_for
from leaf_nodes import Nodes
from random_store import program
from roaming_client import HOUR_NS, SECOND_NS, RoamingClient

NARROW = """publish: ["$JS.old.API.CONSUMER.>", "$JS.API.CONSUMER.>", "$JS.FC.>"]
            subscribe: ["$JS.M.>", "$JSC.R.>"]"""
# All that the command may do on the source: nothing here changes a stream.
READER = """publish: ["$JS.API.INFO", "$JS.API.STREAM.NAMES", "$JS.API.STREAM.INFO.*", "$JS.API.STREAM.MSG.GET.*",
                      "$JS.API.CONSUMER.NAMES.*", "$JS.API.CONSUMER.INFO.*.*", "$JS.API.STREAM.SNAPSHOT.*",
                      "$JS.SNAPSHOT.ACK.>", "_INBOX.>"]
            subscribe: ["_INBOX.>"]"""
BUCKET = {"max_msgs_per_subject": 2, "discard": "new", "allow_rollup_hdrs": True, "deny_delete": True,
          "allow_direct": True}
releases = pytest.mark.parametrize("release", ["2.10", "2.15"])


def settings(domain, users="", more="", limits="enabled", jetstream=""):
    return f"""jetstream {{store_dir: "{{dir}}/js", {domain and "domain: " + domain}
 {jetstream}}}
        accounts {{APP {{jetstream: {limits}, users: [{{user: app, password: app}}, {users}], {more}}}}}"""


class Client(RoamingClient):
    def __init__(self, members):
        super().__init__(members)
        self.replicas = len(members)

    def info(self, stream):
        return super().info(stream) if self.replicas > 1 else self.api("STREAM.INFO." + stream)

    def make(self, name, **config):
        # nats-server has a leader before that knows all its peers.
        wait_for(lambda: "no suitable peers" not in str(self.try_add_stream(name, self.replicas, **config)), "peers")
        self.add_stream(name, self.replicas, **config)

    def names(self):
        return self.api("STREAM.NAMES")["streams"] or []

    def contents(self, stream):
        """The last sequence, and each message as it is stored."""
        messages = []
        while "message" in (answer := self.try_api("STREAM.MSG.GET." + stream, next_by_subj=">",
                                                   seq=messages[-1]["seq"] + 1 if messages else 1)):
            messages.append(answer["message"])
        assert answer["error"]["err_code"] == 10037
        return self.info(stream)["state"]["last_seq"], messages

    def delete(self, stream, *sequences):
        for sequence in sequences:
            self.change("STREAM.MSG.DELETE." + stream, seq=sequence)

    def rest(self, stream, consumer):
        """The sequences that the consumer has not delivered yet."""
        return [one.sequence for one in self.pull(stream, consumer, self.consumer(stream, consumer)["num_pending"])]


class Sides:
    """A source, a target that is linked to it, and the command between them."""

    def __init__(self, nodes, martlet, release, size=1, domain="", link=NARROW, limits="enabled", jetstream="",
                 top_of_target=""):
        users = f"""{{user: link, password: link, permissions: {{{link}}}}}
                    {{user: reader, password: reader, permissions: {{{READER}}}}}
                    {{user: blind, password: blind, permissions: {{publish: {{deny: "$JS.API.CONSUMER.>"}}}}}}"""
        top = settings(domain, users, "" if domain else 'mappings: {"$JS.old.API.CONSUMER.>": "$JS.API.CONSUMER.>"}')
        self.sources = (nodes.cluster("old", [program(release)] * size, accepts=True, top=top) if size > 1
                        else [nodes.hub(command=program(release), top=top)])
        urls = ", ".join(f'"nats://link:link@127.0.0.1:{one.leaf_port}"' for one in self.sources)
        parts = {"top": settings("new", limits=limits, jetstream=jetstream) + "\n" + top_of_target,
                 "remotes": [f"{{account: APP, urls: [{urls}]}}"]}
        self.targets = nodes.cluster("new", **parts) if size > 1 else [nodes.node("new", **parts)]
        self.old, self.new = Client(self.sources), Client(self.targets)
        self.martlet, self.link_api = martlet, [] if domain else ["--link-api", "$JS.old.API"]

    def command(self, *flags, user="reader"):
        def urls(members, name):
            return ",".join(f"{name}:{name}@127.0.0.1:{one.port}" for one in members)
        quiet = [] if "--quiet" in flags else ["--quiet", "50ms"]
        return [*self.martlet, "jetstream", "migrate", "--from", urls(self.sources, user), "-s",
                urls(self.targets, "app"), *self.link_api, *quiet, *flags]

    def migrate(self, *flags, status=0, **options):
        done = subprocess.run(self.command(*flags, **options), capture_output=True, text=True, check=False,
                              timeout=4 * PATIENCE_SECONDS)
        assert done.returncode == status, done.stdout + done.stderr
        return done.stdout + done.stderr

    @contextlib.contextmanager
    def running(self, *flags):
        with subprocess.Popen(self.command(*flags), stdout=subprocess.PIPE, stderr=subprocess.STDOUT,
                              text=True) as process:
            try:
                yield process
            finally:
                process.kill()

    def marker(self, stream, key="stage"):
        config = self.new.try_api("STREAM.INFO." + stream).get("config", {})
        return config.get("metadata", {}).get("martlet.migrate." + key)

    def promote_and_compare(self, *flags):
        before = {name: self.old.contents(name) for name in self.old.names()}
        output = self.migrate("--promote", *flags)
        for name, contents in before.items():
            assert self.old.contents(name) == contents, f"{name} has changed on the source"
            assert self.new.contents(name) == contents, name
            wanted, found = self.old.info(name)["config"], self.new.info(name)["config"]
            for key in wanted.keys() - {"metadata"}:
                assert (found.get(key) or None) == (wanted[key] or None), (name, key)
        return output


@pytest.fixture
def sides(server_command, martlet):
    nodes = Nodes(server_command)
    yield lambda release="2.15", **options: Sides(nodes, martlet, release, **options)
    for server in nodes.servers:
        print(f"--- {server}\n{server.log()[-1500:]}")
    nodes.stop()


@contextlib.contextmanager
def publisher(members, subject):
    """Yields the acknowledged bodies by sequence, which grow until the end of the block."""
    acknowledged, stop, client = {}, threading.Event(), RoamingClient(members)

    def publish():
        while not stop.is_set():
            body = b"%d" % len(acknowledged)
            ack = client.ask(subject, body, {"Nats-Msg-Id": body.decode()})
            if "error" not in ack:
                acknowledged[ack["seq"]] = body
    thread = threading.Thread(target=publish)
    thread.start()
    try:
        wait_for(lambda: acknowledged, "the first acknowledgement")
        yield acknowledged
    finally:
        stop.set()
        thread.join()


@releases
def test_removals_before_and_after_the_verification(sides, release):
    both = sides(release)
    old = both.old
    limits = {"GAPS": {"deny_purge": True}, "PURGED": {}, "EMPTY": {}, "LIMITED": {"max_msgs": 10}, "SEALED": {},
              "HISTORY": {"max_msgs_per_subject": 10}, "MEMORY": {"storage": "memory", "max_age": HOUR_NS},
              "ROLLED": {"allow_rollup_hdrs": True}, "LATE": {"first_seq": 5000}}
    for name, config in limits.items():
        old.make(name, **config)
        old.fill(name, 10)
    old.make("UNUSED", first_seq=77)
    old.make("KV_b", subjects=["$KV.b.>"], **BUCKET)
    old.make("OBJ_o", subjects=["$O.o.C.>", "$O.o.M.>"], allow_rollup_hdrs=True, discard="new")
    for number in range(9):
        old.put(f"$KV.b.{number % 3}", number)
        old.put(f"$O.o.C.{number % 3}", os.urandom(128 * 1024))
    old.delete("GAPS", 1, 4, 10)
    old.change("STREAM.PURGE.EMPTY")
    old.update("SEALED", sealed=True)
    assert "GAPS: mirror; 7 messages" in both.migrate("--dry-run")
    assert both.new.names() == []
    both.migrate()
    assert both.marker("GAPS", "verified") == "10"

    old.delete("GAPS", 6, old.put("GAPS.a"), old.put("GAPS.a"))
    old.change("STREAM.PURGE.PURGED", keep=3)
    old.change("STREAM.PURGE.OBJ_o", filter="$O.o.C.1")
    for name in ("LIMITED", "HISTORY"):  # the same limit would now remove message 1 from the copy alone
        old.delete(name, 5)
        old.put(name + ".a")
    old.put("ROLLED.a", "all", {"Nats-Rollup": "all"})
    old.put("$KV.b.0", headers={"KV-Operation": "DEL"})
    old.put("$KV.b.1", headers={"KV-Operation": "PURGE", "Nats-Rollup": "sub"})
    old.make("NEWER")
    old.put("NEWER.a", "once", {"Nats-Msg-Id": "id"})
    both.promote_and_compare()
    assert [both.new.put(name + ".a") for name in ("GAPS", "EMPTY", "UNUSED")] == [13, 11, 77]
    assert both.new.try_put("NEWER.a", "twice", {"Nats-Msg-Id": "id"}).get("duplicate")
    assert "has not been used since" in both.migrate()
    old.put("GAPS.a")
    assert "GAPS: the source was used after the promotion: its last sequence went from 12 to 13" in both.migrate(
        status=3)


@releases
def test_consumers_and_streams_that_cannot_be_mirrored(sides, release):
    both = sides(release, domain="old")
    old, new = both.old, both.new
    for name, retention in {"S": "limits", "QUEUE": "workqueue", "INTEREST": "interest"}.items():
        old.make(name, retention=retention)
        old.add_consumer(name, "worker")
        old.fill(name, 8, size=100_000)
        taken = old.pull(name, "worker", 5)
        old.ack(taken[0], taken[1], taken[3])
    old.make("DRAINED", retention="workqueue", storage="memory")
    old.add_consumer("DRAINED", "worker")
    old.put("DRAINED.a")
    old.ack(*old.pull("DRAINED", "worker", 1))
    old.add_consumer("S", "late", deliver_policy="new")
    old.add_consumer("S", "latest", deliver_policy="last_per_subject", filter_subject="S.>")
    old.add_consumer("S", "pushed", deliver_subject="pushed", opt_start_seq=9, deliver_policy="by_start_sequence")
    old.ack(*old.pull("S", "latest", 1))
    old.make("COPY", mirror={"name": "S"})
    old.make("MERGED", sources=[{"name": "S"}])
    old.fill("S", 2)
    for name in ("COPY", "MERGED"):
        old.wait_for_count(name, 10)
    wait_for(lambda: [old.count(name) for name in ("QUEUE", "INTEREST", "DRAINED")] == [5, 5, 0], "the removals")
    assert "QUEUE: snapshot in the pause (a work queue)" in both.migrate("--dry-run")
    assert "its origin S must be migrated with it" in both.migrate("--skip", "S", status=1)
    assert "to copy in the pause: 5 streams" in both.migrate()

    output = both.promote_and_compare()
    assert "consumer S > worker gets again: 2 unacknowledged, 1 others" in output
    assert new.rest("S", "worker") == list(range(3, 11))
    assert new.rest("S", "late") == new.rest("S", "latest") == [9, 10]
    assert new.next(new.subscribe("pushed")).sequence == 9
    assert new.consumer("S", "late")["config"]["deliver_policy"] == "new"
    for name in ("QUEUE", "INTEREST"):
        assert new.consumer(name, "worker")["num_ack_pending"] == 2
        assert new.rest(name, "worker") == [6, 7, 8]
    assert new.put("DRAINED.a") == 2 and new.rest("DRAINED", "worker") == [2]
    new.put("S.a")
    for name in ("COPY", "MERGED"):
        new.wait_for_count(name, 11)
    assert "has not been used since" in both.migrate()


def test_newer_features(sides):
    both = sides()
    old, new = both.old, both.new
    old.make("COUNT", allow_msg_counter=True)
    old.make("TTL", allow_msg_ttl=True, allow_atomic=True, subject_delete_marker_ttl=HOUR_NS, max_msgs_per_subject=1)
    old.make("TIMED", allow_msg_schedules=True)
    old.make("AGED", max_age=SECOND_NS // 5)
    old.make("HELD", retention="workqueue", storage="memory")
    old.put("HELD.a")
    old.put("COUNT.a", headers={"Nats-Incr": "+5"})
    old.put("TTL.kept", headers={"Nats-TTL": "1h"})
    old.put("TTL.short", headers={"Nats-TTL": "1s"})
    old.put("TIMED.plan", headers={"Nats-Schedule": "@at 2100-01-01T00:00:00Z", "Nats-Schedule-Target": "TIMED.go"})
    old.add_consumer("TTL", "paused", pause_until="2100-01-01T00:00:00Z")
    old.fill("AGED", 3)
    both.migrate()
    wait_for(lambda: old.info("TTL")["state"]["last_seq"] == 3 and old.count("AGED") == 0, "the expiry")
    both.promote_and_compare()
    assert new.try_put("COUNT.a", headers={"Nats-Incr": "+1"})["val"] == "6"
    assert new.consumer("TTL", "paused")["paused"]


def test_refusals_change_nothing(sides):
    both = sides()
    for name in ("FREE", "TAKEN", "OVERLAPS"):
        both.old.make(name)
        both.old.put(name + ".a")
    both.new.make("TAKEN")
    both.new.make("OTHER", subjects=["OVERLAPS.x"])
    output = both.migrate("--promote", status=1)
    assert "TAKEN: refused" in output and "OVERLAPS: refused" in output and "nothing was promoted" in output
    assert "stream not found" in both.migrate("--stream", "MISSING", status=1)
    assert "Permissions Violation" in both.migrate("--stream", "FREE", "--timeout", "500ms", user="blind", status=1)
    both.link_api = []
    assert "no JetStream domain" in both.migrate(status=1)
    assert both.new.names() == ["OTHER", "TAKEN"]
    both.link_api = ["--link-api", "$JS.wrong.API"]
    assert "FREE is verified up to 0 of 1" in both.migrate("--stream", "FREE", "--wait", "300ms", status=1)
    both.new.change("STREAM.DELETE.FREE")
    both.link_api = ["--link-api", "$JS.old.API"]
    assert "promoted: 1 stream," in both.migrate("--promote", "--skip", "TAKEN", "--skip", "OVERLAPS")


def test_a_copy_that_differs_is_not_promoted(sides):
    both = sides()
    for name in ("LOST", "ANEW"):
        both.old.make(name)
        both.old.fill(name, 5)
    both.migrate()
    both.new.delete("LOST", 3)
    both.old.change("STREAM.DELETE.ANEW")
    both.old.make("ANEW")
    both.old.fill("ANEW", 5)
    for name, fault in {"LOST": "message 3 is missing", "ANEW": "message 1 differs"}.items():
        assert fault in both.migrate("--promote", "--stream", name, "--wait", "500ms", status=1)
        both.new.change("STREAM.DELETE." + name)
    both.promote_and_compare()


def test_no_promotion_with_writers_or_an_open_link(sides):
    both = sides(link="")
    both.old.make("S")
    both.targets[0].wait_for_links()
    with publisher(both.sources, "S.a"):
        wait_for(lambda: both.migrate("--allow-open-link") and both.new.count("S"), "a copy")
        assert "the link carries ordinary messages" in both.migrate("--promote", status=1)
        # Without a wait, a copy that lags while the disk holds up the writer too would count as standing still.
        output = both.migrate("--promote", "--allow-open-link", "--quiet", "20s", "--wait", "5s", status=1)
        assert "nothing was promoted: stream S is in use on the source" in output
    both.migrate("--allow-open-link")
    both.old.add_consumer("S", "worker")
    with both.running("--promote", "--allow-open-link", "--quiet", "1h", "--wait", "0s") as promotion:
        wait_for(lambda: "error" not in both.new.try_api("CONSUMER.INFO.S.worker"), "the copy of the consumer")
        both.old.put("S.a")
        output = promotion.communicate(timeout=PATIENCE_SECONDS)[0]
        assert promotion.returncode == 1 and "nothing was promoted: stream S is in use on the source" in output
    assert both.marker("S") == "mirroring"
    both.promote_and_compare("--allow-open-link")
    both.new.put("S.a")
    wait_for(lambda: both.old.count("S") == both.new.count("S"), "the publish on both sides")
    assert "the source was used after the promotion" in both.migrate(status=3)


def test_a_round_that_advances_is_no_stall(sides):
    both = sides()
    both.old.make("S")
    both.old.fill("S", 5)
    both.migrate()
    both.old.delete("S", 3)  # the first round removes it from the copy, and the second finds both equal
    both.promote_and_compare("--wait", "0s")


def test_it_resumes_after_kills(sides, full):
    both = sides()
    names = [f"S{number:04}" for number in range(1100 if full else 12)]
    for number, name in enumerate(names):
        both.old.make(name, retention="workqueue" if number % 100 == 1 else "limits")
        both.old.add_consumer(name, "worker")
        both.old.fill(name, 3)
        both.old.ack(*both.old.pull(name, "worker", 1))
    steps = [lambda: both.marker(names[0]), lambda: both.marker(names[1]),
             lambda: "error" not in both.new.try_api(f"CONSUMER.INFO.{names[-1]}.worker")]
    for reached in steps:
        with both.running("--promote", "--quiet", "1h"):
            wait_for(reached, "the next step", seconds=10 * PATIENCE_SECONDS)
    both.old.ack(*both.old.pull(names[0], "worker", 1))
    both.migrate("--promote", "--stream", names[2])  # as after a kill between two promotions
    both.promote_and_compare()
    assert [both.new.rest(name, "worker") for name in names[:4]] == [[3], [2, 3], [2, 3], [2, 3]]


@pytest.mark.skipif("MARTLET_WITHOUT_REPLICATION" in os.environ, reason="the server is built without replication")
@releases
def test_clusters_whose_leaders_are_killed(sides, release, full):
    if not full:
        pytest.skip("elections take long (--full)")
    both = sides(release, size=3)
    for name, retention in {"S": "limits", "QUEUE": "workqueue"}.items():
        both.old.make(name, retention=retention)
        both.old.add_consumer(name, "worker")
        both.old.fill(name, 10)
        both.old.ack(*both.old.pull(name, "worker", 4))

    def kill_leader(client):
        leader = client.info("S")["cluster"]["leader"]
        next(one for one in client.members if one.name == leader).kill()
    with publisher(both.sources, "S.a") as acknowledged:
        both.migrate()
        kill_leader(both.old)
        with both.running() as command:
            kill_leader(both.new)
            assert command.wait(4 * PATIENCE_SECONDS) == 0, command.stdout.read()
    both.promote_and_compare()
    stored = {one["seq"]: base64.b64decode(one["data"]) for one in both.new.contents("S")[1]}
    assert acknowledged.items() <= stored.items()
    assert both.new.pull("S", "worker", 1)[0].sequence == 5 and both.new.rest("QUEUE", "worker") == list(range(5, 11))


def test_a_mistyped_prefix_can_be_corrected_until_the_copy_has_messages(sides):
    both = sides()
    both.old.make("S")
    both.old.fill("S", 3)
    right, wrong = both.link_api, ["--link-api", "$JS.olt.API"]
    both.link_api = wrong
    both.migrate("--wait", "200ms", status=1)
    both.link_api = right
    both.migrate()
    both.link_api = wrong
    assert "its copy was made with --link-api '$JS.old.API'" in both.migrate(status=1)
    assert both.new.contents("S") == both.old.contents("S")


@pytest.mark.parametrize("size", [1] if "MARTLET_WITHOUT_REPLICATION" in os.environ else [1, 3])
def test_applications_declare_and_update_a_promoted_stream_as_before(sides, size):
    both = sides(size=size)
    config = {"name": "S", "subjects": ["S.*"], "num_replicas": size}
    both.old.make("S", subjects=["S.*"])
    both.old.fill("S", 3)
    both.migrate("--promote")
    both.new.api("STREAM.CREATE.S", **config)
    assert both.new.try_api("STREAM.CREATE.S", **config, max_msgs=9)["error"]["err_code"] == 10058
    both.new.api("STREAM.UPDATE.S", **config, max_msgs=9)
    assert both.new.contents("S") == both.old.contents("S")
    assert "all streams are promoted" in both.migrate()


@releases
def test_settings_that_concern_the_consumer_of_a_mirror(sides, release):
    both = sides(release)
    limits = {"ACKS": {"max_ack_pending": 5}, "IDLE": {"inactive_threshold": 9 * SECOND_NS},
              "BOTH": {"max_ack_pending": 5, "inactive_threshold": 9 * SECOND_NS},
              "BRIEF": {"inactive_threshold": 1000}}
    for name, own in limits.items():
        both.old.make(name, consumer_limits=own)
        both.old.fill(name, 10)
    both.old.make("FULL", max_consumers=1)
    both.old.add_consumer("FULL", "c")
    both.old.fill("FULL", 1)
    plan = both.migrate("--dry-run")
    assert "BOTH: mirror" in plan and "BRIEF: snapshot" in plan
    assert ("FULL: snapshot" in plan) == (release == "2.10")
    both.promote_and_compare()


@pytest.mark.parametrize(("limit", "named"), [
    ("max_streams: 1", "max_streams is 1"), ("max_file: 5000", "max_file is 5000"), ("max_mem: 10", "max_mem is 10"),
    ("max_consumers: 1", "exceed max_consumers"), ("max_ack_pending: 7", "max ack pending"),
    ("max_bytes_required: true", "max bytes set"), ("store_max_stream_bytes: 100", "max stream bytes")])
def test_the_dry_run_names_a_limit_of_the_target(sides, limit, named):
    both = sides(limits=f"{{{limit}}}")
    both.old.make("FILE", max_bytes=10_000)
    both.old.make("MEMORY", storage="memory")
    both.old.fill("MEMORY", 1)
    for name in "cd":
        both.old.add_consumer("FILE", name)
    for flag in "--dry-run", "--promote":
        assert named in both.migrate(flag, status=1)
    assert both.new.names() == []


def test_the_dry_run_names_the_limits_of_the_targets_server(sides):
    both = sides(jetstream="max_file: 15000, max_mem: 100, limits {max_ack_pending: 7, max_request_batch: 5,"
                           " duplicate_window: 200s, default_max_consumers: 1}", top_of_target="max_payload: 10000")
    old, small = both.old, {"max_msg_size": 100}
    for name in "AB":
        old.make(name, max_bytes=10_000, **small)
    old.make("MEMORY", storage="memory")
    old.fill("MEMORY", 3)
    old.make("WINDOW", duplicate_window=300 * SECOND_NS)
    old.make("LARGE")
    old.fill("LARGE", 1, 20_000)
    old.make("ANY")
    for name, consumers in {"ACKS": [{"max_ack_pending": 8}], "BATCH": [{"max_batch": 6}], "MANY": [{}, {}]}.items():
        old.make(name)
        for number, config in enumerate(consumers):
            old.add_consumer(name, f"c{number}", **{"max_ack_pending": 1, **config})
    for flag in "--dry-run", "--promote":
        lines = dict(line.split(": ", 1) for line in both.migrate(flag, status=1).splitlines())
        for name, cause in {"B": "max_file", "MEMORY": "max_mem", "WINDOW": "duplicates window", "ACKS": "ack pending",
                            "LARGE": "max_payload", "BATCH": "request batch", "MANY": "default_max_consumers"}.items():
            assert lines[name].startswith("refused") and cause in lines[name], lines
        assert lines["ANY"].startswith("note") and "max_payload" in lines["ANY"]
        assert lines.get("A", "mirror").startswith("mirror")
    assert both.new.names() == []


def test_a_snapshot_reaches_a_target_with_a_small_max_payload(sides):
    both = sides(top_of_target="max_payload: 10000")
    both.old.make("Q", retention="workqueue")
    for _ in range(5):
        both.old.put("Q.a", os.urandom(5000))
    both.promote_and_compare()


def test_the_dry_run_tries_the_placement(sides):
    if os.environ.get("MARTLET_WITHOUT_REPLICATION"):
        pytest.skip("this build does not replicate")
    both = sides(size=3, jetstream="max_file: 50000, limits {max_ha_assets: 2}")
    for name in "ABC":
        both.old.make(name)
    both.old.fill("B", 1, 60_000)
    lines = dict(line.split(": ", 1) for line in both.migrate("--dry-run", status=1).splitlines())
    assert lines["A"].startswith("mirror") and "max_file" in lines["B"] and "max_ha_assets" in lines["C"], lines
    assert "too few servers" in both.migrate("--dry-run", "--stream", "A", "--replicas", "5", status=1)
    assert both.new.names() == []


@pytest.mark.parametrize("limit", [{"limits": "{max_file: 30000, max_streams: 3}"}, {"jetstream": "max_file: 30000"}])
def test_streams_that_just_fit_the_target(sides, limit):
    both = sides(**limit)
    for name, retention in {"A": "limits", "B": "limits", "C": "workqueue"}.items():
        both.old.make(name, max_bytes=10_000, retention=retention)
        both.old.fill(name, 3)
    assert "--replicas 1" in both.migrate("--dry-run", "--replicas", "3", status=1)
    both.migrate()
    both.promote_and_compare()


@pytest.mark.parametrize("subject", ["$JS.EVENT.>", "_INBOX.>"])
def test_a_stream_that_records_the_migration_itself(sides, subject):
    both = sides()
    both.old.make("AUDIT", subjects=[subject], no_ack=True)
    assert "AUDIT: refused: by " + subject in both.migrate("--dry-run", status=1)
    both.old.update("AUDIT", subjects=["unused"])
    both.promote_and_compare()


def test_a_stall_is_not_reported_over_and_over(sides):
    both = sides()
    both.old.make("S")
    both.old.fill("S", 1)
    both.link_api = ["--link-api", "$JS.wrong.API"]
    with publisher(both.sources, "S.a"):
        lines = both.migrate("--wait", "4s", status=1).splitlines()
    assert "no progress" in lines[-1] and sum("verified up to" in line for line in lines[:-1]) <= 2, lines


def test_a_source_with_a_named_consumer_goes_on(sides):
    both = sides()
    both.old.make("S")
    both.old.add_consumer("S", "feed", deliver_subject="copies", ack_policy="flow_control", ack_wait=None)
    both.old.make("T", sources=[{"name": "S", "consumer": {"name": "feed", "deliver_subject": "copies"}}])
    bodies = both.old.fill("S", 3)
    wait_for(lambda: both.old.consumer("S", "feed")["ack_floor"]["stream_seq"] == 3, "acknowledged copies")
    both.promote_and_compare()
    bodies |= both.new.fill("S", 1)
    both.new.wait_for_count("T", 4)
    assert both.new.messages("T") == bodies


@pytest.mark.parametrize(("retention", "following"), [("workqueue", {"mirror": {"name": "S"}}),
                                                      ("interest", {"sources": [{"name": "S"}]})])
def test_a_queue_with_a_follower_drains_after_the_promotion(sides, retention, following):
    both = sides()
    old, new = both.old, both.new
    old.make("S", retention=retention)
    old.add_consumer("S", "worker")
    old.make("COPY", **following)
    wait_for(lambda: old.info("S")["state"]["consumer_count"] == 2, "the follower's consumer")
    bodies = old.fill("S", 3)
    old.wait_for_count("COPY", 3)
    both.migrate("--promote")
    bodies |= new.fill("S", 1)
    new.ack(*new.pull("S", "worker", 4))
    new.wait_for_count("COPY", 4)
    new.wait_for_count("S", 0)
    assert new.messages("COPY") == bodies
