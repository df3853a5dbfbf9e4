"""The features of a node, and the tables that follow from them."""

from collections.abc import Sequence
from functools import cache
from typing import Final

from nacos_core._core import Hub
from nacos_core.features.access import feature as access
from nacos_core.features.accounts import feature as accounts
from nacos_core.features.ai import feature as ai
from nacos_core.features.audit import feature as audit
from nacos_core.features.backup import feature as backup
from nacos_core.features.changes.list import feature as changes
from nacos_core.features.changes.review import feature as review
from nacos_core.features.changes.rollouts import feature as rollouts
from nacos_core.features.changes.store import feature as change_store
from nacos_core.features.cluster.clocks import feature as clocks
from nacos_core.features.cluster.members import feature as members
from nacos_core.features.cluster.memory import feature as memory
from nacos_core.features.cluster.replicas import feature as replicas
from nacos_core.features.cluster.sites import feature as sites
from nacos_core.features.cluster.unmerged import feature as unmerged
from nacos_core.features.config import feature as config
from nacos_core.features.console import feature as console
from nacos_core.features.dns import feature as dns
from nacos_core.features.encryption import feature as encryption
from nacos_core.features.keys import feature as keys
from nacos_core.features.locks import feature as locks
from nacos_core.features.namespaces import feature as namespaces
from nacos_core.features.naming import feature as naming
from nacos_core.features.telemetry import feature as telemetry
from nacos_core.features.values import feature as values
from nacos_core.features.webhooks import feature as webhooks
from nacos_core.replication.fatal_entries import FatalEntries
from nacos_core.replication.state_machine import StateMachine, make_decoder
from nacos_core.server.feature import Feature
from nacos_core.server.routes import Routes
from nacos_core.settings import Settings
from nacos_core.system.clock import WallClock

FEATURES: Final = (
    console.FEATURE,
    members.FEATURE,
    replicas.FEATURE,
    sites.FEATURE,
    memory.FEATURE,
    clocks.FEATURE,
    change_store.FEATURE,
    namespaces.FEATURE,
    naming.FEATURE,
    values.FEATURE,
    config.FEATURE,
    rollouts.FEATURE,
    review.FEATURE,
    changes.FEATURE,
    keys.FEATURE,
    locks.FEATURE,
    ai.FEATURE,
    webhooks.FEATURE,
    encryption.FEATURE,
    backup.FEATURE,
    unmerged.FEATURE,
    dns.FEATURE,
    accounts.FEATURE,
    access.FEATURE,
    audit.FEATURE,
    telemetry.FEATURE,
)
"""They open and start in this order."""


def make_state_machine(
    hub: Hub, wall_clock: WallClock, features: Sequence[Feature] = FEATURES, fatal_entries: FatalEntries | None = None
) -> StateMachine:
    """Return the empty replicated state."""
    parts = [part for each in features for part in each.state]
    commands = [command for each in features for command in each.commands]
    return StateMachine(hub, wall_clock, parts, commands, fatal_entries)


def make_routes(features: Sequence[Feature], settings: Settings) -> Routes:
    """Return the endpoints of a node."""
    return _find_routes(tuple(each for each in features if each.is_served(settings)))


_find_routes: Final = cache(Routes)


ROUTES: Final = _find_routes(FEATURES)
decode_command: Final = make_decoder(tuple(command for each in FEATURES for command in each.commands))
