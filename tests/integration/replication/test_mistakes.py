"""A member whose file has a mistake does not pass for a healthy one."""
import contextlib
import re
import subprocess

import pytest

from harness import PATIENCE_SECONDS, wait_for
from replicated import accounts
from roaming_client import RoamingClient
from tls_pki import Cert, pair


def kinds(member):
    return {one["kind"] for one in member.json("/diagz")["diagnoses"]}


def can_stop(martlet, member):
    done = subprocess.run([*martlet, "can-stop", "-m", f"127.0.0.1:{member.monitor_port}", "--wait", "20s"],
                          capture_output=True, text=True, timeout=PATIENCE_SECONDS, check=False)
    return done.returncode, done.stdout + done.stderr


@pytest.mark.parametrize("wrong", [accounts(app=""), accounts().replace("APP", "APQ")], ids=["off", "misspelt"])
def test_a_member_lacks_the_account_of_its_streams(new_cluster, martlet, wrong):
    cluster = new_cluster()
    cluster.app.add_stream("S")
    sent = cluster.app.fill("S", 3)
    last = cluster.peers("S")[-1]
    last.configure(last.base + wrong)
    status, output = can_stop(martlet, last)
    assert status == 4 and "without the streams of account APP" in output, output
    last.end()
    last.start()
    last.wait_for_log("JetStream cannot serve 'APP > S': its account is missing here or has no JetStream")
    wait_for(lambda: "account without JetStream" in last.get("/healthz").body, lambda: last.get("/healthz").body)
    assert "account_without_jetstream" in kinds(last)
    last.reload(last.base + accounts())
    cluster.wait_until_healthy()
    assert "account_without_jetstream" not in kinds(last)
    cluster.check_copies("S", sent)


def test_a_single_server_lacks_the_account_of_its_streams(server):
    base = 'http: "127.0.0.1:-1"\njetstream { store_dir: "{dir}/store" }\n'
    one = server(config=base + accounts())
    with contextlib.closing(RoamingClient([one])) as client:
        client.add_stream("S", 1)
    one.end()
    one.configure(base + accounts(app=""))
    one.start()
    assert "account_without_jetstream" in kinds(one)
    one.reload(base + accounts())
    wait_for(lambda: "account_without_jetstream" not in kinds(one), "the stream is back")


def test_can_stop_notices_a_file_with_which_a_member_would_not_return(new_cluster, martlet):
    last = new_cluster().members[-1]
    for right, wrong, words in (("server_name: n3", "server_name: n4", "Set it back to n3"),
                                ("server_name: n3", "", "another server_name"),
                                ("name: C", "name: D", "another cluster name"),
                                ("name: C", f"name: C, tls {{ {pair(Cert())} }}", "turns TLS on or off"),
                                ("max_mem:", "domain: other, max_mem:", "another JetStream domain"),
                                ("nats://127.0.0.1", "nats://127.0.0.2", "none of its present routes")):
        last.configure(last.base.replace(right, wrong) + accounts())
        status, output = can_stop(martlet, last)
        assert status == 4 and words in output, output
    last.configure(last.base + accounts())
    assert can_stop(martlet, last)[0] == 0


def test_a_member_with_another_domain_is_diagnosed(new_cluster):
    first, _, last = new_cluster().members
    assert "domain" not in kinds(first)
    last.end()
    last.configure(last.base.replace("jetstream {", "jetstream {domain: typo, ") + accounts())
    last.start()
    wait_for(lambda: "domain" in kinds(first) and "domain" in kinds(last), "the diagnoses")


def test_a_seed_without_routes_is_warned(new_cluster):
    seed = new_cluster(from_seed=True).members[0]
    assert "no_routes" not in kinds(seed)
    seed.reload(re.sub(r"routes: \[.*?\]", "", seed.base) + accounts())
    assert "no_routes" in kinds(seed)
