"""A JetStream client that does what applications do in a cluster: it reconnects, and repeats unanswered requests."""
import base64
import collections
import contextlib
import itertools
import json
import time
import uuid

from harness import PATIENCE_SECONDS, Client, wait_for

SECOND_NS = 10**9
HOUR_NS = 3600 * SECOND_NS
# How long an answer is awaited before the request is repeated. No verdict depends on it.
RETRY_SECONDS = 1.0
NO_LEADER = 10008
STREAM_OFFLINE = 10118
STILL_IN_PROCESS = 10158  # nats-server's answer to a repeated publish whose first copy is not committed yet


class Unanswered(Exception):
    """The same request may succeed later."""


class Message(collections.namedtuple("Message", "subject reply status headers body")):
    def json(self):
        return json.loads(self.body)

    def _ack_token(self, index):
        tokens = self.reply.split(".")
        return int(tokens[index if len(tokens) == 9 else index + 2])

    @property
    def deliveries(self):
        return self._ack_token(4)

    @property
    def sequence(self):
        return self._ack_token(5)

    @property
    def consumer_sequence(self):
        return self._ack_token(6)


def encoded(body):
    if isinstance(body, dict):
        return json.dumps(body).encode() if body else b""
    return body if isinstance(body, bytes) else str(body).encode()


def error_code(answer):
    return answer.get("error", {}).get("err_code")


def persist(attempt):
    """The result of the first call that does not raise Unanswered."""
    deadline = time.monotonic() + PATIENCE_SECONDS
    while True:
        try:
            return attempt()
        except Unanswered as why:
            assert time.monotonic() < deadline, f"not within {PATIENCE_SECONDS} s: {why}"
            time.sleep(0.02)


class RoamingClient:
    """For one thread. It uses the first of `members` that runs; the password of a user is its name."""

    def __init__(self, members, user="app", prefix="$JS.API.", lang=""):
        self.members, self.user, self.prefix, self.lang = members, user, prefix, lang
        self.connection = None
        self.inbox = "_INBOX." + uuid.uuid4().hex
        self.numbers = itertools.count(1)
        self.subjects = {"0": self.inbox + ".*"}
        self.queues = collections.defaultdict(collections.deque)
        self.errors = []

    def close(self):
        if self.connection:
            self.connection.close()
        self.connection = None

    @contextlib.contextmanager
    def _connected(self):
        try:
            if not self.connection:
                self._connect()
            yield self.connection
        except (OSError, EOFError) as why:
            self.close()
            raise Unanswered(repr(why)) from why

    def _connect(self):
        member = next((one for one in self.members if one.process.poll() is None), self.members[0])
        self.connection = Client(member.port, greet=False)
        self.connection.read_info()
        self.connection.sock = self._secure(self.connection.sock)
        options = {"verbose": False, "headers": True, "no_responders": True, "user": self.user, "pass": self.user}
        if self.lang:
            options["lang"] = self.lang
        lines = [f"CONNECT {json.dumps(options)}"] + [f"SUB {subject} {sid}" for sid, subject in self.subjects.items()]
        self.connection.send("".join(line + "\r\n" for line in lines).encode())

    def _secure(self, sock):
        """A subclass begins TLS here."""
        return sock

    def _read(self, seconds):
        """Puts one message into its queue. False if nothing came in time."""
        with self._connected() as connection:
            try:
                line = connection.line(seconds).decode()
            except TimeoutError:
                return False
            verb, *words = line.split()
            if verb == "PING":
                connection.send(b"PONG\r\n")
            elif verb == "PONG":
                self.queues["PONG"].append(line)
            elif verb == "-ERR":
                self.errors.append(line)
            elif verb in ("MSG", "HMSG"):
                data = connection.take(int(words.pop()) + 2)[:-2]
                split = int(words.pop()) if verb == "HMSG" else 0
                first, *fields = data[:split].decode().split("\r\n")
                headers = dict(field.split(": ", 1) for field in fields if field)
                message = Message(words[0], "".join(words[2:]), first[9:], headers, data[split:])
                self.queues[words[0] if words[1] == "0" else words[1]].append(message)
            return True

    def take(self, queue, seconds=RETRY_SECONDS):
        deadline = time.monotonic() + seconds
        while not self.queues[queue]:
            if not self._read(deadline - time.monotonic()):
                raise Unanswered(f"nothing for {self.subjects.get(queue, queue)}")
        return self.queues[queue].popleft()

    def next(self, sid, wanted=lambda message: True):
        """The next message of a subscription that is `wanted`."""
        def attempt():
            while not wanted(message := self.take(sid)):
                pass
            return message
        return persist(attempt)

    def flush(self):
        with self._connected() as connection:
            connection.send(b"PING\r\n")
        self.take("PONG", PATIENCE_SECONDS)

    def subscribe(self, subject):
        """Returns the sid, when the other servers know of the subscription too."""
        persist(self.flush)
        sid = str(next(self.numbers))
        self.subjects[sid] = subject
        self.connection.send(f"SUB {subject} {sid}\r\n".encode())
        self.flush()
        return sid

    def publish(self, subject, body=b"", headers=None, reply=""):
        head = "".join(f"{name}: {value}\r\n" for name, value in (headers or {}).items())
        head = (head and f"NATS/1.0\r\n{head}\r\n").encode()
        data = head + encoded(body)
        line = f"HPUB {subject} {reply} {len(head)}" if head else f"PUB {subject} {reply}"
        with self._connected() as connection:
            connection.send(f"{line} {len(data)}\r\n".encode() + data + b"\r\n")

    def send(self, subject, body=b"", headers=None):
        """Returns the queue in which the answers arrive."""
        reply = f"{self.inbox}.{next(self.numbers)}"
        self.publish(subject, body, headers, reply)
        return reply

    def answer(self, queue, seconds=RETRY_SECONDS):
        message = self.take(queue, seconds)
        if message.status.startswith("503"):
            raise Unanswered("no responders")
        return message

    def once(self, subject, body=b"", headers=None):
        """For requests that must not be repeated."""
        persist(self.flush)  # the server may have gone since the last request
        return self.answer(self.send(subject, body, headers), PATIENCE_SECONDS)

    def request(self, subject, body=b"", headers=None):
        return persist(lambda: self.answer(self.send(subject, body, headers)))

    def ask(self, subject, body=b"", headers=None):
        """The first answer in JSON that comes from a leader. A late answer to an earlier attempt counts too."""
        reply = f"{self.inbox}.{next(self.numbers)}"

        def attempt():
            try:
                self.publish(subject, body, headers, reply)
                answer = self.answer(reply).json()
            except Unanswered as why:
                raise Unanswered(f"{subject}: {why}") from why
            if error_code(answer) in (NO_LEADER, STREAM_OFFLINE, STILL_IN_PROCESS):
                raise Unanswered(f"{subject}: {answer}")
            return answer
        return persist(attempt)

    # JetStream ----------------------------------------------------------------------------------

    def try_api(self, operation, **fields):
        return self.ask(self.prefix + operation, fields)

    def api(self, operation, **fields):
        answer = self.try_api(operation, **fields)
        assert "error" not in answer, (operation, answer)
        return answer

    def change(self, operation, **fields):
        """Like api(), for a request whose repetition would be refused or have an effect of its own."""
        answer = self.once(self.prefix + operation, fields).json()
        assert "error" not in answer, (operation, answer)
        return answer

    def change_when_accepted(self, operation):
        """Reads the answers to all attempts. ask() could return a slow refusal while its next attempt succeeds."""
        reply = f"{self.inbox}.{next(self.numbers)}"

        def attempt():
            self.publish(self.prefix + operation, reply=reply)
            if "error" in (answer := self.answer(reply).json()):
                raise Unanswered(f"{operation}: {answer}")
        persist(attempt)

    def try_add_stream(self, name, replicas=3, **config):
        if not config.keys() & {"mirror", "sources", "subjects"}:
            config["subjects"] = [name + ".>"]
        return self.try_api("STREAM.CREATE." + name, name=name, num_replicas=replicas, **config)

    def add_stream(self, name, replicas=3, **config):
        answer = self.try_add_stream(name, replicas, **config)
        assert "error" not in answer, answer
        return answer

    def try_update(self, name, **changes):
        return self.try_api("STREAM.UPDATE." + name, **{**self.info(name)["config"], **changes})

    def update(self, name, **changes):
        answer = self.try_update(name, **changes)
        assert "error" not in answer, answer
        return answer

    def add_consumer(self, stream, name, **config):
        config = {"durable_name": name, "ack_policy": "explicit", "ack_wait": HOUR_NS, **config}
        config = {key: value for key, value in config.items() if value is not None}
        return self.api(f"CONSUMER.CREATE.{stream}.{name}", stream_name=stream, config=config)

    def info(self, stream):
        """From a leader: a member without one answers too, with what it has."""
        answers = []

        def from_leader():
            answers.append(self.try_api("STREAM.INFO." + stream))
            return answers[-1].get("cluster", {}).get("leader") and answers[-1]
        return wait_for(from_leader, lambda: f"a leader of {stream}: {answers[-1]}")

    def count(self, stream):
        return self.info(stream)["state"]["messages"]

    def wait_for_count(self, stream, count):
        wait_for(lambda: self.count(stream) == count, lambda: f"{count} in {stream}: {self.info(stream)['state']}")

    def consumer(self, stream, name):
        return self.api(f"CONSUMER.INFO.{stream}.{name}")

    def try_put(self, subject, body=b"", headers=None):
        """The id lets the stream recognize a repetition."""
        return self.ask(subject, body, {"Nats-Msg-Id": uuid.uuid4().hex, **(headers or {})})

    def put(self, subject, body=b"", headers=None):
        ack = self.try_put(subject, body, headers)
        assert "error" not in ack, (subject, ack)
        return ack["seq"]

    def fill(self, stream, count, size=0):
        """Publishes different messages; returns their bodies by sequence."""
        bodies = [uuid.uuid4().hex.encode().ljust(size, b".") for _ in range(count)]
        return {self.put(stream + ".a", body): body for body in bodies}

    def messages(self, stream):
        """The bodies by sequence."""
        state = self.info(stream)["state"]
        sequences = range(max(state["first_seq"], 1), state["last_seq"] + 1)
        window = max(1, min(100, 2**21 * state["messages"] // max(state["bytes"], 1)))
        found = {}

        def read(part):
            for queue in [self.send(f"{self.prefix}STREAM.MSG.GET.{stream}", {"seq": one}) for one in part]:
                answer = self.answer(queue, 3 * RETRY_SECONDS).json()
                if "message" in answer:
                    found[answer["message"]["seq"]] = base64.b64decode(answer["message"].get("data", ""))
                elif error_code(answer) != 10037:
                    raise Unanswered(answer)
        for at in range(0, len(sequences), window):
            persist(lambda at=at: read(sequences[at:at + window]))
        return found

    def pull(self, stream, consumer, count):
        """So many deliveries. A request is repeated only when it has ended, so none is left waiting."""
        found = []

        def attempt():
            request = {"batch": count - len(found), "expires": SECOND_NS // 2}
            reply = f"_INBOX.{uuid.uuid4().hex}"
            sid = self.subscribe(reply)
            self.publish(f"{self.prefix}CONSUMER.MSG.NEXT.{stream}.{consumer}", request, reply=reply)
            while len(found) < count:
                message = self.take(sid, 10 * RETRY_SECONDS)
                if message.status:
                    raise Unanswered(f"{message.status} after {[one.sequence for one in found]}")
                found.append(message)
        persist(attempt)
        return found

    def ack(self, *messages):
        for message in messages:
            self.request(message.reply, "+ACK")
