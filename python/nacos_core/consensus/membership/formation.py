"""Cluster formation: how an empty node becomes a member.

The first configuration is created once, by the first node of the list. It does this when every listed node reports that
it is empty and has the same list. The others copy that configuration from any node that has it. A node that finds a
cluster which does not know it is not an initial member, or has lost its data. It joins like any other new node: under a
new id, and without a vote until it has caught up. So no vote that it may have lost is cast twice.

Membership is certain only once a committed configuration contains the node. Before that, the leader that added it may
lose its leadership and this log entry. Then no member knows the node, although it may already have a part of the log,
and it must ask to join again. The same applies to an initial member whose address changed before it learned of its
cluster: the others cannot reach it.
"""

from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass
from itertools import combinations
from typing import NamedTuple

from nacos_core.consensus.membership.requests import Introduction
from nacos_core.consensus.raft.configuration import Configuration, Member
from nacos_core.consensus.raft.machine import BOOTSTRAP_INDEX


@dataclass(frozen=True, slots=True)
class Wait:
    """Wait; nothing can be done yet."""

    reason: str


@dataclass(frozen=True, slots=True)
class Adopt:
    """Start with this first configuration, which contains this node as a voter."""

    configuration: Configuration


@dataclass(frozen=True, slots=True)
class Follow:
    """Start as a member: the cluster knows this node and its address, and will send it the log."""

    configuration: Configuration


@dataclass(frozen=True, slots=True)
class AskToJoin:
    """Ask to join: the cluster does not know this node or its current address.

    The nodes in ``names`` are in order of preference. Nodes that were partitioned or removed have an older
    configuration and no leader, so they come last.
    """

    names: tuple[str, ...]
    configuration: Configuration
    """The newest known configuration. Its members can be asked too if the nodes named at the start no longer exist."""


type Decision = Wait | Adopt | Follow | AskToJoin


class _Known(NamedTuple):
    """The configuration that one node knows."""

    log_index: int
    sender: str
    configuration: Configuration


def decide(
    own: Introduction,
    names: tuple[str, ...],
    introductions: Mapping[str, Introduction],
    new_cluster_id: Callable[[], str],
) -> Decision:
    """Decide the next step of a node that is not certain to be a member.

    Args:
        names: the listed nodes, including this one, in the same order on every node.
        introductions: introductions of these and other nodes, by name. Unreachable nodes are missing.
    """
    for other in introductions.values():
        if other.node_id == own.node_id:
            return _wait_for_copies(own, other)
    current = _drop_replaced(introductions)
    unlisted = [name for name in current if name not in names]
    known = _of_cluster(own, [*names, *unlisted], current)
    if known:
        return _enter_cluster(own, introductions, known)
    if own.configuration is not None:
        return Wait(f"waiting for the other members of cluster {own.configuration.cluster_id}")
    if own.is_standby:
        return Wait(
            f"a standby begins no cluster: waiting for a member of the primary site at {', '.join(names)}. If that "
            "site is lost, name a running member in the setting `join`"
        )
    for name, introduction in introductions.items():
        if name not in current:
            return Wait(f"{name} belongs to a cluster that was replaced: join {introduction.replaced_by} instead")
        if name in names and (disagreement := _find_disagreement(own, name, introduction)):
            return disagreement
    return _begin_cluster(own, names, introductions, new_cluster_id)


def _enter_cluster(own: Introduction, introductions: Mapping[str, Introduction], known: Sequence[_Known]) -> Decision:
    """Decide for a node that has found its cluster. ``known`` begins with the newest configuration."""
    index, sender, newest = known[0]
    if index == BOOTSTRAP_INDEX and own.configuration is None and newest.find(own.node_id) is not None:
        return Adopt(newest)
    if _has_node(newest, own):
        return Follow(newest)
    if own.site and not all(member.peer_port for member in newest.members):
        return Wait(f"waiting until the cluster of {sender} has stored the site and address of its first member")
    # A new node replaces the member at its address, which must not happen to a member that has only moved.
    if moved := _find_moved(newest.at(own.address), introductions):
        return Wait(f"waiting until the cluster knows that node {moved.node_id} has moved to {moved.address}")
    unaware = [each.sender for each in known if not _has_node(each.configuration, own)]
    return AskToJoin(tuple(unaware), newest)


def _has_node(configuration: Configuration, node: Introduction) -> bool:
    return configuration.has_at(node.node_id, node.address, node.peer_port)


def _find_moved(member: Member | None, introductions: Mapping[str, Introduction]) -> Introduction | None:
    """Return the introduction of a member that now runs at another address."""
    if member is None:
        return None
    for other in introductions.values():
        if other.node_id == member.node_id and other.address != member.address:
            return other
    return None


def _find_disagreement(own: Introduction, name: str, other: Introduction) -> Wait | None:
    """Return why two listed nodes cannot begin a cluster together, if their options differ."""
    if other.site != own.site or other.is_standby:
        theirs = f"is in the site {other.site}" if other.site else "has no site"
        return Wait(f"{name} {theirs}: the first members need the same setting `site`, and a standby joins them later")
    if other.listed != own.listed:
        return Wait(f"{name} was started with another list of members: {other.listed or 'none'}")
    return None


def _begin_cluster(
    own: Introduction,
    names: tuple[str, ...],
    introductions: Mapping[str, Introduction],
    new_cluster_id: Callable[[], str],
) -> Decision:
    """Create the first configuration, if this node is the first of the list and all others have answered."""
    missing = [name for name in names if name != own.address and name not in introductions]
    if missing:
        return Wait(f"waiting for {', '.join(missing)}")
    if own.address != names[0]:
        return Wait(f"waiting for {names[0]} to begin")
    nodes = (own, *(introductions[name] for name in names if name != own.address))
    for one, other in combinations(nodes, 2):
        if one.node_id == other.node_id:
            return _wait_for_copies(one, other)
    members = [Member(node.node_id, node.address, node.peer_port, site=own.site) for node in nodes]
    return Adopt(Configuration.make(new_cluster_id(), members, min(node.version for node in nodes)))


def is_invited(own: Introduction, configuration: Configuration, introductions: Mapping[str, Introduction]) -> bool:
    """Return whether an empty node may begin the standby site without ``--standby``: a member of another site seeks it.

    That happens after a restore in the second site. The options of the first one would begin a new cluster.
    """
    if not own.site or configuration.primary_site in ("", own.site):
        return False
    members = (each for each in introductions.values() if configuration.find(each.node_id))
    # A member list names one site, so a node in it with another site has a mistake in --site.
    unlisting = (each for each in members if own.address not in each.listed_names or each.is_standby)
    newcomers = [name for name in (own.address, *own.listed_names) if configuration.at(name) is None]
    return any(each.seeks(name) for each in unlisting for name in newcomers)


def find_former_cluster(
    address: str, node_id: str, cluster_id: str, introductions: Mapping[str, Introduction]
) -> Configuration | None:
    """Return the newest configuration of the cluster of a damaged member, if that member is still in it.

    ``node_id`` and ``cluster_id`` are empty if the damage has hit them.
    """
    known = []
    for name, each in introductions.items():
        found = each.configuration
        if found and (found.cluster_id == cluster_id if cluster_id else found.at(address)):
            known.append(_Known(each.configuration_index, name, found))
    if not known:
        return None
    newest = max(known, key=lambda each: each.log_index).configuration
    return newest if newest.find(node_id) or newest.at(address) else None


def _drop_replaced(introductions: Mapping[str, Introduction]) -> dict[str, Introduction]:
    """Return the nodes except the members of a cluster that was recovered without them."""
    known = introductions.values()
    return {
        name: each
        for name, each in introductions.items()
        if not each.replaced_by and not any(other.replaces(each) for other in known)
    }


def _wait_for_copies(one: Introduction, other: Introduction) -> Wait:
    return Wait(
        f"{one.address} and {other.address} are both node {one.node_id}: list each node once, and move copies of a "
        "data folder aside"
    )


def _of_cluster(own: Introduction, names: Sequence[str], introductions: Mapping[str, Introduction]) -> list[_Known]:
    """Return the configurations that the members of one cluster know, the newest first.

    This is the cluster of the node, or else the first one found.
    """
    found = []
    for name in names:
        introduction = introductions.get(name)
        if introduction is not None and introduction.configuration is not None:
            found.append(_Known(introduction.configuration_index, name, introduction.configuration))
    if not found:
        return []
    cluster_id = (own.configuration or found[0].configuration).cluster_id
    of_cluster = [each for each in found if each.configuration.cluster_id == cluster_id]
    return sorted(of_cluster, key=lambda each: each.log_index, reverse=True)
