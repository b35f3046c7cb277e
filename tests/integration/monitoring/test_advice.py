"""Following the advice of a diagnosis loses nothing that it does not mention."""
import re

from harness import wait_for
from observed import start_cluster, wait_for_diagnosis
from replicated import accounts


def test_a_stream_with_the_name_of_a_replicated_one_is_moved_away_and_not_deleted(server_command):
    cluster = start_cluster(server_command)
    try:
        member = cluster.members[0]
        cluster.app.add_stream("S")
        cluster.app.put("S.a")
        member.wipe()
        member.configure(re.sub(r"cluster \{.*?\}\n", "", member.base, flags=re.DOTALL) + accounts())
        member.start()
        cluster.client(member).add_stream("S", 1)
        member.kill()
        member.configure(member.base + accounts())
        member.start()
        fix = wait_for_diagnosis(member, "stream", "the cluster has another stream")["fix"]
        assert "Keep that directory" in fix and "would destroy the cluster's stream" in fix
        member.kill()
        (member.store / re.findall(r"move (\S+) out of store_dir", fix)[0]).rename(member.store.parent / "kept")
        cluster.revive()
        wait_for(lambda: cluster.app.info("S")["state"]["messages"] == 1, "the cluster's stream")
    finally:
        cluster.stop()
