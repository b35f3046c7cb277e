"""What the tests of monitoring share: accounts, a played leaf node, and requests with several answers."""
import itertools
import json

from harness import Client, wait_for

_numbers = itertools.count()


def tenants(*names, rules="", **blocks):
    """Account A has the user a, and so on. The user `link` is in the first one, with `rules` as its permissions."""
    link = f"{{user: link, password: p, permissions: {{{rules}}}}}"
    lines = [f"{name}: {{users: [{{user: {name.lower()}, password: p}}, {link if name == names[0] else ''}]"
             f"\n{blocks.get(name, '')}}}" for name in (*names, "SYS")]
    return "system_account: SYS\naccounts {\n" + "\n".join(lines) + "\n}\n"


class PlayedLeaf(Client):
    """The far end of a link, which the hub has taken with all of `interest`."""

    def __init__(self, hub, name, user="a", interest=(), password="p", **members):
        super().__init__(hub.leaf_port, greet=False)
        self.read_info()
        connect = {"name": name, "cluster": name, "user": user, "pass": password, "headers": True, "protocol": 3,
                   "version": "2.15.4", **members}
        lines = [f"CONNECT {json.dumps(connect)}", *(f"LS+ {one}" for one in interest)]
        self.send("".join(line + "\r\n" for line in lines).encode())
        if password == "p":
            self.received()

    def received(self):
        self.send(b"PING\r\n")
        return self.until(b"PONG\r\n")


def inbox(user):
    subject = f"_INBOX.{next(_numbers)}"
    user.subscribe(subject, subject)
    return subject


def answers(user, subject, count=1, body=b"", headers=None):
    """The answers by the name of their server."""
    reply = inbox(user)
    user.publish(subject, body, reply, headers)
    found = {}
    while len(found) < count:
        message = user.next()
        if message.subject == reply:
            answer = json.loads(message.body)
            assert answer["server"]["name"] not in found
            found[answer["server"]["name"]] = answer
    return found


def wait_for_subject(node, subject, links=1):
    def wanted():
        return sum(subject in one.get("subscriptions_list", ()) for one in node.json("/leafz?subs=1")["leafs"])
    wait_for(lambda: wanted() >= links, f"interest in {subject} on {node}")


def next_event(admin, suffix, wanted=lambda _: True):
    while True:
        message = admin.next()
        if message.subject.endswith(suffix) and wanted(event := json.loads(message.body)):
            return event
