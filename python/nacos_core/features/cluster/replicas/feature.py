"""The cluster version, and comparisons of the replicated state (reference/upgrading.md, reference/failures.md)."""

from collections.abc import Iterator
from functools import partial
from typing import Final

from nacos_core.features.cluster.replicas import api
from nacos_core.features.cluster.replicas.commands import FinishUpgrade
from nacos_core.features.cluster.replicas.tasks.checkpoints import run_checkpoints
from nacos_core.features.cluster.replicas.tasks.comparisons import Comparisons
from nacos_core.features.cluster.replicas.tasks.versions import Versions
from nacos_core.server.context import Context
from nacos_core.server.feature import Feature, Host
from nacos_core.server.metrics import Family, single
from nacos_core.server.steps import Step


def _open(host: Host) -> None:
    """Start the tasks at once: a member that is still catching up may already fail to apply a command, or lead."""
    context = host.context
    versions = host.keep(Versions(host.raft, host.proposer, host.cluster, context.state))
    host.keep_running("versions", versions.run)
    if host.cluster is not None:
        comparisons = Comparisons(
            raft=host.raft,
            cluster=host.cluster,
            state_machine=context.state,
            run_in_thread=host.run_in_thread,
            changed=context.standing.refresh,
        )
        context.standing.sources.append(host.keep(comparisons).troubles)
        host.keep_running("comparisons", comparisons.run)


async def _start(host: Host) -> None:
    versions = host.context.own(Versions)
    if not await versions.begin():
        host.keep_running("versions", versions.keep_beginning)
    host.keep_running("checkpoints", partial(run_checkpoints, host.raft))


def _steps(host: Host) -> Iterator[Step]:
    versions = host.context.own(Versions)
    yield Step("entry", versions.concerns, versions.admit)


def _metrics(context: Context) -> Iterator[Family]:
    text = "Version that all members are known to have, stopped ones included."
    yield single("cluster_version", "gauge", text, context.own(Versions).cluster_version)
    text = "Commands of the log that were unknown or failed unexpectedly."
    yield single("failed_commands_total", "counter", text, context.state.failures_count)
    if Comparisons in context.objects:
        comparisons = context.own(Comparisons)
        text = "Last log index at which the compared members had the same data."
        yield single("compared_index", "gauge", text, comparisons.compared_index)
        text = "Times that this member has replaced its data, because it differed."
        yield single("repairs_total", "counter", text, comparisons.repairs_count)


FEATURE: Final = Feature(
    commands=[FinishUpgrade], endpoints=[api], open=_open, steps=_steps, start=_start, metrics=_metrics
)
