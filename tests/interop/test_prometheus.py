"""Debian's Prometheus scrapes a loaded cluster, with the dashboard and the rules of docs/examples."""
import contextlib
import json
import math
import pathlib
import re
import subprocess
import urllib.parse
import urllib.request

import pytest

from harness import free_port, wait_for
from observed import HOSTILE, start_cluster, steady_load

EXAMPLES = pathlib.Path(__file__).parents[2] / "docs" / "examples"
RULES = EXAMPLES / "prometheus-alerts.yml"


@pytest.fixture
def programs(built_client):
    return built_client("prometheus").builder.out / "usr" / "bin"


@pytest.fixture
def cluster(server_command):
    started = start_cluster(server_command)
    try:
        started.app.add_stream("S")
        started.app.add_stream("M", mirror={"name": "S"})
        started.app.add_consumer("S", "c", description=HOSTILE + "\n",
                                 metadata={"martlet.order_by": "subject", "martlet.dead_letter": "term"})
        with steady_load(started):
            yield started
    finally:
        started.stop()


@contextlib.contextmanager
def prometheus(programs, folder, cluster):
    """Yields a function that asks its API. The rules wait for two seconds, whatever their `for`."""
    rules = "\n".join("        for: 2s" if line.lstrip().startswith("for:") else line
                      for line in RULES.read_text().splitlines())
    (folder / "rules.yml").write_text(rules)
    targets = [f"127.0.0.1:{member.monitor_port}" for member in cluster.members]
    (folder / "config.yml").write_text(json.dumps({
        "global": {"scrape_interval": "1s", "evaluation_interval": "1s"}, "rule_files": ["rules.yml"],
        "scrape_configs": [{"job_name": "martlet", "static_configs": [{"targets": targets}]}]}))
    address = f"127.0.0.1:{free_port()}"

    def ask(path, **parameters):
        opener = urllib.request.build_opener(urllib.request.ProxyHandler({}))
        with contextlib.suppress(OSError):  # it is starting
            return json.load(opener.open(f"http://{address}/api/v1/{path}?{urllib.parse.urlencode(parameters)}"))["data"]
    with open(folder / "log", "w") as log:
        process = subprocess.Popen([programs / "prometheus", "--config.file=config.yml", "--storage.tsdb.path=data",
                                    "--web.listen-address=" + address], cwd=folder, stderr=log)
    try:
        wait_for(lambda: ask("targets"), lambda: (folder / "log").read_text())
        yield ask
    finally:
        process.kill()
        process.wait()


def test_promtool_accepts_the_metrics_and_the_rules(programs, cluster):
    def check(*words, text=""):
        done = subprocess.run([programs / "promtool", "check", *words], input=text, capture_output=True, text=True,
                              check=False)
        assert done.returncode == 0, done.stdout + done.stderr
    check("rules", RULES)
    for member in cluster.members:
        check("metrics", text=member.get("/metrics").body)


def test_each_panel_has_data_and_a_killed_member_fires_alerts(programs, cluster, tmp_path):
    panels = json.loads((EXAMPLES / "grafana-dashboard.json").read_text())["panels"]
    queries = [target["expr"].replace("$instance", ".*").replace("$__rate_interval", "10s")
               for panel in panels for target in panel.get("targets", [])]
    assert len(queries) > 20
    with prometheus(programs, tmp_path, cluster) as ask:
        def has_data(query):
            return any(math.isfinite(float(one["value"][1])) for one in ask("query", query=query)["result"])

        def firing():
            return {(one["labels"]["alertname"], one["labels"].get("member") or one["labels"].get("peer"))
                    for one in ask("alerts")["alerts"] if one["state"] == "firing"}
        wait_for(lambda: has_data("sum(up) == 3"), lambda: str(ask("targets")))
        for query in [*queries, "jetstream_consumer_num_pending > 0", "rate(gnatsd_varz_in_msgs[10s]) > 0"]:
            wait_for(lambda query=query: has_data(query), query)
        wanted = {("MartletServerDown", None), ("MartletMemberOffline", "n3"), ("MartletRouteMissing", "n3")}
        wait_for(lambda: not wanted & firing(), "no alert about a member")
        cluster.members[2].kill()
        wait_for(lambda: wanted <= firing(), lambda: str(firing()))
        assert {rule["health"] for rule in ask("rules")["groups"][0]["rules"]} == {"ok"}
        known = set(ask("metadata"))
    names = set(re.findall(r"\bmartlet_\w+", RULES.read_text()))
    assert {name.removesuffix("_bucket") for name in names} <= known
