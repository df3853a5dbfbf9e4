"""Results about namespaces."""

import msgspec


class NamespaceDetail(msgspec.Struct, rename="camel", omit_defaults=True):
    """A namespace with its quota."""

    id: str = msgspec.field(name="namespace")
    name: str = msgspec.field(name="namespaceShowName")
    description: str | None = msgspec.field(name="namespaceDesc")
    quota: int
    config_count: int
    """Number of the configurations that the user may read."""
    type: int
    has_values: bool = False
    """It has named values. Only the list reports this, and only if it is true."""


class ProtectedNamespace(msgspec.Struct, rename="camel", omit_defaults=True):
    """A namespace whose changes need a review."""

    namespace: str = msgspec.field(name="namespaceId")
    exempt_roles: list[str]
    exempt_groups: list[str]
    ai: bool = msgspec.field(default=False, name="aiRegistry")
    """All resources of its AI registry need a review too. False is omitted."""
