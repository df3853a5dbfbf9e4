"""An apply as the routes of applies show it. They are views of the record of its change."""

from collections.abc import Iterable

from nacos_core.features.change_store.records import ConfigItem, Record, ValueItem
from nacos_core.results.applies import AppliedConfig, AppliedValue, ApplyDetails, ApplySummary


def describe_apply(
    record: Record, configs: Iterable[ConfigItem], own_values: Iterable[ValueItem], undone_by: int | None = None
) -> ApplyDetails:
    """Return an apply with those of its items that a user may know of."""
    changes = [AppliedConfig(*each.key, each.operation, each.event_id) for each in configs]
    values = [AppliedValue(each.namespace, each.name, each.operation) for each in own_values]
    created, changed, removed = (sum(each.operation == letter for each in changes) for letter in "IUD")
    undone_prefix, _, undone_number = record.undoes.partition("-")
    summary = ApplySummary(
        record.apply_number,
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
