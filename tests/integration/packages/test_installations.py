"""The results of tools/package and of `meson install`, each in a fresh Debian system. Needs root and a mirror.

To save time, MARTLET_PACKAGES can name the output of an earlier tools/package, and MARTLET_DEBIAN_ROOT an
untouched result of `debootstrap --variant=minbase`.
"""
import itertools
import json
import os
import pathlib
import re
import shutil

import pytest

import server_process
from debian_root import ADDRESS, NOBODY, DebianRoot, bootstrap, private_network, run
from harness import wait_for
from smoke_checks import check_pub_sub, check_stream, connect, fill_stream
from tarball_symbols import check_needs_only_an_old_glibc
from tls_pki import Cert, authority, bundle, pair

ROOT = pathlib.Path(__file__).resolve().parents[3]
CONFIG = "/etc/martlet/martlet.conf"
UNIT = "martlet-server.service"


@pytest.fixture(scope="module", autouse=True)
def prerequisites():
    if os.geteuid() != 0 or not all(map(shutil.which, ["debootstrap", "ip", "lintian"])):
        (pytest.fail if server_process.STRICT else pytest.skip)("needs root, debootstrap, iproute2 and lintian")


@pytest.fixture(scope="module")
def built(tmp_path_factory):
    """Returns the one result of tools/package that matches a pattern."""
    folder = os.environ.get("MARTLET_PACKAGES")
    if not folder:
        folder = tmp_path_factory.mktemp("packages")
        run(ROOT / "tools/package", folder)

    def find(pattern):
        (path,) = pathlib.Path(folder).resolve().glob(pattern)
        return path

    return find


@pytest.fixture(scope="module")
def new_root(tmp_path_factory):
    folder = tmp_path_factory.mktemp("roots")
    pristine = os.environ.get("MARTLET_DEBIAN_ROOT")
    if not pristine:
        pristine = folder / "pristine"
        bootstrap(pristine)
    numbers = itertools.count()
    yield lambda: DebianRoot(pristine, folder / str(next(numbers)))
    shutil.rmtree(folder)


@pytest.fixture
def root(new_root):
    with new_root().booted() as booted:
        yield booted


def check_serves(root, server, companion):
    """Pub/sub, a stream and a cluster of three, without privileges."""
    with private_network():
        root.start(server, "-js", "-sd", "/tmp/store", user=NOBODY)
        check_pub_sub(4222, 4222)
        fill_stream()
        check_stream()
        assert "ORDERS" in root.run(companion, "stream", "ls", user=NOBODY).stdout
        assert root.path("/tmp/store").stat().st_uid == NOBODY
        ports = [4301, 4302, 4303]
        for port in ports:
            # Compose files often give routes credentials that the seed does not ask for.
            seed = [] if port == ports[0] else ["--routes=nats://user:password@127.0.0.1:6301"]
            root.start(server, "-p", str(port), "--cluster_name", "NATS", "--cluster", f"nats://0.0.0.0:{port + 2000}",
                       "--http_port", str(port + 4000), *seed, user=NOBODY)
        for two_ports in itertools.permutations(ports, 2):
            check_pub_sub(*two_ports)


def test_lintian_reports_no_error(built):
    print(run("lintian", "--fail-on", "error", built("martlet_*.deb"), built("libmartlet*[0-9]_*_*.deb"),
              built("libmartlet-dev_*.deb")).stdout)


def test_debian_packages(root, built):
    root.install(built("martlet_*.deb"))
    check_serves(root, "martlet-server", "martlet")
    for program, pattern in itertools.product(["martlet", "martlet-server"], [
            "man/man1/{}.1.gz", "bash-completion/completions/{}.bash", "zsh/vendor-completions/_{}",
            "fish/vendor_completions.d/{}.fish"]):
        assert root.path("/usr/share/" + pattern.format(program)).is_file()
    root.run("runuser", "-u", "martlet", "--", "martlet-server", "-t", "-c", CONFIG)
    assert "Permission denied" in root.run("cat", CONFIG, user=NOBODY, check=False).stdout

    root.install(built("libmartlet*[0-9]_*_*.deb"), built("libmartlet-dev_*.deb"))
    (module,) = root.path("/usr/lib").glob("*/pkgconfig/martlet.pc")
    flags = run("pkg-config", f"--define-variable=prefix={root.path('/usr')}", "--cflags", "--libs", module).stdout
    # A program and the library free each other's strings, so both must use the program's runtime.
    (library,) = root.path("/usr/lib").glob("*/libmartlet.so")
    needed = run("nm", "--dynamic", "--undefined-only", library).stdout
    assert all(f" {name}@" in needed for name in ("_Znwm", "_ZdlPvm", "__cxa_begin_catch", "__gxx_personality_v0"))
    run("/usr/bin/c++", "-std=c++20", ROOT / "tests/embedding/example.cpp", "-o", root.path("/srv/example"),
        *flags.split())
    with private_network():
        assert "MSG greet.you 1 5" in root.run("/srv/example", user=NOBODY).stdout


def test_tarball(root, built):
    shutil.copy(built("*.tar.gz"), root.path("/srv/martlet.tar.gz"))
    root.run("sh", "-ec", "cd /tmp; tar xf /srv/martlet.tar.gz; mv martlet-* 'any place';"
             "ln -s 'any place/bin/martlet-server' nats-server", user=NOBODY)
    check_needs_only_an_old_glibc(root.path("/tmp/any place"), "ELF64")
    run("rm", *root.path("/usr/lib").glob("*/libstdc++*"))
    check_serves(root, "/tmp/nats-server", "/tmp/any place/bin/martlet")
    root.path("/srv/s3.conf").write_text('jetstream { offload { url: "s3://b", endpoint: "http://127.0.0.1:1" } }')
    tried = root.run("/tmp/any place/bin/martlet", "doctor", "-c", "/srv/s3.conf", "--only", "offload", check=False)
    assert "cannot read credentials" in tried.stdout  # which comes after libcurl is loaded


def test_tarball_finds_the_authorities_of_other_distributions(root, built, server):
    run("tar", "xf", built("*.tar.gz"), "-C", root.path("/opt"), "--strip-components=1")
    issuer = authority()
    secure = server(config=f"tls {{ {pair(Cert(issuer))} }}")
    rtt = ["/opt/bin/martlet", "-s", f"tls://127.0.0.1:{secure.port}", "rtt"]
    assert "certificate" in root.run(*rtt, check=False).stdout
    run("install", "-D", bundle(issuer), root.path("/etc/pki/ca-trust/extracted/pem/tls-ca-bundle.pem"))
    root.run(*rtt)


def test_meson_install_outlives_its_clone(root, built, tmp_path):
    clone = tmp_path / "clone"
    run("git", "clone", "--depth=1", ROOT.as_uri(), clone)
    (runtime,) = root.path("/usr/lib").glob("*/libstdc++.so.6")
    run("bash", "-ec", ". tools/lib.sh; meson setup build -Dtests=false -Dbenchmarks=false "
        f"-Dsystem_libstdcxx={runtime}; ninja -C build", cwd=clone)
    config = root.path("/usr/local" + CONFIG)
    run("meson", "install", "-C", clone / "build", "--destdir", root.folder)
    assert "store_dir" in config.read_text()
    config.write_text("# edited\n")
    run("meson", "install", "-C", clone / "build", "--destdir", root.folder)
    assert config.read_text() == "# edited\n"
    shutil.rmtree(clone)
    root.run("apt-get", "satisfy", "-y", run("dpkg-deb", "--field", built("martlet_*.deb"), "Depends").stdout.strip())
    check_serves(root, "/usr/local/bin/martlet-server", "/usr/local/bin/martlet")


def perform_containerfile(root, context):
    """Runs COPY and RUN with `root` as the base image, and returns the other instructions."""
    settings = {}
    text = (context / "Containerfile").read_text().replace("\\\n", "")
    for instruction, argument in re.findall(r"^(\w+) (.*)", text, re.MULTILINE):
        if instruction == "RUN":
            root.run("sh", "-c", argument)
        elif instruction == "COPY":
            source, target = argument.split()
            root.path(target).parent.mkdir(parents=True, exist_ok=True)
            shutil.copy(context / source, root.path(target))
        else:
            settings[instruction] = argument
    assert set(settings) == {"ARG", "FROM", "EXPOSE", "ENTRYPOINT", "CMD"}, "this test has to learn an instruction"
    return settings


def test_container_steps(root, built):
    settings = perform_containerfile(root, built("image"))
    root.path("/etc/hosts").write_text("127.0.0.1 localhost\n")  # as a container engine does
    (entry_point,) = json.loads(settings["ENTRYPOINT"])
    check_serves(root, entry_point, "martlet")
    root.run("/nats-server", "-t", "--config", "nats-server.conf")
    with private_network():
        root.start(entry_point, *json.loads(settings["CMD"]), user=NOBODY)
        check_pub_sub(4222, 4222)
        root.run("wget", "-q", "--spider", "http://127.0.0.1:8222/healthz")
        root.run("nc", "-z", "localhost", "4222")

    # The arguments, probes and preStop hook of the Helm chart.
    root.run("mkdir", "/etc/nats-config", "/var/run/nats")
    root.path("/etc/nats-config/nats.conf").write_text(
        '{"http_port": 8222, "jetstream": {"max_file_store": 1Gi, "max_memory_store": 0, "store_dir": "/data"},\n'
        '"lame_duck_duration": "30s", "lame_duck_grace_period": "1s", "pid_file": "/var/run/nats/nats.pid",\n'
        '"port": 4222, "server_name": $SERVER_NAME\n}\n')
    with private_network():
        pod = root.start("env", "SERVER_NAME=nats-0", entry_point, "--config", "/etc/nats-config/nats.conf")
        fill_stream()
        for query in ("", "?js-server-only=true", "?js-enabled-only=true"):
            root.run("wget", "-qO-", "http://127.0.0.1:8222/healthz" + query)
        with connect() as client:
            assert client.info["server_name"] == "nats-0"
            root.run("nats-server", "-sl=ldm=/var/run/nats/nats.pid")
            client.until(b'"ldm":true')
        assert pod.wait(60) == 0


class TestUnderSystemd:
    @pytest.fixture(scope="class")
    def system(self, new_root, built):
        root = new_root()
        with root.booted():
            root.install("systemd", built("martlet_*.deb"))
        with private_network(), root.booted(["/lib/systemd/systemd"]):
            # The package has enabled the service.
            wait_for(lambda: root.run("systemctl", "is-active", UNIT, check=False).returncode == 0,
                     lambda: root.run("journalctl", "-n", "40", check=False).stdout)
            yield root

    @staticmethod
    def restart(system, config, drop_in=""):
        system.path(CONFIG).write_text(config + "\n")
        folder = system.path(f"/etc/systemd/system/{UNIT}.d")
        folder.mkdir(exist_ok=True)
        (folder / "test.conf").write_text(f"[Unit]\nStartLimitIntervalSec=0\n[Service]\n{drop_in}\n")
        system.run("systemctl", "daemon-reload")
        system.run("sh", "-c", f"systemctl restart {UNIT} || ! journalctl -n 30 -u {UNIT}")

    @staticmethod
    def show(system, name):
        return system.run("systemctl", "show", "--value", "-p", name, UNIT).stdout.strip()

    def test_reload_reports_its_result(self, system):
        self.restart(system, "")
        for config, accepted in (("max_payload: 777", True), ("port: 5222", False), ("max_payload: 777", True)):
            system.path(CONFIG).write_text(config + "\n")
            assert (system.run("systemctl", "reload", UNIT, check=False).returncode == 0) == accepted
            with connect() as client:
                assert client.info["max_payload"] == 777
        wait_for(lambda: "reload failed: " in system.run("journalctl").stdout, "no reason in the journal")

    def test_lame_duck_outlasts_the_timeouts_of_the_unit(self, system):
        self.restart(system, 'lame_duck_grace_period: "7s"', "TimeoutStopSec=3\nWatchdogSec=4")
        with connect() as client:
            stop = system.start("systemctl", "stop", UNIT)
            client.until(b'"ldm":true')
            client.ping()
            assert stop.wait(60) == 0
        assert self.show(system, "Result") == "success"
        wait_for(lambda: "Closing existing clients" in system.run("journalctl").stdout, "no grace period")

    def test_addresses_are_advertised(self, system):
        self.restart(system, "cluster { name: c, port: 6222 }")
        system.start("martlet-server", "-p", "4301", "--cluster_name", "c", "--cluster", "nats://127.0.0.1:6301",
                     "--routes", "nats://127.0.0.1:6222", user=NOBODY)

        def urls_of_peer():
            with connect(4301) as client:
                return client.info.get("connect_urls", [])

        wait_for(lambda: f"{ADDRESS}:4222" in urls_of_peer(), urls_of_peer)

    @pytest.mark.parametrize("store", ["", 'store_dir: "relative"', 'store_dir: "/tmp/a"', 'store_dir: "/var/tmp/a"'])
    def test_streams_survive_a_restart_and_a_crash(self, system, store):
        self.restart(system, f"jetstream {{ {store} }}")
        fill_stream()
        system.run("systemctl", "restart", UNIT)
        check_stream()
        system.run("systemctl", "kill", "--kill-who=main", "--signal=KILL", UNIT)
        wait_for(lambda: self.show(system, "NRestarts") == "1", "no restart")
        check_stream()

    @pytest.mark.parametrize("io_backend", ["io_uring", "epoll"])
    def test_sandbox_allows_what_the_server_uses(self, system, io_backend):
        cpu = min(os.sched_getaffinity(0))
        # Without the error number, a forbidden system call kills the server.
        self.restart(system, f'io_backend: {io_backend}, shard_cpus: "{cpu}", tuning_required: true, jetstream: true\n'
                     f'log_file: "/var/log/martlet/{io_backend}", pid_file: "/run/martlet/pid"',
                     "SystemCallErrorNumber=")
        fill_stream(name=io_backend)
        assert system.run("cat", "/run/martlet/pid").stdout.strip() == self.show(system, "MainPID")
        wait_for(lambda: "Server is ready" in system.path(f"/var/log/martlet/{io_backend}").read_text(), "no log")
        system.run("martlet-server", "-sl", "upgrade=/run/martlet/pid")
        check_stream(name=io_backend)

    def test_drop_ins_of_the_manual(self, system):
        system.run("install", "-d", "-o", "martlet", "/srv/streams")
        self.restart(system, 'port: 443, syslog: true, jetstream { store_dir: "/srv/streams" }',
                     "ReadWritePaths=/srv/streams\nCapabilityBoundingSet=CAP_NET_BIND_SERVICE\n"
                     "AmbientCapabilities=CAP_NET_BIND_SERVICE")
        fill_stream(443)
        system.run("systemctl", "reload", UNIT)

    def test_streams_of_the_reference_move_to_the_service(self, system):
        reference = server_process.reference_server()
        if not reference:
            (pytest.fail if server_process.STRICT else pytest.skip)("no nats-server (tools/install-interop)")
        self.restart(system, (ROOT / "tools/packaging/martlet.conf").read_text())
        system.run("systemctl", "stop", UNIT)
        system.run("rm", "-r", "/var/lib/martlet/nats")
        system.run("systemctl", "start", UNIT)
        shutil.copy(reference, system.path("/srv/nats-server"))
        system.run("install", "-d", "-o", str(NOBODY), "/var/lib/nats")
        old = system.start("/srv/nats-server", "-p", "4302", "-js", "-sd", "/var/lib/nats", "-P", "/var/lib/nats/pid",
                           user=NOBODY)
        fill_stream(4302, "MOVED")
        system.run("/srv/nats-server", "-sl", "quit=/var/lib/nats/pid")
        old.wait(60)
        tutorial = (ROOT / "docs/tutorials/replace-nats-server.md").read_text()
        system.run("sh", "-ec", tutorial.split("## With the Debian package")[1].split("```")[1])
        check_stream(name="MOVED")

    def test_upgrade_and_removal_keep_data_and_configuration(self, system, built, tmp_path):
        edited = (ROOT / "tools/packaging/martlet.conf").read_text() + "server_name: edited"
        self.restart(system, edited)
        fill_stream(name="KEPT")
        before = self.show(system, "MainPID")

        run("dpkg-deb", "--raw-extract", built("martlet_*.deb"), tmp_path / "next")
        run("sed", "-i", "s/^Version: .*/&+1/", tmp_path / "next/DEBIAN/control")
        run("dpkg-deb", "-Znone", "--build", tmp_path / "next", system.path("/srv/next.deb"))
        with connect() as client:
            assert "clients: 1 stay, 0 reconnect" in system.run("dpkg", "--install", "/srv/next.deb").stdout
            client.ping()
        assert self.show(system, "MainPID") == before
        system.run("test", f"/proc/{before}/exe", "-ef", "/usr/bin/martlet-server")
        check_stream(name="KEPT")

        # A new name needs a restart.
        system.path(CONFIG).write_text(edited + "\nserver_name: other\n")
        system.run("dpkg", "--install", "/srv/next.deb")
        assert self.show(system, "MainPID") != before
        check_stream(name="KEPT")
        system.path(CONFIG).write_text(edited + "\n")

        system.run("dpkg", "--remove", "martlet")
        assert self.show(system, "MainPID") == "0"
        system.run("dpkg", "--install", "/srv/next.deb")
        check_stream(name="KEPT")
        assert system.path(CONFIG).read_text() == edited + "\n"
        assert system.run("stat", "-c", "%G %a", CONFIG).stdout == "martlet 640\n"

        system.run("dpkg", "--purge", "martlet")
        assert not system.path(CONFIG).exists()
        system.run("dpkg", "--install", "/srv/next.deb")
        check_stream(name="KEPT")
