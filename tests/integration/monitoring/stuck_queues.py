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
