"""Turns the values of a request into changes, and checks the rights to them."""

import msgspec

from nacos_core.common.names import namespace_of
from nacos_core.domain.config.rules import check_key
from nacos_core.domain.values.rules import check_name
from nacos_core.errors import ConfigRefused
from nacos_core.features.values.changes import ValueChange, check_limits
from nacos_core.features.values.state import FORMER_SECRETS_VERSION, Values, reference_of
from nacos_core.formats.masking.hiding import MASK
from nacos_core.replication.versions import VersionState, explain_unfinished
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


def build_change(call: Call, wanted: WantedValue) -> ValueChange:
    """Return the change of a value that the user may write.

    Raises:
        ConfigRefused, ParameterRefused: a name is invalid, the text is too long, or a mask would replace a secret.
    """
    namespace = namespace_of(wanted.namespace_id)
    check_key(namespace, "", "")
    check_name(wanted.name)
    check_right(call, "w", namespace, wanted.name)
    old = call.context.state[Values].get(reference_of(namespace, wanted.name))
    shared_with = () if old is None else old.current.shared_with
    if wanted.shared_with is not None:
        shared_with = tuple(sorted(set(map(namespace_of, wanted.shared_with)) - {namespace}))
    is_secret = wanted.secret or (old is not None and old.is_secret)
    if wanted.value is not msgspec.UNSET:
        text = wanted.value
    elif old is not None:
        version = old.find_version(wanted.restore) if wanted.restore else old.current
        if version is None or version.text is None:
            kept = ", ".join(str(each.revision) for each in old.versions if each.text is not None)
            raise ConfigRefused(f"{old.reference} has no text with the revision {wanted.restore}: use one of {kept}")
        text = version.text
    else:
        raise ConfigRefused(f"namespace {namespace} has no value {wanted.name}: give it a text")
    if text is None and old is None and not wanted.revision:
        raise ConfigRefused(f"namespace {namespace} has no value {wanted.name} to remove")
    base = (old.current.revision if old else 0) if wanted.revision is None else wanted.revision
    change = ValueChange(namespace, wanted.name, text, is_secret, shared_with, base)
    check_limits(change)
    for each in shared_with:
        check_key(each, "", "")
    if (text or "").strip().partition(" (")[0] == MASK and (old is not None or is_secret):
        raise ConfigRefused(f"the text for {change.reference} is the mask of a hidden secret: send the real text")
    _check_former_secret(call, change)
    return change


def _check_former_secret(call: Call, change: ValueChange) -> None:
    """Refuse a plain value in the place of a removed secret while members of 0.5.0 would erase that secret."""
    state, founding_version = call.context.state, call.context.cluster.founding_version
    old = state[Values].remembered(change.reference)
    replaces_secret = old is not None and old.is_secret and not change.is_secret
    if replaces_secret and not state[VersionState].allows(FORMER_SECRETS_VERSION, founding_version):
        raise ConfigRefused(
            f"{change.reference} was a secret: set it as a secret, or choose another name. A plain value would end "
            f"the masking of its texts, because {explain_unfinished(FORMER_SECRETS_VERSION)}"
        )


def check_change(call: Call, change: ValueChange) -> None:
    """Raise ``Denied`` unless the user may make a change.

    Anybody could refer to a plain value, so making it a secret gives a secret to its users. That needs the right ``u``.
    """
    check_right(call, "w", change.namespace, change.name)
    old = call.context.state[Values].get(change.reference)
    becomes_secret = change.is_secret and old is not None and not old.is_secret
    if becomes_secret and call.context.hub.configs.find_users({change.reference}):
        check_right(call, "u", change.namespace, change.name)
