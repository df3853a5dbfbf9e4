"""Finds the values that templates use, and the secrets among them that a user may not put into a configuration."""

from collections.abc import Callable, Iterator
from typing import TYPE_CHECKING, Literal

from nacos_core.common.names import Key
from nacos_core.features.config.change_sets import find_filler
from nacos_core.features.config.edits import ConfigEdit
from nacos_core.features.config.gray_commands import PromoteGray
from nacos_core.features.config.refills import Refill
from nacos_core.features.values.filling import Filler, parse
from nacos_core.features.values.state import Value, reference_of
from nacos_core.replication.commands import Command, walk

if TYPE_CHECKING:
    from nacos_core._core import Configs, ConfigView
    from nacos_core.replication.state_machine import StateMachine

type May = Callable[[Literal["r", "u"], Literal["config", "value"], Key], bool]
"""Returns whether a user has a right."""


def list_references(key: Key, content: bytes, type: str) -> list[str]:
    """Return the full names of the values of a template, each once. Raise ``CommandRefused`` if it is malformed."""
    references = parse(key, content, type).references
    return list(dict.fromkeys(reference_of(namespace or key[0], name) for namespace, name in references))


def list_stored_references(key: Key, version: ConfigView, default_type: str = "") -> list[str]:
    """Return the same for a stored version, which may be plain. A gray release may lack a type of its own."""
    return list_references(key, version.content, version.type or default_type) if version.values else []


def list_new_references(configs: Configs, edit: ConfigEdit) -> list[str]:
    """Return the same for the version that an edit would give to clients."""
    new = edit.new_version(configs)
    return [] if new is None or not new.is_template else list_references(edit.key, new.content, new.type)


def find_forbidden(state: StateMachine, command: Command, may: May) -> Iterator[Value | None]:
    """Yield for each part of a command the first secret that it adds without the right ``u``, or None.

    The parts of an approval are left out: they are checked with the rights of their author.

    Raises:
        CommandRefused: a template is malformed, or one of its values is missing.
    """
    filler = find_filler(command, state)
    for each in walk(command, state, stop=lambda it: it.has_authorized_parts):
        if isinstance(each, ConfigEdit) and not isinstance(each, Refill | PromoteGray):  # they add no reference
            yield _find_in_edit(state.hub.configs, each, filler, may)
        else:
            yield None


def explain_forbidden(user: str | None, secret: Value) -> str:
    """Return the text for a result of ``find_forbidden``."""
    return f"'{user}' needs the right 'u' on {secret.namespace}:*:value/{secret.name} to refer to this secret"


def _find_in_edit(configs: Configs, edit: ConfigEdit, filler: Filler, may: May) -> Value | None:
    readable = None
    for reference in list_new_references(configs, edit):
        if (value := filler.find(reference, edit.namespace)) is None:
            edit.fill(configs, filler)  # refuses it now: it may be a secret when it is applied
        elif value.is_secret and not may("u", "value", (value.namespace, "*", value.name)):
            readable = _find_readable(configs, edit, may) if readable is None else readable
            if reference not in readable:
                return value
    return None


def _find_readable(configs: Configs, edit: ConfigEdit, may: May) -> set[str]:
    """Return the values that the user gets already, from the stored versions that an edit replaces."""
    replaced = edit.replaced_versions(configs) if may("r", "config", edit.key) else []
    return {reference for each in replaced for reference in list_stored_references(edit.key, each)}
