"""Results about namespaces."""

import msgspec

from nacos_core.results.aliases import Alias


class NamespaceDetail(msgspec.Struct, rename="camel", omit_defaults=True):
    """A namespace with its quota."""

    namespace: str
    namespace_show_name: str
    namespace_desc: str | None
    quota: int
    config_count: int
    """Number of the configurations that the user may read."""
    type: int
    has_values: bool = False
    """It has named values. Only the list reports this, and only if it is true."""

    id = Alias[str]("namespace")
    name = Alias[str]("namespace_show_name")
    description = Alias[str | None]("namespace_desc")


class ProtectedNamespace(msgspec.Struct, rename="camel", omit_defaults=True):
    """A namespace whose changes need a review."""

    namespace_id: str
    exempt_roles: list[str]
    exempt_groups: list[str]
    ai_registry: bool = False
    """All resources of its AI registry need a review too. False is omitted."""

    namespace = Alias[str]("namespace_id")
    ai = Alias[bool]("ai_registry")
