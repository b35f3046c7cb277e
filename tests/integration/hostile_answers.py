"""Tables of inputs that are wrong: rows of a name, bytes, and the answer before the close or LIVES."""
import contextlib
import re

import pytest

from harness import PATIENCE_SECONDS, expect
from hostile_stage import one_word

UNKNOWN = b"-ERR 'Unknown Protocol Operation'\r\n"
TOO_LONG = b"-ERR 'maximum control line exceeded'\r\n"
SILENT = b""
LIVES = None  # stays open and answers the next PING


def check_answer(client, data, wanted, anyway):
    """`anyway` is the pattern of what the server says whatever it hears."""
    try:
        client.send(data + (b"PING\r\n" if wanted is LIVES else b""))
    except OSError:
        pass  # closed while we still sent
    if wanted is LIVES:
        client.until(b"PONG\r\n")
        return
    answer, closed = client.rest(PATIENCE_SECONDS)
    answer = re.sub(anyway, b"", answer)
    expect(closed, f"still open; answer {answer[:200]!r}")
    # What we sent beyond the point of the error turns the close into a RST, which may overtake the
    # answer; then an empty one is all there is to see.
    expect(answer == wanted or (answer == b"" and len(data) > 4097),
           f"{answer[:200]!r} instead of {wanted!r}")


@pytest.fixture(scope="class")
def scene(request, stage):
    """The victim, and a function that ends it and checks the promises; the teardown does so at the latest."""
    table = request.cls
    with contextlib.ExitStack() as stack:
        servers = stack.enter_context(stage.watched(table.__name__, table.GROWTH_MIB, **table.SETTING))
        yield servers[0], stack.close


class AnswerTable:
    """Tests of all rows of a table in front of one server: it must bear them one after the other.

    A subclass has ROWS and ask(server, data, wanted), which raises if the answer is another. Its module has the
    fixture `stage`, and imports `scene`.
    """

    GROWTH_MIB = 16
    SETTING = {}

    def pytest_generate_tests(self, metafunc):
        if "data" in metafunc.fixturenames:
            metafunc.parametrize("data, wanted", [pytest.param(*row, id=one_word(name)) for name, *row in self.ROWS])

    def test_row(self, scene, data, wanted):
        victim, _ = scene
        self.ask(victim, data, wanted)
        expect(victim.alive(), f"the server died: {victim.log()[-1500:]}")

    def test_all_of_them(self, scene):
        _, check_promises = scene
        check_promises()
