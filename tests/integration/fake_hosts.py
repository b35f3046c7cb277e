"""Made-up machines for `martlet doctor --root`: a tuned one, and how the others differ from it."""
import json
import pathlib

CPU, NODE, NIC = "sys/devices/system/cpu/", "sys/devices/system/node/", "sys/class/net/eth0/"
DRIVER, THP = "martlet/net/eth0/", "sys/kernel/mm/transparent_hugepage/"
CLOCK, POOL = "sys/devices/system/clocksource/clocksource0/", NODE + "node0/hugepages/hugepages-2048kB/"
INIT = "1 1 0 0 0 init\n"
MODES = "deferred_task_work 1\nmultishot_receive 1\nbusy_poll 1\nring_messages 1\nmin_wait 1\nreceive_cap %d"


def setup(profile="latency"):
    return json.dumps(dict(profile=profile, shard_cpus=[2, 3], control_cpus=[0, 1], affinity=[0, 1, 2, 3], placed=True,
                           busy_poll=True, reserved_huge_pages=True, max_connections=65536, cards=["eth0"]))


def stat(idle, steal=0):
    return "\n".join(f"cpu{cpu} 0 0 0 {idle} 0 0 0 {steal}" for cpu in range(8))


def card(cpus):
    """A card with a queue for each of `cpus`."""
    files = {DRIVER + "combined": len(cpus)}
    for queue, cpu in enumerate(cpus):
        irq = 100 + queue
        files |= {f"{NIC}queues/rx-{queue}/rps_cpus": "00", f"{NIC}queues/tx-{queue}/xps_cpus": f"{1 << cpu:02x}",
                  f"{NIC}device/msi_irqs/{irq}": "msix", f"sys/kernel/irq/{irq}/actions": f"eth0-TxRx-{queue}",
                  f"proc/irq/{irq}/smp_affinity_list": cpu}
    return files


COUNTERS = {"proc/interrupts": "CPU0 CPU1 CPU2 CPU3\n9: 0 0 0 0 ahci", "proc/net/softnet_stat": "0a 00 00",
            NIC + "statistics/rx_dropped": 0, NIC + "statistics/rx_missed_errors": 0, "martlet/threads": INIT}
TUNED = card([2, 3]) | COUNTERS | {"later/" + path: text for path, text in COUNTERS.items()} | {
    f"{CPU}cpu{cpu}/{name}": text for cpu in (2, 3) for name, text in {
        "cpufreq/scaling_governor": "performance", "cpufreq/scaling_driver": "acpi-cpufreq",
        "power/pm_qos_resume_latency_us": 2, "cpuidle/state1/latency": 133, "cpuidle/state1/disable": 0,
        "topology/thread_siblings_list": cpu}.items()} | {
    "martlet/setup.json": setup(), "martlet/ring/error": 0, "martlet/ring/modes": MODES % 1,
    "martlet/clock_error_us": 20, "etc/machine-id": "one", "proc/sys/kernel/random/boot_id": "first",
    "var/lib/other": "", "proc/stat": stat(0), "later/proc/stat": stat(100), "proc/self/cgroup": "0::/",
    "proc/self/limits": "Max open files 1024 524288\nMax locked memory unlimited unlimited", "proc/swaps": "Filename",
    "proc/sys/net/core/somaxconn": 4096, "proc/sys/net/ipv4/tcp_max_syn_backlog": 4096,
    "proc/sys/net/ipv4/tcp_slow_start_after_idle": 0, "sys/fs/cgroup/cpu.max": "max 100000",
    "sys/kernel/sched_ext/state": "disabled", "sys/devices/virtual/workqueue/cpumask": "03",
    CPU + "online": "0-7", CPU + "isolated": "2-3", CPU + "nohz_full": "2-3", CPU + "cpufreq/boost": 0,
    CPU + "cpuidle/current_driver": "intel_idle", CPU + "vulnerabilities/meltdown": "Not affected",
    NODE + "online": 0, NODE + "node0/cpulist": "0-7", POOL + "nr_hugepages": 34, POOL + "free_hugepages": 34,
    CLOCK + "current_clocksource": "tsc", CLOCK + "available_clocksource": "tsc hpet",
    THP + "enabled": "always [madvise] never", THP + "defrag": "always [madvise] never",
    NIC + "napi_defer_hard_irqs": 100, NIC + "gro_flush_timeout": 200000, DRIVER + "combined-max": 32,
    DRIVER + "rx-usecs": 0, DRIVER + "adaptive-rx": 0, DRIVER + "eee": 0, DRIVER + "ring": 512, DRIVER + "ring-max": 8192}

MACHINES = {
    "isolated": {},
    "virtual": {
        CPU + "modalias": "cpu:type:x86,feature:,009F", "later/proc/stat": stat(95, 5), "martlet/ring/modes": MODES % 0,
        CLOCK + "current_clocksource": "hpet", "martlet/clock_error_us": "unsynchronized",
        "proc/swaps": "Filename\n/swap", "proc/sys/vm/swappiness": 60, CPU + "vulnerabilities/meltdown": "Mitigation: PTI"},
    "container": {
        ".dockerenv": "", "sys/fs/cgroup/cpu.max": "150000 100000", "sys/fs/cgroup/cpu.stat": "nr_throttled 7",
        "sys/fs/cgroup/cpuset.cpus.effective": 2, "martlet/ring/error": 1, "proc/sys/net/core/somaxconn": 128,
        "proc/self/limits": "Max open files 1024 4096\nMax locked memory 65536 65536"},
    "two_nodes": card([4] * 32) | {
        NODE + "online": "0-1", NODE + "node0/cpulist": "0-3", NODE + "node1/cpulist": "4-7", NIC + "device/numa_node": 1,
        "proc/sys/kernel/numa_balancing": 1, POOL + "free_hugepages": 0, DRIVER + "rx-usecs": 64, DRIVER + "eee": 1,
        NIC + "queues/rx-0/rps_cpus": "ff", NIC + "gro_flush_timeout": 0, f"later/{NIC}statistics/rx_dropped": 9,
        "later/proc/net/softnet_stat": "0b 00 01", "proc/sys/net/core/netdev_budget": 300},
    "hyper_threads": {
        "martlet/setup.json": setup("balanced"), CPU + "cpu2/topology/thread_siblings_list": "2-3",
        CPU + "cpu3/topology/thread_siblings_list": "2-3", CPU + "cpu2/cpufreq/scaling_governor": "powersave",
        CPU + "cpu3/power/pm_qos_resume_latency_us": 0, CPU + "cpufreq/boost": 1,
        THP + "enabled": "[always] madvise never", "proc/sys/net/ipv4/tcp_slow_start_after_idle": 1},
    "irqbalance": {
        "martlet/threads": INIT + "7 7 0 0 0 irqbalance\n8 8 2 1 0 jackd", "proc/7/status": "Uid: 0",
        "proc/7/cmdline": "irqbalance\0--foreground\0", CPU + "isolated": "", CPU + "nohz_full": "(null)",
        "later/proc/interrupts": "CPU0 CPU1 CPU2 CPU3\n9: 0 0 2000 0 ahci", "proc/irq/9/smp_affinity_list": "0-7",
        "sys/devices/virtual/workqueue/cpumask": "ff", "sys/kernel/sched_ext/state": "enabled",
        "sys/kernel/sched_ext/loaded/ops": "lavd"},
}
# Real ones from `martlet doctor --capture`, as one file each: a container, and the KVM guest around it. Null is a folder.
CAPTURES = {path.stem: path for path in sorted(pathlib.Path(__file__).parent.glob("hosts/*.json"))}


def build(root, machine):
    if machine in CAPTURES:
        files = json.loads(CAPTURES[machine].read_text())
    else:
        files = {path: f"{text}\n" for path, text in (TUNED | MACHINES[machine]).items()}
    for path, text in files.items():
        (root / path).parent.mkdir(parents=True, exist_ok=True)
        if text is None:
            (root / path).mkdir()
        else:
            (root / path).write_text(text)
    return root


def contents(root):
    return {str(path.relative_to(root)): path.is_file() and path.read_bytes() for path in root.rglob("*")}
