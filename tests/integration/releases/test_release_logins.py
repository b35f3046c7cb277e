"""Logins that the earlier release has accepted, after an upgrade in place."""
from harness import free_port
from test_secret_rotation import config, reload, route_ids, wait_for_listed_routes, wait_for_traffic
from upgrades import upgrade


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
