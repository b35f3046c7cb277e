"""The earlier release reads offloaded messages. If it lacks the feature, it opens the store only after a recall."""
import pytest

import offloaded as o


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
