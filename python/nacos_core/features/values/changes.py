"""Changes of values. They are parts of an apply (``ApplyChanges``), which also fills in the templates again."""

from collections import Counter
from collections.abc import Sequence
from typing import Final

import msgspec

from nacos_core.domain.values.rules import check_name, check_size
from nacos_core.errors import CommandRefused, ConfigRefused
from nacos_core.features.changes.store.records import ValueItem
from nacos_core.features.changes.store.state import ChangeStore
from nacos_core.features.values.state import Value, ValueRevision, Values, reference_of

VALUES_COUNT_MAX: Final = 10_000
"""Values of all namespaces."""


class ValueChange(msgspec.Struct, frozen=True, array_like=True, gc=False):
    """The wanted state of a value."""

    namespace: str
    name: str
    text: str | None
    """None removes it."""
    is_secret: bool
    shared_with: tuple[str, ...]
    base: int
    """The revision that the caller has read; 0: the value must not exist."""

    def __repr__(self) -> str:
        return f"ValueChange({self.reference})"  # the text may be a secret

    @property
    def reference(self) -> str:
        """The full name of its value."""
        return reference_of(self.namespace, self.name)

    @property
    def operation(self) -> str:
        """I, U or D, as in the history of configurations."""
        return "D" if self.text is None else "U" if self.base else "I"

    def is_outdated(self, values: Values) -> bool:
        """Return whether the value has changed since the caller read it."""
        old = values.get(self.reference)
        return self.base != (0 if old is None else old.current.revision)

    def concerns_users(self, values: Values) -> bool:
        """Return whether templates must be filled in again. Those of a secret always are: nobody may test a guess."""
        old = values.get(self.reference)
        if old is None:
            return False
        ends_sharing = not set(old.current.shared_with) <= set(self.shared_with)
        return self.is_secret or self.text != old.current.text or ends_sharing

    def build_value(
        self, values: Values, revision: int = 0, now_ms: int = 0, user: str | None = None, message: str = ""
    ) -> Value:
        """Return the value after this change."""
        old = values.remembered(self.reference)
        version = ValueRevision(revision, self.text, self.shared_with, now_ms, user, message)
        # A plain value can take the name of a removed secret, whose texts must not appear in its history.
        earlier = () if old is None or (old.is_secret and not self.is_secret) else old.versions
        return Value(self.namespace, self.name, self.is_secret, (version, *earlier[: values.versions_count_max - 1]))


def build_reversal(values: Values, store: ChangeStore, item: ValueItem, revision: int) -> ValueChange:
    """Return the change that takes back the one with this revision. It is outdated unless the value is as then.

    Raises:
        ConfigRefused: the earlier version is no longer kept.
    """
    reference = reference_of(item.namespace, item.name)
    value = values.remembered(reference)
    is_secret, base = value is not None and value.is_secret, 0 if item.operation == "D" else revision
    if base and value is not None and not value.is_removed and _is_back_at(value, revision, store):
        base = value.current.revision
    if not item.base:  # it did not exist before: the change has added it, or found nothing to remove
        return ValueChange(item.namespace, item.name, None, is_secret, (), base)
    holder = values.find_by_revision(reference, item.base)
    if holder is None or (old := holder.find_version(item.base)) is None:
        raise ConfigRefused(f"the old text of {reference} is no longer kept")
    return ValueChange(item.namespace, item.name, old.text, holder.is_secret, old.shared_with, base)


def _is_back_at(value: Value, revision: int, store: ChangeStore) -> bool:
    """Return whether a value is as at a revision. For a secret only undos count: its text would confirm a guess."""
    now, then = value.current, value.find_version(revision)
    if not value.is_secret and then is not None:
        return (now.text, now.shared_with) == (then.text, then.shared_with)
    at = now.revision
    while at > revision and (undo := store.find(f"apply-{at}")) and (undone := store.find(undo.undoes)):
        at = next((it.base for it in undone.values if (it.namespace, it.name) == (value.namespace, value.name)), 0)
    return at == revision


def check_limits(change: ValueChange) -> None:
    """Raise ``ConfigRefused`` for an invalid name, or a change that is too large."""
    check_name(change.name)
    check_size(change.reference, change.text or "", change.shared_with)


def check_together(values: Values, changes: Sequence[ValueChange]) -> None:
    """Raise ``CommandRefused`` unless the values allow these changes, none of which is outdated."""
    for reference, count in Counter(each.reference for each in changes).most_common(1):
        if count > 1:
            raise CommandRefused(f"this apply changes the value {reference} {count} times: name it once")
    for each in changes:
        if (old := values.get(each.reference)) is not None and old.is_secret and not each.is_secret:
            raise CommandRefused(f"{each.reference} is a secret: remove it before you give its name to a plain value")
    added_count = sum({"I": 1, "U": 0, "D": -1}[each.operation] for each in changes)
    if added_count > 0 and len(values) + added_count > VALUES_COUNT_MAX:
        raise CommandRefused(f"there can be {VALUES_COUNT_MAX} values, and {len(values)} exist: remove unused ones")
