#!/usr/bin/env python3
"""A stream in a bucket that is 30 ms away, beside the same stream in local files.

    bench/streams/stream_offload.py size [--gigabytes 20]    disk, memory and start; needs root for a memory limit
    bench/streams/stream_offload.py speed [--replicas 3]     replays, and the latency of a publisher beside them
    bench/streams/stream_offload.py loss [--gigabytes 20]    three disks of 1 GiB are lost; needs root to mount them

It starts MinIO (tools/install-minio), which shares the CPUs and the disk of TMPDIR, unless --bucket names another.
"""
import argparse
import contextlib
import ctypes
import json
import multiprocessing
import os
import pathlib
import statistics
import subprocess
import sys
import tempfile
import time
from collections.abc import Callable, Iterator
from typing import Any

from delayed_relay import delayed
from maintenance_data import BATCH, create, fill, frame, pull, state
from stream_cluster import TESTS, Client, cluster

sys.path.append(os.path.join(TESTS, "integration", "offload"))
from driver import Figures, cpu_seconds, print_header, print_medians, run_rounds

import harness
from memory_groups import MemoryGroup
from minio_server import KEY, SECRET, running_minio
from server_process import Server
from test_jetstream import Asker

MB = 10**6
OFFLOADS = {"martlet.offload_after": "1s"}


def wait_for_local(server: Server, most: int) -> dict[str, Any]:
    return Client([server]).insist("$JS.API.STREAM.INFO.L",
                                   until=lambda info: info.get("martlet_offload", {}).get("local_bytes", 0) <= most)


def disk_bytes(server: Server) -> int:
    total = 0
    for path in pathlib.Path(server.dir, "js").rglob("*"):
        with contextlib.suppress(FileNotFoundError):
            total += path.stat().st_blocks * 512
    return total


def add(server: Server, count: int, size: int) -> None:
    fill(server, count, lambda at: f"L.{at % 100}", size=size)


def replay(server: Server, count: int, batch: int = 10 * BATCH, pause: float = 0) -> Figures:
    with Asker(server.port) as client:
        request = {"stream_name": "L", "config": {"ack_policy": "none", "mem_storage": True}}
        name = client.ask("$JS.API.CONSUMER.CREATE.L", json.dumps(request).encode())["name"]
        began, cpu = time.monotonic(), cpu_seconds([server])
        pull(client, "L", name, 1)
        first = time.monotonic() - began
        for _ in range(count // batch - 1):
            pull(client, "L", name, batch)
            time.sleep(pause)
        return {"first message, ms": 1000 * first,
                "replay, messages a second": (count - batch) / (time.monotonic() - began),
                "its CPU ns for a message": (cpu_seconds([server]) - cpu) * 1e9 / (count - batch)}


def trickle(server: Server, size: int) -> None:
    """Publishes 10 MB a second."""
    with harness.Client(server.port) as client:
        count, began = 50_000 // size + 1, time.monotonic()
        for number in range(10**9):
            time.sleep(max(0, began + number / 200 - time.monotonic()))
            client.send(frame("L.bulk", "x" * size) * count)


def ack_times(server: Server, seconds: float, *beside: Callable[[], object]) -> list[float]:
    """The percentiles in milliseconds."""
    others = [multiprocessing.get_context("fork").Process(target=one, daemon=True) for one in beside]
    for other in others:
        other.start()
    times = []
    with harness.Client(server.port) as client:
        client.send(b"SUB acks 1\r\n")
        end = time.monotonic() + seconds
        while (began := time.monotonic()) < end:
            client.send(b"PUB L.live acks 1\r\nx\r\n")
            assert b"error" not in client.until(b"}\r\n")
            times.append(1000 * (time.monotonic() - began))
            time.sleep(0.002)
    for other in others:
        assert other.is_alive(), "the load has ended early"
        other.kill()
    return statistics.quantiles(times, n=100)


def measure_speed(args: argparse.Namespace, block: str, stack: contextlib.ExitStack) -> None:
    count = 500 * MB // args.size // BATCH * BATCH
    leaders = []
    for metadata in (OFFLOADS, {}):
        servers = (stack.enter_context(cluster([args.server], block)) if args.replicas > 1 else
                   [stack.enter_context(Server([args.server], ["-sd", "{dir}/js"], config=f"jetstream {{{block}}}"))])
        leaders.append(create(servers, metadata=metadata))
        add(leaders[-1], count, args.size)
        wait_for_local(leaders[-1], 30 * count)

    def measure(server: Server) -> Figures:
        times = ack_times(server, 8, lambda: trickle(server, args.size),
                          lambda: replay(server, count, 100_000 // args.size + 1, 0.004))
        wait_for_local(server, 20 * state(server)["messages"])
        return replay(server, count) | {"ack beside both, median us": 1000 * times[49], "its p99, us": 1000 * times[98]}
    print_header("", "offloaded", "local", "ratio")
    print_medians(run_rounds(leaders, args.rounds, measure), ratio=True)


def measure_size(args: argparse.Namespace, block: str, stack: contextlib.ExitStack) -> None:
    group = MemoryGroup(256 << 20)
    stack.callback(group.remove)
    command = ["sh", "-c", f'echo $$ >{group.path}/cgroup.procs && exec "$@"', "sh", args.server]
    server = stack.enter_context(Server(command, ["-sd", "{dir}/js"], config=f"jetstream {{max_file: 900M, {block}}}"))
    create([server], metadata=OFFLOADS)
    began, most = time.monotonic(), 0
    while wait_for_local(server, 600 * MB)["state"]["bytes"] < args.gigabytes * 1000 * MB:
        add(server, 200 * MB // args.size // BATCH * BATCH, args.size)
        most = max(most, disk_bytes(server))
    messages = state(server)["messages"]
    wait_for_local(server, 20 * messages)
    figures = {"offloaded MB a second": args.gigabytes * 1000 / (time.monotonic() - began)}
    figures |= replay(server, min(messages, 1000 * BATCH))
    figures |= {"most disk, MB": most / MB, "disk at the end, MB": disk_bytes(server) / MB,
                "most memory, MiB": server.peak_rss() / 2**20}
    for name, end in {"kill": server.kill, "stop": server.end}.items():
        end()
        began = time.monotonic()
        server.start()
        assert state(server)["messages"] == messages
        figures[f"start after a {name}, ms"] = 1000 * (time.monotonic() - began)
    print_header("", "offloaded")
    print_medians([[figures]])


@contextlib.contextmanager
def cluster_on_small_disks(program: str, block: str) -> Iterator[list[Server]]:
    with contextlib.ExitStack() as stack:
        disks = [stack.enter_context(tempfile.TemporaryDirectory()) for _ in range(3)]
        for disk in disks:
            subprocess.run(["mount", "-t", "tmpfs", "-o", "size=1g", "tmpfs", disk], check=True)
            stack.callback(subprocess.run, ["umount", disk], check=True)
        yield stack.enter_context(cluster([program], "key: secret, " + block, stores=disks))


def store_of(server: Server) -> pathlib.Path:
    return pathlib.Path(pathlib.Path(server.config_path).read_text().split('store_dir: "')[1].split('"')[0])


def measure_loss(args: argparse.Namespace, block: str, _: contextlib.ExitStack) -> None:
    with cluster_on_small_disks(args.server, block) as servers:
        leader, began = create(servers, metadata=OFFLOADS), time.monotonic()
        while wait_for_local(leader, 400 * MB)["state"]["bytes"] < args.gigabytes * 1000 * MB:
            add(leader, 100 * MB // args.size // BATCH * BATCH, args.size)
        info = Client(servers).insist("$JS.API.STREAM.INFO.L", until=lambda info: (
            info["martlet_offload"]["local_bytes"] < 20 * info["state"]["messages"]))
        figures = {"offloaded MB a second": args.gigabytes * 1000 / (time.monotonic() - began),
                   "objects": info["martlet_offload"]["objects"]}
        time.sleep(15)  # for the last upload
        figures["files of blocks on a disk"] = len(list(store_of(leader).glob("martlet/streams/*/*.log")))
        for server in servers:
            server.kill()
    with cluster_on_small_disks(args.server, block) as servers:
        began = time.monotonic()
        subprocess.run([pathlib.Path(args.server).with_name("martlet"), "-s", f"127.0.0.1:{servers[0].port}", "offload",
                        "attach", "-c", servers[0].config_path, info["martlet_offload"]["folder"]], check=True)
        figures["attach, s"] = time.monotonic() - began
        leader, messages = servers[Client(servers).leader("L")], info["state"]["messages"]
        figures["lost messages"] = messages - state(leader)["messages"]
        figures |= replay(leader, state(leader)["messages"])
    print_header("", "offloaded")
    print_medians([[figures]])


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("what", choices=["size", "speed", "loss"])
    parser.add_argument("--server", default="build/martlet-server")
    parser.add_argument("--bucket", help="the directory for MinIO's files")
    parser.add_argument("--gigabytes", type=float, default=20)
    parser.add_argument("--size", type=int, default=1024, help="of a message")
    parser.add_argument("--replicas", type=int, choices=[1, 3], default=1)
    parser.add_argument("--rounds", type=int, default=3)
    args = parser.parse_args()
    if args.what == "loss":
        assert ctypes.CDLL(None).unshare(0x20000) == 0, "a mount namespace needs root"
        subprocess.run(["mount", "--make-rprivate", "/"], check=True)
    os.environ.update(AWS_ACCESS_KEY_ID=KEY, AWS_SECRET_ACCESS_KEY=SECRET, AWS_SESSION_TOKEN="", no_proxy="*")
    with contextlib.ExitStack() as stack:
        folder = pathlib.Path(stack.enter_context(tempfile.TemporaryDirectory(dir=args.bucket)))
        # It stands for another machine, where times are compared.
        url = stack.enter_context(running_minio(folder, *([] if args.what == "loss" else ["chrt", "--idle", "0"])))
        port = stack.enter_context(delayed(int(url.rpartition(":")[2]), 0.03))
        block = f'offload {{url: "s3://streams", endpoint: "http://127.0.0.1:{port}"}}'
        {"size": measure_size, "speed": measure_speed, "loss": measure_loss}[args.what](args, block, stack)


if __name__ == "__main__":
    main()
