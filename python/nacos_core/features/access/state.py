"""The enforced namespaces, in which applications need a login although other namespaces are open."""

from collections.abc import Callable, Iterable
from typing import TYPE_CHECKING

import msgspec

if TYPE_CHECKING:
    from nacos_core._core import Hub


class SavedEnforcement(msgspec.Struct):
    """The piece of a snapshot."""

    enforced_namespaces: list[str] = []


class Enforcement:
    """The enforced namespaces. Each change is passed to the core and takes effect at once."""

    saved_type = SavedEnforcement

    def __init__(self, hub: Hub) -> None:
        self._hub = hub
        self.namespaces: frozenset[str] = frozenset()
        self.on_release: Callable[[], None] = lambda: None

    def replace(self, namespaces: Iterable[str]) -> None:
        """Enforce exactly these namespaces."""
        before, self.namespaces = self.namespaces, frozenset(namespaces)
        self._hub.access.set_enforced(list(self.namespaces))
        if before - self.namespaces:
            self.on_release()

    def save(self) -> SavedEnforcement:
        """See ``snapshot.Stored``."""
        return SavedEnforcement(sorted(self.namespaces))

    def restore(self, saved: SavedEnforcement) -> None:
        """See ``snapshot.Stored``."""
        self.replace(saved.enforced_namespaces)
