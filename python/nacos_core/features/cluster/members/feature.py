"""Members of the cluster, for operators."""

from typing import Final

from nacos_core.features.cluster.members.api import (
    console,
    distro,
    health,
    loader,
    members,
    operations,
    plugins,
    secret,
    state,
)
from nacos_core.features.cluster.members.tasks.loads import Loads
from nacos_core.features.cluster.members.tasks.secret_overlap import OverlapWatch
from nacos_core.server.feature import Feature, Host


def _open(host: Host) -> None:
    context = host.context
    loads = Loads(
        hub=host.hub,
        replica=host.raft.replica,
        cluster=host.cluster,
        others=context.distro.live_members,
        is_serving=context.is_serving,
        samples=host.samples,
        standing=context.standing,
    )
    host.keep(loads)
    host.keep(OverlapWatch(host))


FEATURE: Final = Feature(
    endpoints=[health, state, members, console, distro, loader, operations, plugins, secret],
    open=_open,
    metrics=health.trouble_metrics,
)
