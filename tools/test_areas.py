"""Which test programs belong to the files that a submission has changed."""
import os
import pathlib
from collections.abc import Collection

from test_programs import Program

ROOT = pathlib.Path(__file__).resolve().parents[1]
SHARED_HELPERS = {ROOT / "tests", ROOT / "tests/integration"}  # folders whose helpers most programs use


def areas() -> dict[str, list[str]]:
    """For folders of src/, how the names of their programs begin."""
    lines = (ROOT / "tools/test_areas.txt").read_text(encoding="utf-8").splitlines()
    rows = [line.split(":") for line in lines if not line.startswith("#")]
    return {f"src/{folder}/": names.split() for folders, names in rows for folder in folders.split()}


def touched(programs: Collection[Program], changed: Collection[str]) -> list[Program]:
    """Those that test a changed folder of src/, and those whose own files have changed."""
    table = areas()
    folders = {max((one for one in table if name.startswith(one)), key=len, default="") for name in changed}
    beginnings = tuple(name for folder in folders for name in table.get(folder, ()))
    files = {ROOT / name for name in changed if name.startswith("tests/")}
    own = files | {one.parent for one in files if not one.name.startswith("test_")} - SHARED_HELPERS

    def has_changed(program: Program) -> bool:
        paths = [pathlib.Path(os.path.normpath(word)) for word in program.command if word.endswith(".py")]
        return any(path in own or path.parent in own for path in paths if path.name != "server_process.py")

    return [one for one in programs if one.name.startswith(beginnings) or has_changed(one)]
