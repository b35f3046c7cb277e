#!/usr/bin/env python3
"""A short tour: messaging on one server, a restart in a cluster, streams that survive kill -9, and an upgrade.

Exits 0 when everything arrived as it should, 1 with the server's log otherwise. Standard library only.
"""
import argparse
import base64
import contextlib
import json
import os
import pathlib
import socket
import sys
import tempfile
import time
import uuid

from demo_client import Client, DemoError, Disconnected, expect
from demo_server import WAIT_SECONDS, Server, port_of, wait_until
from demo_upgrade import show_upgrade

ORDERS = 100
JOBS = 300
RETRY_SECONDS = 0.5
NO_LEADER = 10008  # an error code of JetStream
HERE = os.path.dirname(os.path.abspath(__file__))
SERVER = os.path.join(HERE, "..", "build", "martlet-server")


def show_publish_subscribe(port):
    print("\n1. Publish and subscribe. One client subscribes to weather.*.today, another publishes.")
    reader, writer = Client(port), Client(port)
    reader.subscribe("weather.*.today", 1)
    reader.sync()
    published = [("weather.oslo.today", "snow"), ("weather.oslo.tomorrow", "sun"),
                 ("weather.lima.today", "fog")]
    for subject, text in published:
        writer.publish(subject, text)
        print("   published %-22s %s" % (subject, text))
    writer.sync()
    got = [reader.receive(), reader.receive()]
    for message in got:
        print("   received  %-22s %s" % (message.subject, message.body))
    reader.sync()
    expect(not reader.early, "a message too many")
    expect([(m.subject, m.body) for m in got] == [published[0], published[2]], "which ones arrived")


def show_request_reply(port):
    print("\n2. Request and reply. A service listens on math.double; the reply finds its own way.")
    service, asker = Client(port), Client(port)
    service.subscribe("math.double", 1)
    service.sync()
    asker.subscribe("_INBOX.demo.*", 1)
    for number in (4, 21):
        asker.publish("math.double", str(number), reply="_INBOX.demo.%d" % number)
        request = service.receive()
        service.publish(request.reply, str(2 * int(request.body)))
        answer = asker.receive()
        print("   asked for the double of %-3d got %s" % (number, answer.body))
        expect(answer.body == str(2 * number), "the answer")


def show_queue_group(port):
    print("\n3. Queue group. Three workers share the subject jobs; each job goes to one of them.")
    workers = [Client(port) for _ in range(3)]
    for worker in workers:
        worker.subscribe("jobs", 1, queue="workers")
        worker.sync()
    writer = Client(port)
    for number in range(JOBS):
        writer.publish("jobs", str(number))
    writer.sync()
    seen = [collect(worker) for worker in workers]
    # Deliveries to connections of other threads may still be on their way behind the PONG.
    end = time.monotonic() + WAIT_SECONDS
    while sum(map(len, seen)) < JOBS and time.monotonic() < end:
        time.sleep(0.02)
        for jobs, worker in zip(seen, workers):
            jobs += collect(worker)
    for number, jobs in enumerate(seen, 1):
        print("   worker %d got %d jobs" % (number, len(jobs)))
    everything = sorted(int(body) for jobs in seen for body in jobs)
    expect(everything == list(range(JOBS)), "every job exactly once")
    print("   %d published, %d received, none twice" % (JOBS, len(everything)))


def collect(client):
    client.sync()
    bodies = [message.body for message in client.early]
    client.early.clear()
    return bodies


def show_no_responders(port):
    print("\n4. No responders. A request that nobody serves is answered at once.")
    asker = Client(port)
    asker.subscribe("_INBOX.none", 1)
    asker.publish("nobody.is.here", "hello?", reply="_INBOX.none")
    status = asker.receive().header.split("\r\n")[0]
    print("   the server answered: %s" % status)
    expect(status.startswith("NATS/1.0 503"), "a 503 status")


def show_cluster(start):
    print("\n5. Cluster. B and C are given only the address of A.")

    def member(name, *routes):
        return start("-n", name, "-m", "-1", "--cluster_name", "demo", "--cluster", "nats://127.0.0.1:-1", *routes)

    def show_mesh(servers):
        wait_until(lambda: all(len(server.peers()) == 2 for server in servers), "a full mesh")
        for name, server in zip("ABC", servers):
            print("   %s has routes to %s" % (name, " and ".join(server.peers())))

    def subscriber(port):
        client = Client(port)
        client.subscribe("news", 1)
        expect(client.request("$SYS.REQ.MARTLET.BARRIER", "")["complete"], "all servers know the subscription")
        return client

    def send(port, text, reader):
        writer = Client(port)
        writer.publish("news", text)
        expect(reader.receive().body == text, "the message crossed the cluster")
        print("   published on %s, received on %s: %s" % (writer.info["server_name"], reader.info["server_name"], text))

    a = member("A")
    seed = ("--routes", "nats://127.0.0.1:%d" % a.ports["cluster"])
    b, c = member("B", *seed), member("C", *seed)
    show_mesh([a, b, c])

    print("\n6. Restart. A client knows only B, which tells it about the others. Then B restarts.")
    reader = subscriber(b.port)
    send(c.port, "before the restart", reader)
    b.stop()
    with contextlib.suppress(Disconnected, ConnectionError):
        reader.receive()
    # Client libraries do this by themselves.
    port = next(port for port in map(port_of, reader.info["connect_urls"]) if port != b.port)
    reader = subscriber(port)
    print("   B has stopped; the client reconnected to %s" % reader.info["server_name"])
    send(a.port if port == c.port else c.port, "while B is down", reader)
    b = member("B", *seed)
    show_mesh([a, b, c])
    expect(reader.request("$SYS.REQ.MARTLET.BARRIER", "")["complete"], "B knows the subscription")
    send(b.port, "B is back", reader)


def show_crash(start, store):
    print("\n7. Crash. A stream acknowledges a message only after it is synced to disk.")
    server = start("-js", "-sd", store)
    client = Client(server.port)
    client.request("$JS.API.STREAM.CREATE.ORDERS", json.dumps({"name": "ORDERS", "subjects": ["orders"]}))
    stored = {client.request("orders", text)["seq"]: text for text in map("order {}".format, range(ORDERS))}
    server.process.kill()
    server.process.wait()
    print("   %d messages acknowledged, then kill -9 %d" % (len(stored), server.process.pid))
    client = Client(start("-js", "-sd", store).port)
    for sequence, text in stored.items():
        message = client.request("$JS.API.STREAM.MSG.GET.ORDERS", json.dumps({"seq": sequence}))["message"]
        expect(base64.b64decode(message["data"]).decode() == text, "message %d is unchanged" % sequence)
    print("   after the restart, %d of %d messages read back unchanged" % (len(stored), ORDERS))


def ask_leader(port, subject, text="", message_id=None):
    """The JSON reply. A request is repeated while a leader is being elected; an id makes that safe for a publish."""
    header = "NATS/1.0\r\n%s\r\n" % ("Nats-Msg-Id: %s\r\n" % message_id if message_id else "")
    inbox = "_INBOX." + uuid.uuid4().hex
    deadline = time.monotonic() + WAIT_SECONDS
    while time.monotonic() < deadline:
        client = Client(port)
        with client.socket, client.stream, contextlib.suppress(socket.timeout):
            client.subscribe(inbox, 1)
            client.send("HPUB %s %s %d %d\r\n%s" % (subject, inbox, len(header), len(header + text), header + text))
            client.socket.settimeout(RETRY_SECONDS)
            reply = json.loads(client.receive().body or "{}")  # a 503 status has no body
            if reply and reply.get("error", {}).get("err_code") != NO_LEADER:
                return reply
        time.sleep(0.05)
    raise DemoError("no answer to " + subject)


def show_failover(start, folder):
    print("\n8. Failover. A stream with three replicas acknowledges a message when two servers have synced it.")
    servers = {}
    for name in "ABC":
        seed = ("--routes", "nats://127.0.0.1:%d" % servers["A"].ports["cluster"]) if servers else ()
        servers[name] = start("-n", name, "-m", "-1", "-js", "-sd", os.path.join(folder, name),
                              "--cluster_name", "streams", "--cluster", "nats://127.0.0.1:-1", *seed)
    wait_until(lambda: all(len(server.peers()) == 2 for server in servers.values()), "a full mesh")
    config = json.dumps({"name": "ORDERS", "subjects": ["orders"], "num_replicas": 3})
    created = ask_leader(servers["A"].port, "$JS.API.STREAM.CREATE.ORDERS", config)
    if "built without replication" in created.get("error", {}).get("description", ""):
        print("   skipped: this server is built without replication")
        return False
    expect("error" not in created, "the reply %s" % created)
    leader = created["cluster"]["leader"]
    port = next(server.port for name, server in servers.items() if name != leader)

    def ask(subject, text="", message_id=None):
        reply = ask_leader(port, subject, text, message_id)
        expect("error" not in reply, "the reply %s" % reply)
        return reply

    texts = ["order %d" % number for number in range(ORDERS)]
    stored = {ask("orders", text, text)["seq"]: text for text in texts[:ORDERS // 2]}
    servers[leader].process.kill()
    killed = time.monotonic()
    print("   %d messages acknowledged, then kill -9 of the leader %s" % (len(stored), leader))
    stored[ask("orders", texts[len(stored)], texts[len(stored)])["seq"]] = texts[len(stored)]
    pause = time.monotonic() - killed
    info = ask("$JS.API.STREAM.INFO.ORDERS")
    print("   %s leads now; the publisher waited %.1f s" % (info["cluster"]["leader"], pause))
    stored.update({ask("orders", text, text)["seq"]: text for text in texts[len(stored):]})
    expect(list(stored) == list(range(1, ORDERS + 1)), "every message is stored once")
    for sequence, text in stored.items():
        message = ask("$JS.API.STREAM.MSG.GET.ORDERS", json.dumps({"seq": sequence}))["message"]
        expect(base64.b64decode(message["data"]).decode() == text, "message %d is unchanged" % sequence)
    print("   the two servers that are left have all %d messages, none twice" % len(stored))
    return True


def tour(program, martlet, arguments, log):
    with tempfile.TemporaryDirectory(prefix="martlet-demo-") as folder, contextlib.ExitStack() as running:
        def start(*flags, binary=program):
            server = Server([binary, *arguments, *flags], folder, log)
            running.callback(server.stop)
            server.wait_ready()
            return server

        port = start().port
        print("A server runs on 127.0.0.1:%d; it follows nats-server %s." % (port, Client(port).info["version"]))
        show_publish_subscribe(port)
        show_request_reply(port)
        show_queue_group(port)
        show_no_responders(port)
        show_cluster(start)
        show_crash(start, folder)
        if show_failover(start, folder):
            show_upgrade(start, program, martlet, pathlib.Path(folder, "upgrade"))
    print("\nAll servers are stopped. ./tools/run starts one on port 4222.")


def main():
    parser = argparse.ArgumentParser(description=__doc__.split("\n")[0])
    parser.add_argument("--server", default=SERVER, help="server program")
    parser.add_argument("--martlet", default="", help="the companion command, to show its `cluster upgrade`")
    parser.add_argument("arguments", nargs="*", help="arguments for the server, behind --")
    options = parser.parse_args()
    with tempfile.TemporaryFile("w+", errors="replace") as log:
        try:
            tour(options.server, options.martlet, options.arguments, log)
        except (DemoError, OSError, ValueError) as error:
            print("\nThe tour stopped: %s" % error, file=sys.stderr)
            log.seek(0)
            print("The server's log:\n" + log.read()[-4000:], file=sys.stderr)
            return 1
    return 0


if __name__ == "__main__":
    sys.exit(main())
