"""The list of namespaces, as the commands of the log define it."""

from collections.abc import Iterator

import msgspec

from nacos_core.common.names import DEFAULT_NAMESPACE


class Namespace(msgspec.Struct, frozen=True, array_like=True):
    """A namespace. Configurations and services refer to it by its id."""

    namespace: str
    name: str
    description: str | None


class SavedNamespaces(msgspec.Struct):
    """The pieces of a snapshot."""

    namespaces: list[Namespace] = []


class Namespaces:
    """All namespaces except the default one, in order of creation."""

    saved_type = SavedNamespaces

    def __init__(self) -> None:
        self._all: dict[str, Namespace] = {}

    def __iter__(self) -> Iterator[Namespace]:
        return iter(self._all.values())

    def get(self, namespace: str) -> Namespace | None:
        """Return the namespace with this id, or None."""
        return self._all.get(namespace)

    def create(self, namespace: Namespace) -> bool:
        """Add a namespace. Return False if the id is taken."""
        if namespace.namespace in self._all or namespace.namespace == DEFAULT_NAMESPACE:
            return False
        self._all[namespace.namespace] = namespace
        return True

    def update(self, namespace: Namespace) -> bool:
        """Replace a namespace. Return False if there is none with this id."""
        if namespace.namespace not in self._all:
            return False
        self._all[namespace.namespace] = namespace
        return True

    def remove(self, namespace: str) -> bool:
        """Remove a namespace. Return False if there is none with this id."""
        return self._all.pop(namespace, None) is not None

    def save(self) -> SavedNamespaces:
        """Return the state for a snapshot."""
        return SavedNamespaces(list(self))

    def restore(self, saved: SavedNamespaces) -> None:
        """Replace the state by that of a snapshot."""
        self._all = {namespace.namespace: namespace for namespace in saved.namespaces}
