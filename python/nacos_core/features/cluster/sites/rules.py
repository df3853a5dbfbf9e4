"""When a site may be promoted by force, and with whose data."""

from collections.abc import Mapping
from typing import Final

import msgspec

from nacos_core.common.wording import Parameter, action
from nacos_core.consensus.raft.configuration import Configuration
from nacos_core.consensus.raft.eras import era_of
from nacos_core.consensus.sites.lineage import is_backed
from nacos_core.errors import MembershipRefused

_FORCE: Final = Parameter("force", True)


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
    """Its current term."""
    configuration: Configuration | None = None
    """The members that it knows; None if it is empty."""

    @property
    def log_end(self) -> tuple[int, int]:
        """Higher for a newer log."""
        return self.last_term, self.last_index


def choose_successor(configuration: Configuration, site: str, positions: Mapping[str, Position]) -> str | None:
    """Return the member with the newest data of a site; None if that site already leads.

    Args:
        configuration: that of the member which has got the command.
        positions: of the members that have answered, by their ids.

    Raises:
        MembershipRefused: the promotion must not be forced.
    """
    newest = max(positions.values(), key=lambda each: each.log_end).configuration or configuration
    if _leads_already(newest, site, positions):
        return None
    if not configuration.standby_site:
        raise MembershipRefused(t"{site} is the only site: start its members, or use {action('cluster recover')}")
    fit = [node_id for node_id, each in positions.items() if each.can_lead and node_id in configuration.ids_in(site)]
    chosen_id = max(fit, key=lambda each: (positions[each].log_end, each), default="")
    known_to_chosen = positions[chosen_id].configuration if fit else None
    _check_electorate(known_to_chosen or configuration, site, fit)
    _check_present(newest, site, chosen_id, fit)
    return chosen_id


def _leads_already(newest: Configuration, site: str, positions: Mapping[str, Position]) -> bool:
    """Return whether a site leads, or is about to, so that a repeated command has nothing to do.

    Raises:
        MembershipRefused: the cluster has a leader, or can elect one, without that site being promoted.
    """
    has_begun = any(each.is_outdated for each in positions.values())
    leader_id = next((each.leader_id for each in positions.values() if each.leader_id), "")
    if leader_id:
        if leader_id in newest.ids_in(site) and (has_begun or newest.primary_site == site):
            return True
        raise MembershipRefused(
            t"the site {newest.site_of(leader_id)} answers and takes writes: promote {site} without {_FORCE}, "
            t"which loses nothing"
        )
    if not _can_elect(newest, positions):
        return False
    if has_begun and newest.primary_site == site:
        return True
    raise MembershipRefused(t"a majority of the voters answers and is electing a leader: try again without {_FORCE}")


def _check_present(newest: Configuration, site: str, chosen_id: str, fit_ids: list[str]) -> None:
    """Refuse a successor whose members are no longer those of the site in the newest log."""
    if chosen_id not in newest.node_ids or not is_backed(newest, site, fit_ids):
        present = ", ".join(sorted(newest.require(each).address for each in newest.ids_in(site))) or "no members"
        raise MembershipRefused(
            f"this member is out of date, or was removed: the site {site} now has {present}. Start a majority of "
            "them, and send the command to one with the present data"
        )


def _can_elect(newest: Configuration, positions: Mapping[str, Position]) -> bool:
    """Return whether the voters of the newest log can elect a leader without a further era."""
    era = max(era_of(each.last_term) for each in positions.values())
    if any(
        each.is_outdated and (era_of(each.last_term) == era or era_of(each.term) > era) for each in positions.values()
    ):
        return False  # a later promotion was interrupted, or its site is lost
    fit = [node_id for node_id, each in positions.items() if each.can_lead and node_id in newest.voters]
    return _is_majority(fit, newest.voters) and any(era_of(positions[each].last_term) == era for each in fit)


def _check_electorate(configuration: Configuration, site: str, fit_ids: list[str]) -> None:
    node_ids = configuration.ids_in(site)
    if not _is_majority(fit_ids, node_ids):
        missing = sorted(configuration.require(each).address for each in node_ids if each not in fit_ids)
        raise MembershipRefused(
            t"only {len(node_ids) - len(missing)} of the {len(node_ids)} members of the site {site} answer and are "
            t"intact, which is no majority: start or repair {', '.join(missing)}. If they run, send the command to one "
            t"of them; if they are lost, use {action('cluster recover')}"
        )


def _is_majority(node_ids: list[str], among: tuple[str, ...]) -> bool:
    return 2 * len({*node_ids}.intersection(among)) > len(among)
