"""What a server holds survives an upgrade, whatever has happened to its files and the clock."""
import json
import os
import socket
import ssl
import time

import pytest

import realm as resolved
import tls_pki
from account_user import User
from harness import PATIENCE_SECONDS, Client, free_port, wait_for
from pauses import paused
from upgrades import real_program, refusal, script, upgrade


def renew(folder):
    certificate = tls_pki.Cert()
    (folder / "cert").write_bytes(certificate.pem)
    (folder / "key").write_bytes(certificate.key_pem())
    return ssl.PEM_cert_to_DER_cert(certificate.pem.decode())


def presented(server):
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
    context.check_hostname, context.verify_mode = False, ssl.CERT_NONE
    with Client(server.port, greet=False) as client:
        client.read_info()
        with context.wrap_socket(client.sock) as secure:
            return secure.getpeercert(binary_form=True)


@pytest.mark.parametrize("change", ["half renewed", "removed", "a pipe"])
def test_all_ports_keep_the_certificates_of_the_last_reload(server, tmp_path, change):
    renew(tmp_path)
    tls = f'tls {{cert_file: "{tmp_path}/cert", key_file: "{tmp_path}/key", ca_file: "{tmp_path}/cert", timeout: 30}}'
    config = f"""{tls}, allow_non_tls: true, websocket {{listen: "127.0.0.1:-1", {tls}}}
                 cluster {{name: C, listen: "127.0.0.1:-1", {tls}}}
                 leafnodes {{listen: "127.0.0.1:-1", {tls}
                             remotes: [{{url: "tls://127.0.0.1:{free_port()}", {tls}}}]}}"""
    one = server(config=config, own_binary=True)
    running = renew(tmp_path)
    one.reload(config)
    client = User(one)
    for _ in range(2):  # the second binary passes on what it never read itself
        with paused(one):
            (tmp_path / "cert").unlink()
            if change == "half renewed":
                (tmp_path / "cert").write_bytes(tls_pki.Cert().pem)
            elif change == "a pipe":
                os.mkfifo(tmp_path / "cert")
        assert presented(one) == running
        (tmp_path / "cert").unlink(missing_ok=True)
        renewed = renew(tmp_path)
    upgrade(one)
    assert presented(one) == renewed
    client.flush()


def test_certificates_from_flags_are_renewed_if_they_are_usable(server, tmp_path):
    renew(tmp_path)
    one = server("--tls", "--tlscert", tmp_path / "cert", "--tlskey", tmp_path / "key")
    renewed = renew(tmp_path)
    upgrade(one)
    assert presented(one) == renewed
    (tmp_path / "key").unlink()
    upgrade(one)
    assert presented(one) == renewed


def test_the_store_stays_the_one_that_is_locked(server, tmp_path):
    one = server("-js", "-sd", tmp_path / "store", own_binary=True)
    client = User(one).subscribe("inbox")
    client.publish("$JS.API.STREAM.CREATE.S", b'{"name":"S"}', "inbox")
    client.next()
    with paused(one):
        (tmp_path / "store").rename(tmp_path / "moved")
    client.publish("S", reply="inbox")
    assert json.loads(client.next().body) == {"stream": "S", "seq": 1}


def test_an_operator_that_has_expired_is_no_obstacle(server):
    realm = resolved.Realm()
    one = server(config=realm.directory(), own_binary=True)

    def expires_soon():
        end = int(time.time()) + 2
        realm.trust([realm.signing_key], exp=end)
        one.configure(realm.directory())
        return one.upgrade("reload_wait").returncode == 0 and end
    end = wait_for(expires_soon, one.log)
    with paused(one):
        wait_for(lambda: time.time() > end + 1, "the expiry")
    assert "still the previous one" not in upgrade(one)


def test_accounts_stay_without_the_directory_of_the_resolver(server):
    realm = resolved.Realm()
    account = realm.account()
    one = server(config=realm.directory(preload=[account]), own_binary=True)
    with paused(one):
        os.rename(f"{one.dir}/jwt", f"{one.dir}/away")
        os.symlink("not mounted", f"{one.dir}/jwt")
    assert resolved.admits(one, account)


def test_a_member_still_asks_its_peers_for_an_account(server):
    realm, ports = resolved.Realm(), [free_port(), free_port()]

    def config(member, *preload):
        routes = f"routes: [nats://127.0.0.1:{ports[0]}]" * member
        cluster = f"cluster {{name: C, listen: 127.0.0.1:{ports[member]}, {routes}}}"
        return realm.directory("full", 'timeout: "30s"', preload, cluster + ", authorization {timeout: 30}")
    one, peer = (server("-m", "-1", config=config(member)) for member in (0, 1))
    # After their first PINGs the routes are quiet.
    wait_for(lambda: [bool(route.get("rtt")) for route in one.json("/routez")["routes"]] == [True] * 4, "the routes")
    upgrade(one)
    account = realm.account()
    peer.reload(config(1, account))
    resolved.await_file(peer, account)
    assert resolved.admits(one, account)


def test_the_watchdog_waits_for_a_rollback(server, server_command):
    with socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM) as manager:
        name = f"martlet-test-{os.getpid()}"
        manager.bind("\0" + name)
        manager.settimeout(PATIENCE_SECONDS)
        one = server(own_binary=True, env={"NOTIFY_SOCKET": "@" + name, "WATCHDOG_USEC": str(10**9)})
        one.install(script(f'echo exit >>{one.binary}; exec {real_program(server_command)} "$@"', "exit 1"))
        assert "the previous binary serves again" in refusal(one)
        assert b"EXTEND_TIMEOUT_USEC=180000000" in list(iter(lambda: manager.recv(4096), b"WATCHDOG=1"))
