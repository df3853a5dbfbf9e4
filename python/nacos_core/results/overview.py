"""What needs attention in a cluster."""

import msgspec

from nacos_core.common.diagnostics import Diagnostic
from nacos_core.results.access import ClientLogin
from nacos_core.results.changes import ChangeRow
from nacos_core.results.config import DeliverySummary, StaleClient
from nacos_core.results.naming import TroubledService, UncheckedInstance, UnmetShare


class Overview(msgspec.Struct, rename="camel"):
    """The first page of the console, as far as the user may read it."""

    troubles: list[str] = []
    """The faults of the cluster, with their remedies."""
    services: list[TroubledService] = []
    rejections: list[DeliverySummary] = []
    """Configurations that applications reject."""
    unknown: list[str] = []
    """What could not be checked, and why."""
    open_changes: list[ChangeRow] = []
    """Those that wait for a person or a time, or take their steps."""
    latest_changes: list[ChangeRow] = []
    ended_logins: list[ClientLogin] = []
    """Applications that are cut off until they log in again. Only those who may read everything see them."""
    stale_clients: list[StaleClient] = []
    """Applications that lack current contents or lists."""
    unchecked_instances: list[UncheckedInstance] = []
    """Persistent instances whose health nobody checks."""
    warnings: list[DeliverySummary] = []
    """Configurations that clients have applied with a warning. That is no trouble."""
    small_losses: list[TroubledService] = []
    """Services that still serve well, although failed instances were not replaced. That is no trouble."""
    violations: list[Diagnostic] = []
    """Stored contents that violate their schema."""
    unmet_shares: list[UnmetShare] = []
    """Services in which one version gets all calls, because the other one cannot serve."""
    unchecked_endpoints: list[UncheckedInstance] = []
    """Fixed addresses of MCP servers that have no health check. That is no trouble."""
    interactive_rejections: list[DeliverySummary] = []
    """Configurations that people have rejected, as in a notebook. That is no trouble."""

    @property
    def is_well(self) -> bool:
        """Whether all was checked, and nothing is in trouble. An open change is no trouble."""
        is_stale = any(each.is_trouble for each in self.stale_clients)
        found = self.troubles, self.services, self.rejections, self.ended_logins, self.unchecked_instances, self.unknown
        return not (is_stale or self.violations or self.unmet_shares or any(found))
