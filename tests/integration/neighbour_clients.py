"""What clients may ask for with few bytes: a table of neighbours."""
import contextlib
import threading

from harness import CONNECT, Client, wait_for
from hostile_stage import Case

END = b"SUB neighbour.end end\r\nPUB neighbour.end 3\r\nEND\r\n"


def lines(pattern, count):
    """So many, made when they are wanted; `%(i)d` is the number of each."""
    parts = pattern.split(b"%(i)d")
    return lambda: b"".join([(b"%d" % i).join(parts) for i in range(count)])


def times(line, count):
    return lambda: line * count


def wildcards(pattern, count):
    """Subscriptions that differ in where their wildcards stand."""
    return lambda: b"".join(
        pattern % (b".".join(b"*" if i >> bit & 1 else b"q" for bit in range(16)), i) for i in range(count))


def made(pieces):
    return [piece() if callable(piece) else piece for piece in pieces]


def hear_end(client):
    """Reads what comes until the server has done everything."""
    recent = b""
    while b"END\r\n" not in recent:  # the server's PING can follow it
        data = client.sock.recv(1 << 20)
        if not data:
            raise EOFError("closed by the server")
        recent = recent[-4:] + data


def ask_of(client, pieces):
    """Sends them and reads meanwhile, until all is done."""
    sender = threading.Thread(target=client.send, args=(b"".join([*pieces, END]),), daemon=True)
    sender.start()
    hear_end(client)
    sender.join()


def ask(*pieces):
    """An attack by one client that sends these."""
    def attack(server):
        with Client(server.port) as client:
            ask_of(client, made(pieces))
    return attack


def ask_together(count, setup, *pieces):
    """After one client has made its subscriptions, so many send the same at a time."""
    def attack(server):
        with Client(server.port) as first, contextlib.ExitStack() as stack:
            ask_of(first, made([setup]))
            data = b"".join(made(pieces)) + END
            clients = [stack.enter_context(Client(server.port)) for _ in range(count)]
            senders = [threading.Thread(target=client.send, args=(data,)) for client in clients]
            for sender in senders:
                sender.start()
            for sender, client in zip(senders, clients):
                hear_end(client)
                sender.join()
    return attack


def subscriptions(server):
    return server.json("/varz")["subscriptions"]


def wait_until_few(server):
    wait_for(lambda: subscriptions(server) < 100, "the end of the subscriptions")


MANY = lines(b"SUB s.%(i)d.x %(i)d\r\n", 500_000)


def many_go(server):
    with Client(server.port) as client:
        ask_of(client, made([MANY]))
    wait_until_few(server)


def many_start_over(server):
    """A second CONNECT ends all subscriptions."""
    with Client(server.port) as client:
        ask_of(client, made([MANY]))
        client.send(CONNECT)
        wait_until_few(server)


def all_go(server):
    """Each has few, but they go at a time."""
    with contextlib.ExitStack() as stack:
        data = made([lines(b"SUB s.%(i)d %(i)d\r\n", 500)])
        for _ in range(500):
            ask_of(stack.enter_context(Client(server.port)), data)
    wait_until_few(server)


def nobody_reads(server):
    with contextlib.ExitStack() as stack:
        for number in range(30):
            client = stack.enter_context(Client(server.port))
            client.send(b"SUB big %d\r\n" % number)
            client.ping()
        publisher = stack.enter_context(Client(server.port))
        for _ in range(60):
            publisher.send(b"PUB big 1048576\r\n" + b"x" * 1048576 + b"\r\n")
        publisher.ping()


def wide_fan_out(server):
    with contextlib.ExitStack() as stack:
        for _ in range(1000):
            client = stack.enter_context(Client(server.port))
            client.send(b"SUB wide 1\r\n")
            client.ping()
        ask(times(b"PUB wide 100\r\n" + b"x" * 100 + b"\r\n", 300))(server)


def byte_by_byte(server):
    with Client(server.port) as client:
        for byte in b"PUB t 1\r\nx\r\n" * 3000:
            client.send(bytes([byte]))
        client.ping()


def come_and_go(server):
    name = CONNECT.replace(b"{", b'{"name":"%s",' % (b"n" * 1000))
    for number in range(3000):
        client = Client(server.port, greet=False)
        client.read_info()
        client.send(name + b"SUB a 1\r\nPING\r\n")
        if number % 3 == 0:
            client.reset()
        else:
            client.until(b"PONG\r\n")
            client.close()


def many_options(count):
    members = b",".join(b'"option%d":[{}]' % i for i in range(200))
    return times(b"CONNECT {" + members + b',"headers":true,"verbose":false}\r\n', count)


def many_headers(count):
    block = b"NATS/1.0\r\n" + b"".join(b"Key-%d: %d\r\n" % (i, i) for i in range(3000)) + b"\r\n"
    return times(b"HPUB h %d %d\r\n" % (len(block), len(block)) + block + b"\r\n", count)


SERVICE = b"SUB service 0\r\n"
# The first 8 bytes cancel out the next 8, for whoever hashes with the constants that are known.
CANCELLING = bytes.fromhex("db28b4a0d17e03e7")
EQUAL_HASHES = b"".join(b"SUB %s%08dABCDEFGHIJKLMNOP %d\r\n" % (CANCELLING, i, i) for i in range(20_000))
GROUPS = lines(b"SUB q g%(i)d %(i)d\r\n", 20_000)
SHAPES = wildcards(b"SUB *.%s.z %d\r\n", 10_000)
MATCH_NONE = lines(b"PUB a." + b"b." * 16 + b"%(i)d 0\r\n\r\n", 1000)

# Name, attack, by how many MiB memory may grow, and options: see Stage.case.
CASES = [
    Case("20000 queue groups on one subject", ask(GROUPS), 32),
    Case("... and messages for all of them", ask(GROUPS, times(b"PUB q 1\r\nx\r\n", 20)), 64),
    Case("20000 subjects with one hash", ask(EQUAL_HASHES), 32),
    Case("10000 shapes of wildcards", ask(SHAPES, MATCH_NONE), 32),
    Case("... and 60 clients that ask for them", ask_together(60, SHAPES, MATCH_NONE), 64),
    Case("3000 shapes that all match",
         ask(wildcards(b"SUB %s %d\r\n", 3000), b"PUB q" + b".q" * 15 + b" 0\r\n\r\n"), 32),
    Case("50000 subscriptions to one subject", ask(lines(b"SUB one %(i)d%(i)d\r\n", 50_000),
                                                   times(b"PUB one 1\r\nx\r\n", 20)), 96),
    Case("50000 subscriptions end with a message", ask(lines(b"SUB once %(i)d\r\nUNSUB %(i)d 1\r\n", 50_000),
                                                       b"PUB once 1\r\nx\r\n"), 64),
    Case("500000 subscriptions go", many_go, 256),
    Case("500000 subscriptions start over", many_start_over, 256),
    Case("500 clients with 500 subscriptions go", all_go, 128),
    Case("50000 sids of 400 characters", ask(lines(b"SUB s " + b"x" * 400 + b"%(i)d\r\n", 50_000)), 64),
    Case("5000 queue groups with long names", ask(lines(b"SUB q " + b"g" * 3000 + b"%(i)d %(i)d\r\n", 5000),
                                                  times(b"PUB q 1\r\nx\r\n", 20)), 64),
    Case("20000 members of one queue group", ask(lines(b"SUB q g %(i)d\r\n", 20_000),
                                                 times(b"PUB q 1\r\nx\r\n", 20_000)), 32),
    Case("300000 subjects to remember", ask(lines(b"PUB m.%(i)d 0\r\n\r\n", 300_000)), 32),
    Case("SUB and UNSUB 200000 times", ask(lines(b"SUB c.%(i)d 1\r\nUNSUB 1\r\n", 200_000)), 32),
    Case("100000 requests with an inbox each", ask(SERVICE, lines(
        b"SUB _INBOX.%(i)d %(i)d1\r\nUNSUB %(i)d1 1\r\nPUB service _INBOX.%(i)d 0\r\n\r\nPUB _INBOX.%(i)d 0\r\n\r\n",
        100_000)), 32),
    Case("100000 requests that nobody answers", ask(
        CONNECT.replace(b"{", b'{"no_responders":true,'), b"SUB _INBOX.> 1\r\n",
        lines(b"PUB nobody _INBOX.%(i)d 0\r\n\r\n", 100_000)), 32),
    Case("500000 PINGs", ask(times(b"PING\r\n", 500_000)), 32),
    Case("300000 mistakes", ask(times(b"SUB a..b 1\r\n", 300_000)), 32),
    Case("50000 mistakes for the log", ask(lines(b"SUB s%(i)d _sys_ 1\r\n", 50_000)), 64),
    Case("50000 messages in the trace", ask(lines(b"PUB t.%(i)d 1\r\nx\r\n", 50_000)), 64, extra=["-DV"]),
    Case("2000 CONNECTs with 200 options", ask(many_options(2000)), 32),
    Case("300 messages with 3000 headers", ask(b"SUB h 1\r\n", many_headers(300)), 64),
    Case("33000 bytes, one by one", byte_by_byte, 16),
    Case("3000 connections come and go", come_and_go, 32),
    Case("1000 subscribers of one subject", wide_fan_out, 128),
    Case("30 subscribers of 1 MiB read nothing", nobody_reads, 256, ours_only=True),
]
