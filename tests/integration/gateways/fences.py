"""Waits across gateways, where a flush says nothing of other clusters."""
import itertools

from harness import expect_delivery, wait_for

_numbers = itertools.count()


def unique(word):
    return f"{word}.{next(_numbers)}"


def arrivals(publisher, *subscribers):
    """For each subscriber, all that it has got until a later message of the publisher.

    Afterwards the publisher's server also knows of their earlier subscriptions.
    """
    fences = {subscriber: unique("fence") for subscriber in subscribers}
    for subscriber, fence in fences.items():
        subscriber.subscribe(fence, fence)
    waiting = dict(fences)

    def all_passed():
        for fence in waiting.values():
            publisher.publish(fence)
        publisher.flush()
        for subscriber, fence in list(waiting.items()):
            subscriber.flush()
            if any(message.sid == fence for message in subscriber.messages):
                del waiting[subscriber]
        return not waiting

    wait_for(all_passed, lambda: f"a message to each of {[one.info['server_name'] for one in waiting]}")
    for subscriber, fence in fences.items():
        subscriber.send(f"UNSUB {fence}\r\n".encode())
    return [[message for message in subscriber.received() if message.sid != fence]
            for subscriber, fence in fences.items()]


def settle(publisher, *subscribers):
    """Until the publisher's server knows of their subscriptions. None may have a message left."""
    left = arrivals(publisher, *subscribers)
    expect_delivery(not any(left), f"unexpected messages: {str(left)[:1000]}")


def expect_path(publisher, subscriber):
    """A message between these clients arrives once."""
    subject = unique("path")
    settle(publisher, subscriber.subscribe(subject, subject))
    publisher.publish(subject)
    got = [message.subject for message in arrivals(publisher, subscriber)[0]]
    expect_delivery(got == [subject], f"{got} instead of {subject}")


def numbered(count):
    return [b"%d" % number for number in range(count)]


def shares(publisher, subject, members, count=20):
    """How many of so many messages each member of a queue group gets. Each must arrive once."""
    for body in numbered(count):
        publisher.publish(subject, body)
    got = arrivals(publisher, *members)
    bodies = sorted((message.body for messages in got for message in messages), key=int)
    expect_delivery(bodies == numbered(count), f"the group has got {bodies} of {count} messages")
    return [len(messages) for messages in got]


def expect_answers(asker, subject, service, count=50):
    """Asks with a new inbox each time, and waits for none of them. Returns the requests and their inboxes."""
    inboxes = [unique("_INBOX") for _ in range(count)]
    asker.send("".join(f"SUB {inbox} {inbox}\r\nPUB {subject} {inbox} {len(inbox)}\r\n{inbox}\r\n"
                       for inbox in inboxes).encode())
    requests = []
    for _ in inboxes:
        requests.append(service.next())
        service.publish(requests[-1].reply, requests[-1].body)
    expect_delivery([request.body.decode() for request in requests] == inboxes, f"other requests: {requests}")
    # An answer may take another way than a later one, so they have no order.
    answers = [(answer.subject, answer.body.decode()) for answer in (asker.next() for _ in inboxes)]
    expect_delivery(sorted(answers) == sorted(zip(inboxes, inboxes, strict=True)), f"other answers: {answers}")
    assert not service.errors
    return requests, inboxes


def has_responders(asker, subject):
    """What the asker's own server believes. The asker has no other messages on their way."""
    inbox = unique("_INBOX")
    asker.subscribe(inbox, inbox).publish(subject, b"anybody?", inbox)
    refused = any(message.headers.startswith("NATS/1.0 503") for message in asker.received())
    asker.send(f"UNSUB {inbox}\r\n".encode())
    return not refused


def wait_for_no_responders(asker, subject):
    wait_for(lambda: not has_responders(asker, subject), f"the end of the interest in {subject}")
