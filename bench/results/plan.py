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
    servers: dict[str, str]  # the first is the baseline
    scenarios: list[Scenario]
    rounds: int = 6
    in_chart: bool = True


@dataclass(frozen=True)
class Report:
    """The output of another program, quoted as it is."""
    title: str
    text: str
    command: str
    count: int = 0


ROUND_TRIP = ("*_p50_us", "*_p99_us", "server_cpu_*")
MARTLET_JS = "martlet-server -js -sd store-m"

COMPARISONS = [
    Comparison("Core NATS", "Both servers have their default configuration.",
               {"nats-server": "nats-server", "Martlet": "martlet-server"}, [
        Scenario("One publisher, one subscriber", "pubsub --size 128 {time}", headline=True),
        Scenario("One to one, 16 KiB", "pubsub --size 16KiB {time}"),
        Scenario("One to one, 1,000 subjects", "subjects --wildcard {time}"),
        Scenario("Fan-out to 100 subscribers", "fanout --subs 100 {time}"),
        Scenario("Queue group of 4", "queue --subs 4 {time}"),
        Scenario("Request/reply, one at a time", "request {time}", ROUND_TRIP, headline=True),
        Scenario("Steady 100,000 messages/s", "latency --rate 100k {time}", ("server_cpu_*", "*_p50_us", "*_p99_us")),
        Scenario("Idle connections", "idle --connections {count} {time}",
                 ("server_bytes_*", "server_cpu_*"), count=3000, headline=True),
    ]),
    Comparison("JetStream", "File streams with the default configuration. Martlet syncs each message to disk before it "
               "acknowledges it; nats-server does not. A publisher with few messages in flight is therefore limited by "
               "the sync latency of the disk.",
               {"nats-server": "nats-server -js -sd store-n", "Martlet": MARTLET_JS}, [
        Scenario("Stream publish, 500 in flight", "js pub async --msgs {count}", count=50_000, headline=True),
        Scenario("Stream publish, one at a time", "js pub sync {time}"),
        Scenario("Stream fetch with acks", "js fetch --msgs {count}", count=50_000),
        Scenario("Key/value get, 16 clients", "kv get --clients 16 --msgs {count}", count=20_000),
    ]),
    Comparison("JetStream with equal durability", "Here nats-server has `sync_interval: always`.",
               {"nats-server": "nats-server -c always.conf", "Martlet": MARTLET_JS}, [
        Scenario("Key/value put, 16 clients, both synced", "kv put --clients 16 {time}"),
    ]),
    Comparison("Profiles and backends", "Martlet alone; the baseline is `balanced` on the default backend.",
               {"balanced": "martlet-server", "latency": "martlet-server --profile latency",
                "throughput": "martlet-server --profile throughput", "epoll": "martlet-server --io_backend epoll"}, [
        Scenario("Steady 10,000 messages/s", "latency --rate 10k {time}", ROUND_TRIP),
    ], rounds=4, in_chart=False),
]

BOTH = "--server martlet-server --server nats-server"
REPORTS = [
    Report("Clusters", "Publisher and subscriber are on different members, which share the CPUs with the load. CPU "
           "time is that of both members. Medians of three rounds; the last columns are Martlet over nats-server.",
           f"bench/routes/route_bench.py --martlet martlet {BOTH} --only 'queue of 10'{{quick}}"),
    Report("Memory for routes", "Per idle route, and per subject that another server subscribes to. One run.",
           f"bench/routes/route_memory.py {BOTH} --subjects {{count}}", count=300_000),
    Report("Joining a cluster", "What one more server costs all others together, simulated with one seed server and a "
           "network delay of up to 3 ms. The times are until the mesh is complete, after the start and after the join.",
           "martlet sim --join 3,10,30"),
    Report("Recovery", "Start-up time and memory after `kill -9`, for a bucket with one message per key. One run.",
           "bench/streams/stream_restart.py --server martlet-server --keys --size 16 --messages {count}",
           count=1_000_000),
    Report("JetStream at scale", "A stream has N messages on N/2 subjects; beside it are N/1000 filtered consumers and "
           "N/1000 idle streams. Each cell is the server's CPU time for the operation, then the longest wait of a "
           "publisher to another stream, in milliseconds. Martlet syncs, nats-server does not. One run.",
           f"bench/streams/stream_scale.py {BOTH} --messages {{count}}", count=1_000_000),
    Report("Replicas", "Three servers share the machine with their client, so rates say less than CPU times. Martlet "
           "syncs on a majority, nats-server does not sync. Messages have 128 bytes. Medians of three rounds.",
           "bench/streams/stream_replicas.py --server martlet-server"),
    Report("Noisy neighbours", "The longest round trip of two other clients, and the growth of the server's memory, "
           "while one connection causes much work. One run; without `-k` there are some forty cases.",
           "/usr/bin/python3 -m pytest tests/integration/test_neighbours.py --server martlet-server "
           "-k 'CONNECTs or PINGs or names or MiB' --neighbours-table table"),
]
