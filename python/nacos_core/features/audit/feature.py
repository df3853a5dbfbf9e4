"""The audit log."""

from collections.abc import Iterator
from functools import partial
from typing import Final

from nacos_core.features.audit import api
from nacos_core.features.audit.recorder import Recorder
from nacos_core.features.audit.tasks import AuditLog
from nacos_core.replication.proposals import Result
from nacos_core.server.feature import Basis, Feature, Host
from nacos_core.server.writes import Step, Write


def _make_recorder(basis: Basis) -> Recorder:
    storage, wall_clock = basis.storage, basis.wall_clock
    log = basis.keep(AuditLog(storage=storage, wall_clock=wall_clock, run_in_thread=basis.run_in_thread))
    return basis.keep(Recorder(log, basis.state, wall_clock, has_digests=storage.keyring is None))


def _open(host: Host) -> None:
    log = host.context.own(AuditLog)
    host.context.cluster_query.answer(api.TOPIC, partial(api.find_own, log))
    host.keep_running("audit log", log.run)
    host.resources.callback(log.close)


def _steps(host: Host) -> Iterator[Step]:
    if host.settings.auth:
        yield Step("audit", partial(_watch, host.context.own(Recorder)))


def _watch(recorder: Recorder, write: Write) -> bool:
    """Record the write of an authenticated user once it is applied."""
    request, complete = write.request, write.complete
    if request is not None and request.user is not None and (record := recorder.watch(request, write.command)):

        def finish(result: Result) -> None:
            record(result)
            complete(result)

        write.complete = finish
    return True


FEATURE: Final = Feature(
    endpoints=[api],
    auditor=_make_recorder,
    open=_open,
    steps=_steps,
    abandon=lambda context: context.own(AuditLog).abandon(),
)
