"""Takes the records of corpus/handover_format_N from real upgrades: make_handover_records.py SERVER FOLDER.

It writes only those that are missing, because the records of a released format must stay as they are.
"""
import json
import os
import pathlib
import signal
import subprocess
import sys
import threading

TESTS = pathlib.Path(__file__).resolve().parent.parent
sys.path[:0] = [str(TESTS / folder) for folder in ("", "integration", "integration/leaves", "integration/sharing",
                                                   "integration/mqtt", "integration/upgrade")]

import jwts
from account_user import User
from handshake.link_peers import S2_IDENTIFIER, Hub, Leaf, Stranger, line_of, s2_stored
from harness import Client, free_port, wait_for
from mqtt_wire import PUBREC, PUBREL, Device, connect_packet, packet, publish_packet
from server_process import Server
from upgrades import real_program, script
from web_user import BINARY, FINAL, PACKED, WebUser, frame, packed

FIELDS_BEFORE_SHARDS = 9
PING = (b"PING\r\n", b"PONG\r\n")


def parse(data):
    """Fields as pairs of type and value."""
    fields = []
    while data:
        kind, data = chr(data[0]), data[1:]
        if kind == "g":
            size, value = 5, int.from_bytes(data[:5], "little")
        else:
            size = next(i for i, byte in enumerate(data) if byte < 128) + 1
            value = sum((byte & 127) << 7 * i for i, byte in enumerate(data[:size]))
        data = data[size:]
        if kind in "gt":
            value, data = data[:value], data[value:]
        fields.append((kind, parse(value) if kind == "g" else value))
    return fields


def descriptors(fields):
    """Each with the field after it."""
    for i, (kind, value) in enumerate(fields):
        if kind == "g":
            yield from descriptors(value)
        elif kind == "d" and value:
            yield value - 1, fields[i + 1]


def text(data):
    size, digits = len(data), b""
    while size > 127:
        size, digits = size >> 7, digits + bytes([size & 127 | 128])
    return b"t" + digits + bytes([size]) + data


def capture(server, talks, route_talk=(b"", b"")):
    """`talks`: by client, what it sends after the upgrade and what it has to get."""
    talk_by_port = {client.sock.getsockname()[1]: talk for client, talk in talks.items()}
    program = real_program([sys.argv[1]])
    server.install(script(f'exec {program} "$@"', "kill -STOP $$"))
    command = subprocess.Popen([program, "-sl", f"upgrade={server.pid}"], stderr=subprocess.DEVNULL)
    process = pathlib.Path(f"/proc/{server.pid}")
    wait_for(lambda: ") T " in (process / "stat").read_text(), server.log)
    role = (process / "environ").read_bytes().split(b"MARTLET_HANDOVER=take:")[1]
    record = (process / "fd" / role.split(b":")[0].decode()).read_bytes()
    more = b""
    for fd, (kind, after) in descriptors(parse(record)[FIELDS_BEFORE_SHARDS:]):
        if kind == "g":  # the identity of a connection: number, address, port
            talk = talk_by_port.get(after[2][1], route_talk)
        else:
            talk = ((process / "fd" / str(fd)).read_bytes(), b"")
        more += b"".join(map(text, talk))
    server.kill()
    command.wait()
    return record + b"g" + len(more).to_bytes(5, "little") + more


def start(config):
    return Server([sys.argv[1]], config=config, own_binary=True)


def cluster(port, seed, more=""):
    return f"cluster {{name: C, listen: 127.0.0.1:{port}, routes: [nats://127.0.0.1:{seed}], {more}}}\n"


def clients():
    with start(f"""shards: 2
      leafnodes {{remotes: [{{url: "nats://127.0.0.1:{free_port()}", account: A}}]}}
      accounts {{
        A: {{users: [{{user: a, password: p}}], imports: [{{service: {{account: B, subject: ask}}}}]}}
        B: {{users: [{{user: b, password: p, permissions: {{allow_responses: true}}}}], exports: [{{service: ask}}]}}
      }}""") as server:
        asker, service = User(server, "a").subscribe("answer"), User(server, "b").subscribe("ask", queue="q")
        asker.publish("ask", reply="answer")
        reply = service.next().reply.encode()
        counting = User(server, "a").subscribe("n.*", sid=7)
        counting.send(b"UNSUB 7 2\r\nPUB n.1 0\r\n\r\nPING\r\nPUB n.2 4\r\nab")
        counting.until(b"PONG\r\n")
        silent = Client(server.port, greet=False)
        silent.read_info()
        return capture(server, {
            asker: (b"", b"MSG answer 1 2\r\nok\r\n"),
            service: (b"PUB " + reply + b" 2\r\nok\r\nPUB other 0\r\n\r\n", b"Permissions Violation"),
            counting: (b"cd\r\nPUB n.3 0\r\n\r\nPING\r\n", b"MSG n.2 7 4\r\nabcd\r\nPONG\r\n"),
            silent: (b'CONNECT {"user":"a","pass":"p"}\r\nPING\r\n', b"+OK\r\nPONG\r\n")})


def routes(compression="off"):
    first, second = free_port(), free_port()
    more = f"pool_size: -1, compression: {compression}"
    with start("shards: 1\n" + cluster(first, first, more)) as peer, \
            start("shards: 2\n" + cluster(second, first, more)) as server:
        far, near = User(peer).subscribe("far.>").subscribe("far.x", 2, "q"), User(server).subscribe("near")
        wait_for(lambda: near.publish("far.y") or far.received(near), server.log)
        peer.signal(signal.SIGSTOP)
        near.publish("$SYS.REQ.MARTLET.BARRIER", reply="near")
        near.flush()
        talk = (b"PONG\r\nRMSG $G near 2\r\nhi\r\nRS- $G far.x q\r\n", b"RMSG $G far.z")
        record = capture(server, {near: (b"PUB far.z 0\r\n\r\n", b"MSG near 1 ")},
                         talk if compression == "off" else (b"", b""))
        peer.kill()
        return record


def compressed_routes():
    return routes("s2_fast")


def operator():
    signer, system, account, user = (jwts.Key(kind) for kind in ("operator", "account", "account", "user"))
    preload = {system.public: jwts.account_jwt(signer, system),
               account.public: jwts.account_jwt(signer, account, {"limits": {"conn": 5}})}
    first, second = free_port(), free_port()
    config = f"""shards: 1
      operator: {jwts.operator_jwt(signer)}
      system_account: {system.public}
      resolver {{type: full, dir: "{{dir}}/jwt"}}
      resolver_preload: {json.dumps(preload)}\n"""
    token = jwts.user_jwt(account, user, {"pub": {"allow": ["near", "far"]}, "resp": {"max": 1}, "bearer_token": True})
    with start(config + cluster(first, first, "pool_size: -1")) as peer, \
            start(config + cluster(second, first, "pool_size: -1")) as server:
        far, near = User(peer, jwt=token).subscribe("far"), User(server, jwt=token).subscribe("near")
        wait_for(lambda: far.publish("near", reply="far") or near.received(far), server.log)
        near.send(b"PUB far 0\r\n\r\n")
        far.next()
        return capture(server, {near: (b"PUB no 0\r\n\r\n", b'Permissions Violation for Publish to "no"')}, PING)


def websockets():
    port = free_port()
    with start(f"shards: 2\nwebsocket {{listen: 127.0.0.1:{port}, no_tls: true, compression: true}}") as server:
        small = packed(b"PUB a 2\r\nhi\r\n")
        streams = (frame(b"PUB a 2\r\nhi\r\n"), frame(small[:4], PACKED | BINARY) + frame(small[4:], FINAL))
        talks = {}
        for stream, cut in ((streams[0], 3), (streams[0], 9), (streams[1], 17)):
            client = WebUser(port, deflate=stream != streams[0], http={"X-Forwarded-For": "192.0.2.7"}).subscribe("a")
            client.sock = client.sock.raw
            client.send(stream[:cut])
            talks[client] = (stream[cut:], b"MSG a 1 2\r\nhi\r\n")
        return capture(server, talks)


def links():
    hub, first, second, port = Hub(), free_port(), free_port(), free_port()
    accounts = """accounts {
        A: {users: [{user: a, password: p, permissions: {publish: {deny: secret}}}]
            imports: [{stream: {account: B, subject: news}}]}
        B: {users: [{user: b, password: p}], exports: [{stream: news}]}
      }\n"""
    leaves = f"""leafnodes {{listen: 127.0.0.1:{port}, compression: s2_fast
                             remotes: [{{url: "nats://127.0.0.1:{hub.port}", account: A}}]}}\n"""
    with start("shards: 1\n" + accounts + cluster(first, first, "pool_size: -1")) as peer, \
            start("shards: 2\n" + accounts + leaves + cluster(second, first, "pool_size: -1")) as server:
        server.leaf_port = port
        call, plain, compressed = hub.accept(), Leaf(server, "a", cluster="L").admitted(), Stranger(server)
        call.greet()
        call.admit().send(b"LS+ up\r\nLMSG near _GR_.aaaaaa.bbbbbb.in 0\r\n\r\n")
        near, far = User(server, "a").subscribe("near", queue="q"), User(peer, "a")
        connect = line_of("CONNECT", {"name": "Z", "user": "a", "pass": "p"})
        message = s2_stored(b"LMSG up 2\r\ns2\r\n")
        compressed.send(line_of("INFO", {"compression": "s2_fast"}) + S2_IDENTIFIER + s2_stored(connect) + message[:9])
        plain.send(b"LS+ news\r\nLS+ down q 3\r\n")
        wait_for(lambda: far.publish("down") or plain.send(PING[0]) or plain.next_of("LMSG", "PONG") != "PONG",
                 "a route")
        plain.send(b"LMSG near | q 4\r\nha")
        wait_for(lambda: server.log().count("Leafnode connection created") == 3, server.log)
        return capture(server, {near: (b"", b"MSG near 1 4\r\nhalf"), User(server, "b"): (b"PUB news 0\r\n\r\n", b""),
                                plain: (b"lf\r\n", b"LMSG news 0"), compressed: (message[9:], b""),
                                call: (b"", b"LMSG up 2\r\ns2")}, PING)


def streams():
    with start('shards: 1\njetstream {store_dir: "{dir}/store", max_file: 1GB, max_mem: 1GB}') as server:
        admin = User(server).subscribe("inbox")

        def ask(subject, body=None, headers=None):
            admin.publish(subject, json.dumps(body).encode(), "inbox", headers)
            answer = admin.next().body
            assert b'"error"' not in answer, answer

        for name in "MH":
            ask(f"$JS.API.STREAM.CREATE.{name}", {"name": name, "subjects": [f"{name}.*"], "storage": "memory",
                                                 "max_msgs": 3, "allow_atomic": True, "allow_batched": True})
        for number in range(4):
            ask("M.old", number, {"Nats-Msg-Id": number})
        puller, pushed = User(server).subscribe("pulled"), User(server).subscribe("pushed")
        for name, config in {
                "pull": {"filter_subject": "M.new", "ack_policy": "explicit", "priority_groups": ["g"],
                         "priority_policy": "pinned_client"},
                "push": {"deliver_subject": "pushed", "ack_policy": "all", "flow_control": True,
                         "idle_heartbeat": 10**9}}.items():
            ask(f"$JS.API.CONSUMER.DURABLE.CREATE.M.{name}",
                {"stream_name": "M", "config": {"durable_name": name, **config}})
        puller.publish("$JS.API.CONSUMER.MSG.NEXT.M.pull", b'{"batch":2,"group":"g"}', "pulled")
        puller.flush()
        ask("M.new", "first", {"Nats-Batch-Id": "b", "Nats-Batch-Sequence": 1})
        admin.publish("M.fast", reply="inbox.f.10.ok.1.0.$FI")
        header = b"NATS/1.0\r\nNats-Batch-Id: b\r\nNats-Batch-Sequence: 2\r\nNats-Batch-Commit: 1\r\n\r\n"
        commit = b"HPUB M.new inbox %d %d\r\n%s\r\n" % (len(header), len(header), header)

        held, done = User(server).subscribe("acks"), threading.Event()

        def publish_until_held():
            try:
                while not done.is_set():
                    held.publish("H.x", reply="acks")
                    held.next()
            except (OSError, EOFError, AssertionError):
                pass  # the server has been killed
        publisher = threading.Thread(target=publish_until_held)
        publisher.start()
        record = capture(server, {admin: (commit, b'"batch":"b","count":2'), puller: (b"", b'"first"'),
                                  pushed: (b"", b'"first"'), held: (b"", b'"stream":"H"')})
        done.set()
        publisher.join()
        return record


def mqtt():
    with start("""shards: 2
      jetstream {store_dir: "{dir}/store", max_file: 1GB, max_mem: 1GB}
      mqtt {listen: 127.0.0.1:-1}""") as server:
        service = User(server).subscribe("service")
        reader, writer, member, idle, half = (Device(server) for _ in range(5))
        reader.connect("reader", version=5, clean=False, session_expiry=3600, receive_maximum=2)
        reader.subscribe("t/#", 2, subscription_id=3)
        reader.subscribe("back")
        writer.connect("writer", version=5, clean=False, session_expiry=3600)
        member.connect("member", version=5, keep_alive=60)
        member.subscribe_all([("$share/g/jobs", 1), ("t", 0)])
        idle.connect("idle", will=("will", b"gone"))
        for payload in (b"released", b"sent", b"queued"):
            writer.publish("t", payload, 2, alias=1)
        writer.expect_ack(PUBREC, writer.send_publish("held", b"held", 2, packet_id=99))
        writer.publish("jobs", b"job", 1)
        released, _ = reader.message(ack=False), reader.message(ack=False)
        reader.send_ack(PUBREC, released.id)
        reader.expect_ack(PUBREL, released.id)
        reader.publish("service", response="back", correlation=b"c")
        reply = service.next().reply.encode()
        while member.message(ack=False).payload != b"job":
            pass
        aliased, connect = publish_packet("", b"by alias", version=5, alias=1), connect_packet("half")
        writer.send(aliased[:5])
        half.send(connect[:5])
        member.ping()
        return capture(server, {
            service: (b"PUB " + reply + b" 2\r\nok\r\n", b""),
            reader: (b"", publish_packet("back", b"ok", version=5, correlation=b"c")),
            writer: (aliased[5:] + packet(0xC0), packet(0xD0)),
            member: (b"", publish_packet("t", b"by alias", version=5)),
            idle: (packet(0xC0), packet(0xD0)),
            half: (connect[5:], packet(0x20, b"\0\0"))})


if __name__ == "__main__":
    os.makedirs(sys.argv[2], exist_ok=True)
    for make in (clients, routes, compressed_routes, operator, streams, websockets, links, mqtt):
        if not (path := pathlib.Path(sys.argv[2], make.__name__)).exists():
            path.write_bytes(make())
