"""The tags of a configuration are a list for programs, and one text with commas in the protocol."""

from collections.abc import Sequence

from nacos_core.errors import SettingsError


def join_tags(tags: str | Sequence[str] | None) -> str | None:
    """Return the form of the protocol. A text has that form already."""
    if tags is None or isinstance(tags, str):
        return tags
    names = list(tags)
    for each in names:
        if not isinstance(each, str) or "," in each:
            raise SettingsError(f"a tag must be a text without a comma, got {each!r}")
    return ",".join(names)
