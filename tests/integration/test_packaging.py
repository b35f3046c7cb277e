"""What an installation has besides the programs: the unit, man pages, completions, the default
configuration. Tools that are not there are named and skipped.
"""
import os
import pathlib
import re
import shutil
import subprocess
import tempfile

import pytest

import harness

EXPOSURE_MAX = 2.0  # of systemd-analyze security
ROOT = pathlib.Path(__file__).resolve().parents[2]
DEFAULT = ROOT / "tools/packaging/martlet.conf"
SYSUSERS = ROOT / "tools/packaging/martlet.sysusers"
REFERENCE = ROOT / "docs/configuration-keys.md"


@pytest.fixture
def generate(request):
    return request.config.getoption("--generate") or pytest.skip("no program that writes the manuals (--generate)")


@pytest.fixture
def service(request):
    return request.config.getoption("--service") or pytest.skip("no unit file (--service)")


def tool(name):
    path = shutil.which(name)
    if path is None:
        pytest.skip(f"no {name}")
    return path


def run(*command, text=None):
    done = subprocess.run(command, input=text, capture_output=True, text=True, timeout=30,
                          check=False)
    return done.returncode, done.stdout + done.stderr


def made(generate, name):
    code, text = run(generate, name)
    assert code == 0 and len(text) > 1000, f"{name}: {code} {text[:100]!r}"
    return text


def flags_of(server_command):
    """All names of flags that the usage has, without dashes."""
    done = subprocess.run([*server_command, "-h"], capture_output=True, text=True, timeout=10,
                          check=True)
    names = set()
    for line in done.stdout.splitlines():
        synopsis = line[:37]
        names.update(re.findall(r"(?<![\w-])--?([A-Za-z_]+)", synopsis))
    return names


def test_manual_of_the_server(generate, server_command):
    text = made(generate, "martlet-server.1").replace("\\-", "-")
    for name in flags_of(server_command):
        assert re.search(r"-%s\b" % name, text), f"no {name}"


def test_manual_of_the_configuration(generate):
    text = made(generate, "martlet.conf.5")
    for key in ("max_payload", "ping_interval", "write_deadline", "lame_duck_duration"):
        assert f".B {key}" in text, f"no {key}"


def test_manuals_are_well_formed(generate):
    groff = tool("groff")
    for name in ("martlet-server.1", "martlet.conf.5"):
        code, text = run(groff, "-man", "-Tutf8", "-ww", "-z", text=made(generate, name))
        assert code == 0 and text == "", text[:500]


def test_bash_completion(generate):
    text = made(generate, "martlet-server.bash")
    for words, wanted in ((["--ser"], "--server_name"), (["-sl", "rel"], "reload"),
                          (["--profile", "lat"], "latency")):
        script = text + (f"COMP_WORDS=(martlet-server {' '.join(words)}); COMP_CWORD={len(words)}; "
                         "_martlet_server; echo \"${COMPREPLY[@]}\"")
        code, out = run(tool("bash"), "-c", script)
        assert code == 0 and wanted in out.split(), f"{words}: {out!r}"


def test_zsh_completion(generate):
    code, out = run(tool("zsh"), "-n", "/dev/stdin", text=made(generate, "_martlet-server"))
    assert code == 0, out


def test_fish_completion(generate):
    code, out = run(tool("fish"), "--no-execute", "/dev/stdin", text=made(generate, "martlet-server.fish"))
    assert code == 0, out


def test_unit_is_valid(service, server_command):
    analyze = tool("systemd-analyze")
    with tempfile.TemporaryDirectory() as directory:
        # Under the name that systemd would know it by, with a program that is there.
        path = os.path.join(directory, "martlet-server.service")
        with open(service, encoding="utf-8") as file:
            text = re.sub(r"/\S*/martlet-server", os.path.abspath(server_command[0]), file.read())
        with open(path, "w", encoding="utf-8") as file:
            file.write(text)
        code, out = run(analyze, "verify", "--man=no", path)
        assert code == 0 and "martlet-server.service" not in out, out


def test_unit_is_hardened(service):
    analyze = tool("systemd-analyze")
    code, out = run(analyze, "security", "--offline=true", service)
    found = re.search(r"Overall exposure level for \S+: ([0-9.]+)", out)
    assert found, f"exit {code}: {out[-300:]}"
    assert float(found.group(1)) <= EXPOSURE_MAX, found.group(0)


def test_default_configuration(server_command):
    code, out = run(*server_command, "-t", "-c", DEFAULT)
    assert code == 0 and "is valid" in out, out
    # With every line that is commented out, too.
    with open(DEFAULT, encoding="utf-8") as file:
        text = re.sub(r"(?m)^#(?=[a-z_]+:)", "", file.read())
    code, out = run(*server_command, "-t", "-c", harness.write_config(text))
    assert code == 0 and "is valid" in out, out


def test_reference_is_current(martlet):
    code, tables = run(*martlet, "config", "keys")
    assert code == 0, tables
    with open(REFERENCE, encoding="utf-8") as file:
        assert file.read().endswith(tables), "run `martlet config keys` into docs/configuration-keys.md"


def test_system_user():
    with open(SYSUSERS, encoding="utf-8") as file:
        lines = [line for line in file.read().splitlines() if line and not line.startswith("#")]
    assert len(lines) == 1 and lines[0].startswith("u martlet "), lines
