"""Encryption at rest, as an operator meets it."""
import pathlib
import shutil
import subprocess

import pytest

from harness import wait_for
from store_client import StoreClient

SECRET = "classified"
STREAM = SECRET + "-stream"
CONSUMER = SECRET + "-consumer"


def config(**settings):
    settings["store_dir"] = "{dir}"
    return "jetstream {" + ", ".join(f'{key}: "{value}"' for key, value in settings.items()) + "}"


def files(one):
    root = pathlib.Path(one.dir, "martlet")
    return {str(path.relative_to(root)): path.read_bytes() for path in root.rglob("*") if path.is_file()}


def revealing(one):
    return [name for name, data in files(one).items() if SECRET.encode() in data]


def fill(one, large=0, **settings):
    """Returns what the account then has."""
    with StoreClient(one.port) as client:
        client.add_stream(STREAM, description=SECRET, **settings)
        client.add_stream(SECRET + "-copy", sources=[{"name": STREAM, "filter_subject": STREAM + ".small"}])
        client.add_consumer(STREAM, CONSUMER, ack_wait=3600 * 10**9)
        for number in range(large):
            client.put(STREAM + ".large", f"{SECRET} {number} " * 40_000)
        for number in range(20):
            client.put(STREAM + ".small", f"{SECRET} {number}", {SECRET: SECRET})
        client.api("STREAM.MSG.DELETE." + STREAM, seq=large + 20, no_erase=True)
        client.request(client.pull(STREAM, CONSUMER).reply, "+ACK")
        wait_for(lambda: client.count(SECRET + "-copy") >= 19, "the copies")
        return client.contents()


def contents(one):
    with StoreClient(one.port) as client:
        return client.contents()


def expect_refusal(one, text, words):
    before = files(one)
    one.configure(text)
    with pytest.raises(RuntimeError, match=words):
        one.start()
    assert files(one) == before


@pytest.mark.parametrize("cipher", ["chachapoly", "aes"])
@pytest.mark.parametrize("compression", ["none", "s2"])
def test_no_file_reveals_anything(server, cipher, compression):
    one = server(config=config(key="one", cipher=cipher))
    stored = fill(one, large=12, compression=compression)
    for end in (one.kill, one.end):
        end()
        assert not revealing(one)
        one.start()
        assert contents(one) == stored
    assert files(one)["format"] == b"4\n"


def test_a_wrong_or_missing_key_changes_nothing(server):
    one = server(config=config(key="one"))
    stored = fill(one)
    one.kill()  # which leaves a journal to replay
    expect_refusal(one, config(), "it is encrypted: set jetstream.key")
    expect_refusal(one, config(key="two"), "encrypted with another key")
    expect_refusal(one, config(key="two", prev_key="three"), "encrypted with another key")
    keys = pathlib.Path(one.dir, "martlet/keys")
    away = keys.rename(f"{one.dir}/away")
    expect_refusal(one, config(key="one"), "restore one of them")
    expect_refusal(one, config(), "restore one of them")
    away.rename(keys)
    one.configure(config(key="one"))
    one.start()
    assert contents(one) == stored


@pytest.mark.parametrize("settings", [{}, {"key": "one"}], ids=["plain", "encrypted"])
def test_a_key_is_refused_while_the_streams_cannot_be_listed(server, settings):
    one = server(config=config(**settings))
    stored = fill(one)
    one.end()
    streams = pathlib.Path(one.dir, "martlet/streams")
    away = streams.rename(f"{one.dir}/away")
    streams.symlink_to(streams.name)  # a loop, which root cannot read either
    expect_refusal(one, config(key="one"), "cannot list the streams")
    streams.unlink()
    away.rename(streams)
    one.start()
    assert contents(one) == stored
    one.end()
    assert not revealing(one)


def test_an_unreadable_stream_is_reported_and_converted_later(server):
    one = server(config=config())
    stored = fill(one)
    one.end()
    stream = min(pathlib.Path(one.dir, "martlet/streams").iterdir())
    away = stream.rename(f"{one.dir}/away")
    stream.symlink_to(stream.name)
    one.configure(config(key="one"))
    one.start()
    assert f"cannot tell whether streams/{stream.name} is encrypted" in one.log(since_start=True)
    one.end()
    stream.unlink()
    away.rename(stream)
    one.start()
    assert contents(one) == stored
    one.end()
    assert not revealing(one)


def test_another_key_and_cipher(server):
    one = server(config=config(key="one"))
    fill(one)
    for settings in ({"key": "two", "prev_key": "one"}, {"key": "two", "cipher": "aes"}, {"key": "two"}):
        with StoreClient(one.port) as client:
            client.put(STREAM + ".more", SECRET)
            stored = client.contents()
        one.end()
        one.configure(config(**settings))
        one.start()
        assert contents(one) == stored
    one.end()
    expect_refusal(one, config(key="one"), "encrypted with another key")


def test_an_old_key_with_its_file_opens_nothing_newer(server, tmp_path):
    one = server(config=config(key="one"))
    stored = fill(one)
    one.kill()  # so that the journal has bytes of the old data key
    root = pathlib.Path(one.dir, "martlet")
    shutil.copytree(root / "keys", tmp_path / "leaked")
    one.configure(config(key="two", prev_key="one"))
    one.start()
    assert contents(one) == stored
    with StoreClient(one.port) as client:
        client.put(STREAM + ".more", SECRET)
        stored = client.contents()
    one.kill()
    one.start()
    assert (contents(one), files(one)["format"]) == (stored, b"10\n")
    one.end()
    shutil.copytree(tmp_path / "leaked", root / "keys", dirs_exist_ok=True)
    expect_refusal(one, config(key="one"), "older than the last change of its key")
    for path in root.glob("key_count.*"):
        path.unlink()
    one.start()
    with StoreClient(one.port) as client:
        assert "error" in client.try_api("STREAM.INFO." + STREAM)


@pytest.mark.parametrize("compression", ["none", "s2"])
def test_a_key_converts_a_plain_store(server, compression):
    one = server(config=config())
    stored = fill(one, large=30, compression=compression)
    one.kill()
    assert revealing(one)
    one.configure(config(key="one"))
    one.start(wait=False)
    wait_for(lambda: "encrypts the files of 2 existing streams" in one.log(since_start=True), one.log)
    one.kill()
    one.start()
    assert contents(one) == stored
    one.end()
    assert not revealing(one)
    assert any(name.endswith(".sum") for name in files(one))
    one.start()
    assert "encrypts the files" not in one.log(since_start=True)


def test_a_plain_stream_that_is_added_later_is_converted(server):
    plain = server(config=config())
    stored = fill(plain)
    plain.end()
    one = server(config=config(key="one"))
    one.end()
    shutil.copytree(f"{plain.dir}/martlet/streams", f"{one.dir}/martlet/streams", dirs_exist_ok=True)
    one.start()
    assert contents(one) == stored
    one.end()
    assert not revealing(one)


def test_a_backup_needs_no_key_and_a_restore_is_encrypted(server, nats_cli, tmp_path):
    def nats(target, *words):
        subprocess.run([*nats_cli, "-s", f"127.0.0.1:{target.port}", "stream", *words, tmp_path / "backup"],
                       check=True, capture_output=True, timeout=60)

    one = server(config=config(key="one"))
    stored = fill(one, large=12, compression="s2")
    nats(one, "backup", STREAM)
    other = server(config=config(key="two"))
    nats(other, "restore")
    assert contents(other)[STREAM]["messages"] == stored[STREAM]["messages"]
    other.kill()
    assert not revealing(other)
    assert sum(len(data) for name, data in files(other).items() if name.endswith(".log")) < 4 << 20


def run_import(martlet, old, *flags):
    return subprocess.run([*martlet, "jetstream", "import", old.dir, *flags], check=False, capture_output=True,
                          text=True, timeout=60)


@pytest.mark.parametrize("before", ["nothing", "key", "killed", "plain streams"])
def test_an_import_writes_with_the_key_of_its_target(server, reference_command, martlet, before):
    old = server(config=config(), command=reference_command)
    stored = fill(old, large=12, compression="s2")
    old.end()
    one = server(config=config() if before == "plain streams" else config(key="one"))
    with StoreClient(one.port) as client:
        if before in ("killed", "plain streams"):
            client.add_stream("OWN")
            client.put("OWN.a", "own")
    one.kill() if before == "killed" else one.end()
    if before == "nothing":
        shutil.rmtree(pathlib.Path(one.dir, "martlet"))
    one.configure(config(key="one"))
    done = run_import(martlet, old, "--config", one.config_path)
    assert done.returncode == 0 and not revealing(one), done
    assert "already exists" in run_import(martlet, old, "--config", one.config_path).stdout
    one.start()
    found = contents(one)
    assert found[STREAM]["messages"] == stored[STREAM]["messages"]
    assert before in ("nothing", "key") or len(found["OWN"]["messages"]) == 1


def test_an_import_without_the_key_of_its_target_changes_nothing(server, reference_command, martlet):
    old = server(config=config(), command=reference_command)
    fill(old)
    old.end()
    one = server(config=config(key="one"))
    one.end()
    before = files(one)
    done = run_import(martlet, old, "--into", one.dir)
    assert done.returncode == 1 and "jetstream.key" in done.stderr and "--config" in done.stderr, done
    one.configure(config(key="wrong"))
    done = run_import(martlet, old, "--config", one.config_path)
    assert done.returncode == 1 and "key" in done.stderr and files(one) == before, done
