"""A minimal Debian system in a folder and in namespaces of its own, with or without systemd. Needs root."""
import contextlib
import ctypes
import os
import pathlib
import platform
import shutil
import signal
import subprocess
import tempfile

from harness import wait_for

ADDRESS = "192.0.2.1"  # in private_network(); reserved for documentation by RFC 5737
CLONE_NEWNET = 0x40000000
NOBODY = 65534
ENVIRONMENT = {"PATH": "/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin", "LANG": "C.UTF-8",
               "DEBIAN_FRONTEND": "noninteractive", "container": "martlet-test"}
# The kernel's settings are read-only and there are no real devices, so that systemd cannot change the host.
BOOT = """
mount --bind "$0" "$0"; cd "$0"
mount -t proc proc proc; mount --bind -o ro proc/sys proc/sys
mount -t sysfs -o ro sysfs sys; mount -t cgroup2 cgroup2 sys/fs/cgroup
mount -t tmpfs -o mode=755 tmpfs dev
cp -a /dev/null /dev/zero /dev/full /dev/random /dev/urandom /dev/tty dev
mkdir dev/pts dev/shm; mount -t devpts devpts dev/pts; ln -s pts/ptmx /proc/self/fd dev
ln -s fd/0 dev/stdin; ln -s fd/1 dev/stdout; ln -s fd/2 dev/stderr
pivot_root . mnt; umount -l /mnt; mount --make-rshared /
echo booted
exec setpriv --bounding-set=-sys_time,-sys_module,-sys_rawio,-syslog "$@" >/dev/null
"""


def run(*command, check=True, **options):
    """Returns the finished process, with both outputs in `stdout`."""
    done = subprocess.run([str(word) for word in command], stdin=subprocess.DEVNULL, stdout=subprocess.PIPE,
                          stderr=subprocess.STDOUT, text=True, errors="replace", check=False, **options)
    assert not check or done.returncode == 0, f"{command}: {done.returncode}\n{done.stdout[-3000:]}"
    return done


def bootstrap(folder, other_release=None):
    """Installs this machine's release or another, from the mirror that its apt uses."""
    release = platform.freedesktop_os_release()["VERSION_CODENAME"]
    mirrors = run("apt-get", "indextargets", "--format", "$(REPO_URI)", f"Codename: {release}", "Origin: Debian")
    assert mirrors.stdout, "apt knows no Debian mirror: run apt-get update"
    run("debootstrap", "--variant=minbase", other_release or release, folder, mirrors.stdout.split()[0])


@contextlib.contextmanager
def private_network():
    """Moves this thread, and the processes that it starts, to a network with only loopback and ADDRESS."""
    libc = ctypes.CDLL(None)
    with open("/proc/thread-self/ns/net") as before:
        assert libc.unshare(CLONE_NEWNET) == 0
        try:
            run("sh", "-ec", "ip link add one type veth peer name two; for n in lo one two; do ip link set $n up; done;"
                f"ip address add {ADDRESS}/24 dev one")
            yield
        finally:
            assert libc.setns(before.fileno(), CLONE_NEWNET) == 0


@contextlib.contextmanager
def child_cgroup():
    mount = run("findmnt", "--first-only", "--noheadings", "--types", "cgroup2", "--output", "TARGET").stdout.strip()
    own = pathlib.Path("/proc/self/cgroup").read_text().rsplit("0::", 1)[1].strip()
    group = tempfile.mkdtemp(prefix="martlet-test-", dir=mount + own)
    os.chmod(group, 0o755)
    try:
        yield group
    finally:
        wait_for(lambda: "populated 0" in pathlib.Path(group, "cgroup.events").read_text(), "processes remain")
        for folder, _, _ in os.walk(group, topdown=False):
            os.rmdir(folder)


class DebianRoot:
    """A copy of a bootstrapped folder. Commands run while it is booted, in the network of their caller."""

    def __init__(self, pristine, folder):
        self.folder = folder
        self.init = None
        self.started = []
        run("cp", "-a", "--reflink=auto", pristine, folder)
        self.path("/etc/apt/apt.conf.d/host").write_text(run("apt-config", "dump", "--no-empty", "Acquire::http",
                                                             "Acquire::Check-Date").stdout)
        self.path("/etc/dpkg/dpkg.cfg.d/test").write_text("force-unsafe-io\n")

    def trust_as_the_host_does(self):
        """For mirrors whose certificates come from a local authority."""
        local = "/usr/local/share/ca-certificates"
        shutil.copytree(local, self.path(local), dirs_exist_ok=True)

    def path(self, inside):
        return self.folder / inside.lstrip("/")

    @contextlib.contextmanager
    def booted(self, init=("sleep", "infinity")):
        """All its processes and mounts end with the block."""
        with child_cgroup() as group, subprocess.Popen(
                ["sh", "-ec", 'echo $$ >"$0/cgroup.procs"; exec "$@"', group, "setpriv", "--pdeathsig=KILL",
                 "unshare", "--mount", "--pid", "--ipc", "--uts", "--cgroup", "--kill-child",
                 "sh", "-ec", BOOT, self.folder, *init],
                env=ENVIRONMENT, stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, start_new_session=True) as unshare:
            try:
                assert unshare.stdout.readline() == b"booted\n"
                self.init = int(run("pgrep", "--parent", unshare.pid).stdout)
                yield self
            finally:
                os.kill(self.init or unshare.pid, signal.SIGKILL)
                self.init = None
                while self.started:
                    self.started.pop().wait()

    def _enter(self, user):
        return ["nsenter", f"--target={self.init}", "--mount", "--pid", "--ipc", "--uts", f"--setuid={user}",
                f"--setgid={user}"]

    def run(self, *command, user=0, check=True, seconds=600):
        return run(*self._enter(user), *command, check=check, env=ENVIRONMENT, timeout=seconds)

    def start(self, *command, user=0):
        self.started.append(subprocess.Popen([*self._enter(user), *command], env=ENVIRONMENT, stdin=subprocess.DEVNULL))
        return self.started[-1]

    def install(self, *packages):
        """Takes names, and paths of files on the host."""
        names = []
        for package in packages:
            if isinstance(package, pathlib.Path):
                shutil.copy(package, self.path("/srv"))
                names.append(f"/srv/{package.name}")
            else:
                names.append(package)
        self.run("apt-get", "install", "-y", "--no-install-recommends", *names)
