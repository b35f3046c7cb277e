"""Clients that use a stream during an upgrade. They never reconnect and never repeat a request."""
import contextlib
import itertools
import sys
import threading

from harness import PATIENCE_SECONDS, WrongDelivery, expect_delivery, wait_for


@contextlib.contextmanager
def repeated(step):
    """Calls `step` all the time in a thread: before the block begins, during it, and after its end."""
    failures, done, steps = [], threading.Event(), [0]

    def run():
        try:
            while not done.wait(0.002):
                step()
                steps[0] += 1
        except Exception as why:  # noqa: BLE001  (raised again in the test's thread)
            failures.append(why)

    def progress():
        before = steps[0]
        wait_for(lambda: failures or steps[0] >= before + 2, "answers", 2 * PATIENCE_SECONDS)

    thread = threading.Thread(target=run)
    thread.start()
    try:
        progress()
        yield
        progress()
    finally:
        done.set()
        thread.join()
        # Also if the block has failed: its timeout must not hide the wrong delivery that stopped the thread.
        if failures and not isinstance(sys.exception(), WrongDelivery):
            raise failures[0]


class Writer:
    """Publishes without ids, so a message that is taken twice is stored twice."""
    WINDOW = 4

    def __init__(self, client, *streams):
        self.client, self.numbers = client, itertools.count()
        self.acked = {stream: {} for stream in streams}  # bodies by sequence

    def step(self):
        bodies = [(stream, b"%d" % next(self.numbers)) for stream in self.acked for _ in range(self.WINDOW)]
        for stream, body, queue in [(stream, body, self.client.send(stream + ".a", body)) for stream, body in bodies]:
            ack = self.client.answer(queue, PATIENCE_SECONDS).json()
            assert "error" not in ack, ack
            expect_delivery(ack["seq"] > next(reversed(self.acked[stream]), 0), f"{body} is out of order: {ack}")
            self.acked[stream][ack["seq"]] = body

    def check(self):
        self.client.flush()
        expect_delivery(not any(self.client.queues.values()), "a publish was acknowledged twice")
        for stream, acked in self.acked.items():
            expect_delivery(self.client.messages(stream) == acked, f"{stream} differs from what it has acknowledged")
