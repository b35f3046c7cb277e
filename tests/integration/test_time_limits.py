"""What must not take long: the end, whatever goes on, and an error of any file."""
import pathlib
import signal
import time

import pytest

from full_load import Load
from refused_files import hostile_files, refuse
from stall_watch import StallWatch

pytestmark = pytest.mark.timing

EXIT_SECONDS_MAX = 2.0
REFUSAL_SECONDS_MAX = 1.0
PIPE_SECONDS = 10.0  # for whoever writes into a pipe


@pytest.mark.parametrize("number", [signal.SIGTERM, signal.SIGINT])
def test_ends_under_load(server, number):
    one = server()
    load = Load(one.port)
    time.sleep(0.5)
    with StallWatch() as watch:
        begin = time.monotonic()
        one.signal(number)
        assert one.wait() == 0
        watch.expect_within(time.monotonic() - begin, EXIT_SECONDS_MAX, "the end")
    load.join()


def test_refuses_any_file(server_command, tmp_path):
    for path in hostile_files(str(tmp_path)):
        with StallWatch() as watch:
            seconds = refuse(server_command, path)
            more = PIPE_SECONDS if pathlib.Path(path).is_fifo() else 0
            watch.expect_within(seconds, REFUSAL_SECONDS_MAX + more, f"the refusal of {path}")
