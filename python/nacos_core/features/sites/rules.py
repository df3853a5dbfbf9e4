"""When a site may be promoted by force, and with whose data."""

from collections.abc import Mapping

import msgspec

from nacos_core.consensus.raft.configuration import Configuration
from nacos_core.errors import MembershipRefused


class Position(msgspec.Struct, frozen=True, array_like=True):
    """The end of a member's log, and its contact with a leader."""

    last_term: int
    last_index: int
    stamp_ms: int
    """Of the last write that it has applied; 0 if there was none."""
    leader_id: str = ""
    """The leader that it hears now."""
    silent_seconds: float | None = None
    """The time since the last message of a leader; None: there was none since its start."""
    can_lead: bool = True
    is_outdated: bool = False
    term: int = 0
    """Its current term; 0 from 0.4.0."""


def choose_successor(configuration: Configuration, site: str, positions: Mapping[str, Position]) -> str | None:
    """Return the member with the newest data of a site; None if that site already leads.

    Args:
        positions: of the members that have answered, by their ids.

    Raises:
        MembershipRefused: the promotion must not be forced.
    """
    node_ids = configuration.ids_in(site)
    has_begun = any(each.is_outdated for each in positions.values())
    if leader_id := next((each.leader_id for each in positions.values() if each.leader_id), ""):
        if leader_id in node_ids and (has_begun or configuration.primary_site == site):
            return None
        raise MembershipRefused(
            f"the site {configuration.site_of(leader_id)} answers and takes writes: promote {site} without --force, "
            "which loses nothing"
        )
    fit = [node_id for node_id, each in positions.items() if each.can_lead]
    if not has_begun and _is_majority(fit, configuration.voters):
        raise MembershipRefused("a majority of the voters answers and is electing a leader: try again without --force")
    if not configuration.standby_site:
        raise MembershipRefused(f"{site} is the only site: start its members, or use `nacos-core cluster recover`")
    candidates = [node_id for node_id in fit if node_id in node_ids]
    if not _is_majority(candidates, node_ids):
        missing = sorted(each.address for each in configuration.members if each.node_id in {*node_ids} - {*fit})
        raise MembershipRefused(
            f"only {len(candidates)} of the {len(node_ids)} members of the site {site} answer and are intact, which is "
            f"no majority: start or repair {', '.join(missing)}, or use `nacos-core cluster recover`"
        )
    return max(candidates, key=lambda each: (positions[each].last_term, positions[each].last_index, each))


def _is_majority(node_ids: list[str], among: tuple[str, ...]) -> bool:
    return 2 * len({*node_ids}.intersection(among)) > len(among)
