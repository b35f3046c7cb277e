#!/usr/bin/env python3
"""Fills a stream, kills the server, and measures its start and its memory.

    bench/streams/stream_restart.py --messages 10000000 --size 1024         10 GB
    bench/streams/stream_restart.py --messages 10000000 --size 16 --keys    a bucket of 10 million keys
"""
import argparse
import os
import pathlib
import time

from stream_bench import Asker, Server


def fill(server, args):
    end = b" %d\r\n%b\r\n" % (args.size, b"x" * args.size)
    with Asker(server.port) as client:
        client.make_stream(max_msgs_per_subject=1 if args.keys else -1)
        for first in range(0, args.messages, 10_000):
            client.send(b"".join(b"PUB S.key.%d%b" % (i, end) for i in range(first, first + 10_000)) if args.keys
                        else (b"PUB S.x" + end) * 10_000)
            client.send(b"PONG\r\n")
            client.ask("$JS.API.STREAM.INFO.S")  # answered when the stream has stored them


def evict(directory):
    """Takes its files out of the page cache, as a reboot does."""
    for path in filter(os.path.isfile, pathlib.Path(directory).rglob("*")):
        with open(path, "rb") as file:
            os.fsync(file.fileno())
            os.posix_fadvise(file.fileno(), 0, 0, os.POSIX_FADV_DONTNEED)


def main():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--server", default="build/martlet-server")
    parser.add_argument("--messages", type=int, default=1_000_000, help="a multiple of 10,000")
    parser.add_argument("--size", type=int, default=1024)
    parser.add_argument("--keys", action="store_true", help="a subject for each message")
    args = parser.parse_args()
    with Server(args.server.split(), ["-js", "-sd", "{dir}/js"]) as server:
        empty = server.rss()
        fill(server, args)
        print(f"filled: {(server.rss() - empty) / args.messages:.0f} B a message; empty: {empty / 2**20:.1f} MiB")
        for cache in ("warm", "cold"):
            server.kill()
            if cache == "cold":
                evict(server.dir)
            begin = time.monotonic()
            server.start(wait=False)
            server.wait_ready(600)
            with Asker(server.port) as client:
                assert client.ask("$JS.API.STREAM.INFO.S")["state"]["messages"] == args.messages
            print(f"start, {cache} cache: {time.monotonic() - begin:.2f} s, {server.cpu_seconds():.2f} s of CPU, "
                  f"{(server.rss() - empty) / args.messages:.0f} B a message")


if __name__ == "__main__":
    main()
