#!/usr/bin/env python3
"""Prints the man page or a shell completion of `martlet`, made from the help of all its commands.

  companion_pages.py [EMULATOR...] PROGRAM martlet.1|martlet.bash|_martlet|martlet.fish
"""
import dataclasses
import os
import re
import subprocess
import sys
import textwrap
from collections.abc import Iterator

HELP_COLUMN = 30  # where CLI11 begins the description of an entry
OPTION_GROUP = re.compile(r"^\[Option Group: .*\n((?:  .*\n)+)", re.MULTILINE)
SECTION = re.compile(r"^(\S.*):\n((?:  .*\n)+)", re.MULTILINE)


@dataclasses.dataclass
class Entry:
    """An option, a positional argument or a subcommand."""

    synopsis: str
    text: str

    def flags(self) -> list[str]:
        return re.findall(r"(?:^|,)(--?\w[\w-]*)", self.synopsis.split()[0])


@dataclasses.dataclass
class Command:
    path: list[str]
    aliases: list[str]
    summary: str
    usage: str
    arguments: list[Entry]
    footer: str
    children: list["Command"]

    @property
    def name(self) -> str:
        return " ".join(self.path)

    def walk(self) -> Iterator["Command"]:
        yield self
        for child in self.children:
            yield from child.walk()


def output(*command: str) -> str:
    return subprocess.run(command, stdout=subprocess.PIPE, encoding="utf-8", check=True).stdout


def parse_entries(section: str) -> list[Entry]:
    entries = []
    for block in re.split(f"\n(?!{' ' * HELP_COLUMN})", section.rstrip()):
        first, _, rest = block.partition("\n")
        # A long synopsis has the first line for itself.
        alone = rest and first[HELP_COLUMN - 2:HELP_COLUMN] != "  "
        column = len(first) if alone else HELP_COLUMN
        entries.append(Entry(block[:column].strip(), " ".join(block[column:].split())))
    return entries


def read_command(program: list[str], path: list[str], aliases: list[str]) -> Command:
    summary, rest = output(*program, *path[1:], "--help").split("Usage: ", 1)
    usage, body = rest.split("\n", 1)
    if not usage.startswith(" ".join(path)):
        sys.exit(f"cannot read the help of {' '.join(path)}")
    command = Command(path, aliases, summary.strip(), usage, [], "", [])
    body = OPTION_GROUP.sub(lambda group: textwrap.dedent(group[1]), body)
    for section in SECTION.finditer(body):
        title, lines = section.groups()
        if title == "Subcommands":
            for entry in parse_entries(lines):
                name, *others = entry.synopsis.split(", ")
                command.children.append(read_command(program, [*path, name], others))
        elif title == "Positionals" or lines.startswith("  -"):
            command.arguments += parse_entries(lines)
        else:
            break
        command.footer = body[section.end():].strip("\n")
    return command


def roff(text: str) -> str:
    return "\\&" + text.replace("\\", "\\e").replace("-", "\\-").replace("'", "\\(aq").replace("`", "\\(ga")


def roff_entries(entries: list[Entry]) -> Iterator[str]:
    for entry in entries:
        synopsis = roff(entry.synopsis.replace("{false}", "").replace(",", ", "))
        yield f".TP\n\\fB{synopsis}\\fR\n{roff(entry.text)}"


def roff_footer(footer: str) -> Iterator[str]:
    yield ".PP"
    for line in footer.splitlines():
        yield roff(line) if line else ".PP"


def roff_commands(parent: Command, described: list[Entry]) -> Iterator[str]:
    for command in parent.children:
        yield f".SS {roff(command.usage)}\n{roff(command.summary)}."
        if command.aliases:
            yield roff(f"Aliases: {', '.join(command.aliases)}.")
        own = [entry for entry in command.arguments if entry not in described]
        # The scenarios of `bench` share dozens of options, which are described with the first one.
        first = parent.children[0]
        shared = [entry for entry in own if entry in first.arguments and entry.flags()]
        if command is not first and len(shared) > 3:
            yield roff(f"As for {first.name}: {', '.join(flag for entry in shared for flag in entry.flags())}.")
            own = [entry for entry in own if entry not in shared]
        yield from roff_entries(own)
        if command.footer != parent.footer:
            yield from roff_footer(command.footer)
        yield from roff_commands(command, described)


def manual(top: Command, version: str) -> Iterator[str]:
    yield f'.TH MARTLET 1 "" "{version}" "Martlet"\n.nh\n.ad l'
    yield ".SH NAME\nmartlet \\- client, benchmark and administration tool for NATS servers"
    yield f".SH SYNOPSIS\n{roff(top.usage)}\n.SH DESCRIPTION\n{roff(top.summary)}"
    yield from roff_footer(top.footer)
    yield ".SH OPTIONS"
    yield from roff_entries(top.arguments)
    yield ".SH COMMANDS"
    yield from roff_commands(top, top.arguments)
    yield ".SH SEE ALSO\n.BR martlet\\-server (1),\n.BR martlet.conf (5)"


def spellings(top: Command) -> Iterator[tuple[list[str], str]]:
    """For each subcommand: its parent's name followed by each of its own names, quoted; and its full name."""
    for parent in top.walk():
        for child in parent.children:
            yield [f"'{parent.name} {word}'" for word in (child.path[-1], *child.aliases)], child.name


def flags_of(*commands: Command) -> list[str]:
    return sorted({flag for command in commands for entry in command.arguments for flag in entry.flags()})


def shell_candidates(top: Command, typed: str, current: str) -> Iterator[str]:
    """Lines for both bash and zsh that set $candidates."""
    yield f'  local verb=martlet word candidates flags\n  for word in {typed}; do\n    case "$verb $word" in'
    for patterns, name in spellings(top):
        yield f"      {'|'.join(patterns)}) verb='{name}';;"
    yield "    esac\n  done\n  case $verb in"
    for command in top.walk():
        verbs = " ".join(child.path[-1] for child in command.children)
        yield f"    '{command.name}') candidates='{verbs}' flags='{' '.join(flags_of(top, command))}';;"
    yield f"  esac\n  [[ {current} != -* ]] || candidates=$flags"


def bash(top: Command) -> Iterator[str]:
    yield "# bash completion of martlet\n_martlet() {"
    yield from shell_candidates(top, '"${COMP_WORDS[@]:1:COMP_CWORD-1}"', "${COMP_WORDS[COMP_CWORD]}")
    yield '  COMPREPLY=($(compgen -W "$candidates" -- "${COMP_WORDS[COMP_CWORD]}"))\n}'
    yield "complete -o default -F _martlet martlet"


def zsh(top: Command) -> Iterator[str]:
    yield "#compdef martlet"
    yield from shell_candidates(top, "${words[2,CURRENT-1]}", "${words[CURRENT]}")
    yield "  compadd -- ${=candidates} || _files"


def fish(top: Command) -> Iterator[str]:
    yield "# fish completion of martlet\nfunction __martlet_at\n  set -l verb martlet"
    yield '  for word in (commandline -opc)\n    switch "$verb $word"'
    for patterns, name in spellings(top):
        yield f"      case {' '.join(patterns)}\n        set verb '{name}'"
    yield '    end\n  end\n  test "$verb" = "$argv"\nend'
    for command in top.walk():
        start = f"complete -c martlet -n '__martlet_at {command.name}'"
        if command.children:
            yield f"{start} -f -a '{' '.join(child.path[-1] for child in command.children)}'"
        yield start + "".join(f" -l {flag[2:]}" if flag.startswith("--") else f" -s {flag[1:]}"
                              for flag in flags_of(top, command))


def main() -> None:
    completions = {"martlet.bash": bash, "_martlet": zsh, "martlet.fish": fish}
    if len(sys.argv) < 3 or sys.argv[-1] not in ("martlet.1", *completions):
        sys.exit(__doc__)
    program, page = [*sys.argv[1:-2], os.path.abspath(sys.argv[-2])], sys.argv[-1]
    top = read_command(program, ["martlet"], [])
    lines = completions[page](top) if page in completions else manual(top, output(*program, "--version").strip())
    print("\n".join(lines))


if __name__ == "__main__":
    main()
