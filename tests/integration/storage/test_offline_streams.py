"""What an operator sees of streams whose files cannot be used."""
import json
import pathlib
import subprocess

import pytest

from harness import wait_for
from store_client import StoreClient

NAME = 'q"x'
CONFIG = """
jetstream { store_dir: "{dir}" }
accounts {
  A { jetstream: %s, users: [{user: a, password: a}] }
  B { jetstream: enabled, users: [{user: b, password: b}] }
}
"""


@pytest.fixture
def filled(server):
    """A running server and the directory of its interest stream."""
    one = server("-m", "-1", config=CONFIG % "enabled")
    with StoreClient(one.port, "a") as client:
        client.add_stream(NAME, subjects=["in"], retention="interest")
        client.add_consumer(NAME, "c")
        client.request("in", "kept")
    return one, next(pathlib.Path(one.dir).glob("martlet/streams/*"))


def expect_recovery(one):
    wait_for(lambda: one.get("/healthz").status == 200, "the stream comes online")
    with StoreClient(one.port, "a") as client:
        assert client.pull(NAME, "c").body == "kept"


@pytest.mark.parametrize("by_reload", [False, True])
def test_a_damaged_consumer_of_an_interest_stream(filled, by_reload):
    one, directory = filled
    one.reload(CONFIG % "disabled") if by_reload else one.end()
    saved = {path: path.read_bytes() for path in directory.glob("consumer-*")}
    for path in saved:
        path.write_bytes(b"")
    one.reload(CONFIG % "enabled") if by_reload else one.start()

    with StoreClient(one.port, "a") as client:
        assert client.try_api("STREAM.CREATE." + NAME, name=NAME)["error"]["err_code"] == 10194
        assert client.try_api("CONSUMER.NAMES." + NAME)["error"]["err_code"] == 10194
        assert "is damaged" in client.api("STREAM.LIST")["offline"][NAME]
        assert client.request("in", "refused").headers.startswith("NATS/1.0 503")
    with StoreClient(one.port, "b") as client:
        assert "offline" not in client.api("STREAM.LIST")
        client.add_stream(NAME, subjects=["in"])
    for query, status in {"": 503, "account=A": 503, "account=A&stream=q%22x": 503, "account=A&stream=other": 404,
                          "account=B": 200, "js-server-only=true": 200, "js-enabled-only=true": 200}.items():
        assert one.get("/healthz?" + query).status == status, query
    (error,) = json.loads(one.get("/healthz?details=true").body)["errors"]
    assert (error["type"], error["account"], error["stream"]) == ("STREAM", "A", NAME)

    for path, data in saved.items():
        path.write_bytes(data)
    expect_recovery(one)


@pytest.mark.parametrize("killed", [False, True])
def test_a_link_to_a_missing_volume(filled, killed):
    one, directory = filled
    one.kill() if killed else one.end()
    away = directory.rename(f"{one.dir}/away")
    directory.symlink_to(f"{one.dir}/volume")
    one.start()
    assert directory.name in one.get("/healthz").body
    with StoreClient(one.port, "a") as client:
        assert client.try_api("STREAM.CREATE." + NAME, name=NAME)["error"]["err_code"] == 10194
        client.add_stream("OTHER")
        client.put("OTHER.a")
    one.kill()
    one.start()
    with StoreClient(one.port, "a") as client:
        assert client.count("OTHER") == 1
    away.rename(f"{one.dir}/volume")
    expect_recovery(one)


def test_stray_files_are_no_streams(filled):
    one, directory = filled
    one.end()
    directory.with_name("notes.txt").write_text("text")
    directory.with_name("empty").mkdir()
    one.start()
    expect_recovery(one)
    assert "[ERR]" not in one.log()


@pytest.mark.parametrize("path", ["jetstream", "jetstream/A/streams", "martlet/format", "martlet/elsewhere.a"])
def test_no_start_without_knowing_what_the_directory_holds(server, tmp_path, path):
    link = tmp_path / path
    link.parent.mkdir(parents=True, exist_ok=True)
    link.symlink_to(link)  # unreadable for root as well
    with pytest.raises(RuntimeError, match="Can't start JetStream: .*too many levels of symbolic links"):
        server("-js", "-sd", tmp_path, config='server_name: a\ncluster { name: c, listen: "127.0.0.1:-1" }')


@pytest.mark.parametrize("volume", ["jetstream", "."])
def test_a_volume_that_would_stay_empty_is_named(server, server_command, tmp_path, volume):
    if subprocess.run(["unshare", "--mount", "true"], capture_output=True, check=False).returncode:
        pytest.skip("needs a mount namespace")
    (tmp_path / "jetstream").mkdir()
    mounted = ["unshare", "--mount", "sh", "-c", 'mount -t tmpfs none "$0" && exec "$@"', str(tmp_path / volume)]
    one = server("-js", "-sd", str(tmp_path), command=[*mounted, *server_command])
    assert ("outside the volume" in one.log()) == (volume == "jetstream")


def test_the_consumers_of_an_offline_stream_are_named(filled):
    one, directory = filled
    one.end()
    block = next(directory.glob("*.log"))
    block.unlink()
    block.symlink_to(block.name)  # cannot be opened, not even by root
    one.start()
    with StoreClient(one.port, "a") as client:
        assert client.try_api("STREAM.INFO." + NAME)["error"]["err_code"] == 10194
        assert client.api("CONSUMER.NAMES." + NAME)["consumers"] == ["c"]
        listed = client.api("CONSUMER.LIST." + NAME)
        assert (listed["consumers"], listed["missing"], list(listed["offline"])) == ([], ["c"], ["c"])
