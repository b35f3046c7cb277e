"""What the tests of upgrades in place share."""
import os
import pathlib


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


def real_program(server_command):
    return str(pathlib.Path(server_command[0]).resolve())
