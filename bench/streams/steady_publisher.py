"""The longest wait of a publisher that sends one acknowledged message at a time."""
import multiprocessing
import time
from collections.abc import Callable
from multiprocessing.connection import Connection
from typing import NamedTuple

from stream_cluster import SETTLE_SECONDS, Client

# isort: split
from server_process import Server

RETRY_SECONDS = 0.25
PACE_SECONDS = 0.002


class Wait(NamedTuple):
    seconds: float
    began: float  # on the monotonic clock


def publish(servers: list[Server], subject: str, parent: Connection) -> None:
    client, longest, is_last = Client(servers), Wait(0, 0), False
    client.insist(subject, "x")
    parent.send("ready")
    while not is_last:
        is_last = parent.poll(PACE_SECONDS)
        began = time.monotonic()
        while not client.ask(subject, "x", RETRY_SECONDS):
            if time.monotonic() > began + SETTLE_SECONDS:
                raise TimeoutError(f"no acknowledgement on {subject}")
            time.sleep(PACE_SECONDS)
        longest = max(longest, Wait(time.monotonic() - began, began))
    parent.send(longest)


def longest_wait(servers: list[Server], subject: str, action: Callable[[], object], linger: float = 1) -> Wait:
    """During `action` and `linger` seconds after it. A wait includes the retries of its message.

    The publisher begins on the first server. It is a process, because a thread would also wait for the interpreter.
    """
    ours, theirs = multiprocessing.Pipe()
    publisher = multiprocessing.get_context("fork").Process(target=publish, args=(servers, subject, theirs))
    publisher.start()
    theirs.close()
    try:
        ours.recv()
        action()
        time.sleep(linger)
        ours.send("stop")
        return Wait(*ours.recv())
    finally:
        publisher.kill()
        publisher.join()
