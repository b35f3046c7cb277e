"""The earlier release reads offloaded messages. If it lacks the feature, it opens the store only after a recall."""
import shutil

import pytest

import offloaded as o
from harness import PATIENCE_SECONDS, wait_for


def test_back_after_a_recall(server, builds, martlet, tmp_path):
    config = o.config_with(o.block_for(tmp_path))
    one = server(config=config, command=[builds.current], own_binary=True)

    def change_to(program, text):
        one.end(30)
        one.install(program)
        one.configure(text)
        one.start()

    app = o.SingleClient(one)
    sent = o.offloaded_stream(app, 500)
    if builds.both_have("offloading"):
        change_to(builds.other, config)
        assert app.messages("S") == sent
    else:
        with pytest.raises(RuntimeError, match='has format "9"'):
            change_to(builds.other, o.config_with(""))
    change_to(builds.current, config)
    o.recall(martlet, one)
    change_to(builds.other, o.config_with(""))
    assert app.messages("S") == sent


@pytest.fixture
def earlier_folder(server, builds, tmp_path):
    """A running server of this release, whose folder has claims and no manifest."""
    builds.require("offloading")
    if builds.both_have("manifests"):
        pytest.skip(f"{builds.other} makes manifests")
    (tmp_path / "bucket").mkdir()
    one = server(config=o.config_with(o.block_for(tmp_path / "bucket"), tmp_path / "store"), command=[builds.other],
                 own_binary=True)
    app = o.SingleClient(one)
    sent = o.offloaded_stream(app)
    run_release(one, builds.current)
    return one, app, sent


def run_release(one, program):
    one.end(30)
    one.install(program)
    one.start()


def test_a_folder_is_converted_and_then_safe_from_the_earlier_release(earlier_folder, builds, martlet, tmp_path):
    one, app, sent = earlier_folder
    bucket, folder = tmp_path / "bucket", o.status(app)["folder"]
    for program in builds.other, builds.current:
        sent |= app.fill("S", 30, o.BODY_BYTES)
        o.wait_until_offloaded(app)
        run_release(one, program)
    sent |= app.fill("S", 30, o.BODY_BYTES)
    o.wait_until_offloaded(app)
    assert not any(bucket.glob("*/manifest"))
    wait_for(lambda: len(list(bucket.glob("*/claim-*"))) == 1, "one claim")
    assert o.offload(martlet, one, "convert", folder).returncode == 0
    wait_for(lambda: [path.name for path in bucket.glob("*/claim-*")] == ["claim-manifest"], "the permanent claim")
    assert app.messages("S") == sent
    run_release(one, builds.other)
    app.change("STREAM.PURGE.S", seq=31)
    o.wait_for_error(app, "claim-manifest", "cleanup_error")
    assert any(bucket.glob("*/data-1-*"))
    run_release(one, builds.current)
    o.wait_for_error(app, "martlet offload convert", "cleanup_error")
    assert "0.3.0 has used the folder" in o.offload(martlet, one, "attach", folder).stderr
    assert app.messages("S") == {at: body for at, body in sent.items() if at >= 31}


def test_the_advised_command_removes_only_the_claim_of_the_former_store(earlier_folder, martlet, tmp_path):
    moved, app, sent = earlier_folder
    bucket = tmp_path / "bucket"
    sent |= app.fill("S", 30, o.BODY_BYTES)
    o.wait_until_offloaded(app)
    assert moved.end() == 0
    shutil.copytree(tmp_path / "store", tmp_path / "new-disk")
    moved.configure(o.config_with(o.block_for(bucket), tmp_path / "new-disk"))
    moved.start()
    o.wait_for_error(app, "another copy", "cleanup_error")
    *command, former = o.advice(moved, app, "cleanup_error")
    before = set(o.files(bucket))
    others = {name for name in before if "/claim-" in name} - {former}
    for more, error in [(others, "no claim would be left"), ([former + "0"], "the bucket has no"),
                        ([name for name in before if "/data-" in name], "is no claim"),
                        (["../bucket/" + former], "is no claim")]:
        done = o.run(martlet, moved, *command, former, *more)
        assert done.returncode != 0 and error in done.stderr
    assert "needs exactly one" in o.offload(martlet, moved, "convert", o.status(app)["folder"]).stderr
    assert o.run(martlet, moved, *command, former).returncode == 0
    assert before - set(o.files(bucket)) == {former}
    wait_for(lambda: "cleanup_error" not in o.status(app), "the next check of claims", seconds=30 + PATIENCE_SECONDS)
    assert app.messages("S") == sent
