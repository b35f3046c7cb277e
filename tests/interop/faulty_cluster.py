"""A JetStream cluster in which each server has a network and a disk of its own, and the faults that strike it."""
import collections
import contextlib
import os
import pathlib
import shutil
import signal
import time

from harness import wait_for
from network_lab import address
from server_process import Server
from stream_crashes import Forgetful

CLIENT_PORT, ROUTE_PORT, MONITOR_PORT = 4222, 6222, 8222  # each server has its namespace
HEALING_SECONDS = 90

NETWORK_FAULTS = ("partition", "leader-partition", "one-way", "bridge")
PROCESS_FAULTS = ("kill", "pause", "lame-duck", "power-cut")
DISK_FAULTS = ("flip-block", "flip-checkpoint", "flip-raft", "wipe")
FAULTS = NETWORK_FAULTS + PROCESS_FAULTS + DISK_FAULTS


def damaged_by(path):
    """The fault that may strike this file of a store, Martlet's or nats-server's."""
    if "raft" in path.parts or "_js_" in path.parts:
        return "flip-raft"
    if "streams" in path.parts and path.suffix in (".log", ".blk"):
        return "flip-block"
    return "flip-checkpoint" if "streams" in path.parts or path.suffix in (".a", ".b") else None


class Member:
    """One server. Its store is on a file system that can forget what was not synced."""

    def __init__(self, lab, number, folder, disk_program):
        self.lab, self.number, self.name = lab, number, f"n{number}"
        self.mount = folder / self.name
        self.store = self.mount / "store"
        self.mount.mkdir(parents=True)
        self.disk = Forgetful(disk_program, self.mount)
        self.server = None

    def launch(self, command, settings):
        routes = ", ".join(f"nats://{address(other)}:{ROUTE_PORT}" for other in self.lab.numbers)
        config = f"""
            server_name: {self.name}
            listen: "{address(self.number)}:{CLIENT_PORT}"
            http: "127.0.0.1:{MONITOR_PORT}"
            lame_duck_grace_period: 1s
            lame_duck_duration: 30s
            jetstream {{ store_dir: "{self.store}", max_mem: 64MB, max_file: 2GB
                {settings} }}
            cluster {{ name: faults, listen: "{address(self.number)}:{ROUTE_PORT}", routes: [{routes}] }}
        """
        with self.lab.inside(self.number):
            self.server = Server(command, port=None, config=config)

    def start(self):
        with self.lab.inside(self.number):
            self.server.start()

    def kill(self):
        assert self.server.alive(), f"{self.name} has ended by itself: {self.server.log()[-1000:]}"
        self.server.kill()

    def complaint(self):
        """What /healthz says, unless all is well."""
        assert self.server.alive(), f"{self.name} has ended by itself: {self.server.log()[-1000:]}"
        try:
            with self.lab.inside(self.number):
                reply = self.server.get("/healthz")
        except OSError as error:
            return f"{self.name}: {error}"
        return None if reply.status == 200 else f"{self.name}: {reply.status} {reply.body.strip()}"

    def wipe(self):
        shutil.rmtree(self.store)
        folder = os.open(self.mount, os.O_RDONLY)
        os.fsync(folder)  # a later power cut must not bring the old store back
        os.close(folder)

    def flip(self, fault, dice):
        """Flips one bit in a file of that kind, and says where; None if there is no such file."""
        files = [path for path in sorted(self.store.rglob("*"))
                 if damaged_by(path.relative_to(self.store)) == fault and path.is_file()]
        files.sort(key=lambda path: dice.random() / (4 if path.suffix == ".log" else 1))  # logs hold the most
        for path in files:
            with open(path, "r+b", buffering=0) as file:
                used = file.read().rstrip(b"\0")  # a flip in preallocated space would test little
                if used:
                    at, bit = dice.randrange(len(used)), dice.randrange(8)
                    os.pwrite(file.fileno(), bytes([used[at] ^ 1 << bit]), at)
                    os.fsync(file.fileno())
                    return f"{path.relative_to(self.store)}, byte {at} of {len(used)}, bit {bit}"
        return None

    def close(self):
        if self.server:
            self.server.kill()
            self.server.stop()
        self.disk.end()


class FaultyCluster:
    """`tell` receives a line for each thing that is done to a server."""

    def __init__(self, lab, folder, command, disk_program, settings, tell):
        self.lab, self.tell, self.members = lab, tell, []
        self.counts = collections.Counter()
        try:
            for number in lab.numbers:
                self.members.append(Member(lab, number, folder, disk_program))
                self.members[-1].launch(command, settings)
        except BaseException:
            self.close()
            raise

    def close(self):
        for member in self.members:
            member.close()

    def addresses(self):
        return [f"{address(member.number)}:{CLIENT_PORT}" for member in self.members]

    def minority(self, dice, leader=None):
        """As many members as may fail together, beginning with the one of that name."""
        members = dice.sample(self.members, len(self.members))
        members.sort(key=lambda member: member.name != leader)
        return members[:len(members) // 2]

    def wait_until_healthy(self):
        complaints = []

        def healthy():
            complaints[:] = filter(None, (member.complaint() for member in self.members))
            if complaints:
                time.sleep(0.2)
            return not complaints

        wait_for(healthy, lambda: f"/healthz: {complaints}", HEALING_SECONDS)

    def keep(self, folder):
        """Ends the servers, and copies their logs and stores."""
        for member in self.members:
            member.server.kill()
        for member in self.members:
            shutil.copy(member.server.log_path, pathlib.Path(folder, f"{member.name}.log"))
            if member.store.exists():
                shutil.copytree(member.store, pathlib.Path(folder, member.name), copy_function=shutil.copyfile)

    @contextlib.contextmanager
    def fault(self, name, victims, dice):
        """The fault lasts as long as the block."""
        victims = self.members if name == "power-cut" else victims
        self.tell(f"{name}: {' '.join(victim.name for victim in victims)}")
        self.counts[name] += 1
        if name in NETWORK_FAULTS:
            yield from self._cut(name, victims, dice)
        elif name == "pause":
            yield from self._pause(victims)
        else:
            yield from self._restart(name, victims, dice)
        self.tell(f"end of {name}")

    def _cut(self, name, victims, dice):
        inside = [victim.number for victim in victims]
        outside = [number for number in self.lab.numbers if number not in inside]
        if name == "bridge":  # one server still reaches both sides
            outside.remove(dice.choice(outside))
        directions = [(inside, outside), (outside, inside)]
        for deaf, unheard in [dice.choice(directions)] if name == "one-way" else directions:
            self.tell(f"  {deaf} do not hear {unheard}")
            for number in deaf:
                self.lab.deafen(number, unheard)
        try:
            yield
        finally:
            for number in self.lab.numbers:
                self.lab.hear_all(number)

    def _pause(self, victims):
        for victim in victims:
            victim.server.signal(signal.SIGSTOP)
        yield
        for victim in victims:
            victim.server.signal(signal.SIGCONT)

    def _restart(self, name, victims, dice):
        for victim in victims:
            # All stop before the first is killed, or the others would have time to sync.
            victim.server.signal(signal.SIGUSR2 if name == "lame-duck" else signal.SIGSTOP)
        for victim in victims:
            if name == "lame-duck":
                assert victim.server.wait(HEALING_SECONDS) is not None, f"the lame duck {victim.name} stays"
                continue
            victim.kill()
            if name == "power-cut":
                victim.disk.cut_power()
            elif name == "wipe":
                victim.wipe()
            elif name in DISK_FAULTS:
                where = victim.flip(name, dice)
                self.tell(f"  {victim.name}: {where or 'no such file'}")
                self.counts[name] -= where is None
        yield
        for victim in victims:
            victim.start()
