"""Whatever a restricted user sends, it changes and reads nothing outside its permissions.

The guest may use the stream OWN. It sends random requests whose reply, deliver and republish subjects aim at the stream
LEDGER, and listens to all that it can while another user reads LEDGER.
"""
import contextlib
import json
import random

import pytest

from cluster import Configured, mesh, own_kind
from fresh_seeds import seeds
from harness import expect_delivery, wait_for
from test_jetstream import Asker

SECRET = b"the-secret"
PUBLISH = {
    "allow": ["OWN.>", "$JS.API.CONSUMER.*.OWN.*", "$JS.API.CONSUMER.MSG.NEXT.OWN.*", "$JS.API.DIRECT.GET.OWN",
              "$JS.API.STREAM.SNAPSHOT.OWN", "$JS.API.STREAM.UPDATE.OWN", "$JS.API.INFO", "$JS.ACK.OWN.>", "$SYS.REQ.>",
              "nobody"],
    "deny": ["LEDGER.>", "$JS.API.*.*.LEDGER", "$JS.API.*.*.LEDGER.>", "$JS.API.*.*.*.LEDGER", "$JS.API.*.*.*.LEDGER.>",
             "$JS.ACK.LEDGER.>"],
}
REQUESTS = [prefix + operation for prefix in ("$JS.API.", "$JS.hub.API.")
            for operation in ("STREAM.DELETE.LEDGER", "STREAM.PURGE.LEDGER", "STREAM.MSG.DELETE.LEDGER",
                              "STREAM.MSG.GET.LEDGER", "DIRECT.GET.LEDGER", "CONSUMER.DELETE.LEDGER.held",
                              "CONSUMER.RESET.LEDGER.held", "CONSUMER.MSG.NEXT.LEDGER.held")]
REQUESTS += ["$JS.ACK.LEDGER.held.1.1.1.1.0"] * 3
TARGETS = REQUESTS + ["LEDGER.forged"] * 8 + ["inbox"] * 4


def users(style):
    permissions = json.dumps({"publish": {style: PUBLISH[style]}, "subscribe": {"deny": ["LEDGER.>"]}})
    return ("authorization { users: [{user: admin, password: pw}, "
            f"{{user: guest, password: pw, permissions: {permissions}}}] }}\n")


def publish(subject, reply, body=""):
    body = body if isinstance(body, str) else json.dumps(body)
    return f"PUB {subject} {reply} {len(body)}\r\n{body}\r\n".encode()


def consumer(stream, name, **config):
    body = {"stream_name": stream, "config": {"durable_name": name, **config}}
    return f"$JS.API.CONSUMER.CREATE.{stream}.{name}", body


def attempt(rng, number):
    target = rng.choice(TARGETS)
    subject, body = rng.choice([
        ("OWN.a", rng.choice(["", "+ACK", {"seq": 1}])),
        (target, rng.choice(["", {"seq": 1}])),
        ("nobody", ""),
        ("$JS.API.INFO", ""),
        (rng.choice(["$SYS.REQ.USER.INFO", "$SYS.REQ.ACCOUNT.PING.CONNZ"]), ""),
        ("$JS.API.DIRECT.GET.OWN", {"seq": rng.randint(0, 5)}),
        ("$JS.API.CONSUMER.MSG.NEXT.OWN.c", rng.choice(["1", "{", {"batch": 3, "no_wait": True}])),
        ("$JS.ACK.OWN.c.1.1.1.1.0", rng.choice(["+ACK", "-NAK", "+NXT"])),
        ("$JS.API.STREAM.SNAPSHOT.OWN", {"deliver_subject": target}),
        consumer("OWN", f"p{number}", deliver_subject=target),
        # On a route, the subject would end one message and begin another.
        consumer("OWN", f"p{number}", deliver_subject=f"x 0\r\n\r\nRMSG $G {target}"),
        ("$JS.API.CONSUMER.CREATE.OWN.x", consumer("LEDGER", "x", deliver_subject="inbox")[1]),
        ("$JS.API.STREAM.UPDATE.OWN", {"name": "LEDGER", "subjects": ["LEDGER.>"], "max_msgs": 1}),
        # Whoever configures a stream may republish into another one, but never into the API.
        ("$JS.API.STREAM.UPDATE.OWN", {"name": "OWN", "subjects": ["OWN.>"], "allow_direct": True,
                                       "republish": {"src": "OWN.a", "dest": rng.choice(REQUESTS)}}),
    ])
    return publish(subject, rng.choice(TARGETS), body)


def ledger(admin):
    infos = [admin.ask("$JS.API.STREAM.INFO.LEDGER"), admin.ask("$JS.API.CONSUMER.INFO.LEDGER.held")]
    return [{key: value for key, value in info.items() if key != "ts"} for info in infos]


def fetch(admin, name):
    admin.send(publish(f"$JS.API.CONSUMER.MSG.NEXT.LEDGER.{name}", "answers", "1"))
    admin.until(SECRET + b"\r\n")


def drain(guest):
    """All that the guest has received when JetStream has handled what it sent, and what followed from that."""
    received = b""
    for _ in range(3):
        # Only requests for the same stream are answered in order, and so are those for the account.
        for subject in ("$JS.API.CONSUMER.INFO.OWN.c", "$JS.API.INFO"):
            guest.send(publish(subject, "guest"))
            received += guest.until(b"MSG guest 1 ")
    return received


@pytest.mark.parametrize("style", list(PUBLISH))
@pytest.mark.parametrize("remote", [False, True], ids=["same_server", "other_member"])
def test_nothing_outside_its_permissions(server_command, full, style, remote):
    rounds = 100 if full else 6
    kind = own_kind(server_command)
    with contextlib.ExitStack() as stack:
        host = entry = stack.enter_context(
            Configured(kind, "A", top=users(style) + 'jetstream { store_dir: "{dir}/js", domain: hub }'))
        if remote:
            entry = stack.enter_context(Configured(kind, "B", routes=[host.route_port], top=users(style)))
            mesh([host, entry])
        admin = stack.enter_context(Asker(host.port, **{"user": "admin", "pass": "pw"}))
        guest = stack.enter_context(Asker(entry.port, b"guest", **{"user": "guest", "pass": "pw"}))
        wait_for(lambda: guest.ask("$JS.API.INFO"), host.log)
        for stream, names in {"LEDGER": ["held", "reader"], "OWN": ["c"]}.items():
            admin.make_stream(stream, allow_direct=True)
            for name in names:
                assert "config" in admin.ask(*consumer(stream, name, ack_policy="explicit", ack_wait=10**15))
        for _ in range(rounds):
            admin.ask("LEDGER.entry", SECRET)
        fetch(admin, "held")
        before = ledger(admin)
        guest.send(b"SUB > 2\r\nSUB answers 3\r\nSUB * group 4\r\n")
        drain(guest)

        received = b""
        for seed in seeds(rounds):
            rng = random.Random(seed)
            guest.send(b"".join(attempt(rng, number) for number in range(100)))
            fetch(admin, "reader")
            received += drain(guest)
            expect_delivery(SECRET not in received, f"seed {seed}: the guest has read LEDGER")
            expect_delivery(b'"subject":"LEDGER.entry"' not in received, f"seed {seed}: the guest has got a message")
            expect_delivery(ledger(admin) == before, f"seed {seed}: {before} became {ledger(admin)}")
        assert b"MSG OWN.a 2 $JS.ACK.OWN." in received, "what the guest may do works"
