"""Messages between a node and its process for comparisons."""

import msgspec

from nacos_core.results.promotion import KeyDifference


class Comparison(msgspec.Struct):
    """Two stored configurations, and the keys to copy."""

    data_id: str
    source: tuple[str, str, bool]
    target: tuple[str, str, bool]
    """Content, type, and whether it is a template."""
    target_revision: str
    keys: tuple[str, ...]
    known_secrets: frozenset[str]


class PromotedVersion(msgspec.Struct, rename="camel"):
    """The target with the chosen keys."""

    content: str
    is_template: bool
    type: str
    revision: str
    """That of the present target, for an apply."""
    hidden_before: str
    hidden_after: str
    """Both contents with their secrets masked."""


class ComparedKeys(msgspec.Struct):
    """The keys that differ, or those that were chosen."""

    keys: list[KeyDifference]
    promoted: PromotedVersion | None
    obstacle: str
    """Why the keys cannot be compared or copied."""
