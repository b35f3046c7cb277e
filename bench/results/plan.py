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
    ours_first: bool = False  # the baseline is Martlet, and the page shows its ratio to each other server
    flags: str = ""  # more for `martlet bench compare`
    running: str = ""  # a server that the others name by URL


@dataclass(frozen=True)
class Highlight:
    """A row of a report that the chart and the README show. Its cells are Martlet, nats-server and their ratio."""
    row: str
    scenario: str
    label: str
    higher_is_better: bool


@dataclass(frozen=True)
class Report:
    """The output of another program, quoted as it is."""
    title: str
    text: str
    command: str
    count: int = 0
    plot: str = ""  # an SVG file that it writes, for docs/
    highlights: tuple[Highlight, ...] = ()


ROUND_TRIP = ("*_p50_us", "*_p99_us", "server_cpu_*")
MARTLET_JS = "martlet-server -js -sd store-m"
LATENCY = ("*_p50_us", "*_p99_us")
CPU = ("server_cpu_*", "*_per_second")
PACED_CPU = ("server_cpu_*", *LATENCY)
DEFAULTS = {"Martlet": "martlet-server", "nats-server": "nats-server"}
SLEEPING, SPINNING = {"sleeping floor": "floor-relay"}, {"spinning floor": "floor-relay --spin"}


def both_with(flags: str) -> dict[str, str]:
    return {name: f"{command} {flags}" for name, command in DEFAULTS.items()}


COMPARISONS = [
    Comparison("Core NATS", "Both servers have their default configuration.",
               {"nats-server": "nats-server", "Martlet": "martlet-server"}, [
        Scenario("One publisher, one subscriber", "pubsub --size 128 {time}", headline=True),
        Scenario("Fan-out to 100 subscribers", "fanout --subs 100 {time}"),
        Scenario("Queue group of 4", "queue --subs 4 {time}"),
        Scenario("Idle connections", "idle --connections {count} {time}",
                 ("server_bytes_*", "server_cpu_*"), count=3000, headline=True),
    ]),
    Comparison("Latency", "From here to the production mix, the second line of a cell is Martlet's figure divided by "
               "the one above it, with the 95 % interval. The floor is a relay that only moves bytes.",
               DEFAULTS | SLEEPING | SPINNING, [
        Scenario("Steady 1,000 messages/s", "latency --rate 1k {time}", LATENCY),
        Scenario("Steady 10,000 messages/s", "latency --rate 10k {time}", LATENCY),
        Scenario("Steady 100,000 messages/s", "latency --rate 100k {time}", ROUND_TRIP),
        Scenario("Request/reply, one at a time", "request {time}", ROUND_TRIP, headline=True),
    ], rounds=12, ours_first=True),
    Comparison("Latency profile", "Martlet has `--profile latency`.",
               DEFAULTS | {"Martlet": "martlet-server --profile latency"} | SPINNING, [
        Scenario("Steady 10,000/s, latency profile", "latency --rate 10k {time}", ROUND_TRIP),
    ], rounds=12, ours_first=True),
    Comparison("Throughput profile", "Martlet has `--profile throughput`. The floor does not collect messages.",
               DEFAULTS | {"Martlet": "martlet-server --profile throughput"} | SLEEPING, [
        Scenario("Steady 100,000/s, throughput profile", "latency --rate 100k {time}", PACED_CPU),
    ], rounds=12, ours_first=True),
    Comparison("CPU per message", "One publisher sends to one subscriber as fast as it can.", DEFAULTS | SLEEPING, [
        Scenario("One to one, 1,000 subjects", "subjects --wildcard {time}", CPU),
        Scenario("One to one, 1 KiB", "pubsub --size 1KiB {time}", CPU),
        Scenario("One to one, 16 KiB", "pubsub --size 16KiB {time}", CPU),
    ], rounds=12, ours_first=True),
    Comparison("TLS", "The floor has no TLS.", both_with("--tls --tlscert cert.pem --tlskey key.pem"), [
        Scenario("One to one over TLS, 1 KiB", "pubsub --size 1KiB {time}", CPU),
    ], rounds=12, ours_first=True, flags="--tlsca cert.pem"),
    Comparison("Unix socket", "The same Martlet through its Unix socket and over loopback TCP.",
               {"Unix socket": "unix:///tmp/martlet-results.sock", "TCP": "nats://127.0.0.1:14222"}, [
        Scenario("Request/reply, one at a time", "request {time}", LATENCY),
    ], rounds=12, in_chart=False, ours_first=True,
               running="martlet-server -a 127.0.0.1 -p 14222 --unix_socket /tmp/martlet-results.sock"),
    Comparison("Production mix", "The mix needs matching and permissions, so it has no floor. "
               "[Clusters](#clusters) has it across a route.", both_with("-c mix.conf"), [
        Scenario("Production mix", "mix {time}", ("server_cpu_us_per_message", "deliveries_per_second"),
                 headline=True),
    ], rounds=12, ours_first=True),
    Comparison("JetStream", "File streams with the default configuration. Martlet syncs each message to disk before it "
               "acknowledges it; nats-server does not. A publisher with few messages in flight is therefore limited by "
               "the sync latency of the disk.",
               {"nats-server": "nats-server -js -sd store-n", "Martlet": MARTLET_JS}, [
        Scenario("Stream publish, 500 in flight", "js pub async --msgs {count}", count=50_000, headline=True),
        Scenario("Stream publish, one at a time", "js pub sync {time}", headline=True),
        Scenario("Stream fetch with acks", "js fetch --msgs {count}", count=50_000),
        Scenario("Key/value get, 16 clients", "kv get --clients 16 --msgs {count}", count=20_000),
    ]),
    Comparison("JetStream with equal durability", "Here nats-server has `sync_interval: always`.",
               {"nats-server": "nats-server -c always.conf", "Martlet": MARTLET_JS}, [
        Scenario("Key/value put, 16 clients, both synced", "kv put --clients 16 {time}"),
    ]),
    Comparison("Backends", "Martlet alone.",
               {"io_uring": "martlet-server", "epoll": "martlet-server --io_backend epoll"}, [
        Scenario("Steady 10,000 messages/s", "latency --rate 10k {time}", ROUND_TRIP),
    ], in_chart=False),
]

BOTH = "--server martlet-server --server nats-server"
REPORTS = [
    Report("Rate sweep", "The production mix at fixed rates of published messages. Medians of three rounds.",
           "martlet bench sweep -a 'nats-server -c mix.conf' --name-a nats-server -b 'martlet-server -c mix.conf' "
           "--name-b Martlet --run 'mix {time}' --rates 5k,10k,20k,50k,100k,150k,200k --p99 5ms --rounds 3 --tries 1 "
           "--quiet --svg sweep.svg --markdown -", plot="sweep.svg"),
    Report("Clusters", "Publisher and subscriber are on different members, which share the CPUs with the load. CPU "
           "time is that of both members. Medians of three rounds; the last columns are Martlet over nats-server.",
           f"bench/routes/route_bench.py --martlet martlet {BOTH} --only 'queue of 10|mix'{{quick}}"),
    Report("Memory for routes", "Per idle route, and per subject that another server subscribes to. One run.",
           f"bench/routes/route_memory.py {BOTH} --subjects {{count}}", count=300_000),
    Report("Joining a cluster", "What one more server costs all others together, simulated with one seed server and a "
           "network delay of up to 3 ms. The times are until the mesh is complete, after the start and after the join.",
           "martlet sim --join 3,10,30"),
    Report("Upgrades", "One publisher sends 10,000 numbered messages a second to 10,000 connections in turn. The pause "
           "is the longest gap in another 1,000 a second between two other connections; the delay is that of the "
           "slowest message that arrived. The 10,000 only receive; if all of them sent, the pause would be "
           "longer. Martlet is upgraded in place five times, also with TLS 1.3 on all connections. "
           "nats-server runs once, as one of two members: its shortest lame duck mode moves all clients to the other, "
           "and they reconnect at once. That is one step of a rolling upgrade.",
           "/usr/bin/python3 bench/upgrades/upgrade_bench.py --server martlet-server --nats-server nats-server "
           "--case small --case tls --case large"),
    Report("Upgrades with large streams", "Messages of 128 bytes, and five upgrades in place. With one replica, the "
           "longest wait of a publisher. With three, the other members serve meanwhile, and it is the time from the "
           "request until the upgraded member counts for the quorum again.",
           "/usr/bin/python3 bench/upgrades/stream_upgrade_bench.py --server martlet-server --messages {count}",
           count=2_000_000),
    Report("Recovery", "Start-up time and memory after `kill -9`, for a bucket with one message per key. One run.",
           "bench/streams/stream_restart.py --server martlet-server --keys --size 16 --messages {count}",
           count=1_000_000),
    Report("JetStream at scale", "A stream has N messages on N/2 subjects; beside it are N/1000 filtered consumers and "
           "N/1000 idle streams. Each cell is the server's CPU time for the operation, then the longest wait of a "
           "publisher to another stream, in milliseconds. Martlet syncs, nats-server does not. One run.",
           f"bench/streams/stream_scale.py {BOTH} --messages {{count}}", count=1_000_000),
    Report("Replicas", "Three servers share the machine with their client, so rates say less than CPU times. Martlet "
           "syncs on a majority, nats-server does not sync. Messages have 128 bytes. Medians of three rounds. The "
           "ratio is the median of Martlet over nats-server in each round, not the quotient of the two columns.",
           "bench/streams/stream_replicas.py --server martlet-server", highlights=(
        Highlight("publish, 500 in flight: rate", "Three replicas, 500 in flight", "messages per second", True),
        Highlight("publish, 500 in flight: CPU of all servers", "Three replicas, 500 in flight",
                  "CPU of all servers per message", False),
        Highlight("publish, one at a time: rate", "Three replicas, one at a time", "messages per second", True),
        Highlight("publish, one at a time: CPU of all servers", "Three replicas, one at a time",
                  "CPU of all servers per message", False),
    )),
    Report("Accounts", "Server CPU time and memory. Messages have 128 bytes, and 1,000 are in flight. Each account "
           "imports a stream and a service, and has one connection. Medians of three rounds; for 10,000 accounts one "
           "run. The ratio is Martlet over nats-server.", f"/usr/bin/python3 bench/tenants/tenant_bench.py {BOTH}"),
    Report("Leaf nodes", "CPU time of hub and leaf together for a message of 128 bytes, as medians of three rounds; "
           "resident memory of a hub with `isolate_leafnode_interest`, in one run. On loopback the default compression "
           "means S2 frames whose content is not compressed. The ratio is Martlet over nats-server.",
           f"bench/leaves/leaf_bench.py --martlet martlet {BOTH} --links {{count}}", count=10_000),
    Report("Gateways", "CPU time of two servers in different clusters together, for a message or a request with its "
           "reply, of 128 bytes. TLS is on the gateways only, and nats-server has no shards. The slow region wants "
           "all messages and takes 1 MB a second: Martlet closes its link at `max_pending`, while nats-server makes "
           "the publisher wait. Medians of three rounds. The ratio is Martlet over nats-server.",
           f"/usr/bin/python3 bench/gateways/gateway_bench.py --martlet martlet {BOTH} --messages {{count}}",
           count=2_000_000),
    Report("Work queues", "64 workers take 5 ms for each message of a work queue with three replicas and 10,000 keys, "
           "over TLS. The stuck key has 50,000 held messages. nats-server keeps order only with `max_ack_pending: 1`, "
           "and does not sync. Ratios are formed within each of seven rounds.",
           "/usr/bin/python3 bench/streams/work_queue_bench.py --server martlet-server --reference nats-server "
           "--load work-queue-load --tls --shards 2 --rounds {count}", count=7),
    Report("Noisy neighbours", "The longest round trip of two other clients, and the growth of the server's memory, "
           "while one connection causes much work. One run; without `-k` there are some forty cases.",
           "/usr/bin/python3 -m pytest tests/integration/test_neighbours.py --server martlet-server "
           "-k 'CONNECTs or PINGs or names or MiB' --neighbours-table table"),
]
