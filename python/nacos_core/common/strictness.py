"""How strictly a node validates contents."""

from enum import Enum


class Strictness(Enum):
    """Reaction to a content that does not match its type. A JSON Schema is always enforced."""

    OFF = "off"
    """Do not validate."""
    WARN = "warn"
    """Publish the content, and log a warning."""
    ERROR = "error"
    """Refuse the content."""
