"""A stand-in for a network card: two namespaces with a veth pair between them.

The kernel handles a packet on the CPU that sent it, so a client chooses where its packets arrive by where it runs.
"""
import contextlib
import os
import shutil
import subprocess

from harness import Client, Skip
from network_lab import enter

ADDRESSES = {"server": "10.78.0.1", "client": "10.78.0.2"}


def two_cpus():
    cpus = sorted(os.sched_getaffinity(0))[:2]
    if len(cpus) < 2:
        raise Skip("needs two CPUs")
    return cpus


@contextlib.contextmanager
def on_cpu(cpu):
    before = os.sched_getaffinity(0)
    os.sched_setaffinity(0, {cpu})
    try:
        yield
    finally:
        os.sched_setaffinity(0, before)


class VethPair(contextlib.ExitStack):
    """Until it is closed, the calling thread is in the server's namespace.

    With two queues, queue i carries what `cpus[i]` sends. With `napi` the server's queues can be polled.
    """

    def __init__(self, queues=2, napi=True):
        super().__init__()
        for tool in ("ip", "ethtool"):
            if shutil.which(tool) is None:
                raise Skip(f"there is no {tool} here")
        if os.geteuid() != 0:
            raise Skip("only root may make network namespaces")
        self.cpus = two_cpus()
        self.names = {side: f"martlet-{os.getpid()}-{side}" for side in ADDRESSES}
        try:
            self._build(queues, napi)
        except subprocess.CalledProcessError as why:
            self.close()
            raise Skip(f"no veth pair here: {why.stderr.decode().strip()}")
        self.enter_context(self._inside("server"))

    def _build(self, queues, napi):
        for name in self.names.values():
            subprocess.run(["ip", "netns", "add", name], check=True, capture_output=True)
            self.callback(subprocess.run, ["ip", "netns", "del", name])
        end = f"name eth0 numrxqueues {queues} numtxqueues {queues}"
        self._shell("server", f"ip link add {end} type veth peer {end} netns {self.names['client']}")
        if napi:
            self._shell("server", "ethtool -K eth0 gro on")
            self._shell("client", "ethtool -K eth0 tso off")
        for side, address in ADDRESSES.items():
            self._shell(side, f"ip addr add {address}/24 dev eth0; ip link set lo up; ip link set eth0 up")
        if queues > 1:
            for queue, cpu in enumerate(self.cpus):
                self.set_mask("client", f"tx-{queue}/xps_cpus", cpu)

    def command(self, side, words):
        """`words`, run with the network and the /sys of that side."""
        return ["ip", "netns", "exec", self.names[side], *words]

    def _shell(self, side, script):
        subprocess.run(self.command(side, ["sh", "-ec", script]), check=True, capture_output=True)

    def set_mask(self, side, file, cpu):
        mask = f"{1 << cpu % 32:x}" + ",00000000" * (cpu // 32)
        self._shell(side, f"echo {mask} > /sys/class/net/eth0/queues/{file}")

    @contextlib.contextmanager
    def _inside(self, side):
        with open("/proc/thread-self/ns/net", "rb") as before:
            enter("/run/netns/" + self.names[side])
            try:
                yield
            finally:
                enter(f"/proc/self/fd/{before.fileno()}")

    def connect(self, port, cpu):
        """A client on the other side that shakes hands from `cpu`. It is closed with the pair."""
        with self._inside("client"), on_cpu(cpu):
            return self.enter_context(Client(port, host=ADDRESSES["server"]))

    @staticmethod
    def polled_packets():
        """How many packets busy polling has picked up on the server's side, by the kernel's count."""
        with open("/proc/thread-self/net/netstat") as file:
            names, values = (line.split() for line in file if line.startswith("TcpExt:"))
        return int(values[names.index("BusyPollRxPackets")])
