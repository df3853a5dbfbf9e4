"""The member list of the settings, compared with the members of the cluster and with the nodes that answer.

In all functions, ``found`` has the introductions of the nodes that answered, by the name under which they were asked.
"""

from collections.abc import Collection, Iterator, Mapping, Sequence

from nacos_core.common.wording import action
from nacos_core.consensus.membership.data_summary import describe
from nacos_core.consensus.membership.requests import Introduction
from nacos_core.consensus.raft.configuration import Configuration, Member
from nacos_core.system.troubles import Trouble

type Found = Mapping[str, Introduction]


def moved_members(configuration: Configuration, found: Found) -> dict[str, Introduction]:
    """Return the members that answer only at another address than their stored one, by their ids."""
    members = [each for each in found.values() if _is_member(each, configuration) and not each.is_waiting]
    stayed = {each.node_id for each in members if configuration.has_at(each.node_id, each.address, each.peer_port)}
    return {each.node_id: each for each in members if each.node_id not in stayed}


def replaced_member(configuration: Configuration, listed: Sequence[str], found: Found) -> Member | None:
    """Return the member that a new node replaces according to its list: one that is neither listed nor running.

    The list counts only if all nodes on it answer, and no member that answers is missing. Otherwise a member may just
    have another address, or the list is not meant to be complete.
    """
    if any(name not in found for name in listed):
        return None
    answering = {node_id for each in found.values() for node_id in (each.node_id, *each.reached_ids)}
    unlisted = _unlisted(configuration, listed, found)
    return unlisted[0] if unlisted and not any(member.node_id in answering for member in unlisted) else None


def replaced_members(configuration: Configuration, found: Found) -> list[Member]:
    """Return the members at whose addresses an empty node answers instead."""
    answering = {each.node_id for each in found.values()}
    empty = {each.address for each in found.values() if each.configuration is None}
    return [each for each in configuration.members if each.address in empty and each.node_id not in answering]


def lost_majority(configuration: Configuration, found: Found) -> Trouble | None:
    """Return the trouble of a cluster in which so many voters were replaced by empty nodes that no majority is left."""
    voters = [member for member in configuration.members if member.part == "voter"]
    lost = sorted(each.address for each in replaced_members(configuration, found) if each in voters)
    if 2 * len(lost) < len(voters):
        return None
    remedy = t"make a new cluster from a member with {action('cluster recover')}"
    if configuration.standby_site:
        remedy = t"run {action('cluster promote', configuration.standby_site, force=True)}"
    text = t"{', '.join(lost)} returned without data, so no majority is left: put the data folders back, or {remedy}"
    return Trouble.of("lost_data", text, tuple(lost))


def differences(
    configuration: Configuration, listed: Sequence[str], found: Found, changed: Collection[str]
) -> Iterator[Trouble]:
    """Yield the differences between the list and the members.

    Args:
        changed: addresses that were added or removed while this node ran. Its list cannot know that.
    """
    addresses = {member.address for member in configuration.members}
    for name in listed:
        node = found.get(name)
        if node is not None and node.configuration is not None and not _is_of_cluster(node, configuration):
            kind, problem = "other_cluster", f"belongs to another cluster and holds {describe(node.holdings)}"
        elif name in addresses or name in changed or (node is not None and _is_member(node, configuration)):
            continue
        else:
            kind, problem = "not_a_member", "is no member"
        remedy = "move any data folder of it aside and start it, or take it off the list"
        yield Trouble(kind, f"{name} is in the member list, but {problem}: {remedy}", (name,))
    if not listed:
        return
    for member in _unlisted(configuration, listed, found):
        name = member.address
        if name not in changed:
            remedy = f"add it to the list, or run `nacos-core cluster remove {name}`"
            yield Trouble("not_listed", f"{name} is a member, but is not in the member list: {remedy}", (name,))


def find_foreign(configuration: Configuration, sought: Sequence[str], found: Found) -> Iterator[Trouble]:
    """Yield a trouble for each node of another cluster at an address of ``--join`` or of a former member."""
    for name, node in found.items():
        theirs = node.configuration
        if (
            name in sought
            and theirs
            and theirs.cluster_id not in (configuration.cluster_id, *configuration.replaced_ids)
        ):
            text = (
                f"{name} is in --join or was a member, but belongs to another cluster and holds "
                f"{describe(node.holdings)}: stop the members of the unwanted cluster, move their data folders aside "
                "and start them again; or restart this node with a member of its own cluster in --join"
            )
            yield Trouble("other_cluster", text, (name,))


def copies(configuration: Configuration, found: Found) -> Iterator[Trouble]:
    """Yield a trouble for each node that takes part under the id of a member which answers elsewhere."""
    running = {(each.node_id, each.address) for each in found.values() if not each.is_waiting}
    for node_id, name in sorted(running):
        member = configuration.find(node_id)
        if member is not None and name != member.address and (node_id, member.address) in running:
            remedy = "stop it, move that folder aside, and start it again"
            text = f"{name} runs with a copy of the data folder of {member.address}: {remedy}"
            yield Trouble("copied_folder", text, (name, member.address))


def claim(own: Introduction, other: Introduction) -> Trouble | None:
    """Return the trouble of a node at whose address another cluster expects one of its members."""
    if own.configuration is None or other.configuration is None or _is_of_cluster(other, own.configuration):
        return None
    if other.address == own.address or not other.seeks(own.address):
        return None
    if other.is_waiting and other.worth <= own.worth:
        return None  # it stops by itself
    if own.replaces(other):
        text = (
            f"{other.address} has returned with the data from before `cluster recover`, and refuses clients: "
            "stop it, run `nacos-core cluster set-aside` on its folder, and let it join this cluster"
        )
        return Trouble("replaced_member", text, (other.address,))
    verb = "has" if other.configuration.at(own.address) else "expects"
    text = (
        f"{other.address} belongs to another cluster, which {verb} a member at the address of this node. "
        f"This node holds {describe(own.holdings)}; {other.address} holds {describe(other.holdings)}. To join that "
        "cluster, move the data folder of this node aside and start it with the full member list; otherwise stop that "
        "node or remove this address there"
    )
    return Trouble("two_clusters", text, (other.address,))


def _unlisted(configuration: Configuration, listed: Sequence[str], found: Found) -> list[Member]:
    # The list may name a member differently than the member names itself.
    node_ids = {found[name].node_id for name in listed if name in found}
    named = [each for each in configuration.members if each.address in listed or each.node_id in node_ids]
    sites = {configuration.site_of(each.node_id) for each in named} or {configuration.primary_site}
    # A list need not name the other site.
    return [
        each for each in configuration.members if each not in named and configuration.site_of(each.node_id) in sites
    ]


def _is_of_cluster(node: Introduction, configuration: Configuration) -> bool:
    return node.configuration is not None and node.configuration.cluster_id == configuration.cluster_id


def _is_member(node: Introduction, configuration: Configuration) -> bool:
    return _is_of_cluster(node, configuration) and configuration.find(node.node_id) is not None
