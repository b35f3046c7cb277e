"""Sites that are joined by links and gateways, and a model of the ways that a message has through their imports."""
import collections
import dataclasses
import itertools
import random

ACCOUNTS = "AB"
Place = tuple[str, str]  # a site and an account


@dataclasses.dataclass(frozen=True)
class Shape:
    links: tuple[tuple[str, str, str], ...]  # the site that dials, its hub, and the accounts
    clusters: tuple[str, ...]
    gateways: tuple[str, ...] = ()
    spread: tuple[str, ...] = ()  # sites of one server each that are the members of one cluster

    def sites(self) -> list[str]:
        return sorted({site for link in self.links for site in link[:2]})

    def linked(self, site: str, account: str) -> set[str]:
        return {end for *ends, carried in self.links if site in ends and account in carried for end in ends} - {site}

    def neighbours(self, site: str, account: str) -> set[str]:
        meshed = {other for mesh in (self.gateways, self.spread) if site in mesh for other in mesh}
        return (self.linked(site, account) | meshed) - {site}

    def dials(self, site: str, hub: str) -> bool:
        return any(link[:2] == (site, hub) for link in self.links)


SHAPES = {
    "pair": Shape((("leaf", "hub", "AB"),), ("hub", "leaf")),
    "star": Shape((("left", "hub", "AB"), ("right", "hub", "AB")), ("hub", "left")),
    "chain": Shape((("middle", "hub", "AB"), ("leaf", "middle", "AB")), ("middle", "leaf")),
    "two_hubs": Shape((("leaf", "east", "AB"), ("leaf", "west", "AB")), ("east", "west")),
    "ring": Shape((("left", "east", "A"), ("left", "west", "B"), ("right", "east", "A"), ("right", "west", "B")),
                  ("east", "west")),
    "mutual": Shape((("east", "west", "A"), ("west", "east", "B")), ()),
    "gateways": Shape((("leaf", "east", "A"), ("leaf", "west", "B")), ("east", "west"), ("east", "west")),
    "cluster_with_two_hubs": Shape((("leaf", "east", "AB"), ("leaf", "west", "AB")), ("leaf",)),
    "spread_over_regions": Shape((("left", "east", "AB"), ("right", "west", "AB")), ("east", "west"),
                                 ("east", "west"), spread=("left", "right")),
    "spread_over_hubs": Shape((("left", "east", "AB"), ("right", "west", "AB"), ("west", "east", "AB")), (),
                              spread=("left", "right")),
}


@dataclasses.dataclass(frozen=True)
class Crossing:
    """An import that takes messages from one account of a site to the other."""
    kind: str
    source: str
    target: str
    renames: bool  # a mapping then restores the subject


Case = dict[str, Crossing]  # the imports of one subject, by site


def cases(shape: Shape, chance: random.Random) -> list[Case]:
    """No import, each single one, each pair of opposite ones, and some with one on every site."""
    def some(way: str, kind: str) -> Crossing:
        return Crossing(kind, way[0], way[1], chance.random() < 0.3)

    sites, kinds, ways = shape.sites(), ("stream", "service"), ("AB", "BA")
    return [{},
            *({site: some(chance.choice(ways), kind)} for site in sites for kind in kinds),
            *({one: some("AB", there), other: some("BA", back)}
              for one, other in itertools.permutations(sites, 2) for there in kinds for back in kinds),
            *({site: some(chance.choice(ways), chance.choice(kinds)) for site in sites} for _ in range(6))]


def account_blocks(site: str, all_cases: list[Case]) -> dict[str, str]:
    """Case N has the subject t.N."""
    imports: dict[str, list[str]] = {account: [] for account in ACCOUNTS}
    for number, case in enumerate(all_cases):
        if crossing := case.get(site):
            before, after = f"t.{number}", f"t.{number}" + ".renamed" * crossing.renames
            if crossing.kind == "stream":
                imports[crossing.target].append(
                    f"{{stream: {{account: {crossing.source}, subject: {before}}}, to: {after}}}")
            else:
                imports[crossing.source].append(
                    f"{{service: {{account: {crossing.target}, subject: {after}}}, to: {before}}}")
    common = "exports: [{stream: 't.>'}, {service: 't.>'}], mappings: {'t.*.renamed': 't.$1'}"
    return {account: f"{common}, imports: [{', '.join(entries)}]" for account, entries in imports.items()}


def ways(shape: Shape, case: Case, start: Place) -> collections.Counter[Place]:
    """How many ways lead to each place. None returns to a place that it has left through an import."""
    found: collections.Counter[Place] = collections.Counter()

    def spread(first: Place, came_from: str, count: int, left: frozenset[Place]) -> None:
        account, seen, ahead = first[1], set(left), collections.deque([(first[0], came_from, count)])
        while ahead:
            site, previous, copies = ahead.popleft()
            if (site, account) in seen:
                continue
            seen.add((site, account))
            found[site, account] += copies
            for neighbour in shape.neighbours(site, account):
                # Each member that has links to two hubs is a way from one to the other.
                bridges = (site in shape.clusters and previous != neighbour
                           and shape.dials(site, previous) and shape.dials(site, neighbour))
                ahead.append((neighbour, site, copies * (1 + bridges)))
            if site in case and case[site].source == account:
                spread((site, case[site].target), previous, copies, left | {(site, account)})

    spread(start, "", 1, frozenset())
    return found
