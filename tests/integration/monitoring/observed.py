"""Clients that give the monitor something to show, and readers of its pages."""
import contextlib
import json
import os
import socket
import threading

from harness import Client, wait_for
from metrics_reference import parse
from replicated import Cluster

HOSTILE = '<img src=x onerror=alert(1)>"\\{a="b"}'


def start_cluster(command, each=({},) * 3, **common):
    return Cluster(command, list(each), **common)


class Scrape:
    def __init__(self, text):
        self.text, self.families = text, parse(text)
        self.samples = [sample for family in self.families.values() for sample in family.samples]
        series = [(one.name, *sorted(one.labels.items())) for one in self.samples]
        assert len(series) == len(set(series)), "a series is there twice"

    def all(self, name, **labels):
        return [one for one in self.samples if one.name == name and labels.items() <= one.labels.items()]

    def sum(self, name, **labels):
        found = self.all(name, **labels)
        assert found, f"no {name} {labels}"
        return sum(one.value for one in found)


def scrape(server, query=""):
    reply = server.get("/metrics" + query)
    assert (reply.status, reply.headers["content-type"]) == (200, "text/plain; version=0.0.4; charset=utf-8")
    return Scrape(reply.body)


def diagnoses(server, kind):
    return [one for one in server.json("/diagz")["diagnoses"] if one["kind"] == kind]


def wait_for_only(server, *kinds):
    """Until it has just these diagnoses. `overload` is excused only while the test machine really lacks CPUs."""
    def are_all():
        is_busy = os.getloadavg()[0] > len(os.sched_getaffinity(0))
        found = [one["kind"] for one in server.json("/diagz")["diagnoses"]]
        return tuple(kind for kind in found if kind != "overload" or not is_busy) == kinds
    wait_for(are_all, lambda: f"only {kinds}: {server.json('/diagz')['diagnoses']}")


def wait_for_diagnosis(server, kind, words=""):
    return wait_for(lambda: next((one for one in diagnoses(server, kind) if words in one["text"]), None),
                    lambda: f"{kind} with {words!r}: {server.json('/diagz')['diagnoses']}")


def log_in(server, user="app", subscribe=(), host="127.0.0.1", **options):
    client = Client(server.port, greet=False, host=host)
    client.read_info()
    options = {"verbose": False, "headers": True, "user": user, "pass": user, **options}
    lines = [f"CONNECT {json.dumps(options)}"] + [f"SUB {one} {sid}" for sid, one in enumerate(subscribe, 1)]
    client.send("".join(line + "\r\n" for line in lines).encode())
    client.ping()
    return client


def flood(client, subject, mebibytes):
    """The payloads differ, since equal ones share their memory."""
    client.send(b"".join(b"PUB %s 16384\r\n%s\r\n" % (subject.encode(), b"SECRET-%09d" % number * 1024)
                         for number in range(64 * mebibytes)))
    client.ping()


@contextlib.contextmanager
def slow_consumer(server, name="slow"):
    """A client that reads nothing of `prices.eur`, on which it is over 8 MiB behind."""
    with log_in(server, subscribe=["prices.*"], name=name) as slow, log_in(server) as publisher:
        slow.sock.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, 65536)
        flood(publisher, "prices.eur", 16)
        yield slow


@contextlib.contextmanager
def steady_load(cluster):
    """Messages from the first member to a client of each, into a stream S, and some for nobody."""
    done, failures = threading.Event(), []
    with contextlib.ExitStack() as stack:
        readers = [stack.enter_context(log_in(one, subscribe=["orders.>"], name=f"billing-{one}", lang="python"))
                   for one in cluster.members]
        publisher = stack.enter_context(log_in(cluster.members[0], name="checkout", lang="python"))

        def run():
            try:
                while not done.wait(0.02):
                    publisher.send(b"PUB orders.new 5\r\nhello\r\n" * 200 + b"PUB S.a 1\r\nx\r\nPUB nobody 0\r\n\r\n")
                    publisher.ping()
                    for reader in readers:
                        with contextlib.suppress(OSError):  # nothing yet, or its member was killed
                            reader.sock.setblocking(False)
                            reader.sock.recv(1 << 20)
            except Exception as why:  # noqa: BLE001  (raised again in the test's thread)
                failures.append(why)

        thread = threading.Thread(target=run)
        thread.start()
        try:
            yield
        finally:
            done.set()
            thread.join()
    if failures:
        raise failures[0]
