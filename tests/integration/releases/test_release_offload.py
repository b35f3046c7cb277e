"""The earlier release shares the folders in a bucket with this one, also those that this one has converted."""
import pathlib
import shutil

import pytest

import offloaded as o
from earlier_folder import EarlierFolder
from harness import wait_for
from replicated import Cluster
from save_store import ACCOUNTS, config_for


def run_release(one, program):
    one.end(30)
    one.install(program)
    one.start()


def test_back_before_and_after_a_recall(server, builds, martlet, tmp_path):
    one = server(config=o.config_with(o.block_for(tmp_path)), command=[builds.current], own_binary=True)
    app = o.SingleClient(one)
    sent = o.offloaded_stream(app, 500)
    run_release(one, builds.other)
    assert app.messages("S") == sent
    run_release(one, builds.current)
    o.recall(martlet, one)
    one.configure(o.config_with(""))
    run_release(one, builds.other)
    assert app.messages("S") == sent


@pytest.fixture
def claimed(server, builds, tmp_path):
    """A folder without a manifest, the running earlier release that has claimed it, and the original's claim."""
    if b"the stream's claim has gone" not in pathlib.Path(builds.other).read_bytes():
        pytest.skip(f"{builds.other} writes no claims")
    old = EarlierFolder(tmp_path / "old")
    original, = old.path.glob("claim-*")
    one = server(config=old.config, command=[builds.other], own_binary=True)
    old.app.members = [one]
    old.add_messages()
    wait_for(lambda: old.status()["local_bytes"] < o.BODY_BYTES, old.status)
    assert len(old.claims()) == 2 and not (old.path / "manifest").exists()
    return old, one, original


def test_a_folder_is_converted_unasked_and_the_earlier_release_goes_on_with_it(claimed, builds):
    old, one, original = claimed
    original.unlink()  # as `martlet jetstream confirm --claim` of that release does
    run_release(one, builds.current)
    old.wait_until_converted()
    old.check_upload()
    assert "only reads" not in one.log()
    run_release(one, builds.other)
    old.check_upload()
    old.check_purge()
    run_release(one, builds.current)
    old.check_upload()


def test_a_folder_with_the_claim_of_another_copy_waits_for_a_confirmation(claimed, builds, martlet):
    old, one, original = claimed
    before = old.files()
    run_release(one, builds.current)
    old.add_messages()
    old.wait_for_error(f"another copy of this store has left the file {original.name}")
    old.check_messages()
    assert "needs exactly one" in o.offload(martlet, one, "convert", old.path.name).stderr
    assert old.files() == before
    old.confirm(martlet, one)
    old.check_upload()
    old.check_purge()


def test_a_copy_that_waits_keeps_its_original_from_converting(claimed, builds, server, tmp_path):
    old, one, original = claimed
    original.unlink()
    assert one.end() == 0
    shutil.copytree(old.root / "martlet", tmp_path / "copy/martlet")
    server(config=config_for("a", tmp_path / "copy", o.block_for(old.bucket)), command=[builds.current])
    wait_for(lambda: "claim-manifest" in old.claims(), old.claims)
    one.install(builds.current)
    one.start()
    old.wait_for_error("a copy of a store has read it")
    assert not (old.path / "manifest").exists()


def test_a_confirmation_deletes_the_objects_that_were_waiting(claimed, builds, martlet):
    old, one, _ = claimed
    objects = old.status()["objects"]
    old.app.change("STREAM.PURGE.OLD", seq=27)
    old.digests = {at: digest for at, digest in old.digests.items() if at >= 27}
    wait_for(lambda: old.status()["objects"] < objects, old.status)
    run_release(one, builds.current)
    old.wait_for_error("another copy of this store")
    assert any(old.path.glob("data-1-*"))
    old.confirm(martlet, one)
    wait_for(lambda: not any(old.path.glob("data-1-*")), old.status)
    old.check_messages()


def test_a_folder_that_is_not_converted_outlasts_its_stream(claimed, builds):
    old, one, _ = claimed
    before = old.files()
    run_release(one, builds.current)
    old.app.change("STREAM.DELETE.OLD")
    wait_for(lambda: f"leaves the folder {old.path.name}" in one.log(), "a warning")
    assert old.files() == before


def test_a_folder_is_converted_in_a_cluster_of_both_releases(claimed, builds):
    old, one, original = claimed
    original.unlink()
    assert one.end() == 0
    block = o.block_for(old.bucket)
    each = [{"jetstream": f'store_dir: "{old.root}"\n{block}'}, {"jetstream": block}, {"jetstream": block}]
    cluster = Cluster([builds.other], each, top=ACCOUNTS, own_binary=True)
    try:
        old.app = cluster.app = cluster.client(user="a")
        old.app.update("OLD", num_replicas=3)
        earlier, upgraded, _ = cluster.members
        wait_for(lambda: len(cluster.peers("OLD")) == 3, "three replicas")
        run_release(upgraded, builds.current)
        assert not (old.path / "manifest").exists()
        cluster.lead_on("OLD", upgraded)
        old.wait_until_converted()
        old.check_upload()
        cluster.lead_on("OLD", earlier)
        old.check_upload()
        old.check_purge()
    finally:
        cluster.print_logs()
        cluster.stop()
