"""Accounts that share subjects, as plain data, and what the model says becomes of a message among them.

The name of an account may be a token of a subject. In operator mode its public key takes that place on the wire.
"""
import collections
import dataclasses
import re

STREAM, SERVICE = "stream", "service"

# `accounts` may import it, or everybody if that is None; `position` counts the token that must name the importer.
Export = collections.namedtuple("Export", "kind subject accounts position", defaults=(None, 0))
# `local` is the importer's name for `subject`; there $N stands for the Nth `*`.
Import = collections.namedtuple("Import", "kind account subject local")
User = collections.namedtuple("User", "no_publish no_subscribe", defaults=((), ()))
# `requests` are the service imports that the message took; `shown` says that a stream import came after them.
Arrival = collections.namedtuple("Arrival", "account subject requests shown")


@dataclasses.dataclass
class Account:
    exports: list = dataclasses.field(default_factory=list)
    imports: list = dataclasses.field(default_factory=list)
    mappings: dict = dataclasses.field(default_factory=dict)
    users: dict = dataclasses.field(default_factory=dict)


def covers(wide, narrow):
    """Whether the filter `wide` matches all that the subject or filter `narrow` does."""
    wide, narrow = wide.split("."), narrow.split(".")
    for one, other in zip(wide, narrow, strict=False):
        if one == ">":
            return True
        if other == ">" or one not in ("*", other):
            return False
    return len(wide) == len(narrow)


def as_filter(pattern):
    return re.sub(r"\$\d", "*", pattern)


def rename(subject, source, target):
    """Both patterns number their wildcards: by $N, or `*` by its order."""
    def numbered(pattern):
        order = iter(range(1, 10))
        return [f"${next(order)}" if token == "*" else token for token in pattern.split(".")]

    tokens, source = subject.split("."), numbered(source)
    values = {name: tokens[at] for at, name in enumerate(source) if re.fullmatch(r"\$\d", name)}
    values[">"] = ".".join(tokens[len(source) - 1:])
    return ".".join(values.get(token, token) for token in numbered(target))


def export_for(accounts, importer, wanted):
    """The export that grants this import, or None."""
    for export in accounts[wanted.account].exports:
        if export.kind != wanted.kind or not covers(export.subject, wanted.subject):
            continue
        if export.position and wanted.subject.split(".")[export.position - 1] != importer:
            continue
        if export.accounts is None or importer in export.accounts:
            return export
    return None


def granted(accounts, importer):
    return [one for one in accounts[importer].imports if export_for(accounts, importer, one)]


def mapped(account, subject):
    for source, target in account.mappings.items():
        if covers(source, subject):
            return rename(subject, source, target)
    return subject


def published(accounts, account, user, subject):
    """Every Arrival of a client's message. Its permissions apply to the mapped subject."""
    subject = mapped(accounts[account], subject)
    if any(covers(denied, subject) for denied in accounts[account].users[user].no_publish):
        return []
    return list(_spread(accounts, account, subject, ()))


def _spread(accounts, account, subject, taken):
    """A request is mapped and published anew in the exporter. A stream import shows a message and passes nothing on."""
    yield Arrival(account, subject, taken, shown=False)
    for importer in accounts:
        for one in granted(accounts, importer):
            if one.kind == STREAM and one.account == account and covers(one.subject, subject):
                yield Arrival(importer, rename(subject, one.subject, one.local), taken, shown=True)
            elif one.kind == SERVICE and importer == account and covers(as_filter(one.local), subject):
                there = mapped(accounts[one.account], rename(subject, one.local, one.subject))
                yield from _spread(accounts, one.account, there, (*taken, (importer, one)))
