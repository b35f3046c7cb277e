"""Holds an upgrade between the old binary and the new one, or holds a peer."""
import concurrent.futures
import contextlib
import os
import pathlib
import signal

from harness import wait_for
from upgrades import real_program, script, upgrade


@contextlib.contextmanager
def paused(server):
    """Upgrades a server that has its own binary. While the block runs, nothing serves its sockets."""
    reached, gate = pathlib.Path(server.dir, "paused"), pathlib.Path(server.dir, "gate")
    run = f'exec {real_program(server.words)} "$@"'
    os.mkfifo(gate)
    server.install(script(run, f": > {reached}; read line < {gate}; {run}"))
    with open(gate, "r+b", buffering=0) as opener, concurrent.futures.ThreadPoolExecutor() as pool:
        done = pool.submit(upgrade, server)
        try:
            wait_for(lambda: reached.exists() or (done.done() and done.result()), "the pause")
            yield
        finally:
            opener.write(b"\n")
        done.result()
    server.install(script(run, run))
    reached.unlink()
    gate.unlink()


@contextlib.contextmanager
def stopped(server):
    server.signal(signal.SIGSTOP)
    try:
        yield
    finally:
        server.signal(signal.SIGCONT)
