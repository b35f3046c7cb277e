"""Logins that the earlier release has accepted, after an upgrade in place."""
import pytest

from harness import Client, free_port
from test_secret_rotation import config, reload, route_ids, wait_for_listed_routes, wait_for_traffic
from upgrades import refusal, upgrade


def test_its_routes_outlast_a_new_password(server, builds, backend):
    ports = [free_port() for _ in range(3)]
    servers = [server("-m", "-1", "--io_backend", backend, command=[builds.other], own_binary=True,
                      config=config("mesh", "password", 0, ports, index, "localhost")) for index in range(3)]
    wait_for_listed_routes(servers)
    for one in servers:
        one.install(builds.current)
        upgrade(one)
    before = [route_ids(one) for one in servers]
    for index, one in enumerate(servers):
        reload(one, config("mesh", "password", 1, ports, index, "localhost"))
        wait_for_traffic(servers)
    assert [route_ids(one) for one in servers] == before


@pytest.mark.parametrize("text, key", [('authorization {token: ""}', "token"),
                                       ('jetstream {store_dir: "{dir}/js", key: ""}', "key")])
def test_an_empty_secret_stops_the_upgrade_before_it_begins(server, builds, text, key):
    try:
        one = server(command=[builds.other], own_binary=True, config=text)
    except RuntimeError as error:
        assert f'"{key}" is empty' in str(error)
        pytest.skip("the earlier release refuses it too")
    one.install(builds.current)
    with Client(one.port) as client:
        for action in ("upgrade_check", "upgrade"):
            said = refusal(one, action)
            assert f'"{key}" is empty' in said and "reload" in said
        assert not one.runs_installed_binary()
        one.reload(text.replace(f'{key}: ""', ""))
        upgrade(one)
        client.ping()


def test_cookies_without_origins_stop_the_upgrade_before_it_begins(server, builds):
    if builds.both_have("origins of cookies"):
        pytest.skip(f"{builds.other} checks the origins too")
    text = ("authorization {user: app, password: pw}\n"
            f'websocket {{listen: "127.0.0.1:{free_port()}", no_tls: true, user_cookie: name, pass_cookie: word}}')
    one = server(command=[builds.other], own_binary=True, config=text)
    one.install(builds.current)
    assert "websocket.allowed_origins" in refusal(one)
    assert not one.runs_installed_binary()
    one.end()
    one.start()
    assert "websocket.allowed_origins" in one.log()
    upgrade(one)
