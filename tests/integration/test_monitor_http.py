"""The monitoring port as one for HTTP: where it listens, and the forms of requests."""
import re
import signal
import socket

from monitored import raw, raw_answer, read_all


def test_start(monitored):
    server = monitored("-D")
    log = server.log()
    assert (log.index("Starting http monitor on 127.0.0.1:")
            < log.index("Listening for client connections on")), "the clients' port comes first"
    ports = server.ports()
    assert ports["monitoring"] == [f"http://127.0.0.1:{server.monitor_port}"], ports
    idle = raw(server)  # does not keep the server from ending
    server.get("/varz")
    server.signal(signal.SIGTERM)
    assert server.wait() == 0, "no exit 0 while a connection is open"
    idle.close()


def test_bad_port(server, backend):
    with socket.create_server(("127.0.0.1", 0)) as taken:
        port = taken.getsockname()[1]
        one = server("-m", port, "--io_backend", backend, wait=False)
        assert one.wait() == 1
    refusal = "[FTL] Can't start monitoring: can't listen to the monitor port: listen tcp"
    assert f"{refusal} 127.0.0.1:{port}: bind: address already in use" in one.log()
    assert "Listening for client" not in one.log()
    one = server("-m", 70000, "--io_backend", backend, wait=False)
    assert one.wait() == 1
    assert f"{refusal}: address 70000: invalid port" in one.log()


def test_http_forms(monitored):
    server = monitored()
    for method in ("POST", "PUT", "DELETE", "BREW"):
        assert server.get("/healthz", method, "body").body == '{"status":"ok"}', method
    head = server.get("/varz", "HEAD")
    assert head.body == "" and int(head.headers["content-length"]) > 1000, head
    root = server.get("/")
    assert root.headers["content-type"] == "text/html; charset=utf-8", root.headers
    for link in re.findall(r'href="\.(.*?)"', root.body):
        assert server.get(link).status == 200, f"{link} leads nowhere"
    missing = server.get("/mqttz")
    assert (missing.status, missing.body) == (404, "404 page not found\n"), missing

    request = b"GET /healthz HTTP/1.1\r\nHost: h\r\n\r\n"
    last = b"GET /connz HTTP/1.1\r\nHost: h\r\nConnection: close\r\n\r\n"
    answers = raw_answer(server, request * 20 + last)
    assert answers.count(b'{"status":"ok"}') == 20, f"{answers[-300:]}"
    assert answers.rstrip().endswith(b"}") and b'"num_connections": 0' in answers, "the last one"
    assert answers.count(b"Connection: close") == 1, "closes early"
    assert raw_answer(server, b"GET /healthz HTTP/1.0\r\n\r\n").startswith(b"HTTP/1.0 200 OK\r\n"), "HTTP/1.0"
    with raw(server) as sock:  # whoever says that it is done still gets its answer
        sock.sendall(b"GET /connz HTTP/1.1\r\nHost: h\r\n\r\n")
        sock.shutdown(socket.SHUT_WR)
        assert b'"connections": []' in read_all(sock), "half closed"
    with raw(server) as sock:  # byte by byte
        for byte in request:
            sock.sendall(bytes([byte]))
        assert b'{"status":"ok"}' in sock.recv(4096), "byte by byte"
