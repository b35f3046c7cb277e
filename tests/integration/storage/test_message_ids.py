"""The ids of finished jobs outlast the server, and an encrypted store does not show them."""
import pathlib
from collections.abc import Callable

import pytest

from server_process import Server
from store_client import StoreClient

PLAIN = 'jetstream { store_dir: "{dir}" }'
ENCRYPTED = 'jetstream { store_dir: "{dir}", key: "a key that is long enough" }'
ID = "order-of-a-known-customer-"


def run_jobs(one: Server, numbers: range) -> None:
    with StoreClient(one.port) as client:
        client.add_stream("JOBS", retention="workqueue", duplicate_window=3600 * 10**9)
        client.add_consumer("JOBS", "c")
        for number in numbers:
            assert client.put("JOBS.a", "job", {"Nats-Msg-Id": f"{ID}{number}"})["seq"] == number
            client.request(client.pull("JOBS", "c").reply, "+ACK")


def expect_duplicates(one: Server, numbers: range) -> None:
    with StoreClient(one.port) as client:
        for number in numbers:
            ack = client.put("JOBS.a", "job", {"Nats-Msg-Id": f"{ID}{number}"})
            assert (ack["seq"], ack.get("duplicate")) == (number, True)
        assert client.count("JOBS") == 0


@pytest.mark.parametrize("killed", [False, True])
def test_a_retry_runs_no_job_twice(server: Callable[..., Server], killed: bool) -> None:
    one = server(config=PLAIN)
    run_jobs(one, range(1, 11))
    one.kill() if killed else one.end()
    one.configure(ENCRYPTED)
    one.start()
    run_jobs(one, range(11, 21))
    one.kill() if killed else one.end()
    for path in pathlib.Path(one.dir, "martlet").rglob("*"):
        content = path.read_bytes() if path.is_file() else b""
        assert ID.encode() not in content, path
        assert b"JOBS" not in content, path
    one.start()
    expect_duplicates(one, range(1, 21))
