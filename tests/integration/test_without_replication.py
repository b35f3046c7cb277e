"""What users without Rust get. --server is a server that was built without replication."""
import os
import subprocess

import test_programs
from checkout import ROOT
from replicated import Cluster
from save_store import SAVED


def test_the_streams_of_a_cluster_have_a_single_holder(server_command):
    cluster = Cluster(server_command, [{}, {"jetstream": None}])
    try:
        app = cluster.client(cluster.members[1])
        app.add_stream("S", 1)
        stored = app.fill("S", 10)
        refusal = app.try_api("STREAM.CREATE.R", name="R", num_replicas=3)
        assert "built without replication" in refusal["error"]["description"]
        cluster.restart_all()
        assert app.messages("S") == stored
    finally:
        cluster.stop()


def test_the_store_of_a_replicated_cluster_is_refused(server, tmp_path):
    subprocess.run(["tar", "-xmf", SAVED / "6ab6e6f-cluster-stopped.tar.xz", "-C", tmp_path], check=True)
    one = server(wait=False, config=f'server_name: n1\njetstream {{ store_dir: "{tmp_path}/n1" }}\n'
                                    "cluster { name: C, listen: 127.0.0.1:-1 }")
    assert one.wait() == 1
    assert "built without replication" in one.log()


def test_such_a_build_needs_no_rust_and_lists_its_missing_tests(tmp_path):
    environment = os.environ | {"PKG_CONFIG_PATH": f"{tmp_path}:{os.environ.get('PKG_CONFIG_PATH', '')}"}
    for hidden in ("fuse3", "valgrind"):
        (tmp_path / f"{hidden}.pc").write_text("Name: hidden\nDescription:\nVersion: 1\nRequires: not-installed\n")
    build = tmp_path / "build"
    subprocess.run(["meson", "setup", build, ROOT, "-Dreplication=disabled"], env=environment, check=True)
    assert "libmartlet_raft.a" not in (build / "build.ninja").read_text()
    commands = {one.name: one.command for one in test_programs.load(str(build))}
    for name in ("replication", "power-cuts", "hung-disk", "histories", "shard-counts"):
        assert subprocess.call(commands[name]) == test_programs.SKIPPED, name
