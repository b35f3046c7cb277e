"""Random sequences of API calls, publishes, fetches, acks and restarts: nats-server gives the same answers.

Both servers take each step, and their answers must be equal. nats-server finishes some work after it has answered, so
the next step waits until both report the same state of the stream and its consumers. Nothing here expires. What
differs on purpose is in docs/compatibility.md; comments say how the steps avoid it.
"""
import random

import pytest

from stream_talk import StreamTalk  # first: leads to the others
from harness import wait_for

STEPS = 80
HOUR_NS = 3600 * 10**9
SUBJECTS = ("s.a", "s.b", "s.c.x", "s.c.y")
FILTERS = (*SUBJECTS, "s.*", "s.c.*", "s.>")
CONSUMERS = ("c1", "c2", "c3")
DIFFERING_SEEDS = {228: "an update lowers several limits", 260: "where a consumer continues with new filters"}


def pytest_generate_tests(metafunc):
    metafunc.parametrize("seed", [
        pytest.param(seed, marks=pytest.mark.skip(DIFFERING_SEEDS[seed])) if seed in DIFFERING_SEEDS else seed
        for seed in range(300 if metafunc.config.option.full else 10)])


def differences(ours, theirs, path=""):
    """A line for each member that differs."""
    if isinstance(ours, list) and isinstance(theirs, list):
        ours, theirs = dict(enumerate(ours)), dict(enumerate(theirs))
    if isinstance(ours, dict) and isinstance(theirs, dict):
        return [line for name in ours | theirs
                for line in differences(ours.get(name), theirs.get(name), f"{path}/{name}")]
    return [] if ours == theirs else [f"{path}: {ours!r}, nats-server has {theirs!r}"]


class Sequence:
    """The steps of one seed, on the stream S of both servers. Prints them, for the report of a failure."""

    def __init__(self, seed, talks):
        self.rng = random.Random(seed)
        self.talks = talks
        self.stream = {}     # its info after the last step
        self.consumers = {}  # their infos, by name
        self.unacked = []    # the reply subjects of deliveries
        self.purged = set()  # consumers that have seen a purge: nats-server may have moved them to any gap
        self.dry = set()     # those that have looked beyond their last message
        self.ids = {}        # the sequence that each Nats-Msg-Id has got
        self.forgotten = {}  # those that nats-server has lost in a restart, because their messages were gone

    def run(self):
        weights = {self.publish: 36, self.fetch: 16, self.ack: 16, self.put_consumer: 8, self.get: 4,
                   self.direct_get: 4, self.delete_message: 3, self.purge: 2, self.update_stream: 2, self.listing: 2,
                   self.delete_consumer: 1, self.reset_consumer: 1, self.restart: 2, self.delete_stream: 0.3,
                   self.read_last_values: 2}
        for step in self.rng.choices(list(weights), list(weights.values()), k=STEPS):
            (step if "config" in self.stream else self.create_stream)()
            self.settle()

    def both(self, method, *arguments, part=lambda answer: answer):
        ours, theirs = (part(method(talk, *arguments)) for talk in self.talks)
        print(method.__name__, *arguments, "->", str(theirs)[:400])
        assert not (found := differences(ours, theirs)), f"{arguments[0]}: {found}"
        return ours

    def api(self, verb, body=""):
        return self.both(StreamTalk.request, "$JS.API." + verb, body)

    def state(self, talk):
        stream = talk.request("$JS.API.STREAM.INFO.S", {"deleted_details": True, "subjects_filter": ">"})
        names = talk.request("$JS.API.CONSUMER.NAMES.S").get("consumers") or []
        consumers = {name: talk.request("$JS.API.CONSUMER.INFO.S." + name) for name in names}
        for name in self.purged & set(names):
            del consumers[name]["delivered"]["stream_seq"], consumers[name]["ack_floor"]
        return {"stream": stream, "consumers": consumers}

    def settle(self):
        def differing():
            ours, theirs = (self.state(talk) for talk in self.talks)
            self.stream, self.consumers = ours["stream"], ours["consumers"]
            return differences(ours, theirs)

        wait_for(lambda: not differing(), differing)
        self.unacked = [reply for reply in self.unacked if reply.split(".")[3] in self.consumers]
        self.purged &= set(self.consumers)
        self.dry &= set(self.consumers)

    def before_purge(self, whole=False):
        """nats-server keeps waiting for acks of messages that a partial purge removed, and forgets NAKs of others."""
        while self.unacked and not whole:
            self.both(StreamTalk.request, self.unacked.pop(0), "+ACK")
        self.settle()
        self.purged |= set(self.consumers)

    # Choices ------------------------------------------------------------------------------------

    def some(self, chance, choices):
        """Each name of `choices` by this chance, with one of its values."""
        return {name: self.rng.choice(values) for name, values in choices.items() if self.rng.random() < chance}

    def sequence(self):
        """One in the stream, or just outside."""
        state = self.stream["state"]
        return self.rng.randint(max(state.get("first_seq", 0) - 1, 1), state["last_seq"] + 1)

    def consumer(self):
        return self.rng.choice(sorted(self.consumers) or CONSUMERS)

    def limits(self):
        return self.some(0.25, {"max_msgs": (-1, 4, 12), "max_bytes": (-1, 400, 1000), "max_msg_size": (-1, 60),
                                "max_msgs_per_subject": (-1, 1, 3), "discard": ("old", "new")})

    def may_skip(self):
        """The servers remove what the consumer of a work queue has skipped at different times."""
        return self.stream["config"]["retention"] != "workqueue"

    def filters(self):
        """They do not overlap."""
        return self.rng.choice(({"filter_subject": self.rng.choice(FILTERS)},
                                {"filter_subjects": self.rng.sample(SUBJECTS, 2)}))

    def new_consumer(self, name):
        config = {"durable_name": name, "ack_policy": "explicit", "ack_wait": HOUR_NS} | self.some(0.3, {
            "ack_policy": ("all", "none"), "max_deliver": (1, 2), "headers_only": (True,),
            "deliver_policy": ("last", "new", "by_start_sequence")})
        if config.get("deliver_policy") == "by_start_sequence":
            config["opt_start_seq"] = self.sequence()
        if config["ack_policy"] == "all":
            config.pop("max_deliver", None)  # nats-server's floor does not follow a late ack
        return config | self.rng.choice(({}, self.filters()))

    def changed_consumer(self, name):
        """New filters only where both servers are at the same place, and never none."""
        info = self.consumers[name]
        if name in self.purged | self.dry or info["num_ack_pending"] or not self.may_skip():
            return info["config"] | self.some(0.2, {"ack_policy": ("all",), "description": ("changed",)})
        return {key: value for key, value in info["config"].items() if "filter" not in key} | self.filters()

    # Steps --------------------------------------------------------------------------------------

    def create_stream(self):
        self.ids, self.forgotten = {}, {}
        self.api("STREAM.CREATE.S", {
            "name": "S", "subjects": ["s.>"], "duplicate_window": HOUR_NS, **self.limits(),
            **self.some(0.4, {"retention": ("interest", "workqueue"), "storage": ("memory",)}),
            **self.some(0.7, {"allow_direct": (True,), "allow_rollup_hdrs": (True,), "allow_msg_ttl": (True,)}),
            **self.some(0.1, {"first_seq": (100,), "max_consumers": (2,), "deny_delete": (True,), "deny_purge": (True,),
                              "discard_new_per_subject": (True,),
                              "subject_transform": ({"src": "s.b", "dest": "s.c.x"},)})})

    def update_stream(self):
        self.api("STREAM.UPDATE.S", self.stream["config"] | self.limits() | self.some(0.1, {
            "storage": ("file", "memory"), "deny_delete": (True, False), "allow_direct": (True, False)}))

    def delete_stream(self):
        self.api("STREAM.DELETE.S")

    def listing(self):
        self.api(self.rng.choice(("STREAM.NAMES", "STREAM.LIST", "CONSUMER.NAMES.S", "CONSUMER.INFO.S.unknown")))

    def publish(self):
        headers = self.some(0.2, {"Nats-Msg-Id": "ijklmn", "Color": ("red", "green")}) | self.some(0.04, {
            "Nats-Expected-Stream": "SST", "Nats-Expected-Last-Msg-Id": "ijk", "Nats-TTL": ("1h", "never", "soon"),
            "Nats-Expected-Last-Sequence": (self.stream["state"]["last_seq"], self.sequence()),
            "Nats-Expected-Last-Subject-Sequence": (0, self.sequence()), "Nats-Rollup": ("sub", "sub", "all", "some")})
        if headers.get("Nats-Rollup") in ("sub", "all"):
            self.before_purge()
        body = self.rng.randbytes(self.rng.randrange(20)).hex()
        if headers.get("Nats-Msg-Id") in self.forgotten:
            del headers["Nats-Msg-Id"]
        if self.stream["state"]["last_seq"] in self.forgotten.values():
            headers.pop("Nats-Expected-Last-Msg-Id", None)
        ack = self.both(StreamTalk.request, self.rng.choice(SUBJECTS), body, headers)
        if "Nats-Msg-Id" in headers and ack.get("seq"):
            self.ids[headers["Nats-Msg-Id"]] = ack["seq"]

    def query(self):
        return self.rng.choice(({"seq": self.sequence()}, {"last_by_subj": self.rng.choice(FILTERS)},
                                {"seq": self.sequence(), "next_by_subj": self.rng.choice(FILTERS)}))

    def get(self):
        self.api("STREAM.MSG.GET.S", self.query())

    def direct_get(self):
        if self.rng.random() < 0.5:
            self.api("DIRECT.GET.S", self.query())
            return
        several = self.rng.choice(({"multi_last": self.rng.sample(SUBJECTS, 2)},
                                   {"seq": self.sequence(), "next_by_subj": self.rng.choice(FILTERS), "batch": 3}))
        self.both(StreamTalk.batch, "$JS.API.DIRECT.GET.S", several, 4)

    def delete_message(self):
        self.api("STREAM.MSG.DELETE.S", {"seq": self.sequence(), "no_erase": self.rng.random() < 0.5})

    def purge(self):
        request = self.some(0.4, {"filter": FILTERS, "seq": (self.sequence(),), "keep": (1, 3)})
        self.before_purge(whole=not request)
        self.api("STREAM.PURGE.S", request)

    def put_consumer(self):
        name = self.rng.choice(CONSUMERS)
        config = self.changed_consumer(name) if name in self.consumers else self.new_consumer(name)
        config = config | self.some(0.15, {"max_ack_pending": (2, 5), "max_batch": (3,)})
        request = {"stream_name": "S", "config": config, **self.some(0.2, {"action": ("create", "update")})}
        # After a restart nats-server answers an update with the info from its start; settle() compares the new one.
        self.both(StreamTalk.request, "$JS.API.CONSUMER.CREATE.S." + name, request,
                  part=lambda answer: answer.get("error") if name in self.consumers else answer)

    def read_last_values(self):
        """As a watcher of a bucket does, and all at once: nats-server miscounts them after a purge or a restart."""
        config = {"name": "last", "deliver_policy": "last_per_subject", "ack_policy": "none",
                  "inactive_threshold": HOUR_NS, **self.filters()}
        if not self.both(StreamTalk.request, "$JS.API.CONSUMER.CREATE.S.last", {"stream_name": "S", "config": config},
                         part=lambda answer: answer.get("error")):
            self.both(StreamTalk.batch, "$JS.API.CONSUMER.MSG.NEXT.S.last", {"batch": 5, "no_wait": True}, 5)
            self.api("CONSUMER.DELETE.S.last")

    def delete_consumer(self):
        self.api("CONSUMER.DELETE.S." + self.consumer())

    def reset_consumer(self):
        if self.consumers and self.may_skip():
            name = self.consumer()
            if "error" not in self.api("CONSUMER.RESET.S." + name, {"seq": self.sequence()}):
                self.unacked = [reply for reply in self.unacked if reply.split(".")[3] != name]

    def fetch(self):
        if not self.consumers:
            self.put_consumer()
            return
        info = self.consumers[self.consumer()]
        # A request beyond max_ack_pending would wait.
        count = min(self.rng.randint(1, 4), info["config"].get("max_ack_pending", 4) - info["num_ack_pending"])
        if count > 0:
            messages = self.both(StreamTalk.batch, "$JS.API.CONSUMER.MSG.NEXT.S." + info["name"],
                                 {"batch": count, "no_wait": True}, count)
            if messages[0]["reply"] and not messages[-1]["reply"]:
                self.dry.add(info["name"])
            if info["config"]["ack_policy"] != "none":
                self.unacked += [message["reply"] for message in messages if message["reply"]]

    def ack(self):
        if self.unacked:
            reply = self.rng.choice(self.unacked)
            kind = self.rng.choice(("", "+ACK", "+ACK", "-NAK", "-NAK", "+TERM", "+WPI"))
            self.both(StreamTalk.request, reply, kind)
            if kind not in ("-NAK", "+WPI"):
                self.unacked.remove(reply)

    def restart(self):
        self.forgotten |= {name: sequence for name, sequence in self.ids.items()
                           if "error" in self.api("STREAM.MSG.GET.S", {"seq": sequence})}
        print("restart")
        for talk in self.talks:
            talk.restart()


def test_the_answers_are_the_same(server, seed, reference_command):
    flags = ("-js", "-sd", "{dir}/js")
    talks = [StreamTalk(server(*flags)), StreamTalk(server(*flags, command=reference_command))]
    try:
        Sequence(seed, talks).run()
    finally:
        for talk in talks:
            talk.close()
