"""Why a change has its state, as phrases with codes. Programs and translations use the codes."""

from typing import Final

import msgspec

from nacos_core.old_data.rules import rules_at


class Phrase(msgspec.Struct, frozen=True, array_like=True, gc=False):
    """A part of a reason: the stored form of a diagnostic."""

    code: str
    text: str
    """In English. It is stored, so that members of different releases put the same words into a webhook's event."""
    arguments: tuple[tuple[str, str], ...] = ()
    """The names and values of the variable parts of the text."""


class Reason(msgspec.Struct, frozen=True, array_like=True, gc=False):
    """A sequence of phrases. An empty one is false, and means that there is no reason."""

    phrases: tuple[Phrase, ...] = ()

    def __str__(self) -> str:
        return "".join(each.text for each in self.phrases)

    def __bool__(self) -> bool:
        return bool(self.phrases)

    def __add__(self, other: Reason) -> Reason:
        return Reason(self.phrases + other.phrases)


NO_REASON: Final = Reason()

type StoredReason = Reason | str
"""A text has no codes: a person has written it, or it was stored before ``Rules.stores_reason_codes``."""


def to_stored(reason: StoredReason, used_version: int) -> StoredReason:
    """Return the form of a reason that all members of a cluster can read."""
    return reason if reason and rules_at(used_version).stores_reason_codes else str(reason)
