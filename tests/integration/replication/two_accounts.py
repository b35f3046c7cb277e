"""The account APP has streams, and OTHER imports them as the NATS documentation describes."""
import json

from harness import wait_for
from roaming_client import RoamingClient

JETSTREAM = 'jetstream { store_dir: "{dir}/store" }\n'
EXTERNAL = {"api": "JS.app.API", "deliver": "copies"}
FLOW_IMPORT = '{service: {account: APP, subject: "$JS.FC.>"}}'


def accounts(flow=FLOW_IMPORT, app="jetstream: enabled", other="jetstream: enabled"):
    return f"""accounts {{
  APP {{ {app}
    users: [{{user: app, password: app}}]
    exports: [{{service: "$JS.API.>", response_type: stream}}, {{service: "$JS.ACK.>"}}, {{service: "$JS.FC.>"}}
              {{service: "S.>", response_type: stream}}, {{service: "$KV.>"}}, {{stream: "copies.>"}}] }}
  OTHER {{ {other}
    users: [{{user: other, password: other}}]
    imports: [{{service: {{account: APP, subject: "$JS.API.>"}}, to: "JS.app.API.>"}}
              {{service: {{account: APP, subject: "$JS.ACK.>"}}}}
              {{service: {{account: APP, subject: "S.>"}}, to: "app.S.>"}}
              {{service: {{account: APP, subject: "$KV.>"}}, to: "JS.app.API.$KV.>"}}
              {{stream: {{account: APP, subject: "copies.>"}}}}
              {flow}] }}
  SYS {{ users: [{{user: sys, password: sys}}] }}
}}
system_account: SYS
"""


class SingleClient(RoamingClient):
    """For a server that is in no cluster."""

    def __init__(self, server, user="app", prefix="$JS.API."):
        super().__init__([server], user, prefix)

    def add_stream(self, name, replicas=1, **config):
        return super().add_stream(name, replicas, **config)

    def try_add_stream(self, name, replicas=1, **config):
        return super().try_add_stream(name, replicas, **config)

    def info(self, stream):
        return self.api("STREAM.INFO." + stream)


def flood(client, subject, count, size):
    """Publishes without waiting for each acknowledgement; returns the last sequence."""
    for number in range(count - 1):
        client.publish(subject, str(number).encode().ljust(size, b"."))
    return client.put(subject, b"last")


def wait_for_copy(client, stream, expected):
    """`expected` has the bodies by sequence."""
    wait_for(lambda: client.count(stream) >= len(expected), lambda: client.info(stream))
    assert client.messages(stream) == expected


def consumers_made(client):
    """Returns a function that lists the streams on which the client's server has been asked for a consumer since."""
    sid = client.subscribe("$JS.EVENT.ADVISORY.API")

    def streams():
        client.flush()
        audits = [message.json() for message in client.queues[sid]]
        return sorted(json.loads(one["request"])["stream_name"] for one in audits
                      if ".CONSUMER.CREATE." in one["subject"])
    return streams
