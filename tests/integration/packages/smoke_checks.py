"""What every kind of installation has to serve."""
import json
import uuid

from harness import Client, wait_for


def connect(port=4222):
    def attempt():
        try:
            return Client(port)
        except ConnectionError:
            return None

    return wait_for(attempt, f"nothing listens on port {port}")


def request(port, subject, body=""):
    inbox = f"_INBOX.{uuid.uuid4().hex}"
    with connect(port) as client:
        client.send(f"SUB {inbox} 1\r\nPUB {subject} {inbox} {len(body)}\r\n{body}\r\n".encode())
        client.until(f"MSG {inbox} ".encode())
        client.line()
        answer = json.loads(client.line())
    assert "error" not in answer, answer
    return answer


def fill_stream(port=4222, name="ORDERS"):
    request(port, f"$JS.API.STREAM.CREATE.{name}", json.dumps({"name": name, "storage": "file"}))
    assert request(port, name, "kept")["seq"] == 1


def check_stream(port=4222, name="ORDERS"):
    assert request(port, f"$JS.API.STREAM.MSG.GET.{name}", '{"seq":1}')["message"]["data"] == "a2VwdA=="


def check_pub_sub(publish_port, subscribe_port):
    with connect(publish_port) as publisher, connect(subscribe_port) as subscriber:
        subscriber.send(b"SUB greet 1\r\n")

        def arrives():
            publisher.send(b"PUB greet 5\r\nhello\r\n")
            subscriber.send(b"PING\r\n")
            return b"MSG greet 1 5\r\nhello\r\n" in subscriber.until(b"PONG\r\n")

        wait_for(arrives, f"no message from port {publish_port} to port {subscribe_port}")
