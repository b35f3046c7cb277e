"""A cluster of two that a transcript takes for one server: one member has the streams, the other the clients."""
import contextlib
import re
import time

from server_process import PATIENCE_SECONDS, Server, free_port

JETSTREAM_BLOCK = re.compile(r"^jetstream .*$", re.MULTILINE)


def for_other_member(transcript):
    """The member that greets the clients has no JetStream of its own, so there is no place for replicas."""
    def adapted(text):
        if "api.v1.stream_" in text:
            text = text.replace("not supported in non-clustered mode",
                                "not available: no other server with JetStream is connected")
        return text.replace('"jetstream":true', '"jetstream":"{absent}"')
    transcript.items = [(*item, adapted(text)) for *item, text in transcript.items]
    return transcript


class RoutedServer:
    """What replay.run() needs of a Server. Signals and restarts are for the member with the streams."""

    def __init__(self, command, transcript):
        config = "\n".join(transcript.confs["conf"])
        self.has_jetstream = bool(JETSTREAM_BLOCK.search(config))
        # The member that restarts is the one that dials, so the route is back without a retry delay.
        route = f"nats://127.0.0.1:{free_port()}"
        flags = [*transcript.args.split(), "--cluster_name", "C"]
        with contextlib.ExitStack() as started:
            self.edge = started.enter_context(Server(
                command.split(), [*flags, "-n", "edge", "-m", "-1", "--cluster", route],
                config=JETSTREAM_BLOCK.sub("", config)))
            self.store = started.enter_context(Server(
                command.split(), [*flags, "-n", "store", "--cluster", "nats://127.0.0.1:-1", "--routes", route],
                config=config))
            self._wait_for_api(self.has_jetstream)
            self.stop = started.pop_all().close
        self.port = self.edge.port
        self.signal, self.kill, self.end = self.store.signal, self.store.kill, self.store.end

    def start(self):
        self._wait_for_api(False)
        self.store.start()
        self._wait_for_api(True)

    def _wait_for_api(self, present):
        """Asks the monitoring port, because transcripts count the requests to the API.

        The interest of each account but the system's arrives by itself, on one of several routes.
        """
        accounts = len(self.edge.json("/accountz")["accounts"]) - 1 if present else 0
        deadline = time.monotonic() + PATIENCE_SECONDS
        while self.edge.get("/routez?subs=1").body.count('"$JS.API.STREAM.') != accounts:
            if time.monotonic() > deadline:
                raise RuntimeError(f"the API's interest did not cross the route: {self.store.log()[-2000:]}")
            time.sleep(0.02)
