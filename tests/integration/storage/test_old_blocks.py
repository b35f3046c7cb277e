"""Blocks that a start knows only from the manifest, on a real file system."""
import json
import pathlib
import shutil

from old_blocks import CONFIG, OldBlocks
from store_client import StoreClient


def restart(one, meanwhile=lambda: None):
    one.end(30)
    meanwhile()
    one.start()


def test_removals_outlast_a_kill_and_an_outdated_manifest(server):
    one = server(config=CONFIG)
    stream = OldBlocks(one)
    restart(one)
    outdated = {path: path.read_bytes() for path in pathlib.Path(one.dir).rglob("*.manifest.sum")}
    assert outdated
    stream.delete(7000, erase=True)
    stream.delete(8500, erase=False)
    stream.purge("S.0", 6000)
    stream.purge("S.1", 4000)
    stream.check()
    one.kill()
    one.start()
    stream.check()
    restart(one, lambda: [path.write_bytes(text) for path, text in outdated.items()])
    stream.check()


def test_a_start_needs_no_summaries_of_old_blocks_unless_the_store_was_copied(server):
    one = server(config=CONFIG)
    stream = OldBlocks(one)
    store = pathlib.Path(one.dir, "martlet")
    restart(one, lambda: [path.unlink() for path in list(store.rglob("*[0-9].sum"))])
    assert not list(store.rglob("*[0-9].sum")), "a start that reads a block writes its summary"
    stream.check()
    restart(one, lambda: shutil.copytree(store.rename(store.with_name("original")), store))
    assert len(list(store.rglob("*[0-9].sum"))) >= 8
    stream.check()


def test_emptied_and_missing_blocks_are_reported(server):
    one = server(config=CONFIG + '\nhttp: "127.0.0.1:-1"')
    stream = OldBlocks(one)
    one.end(30)
    blocks = sorted(pathlib.Path(one.dir).glob("martlet/streams/*/*.log"))
    firsts = [int(path.stem) for path in blocks] + [stream.last + 1]
    emptied, missing = [2, len(blocks) - 2], [0, 5, len(blocks) - 1]
    for at in emptied:
        blocks[at].write_bytes(b"")
    for at in missing:
        blocks[at].unlink()
    one.start()
    lost = sorted(sequence for at in emptied + missing for sequence in range(firsts[at], firsts[at + 1]))
    with StoreClient(one.port) as client:
        state = client.api("STREAM.INFO.S")["state"]
    assert state["lost"]["msgs"] == lost
    assert (state["messages"], state["last_seq"]) == (stream.last - len(lost), stream.last)
    assert f"Up to {len(lost)} messages of stream" in one.log()
    assert "messages_lost" in [found["kind"] for found in one.json("/diagz")["diagnoses"]]


def test_rare_subjects_are_found_in_sections_after_a_purge_and_a_kill(server):
    subjects, rounds = 10_000, 150
    one = server(config=CONFIG)
    batch = b"".join(b"PUB S.%d 0\r\n\r\n" % key for key in range(subjects))
    with StoreClient(one.port) as client:
        client.add_stream("S", allow_direct=True)
        for _ in range(rounds):
            client.send(batch)
            client.count("S")
        assert list(pathlib.Path(one.dir).rglob("*.section.sum"))
        assert client.api("STREAM.PURGE.S", filter="S.7", seq=20 * subjects)["purged"] == 20
    one.kill()
    one.start()
    with StoreClient(one.port) as client:
        for key, asked, found in [(7, 10, 20), (8, 10, 10), (9999, 70, 70)]:
            request = {"seq": asked * subjects + 1, "next_by_subj": f"S.{key}", "batch": 1}
            first = client.request("$JS.API.DIRECT.GET.S", json.dumps(request))
            assert f"Nats-Sequence: {found * subjects + key + 1}\r\n" in first.headers
            assert f"Nats-Num-Pending: {rounds - found - 1}\r\n" in client.receive().headers
