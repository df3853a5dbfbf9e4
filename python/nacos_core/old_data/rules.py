"""The rules of the log that have changed up to 0.8.0. Under ``OLDEST_VERSION`` and later, all of these hold."""

from functools import cache
from typing import TYPE_CHECKING, NamedTuple

from nacos_core.replication.versions import VersionState

if TYPE_CHECKING:
    from nacos_core.replication.state_machine import StateMachine


class Rules(NamedTuple):
    """How the commands of the log are applied under one used version."""

    reviews_resources: bool
    """A review shows resources of the AI registry, instead of their configurations."""
    stores_evidence: bool
    """A rollout stores evidence, and is announced when it waits."""
    numbers_changes: bool
    """Every change has a record and a number."""
    records_used_values: bool
    """A request records the values that it uses."""
    explains_outages: bool
    """The webhook event ``service.down`` has reasons."""
    history_lasts: bool
    """Only the leader deletes records of the past. Before, each store has fixed limits."""
    builds_on_schedules: bool
    """A scheduled change builds on earlier ones."""
    lists_minimums: bool
    """A new minimum for "nearest first" is listed as a change of its service."""
    has_cohorts: bool
    """A rollout has cohorts. Before, all its listeners count together."""
    ids_jump_with_eras: bool
    """The ids of rollouts jump with an era."""
    takes_wide_input: bool
    """An operator may give an instance more than 1,024 characters of metadata."""
    knows_bases: bool
    """A request knows which contents were computed, and its refusals name changes."""
    drops_carried_attributes: bool
    """A scheduled publication drops the present attributes that it carries in place of omitted ones."""
    keeps_former_secrets: bool
    """A removed secret is kept when a plain value takes its name."""
    stores_reason_codes: bool
    """Reasons have codes. Before, they have only the English text."""
    names_changes: bool
    """A refusal names a rollout by its change."""
    keeps_former_passwords: bool
    """All former passwords of the administrator are kept, and a command's change of it is final."""
    has_ids_in_messages: bool
    """The messages in the history name a request or a rollout by the id of its change."""


@cache
def rules_at(used: int) -> Rules:
    """Return the rules of a used version. Never change a number."""
    return Rules(
        reviews_resources=used >= 3,
        stores_evidence=used >= 3,
        numbers_changes=used >= 4,
        records_used_values=used >= 4,
        explains_outages=used >= 4,
        history_lasts=used >= 5,
        builds_on_schedules=used >= 5,
        lists_minimums=used >= 5,
        has_cohorts=used >= 5,
        ids_jump_with_eras=used >= 5,
        takes_wide_input=used >= 6,
        knows_bases=used >= 6,
        drops_carried_attributes=used >= 6,
        keeps_former_secrets=used >= 6,
        stores_reason_codes=used >= 6,
        names_changes=used >= 6,
        keeps_former_passwords=used >= 8,
        has_ids_in_messages=used >= 8,
    )


def rules_of(state: StateMachine) -> Rules:
    """Return the rules under which a state applies its next entry."""
    return rules_at(state[VersionState].used)
