"""Quotas for the number and size of configurations in namespaces and groups (docs/reference/schemas.md).

The commands of the log change the quotas. The core counts the configurations and enforces the quotas.
"""

from collections.abc import Iterator
from typing import TYPE_CHECKING, Final

import msgspec

from nacos_core import limits
from nacos_core.errors import CommandRefused

if TYPE_CHECKING:
    from nacos_core._core import Hub

QUOTAS_COUNT_MAX: Final = 10_000
"""Namespaces and groups with their own quota. All nodes must use the same limit, because it affects the log."""


class QuotaDefaults(msgspec.Struct, frozen=True, array_like=True):
    """Quotas for all namespaces and groups without one of their own."""

    is_enforced: bool = False
    """Whether quotas are enforced. If not, they are still shown."""
    cluster_count_max: int = limits.QUOTA_CLUSTER_COUNT
    namespace_count_max: int = limits.QUOTA_NAMESPACE_COUNT
    content_bytes_max: int = limits.QUOTA_CONTENT_BYTES


class Quota(msgspec.Struct, frozen=True, array_like=True):
    """Quota of a namespace, or of a group in a namespace. 0 means that the next higher level applies."""

    namespace: str
    group: str
    count_max: int = 0
    content_bytes_max: int = 0


class SavedQuotas(msgspec.Struct):
    """The pieces of a snapshot."""

    quota_defaults: QuotaDefaults = QuotaDefaults()
    quotas: list[Quota] = []


class Quotas:
    """All quotas, in the order in which they were created. Each change is passed to the core."""

    saved_type = SavedQuotas

    def __init__(self, hub: Hub) -> None:
        self._hub = hub
        self._own: dict[tuple[str, str], Quota] = {}
        self.defaults = QuotaDefaults()
        self._update_core()

    def __iter__(self) -> Iterator[Quota]:
        return iter(self._own.values())

    def set(self, namespace: str, group: str, count_max: int | None, bytes_max: int | None) -> None:
        """Change the quota of a namespace or a group. None keeps a value.

        Raises:
            CommandRefused: too many namespaces and groups have their own quota.
        """
        key = (namespace, group)
        before = self._own.get(key) or Quota(*key)
        count_max = before.count_max if count_max is None else count_max
        bytes_max = before.content_bytes_max if bytes_max is None else bytes_max
        if not count_max and not bytes_max:
            self._own.pop(key, None)
        elif key not in self._own and len(self._own) >= QUOTAS_COUNT_MAX:
            text = f"too many quotas: {len(self._own)} namespaces and groups have their own; remove one first"
            raise CommandRefused(text)
        else:
            self._own[key] = Quota(*key, count_max, bytes_max)
        self._update_core()

    def set_defaults(self, defaults: QuotaDefaults) -> None:
        """Set the quotas for all namespaces and groups without one of their own."""
        self.defaults = defaults
        self._update_core()

    def save(self) -> SavedQuotas:
        """Return the state for a snapshot."""
        return SavedQuotas(self.defaults, list(self))

    def restore(self, saved: SavedQuotas) -> None:
        """Replace the state by that of a snapshot."""
        self.defaults = saved.quota_defaults
        self._own = {(quota.namespace, quota.group): quota for quota in saved.quotas}
        self._update_core()

    def _update_core(self) -> None:
        own = [(each.namespace, each.group, each.count_max, each.content_bytes_max) for each in self]
        self._hub.configs.set_quotas(
            own,
            enforced=self.defaults.is_enforced,
            cluster_count=self.defaults.cluster_count_max,
            namespace_count=self.defaults.namespace_count_max,
            content_bytes=self.defaults.content_bytes_max,
        )
