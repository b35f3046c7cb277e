"""A wildcard subscription gets no denied message at any moment while the permissions are renewed."""
import contextlib
import json
import threading

import pytest

from harness import PATIENCE_SECONDS, Client, expect_delivery, wait_for
from login_stage import Login, Realm, log_in
from superclusters import Stage
from upgrades import upgrade

ROUNDS = 6
# Of "secret". With the second one, a reload has the password compared again.
HASHES = ["$2a$04$abcdefghijklmnopqrstuu2r9OfJnfCsdneAXAGHnS4UpFFP8WIrW",
          "$2b$04$abcdefghijklmnopqrstuu2r9OfJnfCsdneAXAGHnS4UpFFP8WIrW"]
SUBSCRIBE = b"SUB s.> plain\r\nSUB s.* group queued\r\n"


@pytest.fixture
def stage(request):
    with Stage(request) as started:
        yield started


def denied(number):
    """The list changes, and always has s.secret."""
    return ["s.secret", f"other.{number}"]


@contextlib.contextmanager
def flood(publisher):
    """Publishes on the denied subject all the time. Yields a function that adds one permitted message."""
    done, lock = threading.Event(), threading.Lock()

    def send(data):
        with lock:
            publisher.send(data)
            publisher.ping()

    def run():
        while not done.is_set():
            send(b"PUB s.secret 1\r\nx\r\n" * 50)

    thread = threading.Thread(target=run)
    thread.start()
    try:
        yield lambda text: send(f"PUB s.open {len(text)}\r\n{text}\r\n".encode())
        assert thread.is_alive()
    finally:
        done.set()
        thread.join(PATIENCE_SECONDS)


def check_through(publisher, subscriber, steps):
    """After each step a permitted message arrives, and no denied one in front of it."""
    def arrives(text):
        publish(text)
        subscriber.send(b"PING\r\n")
        seen = subscriber.until(b"PONG\r\n")
        expect_delivery(b"s.secret" not in seen, f"a denied message: {seen[:200]!r}")
        return text.encode() in seen

    with flood(publisher) as publish:
        for number, step in enumerate([lambda: None, *steps]):
            step()
            wait_for(lambda number=number: arrives(f"after step {number}"), "a permitted message")


def renewals(server, reload):
    return [*(lambda number=number: reload(number) for number in range(1, ROUNDS)), lambda: upgrade(server)]


def test_a_user_of_the_file(server, backend):
    def config(number):
        return ("authorization {users: [{user: admin, password: p}, "
                f'{{user: app, password: "{HASHES[number // 2 % 2]}", '
                f"permissions {{subscribe {{deny: {json.dumps(denied(number))}}}}}}}]}}")

    one = server("--io_backend", backend, "--shards", "2", config=config(0))
    app = Login(one, then=SUBSCRIBE, user="app", **{"pass": "secret"}).admitted()
    admin = Login(one, user="admin", **{"pass": "p"}).admitted()
    check_through(admin, app, renewals(one, lambda number: one.reload(config(number))))


def test_a_user_with_the_default_permissions_of_an_account_jwt(server, backend):
    realm = Realm()
    shop = realm.account({"default_permissions": {"sub": {"deny": denied(0)}}})
    one = server("--io_backend", backend, "--shards", "2", config=realm.config())
    app = log_in(one, shop).admitted()
    assert app.does(SUBSCRIBE)

    def renew(number):
        realm.account({"default_permissions": {"sub": {"deny": denied(number)}}}, shop)
        one.reload(realm.config())

    check_through(log_in(one, shop, {"pub": {"allow": [">"]}}).admitted(), app, renewals(one, renew))


def subscribed(server):
    client = Client(server.port)
    client.send(SUBSCRIBE)
    return client


def test_a_leaf_link(stage):
    def top(number):
        """Every second reload changes the rules, and so has the link dial again."""
        return ("authorization {users: [{user: admin, password: p}, {user: link, password: p, "
                f"permissions {{subscribe {{deny: {json.dumps(denied(number // 2))}}}}}}}]}}")

    hub = stage.hub(top=top(0))
    leaf = stage.leaf(hub, user="link", leafnodes="reconnect: 1").wait_for_links()
    admin = Login(hub, user="admin", **{"pass": "p"}).admitted()
    check_through(admin, subscribed(leaf), renewals(hub, lambda number: hub.change(top=top(number))))


def test_a_route(stage):
    near, far = stage.cluster("C", (None, None))
    block = near.cluster.removesuffix("}")

    def reload(number):
        near.change(cluster=f"{block}, permissions {{export {{deny: {json.dumps(denied(number))}}}}}}}")

    reload(0)
    check_through(Client(near.port), subscribed(far), renewals(near, reload))
