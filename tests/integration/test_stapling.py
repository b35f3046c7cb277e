"""OCSP stapling, with OpenSSL's own responder and client."""
import os
import re
import shutil
import subprocess
import time

import pytest

from harness import PATIENCE_SECONDS, wait_for

pytestmark = pytest.mark.skipif(not shutil.which("openssl"), reason="no openssl command")


def openssl(folder, *arguments, **more):
    return subprocess.run(["openssl", *arguments], cwd=folder, check=True, capture_output=True, text=True, **more).stdout


@pytest.fixture
def authority(tmp_path):
    """A folder with an authority, a certificate of it for the server, and the authority's index."""
    openssl(tmp_path, "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes", "-days", "2",
            "-subj", "/CN=authority", "-keyout", "ca.key", "-out", "ca.pem")
    openssl(tmp_path, "req", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes", "-subj", "/CN=server",
            "-keyout", "server.key", "-out", "server.csr")
    openssl(tmp_path, "x509", "-req", "-in", "server.csr", "-CA", "ca.pem", "-CAkey", "ca.key", "-days", "2",
            "-set_serial", "4096", "-out", "server.pem")
    return tmp_path


class Responder:
    """Says of the certificate with serial number 0x1000 what `index` says."""

    def __init__(self, folder, revoked):
        line = "R\t300101000000Z\t250101000000Z" if revoked else "V\t300101000000Z\t"
        with open(folder / "index", "w", encoding="ascii") as index:
            index.write(line + "\t1000\tunknown\t/CN=server\n")
        # It serves one connection after the other, so nobody may knock without a question.
        self.process = subprocess.Popen(
            ["openssl", "ocsp", "-index", "index", "-port", "0", "-rsigner", "ca.pem", "-rkey", "ca.key", "-CA", "ca.pem",
             "-ndays", "1"], cwd=folder, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True)
        self.port = int(re.search(r":(\d+) PID", self.process.stdout.readline()).group(1))

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.process.kill()
        self.process.communicate()


def configuration(folder, port, mode="always"):
    return (f'tls {{ cert_file: "{folder}/server.pem", key_file: "{folder}/server.key", ca_file: "{folder}/ca.pem", '
            f'handshake_first: true }}\nocsp {{ mode: {mode}, url: "http://127.0.0.1:{port}" }}\n')


def test_clients_are_shown_the_answer(server, authority):
    with Responder(authority, revoked=False) as responder:
        one = server(config=configuration(authority, responder.port))
    wait_for(lambda: "OCSP Stapling enabled for Client connections" in one.log(), one.log)
    wait_for(lambda: "Found OCSP status for Client certificate at" in one.log(), one.log)
    shown = openssl(authority, "s_client", "-connect", f"127.0.0.1:{one.port}", "-status", "-CAfile", "ca.pem",
                    stdin=subprocess.DEVNULL)
    assert "OCSP Response Status: successful" in shown and "Cert Status: good" in shown


def test_the_binary_after_an_upgrade_fetches_the_answer_anew(server, authority):
    with Responder(authority, revoked=False) as responder:
        one = server(config=configuration(authority, responder.port))
        assert one.upgrade().returncode == 0
        shown = openssl(authority, "s_client", "-connect", f"127.0.0.1:{one.port}", "-status", "-CAfile", "ca.pem",
                        stdin=subprocess.DEVNULL)
    assert "Cert Status: good" in shown


def start_and_fail(server_command, folder, text):
    path = folder / "server.conf"
    path.write_text("port: -1\n" + text)
    return subprocess.run([*server_command, "-c", str(path)], capture_output=True, text=True, timeout=PATIENCE_SECONDS,
                          check=False)


def test_a_revoked_certificate_serves_nobody(server_command, authority):
    with Responder(authority, revoked=True) as responder:
        done = start_and_fail(server_command, authority, configuration(authority, responder.port))
    assert done.returncode == 1
    assert f"found existing OCSP status for certificate at '{authority}/server.pem': revoked" in done.stderr


def test_without_an_answer_it_does_not_start(server_command, authority):
    began = time.monotonic()
    done = start_and_fail(server_command, authority, configuration(authority, 1))
    assert done.returncode == 1 and time.monotonic() - began < PATIENCE_SECONDS
    assert f"bad OCSP status update for certificate at '{authority}/server.pem': exhausted ocsp servers" in done.stderr


def test_only_who_demands_it_is_asked_about(server, authority):
    one = server(config=configuration(authority, 1, mode="auto"))  # nobody answers there
    assert "OCSP" not in one.log() and os.path.exists(authority / "server.pem")
