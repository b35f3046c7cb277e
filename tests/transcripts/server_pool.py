"""Servers that serve one transcript after the other, because a start costs more than most conversations."""
import collections
import json
import re
import threading
import time

from replay import Conn, Fail, run, serve, take_message
from server_process import PATIENCE_SECONDS

# Counters and events of the whole server, which would show what earlier conversations did.
SEES_THE_PAST = re.compile(r"\$SYS|\$JS\.API\.INFO|\$JS\.EVENT|SUB > ")
PLAIN_STREAMS = re.compile(r'jetstream \{ store_dir: "\{dir\}/js"(, max_\w+: 64MB)* \}')


def shared_configuration(transcript):
    """The text of its configuration, or None if it needs a server of its own."""
    text = "\n".join(transcript.confs.get("conf", []))
    if transcript.args or transcript.signals() or any(SEES_THE_PAST.search(line) for *_, line in transcript.items):
        return None
    return text if not text or PLAIN_STREAMS.fullmatch(text) else None


def ask(conn, subject):
    conn.send(b"PUB %s cleanup 0\r\n\r\n" % subject.encode())
    deadline = time.monotonic() + PATIENCE_SECONDS
    while not (message := take_message(b"".join(conn.buf.partition(b"MSG cleanup ")[1:]))):
        if not conn.fill(deadline - time.monotonic()):
            raise Fail(f"after the last line: no answer to {subject}")
    *_, body, conn.buf = message
    answer = json.loads(body)
    if "error" in answer:
        raise Fail(f"after the last line: {subject}: {answer['error']}")
    return answer


def delete_streams(server):
    conn = Conn("127.0.0.1", server.port)
    with conn.s:
        conn.send(b'CONNECT {"verbose":false}\r\nSUB cleanup 1\r\n')
        for name in ask(conn, "$JS.API.STREAM.NAMES")["streams"] or ():
            ask(conn, "$JS.API.STREAM.DELETE." + name)
        conn.leave(PATIENCE_SECONDS)


class ServerPool:
    """Owns the idle servers, which have neither clients nor streams. Any thread may call play().

    A server whose conversation failed is not used again; with `fresh` none is.
    """

    def __init__(self, fresh, start=serve):
        self.start = start
        self.fresh = fresh
        self.idle = collections.defaultdict(list)  # by command and configuration
        self.lock = threading.Lock()

    def play(self, command, transcript, patience):
        """The first difference, or ""."""
        configuration = None if self.fresh else shared_configuration(transcript)
        shared = configuration is not None
        with self.lock:
            idle = self.idle[command, configuration]
            server = idle.pop() if idle else None
        try:
            server = server or self.start(command, transcript)
            run(transcript, "127.0.0.1", server.port, server, patience, leave=shared)
            if shared:
                if configuration:
                    delete_streams(server)
                with self.lock:
                    idle.append(server)
                server = None
            return ""
        except (Fail, OSError, RuntimeError) as why:
            return str(why) or repr(why)
        finally:
            if server:
                server.stop()

    def __enter__(self):
        return self

    def __exit__(self, *_):
        for servers in self.idle.values():
            for server in servers:
                server.stop()
