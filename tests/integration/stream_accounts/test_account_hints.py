"""JetStream for an account that only a server without it has fetched."""
import pytest

from harness import free_port, wait_for
from jwts import STREAM_LIMITS
from replicated import Cluster
from resolved import User


@pytest.fixture
def cluster(server_command, operator):
    one = Cluster(server_command, [{}, {}, {}, {"jetstream": None}], top=operator.config())
    yield one
    one.print_logs()
    one.stop()


def test_through_a_member_without_jetstream(cluster, operator):
    *others, plain = cluster.members
    User([plain], operator.add(STREAM_LIMITS)).add_stream("S")
    idle = User([plain], operator.add(STREAM_LIMITS))
    idle.api("INFO")

    # The others forget an account without streams, and cannot fetch it at first.
    idle_token = operator.tokens.pop(idle.user.public)
    for member in others:
        member.kill()
    cluster.revive()
    wait_for(lambda: any(f"cannot look up account '{idle.user.public}'" in one.log() for one in others), "a lookup")
    operator.tokens[idle.user.public] = idle_token
    idle.add_stream("S")


@pytest.mark.parametrize("has_own, prefix", [(False, "$JS.API."), (True, "$JS.west.API.")])
def test_through_a_gateway(server, operator, has_own, prefix):
    ports = {"west": free_port(), "east": free_port()}
    gateways = ", ".join(f'{{name: {name}, url: "nats://127.0.0.1:{port}"}}' for name, port in ports.items())
    west, east = (
        server(config=f"{operator.config()}server_name: {name}\n"
                      f"gateway {{name: {name}, listen: 127.0.0.1:{port}, gateways: [{gateways}]}}\n"
                      + ('jetstream {store_dir: "{dir}/js"}' if has_own or name == "west" else ""))
        for name, port in ports.items())
    account = operator.add(STREAM_LIMITS)
    User([east], account, prefix).add_stream("S", 1)
    assert User([west], account).api("STREAM.NAMES")["streams"] == ["S"]
