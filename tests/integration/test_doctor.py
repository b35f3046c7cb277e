"""martlet doctor and martlet tune. With UPDATE_GOLDEN=1, the expected outputs in hosts/ are written anew."""
import json
import os
import pathlib
import re
import shlex
import shutil
import subprocess

import pytest

from fake_hosts import CAPTURES, INIT, MACHINES, THP, build, contents

HERE = pathlib.Path(__file__).resolve().parent
JOURNAL, IDLE = "var/lib/martlet-tune/journal", "proc/sys/net/ipv4/tcp_slow_start_after_idle"


@pytest.fixture
def run(martlet):
    def command(*words, status=(0,)):
        done = subprocess.run([*martlet, *map(str, words)], capture_output=True, text=True, timeout=120, check=False)
        assert done.returncode in status, done.stdout + done.stderr
        return done.stdout + done.stderr
    return command


@pytest.fixture
def untuned(tmp_path):
    """The contents of a machine in tmp_path."""
    return contents(build(tmp_path, "hyper_threads"))


@pytest.fixture
def tune(run, tmp_path):
    return lambda *words, **options: run("tune", "--root", tmp_path, *words, **options)


@pytest.mark.parametrize("machine", [*MACHINES, *CAPTURES])
def test_findings_of_a_machine_and_of_its_capture(run, tmp_path, machine):
    status = [1, 2] if machine in CAPTURES else [int(machine != "isolated")]
    text = run("doctor", "--root", build(tmp_path / "a", machine), "--capture", tmp_path / "b", status=status)
    golden = HERE / "hosts" / f"{machine}.txt"
    if os.environ.get("UPDATE_GOLDEN"):
        golden.write_text(text)
    assert text == golden.read_text() == run("doctor", "--root", tmp_path / "b", status=status)


def test_each_check_is_documented_and_finds_a_fault(run):
    table = run("doctor", "--list")
    assert table in (HERE / "../../docs/tuning.md").read_text()
    found = re.findall(r"(?m)^(?:bad|warn|note) +(\S+)", "".join(path.read_text() for path in HERE.glob("hosts/*.txt")))
    assert set(found) == set(re.findall("`(.*)`", table)) and len(set(found)) == 37


def test_this_host_and_its_capture_agree(run, server, tmp_path):
    pid = server("--shards", "1", "--profile", "throughput").pid
    live, again = (json.loads(run("doctor", "--json", "--host-is-mine", *words, status=(0, 1, 2)))
                   for words in (("--pid", pid, "--capture", tmp_path), ("--root", tmp_path)))
    assert live["machine"]["profile"] == "throughput" and live["summary"] == again["summary"]


@pytest.mark.parametrize("spoil", [
    lambda path: None, pathlib.Path.touch, pathlib.Path.mkdir, os.mkfifo,
    lambda path: path.touch() or os.truncate(path, 1 << 30), lambda path: path.write_bytes(b"\xff\x1b[ -9e99\n:")])
def test_bad_files_are_never_good(run, tmp_path, spoil):
    for path in list(build(tmp_path, "isolated").rglob("*")):
        if path.is_file() and path.name != "setup.json":
            path.unlink()
            spoil(path)
    checks = json.loads(run("doctor", "--root", tmp_path, "--json", status=[2]))["checks"]
    # An empty list of isolated CPUs is a valid one.
    assert {one["id"] for one in checks if one["state"] != "unknown"} <= {"cpu.steal", "cpu.isolated", "cpu.tick"}
    assert all(one["state"] != "good" and (one["found"] or one["skipped"]) for one in checks)


@pytest.mark.parametrize("machine", MACHINES)
def test_undo_restores_everything(tune, tmp_path, machine):
    before = contents(build(tmp_path, machine))
    tune("--persist")
    subprocess.run(["sh", "-n"], input=tune("--persist", "--script"), text=True, check=True)
    assert contents(tmp_path) == before
    tune("--apply", "--persist", "--host-is-mine", "--link-may-pause")
    assert contents(tmp_path) != before and tune("--only", "nic,irq.map,mem.thp").endswith("Nothing to change.\n")
    tune("--undo")
    assert tune("--undo") == "Nothing to undo.\n" and contents(tmp_path) == before


def test_a_container_is_refused(tune, tmp_path):
    before = contents(build(tmp_path, "container"))
    assert "--host-is-mine" in tune("--apply", status=[1]) and contents(tmp_path) == before


@pytest.mark.parametrize("path, thread, reason", [("martlet/threads", "9 9 0 0 0 kubelet", "kubelet"),
                                                  ("later/martlet/threads", "9 9 2 0 90 postgres", "CPU 2")])
def test_a_shared_host_is_refused(tune, tmp_path, untuned, path, thread, reason):
    (tmp_path / path).write_text(INIT + thread)
    before = contents(tmp_path)
    assert reason in tune("--apply", status=[1]) and contents(tmp_path) == before


def test_what_tuned_owns_goes_into_a_profile(tune, tmp_path, untuned):
    for path, text in {"run/tuned/tuned.pid": "5", "etc/tuned/active_profile": "network-latency"}.items():
        (tmp_path / path).parent.mkdir(parents=True)
        (tmp_path / path).write_text(text)
    tune("--apply", "--persist")
    profile = (tmp_path / "etc/tuned/martlet/tuned.conf").read_text()
    assert "network-latency" in profile and "tcp_slow_start_after_idle" in profile
    assert (tmp_path / IDLE).read_bytes() == untuned[IDLE]


def test_a_failed_write_undoes_the_run(tune, tmp_path, untuned):
    obstacle = tmp_path / (THP + "enabled.martlet-new")
    obstacle.mkdir()
    assert "this run was undone" in tune("--apply", status=[1])
    obstacle.rmdir()
    assert contents(tmp_path) == untuned


def test_undo_after_a_killed_run(martlet, tune, tmp_path, untuned):
    # SIGXFSZ ends it while it writes the journal.
    done = subprocess.run(["prlimit", "--core=0", "--fsize=900", *martlet, "tune", "--root", tmp_path, "--apply",
                           "--persist"], capture_output=True, check=False)
    assert done.returncode < 0 and (tmp_path / IDLE).read_text() == "0\n"
    tune("--undo")
    assert contents(tmp_path) == untuned


def test_after_a_reboot_only_files_are_undone(tune, tmp_path, untuned):
    tune("--apply", "--persist")
    (tmp_path / "proc/sys/kernel/random/boot_id").write_text("second")
    assert "Nothing to change" in tune("--apply", "--plan", "/etc/martlet/tune.json")
    tune("--undo")
    assert contents(tmp_path).keys() == untuned.keys() and (tmp_path / IDLE).read_text() == "0\n"


@pytest.mark.parametrize("words, status, spoil", [
    ("damaged", 1, lambda root: os.truncate(root / JOURNAL, 200)),
    ("another user", 1, lambda root: (root / JOURNAL).chmod(0o666)),
    ("another machine", 1, lambda root: (root / "etc/machine-id").write_text("two")),
    ("someone else", 0, lambda root: (root / IDLE).write_text("2"))])
def test_undo_leaves_what_is_not_ours(tune, tmp_path, untuned, words, status, spoil):
    tune("--apply")
    spoil(tmp_path)
    assert words in tune("--undo", status=[status]) and (tmp_path / IDLE).read_bytes() != untuned[IDLE]


def test_in_a_network_namespace(martlet, tmp_path):
    if not shutil.which("ip") or subprocess.run("unshare -nm ip link add type veth".split(), check=False).returncode:
        pytest.skip("needs root, ip and veth")
    (tmp_path / "conf").write_text("shards: 1")
    # These settings belong to the namespace.
    flags = f"-c {tmp_path}/conf --host-is-mine --only net.idle,nic.queues,nic.xps"
    doctor = f"{shlex.join(martlet)} doctor {flags} --capture {tmp_path}"
    tune = f"{shlex.join(martlet)} tune --journal {tmp_path}/journal"
    subprocess.run(["unshare", "-nm", "sh", "-ec", f"""
        mount -t sysfs sysfs /sys
        ip link add v0 numrxqueues 4 numtxqueues 4 type veth peer name v1
        ip address add 10.9.0.1/24 dev v0; ip link set v0 up
        {doctor}/before || true; {tune} --apply --link-may-pause {flags}
        {doctor}/tuned; {tune} --undo; {doctor}/after || true"""], check=True)
    assert contents(tmp_path / "before") == contents(tmp_path / "after") != contents(tmp_path / "tuned")


def test_a_busy_cpu_is_unfit(run):
    cpu = str(min(os.sched_getaffinity(0)))
    with subprocess.Popen(["sh", "-c", "while :; do :; done"]) as burner:
        try:
            os.sched_setaffinity(burner.pid, [int(cpu)])
            assert f"unfit: {cpu};" in run("doctor", "--latency", "--cpus", cpu, "--seconds", 1, status=[1])
        finally:
            burner.kill()


@pytest.mark.parametrize("profile", ["latency", "balanced"])
def test_the_start_line(server, profile):
    log = server("--profile", profile, cpus=[min(os.sched_getaffinity(0))]).log()
    assert ("latency: martlet doctor" in log) == (profile == "latency")


def test_it_counts_the_shards_that_the_server_has(martlet, server):
    cpus = set(sorted(os.sched_getaffinity(0))[:2])
    one = server(config='profile: latency, jetstream {store_dir: "{dir}"}', cpus=cpus)
    if "spins instead" not in one.log():
        pytest.skip("needs two whole CPUs")
    for flags in ["--pid", str(one.pid)], ["-c", one.config_path]:
        done = subprocess.run([*martlet, "doctor", "--only", "cpu.allowed", "--json", *flags], capture_output=True,
                              text=True, check=False, preexec_fn=lambda: os.sched_setaffinity(0, cpus))
        assert f"CPUs: {len(cpus)}, shards: 1" in done.stdout, done.stderr
