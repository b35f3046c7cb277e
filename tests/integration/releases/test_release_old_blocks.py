"""The earlier release changes blocks that this one has indexed."""
from old_blocks import CONFIG, OldBlocks


def test_back_and_forward_again(server, builds):
    one = server(config=CONFIG, command=[builds.other], own_binary=True)
    stream = OldBlocks(one)
    for turn, program in enumerate([builds.current, builds.other] * 2 + [builds.current]):
        one.end(30)
        one.install(program)
        one.start()
        stream.await_manifest()
        stream.check()
        stream.delete(7000 + 700 * turn, erase=turn < 2)
        stream.purge("S.0", 1400 * (turn + 1))
        stream.purge("S.1", 1100 * (turn + 1))
        stream.add(1500)
        stream.check()
