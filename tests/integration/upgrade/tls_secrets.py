"""Looks at the TLS connections in a hand-over record."""
import collections
import os
import pathlib
import re

from pauses import paused

# The fields of transport/tls_state.cpp, for records of the usual size. `update` is the KeyUpdate that is due.
STATE = re.compile(rb"n\x02n[\x81-\x83]\x26n[\0\1]n(?P<update>[\0-\2])n\x80\x80\x01t(?P<size>[\x20\x30])")
NUMBER = re.compile(rb"n[\x80-\xff]*[\0-\x7f]t.", re.DOTALL)
Secrets = collections.namedtuple("Secrets", "send receive")


def open_record(server):
    """Within paused()."""
    (path,) = [fd for fd in pathlib.Path(f"/proc/{server.pid}/fd").iterdir()
               if os.readlink(fd).startswith("/memfd:martlet-handover")]
    return open(path, "r+b", buffering=0)


def upgrade_and_ask_for_new_keys(server):
    """As if each peer had reached the limit of its key. Returns the Secrets of each connection before that."""
    found = []
    with paused(server), open_record(server) as file:
        record = file.read()
        for state in STATE.finditer(record):
            os.pwrite(file.fileno(), b"\2", state.start("update"))
            size = state["size"][0]
            second = NUMBER.match(record, state.end() + size).end()
            found.append(Secrets(record[state.end():][:size], record[second:][:size]))
    return found


def check_all_changed(before, after):
    assert len(before) == len(after) > 0
    assert not {secret for both in before for secret in both} & {secret for both in after for secret in both}
