"""Turns the values of a request into changes, and checks the rights to them."""

import msgspec

from nacos_core.common.names import namespace_of
from nacos_core.domain.config.rules import check_key
from nacos_core.domain.values.rules import check_name
from nacos_core.errors import ConfigRefused
from nacos_core.features.values.changes import ValueChange, check_limits
from nacos_core.features.values.state import Value, Values, reference_of
from nacos_core.formats.masking.hiding import MASK
from nacos_core.server.authorization import ANY, Action, check, may
from nacos_core.server.call import Call


class WantedValue(msgspec.Struct, rename="camel", forbid_unknown_fields=True):
    """The new state of a named value."""

    name: str
    revision: int | None
    """As the caller has read it; 0 if the value did not exist. Null: as it is now."""
    value: str | msgspec.UnsetType | None = msgspec.UNSET
    """The text (default: unchanged). Null removes the value."""
    namespace_id: str = ""
    secret: bool = False
    """A secret stays one."""
    shared_with: list[str] | None = None
    """Other namespaces that may refer to it (default: unchanged)."""
    restore: int = 0
    """Revision of an earlier version, whose text it gets again unless `value` is given."""


def has_right(call: Call, action: Action, namespace: str, name: str) -> bool:
    """Return whether the user may do this with a value."""
    return may(call.context, call.request, action, "value", (namespace, ANY, name))


def check_right(call: Call, action: Action, namespace: str, name: str) -> None:
    """Raise ``Denied`` unless ``has_right``."""
    check(call.context, call.request, action, "value", (namespace, ANY, name))


def build_change(call: Call, wanted: WantedValue, right: Action = "w") -> ValueChange:
    """Return the change of a value on which the user has a right.

    Raises:
        ConfigRefused, ParameterRefused: a name is invalid, the text is too long, or a mask would replace a secret.
    """
    namespace = namespace_of(wanted.namespace_id)
    check_key(namespace, "", "")
    check_name(wanted.name)
    check_right(call, right, namespace, wanted.name)
    old = call.context.state[Values].get(reference_of(namespace, wanted.name))
    change = ValueChange(
        namespace,
        wanted.name,
        _choose_text(wanted, namespace, old),
        is_secret=wanted.secret or (old is not None and old.is_secret),
        shared_with=_choose_sharing(wanted, namespace, old),
        base=_choose_base(wanted, old),
    )
    check_limits(change)
    for each in change.shared_with:
        check_key(each, "", "")
    is_mask = (change.text or "").strip().partition(" (")[0] == MASK  # a note in brackets may follow a mask
    if is_mask and (old is not None or change.is_secret):
        raise ConfigRefused(f"the text for {change.reference} is the mask of a hidden secret: send the real text")
    return change


def _choose_text(wanted: WantedValue, namespace: str, old: Value | None) -> str | None:
    """Return the given text, or else the restored or the present one. None removes the value."""
    if wanted.value is None and old is None and not wanted.revision:
        raise ConfigRefused(f"namespace {namespace} has no value {wanted.name} to remove")
    if wanted.value is not msgspec.UNSET:
        return wanted.value
    if old is None:
        raise ConfigRefused(f"namespace {namespace} has no value {wanted.name}: give it a text")
    return _read_kept_text(old, wanted.restore)


def _read_kept_text(value: Value, revision: int) -> str:
    """Return the text of a revision, or the present one for 0."""
    version = value.find_version(revision) if revision else value.current
    if version is None or version.text is None:
        kept = ", ".join(str(each.revision) for each in value.versions if each.text is not None)
        raise ConfigRefused(f"{value.reference} has no text with the revision {revision}: use one of {kept}")
    return version.text


def _choose_sharing(wanted: WantedValue, namespace: str, old: Value | None) -> tuple[str, ...]:
    if wanted.shared_with is not None:
        return tuple(sorted(set(map(namespace_of, wanted.shared_with)) - {namespace}))
    return () if old is None else old.current.shared_with


def _choose_base(wanted: WantedValue, old: Value | None) -> int:
    if wanted.revision is not None:
        return wanted.revision
    return 0 if old is None else old.current.revision


def check_change(call: Call, change: ValueChange) -> None:
    """Raise ``Denied`` unless the user may make a change.

    Anybody could refer to a plain value, so making it a secret gives a secret to its users. That needs the right ``u``.
    """
    check_right(call, "w", change.namespace, change.name)
    old = call.context.state[Values].get(change.reference)
    becomes_secret = change.is_secret and old is not None and not old.is_secret
    if becomes_secret and call.context.hub.configs.find_users({change.reference}):
        check_right(call, "u", change.namespace, change.name)
