"""Turns the working state of a plan into the result that callers get, which has no secret unless they ask."""

from collections.abc import Mapping

from nacos_core.client.administration.folders.drift import Drift
from nacos_core.client.administration.folders.plan import Plan, Step
from nacos_core.client.administration.folders.values import ValueStep
from nacos_core.results import applies
from nacos_core.results.applies import ConfigName, OldAndNew, PlannedConfig, PlannedValue, ValueName


def describe_plan(
    found: Plan, drift: Drift, opened: list[applies.AffectedChange], *, is_revealed: bool
) -> applies.Plan:
    """Return a plan without its errors and warnings."""

    def describe(step: Step) -> PlannedConfig:
        difference = step.compare_contents(is_revealed=is_revealed)
        return PlannedConfig(step.action, *step.key, _name_sides(step.compare_attributes()), difference)

    def describe_value(step: ValueStep) -> PlannedValue:
        attributes = _name_sides(step.compare(is_revealed=is_revealed))
        return PlannedValue(step.action, *step.key, attributes, found.values.users[step.key])

    return applies.Plan(
        changes=[describe(each) for each in found.steps],
        values=[describe_value(each) for each in found.values.steps],
        missing_secrets=[ValueName(*key) for key in found.values.missing_secrets],
        new_namespaces=found.new_namespaces,
        unchanged_count=len(found.unchanged),
        unchanged=[ConfigName(*key) for key in sorted(found.unchanged)],
        only_on_server=[ConfigName(*key) for key in sorted((*found.unmanaged, *found.kept))],
        values_only_on_server=[ValueName(*key) for key in found.values.unmanaged],
        drift=drift.describe(),
        open_changes=opened,
        is_atomic=found.is_atomic,
        prunable_count=len(found.unmanaged) + len(found.values.unmanaged),
    )


def _name_sides(pairs: Mapping[str, tuple[str | None, str | None]]) -> dict[str, OldAndNew]:
    return {name: OldAndNew(*pair) for name, pair in pairs.items()}
