"""A cluster whose accounts share subjects is rolled from nats-server to this server and back, with the same files.

After each step every member publishes and asks through imports, and every member listens and answers. So each pair
of kinds is tried in both directions. In operator mode each step also pushes a change to the new member.
"""
import collections
import contextlib
import itertools
import select
import time

import pytest

from deployments import Connection, Operator, Static, cluster_blocks
from harness import wait_for
from server_process import PATIENCE_SECONDS, WrongDelivery
from tenancy import SERVICE, STREAM, Account, Export, Import, User

MEMBERS = range(3)
ROUNDS = 20


def accounts():
    users = {"all": User()}
    return {
        "SHOP": Account(users=users, exports=[
            Export(STREAM, "news.>"), Export(SERVICE, "price.*", ("BUYER",)),
            Export(SERVICE, "order.*.*", position=2)]),
        "BUYER": Account(users=users, imports=[
            Import(STREAM, "SHOP", "news.>", "shop.>"), Import(SERVICE, "SHOP", "price.*", "ask.*"),
            Import(SERVICE, "SHOP", "order.BUYER.*", "buy.*")]),
        "OTHER": Account(users=users),
    }


class Traffic:
    """A client of each account on each member."""

    def __init__(self, stack, deployment, members):
        self.clients = {(name, at): stack.enter_context(Connection(members[at].port, deployment.login(name, "all")))
                        for name in deployment.accounts for at in MEMBERS}
        self.numbers = itertools.count()
        self.heard = collections.Counter()
        for at in MEMBERS:
            self.clients["SHOP", at].subscribe(f"price.{at}", "serve")
            self.clients["SHOP", at].subscribe("order.*.*", "serve-group", "clerks")
            self.clients["BUYER", at].subscribe("shop.all", f"news{at}")
            self.clients["BUYER", at].subscribe("shop.all", "group", "readers")
            # These groups have no member where the message is published, unless that is member `at`.
            self.clients["BUYER", at].subscribe(f"shop.to.{at}", f"lone{at}", "lone")
            self.clients["SHOP", at].subscribe(f"price.lone{at}", "serve-lone", "lone")
            self.clients["BUYER", at].subscribe(f"inbox.{at}", f"answer{at}")
            self.clients["OTHER", at].subscribe(">", "stranger")

    def send(self):
        """Returns the (sid, text) that must be heard."""
        wanted = []
        for at in MEMBERS:
            for subject, sids in (("news.all", ["group", *(f"news{to}" for to in MEMBERS)]),
                                  *((f"news.to.{to}", [f"lone{to}"]) for to in MEMBERS)):
                text = f"{subject} from {at}, number {next(self.numbers)}"
                self.clients["SHOP", at].publish(subject, text)
                wanted += [(sid, text) for sid in sids]
            for subject, sid in (("buy.tea", "serve-group"), *((f"ask.{to}", "serve") for to in MEMBERS),
                                 *((f"ask.lone{to}", "serve-lone") for to in MEMBERS)):
                text = f"{subject} from {at}, number {next(self.numbers)}"
                self.clients["BUYER", at].publish(subject, text, f"inbox.{at}")
                wanted += [(sid, text), (f"answer{at}", text)]
        return wanted

    def missing(self, wanted, seconds):
        while late := [one for one in wanted if not self.heard[one]]:
            ready = select.select(self.clients.values(), [], [], seconds)[0]
            if not ready:
                break
            for client in ready:
                client.read()
                for message in (one for one in client.drain() if one.body):
                    self.heard[message.sid, message.body] += 1
                    if message.sid == "stranger" or self.heard[message.sid, message.body] > 1:
                        raise WrongDelivery(f"not for this subscription, or twice: {message}")
                    if message.reply:
                        client.publish(message.reply, message.body)
        return late


def await_accounts(deployment, reference):
    """nats-server can refuse a valid JWT just after its start, while its routes come up."""
    def admits_all():
        with contextlib.suppress(EOFError):
            for name in deployment.accounts:
                Connection(reference.port, deployment.login(name, "all")).close()
            return True
        return False

    wait_for(admits_all, reference.log)


def expect_traffic(deployment, members, kinds):
    """Once the routes are there, nothing may be lost."""
    for kind, member in zip(kinds, members, strict=True):
        if kind == "nats-server":
            await_accounts(deployment, member)
    with contextlib.ExitStack() as stack:
        try:
            traffic, deadline = Traffic(stack, deployment, members), time.monotonic() + PATIENCE_SECONDS
        except EOFError as refusal:
            logs = [f"--- {kind}\n{one.log()[-3000:]}" for kind, one in zip(kinds, members, strict=True)]
            raise AssertionError("\n".join(["a login is refused", *logs])) from refusal
        while late := traffic.missing(traffic.send(), 0.1):
            assert time.monotonic() < deadline, f"with {kinds} these never arrive: {late}"
        if late := traffic.missing([one for _ in range(ROUNDS) for one in traffic.send()], PATIENCE_SECONDS):
            raise WrongDelivery(f"with {kinds} these are lost: {late[:10]}")


def expect_update(deployment, members, at, step):
    """A new import, pushed to one member, works on all."""
    deployment.accounts["BUYER"].imports.append(Import(STREAM, "SHOP", f"news.step{step}", f"step{step}"))
    deployment.apply(members[at:] + members[:at], None)
    for member in members:
        with Connection(member.port, deployment.login("SHOP", "all")) as shop, \
                Connection(member.port, deployment.login("BUYER", "all")) as buyer:
            buyer.subscribe(f"step{step}", 1)
            buyer.flush()
            shop.publish(f"news.step{step}")
            while not buyer.messages:
                buyer.read()


@pytest.mark.parametrize("mode", [Static, Operator])
def test_imports_work_at_each_step(mode, server, server_command, reference_command):
    deployment = mode(accounts())
    commands = {"nats-server": reference_command, "martlet": server_command}
    kinds = ["nats-server" for _ in MEMBERS]
    members = [server(command=reference_command, config=block + deployment.config())
               for block in cluster_blocks(len(MEMBERS))]
    expect_traffic(deployment, members, kinds)
    for step, (kind, at) in enumerate(itertools.product(("martlet", "nats-server"), MEMBERS)):
        members[at].end()
        kinds[at], members[at].command = kind, commands[kind]
        members[at].start()  # in the same folder, so with the JWTs that the other kind has stored
        expect_traffic(deployment, members, kinds)
        if mode is Operator:
            expect_update(deployment, members, at, step)
