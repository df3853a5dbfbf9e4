"""Recognizes a way back to a version from before values were extracted: it would bring retired passwords back."""

from collections.abc import Iterator
from typing import TYPE_CHECKING, Final, NamedTuple

from nacos_core.common.names import Key
from nacos_core.common.wording import Message, Parameter
from nacos_core.errors import ConfigRefused
from nacos_core.features.config.change_sets import ApplyChanges
from nacos_core.features.config.commands import PublishConfig
from nacos_core.features.config.edits import ConfigEdit
from nacos_core.features.config.templates.value_uses import list_stored_references
from nacos_core.features.values.state import Value, Values
from nacos_core.formats.masking import hiding

if TYPE_CHECKING:
    from nacos_core._core import ConfigView, HistoryEvent
    from nacos_core.replication.state_machine import StateMachine

_RETIRED_BYTES_MIN: Final = 4
"""Shorter texts occur in contents by chance."""

_REMEDY: Final = t"repeat the rollback with {Parameter('values', False, query='values=false')}"


class Suspect(NamedTuple):
    """A version that lacks references of the latest one."""

    event: HistoryEvent
    secret_texts: frozenset[str]
    """Of the secrets that it does not refer to."""

    def check(self, remedy: Message = _REMEDY) -> None:
        """Raise ``ConfigRefused`` if it is plain, or has a secret of its own. Servers call this in a worker thread."""
        event, old = self.event, self.event.config
        if not old.values or hiding.locate(old.text, old.type, event.data_id, self.secret_texts):
            raise ConfigRefused(
                t"event {event.id} of {event.group}/{event.data_id} lacks references to values that the template has "
                t"got since. Clients would get its old texts, such as a retired password, and no later change of those "
                t"values. Edit the template instead, or {remedy}"
            )


def find_suspect(state: StateMachine, event: HistoryEvent, *, may_read: bool) -> Suspect | None:
    """Return the version of an event if the rollback to it needs a check.

    Args:
        may_read: the user may read the configuration. For others, a search for secrets would confirm guesses.
    """
    key = event.namespace, event.group, event.data_id
    latest = _find_latest(state, key)
    if latest is None or not latest.values:
        return None
    secrets = []
    for reference in set(list_stored_references(key, latest)) - set(list_stored_references(key, event.config)):
        secrets += [each for each in state[Values].list_remembered(reference) if each.is_secret]
    if event.config.values and not secrets:
        return None
    return Suspect(event, frozenset(_list_texts_known_in(event.namespace, secrets) if may_read else ()))


def _find_latest(state: StateMachine, key: Key) -> ConfigView | None:
    """Return the formal version, or the last one of a removed configuration."""
    if (present := state.hub.configs.get(*key)) is not None:
        return present
    _, events = state.hub.configs.history(*key, 0, 100)  # those of gray releases that ended with the removal are newer
    return next((each.config for each in events if each.gray is None), None)


def _list_texts_known_in(namespace: str, values: list[Value]) -> Iterator[str]:
    """Yield each text that these values had while the templates of a namespace could refer to them."""
    for value in values:
        for each in value.versions:
            if each.text and namespace in (value.namespace, *each.shared_with):
                yield each.text


def find_retired(state: StateMachine, command: ApplyChanges, edit: ConfigEdit) -> list[str]:
    """Return the secrets of a template whose earlier texts an undo would put into it, instead of references to them."""
    current, values = state.hub.configs.get(*edit.key), state[Values]
    if current is None or not current.values or not isinstance(edit, PublishConfig):
        return []
    references = set(list_stored_references(edit.key, current)) - {each.reference for each in command.values}
    found = []
    for value in filter(None, map(values.get, sorted(references))):
        retired = _list_retired(values, value, current.content)
        if value.is_secret and any(each in edit.content for each in retired):
            found.append(f"the value {value.reference}, whose retired text {'/'.join(edit.key)} would get back")
    return found


def _list_retired(values: Values, value: Value, template: bytes) -> Iterator[bytes]:
    """Yield the earlier texts of a value, except short ones and those that a template contains anyway."""
    for remembered in values.list_remembered(value.reference):
        for each in remembered.versions:
            text = (each.text or "").encode()
            if each.text != value.current.text and len(text) >= _RETIRED_BYTES_MIN and text not in template:
                yield text
