"""Blocks that a start knows only from the manifest, on a real file system."""
import pathlib
import shutil

from old_blocks import CONFIG, OldBlocks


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
