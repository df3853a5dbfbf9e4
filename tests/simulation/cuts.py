"""Choose the links that a network fault affects. A link is a pair of sender and receiver."""

from collections.abc import Sequence
from random import Random

Link = tuple[str, str]


def both_ways(one: str, others: Sequence[str]) -> list[Link]:
    """Return all links of a node, in both directions."""
    return [link for other in others for link in ((one, other), (other, one))]


def split(rng: Random, one: str, others: Sequence[str]) -> list[Link]:
    """Return the links between two randomly chosen parts of the cluster."""
    others = list(others)
    rng.shuffle(others)
    size = rng.randrange(len(others)) if others else 0
    here, there = [one, *others[:size]], others[size:]
    return [link for each in here for link in both_ways(each, there)]


def one_way(rng: Random, one: str, others: Sequence[str]) -> list[Link]:
    """Return either all links to a node or all links from it."""
    is_outward = rng.random() < 0.5
    return [(one, other) if is_outward else (other, one) for other in others]


def single(rng: Random, one: str, others: Sequence[str]) -> list[Link]:
    """Return one or both directions of the link to a random other node; empty if there is no other node."""
    if not others:
        return []
    return both_ways(one, [rng.choice(others)])[: rng.randrange(1, 3)]
