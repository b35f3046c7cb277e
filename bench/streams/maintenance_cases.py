"""The cases of stream_maintenance.py. Each gets fresh servers and a size, and yields named figures."""
import json
import random
import signal
import time
from collections.abc import Callable, Iterator

from maintenance_data import BUCKET, MARK, add_consumers, ask_all, create, fill, key, pull, state
from steady_publisher import longest_wait
from stream_cluster import SETTLE_SECONDS, Client

# isort: split
from driver import cpu_seconds

from server_process import Server
from test_jetstream import Asker

Figures = Iterator[tuple[str, float]]
MIB = 1 << 20
HOUR = 3600 * 10**9
CHECKPOINT_SECONDS = 11  # Martlet saves one five to ten seconds after a change


def few_subjects(at: int) -> str:
    return f"L.{at % 100}"


def message_id(at: int) -> str:
    return f"Nats-Msg-Id: order-{at:010}{MARK}"


def start(server: Server) -> None:
    server.start(wait=False)
    server.wait_ready(600)


def measure_start(server: Server) -> Figures:
    messages = state(server)["messages"]
    running = server.rss()
    assert server.end(SETTLE_SECONDS) == 0, "no clean stop"
    start(server)
    client = Client([server])
    assert state(server)["messages"] == messages
    client.insist("L.steady", "x")
    time.sleep(1)  # for work that the start has put off
    yield "start, CPU ms", 1000 * cpu_seconds([server])
    yield "memory before the stop, MiB", running / MIB
    yield "most memory in the start, MiB", server.peak_rss() / MIB
    yield "memory after the start, MiB", server.rss() / MIB


def measure_upgrade(server: Server) -> Figures:
    def replace() -> None:
        done = server.upgrade(seconds=SETTLE_SECONDS)
        assert done.returncode == 0, done.stderr
    before = cpu_seconds([server])
    yield "pause, ms", 1000 * longest_wait([server], "L.steady", replace).seconds
    yield "CPU ms", 1000 * (cpu_seconds([server]) - before)


def measure_step_down(servers: list[Server]) -> Figures:
    time.sleep(2)  # for the followers
    operator = Client(servers)
    leader = operator.leader("L")
    before = cpu_seconds(servers)
    wait = longest_wait([servers[leader - 1]], "L.steady",
                        lambda: operator.ask("$JS.API.STREAM.LEADER.STEPDOWN.L", timeout=SETTLE_SECONDS))
    assert operator.leader("L") != leader, "the leader has not changed"
    yield "pause, ms", 1000 * wait.seconds
    yield "CPU of all servers, ms", 1000 * (cpu_seconds(servers) - before)


def upgrade(servers: list[Server], messages: int) -> Figures:
    """upgrade in place with N small messages"""
    fill(create(servers), messages, few_subjects)
    yield from measure_upgrade(servers[0])


def upgrade_ids(servers: list[Server], ids: int) -> Figures:
    """upgrade in place with N recent message ids"""
    fill(create(servers, duplicate_window=HOUR), ids, few_subjects, message_id)
    yield from measure_upgrade(servers[0])


def keys_start(servers: list[Server], keys: int) -> Figures:
    """start of a bucket with N keys"""
    fill(create(servers, **BUCKET), keys)
    yield from measure_start(servers[0])


def step_down(servers: list[Server], subjects: int) -> Figures:
    """step-down with N subjects and 100 consumers that filter by a wildcard"""
    leader = create(servers)
    add_consumers(leader, [f"L.*.event{number}" for number in range(100)])
    fill(leader, subjects, lambda at: f"L.{MARK}{at:04}.event{at % 100}")
    yield from measure_step_down(servers)


def rolling(servers: list[Server], consumers: int) -> Figures:
    """rolling restart with N durable consumers, each with one pending message"""
    def restart() -> None:
        for server in servers:
            server.signal(signal.SIGUSR2)
            assert server.wait(SETTLE_SECONDS) is not None, "lame duck mode does not end"
            start(server)
            deadline = time.monotonic() + SETTLE_SECONDS
            while (health := server.get("/healthz")).status != 200:
                assert time.monotonic() < deadline, health.body
                time.sleep(0.2)
            time.sleep(1)
            Client(servers).leader("L")
    leader = create(servers, max_consumers=consumers)
    add_consumers(leader, [key(number) for number in range(consumers)])
    fill(leader, consumers)
    time.sleep(2)
    yield "pause, ms", 1000 * longest_wait(servers, "L.steady", restart).seconds
    assert state(leader)["consumer_count"] == consumers


def overwrites(servers: list[Server], keys: int) -> Figures:
    """puts to random keys of a bucket of N values of 4,000 bytes, relative to new keys"""
    def rate(numbers: list[int]) -> float:
        began = time.monotonic()
        ask_all(leader, [(key(number), value) for number in numbers])
        return len(numbers) / (time.monotonic() - began)
    leader, value, puts = create(servers, **BUCKET), "x" * 4000, keys // 5
    fill(leader, keys, size=len(value))
    time.sleep(5)
    new = rate(list(range(keys, keys + puts)))
    old = rate(random.Random(1).choices(range(keys), k=puts))
    assert state(leader)["messages"] == keys + puts
    yield "new keys a second", new
    yield "overwrites a second", old
    yield "overwrites, % of new keys", 100 * old / new


def watch_all(server: Server, keys: int) -> None:
    """Reads the last value of each key. It pulls, which needs no answers to flow control."""
    with Asker(server.port) as client:
        client.timeout = SETTLE_SECONDS
        info = client.ask("$JS.API.CONSUMER.CREATE.L.w", {"stream_name": "L", "config": {
            "name": "w", "ack_policy": "none", "deliver_policy": "last_per_subject", "filter_subject": "L.>",
            "mem_storage": True, "inactive_threshold": HOUR}})
        assert info.get("num_pending") == keys, info
        for _ in range(keys // 1000):
            pull(client, "L", "w", 1000)
    ask_all(server, [("$JS.API.CONSUMER.DELETE.L.w", "")])


def housekeeping(servers: list[Server], keys: int) -> Figures:
    """pauses of a memory stream on the shard of N keys with a history, and then of N ids"""
    def grow_ids() -> None:
        fill(create(servers, duplicate_window=HOUR), keys, few_subjects, message_id)
    # A single server has one shard for streams. With a history, a watcher has to pick the last values.
    server = create(servers, **{**BUCKET, "max_msgs_per_subject": 5})
    # In memory, or the waits for its own syncs would hide those for the shard.
    Client(servers).insist("$JS.API.STREAM.CREATE.OTHER", json.dumps({"name": "OTHER", "storage": "memory"}))
    jobs: dict[str, Callable[[], object]] = {
        "idle": lambda: time.sleep(1),
        "growing keys": lambda: fill(server, keys),
        "second values": lambda: fill(server, keys),
        "checkpoint": lambda: time.sleep(CHECKPOINT_SECONDS),
        "watcher of all keys": lambda: watch_all(server, keys),
        "deleting the bucket": lambda: ask_all(server, [("$JS.API.STREAM.DELETE.L", "")]),
        "returning its memory": lambda: time.sleep(5),
        "growing ids": grow_ids,
    }
    for name, job in jobs.items():
        yield f"{name}, pause, ms", 1000 * longest_wait(servers, "OTHER", job).seconds


def fill_with_ttls(servers: list[Server], messages: int) -> None:
    fill(create(servers, allow_msg_ttl=True), messages, few_subjects, lambda _: "Nats-TTL: 720h")


def ttl_start(servers: list[Server], messages: int) -> Figures:
    """start with N messages that have a long Nats-TTL"""
    fill_with_ttls(servers, messages)
    yield from measure_start(servers[0])


def ttl_step_down(servers: list[Server], messages: int) -> Figures:
    """step-down with N messages that have a long Nats-TTL"""
    fill_with_ttls(servers, messages)
    yield from measure_step_down(servers)
