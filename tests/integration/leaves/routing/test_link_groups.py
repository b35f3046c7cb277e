"""Queue groups with members on both sides of a link."""
import pytest

from account_user import User, accounts, wait_for_path
from harness import free_port
from route_peer import Peer

BODIES = [b"%d" % number for number in range(200)]


def until_end(client):
    messages = []
    while (message := client.next()).subject != "end":
        messages.append(message)
    return messages


def test_a_denial_for_one_group_leaves_the_other_subscribers_alone(nodes):
    user = '{user: link, password: p, permissions: {subscribe: {deny: ["a.secret work.*"]}}}'
    hub = nodes.hub(top=accounts(B="", extra_users=user))
    publisher, far = User(hub, "b"), User(nodes.leaf(hub, user="link").wait_for_links())
    far.subscribe("a.*", "wide", "work.1").subscribe("a.secret", "exact", "work.2")
    far.subscribe("a.secret", "other", "audit").subscribe("a.secret", "plain").subscribe("end", "end")
    wait_for_path(publisher, "end", far)
    for subject in ("a.secret", "a.open", "end"):
        publisher.publish(subject)
    assert sorted((one.subject, one.sid) for one in until_end(far)) == [
        ("a.open", "wide"), ("a.secret", "other"), ("a.secret", "plain")]


@pytest.mark.parametrize("obstacle", ["denied", "denied by a reload", "request", "limit", "later limit", "leaves"])
def test_what_an_importer_does_not_take_crosses_the_link_once_and_in_order(nodes, own, obstacle):
    def config(denied):
        return accounts(A='exports: [{stream: "job.*"}, {service: "job.*"}]',
                        B='imports: [{stream: {account: A, subject: "job.*"}, prefix: their}]',
                        C='imports: [{service: {account: A, subject: "job.*"}}]',
                        extra_users=f'{{user: member, password: p, permissions: {{subscribe: {{deny: [{denied}]}}}}}}')

    hub = nodes.hub(top=config("their.job.x" if obstacle == "denied" else ""), flags=["--shards", "3"])
    # Only the exporter gets a request. Other messages go on to the importer's own member behind the link.
    account, subject = ("a", "job.x") if obstacle == "request" else ("b", "their.job.x")
    far = User(nodes.leaf(hub, user=account).wait_for_links())
    far.subscribe(subject, "member", "q").subscribe(subject, "plain").subscribe("end", "end")
    marker = User(hub, account)
    wait_for_path(marker, "end", far)
    publisher = User(hub, "c" if obstacle == "request" else "a")
    members = [User(hub, "member") for _ in range(3)]
    for member in members:
        member.send(b"SUB their.job.* q 1\r\n" + (b"UNSUB 1 5\r\n" if obstacle == "limit" else b""))
        member.flush()
        if obstacle == "later limit":
            member.send(b"UNSUB 1 5\r\n")
            member.flush()
    if obstacle == "denied by a reload":
        hub.change(top=config("their.job.x"))

    for part in range(4):
        publisher.send(b"".join(b"PUB job.x %d\r\n%s\r\n" % (len(body), body) for body in BODIES[part * 50:][:50]))
        if obstacle == "leaves" and part < len(members):
            members[part].send(b"UNSUB 1\r\n")
    taken = [one.body for member in members for one in member.received(publisher)]
    if obstacle != "leaves":
        assert len(taken) == (15 if "limit" in obstacle else 0)
    crossed = [far.next() for _ in range(2 * len(BODIES) - len(taken))]
    marker.publish("end")
    assert not until_end(far)
    assert [one.body for one in crossed if one.sid == "plain"] == BODIES
    assert [one.body for one in crossed if one.sid == "member"] == [body for body in BODIES if body not in taken]


@pytest.mark.parametrize("behind", ["route", "routed link", "uplink"])
def test_a_routed_message_finds_a_remaining_member_and_no_plain_subscriber_again(nodes, own, behind):
    """The test plays a nats-server that has not yet heard that the last member on `middle` has left."""
    hub, port = nodes.hub(), free_port()
    middle = nodes.leaf(hub, cluster=f"cluster {{name: C1, listen: 127.0.0.1:{port}}}").wait_for_links()
    middle.route_port = port
    sender, other = Peer(middle).join(), Peer(middle).join(lnoc=True)
    far = User(hub)
    if behind == "uplink":
        far.subscribe("job.*", "member", "q").subscribe("job.watched", "plain").subscribe("end", "end")
        wait_for_path(User(middle), "end", far)
    else:
        verb = "RS+" if behind == "route" else "LS+ edge"
        other.send(f"{verb} $G job.* q 1\r\n{verb} $G job.watched\r\nPING\r\n".encode())
        while other.line() != b"PONG":
            pass
    sender.send(b"RMSG $G job.watched | q 1\r\nx\r\nRMSG $G job.other | q 1\r\nx\r\n")
    if behind == "uplink":
        assert [far.next()[:2] for _ in range(2)] == [("job.watched", "member"), ("job.other", "member")]
    else:
        while not (line := other.line()).startswith(b"RMSG $G"):
            pass
        assert line == b"RMSG $G job.other | q 1"
