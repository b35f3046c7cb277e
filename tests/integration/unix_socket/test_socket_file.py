"""The file of the Unix socket: its mode, what it replaces, and when it goes."""
import os
import signal
import socket
import stat
import subprocess

import pytest

from harness import PATIENCE_SECONDS, Client, free_port, wait_for


def serving_pid(path):
    with Client(path) as client:
        return int.from_bytes(client.sock.getsockopt(socket.SOL_SOCKET, socket.SO_PEERCRED, 4), "little")


def identity(path):
    facts = path.lstat()
    return facts.st_ino, facts.st_mode, facts.st_ctime_ns


@pytest.mark.parametrize("umask", ["000", "077"])
@pytest.mark.parametrize("value, mode", [('"%s"', 0o600), ('{path: "%s", mode: "0660"}', 0o660)])
def test_mode_whatever_the_umask(server, server_command, path, umask, value, mode):
    one = server(command=["sh", "-c", f'umask {umask}; exec "$@"', "sh", *server_command],
                 config="unix_socket: " + value % path)
    assert path.lstat().st_mode == stat.S_IFSOCK | mode
    assert f"Listening for local clients on {path} (mode {mode:04o})" in one.log()
    assert os.listdir(path.parent) == [path.name]


@pytest.mark.skipif(os.geteuid() != 0, reason="needs root to connect as other users")
def test_mode_decides_who_connects(local, path):
    one = local(config='unix_socket {mode: "0660"}')
    path.parent.chmod(0o755)

    def connects(group):
        child = os.fork()
        if child == 0:
            try:
                os.setgroups([])
                os.setgid(group)
                os.setuid(4321)
                Client(path)
                os._exit(0)
            finally:
                os._exit(1)
        return os.waitpid(child, 0)[1] == 0

    assert not connects(4321)
    assert connects(path.stat().st_gid)
    [closed] = wait_for(lambda: one.json("/connz?state=closed")["connections"], "the closed connection")
    assert closed["peer_uid"] == 4321


def test_restart_and_kill(local, path):
    one = local()
    assert one.end() == 0
    assert not os.listdir(path.parent)
    for _ in range(5):
        one.start()
        with Client(path):
            assert serving_pid(path) == one.pid
            one.kill()
        assert path.is_socket()


def test_live_socket_stays(local, path):
    first = local()
    before = identity(path)
    with pytest.raises(RuntimeError, match=f"(?s)ended with 1.*listen unix {path}: another process is using"):
        local()
    assert identity(path) == before
    assert first.json("/varz")["total_connections"] == 0
    assert serving_pid(path) == first.pid


def test_socket_of_a_server_that_waits_for_its_routes_stays(local, path):
    local(wait=False, config='cluster {name: c, listen: 127.0.0.1:-1, accept_after_mesh: "5m"\n'
                             f'routes: ["nats://127.0.0.1:{free_port()}"]}}')
    wait_for(lambda: os.listdir(path.parent) == [path.name], "the socket")
    with pytest.raises(ConnectionRefusedError):
        Client(path)
    with pytest.raises(RuntimeError, match="another process is using"):
        local()


@pytest.mark.parametrize("kind", ["regular file", "directory", "symbolic link", "special file"])
def test_other_file_stays(server, path, kind):
    stale = path.with_name("stale")
    with socket.socket(socket.AF_UNIX) as sock:
        sock.bind(str(stale))
    {"regular file": path.touch, "directory": path.mkdir, "symbolic link": lambda: path.symlink_to(stale),
     "special file": lambda: os.mkfifo(path)}[kind]()
    before = identity(path), identity(stale)
    with pytest.raises(RuntimeError, match=f"(?s)ended with 1.*{path}: a {kind} is in the way"):
        server("--unix_socket", path)
    assert (identity(path), identity(stale)) == before
    assert len(os.listdir(path.parent)) == 2


def test_missing_directory(server, path):
    with pytest.raises(RuntimeError, match="(?s)ended with 1.*no such file or directory"):
        server("--unix_socket", path / "below")


def test_one_of_several_servers_gets_a_stale_socket(local, path):
    local().kill()
    rivals = [local(wait=False) for _ in range(4)]
    wait_for(lambda: sum(one.alive() for one in rivals) <= 1, "all but one end")
    [winner] = [one for one in rivals if one.alive()]
    winner.wait_ready()
    assert serving_pid(path) == winner.pid


def test_successors_socket_survives_the_shutdown(local, path):
    first = local()
    path.unlink()
    second = local()
    assert first.end() == 0
    assert serving_pid(path) == second.pid


def test_failed_start_leaves_no_file(local, path):
    with socket.create_server(("127.0.0.1", 0)) as taken, pytest.raises(RuntimeError, match="router port"):
        local("--cluster", f"nats://127.0.0.1:{taken.getsockname()[1]}")
    assert not os.listdir(path.parent)


def test_lame_duck_mode_makes_room_for_a_successor(local, path):
    first = local(config='lame_duck_grace_period: "2m", lame_duck_duration: "3m"')
    with Client(path) as client:
        first.signal(signal.SIGUSR2)
        client.until(b'"ldm":true')
        wait_for(lambda: not path.exists(), "the file goes")
        second = local()
        client.ping()
        first.signal(signal.SIGINT)
        assert first.wait() == 0
    assert serving_pid(path) == second.pid


def test_longest_path(server, server_command, path):
    longest = path.with_name("s" * (106 - len(str(path.parent))))
    one = server("--unix_socket", longest)
    assert serving_pid(longest) == one.pid
    with pytest.raises(RuntimeError, match="has 108 bytes"):
        server("--unix_socket", f"{longest}s")
    for name, status in ((longest, 0), (f"{longest}s", 1)):
        one.configure(f'unix_socket: "{name}"')
        checked = subprocess.run([*server_command, "-t", "-c", one.config_path], check=False, capture_output=True,
                                 text=True, timeout=PATIENCE_SECONDS)
        assert (checked.returncode, "has 108 bytes" in checked.stderr) == (status, bool(status)), checked.stderr


def test_reload_keeps_the_socket(monitored, path):
    one = monitored(config=f'unix_socket: "{path}"')
    before = identity(path)
    with Client(path) as client:
        for changed in ("", f'unix_socket: "{path}2"', f'unix_socket {{path: "{path}", mode: "0666"}}'):
            one.reload("debug: false\n" + changed)
        assert one.log().count("config reload not supported for UnixSocket") == 3
        one.reload(f'unix_socket {{path: "{path}", mode: "600"}}\nmax_payload: 100')
        client.until(b'"max_payload":100,')
    assert identity(path) == before
    assert serving_pid(path) == one.pid
