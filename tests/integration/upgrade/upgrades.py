"""What the tests of upgrades in place share."""
import os
import pathlib
import signal


def upgrade(server, action="upgrade"):
    """Returns the report of the command, which has to succeed."""
    done = server.upgrade(action)
    assert done.returncode == 0, done.stdout + done.stderr + server.log()[-2000:]
    return done.stdout


def refusal(server, action="upgrade"):
    """Returns why the command fails."""
    done = server.upgrade(action)
    assert done.returncode == 1, done.stdout + done.stderr + server.log()[-2000:]
    return done.stderr


def descriptors(server):
    return len(os.listdir(f"/proc/{server.pid}/fd"))


def script(check, take):
    """A program for Server.install(): `check` and `take` are the lines of sh that it runs in these two roles."""
    return f'#!/bin/sh\ncase "$MARTLET_HANDOVER" in\ncheck:*) {check} ;;\n*) {take} ;;\nesac\n'.encode()


def waiting(folder, program, role):
    """A program that waits in one of its roles until `folder`/go exists."""
    wait = f'touch {folder}/waits; until [ -e {folder}/go ]; do sleep 0.01; done; exec {program} "$@"'
    go = f'exec {program} "$@"'
    return script(wait, go) if role == "check" else script(go, wait)


def real_program(server_command):
    return str(pathlib.Path(server_command[0]).resolve())


def faulty(program, fault, kind=int(signal.SIGSEGV)):
    """A program for Server.install() that fails after the exec. `fault` is the fixture."""
    preload = f"FAULT={kind} LD_PRELOAD={fault} ASAN_OPTIONS=$ASAN_OPTIONS:verify_asan_link_order=0"
    return script(f'exec {program} "$@"', f'{preload} exec {program} "$@"')


def roll_back(server, fault):
    """An upgrade that fails after the exec, for a server that has its own binary."""
    program = real_program(server.words)
    server.install(faulty(program, fault))
    assert "the previous binary serves again: it has crashed" in refusal(server)
    server.install(script(*[f'unset LD_PRELOAD; exec {program} "$@"'] * 2))


def install_with_earlier_features(server):
    """The next binary answers the check with the features of 0.4.0."""
    program = real_program(server.words)
    server.install(script(f'{program} "$@" | sed "2s/[0-9]*$/831/"', f'exec {program} "$@"'))
