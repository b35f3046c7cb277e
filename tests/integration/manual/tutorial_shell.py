"""Runs a tutorial as its reader does: every `sh` block in one shell, in a copy of docs/examples.

A `text` block that directly follows one is its expected standard output. Only the ports are changed.
"""
import collections
import contextlib
import os
import pathlib
import re
import shlex
import shutil
import signal
import subprocess

import server_process

ROOT = pathlib.Path(__file__).resolve().parents[3]
STEP = re.compile(r"^```sh\n(.*?)^```\n(?:```text\n(.*?)^```\n)?", re.MULTILINE | re.DOTALL)
PORT = re.compile(r"\b(?:(?:[468]22|742)\d|1883)\b")
END_OF_STEP = "--- end of step ---"


def put_on_path(folder, programs):
    folder.mkdir()
    for name, (program, *arguments) in programs.items():
        command = shlex.join([os.path.abspath(program), *arguments])
        (folder / name).write_text(f'#!/bin/sh\nexec {command} "$@"\n')
        (folder / name).chmod(0o755)
    return f"{folder}:{os.defpath}"


def run_script(script, folder, environment):
    """Returns the exit status, or None after a timeout. Background jobs end with the script."""
    with open(folder / "output", "w") as output, open(folder / "shell.log", "w") as errors:
        shell = subprocess.Popen(["bash", "-ec", script], cwd=folder, env=environment, stdin=subprocess.DEVNULL,
                                 stdout=output, stderr=errors, start_new_session=True)
    try:
        return shell.wait(5 * server_process.PATIENCE_SECONDS)
    except subprocess.TimeoutExpired:
        return None
    finally:
        with contextlib.suppress(ProcessLookupError):
            os.killpg(shell.pid, signal.SIGKILL)
        shell.wait()


def follow(text, scratch, programs, **variables):
    """Asserts that each step succeeds and prints what the text says. Returns the reader's directory."""
    ports = collections.defaultdict(lambda: str(server_process.free_port()))

    def with_free_ports(original):
        return PORT.sub(lambda port: ports[port[0]], original)

    folder = shutil.copytree(ROOT / "docs/examples", scratch / "examples")
    for file in folder.iterdir():
        file.write_text(with_free_ports(file.read_text()))
    steps = STEP.findall(with_free_ports(text))
    assert any(expected for _, expected in steps), "the tutorial shows no output to check"
    # `bash -e` overlooks a failure in the middle of an && list.
    script = "".join(f"{commands}[ $? = 0 ]\necho '{END_OF_STEP}'\n" for commands, _ in steps)
    status = run_script(script, folder, {"PATH": put_on_path(scratch / "bin", programs), "HOME": str(scratch),
                                         "TMPDIR": str(scratch), "NATS_URL": "127.0.0.1:" + ports["4222"], **variables})
    outputs = (folder / "output").read_text().split(END_OF_STEP + "\n")
    logs = "".join(f"\n{log.name}:\n{log.read_text()[-2000:]}" for log in sorted(folder.glob("*.log")))
    assert status == 0, f"step {len(outputs)} ended with {status} after printing {outputs[-1]!r}{logs}"
    assert not server_process.TROUBLE.search(logs), logs
    for (commands, expected), output in zip(steps, outputs[:-1], strict=True):
        assert not expected or output.split() == expected.split(), f"{commands}printed {output!r}{logs}"
    return folder
