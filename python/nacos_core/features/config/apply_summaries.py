"""An apply as the routes of applies show it. They are views of the record of its change."""

from collections.abc import Iterable

import msgspec

from nacos_core.features.change_log.records import ConfigItem, Record, ValueItem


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


class ApplyDetails(msgspec.Struct, rename="camel"):
    """An apply with its changes."""

    summary: ApplySummary
    changes: list[AppliedConfig]
    values: list[AppliedValue]


def describe_apply(
    record: Record, configs: Iterable[ConfigItem], own_values: Iterable[ValueItem], undone_by: int | None = None
) -> ApplyDetails:
    """Return an apply with those of its items that a user may know of."""
    changes = [AppliedConfig(*each.key, each.operation, each.event_id) for each in configs]
    values = [AppliedValue(each.namespace, each.name, each.operation) for each in own_values]
    created, changed, removed = (sum(each.operation == letter for each in changes) for letter in "IUD")
    undone_prefix, _, undone_number = record.undoes.partition("-")
    summary = ApplySummary(
        record.find_number("apply"),
        time=record.time_ms,
        user=record.user,
        message=record.message,
        namespaces=sorted({each.namespace_id for each in changes} | {each.namespace_id for each in values}),
        created_count=created,
        changed_count=changed,
        removed_count=removed,
        undoes=int(undone_number) if undone_prefix == "apply" else None,
        undone_by=undone_by,
        values_count=len(values),
        change_id=record.id,
    )
    return ApplyDetails(summary, changes, values)
