"""Shows the reviewer of a template which values it uses."""

import msgspec

from nacos_core.features.review.edits import Edit
from nacos_core.features.values.state import Values


class ReviewedValue(msgspec.Struct, rename="camel"):
    """A value that the new version of a configuration uses."""

    namespace_id: str
    name: str
    is_secret: bool
    value: str | None
    """Its text when the request was made or renewed. Null for a secret, for users who may not edit the configuration,
    if the request or an earlier scheduled change sets it, and if that text is no longer kept."""
    has_changed: bool
    """It has changed since, which outdates a pending request."""


def show_values(values: Values, edit: Edit, own: dict[str, bool], *, reads: bool) -> list[ReviewedValue]:
    """Return the values of an edit.

    Args:
        own: the values that its request sets, and whether they are secrets then. Their own edits show their texts.
        reads: the user may see the texts of plain values.
    """
    shown = []
    for reference, revision in edit.used_values:
        value = values.remembered(reference)
        version = None if value is None else value.find_version(revision)
        namespace, _, name = reference.partition("/")
        is_secret, text = own.get(reference, value is not None and value.is_secret), None
        if reads and version is not None and not is_secret and reference not in own:
            text = version.text if edit.key[0] in (namespace, *version.shared_with) else None
        shown.append(ReviewedValue(namespace, name, is_secret, text, 0 <= revision != values.find_revision(reference)))
    return shown
