"""Queries for namespaces, and the commands that change them."""

from collections.abc import Callable

from nacos_core.common.names import DEFAULT_NAMESPACE
from nacos_core.domain import namespaces as rules
from nacos_core.domain.namespaces import DEFAULT_DESCRIPTION
from nacos_core.features.namespaces.commands import CreateNamespace, RemoveNamespace, UpdateNamespace
from nacos_core.features.namespaces.state import Namespace, Namespaces

UUID_BYTES = 16


class NamespaceService:
    """Namespaces as this node knows them, and a builder of commands. Every API uses it."""

    def __init__(self, namespaces: Namespaces, random_bytes: Callable[[int], bytes]) -> None:
        self._namespaces = namespaces
        self._random_bytes = random_bytes

    def all(self) -> list[Namespace]:
        """Return all namespaces: first the default one, then the others in order of creation."""
        return [self._default(DEFAULT_NAMESPACE), *self._namespaces]

    def find(self, namespace: str) -> Namespace:
        """Return the namespace with this id. A blank id is the default namespace.

        Raises:
            NamespaceAbsent: there is no such namespace.
        """
        if not namespace.strip() or namespace == DEFAULT_NAMESPACE:
            return self._default(namespace)
        found = self._namespaces.get(namespace)
        if found is None:
            raise rules.absent(namespace)
        return found

    def is_created(self, namespace: str) -> bool:
        """Return whether a user created this namespace. False for the default one."""
        return self._namespaces.get(namespace) is not None

    def build_create(self, namespace: str | None, name: str, description: str | None) -> CreateNamespace:
        """Build the command that creates a namespace. Without an id, generate one.

        Raises:
            NamespaceRefused: the id, the name or the description is invalid.
            NamespaceExists: the id is taken.
        """
        namespace = (namespace or "").strip() or self._new_id()
        rules.check_id(namespace)
        rules.check_texts(name, description)
        if namespace == DEFAULT_NAMESPACE or self.is_created(namespace):
            raise rules.exists(namespace)
        return CreateNamespace(namespace, name, description)

    def build_update(self, namespace: str, name: str, description: str | None) -> UpdateNamespace:
        """Build the command that changes name and description.

        Raises:
            NamespaceRefused: a value is invalid, or it is the default namespace.
        """
        rules.check_texts(name, description)
        rules.check_not_default(namespace)
        return UpdateNamespace(namespace, name, description)

    def build_remove(self, namespace: str) -> RemoveNamespace:
        """Build the command that removes a namespace. Its configurations and services stay.

        Raises:
            NamespaceRefused: it is the default namespace.
        """
        rules.check_not_default(namespace)
        return RemoveNamespace(namespace)

    def _default(self, namespace: str) -> Namespace:
        return Namespace(namespace, DEFAULT_NAMESPACE, DEFAULT_DESCRIPTION)

    def _new_id(self) -> str:
        """Return a UUID of version 4 (RFC 9562)."""
        drawn = bytearray(self._random_bytes(UUID_BYTES))
        drawn[6] = drawn[6] & 0x0F | 0x40
        drawn[8] = drawn[8] & 0x3F | 0x80
        digits = drawn.hex()
        return "-".join((digits[:8], digits[8:12], digits[12:16], digits[16:20], digits[20:]))
