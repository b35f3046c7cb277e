"""Random accounts and random changes to them. There are few subjects, so that the rules often meet."""
from tenancy import SERVICE, STREAM, Account, Export, Import, User, as_filter, granted

NAMES = "ABCD"
ROOTS = "abc"
API = "$JS.API.>"
ECHO = "echo"


def subject(rng):
    return f"{rng.choice(ROOTS)}.{rng.choice(['x', 'y', 'x', 'y', *NAMES])}.{rng.choice('xy')}"


def subject_filter(rng):
    root = rng.choice(ROOTS)
    return rng.choice([f"{root}.>", f"{root}.*.*", f"{root}.x.*", f"{root}.*.y", "*.x.*", "*.*.x", "p.>", subject(rng)])


def user(rng):
    """It has no access to JetStream."""
    return User((f"{rng.choice(ROOTS)}.{rng.choice('xy*')}.*", "$JS.>", "api.>"),
                (f"{rng.choice(ROOTS)}.{rng.choice(['y.x', 'x.*', '*.y'])}",))


def accounts(rng):
    """Every account but A imports A's `echo`."""
    made = {name: Account(users={"all": User(), "few": user(rng)}) for name in NAMES}
    made["A"].exports.append(Export(SERVICE, ECHO))
    for name in NAMES[1:]:
        made[name].imports.append(Import(SERVICE, "A", ECHO, ECHO))
    for step, times in ((add_export, 16), (add_import, 24), (set_mapping, 2), (share_api, 3)):
        for _ in range(times):
            step(rng, made)
    drop_refused(made)
    return made


def change(rng, made):
    """Exports are withdrawn last, so that their importers keep imports that are no longer granted."""
    drop_refused(made)
    for step, most in ((drop_import, 2), (add_export, 3), (add_import, 6), (set_mapping, 1), (share_api, 1),
                       (set_permissions, 1), (withdraw_export, 3)):
        for _ in range(rng.randint(0, most)):
            step(rng, made)


def drop_refused(made):
    """Whether a later export revives an import is left open."""
    for name, account in made.items():
        account.imports = granted(made, name)


def root_of(pattern):
    return pattern.split(".")[0]


def add_export(rng, made):
    """The exports of an account's JWT must not overlap."""
    name, kind, root = rng.choice(NAMES), rng.choice([STREAM, SERVICE]), rng.choice(ROOTS)
    if any(one.kind == kind and root_of(one.subject) == root for one in made[name].exports):
        return
    others = tuple(rng.sample([other for other in NAMES if other != name], 2))
    made[name].exports.append(rng.choice([
        Export(kind, f"{root}.>"), Export(kind, f"{root}.x.*"), Export(kind, f"{root}.*.*", others),
        Export(kind, f"{root}.>", others), Export(kind, f"{root}.*.*", position=2)]))


def add_import(rng, made):
    """Some are not granted. Servers refuse cycles, so each kind is imported in one direction of the alphabet."""
    first, second = sorted(rng.sample(NAMES, 2))
    kind = rng.choice([STREAM, SERVICE])
    name, exporter = (first, second) if kind == STREAM else (second, first)
    offered = [root_of(one.subject) for one in made[exporter].exports if one.kind == kind]
    root, new_root = rng.choice([one for one in offered if one in ROOTS] or ROOTS), rng.choice(ROOTS)
    rest = rng.choice([">", "*.*", "*.*", "x.*", "x.y", f"{name}.*", f"{name}.*", f"{rng.choice(NAMES)}.*"])
    renamed = {"*.*": "$2.$1", ">": ">", "x.y": "y.y"}.get(rest, "y.$1")
    local = rng.choice([f"{root}.{rest}", f"{new_root}.{rest}", f"{new_root}.{renamed}", f"p.{root}.{rest}"])
    same = [one for one in made[name].imports if one.kind == kind and one.account == exporter]
    if all(root_of(one.subject) != root and root_of(as_filter(one.local)) != root_of(local) for one in same):
        made[name].imports.append(Import(kind, exporter, f"{root}.{rest}", local))


def drop_import(rng, made):
    account = made[rng.choice(NAMES)]
    if chosen := [one for one in account.imports if one.subject != ECHO]:
        account.imports.remove(rng.choice(chosen))


def withdraw_export(rng, made):
    """Removes it, or one account from its list."""
    account = made[rng.choice(NAMES)]
    if chosen := [one for one in account.exports if one.subject != ECHO]:
        export = rng.choice(chosen)
        account.exports.remove(export)
        if export.accounts and len(export.accounts) > 1:
            account.exports.append(export._replace(accounts=export.accounts[1:]))


def set_mapping(rng, made):
    root, new_root = rng.choice(ROOTS), rng.choice(ROOTS)
    made[rng.choice(NAMES)].mappings = rng.choice([
        {}, {f"{root}.*.*": f"{new_root}.$2.$1"}, {f"{root}.x.*": f"{new_root}.y.$1"}, {f"{root}.>": f"{new_root}.>"}])


def set_permissions(rng, made):
    made[rng.choice(NAMES)].users["few"] = user(rng)


def share_api(rng, made):
    exporter, name = sorted(rng.sample(NAMES, 2))
    if all(one.subject != API for one in made[exporter].exports):
        made[exporter].exports.append(Export(SERVICE, API, rng.choice([None, (name,)])))
    wanted = Import(SERVICE, exporter, API, f"api.{exporter}.>")
    if wanted not in made[name].imports:
        made[name].imports.append(wanted)
