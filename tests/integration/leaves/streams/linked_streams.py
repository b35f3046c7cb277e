"""Servers with a JetStream domain each. The domains are called like the servers: `hub` and `edge`."""
from roaming_client import RoamingClient, Unanswered
from two_accounts import SingleClient


def domain(name, users="", more=""):
    """For the top of a configuration. The password of `link` is that which leaf_nodes.remote() sends."""
    return (f'jetstream {{ store_dir: "{{dir}}/store", domain: {name}, max_mem: 256MB, max_file: 1GB\n{more} }}\n'
            "accounts {\n APP { jetstream: enabled\n"
            f"  users: [{{user: app, password: app}}, {{user: link, password: p}}, {users}] }}\n"
            " SYS { users: [{user: sys, password: sys}, {user: syslink, password: p}] } }\nsystem_account: SYS\n")


def origin(name, stream, **more):
    return {"name": stream, "external": {"api": f"$JS.{name}.API", "deliver": ""}, **more}


def visitor(servers, name):
    """A client of a server or a cluster that uses the JetStream of that domain, once it answers."""
    prefix = f"$JS.{name}.API."
    client = (RoamingClient if isinstance(servers, list) else SingleClient)(servers, prefix=prefix)
    assert client.api("INFO")["domain"] == name
    return client


def is_answered(client, subject):
    """False if the client's own server knows that nobody would."""
    try:
        client.once(subject)
    except Unanswered as why:
        assert "no responders" in str(why)
        return False
    return True
