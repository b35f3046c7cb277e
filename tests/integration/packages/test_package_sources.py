"""The companion's man page and completions, the lists of build dependencies, and tools/run without apt."""
import os
import pathlib
import re
import shutil
import subprocess
import sys

import pytest

ROOT = pathlib.Path(__file__).resolve().parents[3]
COMPLETIONS = [("do", "doctor"), ("config ex", "explain"), ("-s host str in", "info"), ("publish --cou", "--count"),
               ("pub --tlsf", "--tlsfirst"), ("bench js pub as", "async"), ("bench fanout --si", "--size")]


def output(*command):
    if not shutil.which(command[0]):
        pytest.skip(f"no {command[0]}")
    done = subprocess.run(command, capture_output=True, text=True, timeout=120, check=False)
    assert (done.returncode, done.stderr) == (0, "")
    return done.stdout


@pytest.fixture
def page(martlet, tmp_path):
    def write(name):
        text = output(sys.executable, ROOT / "tools/packaging/companion_pages.py", *martlet, name)
        (tmp_path / name).write_text(text)
        return tmp_path / name

    return write


def test_manual_has_the_options_of_each_command(page, martlet):
    path = page("martlet.1")
    sections = path.read_text().replace("\\-", "-").split(".SS \\&martlet ")
    for command in ("pub", "doctor", "config diff", "jetstream import", "bench fanout", "bench js pub async"):
        (section,) = [text for text in sections if text.startswith(command + " [")]
        flags = re.findall(r"^ {2,4}(?:-\w,)?(--[\w-]+)", output(*martlet, *command.split(), "--help"), re.MULTILINE)
        assert len(flags) > 1 and set(flags) <= set(re.findall(r"--[\w-]+", sections[0] + section))
    assert output("groff", "-k", "-man", "-Tutf8", "-ww", "-z", path) == ""


@pytest.mark.parametrize(("shell", "name", "script"), [
    ("bash", "martlet.bash",
     "source PAGE; COMP_WORDS=(martlet LINE); COMP_CWORD=$((${#COMP_WORDS[@]} - 1)); _martlet; echo ${COMPREPLY[@]}"),
    ("zsh", "_martlet", "compadd() { echo $@ }; words=(martlet LINE); CURRENT=$#words; source PAGE"),
    ("fish", "martlet.fish", "function martlet; end; source PAGE; complete -C 'martlet LINE'"),
], ids=["bash", "zsh", "fish"])
def test_completion(page, shell, name, script):
    script = script.replace("PAGE", str(page(name)))
    for line, wanted in COMPLETIONS:
        assert wanted in output(shell, "-c", script.replace("LINE", line)).split(), line


def listed(name):
    return output("bash", "-c", f'. "$0"; printf "%s\\n" "${{{name}[@]}}"', ROOT / "tools/lib.sh").splitlines()


def test_lists_of_dependencies_agree():
    meson = "".join(path.read_text() for path in [ROOT / "meson.build", *ROOT.glob("src/**/meson.build")])
    used = set(re.findall(r"\b(?:dependency|find_library)\('([^']+)'", meson)) - {"threads"}
    assert used == {re.sub(r"boost/(\w+)/.*", r"boost_\1", name.split()[0].removesuffix(".h"))
                    for name in listed("BUILD_LIBRARIES")}
    source = (ROOT / "tools/packaging/debian/control.in").read_text().split("\n\n")[0]
    for_tests = {f"lib{name}-dev" for name in listed("TEST_LIBRARIES")}
    assert set(re.findall(r"\S+-dev", source)) | for_tests == {
        name for name in listed("BUILD_PACKAGES") if name.endswith("-dev")}


def link_files(sources, target, without):
    target.mkdir()
    for source in filter(os.path.isdir, sources):
        for name in os.listdir(source):
            if not re.fullmatch(without, name) and not (target / name).is_symlink():
                (target / name).symlink_to(os.path.join(source, name))
    return target


def test_run_without_apt(tmp_path):
    tree = link_files([ROOT], tmp_path / "tree", "build.*")
    programs = link_files(os.get_exec_path(), tmp_path / "bin", "apt.*|dpkg.*|cmake|ninja|cargo")
    # Meson really configures; the minutes of compiling are left out.
    (programs / "ninja").write_text(
        f'#!/bin/sh\n[ "$3" = martlet-server ] || exec {shutil.which("ninja")} "$@"\nln -s /bin/echo "$2/$3"\n')
    (programs / "ninja").chmod(0o755)
    modules = output("pkg-config", "--variable=pc_path", "pkg-config").strip().split(":")

    def run_without(pattern, folder):
        environment = {"PATH": programs, "HOME": tmp_path,
                       "PKG_CONFIG_LIBDIR": link_files(modules, tmp_path / folder, pattern)}
        return subprocess.run([tree / "tools/run", "-p", "5222"], env=environment, capture_output=True, text=True,
                              timeout=300, check=False)

    refused = run_without("(liburing|snappy|libmnl|gtest).*", "few")
    assert refused.returncode == 1
    named = re.findall(r"^  (\w+)", refused.stderr.split("Missing libraries")[1], re.MULTILINE)
    assert named == ["libmnl", "liburing", "snappy"]
    served = run_without("(gtest|gmock|benchmark).*", "enough")
    assert (served.returncode, served.stdout) == (0, "-p 5222\n"), served.stderr


@pytest.mark.parametrize(("running", "status", "expected"), [
    ("error while loading shared libraries", 0, ["try-restart"]),
    (None, 0, ["-sl"]), ("martlet-server: v0.10.0 (gcc)", 1, ["-sl", "try-restart"])])
def test_the_package_upgrades_in_place_only_with_a_way_back(server, tmp_path, running, status, expected):
    record = f'echo "$1" >>{tmp_path}/calls'
    programs = {"systemd-sysusers": ":", "install": ":", "systemctl": f"echo {server().pid}",
                "setpriv": f"echo '{running}'" if running else 'shift 3; exec "$@"',
                "martlet-server": f"{record}; exit {status}", "deb-systemd-invoke": record}
    for name, text in programs.items():
        (tmp_path / name).write_text(f"#!/bin/sh\n{text}\n")
        (tmp_path / name).chmod(0o755)
    script = (ROOT / "tools/packaging/debian/martlet.postinst").read_text()
    script = script.replace("/run/systemd/system", str(tmp_path)).replace("/usr/sbin", str(tmp_path))
    output("dpkg", "--version")  # or the test is skipped
    output("env", f"PATH={tmp_path}:{os.environ['PATH']}", "sh", "-c", script, "postinst", "configure", "0.2.0")
    assert (tmp_path / "calls").read_text().split() == expected


@pytest.mark.parametrize(("version", "accepted"), [("1.99.0", False), ("1.100.0", True)])
def test_replication_needs_rust_1_100(version, accepted):
    script = f'. "$0"; cargo() {{ echo cargo {version}; }}; is_recent_cargo'
    assert (subprocess.run(["bash", "-c", script, ROOT / "tools/lib.sh"], check=False).returncode == 0) == accepted


@pytest.mark.parametrize(("cpus", "gib", "jobs"), [(2, 64, 2), (16, 16, 5), (2, 4, 1), (4, 1, 1)])
def test_the_first_build_fits_the_memory(cpus, gib, jobs):
    assert output("bash", "-c", f'. "$0" && compiler_jobs {cpus} {gib << 20}', ROOT / "tools/lib.sh") == f"{jobs}\n"


def test_the_progress_display_keeps_a_line_whole_across_its_timeout():
    script = '. "$0" && { echo "building: 1"; printf err; sleep 2.5; echo or; } | show_progress 2>&1'
    assert "error" in output("bash", "-euc", script, ROOT / "tools/lib.sh").splitlines()
