"""For every key, a reload behaves like a fresh start with the new file, or is refused by name."""
import shlex
import subprocess

import pytest

from reload_cases import BLOCKS, CASES
from server_process import hold_port
from setting_probes import make_certificate, published, try_reload

COMMON = "host: 127.0.0.1\nport: -1\nhttp_port: -1\nshards: 2\n"


@pytest.fixture(scope="module")
def table(request):
    """The columns Supported and Reload by block and key."""
    martlet = request.config.getoption("--martlet") or pytest.skip("no martlet command (--martlet)")
    rows = {}
    for section in subprocess.check_output([*shlex.split(martlet), "config", "keys"], text=True).split("\n## ")[1:]:
        block, _, _, _, *lines = section.splitlines()
        for line in lines:
            cells = [cell.strip() for cell in line.split("|")]
            rows[block, cells[1]] = cells[5], cells[6]
    return rows


@pytest.fixture(scope="module")
def pki(tmp_path_factory):
    folder = tmp_path_factory.mktemp("pki")
    for name in "ab":
        make_certificate(folder, name)
    return folder


@pytest.fixture(scope="module")
def held_port():
    with hold_port() as sock:
        yield str(sock.getsockname()[1])


KEYS = [(block, key) for block, cases in CASES.items() for key in cases]


def test_every_key_has_a_case(table):
    assert set(table) == set(KEYS)


@pytest.mark.parametrize("block, key", KEYS)
def test_key(server, table, pki, held_port, block, key):
    case = CASES[block][key]
    old, new, check, *others = case if isinstance(case, tuple) else (None, case, None)

    def text(value):
        lines = others if value is None else [*others, f"{key}: {value}"]
        around = BLOCKS.get(f"{block}.{key} only", BLOCKS[block])
        return COMMON + (around % "\n".join(lines)).replace("PKI/", f"{pki}/").replace("HELD_PORT", held_port)

    def start(value):
        one = server(config=text(value), port=None)
        one.pki = pki
        return one

    supported, reloadable = table[block, key]
    running = start(old)
    probe = check if reloadable in ("yes", "increase") else published
    before = probe(running)
    accepted, log = try_reload(running, text(new))

    if supported == "ignored":
        warning = f'"{key}" has no effect'
        assert accepted and warning in log, log
        assert warning in start(new).log()
    elif reloadable in ("yes", "increase"):
        assert accepted, log
        fresh = start(new)
        expected = probe(fresh)
        assert expected != before, "the probe does not see this key"
        assert probe(running) == expected
        assert published(running) == published(fresh)
        assert try_reload(running, text(old))[0] == (reloadable == "yes")
    else:
        assert not accepted and check in log, log
        assert published(running) == before
        if supported == "no":
            with pytest.raises(RuntimeError, match="ended with 1"):
                start(new)
        else:
            assert "config reload not supported" in log
