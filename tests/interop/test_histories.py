"""Replicated streams and buckets stay linearizable under faults, as judged by Porcupine. README.md has the method."""
import collections
import contextlib
import datetime
import json
import os
import pathlib
import random
import shutil
import subprocess
import tempfile
import time

import pytest

import harness
from faulty_cluster import DISK_FAULTS, FAULTS, NETWORK_FAULTS, PROCESS_FAULTS, FaultyCluster
from network_lab import NetworkLab
from server_process import WrongDelivery

# Every round checks the whole history of its streams, so they are replaced before that takes long.
ROUNDS_PER_STREAM = 4
FAULTS_PER_ROUND = 6


def tell(text):
    print(f"{datetime.datetime.now():%H:%M:%S.%f}"[:-3], text, flush=True)


def check(program, history):
    return json.loads(subprocess.run([program, "check", history], stdout=subprocess.PIPE, check=True).stdout)


class Recorder:
    """The clients of one stream and one bucket: `histories record`."""

    def __init__(self, program, cluster, history, seed):
        self.history = history
        with cluster.lab.beside():
            self.process = subprocess.Popen(
                [program, "record", history, history.stem, str(seed), *cluster.addresses()],
                stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True)

    def answer(self):
        word, _, rest = self.process.stdout.readline().strip().partition(" ")
        assert word == "ok", rest or "the clients have ended"
        return rest

    def ask(self, command):
        print(command, file=self.process.stdin, flush=True)
        return self.answer()

    def close(self):
        """Operations in flight are still recorded: a read may have seen them."""
        if self.process.returncode is None:
            try:
                self.process.communicate(timeout=harness.PATIENCE_SECONDS)
            except subprocess.TimeoutExpired:
                self.process.kill()
                self.process.communicate()


class Run:
    """Rounds of faults until the time is over. After a failed round a new cluster takes over."""

    def __init__(self, program, new_cluster, folder, seed, faults, seconds):
        self.program, self.new_cluster, self.folder = program, new_cluster, folder
        self.seed, self.faults = seed, faults
        self.deadline = time.monotonic() + seconds
        self.rounds = 0
        self.operations, self.injected = collections.Counter(), collections.Counter()
        self.rejections, self.stalls = [], []

    def goes_on(self):
        # Every kind of fault occurs, however slow the machine is.
        return time.monotonic() < self.deadline or self.rounds * FAULTS_PER_ROUND < len(self.faults)

    def schedule(self):
        """The faults of this round. They are dealt from shuffled decks, so that all are equally frequent."""
        first = (self.rounds - 1) * FAULTS_PER_ROUND
        for turn in range(first, first + FAULTS_PER_ROUND):
            deck, card = divmod(turn, len(self.faults))
            yield random.Random(f"{self.seed} deck {deck}").sample(self.faults, len(self.faults))[card]

    def strike(self, cluster, recorder):
        # Damage may stay unnoticed until the replicas are read, so one round damages only one minority.
        damaged = cluster.minority(random.Random(f"{self.seed} {self.rounds}"))
        network_faults = [name for name in self.faults if name in NETWORK_FAULTS]
        for turn, name in enumerate(self.schedule()):
            dice = random.Random(f"{self.seed} {self.rounds} {turn}")
            time.sleep(dice.uniform(0.5, 3))
            names = [name]
            if name in PROCESS_FAULTS and network_faults and dice.random() < 0.3:
                names.insert(0, dice.choice(network_faults))
            with contextlib.ExitStack() as active:
                for one in names:
                    leader = recorder.ask(f"leader {dice.choice(['log', 'kv'])}")
                    hits_leader = one == "leader-partition" or (one != "partition" and dice.random() < 0.6)
                    victims = damaged if one in DISK_FAULTS else cluster.minority(dice, leader if hits_leader else None)
                    active.enter_context(cluster.fault(one, victims, dice))
                    # Mostly around the time of an election, and sometimes longer than that of nats-server.
                    time.sleep(dice.uniform(6, 12) if dice.random() < 0.1 else dice.uniform(0.2, 3.5))

    def play_round(self, cluster, recorder):
        """Returns the counts of the operations on these streams so far, and whether all is well."""
        self.rounds += 1
        tell(f"round {self.rounds}")
        stall = None
        try:
            recorder.ask("work")
            self.strike(cluster, recorder)
            cluster.wait_until_healthy()
            tell("healthy")
            recorder.ask("settle")
            cluster.wait_until_healthy()
        except (AssertionError, RuntimeError) as error:  # the latter: a server does not start
            stall = error
            recorder.close()
        verdict = check(self.program, recorder.history)
        rejected = verdict["rejected"]
        if stall:
            self.stalls.append(f"round {self.rounds}: {stall}")
            tell(f"FAIL  {self.stalls[-1]}")
        if rejected:
            kinds = collections.Counter(one["fault"] for one in rejected)
            examples = {one["fault"]: one for one in reversed(rejected)}
            self.rejections.append(f"round {self.rounds}: {dict(kinds)}, such as {list(examples.values())}")
            tell(f"FAIL  {self.rejections[-1]}")
        elif not stall:
            tell(f"ok    round {self.rounds}: {verdict['counts']}")
        return verdict["counts"], not stall and not rejected

    def use_streams(self, cluster):
        history = self.folder / f"R{self.rounds + 1}.jsonl"
        with contextlib.closing(Recorder(self.program, cluster, history, self.seed + self.rounds)) as recorder:
            recorder.answer()
            for _ in range(ROUNDS_PER_STREAM):
                counts, is_well = self.play_round(cluster, recorder)
                if not is_well or not self.goes_on():
                    break
            self.operations.update(counts)
            if is_well:
                recorder.ask("delete")
                history.unlink()
        return is_well

    def use_cluster(self):
        with contextlib.closing(self.new_cluster(self.folder / f"disks-{self.rounds + 1}")) as cluster:
            is_well = False
            try:
                cluster.wait_until_healthy()
                while (is_well := self.use_streams(cluster)) and self.goes_on():
                    is_well = False  # if the next call raises
            finally:
                self.injected += cluster.counts
                if not is_well:
                    kept = pathlib.Path(tempfile.mkdtemp(prefix=f"martlet-histories-round-{self.rounds}-"))
                    cluster.keep(kept)
                    for history in self.folder.glob("*.jsonl"):
                        shutil.move(history, kept)
                    tell(f"logs, stores and the history are in {kept}")


@pytest.fixture
def lab(request):
    missing = pytest.fail if request.config.option.nothing_missing else pytest.skip
    if not (request.config.option.forgetful_disk and os.access("/dev/fuse", os.W_OK) and shutil.which("fusermount3")):
        missing("power cuts need --forgetful-disk, /dev/fuse and fusermount3")
    if shutil.which("nft") is None:
        missing("there is no nft here")
    try:
        network = NetworkLab(request.config.option.members)
    except harness.Skip as why:
        missing(str(why))
    with contextlib.closing(network):
        yield network


def test_histories_are_linearizable(request, histories, lab, server_command, tmp_path):
    options = request.config.option
    seed = random.randrange(10**6) if options.seed is None else options.seed
    faults = options.faults.split(",") if options.faults else list(FAULTS)
    assert set(faults) <= set(FAULTS), f"--faults takes {','.join(FAULTS)}"
    command = list(server_command)
    if not options.is_reference:
        command += ["--io_backend", random.Random(seed).choice(options.backends.split(","))]
    tell(f"--seed {seed}: {' '.join(command)}")

    def new_cluster(folder):
        return FaultyCluster(lab, folder, command, options.forgetful_disk, options.jetstream, tell)

    run = Run(histories, new_cluster, tmp_path, seed, faults, options.seconds or (3600 if options.full else 30))
    while run.goes_on():
        run.use_cluster()
    tell(f"{run.rounds} rounds, {len(run.rejections)} rejected, {len(run.stalls)} not healed")
    tell(f"{run.injected.total()} faults: {dict(run.injected)}")
    tell(f"{run.operations.total()} operations: {dict(run.operations)}")
    if run.rejections:
        raise WrongDelivery("\n".join([f"--seed {seed}", *run.rejections, *run.stalls]))
    assert not run.stalls, f"--seed {seed}"
    idle = [kind for kind in ("put", "swap", "get", "append", "read", "confirm", "scan") if not run.operations[kind]]
    assert not idle, "an empty history proves nothing"
