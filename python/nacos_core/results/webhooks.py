"""Results about webhooks."""

import msgspec


class ListedWebhook(msgspec.Struct, rename="camel"):
    """A target without its secrets, and the state of its delivery."""

    name: str
    address: str
    """Scheme, host and port of its URL."""
    format: str
    events: list[str]
    """Empty: all."""
    namespaces: list[str]
    """Empty: all."""
    groups: list[str]
    """Empty: all. With `!`: all but these."""
    waiting_count: int
    """Events that were not checked against its filters or not delivered yet."""
    delivered_count: int
    dropped_count: int
    """Events that it did not get, or only in a shortened form."""
    error: str
    """Why the last attempt has failed; empty after a success."""
    differences: bool = True
    """It gets changed lines, not only the names of their keys."""


class AddedWebhook(msgspec.Struct):
    """A new target."""

    name: str
    secret: str
    """Verifies the signatures. It cannot be read again."""


class TestedWebhook(msgspec.Struct):
    """The result of a test."""

    error: str
    """Empty: the receiver has accepted the event."""
