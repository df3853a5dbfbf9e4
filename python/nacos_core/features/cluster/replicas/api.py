"""Endpoints that show and finish an upgrade (docs/reference/upgrading.md)."""

from typing import Final

from nacos_core.domain.releases import OLDEST_VERSION, RELEASES
from nacos_core.features.cluster.replicas.commands import FinishUpgrade
from nacos_core.features.cluster.replicas.tasks.versions import Versions
from nacos_core.replication.versions import VERSION, VersionState, find_older
from nacos_core.results.cluster import Upgrade
from nacos_core.server.call import Call, Deferred
from nacos_core.server.context import Context
from nacos_core.server.endpoint import GET, POST, endpoint

_PATH: Final = "/nacos/v3/admin/core/cluster/upgrade"


@endpoint(GET(_PATH), access="reader", response=Upgrade)
def get_upgrade(call: Call) -> Upgrade:
    """Return whether the last upgrade is finished, and the oldest release to which the members can go back."""
    return _describe(call.context)


@endpoint(POST(f"{_PATH}/finish"), access="administrator", response=Upgrade)
def finish_upgrade(call: Call) -> Deferred:
    """Allow the changes that need this version. This ends the way back. Refused while a member is older."""
    return call.propose(FinishUpgrade(VERSION), lambda _: _describe(call.context))


def _describe(context: Context) -> Upgrade:
    used = max(OLDEST_VERSION, context.state[VersionState].used, context.cluster.founding_version)
    return Upgrade(
        release=RELEASES[VERSION],
        is_finished=used == VERSION,
        older_members=[] if used == VERSION else find_older(context.own(Versions).by_address(), VERSION),
        oldest_release=RELEASES[used],
    )
