"""The options for tuned hosts: what the kernel shows of them, and what the server says when it is refused."""
import os
import re
import resource
import shutil
import signal
import subprocess
from pathlib import Path

import pytest

from harness import Client, wait_for

CPUS = sorted(os.sched_getaffinity(0))
needs_two_cpus = pytest.mark.skipif(len(CPUS) < 2, reason="needs two CPUs")
LOW_LIMITS = {resource.RLIMIT_RTPRIO: 0, resource.RLIMIT_MEMLOCK: 64 << 10}
TOO_MUCH = ("--io_backend", "epoll", "--shards", 1, "--lock_memory", "--realtime_priority", 7)


def threads(one):
    """The name of each thread by its id."""
    return {int(task.name): (task / "comm").read_text().strip() for task in Path(f"/proc/{one.pid}/task").iterdir()}


def mapped_bytes(one, flag):
    """The size of the mappings that have this one of VmFlags."""
    mappings = re.findall(r"^Size: +(\d+) kB.*?^VmFlags:(.*?)$", Path(f"/proc/{one.pid}/smaps").read_text(), re.M | re.S)
    return sum(int(size) << 10 for size, flags in mappings if flag in flags.split())


def has_capability(bit):
    is_host = Path("/proc/self/uid_map").read_text().split() == ["0", "0", "4294967295"]
    return is_host and int(re.search(r"CapEff:\s*(\w+)", Path("/proc/self/status").read_text())[1], 16) >> bit & 1


def check_delivery(one):
    """Three clients, so that messages cross between shards."""
    with Client(one.port) as publisher, Client(one.port) as first, Client(one.port) as second:
        for client in first, second:
            client.send(b"SUB a 1\r\n")
            client.ping()
        publisher.send(b"PUB a 5\r\nhello\r\n")
        assert first.until(b"hello") == second.until(b"hello") == b"MSG a 1 5\r\nhello"


@pytest.fixture
def unprivileged(server_command):
    if os.geteuid() != 0:
        return server_command
    return [shutil.which("setpriv") or pytest.skip("no setpriv"), "--bounding-set=-ipc_lock,-sys_nice", *server_command]


def test_nothing_shows_without_options(server):
    one = server("-m", -1)
    assert "tuning" not in one.json("/varz")
    assert "CPUs:" not in one.log()
    assert os.sched_getaffinity(one.pid) == set(CPUS)


@needs_two_cpus
def test_shards_take_their_cpus_in_order_even_outside_the_mask_at_start(server):
    one = server("--shard_cpus", f"{CPUS[1]},{CPUS[0]}", "--tuning_required", cpus={CPUS[0]})
    masks = {name: os.sched_getaffinity(tid) for tid, name in threads(one).items() if name.startswith("shard")}
    assert masks == {"shard-0": {CPUS[1]}, "shard-1": {CPUS[0]}}


@needs_two_cpus
@pytest.mark.parametrize("key, index", [("shard_cpus", 1), ("control_cpus", 0)])
def test_all_other_threads_keep_off_the_shards(server, key, index):
    one = server("-m", -1, "-js", "-sd", "{dir}", config=f"{key}: {CPUS[index]}", cpus=set(CPUS[:2]))
    assert f"[INF] CPUs: shard 0 on {CPUS[1]}, control on {CPUS[0]}" in one.log()
    assert {"shard-0", "jetstream"} < set(threads(one).values())
    for tid, name in threads(one).items():
        assert os.sched_getaffinity(tid) == {CPUS[1 if name == "shard-0" else 0]}, name
    varz = one.json("/varz")
    assert varz["tuning"][key] == {"wanted": str(CPUS[index]), "got": str(CPUS[index])}
    assert varz["cores"] == 2


@needs_two_cpus
@pytest.mark.skipif(not os.path.exists("/proc/self/schedstat"), reason="the kernel has no schedstat")
def test_a_crowded_shard_stays_and_says_so(server):
    pair = [server("--shard_cpus", CPUS[1], "--profile", "latency") for _ in range(2)]
    if "spins instead of sleeping" not in pair[0].log():
        pytest.skip("the CPU quota allows no spinning")
    with Client(pair[0].port) as client, Client(pair[1].port):
        wait_for(lambda: client.ping() and f"[WRN] Shard 0 stays on CPU {CPUS[1]}" in pair[0].log(), pair[0].log)
    assert [os.sched_getaffinity(tid) for tid, name in threads(pair[0]).items() if name == "shard-0"] == [{CPUS[1]}]


def test_a_reload_neither_moves_threads_nor_takes_new_values(server):
    one = server(config=f"shard_cpus: {CPUS[-1]}")
    mask = os.sched_getaffinity(one.pid)
    one.configure(f"shard_cpus: {CPUS[-1]}\nhuge_pages: try")
    one.signal(signal.SIGHUP)
    wait_for(lambda: "not supported for HugePages: old=off, new=try" in one.log(), one.log)
    assert os.sched_getaffinity(one.pid) == mask


@pytest.mark.parametrize("flags, config, text", [
    ([], '\n  shard_cpus: "8000"', "server.conf:2:3: shard_cpus names CPU 8000 (absent, offline or outside the cpuset)"),
    (["--control_cpus", "8000"], None, "control_cpus names CPU 8000"),
    (["--control_cpus", CPUS[0]], f"shard_cpus: {CPUS[0]}", f"both name CPU {CPUS[0]}"),
    (["--busy_poll", "2ms"], None, 'invalid value "2ms" for flag -busy_poll: must be 0, or a duration'),
])
def test_mistakes_end_the_start(server, flags, config, text):
    one = server(*flags, config=config, wait=False)
    assert one.wait() is not None
    assert text in one.log()
    assert "Starting" not in one.log()


def test_each_refusal_is_one_warning_with_a_remedy(server, unprivileged):
    one = server(*TOO_MUCH, "-m", -1, command=unprivileged, limits=LOW_LIMITS)
    assert re.findall(r"\[WRN\] (.* refused .*)", one.log()) == [
        "realtime_priority refused (operation not permitted), running without: "
        "set LimitRTPRIO=7 and RestrictRealtime=no in the unit",
        "lock_memory refused (limit 64 KiB), running without: set LimitMEMLOCK=infinity in the unit"]
    assert one.json("/varz")["tuning"]["lock_memory"] == {
        "wanted": "true", "got": "false", "why": "limit 64 KiB: set LimitMEMLOCK=infinity in the unit"}
    check_delivery(one)


def test_tuning_required_tells_all_refusals_and_ends(server, unprivileged):
    one = server(*TOO_MUCH, "--tuning_required", command=unprivileged, limits=LOW_LIMITS, wait=False)
    assert one.wait() == 1
    assert re.findall(r"\[WRN\] (\w+) refused", one.log()) == ["realtime_priority", "lock_memory"]
    assert "[FTL] Not starting, because tuning_required is set" in one.log()
    assert "Listening for client" not in one.log()


def test_shards_that_share_a_cpu_do_not_poll(server):
    one = server("--busy_poll", "50us", "--shards", 2, cpus={CPUS[0]})
    assert "busy_poll refused (2 shards share 1 CPU), running without: give each shard a whole CPU" in one.log()


def test_only_shards_get_the_priority(server):
    if subprocess.run("chrt -f 7 true", shell=True, capture_output=True).returncode != 0:
        pytest.skip("no right to real-time priorities")
    one = server("--realtime_priority", 7, "--shards", 1)
    assert {name: os.sched_getparam(tid).sched_priority for tid, name in threads(one).items()
            if os.sched_getscheduler(tid) == os.SCHED_FIFO} == {"shard-0": 7}
    check_delivery(one)


def test_memory_is_locked_without_becoming_resident(server, backend):
    ipc_lock = 14
    if resource.getrlimit(resource.RLIMIT_MEMLOCK)[1] != resource.RLIM_INFINITY and not has_capability(ipc_lock):
        pytest.skip("locked memory is limited")
    one = server("--lock_memory", "--io_backend", backend, "--shards", 2)
    assert "[INF] Memory: locked" in one.log()
    check_delivery(one)
    if mapped_bytes(one, "rd") > 1 << 40:
        pytest.skip("sanitizers ignore mlockall")
    assert mapped_bytes(one, "lo") >= mapped_bytes(one, "lf") > one.rss()


@pytest.mark.parametrize("wanted", ["try", "reserved"])
def test_huge_pages(server, backend, wanted):
    one = server("--huge_pages", wanted, "--io_backend", backend, "--shards", 3, "-m", -1)
    check_delivery(one)
    got = one.json("/varz")["tuning"]["huge_pages"]["got"]
    assert ("[WRN] huge_pages refused" in one.log()) == (got != wanted)
    if got == "off":
        pytest.skip("this host has no huge pages")
    pages = 3 * ({"io_uring": 8, "epoll": 5}[backend] + 2)  # for each shard: buffers, rings, index
    reserved = mapped_bytes(one, "ht") >> 21
    assert reserved + (mapped_bytes(one, "hg") >> 21) >= pages
    assert (got == "reserved") == (reserved == pages)
    if got != wanted:
        assert f"raise the sysctl vm.nr_hugepages by {pages - reserved}\n" in one.log()
