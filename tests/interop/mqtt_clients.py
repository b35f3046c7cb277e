"""`mosquitto_pub` and `mosquitto_sub`, Paho for Python and MQTT.js behind one interface.

The programs in paho/ and mqtt-js/ take a Job as JSON. With a filter they subscribe, and print a line of JSON for the
SUBACK and for each Message until they are killed. Otherwise they publish, wait for acknowledgements, and disconnect.
"""
import dataclasses
import json
import queue
import re
import subprocess
import threading

from server_process import PATIENCE_SECONDS, TooLate


@dataclasses.dataclass
class Message:
    topic: str
    payload: str
    qos: int = 0
    retain: bool = False
    user: list = dataclasses.field(default_factory=list)  # of [name, value]
    content_type: str = ""
    response_topic: str = ""
    correlation: str = ""


@dataclasses.dataclass
class Job:
    port: int
    version: int  # the protocol level: 4 is 3.1.1
    id: str
    websocket: bool = False
    persistent: bool = False
    will: Message | None = None
    filter: str = ""
    qos: int = 0
    publish: tuple = ()


class Library:
    def __init__(self, argv):
        self.argv = argv

    def commands(self, job):
        return [[*self.argv, json.dumps(dataclasses.asdict(job))]]

    def event(self, line):
        return json.loads(line)


class MosquittoCommands:
    FORMAT = "message\t%t\t%p\t%q\t%r\t%P\t%C\t%R\t%D"

    def commands(self, job):
        common = ["-h", "127.0.0.1", "-p", str(job.port), "-V", {4: "311", 5: "5"}[job.version], "-i", job.id]
        if not job.filter:
            return [["mosquitto_pub", *common, *self.publish_flags(message)] for message in job.publish]
        flags = ["-t", job.filter, "-q", str(job.qos), *(["-c"] if job.persistent else [])]
        if will := job.will:
            flags += ["--will-topic", will.topic, "--will-payload", will.payload, "--will-qos", str(will.qos)]
        # Only its debug output, which it does not flush, tells of the SUBACK.
        return [["stdbuf", "-oL", "mosquitto_sub", *common, *flags, "-d", "-F", self.FORMAT]]

    def publish_flags(self, message):
        flags = ["-t", message.topic, "-m", message.payload, "-q", str(message.qos), *(["-r"] * message.retain)]
        for pair in message.user:
            flags += ["-D", "publish", "user-property", *pair]
        for name, value in {"content-type": message.content_type, "response-topic": message.response_topic,
                            "correlation-data": message.correlation}.items():
            flags += ["-D", "publish", name, value] if value else []
        return flags

    def event(self, line):
        if granted := re.match(r"Subscribed \(mid: \d+\): (\d+)", line):
            return {"event": "subscribed", "qos": int(granted[1])}
        if not line.startswith("message\t"):
            return None
        _, topic, payload, qos, retain, user, *properties = line.rstrip("\n").split("\t")
        pairs = [pair.split(":", 1) for pair in user.split()]
        return {"event": "message", **vars(Message(topic, payload, int(qos), retain == "1", pairs, *properties))}


class Subscriber:
    """Has its subscription when it is constructed."""

    def __init__(self, program, job):
        (command,) = program.commands(job)
        self.process = subprocess.Popen(command, stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, text=True)
        self.events = {"subscribed": queue.Queue(), "message": queue.Queue()}
        self.reader = threading.Thread(target=self.read, args=[program])
        self.reader.start()
        try:
            assert self.next("subscribed") == {"qos": job.qos}
        except AssertionError:
            self.kill()
            raise

    def read(self, program):
        with self.process.stdout as lines:
            for event in filter(None, map(program.event, lines)):
                self.events[event.pop("event")].put(event)
        for events in self.events.values():
            events.put(None)

    def next(self, kind):
        try:
            event = self.events[kind].get(timeout=PATIENCE_SECONDS)
        except queue.Empty:
            raise TooLate(f"no event '{kind}' from {self.process.args}") from None
        assert event, f"ended before an event '{kind}': {self.process.args}"
        return event

    def message(self):
        return Message(**self.next("message"))

    def waiting(self):
        return self.events["message"].qsize()

    def kill(self):
        """Without DISCONNECT."""
        self.process.kill()
        self.process.wait()
        self.reader.join()


def publish(program, job):
    for command in program.commands(job):
        done = subprocess.run(command, capture_output=True, text=True, timeout=PATIENCE_SECONDS, check=False)
        # mosquitto_pub only warns of a refusal.
        assert (done.returncode, done.stderr) == (0, ""), command
