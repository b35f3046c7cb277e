"""Consumers that are stuck in each of the ways that the monitor tells apart."""
from roaming_client import HOUR_NS

HOSTILE_KEY = '<img src=x onerror=alert(1)>"\\{a="b"}\x1b[2J\u202e'


def publish_many(app, subject, count, headers=None):
    for queue in [app.send(subject, "SECRET", headers) for _ in range(count)]:
        assert "error" not in app.next(queue).json()


def add_idle_consumers(app, stream, count, **config):
    for at in range(0, count, 200):
        queues = [app.send(f"$JS.API.CONSUMER.CREATE.{stream}.c{number}",
                           {"stream_name": stream, "config": {"name": f"c{number}", "mem_storage": True,
                                                              "inactive_threshold": HOUR_NS, **config}})
                  for number in range(at, min(at + 200, count))]
        assert all("error" not in app.next(queue).json() for queue in queues)


def block_key(app, stream, name, held, window=1000):
    """Publishes `held` messages behind one that is then delivered three times. Returns its last delivery."""
    app.add_consumer(stream, name, filter_subject=stream + ".keyed", deliver_policy="new",
                     metadata={"martlet.order_by": "header:Key", "martlet.order_window": str(window)})
    publish_many(app, stream + ".keyed", 1 + held, {"Key": HOSTILE_KEY})
    # The request stays open, so the consumer reads on in search of another key.
    reply = f"_INBOX.blocked.{name}"
    sid = app.subscribe(reply)
    app.publish(f"$JS.API.CONSUMER.MSG.NEXT.{stream}.{name}", {"batch": 10_000, "expires": HOUR_NS}, reply=reply)
    for _ in range(2):
        app.request(app.next(sid).reply, "-NAK")
    return app.next(sid)


def terminate_without_a_target(app, stream, name, count, max_ack_pending):
    """No stream listens for the dead letters of the `count` messages."""
    app.add_consumer(stream, name, filter_subject=stream + ".bad", deliver_policy="new",
                     max_ack_pending=max_ack_pending, metadata={"martlet.dead_letter": "term"})
    publish_many(app, stream + ".bad", count + 5)
    for message in app.pull(stream, name, count):
        app.publish(message.reply, "+TERM")
    app.flush()
