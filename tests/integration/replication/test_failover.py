"""What a member does with its clients' messages between the crash of a leader and the next one."""
import signal

from harness import PATIENCE_SECONDS, wait_for
from upgrades import upgrade


def lose_leader(cluster):
    """Returns a client's member, and the stopped one without which there is no election."""
    leader, own, other = cluster.members
    cluster.app.add_stream("S")
    cluster.lead_on("S", leader)
    other.signal(signal.SIGSTOP)
    leader.kill()
    wait_for(lambda: leader.name not in {route["remote_name"] for route in own.json("/routez")["routes"]}, "the loss")
    return own, other


def test_each_publish_is_answered_and_stored_once_in_order(new_cluster):
    cluster = new_cluster()
    own, other = lose_leader(cluster)
    client = cluster.client(own)
    waiting = [client.send("S.a", number) for number in range(50)]
    client.flush()
    other.signal(signal.SIGCONT)
    answers = [client.take(queue, PATIENCE_SECONDS) for queue in waiting]
    # The simulator checks that none is refused, since that depends on time.
    stored = [answer.json()["seq"] for answer in answers if not answer.status]
    assert stored == list(range(1, client.count("S") + 1))


def test_without_a_majority_a_publish_is_refused_and_never_stored(new_cluster):
    cluster = new_cluster()
    own, other = lose_leader(cluster)
    client = cluster.client(own)
    answer = client.take(client.send("S.a"), PATIENCE_SECONDS)
    other.signal(signal.SIGCONT)
    assert answer.status.startswith("503")
    assert client.put("S.a") and client.count("S") == 1


def test_an_upgrade_leaves_no_held_publish_unanswered(new_cluster):
    cluster = new_cluster()
    own, other = lose_leader(cluster)
    other.kill()
    client = cluster.client(own)
    waiting = client.send("S.a")
    client.flush()
    upgrade(own)
    assert client.take(waiting, PATIENCE_SECONDS).status.startswith("503")
