"""What docs/results.md shows. It is fixed here, before anything is measured."""
from dataclasses import dataclass


@dataclass(frozen=True)
class Scenario:
    name: str
    run: str  # arguments of `martlet bench`; {time} and {count} grow with --scale
    figures: tuple[str, ...] = ("*_per_second", "server_cpu_*")  # patterns for ids; the chart shows the first
    count: int = 0
    headline: bool = False  # the README shows its first figure


@dataclass(frozen=True)
class Comparison:
    title: str
    text: str
    servers: dict[str, str]  # Martlet first, then nats-server or what else it is compared with
    scenarios: list[Scenario]
    rounds: int = 6  # the fewest that give an interval
    in_chart: bool = True
    flags: str = ""  # more for `martlet bench compare`


@dataclass(frozen=True)
class Highlight:
    """A row of a report that the chart and the README show."""
    row: str
    scenario: str
    label: str
    higher_is_better: bool
    unit: str = "1/s"
    columns: tuple[int, int] = (0, 1)  # of Martlet and of nats-server


@dataclass(frozen=True)
class Report:
    """The table of another program."""
    title: str
    text: str
    command: str
    count: int = 3  # messages, or rounds
    rows: str = ""  # a pattern for those that the page shows
    highlights: tuple[Highlight, ...] = ()


NEITHER_SYNCS, BOTH_SYNC = (2, 1), (0, 3)
ROUND_TRIP = ("*_p50_us", "*_p99_us", "server_cpu_*")
MIX = ("server_cpu_us_per_message", "deliveries_per_second")
MARTLET_JS = "martlet-server -js -sd store-m"
DEFAULTS = {"Martlet": "martlet-server", "nats-server": "nats-server"}


def both_with(flags: str) -> dict[str, str]:
    return {name: f"{command} {flags}" for name, command in DEFAULTS.items()}


COMPARISONS = [
    Comparison("Core NATS", "Both servers have their default configuration.", DEFAULTS, [
        Scenario("One publisher, one subscriber", "pubsub --size 128 {time}", headline=True),
        Scenario("One to one, 16 KiB", "pubsub --size 16KiB {time}"),
        Scenario("Fan-out to 100 subscribers", "fanout --subs 100 {time}"),
        Scenario("Idle connections", "idle --connections {count} --duration 500ms", ("server_bytes_*",), count=3000,
                 headline=True),
    ]),
    Comparison("Latency", "The floor is a relay that only moves bytes.", DEFAULTS | {"floor": "floor-relay"}, [
        Scenario("Steady 10,000 messages/s", "latency --rate 10k {time}", ROUND_TRIP),
        Scenario("Request/reply, one at a time", "request {time}", ROUND_TRIP, headline=True),
    ]),
    Comparison("Profiles", "Martlet alone, with each `--profile`.",
               {name: f"martlet-server --profile {name}" for name in ("balanced", "latency", "throughput")}, [
        Scenario("Steady 30,000 messages/s", "latency --rate 30k {time}", ROUND_TRIP),
    ], in_chart=False),
    Comparison("Production mix", "Many clients, subjects and sizes, with permissions and TLS.",
               both_with("-c mix.conf --tls --tlscert cert.pem --tlskey key.pem"), [
        Scenario("Production mix over TLS", "mix {time}", MIX, headline=True),
    ], flags="--tlsca cert.pem"),
    Comparison("Many shards", "Martlet alone. Server and load share two CPUs, so this shows what further shards cost, "
               "and not what they gain. `martlet bench scale` measures "
               "a larger machine.", {f"shards: {n}": f"martlet-server -c mix.conf --shards {n}" for n in (1, 2, 8)}, [
        Scenario("Production mix", "mix {time}", MIX),
    ], in_chart=False, flags="--server-cpus 0-1 --load-cpus 0-1"),
    Comparison("JetStream", "A single server. A publisher with few messages in flight waits for Martlet's syncs.",
               {"Martlet": MARTLET_JS, "nats-server": "nats-server -js -sd store-n"}, [
        Scenario("Stream publish, 500 in flight", "js pub async {time}"),
        Scenario("Stream publish, one at a time", "js pub sync {time}", headline=True),
        Scenario("Stream fetch with acks", "js fetch --msgs {count}", count=300_000),
    ]),
    Comparison("JetStream without the sync", "Here Martlet has a `sync_interval` of 2 minutes, like nats-server.",
               {"Martlet": "martlet-server -c unsynced.conf", "nats-server": "nats-server -js -sd store-n"}, [
        Scenario("One at a time, neither synced", "js pub sync {time}", headline=True),
        Scenario("Key/value put, 16 clients, neither synced", "kv put --clients 16 {time}"),
    ]),
    Comparison("JetStream with equal durability", "Here nats-server has `sync_interval: always`.",
               {"Martlet": MARTLET_JS, "nats-server": "nats-server -c always.conf"}, [
        Scenario("Key/value put, 16 clients, both synced", "kv put --clients 16 {time}"),
    ]),
]

BOTH = "--server martlet-server --server nats-server"
PYTHON = "tools/python"  # has cryptography and pytest
PRODUCTION = PYTHON + " bench/streams/stream_production.py --server martlet-server --martlet martlet --rounds {count}"
DELIVERY = "publish to delivery at 500 a second: "
REPORTS = [
    Report("Three replicas with TLS", "Messages have 1 KiB, and the clients are on a follower.", PRODUCTION,
           highlights=(
        Highlight(DELIVERY + "median, µs", "Three replicas, TLS", "p50, publish to delivery", False, "us"),
        Highlight(DELIVERY + "p99, µs", "Three replicas, TLS", "p99, publish to delivery", False, "us"),
    )),
    Report("On a slow disk", "The same, but each server has an emulated network volume: a write takes 2.2 ms, and up "
           "to 3,000 a second overlap.",
           PRODUCTION + " --slow-disks", highlights=(
        Highlight(DELIVERY + "median, µs", "Three replicas, TLS, slow disks", "p50, publish to delivery", False, "us"),
        Highlight(DELIVERY + "median, µs", "The same, both synced", "p50, publish to delivery", False, "us", BOTH_SYNC),
        Highlight(DELIVERY + "median, µs", "The same, neither synced", "p50, publish to delivery", False, "us",
                  NEITHER_SYNCS),
        Highlight("16 publishers that wait for their acks: messages a second", "Slow disks, 16 waiting publishers",
                  "messages per second", True),
    )),
    Report("Streams under `nats bench`", "Three replicas without TLS; the client is on the leader. Its usual payload "
           "is zeros, which nats-server compresses in its Raft log above 8 KiB.",
           "bench/streams/stream_bench.py --server martlet-server --replicas 3 --rounds {count} --scale 3 --unsynced "
           "--only 'publish,|64 KiB|fetch|get, 16'", highlights=(
        Highlight("publish, 500 in flight: messages a second", "Three replicas, 500 in flight", "messages per second",
                  True),
        Highlight("publish, one at a time: messages a second", "Three replicas, one at a time", "messages per second",
                  True),
        Highlight("publish, one at a time: messages a second", "The same, neither synced", "messages per second", True,
                  columns=NEITHER_SYNCS),
        Highlight("publish 64 KiB of random bytes: messages a second", "Three replicas, 64 KiB", "messages per second",
                  True),
    )),
    Report("Replicas", "What a publisher sees when one of three servers goes. The crash meets 1,000 publishes a "
           "second, without retries.",
           "bench/streams/stream_replicas.py --server martlet-server --rounds {count} --only '100 streams|rolling'"),
    Report("A large store", "One stream on a single server, with messages of 16 bytes on 100 subjects. The files are "
           "in the page cache. The first three rows are single runs.",
           "bench/streams/stream_large.py --server martlet-server --messages {count}", count=20_000_000, highlights=(
        Highlight("start after a kill, CPU ms", "20 million messages", "CPU to start after a crash", False, "ms"),
        Highlight("start after a stop, CPU ms", "20 million messages", "CPU to start after a stop", False, "ms"),
        Highlight("replay, messages a second", "20 million messages", "replayed per second", True),
    )),
    Report("Offloaded streams", "Martlet alone, with messages of 1 KiB. The bucket is MinIO, 30 ms away "
           "and without TLS, on the same CPUs. Local files are in the page cache.",
           f"{PYTHON} bench/streams/stream_offload.py speed --server martlet-server --bucket /dev/shm "
           "--rounds {count}"),
    Report("Work queues", "64 workers take 5 ms for each message of a work queue with three replicas and 10,000 keys, "
           "over TLS. The stuck key has 50,000 held messages. nats-server keeps order only with `max_ack_pending: 1`.",
           f"{PYTHON} bench/streams/work_queue_bench.py --server martlet-server --reference nats-server "
           "--load work-queue-load --tls --shards 2 --rounds {count}", rows="messages/s|out of order|Held"),
    Report("Upgrades", "One publisher sends 10,000 numbered messages a second to 10,000 connections in turn. The pause "
           "is the longest gap in another 1,000 a second between two other connections; the delay is that of the "
           "slowest message that arrived. The 10,000 only receive; if all of them sent, the pause would be "
           "longer. Martlet is upgraded in place five times, also with TLS 1.3 on all connections. "
           "nats-server runs once, as one of two members: its shortest lame duck mode moves all clients to the other, "
           "and they reconnect at once. That is one step of a rolling upgrade.",
           f"{PYTHON} bench/upgrades/upgrade_bench.py --server martlet-server --nats-server nats-server "
           "--case small --case tls --case large"),
    Report("Clusters", "Publisher and subscriber are on different members.",
           f"bench/routes/route_bench.py --martlet martlet {BOTH} --only 'queue of 10|mix' --rounds {{count}}"),
    Report("Gateways", "CPU time of two servers in different clusters, with TLS between them.",
           f"{PYTHON} bench/gateways/gateway_bench.py --martlet martlet {BOTH} --only 'TLS, 2' --rounds {{count}}"),
    Report("Leaf nodes", "Resident memory of a hub with `isolate_leafnode_interest`, in one run.",
           f"bench/leaves/leaf_bench.py --martlet martlet {BOTH} --messages 0 --links 1000"),
    Report("MQTT", "The clients speak 3.1.1. At QoS 1, 100 publishers send to one subscriber. Mosquitto keeps messages "
           "and sessions only in memory. Brackets have Martlet's figure divided by the one before them.",
           "bench/mqtt/mqtt_bench.py qos0 qos1 memory --server martlet-server --load mqtt-load --sessions 2000 "
           "--only 'one to one|1 in flight|essions' --rounds {count}"),
    Report("Noisy neighbours", "The longest round trip of two other clients, and the growth of the server's memory, "
           "while one connection causes much work. One run; without `-k` there are some forty cases.",
           f"{PYTHON} -m pytest tests/integration/test_neighbours.py --server martlet-server "
           "-k 'CONNECTs or PINGs or names or MiB' --neighbours-table table"),
]
