"""Passes HTTP connections on, and delays each request, so that a server on loopback seems far away."""
import contextlib
import multiprocessing
import os
import select
import socket
import threading
import time
from collections.abc import Iterator


def pass_on(client: socket.socket, port: int, seconds: float) -> None:
    buffer, is_answered = memoryview(bytearray(1 << 20)), True
    with client, socket.create_connection(("127.0.0.1", port)) as server, contextlib.suppress(ConnectionError):
        for end in (client, server):
            end.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        while True:
            source = select.select([client, server], [], [])[0][0]
            if not (size := source.recv_into(buffer)):
                return
            if source is client and is_answered:
                time.sleep(seconds)
            is_answered = source is server
            (client if is_answered else server).sendall(buffer[:size])


def serve(listener: socket.socket, port: int, seconds: float) -> None:
    os.sched_setscheduler(0, os.SCHED_IDLE, os.sched_param(0))  # it stands for the network
    while True:
        threading.Thread(target=pass_on, args=(listener.accept()[0], port, seconds)).start()


@contextlib.contextmanager
def delayed(port: int, seconds: float) -> Iterator[int]:
    """Yields the port that leads there."""
    with socket.create_server(("127.0.0.1", 0)) as listener:
        relay = multiprocessing.get_context("fork").Process(target=serve, args=(listener, port, seconds))
        relay.start()
        try:
            yield listener.getsockname()[1]
        finally:
            relay.kill()
