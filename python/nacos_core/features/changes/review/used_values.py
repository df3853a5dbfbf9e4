"""Shows the reviewer of a template which values it uses."""

from nacos_core.features.changes.review.edits import Edit
from nacos_core.features.values.state import Values
from nacos_core.results.reviews import ReviewedValue


def show_values(values: Values, edit: Edit, own: dict[str, bool], *, reads: bool) -> list[ReviewedValue]:
    """Return the values of an edit.

    Args:
        own: the values that its request sets, and whether they are secrets then. Their own edits show their texts.
        reads: the user may see the texts of plain values.
    """
    shown = []
    for reference, revision in edit.used_values:
        value = values.find_by_revision(reference, revision) or values.remembered(reference)
        version = None if value is None else value.find_version(revision)
        namespace, _, name = reference.partition("/")
        is_secret, text = own.get(reference, value is not None and value.is_secret), None
        if reads and version is not None and not is_secret and reference not in own:
            text = version.text if edit.key[0] in (namespace, *version.shared_with) else None
        shown.append(ReviewedValue(namespace, name, is_secret, text, 0 <= revision != values.find_revision(reference)))
    return shown
