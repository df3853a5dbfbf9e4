"""The parts of a node that request handlers use."""

from collections.abc import Callable, Iterable, Mapping
from typing import TYPE_CHECKING

import msgspec

from nacos_core.system.process import Processors

if TYPE_CHECKING:
    from pathlib import Path

    from nacos_core._core import Hub
    from nacos_core.consensus.distro.driver import DistroDriver
    from nacos_core.consensus.membership.view import ClusterView
    from nacos_core.features.accounts.service import AccountService
    from nacos_core.features.accounts.tasks.authentication import Authenticator
    from nacos_core.features.ai.servers import McpServers
    from nacos_core.features.audit.tasks import AuditLog
    from nacos_core.features.backup.tasks import Backups
    from nacos_core.features.config.quotas import Quotas
    from nacos_core.features.config.service import ConfigCommands
    from nacos_core.features.config.tasks.schemas import ContentValidator
    from nacos_core.features.locks.state import Locks
    from nacos_core.features.members.tasks.loads import Loads
    from nacos_core.features.namespaces.service import NamespaceService
    from nacos_core.features.naming.switches import Switches
    from nacos_core.features.naming.tasks.health import HealthChecks
    from nacos_core.replication.proposals import Confirm, Propose
    from nacos_core.server.background import Background
    from nacos_core.server.clients.queries import ClusterQuery
    from nacos_core.server.connections.certificates import Certificates
    from nacos_core.server.push.driver import Pushes
    from nacos_core.server.samples import Sample
    from nacos_core.settings import Settings
    from nacos_core.system.clock import WallClock


class Context(msgspec.Struct, kw_only=True):
    """The parts of a node that request handlers use."""

    settings: "Settings"
    version: str
    hub: "Hub"
    wall_clock: "WallClock"
    config: "ConfigCommands"
    schemas: "ContentValidator"
    namespaces: "NamespaceService"
    mcp: "McpServers"
    accounts: "AccountService"
    propose: "Propose"
    """Appends a command to the log, after ``schemas`` has checked it, and calls back with its outcome or an error."""
    confirm: "Confirm"
    """Calls back once the stores hold everything that was committed before the call, or with an error."""
    background: "Background"
    backups: "Backups"
    cluster: "ClusterView"
    audit: "AuditLog"
    authenticator: "Authenticator | None"
    """None: authentication is off."""
    is_ready: Callable[[], bool]
    why_not_ready: Callable[[], str]
    failures: Mapping[str, int]
    """Number of unexpected errors by the name of the part that failed."""
    distro: "DistroDriver"
    switches: "Callable[[], Switches]"
    """Returns the current switches of the cluster."""
    quotas: "Quotas"
    locks: "Locks"
    cluster_query: "ClusterQuery"
    loads: "Loads"
    health: "HealthChecks | None"
    """None: persistent instances are not checked."""
    pushes: "Pushes"
    processors: Processors = msgspec.field(default_factory=Processors)
    data_folder: "Path"
    certificates: "Certificates | None" = None
    """None: clients cannot use TLS."""
    samples: "Iterable[Sample]" = ()
    """The last hour of this node, the oldest first."""
