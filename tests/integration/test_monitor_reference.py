"""Answers of the monitoring port beside those of nats-server, after the same traffic."""
import json
import re

import pytest

from harness import STRICT, reference_server
from monitored import Monitored, Pair, raw_answer, traffic

OURS_ONLY = {"/varz": {"martlet"}}
TIME = re.compile(r"\d{4}-\d\d-\d\dT\d\d:\d\d:\d\d(\.\d{1,9})?(Z|[+-]\d\d:\d\d)")
# Values that must be the same for the same traffic.
SAME = {"connections", "total_connections", "num_connections", "total", "offset", "limit", "in_msgs",
        "in_bytes", "out_msgs", "out_bytes", "in_client_msgs", "in_client_bytes", "out_client_msgs",
        "out_client_bytes", "slow_consumers", "stale_connections", "stalled_clients", "routes", "proto",
        "version", "host", "http_host", "http_base_path", "https_port", "max_connections", "max_payload",
        "max_pending", "max_control_line", "ping_interval", "ping_max", "auth_timeout", "tls_timeout",
        "write_deadline", "write_timeout", "http_port", "subject", "sid", "qgroup", "msgs", "max", "kind",
        "type", "ip", "reason", "name", "lang", "authorized_user", "name_tag", "account", "account_tag",
        "num_routes", "cores", "config_digest", "status", "error", "errors", "cid", "remotes",
        "remote_name", "compression", "pool_size", "addr", "pending_size"}


def kind(value):
    """What stands there, as a reader of the JSON sees it."""
    if isinstance(value, bool) or value is None:
        return repr(value)
    if isinstance(value, (int, float)):
        return "number"
    if isinstance(value, str):
        if TIME.fullmatch(value):
            return "time " + value[-1]
        return "uptime" if re.fullmatch(r"(\d+[ydhm])*\d+s", value) else "text"
    return type(value).__name__


def differences(path, ours, theirs):
    if kind(ours) != kind(theirs):
        yield f"{path}: {ours!r} is {kind(ours)}, not {kind(theirs)} like {theirs!r}"
    elif isinstance(ours, dict):
        wanted = list(theirs)
        if list(ours) != wanted:
            missing = [name for name in wanted if name not in ours]
            more = [name for name in ours if name not in wanted]
            yield f"{path}: missing {missing}, more {more}" if missing or more else f"{path}: order"
        for name in set(ours) & set(wanted):
            yield from differences(f"{path}.{name}", ours[name], theirs[name])
    elif isinstance(ours, list):
        if len(ours) != len(theirs):
            yield f"{path}: {len(ours)} instead of {len(theirs)}"
        for i, (a, b) in enumerate(zip(ours, theirs)):
            yield from differences(f"{path}[{i}]", a, b)
    elif path.rsplit(".", 1)[-1] in SAME and ours != theirs:
        yield f"{path}: {ours!r} instead of {theirs!r}"


@pytest.fixture(scope="module")
def reference(server_command):
    """The command of a nats-server of the release that this server follows."""
    missing = pytest.fail if STRICT else pytest.skip
    path = reference_server() or missing("no nats-server, tools/install-interop builds one: nothing compared")
    with Monitored(server_command) as one, Monitored([path]) as other:
        ours, theirs = (json.loads(server.get("/varz").body)["version"] for server in (one, other))
    if ours != theirs:
        missing(f"{path} is {theirs}, not {ours}, which tools/install-interop builds: nothing compared")
    return [path]


def test_alone(monitored, server, reference):
    both = [monitored(), server("-m", "-1", command=reference)]
    clients = [traffic(one) for one in both]
    found, compared = [], 0
    for path in ("/varz", "/connz", "/connz?auth=1", "/connz?subs=1", "/connz?subs=detail&auth=true",
                 "/connz?state=closed", "/connz?state=any&sort=bytes_from", "/connz?cid=99999",
                 "/connz?sort=msgs_to&limit=1", "/connz?offset=1", "/connz?acc=nobody",
                 "/connz?user=u", "/routez", "/subsz", "/subsz?subs=1&test=foo.x",
                 "/subsz?subs=1&test=bar&acc=$G", "/subsz?test=foo.x", "/healthz",
                 "/healthz?details=1", "/varz"):
        ours, theirs = (one.get(path) for one in both)
        if ours.status != theirs.status:
            found.append(f"{path}: {ours.status} instead of {theirs.status}")
            continue
        found += compare(path, ours, theirs)
        compared += 1
    found += texts(both)
    assert not found, "\n      " + "\n      ".join(found)
    for pair in clients:
        for client in pair:
            client.close()
    print(f"{compared} answers like those of {reference[0]}")


def compare(path, ours, theirs):
    objects = [normal(path, json.loads(reply.body)) for reply in (ours, theirs)]
    endpoint = path.split("?")[0]
    for name in OURS_ONLY.get(endpoint, ()):
        del objects[0][name]
    yield from differences(path, *objects)
    yield from layout_differences(path, ours, theirs)


def test_cluster(server_command, backend, reference):
    """A cluster of ours and one of the reference's tell the same."""
    with Pair(server_command, ["--io_backend", backend]) as ours, Pair(reference) as theirs:
        found = []
        for path in ("/routez", "/routez?subs=1", "/routez?subs=detail", "/routez?subs=Detail",
                     "/varz", "/connz?subs=1", "/subsz", "/healthz"):
            for server in ("a", "b"):
                replies = [getattr(pair, server).get(path) for pair in (ours, theirs)]
                found += [f"{server}{line}" for line in compare(path, *replies)]
        assert not found, "\n      " + "\n      ".join(found)


def normal(path, value):
    """Without what may stand in any order, or stands for one server only."""
    if path.startswith("/varz"):
        value["http_req_stats"] = {name: 0 for name in sorted(value["http_req_stats"])
                                   if name in ("/varz", "/connz", "/subsz", "/healthz", "/routez")}
        if value["cluster"]:
            for name in ("in_msgs", "in_bytes", "out_msgs", "out_bytes"):
                value[name] = 0  # the reference's servers talk to each other
    for route in value.get("routes", ()) if path.startswith("/routez") else ():
        if route.get("account") == "$SYS":
            for name in ("in_msgs", "in_bytes", "out_msgs", "out_bytes", "pending_size"):
                route[name] = 0
            route.pop("subscriptions_list", None)
            route.pop("subscriptions_list_detail", None)
        route.get("subscriptions_list", []).sort()
        for subscription in route.get("subscriptions_list_detail", ()):
            subscription["cid"] = subscription["msgs"] = 0
        route.get("subscriptions_list_detail", []).sort(key=lambda s: s["sid"])
    connections = value.get("connections")
    for connection in connections if isinstance(connections, list) else []:
        for name in ("subscriptions_list", "subscriptions_list_detail"):
            if name in connection:
                connection[name].sort(key=lambda s: s if isinstance(s, str) else s["sid"])
    return value


def layout_differences(path, ours, theirs):
    """Blanks and line ends, and the headers that tell what it is."""
    for name in ("content-type", "access-control-allow-origin"):
        if ours.headers.get(name) != theirs.headers.get(name):
            yield f"{path}: {name} {ours.headers.get(name)} instead of {theirs.headers.get(name)}"
    for text, other in ((ours.body, "ours"), (theirs.body, "theirs")):
        one_line = path.startswith("/healthz")
        again = json.dumps(json.loads(text), indent=None if one_line else 2, ensure_ascii=False,
                           separators=(",", ":") if one_line else (",", ": "))
        # Numbers are written in other ways; the lines and their beginnings must be the same.
        shape = [re.match(r" *", line).group() for line in text.split("\n")]
        wanted = [re.match(r" *", line).group() for line in again.split("\n")]
        if shape != wanted:
            yield f"{path}: the lines of {other} are not those of an indented object"


def texts(both):
    """Answers that are no objects, word for word."""
    for path in ("/nothing", "/varz/", "/connz?limit=x", "/connz?auth=2", "/connz?cid=-1",
                 "/connz?offset=99999999999999999999", "/connz?state=zz", "/connz?sort=foo",
                 "/connz?sort=stop", "/connz?state=any&sort=reason", "/connz?subs=%22%0a",
                 "/connz?limit=1_0", "/connz?limit=%2b", "/routez?subs=x", "/subsz?subs=x",
                 "/subsz?test=foo.*&subs=1", "/subsz?limit=1e3", "/healthz?details=x",
                 "/healthz?stream=s", "/healthz?account=a&consumer=c",
                 "/healthz?stream=s&details=1"):
        ours, theirs = (server.get(path) for server in both)
        if (ours.status, ours.body) != (theirs.status, theirs.body):
            yield f"{path}: {ours.status} {ours.body!r} instead of {theirs.status} {theirs.body!r}"
        for name in ("content-type", "x-content-type-options", "access-control-allow-origin"):
            if ours.headers.get(name) != theirs.headers.get(name):
                yield f"{path}: {name} {ours.headers.get(name)} instead of {theirs.headers.get(name)}"
    for data in (b"GET\r\n\r\n", b"GET /varz HTTP/1.1\r\n\r\n", b"GET /varz HTTP/2.0\r\nHost: h\r\n\r\n",
                 b"GET /%zz HTTP/1.1\r\nHost: h\r\n\r\n", b"G T / HTTP/1.1\r\nHost: h\r\n\r\n",
                 b"GET / HTTP/1.1\r\nHost: h\r\nHost: i\r\n\r\n",
                 b"GET / HTTP/1.1\r\nHost: h\r\nTransfer-Encoding: gzip\r\n\r\n"):
        ours, theirs = (raw_answer(server, data) for server in both)
        if ours != theirs:
            yield f"{data!r}: {ours!r} instead of {theirs!r}"
