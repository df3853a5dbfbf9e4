"""The list of unmerged changes, as a member stores it and sends it to the others.

A stored list may lack the newer fields, so each of those has a default.
"""

from collections.abc import Iterable
from typing import Final, Literal

import msgspec

from nacos_core.common.names import Key
from nacos_core.domain.accounts import REVOCATIONS
from nacos_core.results.cluster import UnmergedChange

CHANGES_COUNT_MAX: Final = 20_000
"""Changes in the list of one member. The backup has the older ones."""

TOO_MANY: Final = f"had more than {CHANGES_COUNT_MAX} changes, and only its backup has the older ones"
COMPACTED: Final = "no longer had all those entries in its log, so only its backup has some of the changes"
DAMAGED: Final = "had a damaged data folder, and has kept only the changes that it could read"
UNREADABLE: Final = "cannot read its list, so only its backup has the changes"
RELEASED: Final = "has a list of version 0.4.0, which omits values and some other changes"


class Item(msgspec.Struct, frozen=True, array_like=True, order=True):
    """A configuration, a gray release or a value. These have a history, so two sites can be compared."""

    kind: Literal["config", "gray", "value"]
    key: Key
    """The group of a value is empty."""
    release: str = ""

    @property
    def object(self) -> str:
        """Its name in the audit log."""
        namespace, group, name = self.key
        return f"{namespace}:*:value/{name}" if self.kind == "value" else f"{namespace}:{group}:config/{name}"


class Mark(msgspec.Struct, frozen=True, array_like=True):
    """The identity of one version of an item. Both sites may have given out its number."""

    number: int
    time_ms: int
    digest: str
    """Of the content with all attributes; empty for a removal. That of a secret must never reach a client."""


class KeptChange(UnmergedChange, frozen=True, omit_defaults=True):
    """A change with the facts that its comparison with the cluster needs. Only members see them."""

    item: Item | None = None
    marks: tuple[Mark, ...] = ()
    """Its version, and then earlier ones that the other site may have."""
    fork_stamp_ms: int | None = None
    """See ``Divergence.stamp_ms``."""
    has_existed: bool = False
    """Whether the item existed before the sites diverged."""
    has_namespace: bool = False
    """Whether its namespace was in the list of namespaces."""
    is_secret: bool = False
    references: tuple[Item, ...] = ()
    """The values that a template needs."""

    @property
    def identity(self) -> tuple[str, ...] | Item:
        """Equal for two changes of which only the later one matters."""
        return self.key or self.item or (self.action, self.object, self.detail, "")

    @property
    def order(self) -> tuple[int, int]:
        """Its place among the changes."""
        return self.time_ms, self.marks[0].number if self.marks else 0

    @property
    def is_revocation(self) -> bool:
        """Whether it has taken access away, which its loss gives back."""
        return self.action in REVOCATIONS


class KeptConfig(msgspec.Struct, frozen=True, rename="camel"):
    """The last version of a configuration."""

    time_ms: int
    content: str
    type: str
    encrypted_data_key: str
    attributes: dict[str, str]
    number: int = 0
    """Orders the versions of one millisecond."""


class KeptValue(msgspec.Struct, frozen=True, rename="camel"):
    """The last version of a value."""

    time_ms: int
    number: int
    """Orders the versions of one millisecond."""
    text: str
    is_secret: bool
    shared_with: tuple[str, ...]

    def __repr__(self) -> str:
        return f"KeptValue({self.number})"  # the text may be a secret


class Grant(msgspec.Struct, frozen=True, array_like=True, order=True):
    """A user, password, token, role binding or permission, in the words of the change that would revoke it."""

    action: str
    object: str
    detail: str = ""
    digest: str = ""


class Grants(msgspec.Struct, frozen=True):
    """All access that the former primary site allowed in the end."""

    time_ms: int
    allowed: list[Grant]


class UnmergedList(msgspec.Struct, frozen=True):
    """The changes of one member, the oldest first."""

    changes: list[KeptChange] = []
    versions: dict[Key, KeptConfig] = {}
    is_complete: bool = True
    """Whether it has no ``gaps``."""
    values: dict[Key, KeptValue] = {}
    gaps: tuple[str, ...] = (RELEASED,)
    """Why changes may be missing. Each text continues a sentence that begins with the member."""
    grants: list[Grants] = []
    """One for each log that could not name all its revocations."""
    log_end: tuple[int, int] = (0, 0)
    """Term and index of the last entry that it covers."""

    def merged(self, later: UnmergedList) -> UnmergedList:
        """Return both lists as one, within the limit. Revocations are the last to be dropped."""
        changes = keep_latest([*self.changes, *later.changes])
        kept = keep_latest(sorted(changes, key=lambda each: each.is_revocation)[-CHANGES_COUNT_MAX:])
        gaps = [*self.gaps, *later.gaps]
        if len(kept) < len(changes):
            gaps.append(TOO_MANY)
        times = {each.item.key: each.time_ms for each in kept if each.item is not None and not each.item.release}
        versions = (*self.versions.items(), *later.versions.items())
        values = (*self.values.items(), *later.values.items())
        return UnmergedList(
            changes=kept,
            versions={key: each for key, each in versions if times.get(key) == each.time_ms},
            is_complete=not gaps,
            values={key: each for key, each in values if times.get(key) == each.time_ms},
            gaps=tuple(dict.fromkeys(gaps)),
            grants=self.grants + later.grants,
            log_end=later.log_end,
        )


def keep_latest(changes: Iterable[KeptChange]) -> list[KeptChange]:
    """Return the last change of each thing, the oldest first."""
    latest = {each.identity: each for each in sorted(changes, key=lambda each: each.order)}
    return sorted(latest.values(), key=lambda each: each.order)
