"""Warns of values that go to a namespace whose id is probably mistyped."""

from typing import TYPE_CHECKING

from nacos_core.common.names import DEFAULT_NAMESPACE
from nacos_core.features.config.change_sets import ApplyChanges
from nacos_core.features.namespaces.state import Namespaces
from nacos_core.replication.commands import Command, walk

if TYPE_CHECKING:
    from nacos_core.replication.state_machine import StateMachine


def warn_of_namespaces(state: "StateMachine", command: Command) -> list[str]:
    """Return a warning for each namespace that gets a value, but was not created and has no configuration."""
    unknown = set()
    for each in walk(command, state, stop=lambda it: isinstance(it, ApplyChanges)):
        if isinstance(each, ApplyChanges):
            known = {DEFAULT_NAMESPACE, *each.new_namespaces, *(it.namespace for it in each.edits())}
            unknown |= {it.namespace for it in each.values if it.text is not None} - known
    return [
        f"there is no namespace {name}, and no configuration uses that id: check its spelling, or run "
        f"`nacos-core namespace add {name}`"
        for name in sorted(unknown)
        if state[Namespaces].get(name) is None and not state.hub.configs.count(name)
    ]
