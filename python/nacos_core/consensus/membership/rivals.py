"""Rivals: nodes that cannot both run, although each one has a valid data folder.

Copies of one folder have one node id. They could cast its vote twice, and copies of a single node would all lead. So
would single nodes with different data that get one member list. Therefore a node that may have a rival asks the other
nodes before it takes part in Raft, and all members keep asking. Both rivals decide alike which of them stops.

Users' data comes first: nodes without any stop for a node that has some, even if they are a running cluster.

A single node cannot wait for all listed nodes, because they may be started only once it is ready. So the list has an
order: the address that is stored in the folder, then the others. A node leads only after all nodes before it have
answered that they are no rivals. Copies that cannot reach each other therefore do not both begin.
"""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass

from nacos_core.consensus.membership.data_summary import Worth, describe
from nacos_core.consensus.membership.formation import Wait
from nacos_core.consensus.membership.requests import Introduction
from nacos_core.consensus.raft.configuration import Configuration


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
    if home is None or own.configuration is None:
        return False
    if _is_single(own):
        return home != own.address or bool({*contacts} - {own.address})
    is_unused = own.holdings is not None and own.holdings.worth is not Worth.DATA
    return home != own.address or (is_unused and not all(map(own.configuration.at, contacts)))


def admit(own: Introduction, contacts: Sequence[str], found: Mapping[str, Introduction]) -> Wait | Stop | None:
    """Decide on a starting node that may have a rival. None: it may take part.

    Args:
        found: introductions by the name under which the nodes were asked. Unreachable nodes are missing.
    """
    if (stop := _yield_to_data(own, contacts, found)) is not None:
        return stop
    rivals = [other for name, other in found.items() if _is_rival(own, other, is_meant=name in contacts)]
    for rival in rivals:
        lead = _compare_data(own, rival, found)
        if lead < 0 or (lead == 0 and (not rival.is_waiting or _goes_before(rival, own))):
            return _stop(own, rival, found)
    if rivals:
        return Wait(
            f"waiting for {rivals[0].address} to stop, because only one of the two data folders can be used. "
            f"{_describe_sides(own, rivals[0], found)}"
        )
    missing = [name for name in _names_before(own, contacts) if name not in found]
    if missing:
        return Wait(
            f"waiting for {', '.join(missing)}: this node has the data of a single node, and leads only once it knows "
            "that the nodes before it have none. Start them; if they are lost, take them out of `join` or `cluster`"
        )
    return None


def check(own: Introduction, contacts: Sequence[str], found: Mapping[str, Introduction]) -> Stop | None:
    """Decide on a node that takes part. Its rival was out of reach at its start, or has more data."""
    for name, other in found.items():
        is_rival = _is_rival(own, other, is_meant=_list_each_other(own, name, contacts, found))
        if is_rival and not other.is_waiting and not _compare_data(own, other, found) and _goes_before(other, own):
            return _stop(own, other, found)
    return _yield_to_data(own, contacts, found)


def find_successor(own: Introduction, other: Introduction) -> str:
    """Return the address of a member of the cluster that was recovered from this node's, if the other knows one."""
    if other.replaces(own):
        return other.address
    return other.replaced_by if _cluster_id(other) == _cluster_id(own) else ""


def _yield_to_data(own: Introduction, contacts: Sequence[str], found: Mapping[str, Introduction]) -> Stop | None:
    """Stop a node for one with more data, whether that one waits or runs, and however many voters either has."""
    if own.holdings is None or own.holdings.unapplied_count:
        return None  # its own data is not known yet
    for name, other in found.items():
        is_foreign = _cluster_id(other) != _cluster_id(own) and _list_each_other(own, name, contacts, found)
        if (is_foreign or _is_rival(own, other, is_meant=False)) and _compare_data(own, other, found) < 0:
            return _stop(own, other, found)
    return None


def _list_each_other(own: Introduction, name: str, contacts: Sequence[str], found: Mapping[str, Introduction]) -> bool:
    """Return whether the settings of both nodes put them into one cluster.

    A node of another cluster that does not list this one is a mistake in the list, and stops nothing. Neither do the
    remains of a cluster that was recovered.
    """
    other = found[name]
    is_listed = own.address in other.listed_names
    return name in contacts and is_listed and has_majority(other.configuration, found) and not _is_decided(own, other)


def _is_decided(own: Introduction, other: Introduction) -> bool:
    """Return whether an operator has chosen between the data of two nodes, by a recovery or a forced promotion."""
    if own.configuration is None or other.configuration is None:
        return False
    if _cluster_id(own) == _cluster_id(other):
        return own.node_id != other.node_id and own.configuration.takeovers != other.configuration.takeovers
    return own.replaces(other) or other.replaces(own)


def _compare_data(own: Introduction, other: Introduction, found: Mapping[str, Introduction]) -> int:
    """Return a positive number if the data of this node outranks that of the other, a negative one for the reverse."""
    if own.holdings is None or other.holdings is None:
        return 0
    if _cluster_id(own) == _cluster_id(other) and not (_is_single(own) and _is_single(other)):
        return 0  # they share a log, so the one with less data is behind, or has applied removals
    return _best_of_side(own, other, found).worth - _best_of_side(other, own, found).worth


def _best_of_side(node: Introduction, rival: Introduction, found: Mapping[str, Introduction]) -> Introduction:
    """Return the node that shows the data of this node's side: any member of its cluster may be ahead of it."""
    if _cluster_id(node) == _cluster_id(rival):
        return node
    side = (node, *(each for each in found.values() if _cluster_id(each) == _cluster_id(node)))
    return max(side, key=lambda each: each.worth)


def _cluster_id(node: Introduction) -> str:
    return "" if node.configuration is None else node.configuration.cluster_id


def _describe_sides(own: Introduction, rival: Introduction, found: Mapping[str, Introduction]) -> str:
    theirs = _best_of_side(rival, own, found)
    return f"This node holds {describe(own.holdings)}; {theirs.address} holds {describe(theirs.holdings)}"


def _is_rival(own: Introduction, other: Introduction, *, is_meant: bool) -> bool:
    """Return whether two nodes exclude each other. ``is_meant``: the settings put both into one cluster."""
    if own.configuration is None or other.configuration is None or other.address == own.address:
        return False
    if _is_decided(own, other):
        return False
    if other.configuration.cluster_id != own.configuration.cluster_id:
        return is_meant and _is_single(own)
    # The only voter makes all configurations. If another node has a newer one, this folder is an old copy.
    # It must be committed: a leader sends entries before its own disk has them, and loses them in a crash.
    has_later_index = other.committed_configuration_index > own.configuration_index
    # After a snapshot, a member has the same configuration under the index of that snapshot.
    is_newer = has_later_index and other.configuration != own.configuration
    return other.node_id == own.node_id or (_is_single(own) and is_newer)


def has_majority(configuration: Configuration | None, found: Mapping[str, Introduction]) -> bool:
    """Return whether a majority of the voters of a cluster answers, each with its data."""
    if configuration is None:
        return False
    cluster_id, voters = configuration.cluster_id, configuration.voters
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
    if own.site:  # it was restored, and the member that it once joined may be lost with the other site
        contacts = [name for name in contacts if name in own.listed_names]
    if own.address not in contacts:
        return list(contacts)
    return [name for name in contacts if name == home or name < own.address]


def _home(node: Introduction) -> str | None:
    """Return the address of a node according to its own data; None if it is no member there."""
    member = None if node.configuration is None else node.configuration.find(node.node_id)
    return None if member is None else member.address


def _is_single(node: Introduction) -> bool:
    return node.configuration is not None and node.configuration.voters == (node.node_id,)


def _stop(own: Introduction, rival: Introduction, found: Mapping[str, Introduction]) -> Stop:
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
        f"{problem}. {_describe_sides(own, rival, found)}. To go on with the data of {rival.address}, move the data "
        "folder of this node aside and start it again: it then joins. To go on with the data of this node instead, "
        "stop the others, move their folders aside, and start this node first"
    )
