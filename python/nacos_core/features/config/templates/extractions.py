"""Recognizes a way back to a version from before values were extracted: it would bring retired passwords back."""

from typing import TYPE_CHECKING, Final, NamedTuple

from nacos_core.errors import ConfigRefused
from nacos_core.features.config.change_sets import ApplyChanges
from nacos_core.features.config.commands import PublishConfig
from nacos_core.features.config.edits import ConfigEdit
from nacos_core.features.config.templates.value_uses import list_stored_references
from nacos_core.features.values.state import Values
from nacos_core.formats.masking import hiding

if TYPE_CHECKING:
    from nacos_core._core import HistoryEvent
    from nacos_core.replication.state_machine import StateMachine

_RETIRED_BYTES_MIN: Final = 4
"""Shorter texts occur in contents by chance."""


class Suspect(NamedTuple):
    """A version that lacks references of the latest one."""

    event: "HistoryEvent"
    secret_texts: frozenset[str]
    """Of the secrets that it does not refer to."""

    def check(self, remedy: str = "repeat the rollback with --no-values (parameter values=false)") -> None:
        """Raise ``ConfigRefused`` if it is plain, or has a secret of its own. Servers call this in a worker thread."""
        event, old = self.event, self.event.config
        if not old.values or hiding.locate(old.text, old.type, event.data_id, self.secret_texts):
            raise ConfigRefused(
                f"event {event.id} of {event.group}/{event.data_id} lacks references to values that the template has "
                "got since. Clients would get its old texts, such as a retired password, and no later change of those "
                f"values. Edit the template instead, or {remedy}"
            )


def find_suspect(state: "StateMachine", event: "HistoryEvent", *, may_read: bool) -> Suspect | None:
    """Return the version of an event if the rollback to it needs a check.

    Args:
        may_read: the user may read the configuration. For others, a search for secrets would confirm guesses.
    """
    configs, key = state.hub.configs, (event.namespace, event.group, event.data_id)
    latest = configs.get(*key)
    if latest is None:  # the removal shows it; the events of gray releases that ended with it follow
        latest = next((each.config for each in configs.history(*key, 0, 100)[1] if each.gray is None), None)
    if latest is None or not latest.values:
        return None
    dropped = set(list_stored_references(key, latest)) - set(list_stored_references(key, event.config))
    secrets = [each for name in dropped for each in state[Values].list_remembered(name) if each.is_secret]
    if event.config.values and not secrets:
        return None
    versions = (it for each in secrets for it in each.versions if key[0] in (each.namespace, *it.shared_with))
    return Suspect(event, frozenset(each.text for each in versions if each.text and may_read))


def find_retired(state: "StateMachine", command: ApplyChanges, edit: ConfigEdit) -> list[str]:
    """Return the secrets of a template whose earlier texts an undo would put into it, instead of references to them."""
    current, values = state.hub.configs.get(*edit.key), state[Values]
    if current is None or not current.values or not isinstance(edit, PublishConfig):
        return []
    references = set(list_stored_references(edit.key, current)) - {each.reference for each in command.values}
    found = []
    for value in filter(None, map(values.get, sorted(references))):
        versions = (it for each in values.list_remembered(value.reference) for it in each.versions)
        texts = (each.text.encode() for each in versions if each.text and each.text != value.current.text)
        retired = (each for each in texts if len(each) >= _RETIRED_BYTES_MIN and each not in current.content)
        if value.is_secret and any(each in edit.content for each in retired):
            found.append(f"the value {value.reference}, whose retired text {'/'.join(edit.key)} would get back")
    return found
