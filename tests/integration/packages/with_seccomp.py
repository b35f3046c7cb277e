"""Runs a command under a container's seccomp profile, loaded with libseccomp as container runtimes do.

  with_seccomp.py PROFILE COMMAND...

A call that the profile does not name kills the process, so that a fallback cannot hide it.
"""
import ctypes
import json
import os
import pathlib
import sys

KILL_PROCESS = 0x80000000
ACTIONS = {"SCMP_ACT_ALLOW": 0x7FFF0000, "SCMP_ACT_ERRNO": 0x00050000}
OPERATORS = {"SCMP_CMP_EQ": 4, "SCMP_CMP_MASKED_EQ": 7}


class Comparison(ctypes.Structure):
    _fields_ = (("index", ctypes.c_uint), ("op", ctypes.c_int), ("a", ctypes.c_uint64), ("b", ctypes.c_uint64))


def load(profile):
    library = ctypes.CDLL("libseccomp.so.2")
    library.seccomp_init.restype = ctypes.c_void_p
    context = ctypes.c_void_p(library.seccomp_init(ctypes.c_uint32(KILL_PROCESS)))
    for rule in profile["syscalls"]:
        action = ACTIONS[rule["action"]] | rule.get("errnoRet", 0)
        comparisons = [Comparison(one["index"], OPERATORS[one["op"]], one["value"], one.get("valueTwo", 0))
                       for one in rule.get("args", [])]
        array = (Comparison * len(comparisons))(*comparisons)
        for name in rule["names"]:
            number = library.seccomp_syscall_resolve_name(name.encode())
            assert number != -1, f"no system call {name}"
            assert library.seccomp_rule_add_array(context, action, number, len(array), array) == 0, name
    assert library.seccomp_load(context) == 0


if __name__ == "__main__":
    load(json.loads(pathlib.Path(sys.argv[1]).read_text()))
    os.execvp(sys.argv[2], sys.argv[2:])
