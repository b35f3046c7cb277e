"""The checker of test_histories.py accepts what may happen, and rejects planted faults."""
import json

import pytest

from test_histories import check


def op(kind, value="", position=0, **more):
    is_of_key = kind in ("put", "swap", "get")
    return {"object": "key" if is_of_key else "log", "kind": kind, "value": value, "position": position, **more}


def scan(*values):
    """What a replica holds; None is a missing message."""
    entries = [{"position": position, "value": value} for position, value in enumerate(values, 1) if value]
    return op("scan", entries=entries, final=True)


PUTS = [op("put", "a", 1), op("put", "b", 2)]
APPENDS = [op("append", "a", 1), op("append", "b", 2)]
TIMED_OUT = [op("put", f"lost {number}", open=True) for number in range(100)]

# Operations follow each other, unless they give their own times.
ALLOWED = {
    "read during a write": [PUTS[0], op("put", "b", 2, **{"return": 99}), op("get", "a", 1), op("get", "b", 2)],
    "open write takes effect late": [op("put", "late", open=True), *PUTS, op("get", "b", 2), op("get", "late", 3)],
    "open writes never take effect": [*TIMED_OUT, *PUTS, op("get", "b", 2, final=True)],
    "only a refusal shows an open write": [*TIMED_OUT, *PUTS, op("swap", "c", 3, expected=2, refused=True)],
    "open append takes effect late": [op("append", "c", open=True), *APPENDS, scan("a", "b"), scan("a", "b", "c")],
    "redelivery before the ack": [APPENDS[0], op("deliver", "a", 1), op("deliver", "a", 1), op("confirm", "", 1),
                                  scan("a"), op("drained")],
}
PLANTED = {
    "lost put": ("writes", [*PUTS, op("get", "a", 1, final=True)]),
    "lost put among open ones": ("writes", [*TIMED_OUT, *PUTS, op("get", "a", 1, final=True)]),
    "stale get": ("reads", [*PUTS, op("get", "a", 1), op("get", "b", 2, final=True)]),
    "get goes back": ("reads", [PUTS[0], op("put", "b", open=True), op("get", "b", 2), op("get", "a", 1)]),
    "two creations": ("writes", [op("swap", "a", 1), op("swap", "b", 2)]),
    "two swaps of one revision": ("writes", [PUTS[0], op("swap", "b", 2, expected=1), op("swap", "c", 3, expected=1)]),
    "stale refusal": ("reads", [*PUTS, op("swap", "c", 1, expected=2, refused=True)]),
    "refused write is stored": ("writes", [PUTS[0], op("swap", "b", 1, refused=True), op("get", "b", 2, final=True)]),
    "lost append": ("writes", [*APPENDS, scan("a")]),
    "hole in one replica": ("writes", [*APPENDS, scan("a", "b"), scan(None, "b")]),
    "changed message": ("writes", [*APPENDS, scan("a", "x")]),
    "message stored twice": ("writes", [*APPENDS, scan("a", "b", "b")]),
    "sequence used twice": ("writes", [APPENDS[0], op("append", "b", 1), scan("b")]),
    "stale last message": ("reads", [*APPENDS, op("last", "a", 1), scan("a", "b")]),
    "message not found": ("reads", [*APPENDS, op("read", "", 2), scan("a", "b")]),
    "delivered but not stored": ("reads", [op("append", "a", open=True), op("deliver", "a", 1), scan()]),
    "redelivery after the ack": ("deliveries", [APPENDS[0], op("deliver", "a", 1), op("confirm", "", 1),
                                                op("deliver", "a", 1)]),
    "never delivered": ("deliveries", [*APPENDS, op("deliver", "b", 2), scan("a", "b"), op("drained")]),
}


@pytest.fixture
def faults_in(histories, tmp_path):
    def judge(history):
        path = tmp_path / "history.jsonl"
        lines = (json.dumps({"call": 2 * at, "return": 2 * at + 1, **one}) for at, one in enumerate(history))
        path.write_text("\n".join(lines))
        return [one["fault"] for one in check(histories, path)["rejected"]]

    return judge


@pytest.mark.parametrize("name", ALLOWED)
def test_accepts(faults_in, name):
    assert faults_in(ALLOWED[name]) == []


@pytest.mark.parametrize("name", PLANTED)
def test_rejects(faults_in, name):
    fault, history = PLANTED[name]
    assert faults_in(history) == [fault]
