"""A server with MinIO as its bucket, and the requests to an endpoint that misbehaves."""
import contextlib
import http.server
import re
import shutil
import subprocess
import threading

import pytest

import offloaded as o
import server_process
import tls_pki
from harness import wait_for
from minio_server import KEY, SECRET, minio_program, running_minio, signed_curl

DIRECT = {"no_proxy": "*", "AWS_PROFILE": "", "AWS_REGION": "us-east-1", "AWS_SESSION_TOKEN": ""}
WITH_KEYS = DIRECT | {"AWS_ACCESS_KEY_ID": KEY, "AWS_SECRET_ACCESS_KEY": SECRET}


@pytest.fixture(scope="module")
def minio(tmp_path_factory):
    if not minio_program():
        (pytest.fail if server_process.STRICT else pytest.skip)("MinIO is missing; run tools/install-minio")
    folder = tmp_path_factory.mktemp("minio")
    subprocess.run(["openssl", "req", "-x509", "-newkey", "rsa:2048", "-nodes", "-subj", "/CN=minio", "-addext",
                    "subjectAltName=IP:127.0.0.1", "-keyout", "private.key", "-out", "public.crt"],
                   cwd=folder, check=True, capture_output=True)
    with running_minio(folder) as url:
        yield url, f'ca_file: "{folder}/public.crt"'


def s3_config(endpoint, more="", url="s3://streams/a.b/c_d"):
    return o.config_with(f'offload {{ url: "{url}", endpoint: "{endpoint}"\n{more} }}')


def test_a_stream_goes_to_s3_and_its_deletion_reads_all_pages(server, minio):
    own = server(config=s3_config(*minio), env=WITH_KEYS)
    app = o.SingleClient(own)
    sent = o.offloaded_stream(app, 200)
    assert o.replay(app, 200) == sent
    folder = o.status(app)["folder"]
    assert signed_curl("-X", "PUT", "-d", "", f"{minio[0]}/streams/a.b/c_d/{folder}/a[1-1000]").returncode == 0
    query = f"{minio[0]}/streams?list-type=2&prefix=a.b%2Fc_d%2F{folder}%2F"
    assert "<Key>" in signed_curl(query + "data").stdout
    app.change("STREAM.DELETE.S")
    wait_for(lambda: "<KeyCount>0<" in signed_curl(query + "data").stdout, "the objects on the second page go")
    wait_for(lambda: "<KeyCount>0<" in signed_curl(query + "manifest").stdout, "the manifest goes")
    assert "<KeyCount>1000<" in signed_curl(query).stdout


def test_a_folder_in_s3_is_listed_and_attached(server, martlet, minio, monkeypatch):
    config = s3_config(*minio, "s3://streams/lost").replace("offload {", "key: k, offload {")
    lost = server(config=config, env=WITH_KEYS)
    app = o.SingleClient(lost)
    sent = o.offloaded_stream(app)
    status = o.status(app)
    assert "cleanup_error" not in status
    lost.kill()
    new = server(config=config, env=WITH_KEYS)
    for name, value in WITH_KEYS.items():
        monkeypatch.setenv(name, value)
    assert o.offload(martlet, new, "list").stdout.startswith(status["folder"])
    assert o.offload(martlet, new, "attach", status["folder"]).returncode == 0
    assert o.SingleClient(new).messages("S") == sent


def test_a_wrong_key_is_replaced_by_a_session_without_a_reload(server, minio, tmp_path):
    file = tmp_path / "credentials"
    file.write_text(f"[default]\naws_access_key_id={KEY}\naws_secret_access_key=wrong-secret\n")
    own = server("-DV", config=s3_config(minio[0], f'{minio[1]}, credentials_file: "{file}"'), env=DIRECT)
    app = o.SingleClient(own)
    sent = o.create_and_fill(app, 10)
    o.wait_for_error(app, "the bucket cannot be used")
    o.wait_for_details(own, "403 SignatureDoesNotMatch")
    session = signed_curl("-d", "Action=AssumeRole&Version=2011-06-15", minio[0] + "/", service="sts").stdout
    key, secret, token = (re.search(f"<{name}>(.*?)<", session)[1]
                          for name in ["AccessKeyId", "SecretAccessKey", "SessionToken"])
    file.write_text(f"[default]\naws_access_key_id={key}\naws_secret_access_key={secret}\naws_session_token={token}")
    o.wait_until_offloaded(app)
    assert app.messages("S") == sent
    shown = own.log() + str([own.json(page) for page in ["/varz", "/jsz", "/diagz"]])
    assert not [one for one in ["wrong-secret", secret, token] if one in shown]


def doctor(martlet, tmp_path, config):
    (tmp_path / "a.conf").write_text(config)
    return subprocess.run([*martlet, "doctor", "-c", tmp_path / "a.conf", "--only", "offload", "--all"],
                          env=WITH_KEYS, capture_output=True, text=True, check=False).stdout


def test_doctor_names_what_is_wrong(martlet, minio, tmp_path):
    url, authority = minio
    assert "answers four requests" in doctor(martlet, tmp_path, s3_config(url, authority))
    assert "NoSuchBucket" in doctor(martlet, tmp_path, s3_config(url, authority, "s3://other"))
    for config in [s3_config(url), s3_config(url.replace("127.0.0.1", "localhost"), authority)]:
        assert "certificate cannot be verified" in doctor(martlet, tmp_path, config)


def test_uploads_with_a_kms_key_are_signed_right(martlet, minio, tmp_path):
    url, authority = minio
    config = s3_config(url, authority + ', server_side_encryption: "aws:kms", kms_key_id: k1')
    assert "answers four requests" in doctor(martlet, tmp_path, config)


def test_ca_file_replaces_the_authorities_of_the_system(martlet, minio, tmp_path):
    if subprocess.run(["unshare", "-rm", "true"], check=False).returncode:
        (pytest.fail if server_process.STRICT else pytest.skip)("needs a mount namespace")
    url, setting = minio
    certs = tmp_path / "certs"
    certs.mkdir()
    shutil.copy(setting.split('"')[1], certs / "ca-certificates.crt")
    subprocess.run(["openssl", "rehash", certs], check=True)
    trusting = ["unshare", "-rm", "sh", "-ec", 'mount --bind "$0" /etc/ssl/certs; exec "$@"', certs, *martlet]
    assert "answers four requests" in doctor(trusting, tmp_path, s3_config(url))
    other = tls_pki.trusting(tls_pki.authority())
    assert "certificate cannot be verified" in doctor(trusting, tmp_path, s3_config(url, other))


@contextlib.contextmanager
def scripted_endpoint(responses):
    """A body of None stands for that of the last upload."""
    class Handler(http.server.BaseHTTPRequestHandler):
        protocol_version = "HTTP/1.1"

        def respond(self):
            if self.command == "PUT":
                self.server.uploaded = self.rfile.read(int(self.headers["Content-Length"]))
            status, body = responses.pop(0)
            body = self.server.uploaded if body is None else body
            self.send_response(status)
            self.send_header("Content-Length", len(body))
            self.end_headers()
            self.wfile.write(body)
        do_PUT = do_GET = do_DELETE = respond

    with http.server.ThreadingHTTPServer(("127.0.0.1", 0), Handler) as endpoint:
        threading.Thread(target=endpoint.serve_forever, args=(0.01,), daemon=True).start()
        yield f"http://127.0.0.1:{endpoint.server_port}"
        endpoint.shutdown()


@pytest.mark.parametrize(("responses", "text"), [
    ([(503, b"<Code>SlowDown</Code>")] * 4, "503 SlowDown"),
    ([(500, b""), (200, b""), (206, None), (200, b"<html>"), (204, b"")], "malformed"),
    ([(200, b""), (206, b"x" * 32), (204, b"")], "differs from what was uploaded"),
    ([(301, b"<Code>PermanentRedirect</Code>")] * 2, "check region"),
])
def test_only_transient_failures_are_repeated(martlet, tmp_path, responses, text):
    with scripted_endpoint(responses) as url:
        assert text in doctor(martlet, tmp_path, s3_config(url))
    assert not responses
