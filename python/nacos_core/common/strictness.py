"""How strictly a node validates contents."""

from enum import Enum


class Strictness(Enum):
    """Reaction to a content that does not match its type or its JSON Schema."""

    OFF = "off"
    """Do not validate."""
    WARN = "warn"
    """Publish the content, and log a warning."""
    ERROR = "error"
    """Refuse the content."""
