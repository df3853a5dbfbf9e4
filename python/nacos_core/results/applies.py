"""Results about applies of folders."""

from typing import Literal, TypeAlias

import msgspec


class ApplySummary(msgspec.Struct, rename="camel"):
    """An apply, as far as the user may view its configurations."""

    id: int
    time: int
    user: str | None
    message: str
    namespaces: list[str]
    created_count: int
    changed_count: int
    removed_count: int
    undoes: int | None
    """The apply that this one has taken back."""
    undone_by: int | None
    """The apply that has taken this one back."""
    values_count: int
    change_id: str
    warnings: list[str] = []
    """Only in the response to the apply: namespaces of its values that do not exist."""


class AppliedConfig(msgspec.Struct, rename="camel"):
    """A change of an apply."""

    namespace_id: str
    group_name: str
    data_id: str
    operation: str
    """I (created), U (changed) or D (removed)."""
    event_id: int
    """Its event in the history."""


class AppliedValue(msgspec.Struct, rename="camel"):
    """A change of a named value in an apply."""

    namespace_id: str
    name: str
    operation: str
    """I (created), U (changed) or D (removed)."""


class ApplyDetails(msgspec.Struct, rename="camel"):
    """An apply with its changes."""

    summary: ApplySummary
    changes: list[AppliedConfig]
    values: list[AppliedValue]


Standing: TypeAlias = Literal["confirmed", "other-user", "changed", "unconfirmed"]


class ServerChange(msgspec.Struct, rename="camel"):
    """A change in the history of a configuration or value."""

    time: int
    user: str | None
    message: str


class VersionStanding(msgspec.Struct, rename="camel"):
    """How a version relates to the last apply of a folder."""

    standing: Standing
    """`confirmed`: that apply has made or found it. `other-user`: the same, but only for the folder of another user.
    `changed`: that apply had another version. `unconfirmed`: no such apply is known."""
    folder_user: str | None
    """The author of that apply, if it is known."""
    changes: list[ServerChange]
    """The latest changes since then that the history still has, the newest first; none if it is confirmed."""


class Standings(msgspec.Struct, rename="camel"):
    """The standings of versions, in the order of the request."""

    is_recorded: bool
    """False, and no versions: the cluster records no applies of folders until its upgrade is finished."""
    versions: list[VersionStanding]
