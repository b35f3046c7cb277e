"""Fills the stream L with messages and consumers, faster than a client library would."""
import json
from collections.abc import Callable, Iterable, Iterator
from typing import Any

from stream_cluster import SETTLE_SECONDS, Client

# isort: split
from server_process import Server
from test_jetstream import Asker

BATCH = 1000
BATCHES_AHEAD = 4  # they share a sync; more would show as a pause of other streams
MARK = "@@@@@@"  # in a subject or header: the number of the batch
BUCKET = {"max_msgs_per_subject": 1, "discard": "new", "allow_rollup_hdrs": True, "allow_direct": True,
          "deny_delete": True}


def create(servers: list[Server], **settings: object) -> Server:
    """Returns its leader."""
    client = Client(servers)
    config = {"name": "L", "subjects": ["L.>"], "num_replicas": len(servers), **settings}
    client.insist("$JS.API.STREAM.CREATE.L", json.dumps(config))
    return servers[client.leader("L") if len(servers) > 1 else 0]


def state(server: Server) -> dict[str, Any]:
    return dict(Client([server]).insist("$JS.API.STREAM.INFO.L")["state"])


def frame(subject: str, body: str, header: str = "", ask: bool = False) -> bytes:
    target = f"{subject} answers" if ask else subject
    if not header:
        return f"PUB {target} {len(body)}\r\n{body}\r\n".encode()
    head = f"NATS/1.0\r\n{header}\r\n\r\n"
    return f"HPUB {target} {len(head)} {len(head) + len(body)}\r\n{head}{body}\r\n".encode()


def exchange(server: Server, batches: Iterable[tuple[bytes, int]], ahead: int = 0) -> None:
    """Sends each batch and checks its number of answers. It goes on while at most `ahead` of them are missing."""
    def check(answers: int) -> None:
        for _ in range(answers):
            answer = client.answer()
            assert answer and "error" not in answer, answer
    with Asker(server.port) as client:
        client.timeout, missing = SETTLE_SECONDS, 0
        for batch, answers in batches:
            client.send(batch + b"PONG\r\n")
            check(missing + answers - ahead)
            missing = min(missing + answers, ahead)
        check(missing)


def key(number: int) -> str:
    """The subject of that message of fill()."""
    return f"L.{number // BATCH:06}.{number % BATCH}"


def fill(server: Server, count: int, subject: Callable[[int], str] = lambda at: f"L.{MARK}.{at}",
         header: Callable[[int], str] = lambda _: "", size: int = 16) -> None:
    """The functions get the position in a batch. Only the last message of a batch is acknowledged."""
    batch = b"".join(frame(subject(at), "x" * size, header(at), at == BATCH - 1) for at in range(BATCH))
    before = state(server)["last_seq"]
    batches = ((batch.replace(MARK.encode(), b"%06d" % number), 1) for number in range(count // BATCH))
    exchange(server, batches, BATCHES_AHEAD)
    assert state(server)["last_seq"] == before + count, "the stream has dropped messages"


def ask_all(server: Server, requests: list[tuple[str, str]], window: int = 100) -> None:
    def batches() -> Iterator[tuple[bytes, int]]:
        for first in range(0, len(requests), window):
            part = requests[first:first + window]
            yield b"".join(frame(subject, body, ask=True) for subject, body in part), len(part)
    exchange(server, batches())


def pull(client: Asker, stream: str, consumer: str, count: int) -> None:
    """Counts the messages without parsing them, so their subjects and bodies must not contain a `$`."""
    client.send(frame(f"$JS.API.CONSUMER.MSG.NEXT.{stream}.{consumer}", str(count), ask=True) + b"PONG\r\n")
    while count > 0:
        data = client.sock.recv(1 << 20)
        assert data, "the server has closed the connection"
        count -= data.count(b"$")  # of the reply subject


def add_consumers(server: Server, filters: list[str]) -> None:
    ask_all(server, [(f"$JS.API.CONSUMER.CREATE.L.c{number}", json.dumps({"stream_name": "L", "config": {
        "durable_name": f"c{number}", "ack_policy": "explicit", "filter_subject": subject}}))
        for number, subject in enumerate(filters)])
