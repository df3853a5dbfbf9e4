"""Rivals: nodes that cannot both run, although each one has a valid data folder.

Copies of one folder have one node id. They could cast its vote twice, and copies of a single node would all lead. So
would single nodes with different data that get one member list. Therefore a node that may have a rival asks the other
nodes before it takes part in Raft, and all members keep asking. Both rivals decide alike which of them stops.

A single node cannot wait for all listed nodes, because they may be started only once it is ready. So the list has an
order: the address that is stored in the folder, then the others. A node leads only after all nodes before it have
answered that they are no rivals. Copies that cannot reach each other therefore do not both begin.
"""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass

from nacos_core.consensus.membership.formation import Wait
from nacos_core.consensus.membership.requests import Introduction


@dataclass(frozen=True, slots=True)
class Stop:
    """Stop this node: a rival goes on."""

    reason: str


def may_have_rival(own: Introduction, contacts: Sequence[str]) -> bool:
    """Return whether a starting node must ask other nodes before it takes part in Raft.

    Args:
        contacts: the nodes of ``--cluster``, or the node of ``--join``.
    """
    home = _home(own)
    return home is not None and (home != own.address or (_is_single(own) and bool({*contacts} - {own.address})))


def admit(own: Introduction, contacts: Sequence[str], found: Mapping[str, Introduction]) -> Wait | Stop | None:
    """Decide on a starting node that may have a rival. None: it may take part.

    Args:
        found: introductions by the name under which the nodes were asked. Unreachable nodes are missing.
    """
    rivals = [other for name, other in found.items() if _is_rival(own, other, is_meant=name in contacts)]
    for rival in rivals:
        if not rival.is_waiting or _goes_before(rival, own):
            return _stop(own, rival)
    if rivals:
        return Wait(f"waiting for {rivals[0].address} to stop: only one of the two data folders can be used")
    missing = [name for name in _names_before(own, contacts) if name not in found]
    if missing:
        return Wait(
            f"waiting for {', '.join(missing)}: this node has the data of a single node, and leads only once it knows "
            "that the nodes before it have none"
        )
    return None


def check(own: Introduction, contacts: Sequence[str], found: Mapping[str, Introduction]) -> Stop | None:
    """Decide on a node that takes part. It has a rival only if they could not reach each other at their starts."""
    for name, other in found.items():
        # A node of another cluster that does not list this one is a mistake in the list, and stops nothing.
        is_meant = name in contacts and own.address in (each.partition("@")[0] for each in other.listed.split(","))
        is_meant = is_meant and _has_majority(other, found)  # not the remains of a cluster that was recovered
        if _is_rival(own, other, is_meant=is_meant) and not other.is_waiting and _goes_before(other, own):
            return _stop(own, other)
    return None


def _is_rival(own: Introduction, other: Introduction, *, is_meant: bool) -> bool:
    """Return whether two nodes exclude each other. ``is_meant``: the settings put both into one cluster."""
    if own.configuration is None or other.configuration is None or other.address == own.address:
        return False
    if other.configuration.cluster_id != own.configuration.cluster_id:
        return is_meant and _is_single(own)
    # The only voter makes all configurations. If another node has a newer one, this folder is an old copy.
    # It must be committed: a leader sends entries before its own disk has them, and loses them in a crash.
    committed_index = other.committed_configuration_index
    newest_index = other.configuration_index if committed_index is None else committed_index
    return other.node_id == own.node_id or (_is_single(own) and newest_index > own.configuration_index)


def _has_majority(node: Introduction, found: Mapping[str, Introduction]) -> bool:
    """Return whether a majority of the voters of this node's cluster answers."""
    if node.configuration is None:
        return False
    cluster_id, voters = node.configuration.cluster_id, node.configuration.voters
    members = (each for each in found.values() if each.configuration and each.configuration.cluster_id == cluster_id)
    return 2 * len({each.node_id for each in members}.intersection(voters)) > len(voters)


def _goes_before(one: Introduction, other: Introduction) -> bool:
    return _rank(one) < _rank(other)


def _rank(node: Introduction) -> tuple[int, bool, str]:
    """Return a key that puts the newest cluster with several voters first, then a node at its stored address."""
    return 0 if _is_single(node) else -node.configuration_index, _home(node) != node.address, node.address


def _names_before(own: Introduction, contacts: Sequence[str]) -> list[str]:
    home = _home(own)
    if not _is_single(own) or home == own.address:
        return []
    if own.address not in contacts:
        return list(contacts)
    return [name for name in contacts if name == home or name < own.address]


def _home(node: Introduction) -> str | None:
    """Return the address of a node according to its own data; None if it is no member there."""
    member = None if node.configuration is None else node.configuration.find(node.node_id)
    return None if member is None else member.address


def _is_single(node: Introduction) -> bool:
    return node.configuration is not None and node.configuration.voters == (node.node_id,)


def _stop(own: Introduction, rival: Introduction) -> Stop:
    assert own.configuration is not None, "an empty node has no rival"
    assert rival.configuration is not None, "an empty node is no rival"
    ours, theirs = own.configuration.cluster_id, rival.configuration.cluster_id
    if ours != theirs:
        problem = f"this node has the data of cluster {ours}, but {rival.address} has that of cluster {theirs}"
    elif rival.node_id == own.node_id:
        problem = f"this node and {rival.address} have copies of one data folder, that of node {own.node_id}"
    else:
        problem = f"this node has an old copy of a data folder: {rival.address} knows newer members of cluster {ours}"
    return Stop(
        f"{problem}. Start this node with an empty data folder: it then joins, and gets the data from {rival.address}. "
        "To keep the data of this node instead, start all others with empty folders"
    )
