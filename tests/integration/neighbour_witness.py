"""Two clients that send each other 1,000 small messages a second, and remember how long those took.

They run in a process of their own: what an attack costs in Python must not be what the witness waits for.
"""
import gc
import multiprocessing
import select
import time

import harness
from harness import PATIENCE_SECONDS, Client
from stall_watch import StallWatch

PERIOD_SECONDS = 0.001
SLOW_SECONDS = 0.005
WAIT_SECONDS_MAX = 0.1  # on a quiet machine it is below 0.02


class Witness:
    """The same, as the stage of an attack sees it: see hostile_stage.Witness."""

    def __init__(self, port):
        self.pipe, theirs = multiprocessing.Pipe()
        # A fork is ready at once; a new interpreter would take longer than most attacks.
        self.process = multiprocessing.get_context("fork").Process(target=self._run, args=(port, theirs), daemon=True)
        self.process.start()
        theirs.close()
        self.seen = self.pipe.recv()
        harness.expect("error" not in self.seen, f"the witness did not begin: {self.seen.get('error')}")
        self.worst = 0.0

    def _run(self, port, pipe):
        self.pipe.close()  # so that it notices when its parent dies
        gc.freeze()  # a walk over all of pytest's objects would count as a wait
        try:
            pipe.send(observe(port, pipe))
        except (OSError, EOFError) as why:
            pipe.send({"error": f"{type(why).__name__}: {why}; patience was {PATIENCE_SECONDS} s"})
        pipe.recv()

    def stop(self):
        with self.pipe:
            self.pipe.send("stop")
            self.seen = self.pipe.recv()
        self.process.join()
        self.worst = self.seen.get("worst", 0.0)

    def check(self):
        harness.expect("error" not in self.seen, f"the witness failed: {self.seen.get('error')}")
        unexplained, took = self.seen["unexplained"]
        harness.expect(unexplained <= WAIT_SECONDS_MAX,
                       f"a message of the witness took {took:.3f} s; {unexplained:.3f} s of that the machine "
                       f"did not stand still, and {WAIT_SECONDS_MAX} s are allowed")


def round_trip(one, other):
    """Through both shards, if there are two."""
    one.send(b"PUB witness.other 1\r\nx\r\n")
    other.until(b"x\r\n")
    other.send(b"PUB witness.one 1\r\nx\r\n")
    one.until(b"x\r\n")


def observe(port, pipe):
    """Tells `pipe` when it has begun, and goes on until that has something to read; returns what it has seen."""
    one, other = Client(port), Client(port)
    one.send(b"SUB witness.one 1\r\n")
    other.send(b"SUB witness.other 1\r\n")
    one.ping()
    other.ping()
    waits = []  # (seconds, when it began)
    with StallWatch() as watch:
        while not waits or not select.select([pipe], [], [], PERIOD_SECONDS)[0]:
            begin = time.monotonic()
            round_trip(one, other)
            waits.append((time.monotonic() - begin, begin))
            if len(waits) == 1:
                pipe.send({})
    unexplained = [(took - watch.stalled_ms(begin, begin + took) / 1000, took)
                   for took, begin in waits if took > SLOW_SECONDS]
    return {"worst": max(waits)[0], "unexplained": max(unexplained, default=(0.0, 0.0))}
