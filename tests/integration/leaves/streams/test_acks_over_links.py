"""Each side of a link has a stream Q with a consumer c, and an ack must reach only the one that it is for."""
import json

import pytest

from account_user import User, wait_for_path
from harness import wait_for


class Side:
    def __init__(self, server):
        self.server, self.name = server, server.name
        self.api("STREAM.CREATE.Q", name="Q", subjects=[f"{self.name}.job"])
        self.api("CONSUMER.CREATE.Q.c", stream_name="Q", config={
            "durable_name": "c", "deliver_subject": "to." + self.name, "ack_policy": "explicit",
            "ack_wait": 3600 * 10**9})

    def api(self, request, **body):
        with User(self.server).subscribe("answer." + self.name) as client:
            client.publish("$JS.API." + request, json.dumps(body).encode() if body else b"", "answer." + self.name)
            answer = json.loads(client.next().body)
        assert "error" not in answer, answer
        return answer

    def deliver(self, workers):
        """Returns the ack subjects that each worker has got for the first two messages."""
        subject = "to." + self.name
        with User(self.server) as publisher:
            for worker in workers:
                worker.subscribe(subject, self.name)
                pass_links(worker, [self])
            for _ in range(2):
                publisher.publish(f"{self.name}.job")
            return [[worker.next().reply for _ in range(2)] for worker in workers]

    def pending(self):
        return self.api("CONSUMER.INFO.Q.c")["num_ack_pending"]


def pass_links(worker, sides):
    """Until all that it has published has arrived there, and so has its interest."""
    for side in sides:
        with User(side.server).subscribe("barrier." + side.name) as behind:
            wait_for_path(worker, "barrier." + side.name, behind)


def check_acks(nodes, commands, has_domains):
    def top(name):
        return f'jetstream {{store_dir: "{{dir}}/store"\n{f"domain: {name}" if has_domains else ""}\n}}'

    hub = nodes.hub(command=commands[0], top=top("hub"))
    leaves = [nodes.leaf(hub, name=f"edge{number}", command=command, top=top(f"edge{number}"))
              for number, command in enumerate(commands[1:])]
    hub.wait_for_links(len(leaves))
    sides = [Side(server) for server in (hub, *leaves)]
    workers = [User(side.server) for side in sides]
    for worker in workers:
        pass_links(worker, sides)
    replies = [side.deliver(workers) for side in sides]
    pending = [2] * len(sides)
    martlets = [place for place, command in enumerate(commands) if command is None]
    for number, side in enumerate(sides):
        # One by a client of the consumer's own server, and one by a client of another Martlet, if there is any.
        remote = max((place for place in martlets if place != number), default=number)
        for message, place in enumerate((number, remote)):
            reply = replies[number][place][message]
            tokens = reply.split(".")
            assert (len(tokens), int(tokens[4]), int(tokens[5])) == (9, 1, message + 1)
            workers[place].publish(reply, b"+ACK")
            pass_links(workers[place], sides)
            pending[number] -= 1
            wait_for(lambda side=side, left=pending[number]: side.pending() == left, f"{reply} is taken")
            assert [one.pending() for one in sides] == pending, reply
    for worker in workers:
        worker.close()


@pytest.mark.parametrize("has_domains", [True, False])
def test_an_ack_leaves_the_namesakes_on_a_hub_and_its_leaves(nodes, has_domains):
    check_acks(nodes, [None, None, None], has_domains)
