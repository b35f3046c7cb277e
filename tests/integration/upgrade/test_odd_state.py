"""Whatever traffic has left in a server, its successor takes. An item that it cannot read costs only that item."""
import json
import random
import re
import sys

import pytest

from account_user import User, accounts, wait_for_path
from fresh_seeds import seeds
from harness import Client, free_port, wait_for
from upgrades import real_program, script, upgrade

CONFIG = accounts(
    A='exports: [{service: "work.>", response_threshold: "1h"}]',
    B='jetstream: enabled, imports: [{service: {account: A, subject: "work.>"}}]',
).replace("{user: a,", '{permissions: {allow_responses: {expires: "1h"}}, user: a,')
PIECES = [b"a", b"b", b"c", b"\r", b"\0", b"\x0b", b"\x0c", b"\x7f", b"\xff", b"\xc2\xa0", b'"', b"\\", b"*", b">",
          b"$1", b"{{", b"@", b".", b"..", b".*.", b".>.", b"_R_.", b"w" * 200]
NUMBERS = [0, 1, 2, 2**31, 2**32, 2**62, 2**63 - 1]
HOUR = 3600 * 10**9


class Odd(Client):
    """Takes any bytes in a subject. Once it is closed, it does nothing."""

    def __init__(self, server, user):
        super().__init__(server.port, greet=False)
        self.read_info()
        self.do(b'CONNECT {"verbose":false,"pedantic":false,"headers":true,"user":"%b","pass":"p"}\r\n' % user)

    def do(self, operations=b""):
        try:
            self.send(operations + b"PING\r\n")
            answer = self.until(b"PONG\r\n")
        except (EOFError, ConnectionError):
            return b"closed"
        return re.sub(rb"(INFO \{.*|PING\r)\n", b"", answer)


def publish(subject, reply=b"", body=b"", headers=b""):
    if not headers:
        return b"PUB %b %b %d\r\n%b\r\n" % (subject, reply, len(body), body)
    head = b"NATS/1.0\r\n%b\r\n" % headers
    return b"HPUB %b %b %d %d\r\n%b%b\r\n" % (subject, reply, len(head), len(head + body), head, body)


def odd_traffic(dice, number):
    """What a client sends before the upgrade and after it. Its subjects are its own."""
    def word(ends=(b"", b"\r")):
        return b"n%d.x%bx" % (number, b"".join(dice.choices(PIECES, k=dice.randrange(3))) + dice.choice(ends))
    subject, queue, sid = (word([b""]) for _ in range(3))  # a carriage return divides the fields of a SUB
    inbox = b"SUB n%d.> 1\r\n" % number
    pull = {"batch": dice.choice(NUMBERS), "max_bytes": dice.choice(NUMBERS), "expires": dice.choice([0, HOUR, 2**62])}
    batch = b"Nats-Batch-Id: %b\r\nNats-Batch-Sequence: " % word()
    return dice.choice([
        (b"SUB %b %b %b\r\nUNSUB %b %d\r\n" % (subject, dice.choice([b"", queue]), sid, sid, dice.choice(NUMBERS)),
         publish(subject) * 3),
        (inbox + publish(b"work." + word(), word(), b"%d" % number), b""),
        (inbox + publish(b"$JS.API.CONSUMER.MSG.NEXT.S.c", word(), json.dumps(pull).encode()), b""),
        (publish(b"s." + word(), headers=batch + b"1\r\n"),
         publish(b"s." + word(), headers=batch + b"2\r\nNats-Batch-Commit: 1\r\n"))])


def api(client, subject, **fields):
    client.publish("$JS.API." + subject, json.dumps(fields).encode() if fields else b"", "inbox")
    answer = json.loads(client.next().body)
    assert "error" not in answer, answer
    return answer


def play(server, seed, step):
    """All that the clients see after `step`."""
    one = server("--shards", "2", config=CONFIG + 'jetstream {store_dir: "{dir}", limits {batch {timeout: "1h"}}}')
    admin, service = User(one, "b").subscribe("inbox"), Odd(one, b"a")
    service.do(b"SUB work.> 1\r\n")
    api(admin, "STREAM.CREATE.S", name="S", subjects=["s.>"], allow_atomic=True, storage="memory")
    api(admin, "CONSUMER.CREATE.S.c", stream_name="S",
        config={"durable_name": "c", "ack_policy": "explicit", "filter_subject": "s.none"})
    dice = random.Random(seed)
    clients = [(Odd(one, b"b"), *odd_traffic(dice, number)) for number in range(100)]
    for client, before, _ in clients:
        client.do(before)
    api(admin, "CONSUMER.INFO.S.c")
    for client, _, _ in clients:
        client.do()
    replies = re.findall(rb" (_R_\.\S+) [\d ]+\r\n", service.do())
    assert replies
    step(one)
    seen = [service.do(b"".join(publish(reply, body=b"answer") for reply in replies))]
    seen += [client.do(after) for client, _, after in clients]
    seen += [api(admin, "CONSUMER.INFO.S.c")["num_waiting"], api(admin, "STREAM.INFO.S")["state"]["messages"]]
    assert seen[-2] > 0 and seen[-1] > 0, "no pull waits, or no batch is stored"
    assert "invalid hand-over record" not in one.log()
    for client, _, _ in clients:
        client.close()
    return seen


@pytest.mark.parametrize("seed", seeds(4))
def test_odd_traffic_ends_as_it_does_without_an_upgrade(server, seed):
    assert play(server, seed, upgrade) == play(server, seed, lambda _: None)


def members(server, **options):
    port = free_port()
    config = CONFIG.replace("jetstream: enabled,", "")
    one = server("-m", "-1", config=config + f"cluster {{name: C, listen: 127.0.0.1:{port}}}", **options)
    peer = server(config=config + f"cluster {{name: C, listen: 127.0.0.1:-1, routes: [nats://127.0.0.1:{port}]}}")
    wait_for(lambda: one.json("/routez")["num_routes"] == 4, "the routes")
    return one, peer


@pytest.mark.parametrize("seed", seeds(2))
def test_odd_interest_and_requests_cross_routes(server, seed):
    both, dice = members(server), random.Random(seed)
    clients = [Odd(both[0], b"a")]
    clients[0].do(b"SUB work.> 1\r\n")
    for number in range(100):
        clients.append(Odd(dice.choice(both), b"b"))
        clients[-1].do(odd_traffic(dice, number)[0])
    for one, other in (both, both[::-1]):
        upgrade(one)
        wait_for_path(User(one, "b"), "plain", User(other, "b").subscribe("plain"))
        assert "invalid hand-over record" not in one.log()


# Runs the new binary with a record in which one subject is invalid.
DAMAGE = """
import ctypes, fcntl, os, sys
record = int(os.environ["MARTLET_HANDOVER"].split(":")[1])
damaged = ctypes.CDLL(None).memfd_create(b"damaged", 2)  # MFD_ALLOW_SEALING; not each build of Python has it
os.write(damaged, os.pread(record, 1 << 24, 0).replace(b"bad.item", b"bad.. em"))
fcntl.fcntl(damaged, 1033, fcntl.fcntl(record, 1034))  # F_ADD_SEALS, F_GET_SEALS
os.dup2(damaged, record)
os.execv(sys.argv[1], sys.argv[1:])
"""


@pytest.mark.parametrize("item", ["client", "request", "route"])
def test_an_unreadable_item_costs_only_itself(server, server_command, item):
    one, peer = members(server, own_binary=True)
    service, bystander = User(one, "a").subscribe("work.>"), User(one, "b").subscribe("good")
    owner = User(peer if item == "route" else one, "b")
    if item == "request":
        owner.publish("work.x", reply="bad.item")
        service.next()
    else:
        wait_for_path(bystander, "bad.item", owner.subscribe("bad.item"))
    bystander.publish("work.x", reply="good")
    reply = service.next().reply
    run = f'{real_program(server_command)} "$@"'
    one.install(script(f"exec {run}", f"exec {sys.executable} -c '{DAMAGE}' {run}"))
    upgrade(one)
    wait_for(lambda: "of its items: invalid hand-over record" in one.log(), one.log)
    service.publish(reply, b"answer")
    assert bystander.next().body == b"answer"
    if item == "client":
        assert owner.rest()[1]
    else:
        wait_for_path(bystander, "later", owner.subscribe("later", 2))
    wait_for_path(User(peer, "b"), "good", bystander)
